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

// Agent state is data that the agent keeps itself and that a target does not know: the
// copies in stores, holds, notes and earlier runs. Plugins request it with the same kind
// of query as they send to a target. The dialers in this file route those queries.

// AgentState answers the queries about agent state.
type AgentState interface {
	// With returns a querier that also uses the sidecar file, which it reads from target.
	With(target mq.Querier) mq.Querier
}

// WithAgentState returns a dialer whose readers send queries about agent state to state,
// and all other queries to the target.
func WithAgentState(dialer Dialer, state AgentState) Dialer {
	return agentStateDialer{dialer, state}
}

// MergeAgentState returns a dialer for a target that reports agent state itself, as a
// transcript (a file of recorded responses) may. Its readers add the holds and notes from
// state to the target's, so that an old transcript cannot hide a new hold. This is safe
// because an additional hold or note can only cause more segments to be kept.
func MergeAgentState(dialer Dialer, state mq.Querier) Dialer {
	return mergingDialer{dialer, state}
}

// HasAgentState reports whether the target's dialer was wrapped by
// [WithAgentState] or [MergeAgentState].
func (g Gate) HasAgentState(target mq.Target) bool {
	switch g.dialers[target.Name].(type) {
	case agentStateDialer, mergingDialer:
		return true
	}
	return false
}

type agentStateDialer struct {
	Dialer
	state AgentState
}

func (d agentStateDialer) Reader(ctx context.Context) (Reader, error) {
	reader, err := d.Dialer.Reader(ctx)
	if err != nil {
		return nil, err
	}
	return agentStateReader{reader, d.state.With(reader)}, nil
}

type agentStateReader struct {
	Reader
	state mq.Querier
}

func (r agentStateReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() || q.Language == mq.Sidecar {
		return r.state.Query(ctx, q)
	}
	return r.Reader.Query(ctx, q)
}

type mergingDialer struct {
	Dialer
	state mq.Querier
}

func (d mergingDialer) Reader(ctx context.Context) (Reader, error) {
	reader, err := d.Dialer.Reader(ctx)
	if err != nil {
		return nil, err
	}
	return mergingReader{reader, d.state}, nil
}

type mergingReader struct {
	Reader
	state mq.Querier
}

// mergedColumns lists the columns of the responses that are merged; see
// docs/transcript.md.
var mergedColumns = map[mq.Language]struct{ required, optional []string }{
	mq.Hold: {[]string{"ID", "UNTIL", "SEGMENT", "REASON"}, []string{"SINCE", "LIBRARY"}},
	mq.Note: {[]string{"ID", "AT", "KIND"}, []string{"LIBRARY", "SEGMENT", "POSITION", "TEXT"}},
}

// Query merges the holds or notes of the target with those of the agent. It fails if
// either response is unreadable, because the other alone would be incomplete.
func (r mergingReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	columns, isMerged := mergedColumns[q.Language]
	if !isMerged {
		return r.Reader.Query(ctx, q)
	}
	responses := make([]mq.Response, 2)
	for i, querier := range []mq.Querier{r.Reader, r.state} {
		response, err := querier.Query(ctx, q)
		if err != nil && !errors.As(err, new(*mq.NoResponseError)) {
			return response, err
		}
		responses[i] = response
	}
	body, err := mergeTables(columns.required, slices.Concat(columns.required, columns.optional), responses)
	if err != nil {
		return mq.Response{}, fmt.Errorf("%s: %w", q, err)
	}
	return mq.Response{Body: body}, nil
}

// mergeTables combines CSV responses into one table with the given columns. Each response
// must have the required columns. Duplicate rows, which occur when the transcript was
// recorded from this agent's ledger, are dropped.
func mergeTables(required, columns []string, responses []mq.Response) ([]byte, error) {
	lines := [][]string{columns}
	for _, response := range responses {
		if len(bytes.TrimSpace(response.Body)) == 0 {
			continue
		}
		table, err := mq.ReadTable(response.Body)
		if err != nil {
			return nil, err
		}
		if missing := table.Missing(required...); len(missing) > 0 {
			return nil, fmt.Errorf("missing columns: %s", strings.Join(missing, ", "))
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
