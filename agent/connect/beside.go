package connect

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// Beside reaches a target that says itself what a host knew of it, as a transcript
// may, and adds what this host holds and was told of it: neither a hold nor a note
// may be passed over because there was an older one in the file. Both can only keep
// more. What else the host knows the target alone says.
func Beside(dialer Dialer, host mq.Asker) Dialer { return joining{dialer, host} }

type joining struct {
	Dialer
	host mq.Asker
}

// Reader opens the connection with the host's holds and notes beside it.
func (b joining) Reader(ctx context.Context) (Reader, error) {
	reader, err := b.Dialer.Reader(ctx)
	if err != nil {
		return nil, err
	}
	return joiningReader{reader, b.host}, nil
}

type joiningReader struct {
	Reader
	host mq.Asker
}

// added are the columns of the questions that both answer (docs/transcript.md), those
// first without which an answer is none.
var added = map[mq.Language]struct{ needed, other []string }{
	mq.HoldOn: {[]string{"ID", "UNTIL", "SEGMENT", "REASON"}, []string{"SINCE", "LIBRARY"}},
	mq.Note:   {[]string{"ID", "AT", "KIND"}, []string{"LIBRARY", "SEGMENT", "POSITION", "TEXT"}},
}

// Ask asks the target, and the host too for holds and notes. If either answer can't
// be read that is an error: the other alone would be a part.
func (r joiningReader) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	columns, both := added[q.Language]
	if !both {
		return r.Reader.Ask(ctx, q)
	}
	answers := make([]mq.Answer, 2)
	for i, asker := range []mq.Asker{r.Reader, r.host} {
		answer, err := asker.Ask(ctx, q)
		if err != nil && !errors.As(err, new(*mq.NotAnswered)) {
			return answer, err
		}
		answers[i] = answer
	}
	body, err := joined(columns.needed, slices.Concat(columns.needed, columns.other), answers)
	if err != nil {
		return mq.Answer{}, fmt.Errorf("%s: %w", q, err)
	}
	return mq.Answer{Body: body}, nil
}

// joined gives the rows of answers as one, those that are the same once: a transcript
// that was recorded here holds what the ledger still has.
func joined(needed, columns []string, answers []mq.Answer) ([]byte, error) {
	lines := [][]string{columns}
	for _, answer := range answers {
		if len(bytes.TrimSpace(answer.Body)) == 0 {
			continue
		}
		table, err := mq.ReadTable(answer.Body)
		if err != nil {
			return nil, err
		}
		if missing := table.Missing(needed...); len(missing) > 0 {
			return nil, fmt.Errorf("the columns %s are missing", strings.Join(missing, ", "))
		}
		for _, row := range table.Rows() {
			line := make([]string, len(columns))
			for i, column := range columns {
				line[i] = row.Text(column)
			}
			if !slices.ContainsFunc(lines, func(other []string) bool { return slices.Equal(other, line) }) {
				lines = append(lines, line)
			}
		}
	}
	var body bytes.Buffer
	err := csv.NewWriter(&body).WriteAll(lines)
	return body.Bytes(), err
}
