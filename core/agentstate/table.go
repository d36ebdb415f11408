// Package agentstate defines what the agent knows about a target, and the target itself does
// not: holds, notes, the copies in stores and the observations of earlier runs.
//
// Observers and plugins query this state like the target, so that it can also come from a
// transcript. Each response is a CSV table, which only this package writes and reads.
// Transcripts and plugin binaries depend on the columns; see docs/reference/transcript.md.
//
// A decoder returns the rows that it can read, and a problem for each other row or for the
// whole table. An empty response has no rows.
package agentstate

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// The texts of the queries. The comments give their [mq.Language].
const (
	ManifestsQuery = "manifests" // STORE
	HoldsQuery     = "holds"     // HOLD
	NotesQuery     = "notes"     // NOTE
	SegmentsQuery  = "segments"  // HISTORY
)

// ManifestsFrom and the name of an extent form a STORE query whose response may omit
// the copies of extents with lower numbers.
const ManifestsFrom = ManifestsQuery + " from "

func encodeTable[T any](columns []string, rows iter.Seq[T], cells func(T) []string) []byte {
	var body bytes.Buffer
	w := csv.NewWriter(&body)
	_ = w.Write(columns) // writing to a bytes.Buffer cannot fail
	for row := range rows {
		_ = w.Write(cells(row))
	}
	w.Flush()
	return bytes.Clone(body.Bytes()) // a response is cached, and the buffer may be twice as large
}

func decodeTable(body []byte, required ...string) (*mq.Table, error) {
	if len(bytes.TrimSpace(body)) == 0 {
		return &mq.Table{}, nil
	}
	table, err := mq.ReadTable(body)
	if err != nil {
		return nil, err
	}
	if missing := table.Missing(required...); len(missing) > 0 {
		return nil, &mq.MissingColumnsError{Columns: missing}
	}
	return table, nil
}

func encodeTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(time.RFC3339Nano)
}

func decodeTime(text string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return time.Time{}, fmt.Errorf("%q is not a time with an offset, such as 2026-05-28T02:00:00+02:00", text)
	}
	return t, nil
}

// decodeSegment returns the segment of a hold or note in upper case. The column SEGMENT is
// NAME or LIBRARY/NAME.
func decodeSegment(row mq.Row) (library, name string) {
	name = strings.ToUpper(row.Text("SEGMENT"))
	if before, after, qualified := strings.Cut(name, "/"); qualified {
		return before, after
	}
	return strings.ToUpper(row.Text("LIBRARY")), name
}
