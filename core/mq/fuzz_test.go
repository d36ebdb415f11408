package mq

import (
	"bytes"
	"encoding/csv"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/internal/textfile"
)

// Any table that ReadTable accepts has the same cells as encoding/csv finds, and
// increasing line numbers.
func FuzzReadTable(f *testing.F) {
	f.Add([]byte("JOURNAL_RECEIVER_NAME,ATTACH_TIMESTAMP,SIZE\nAMQA000008,2026-05-27-13.59.00.000000,1024\nAMQA000009,,\n"))
	f.Add([]byte("A,B\n\"1,\n2\",3\n"))
	f.Add([]byte("\xef\xbb\xbfA\r\n"))
	f.Add([]byte("A,B\n 1 ,\t2\r\n\r\n\r\r\n"))
	f.Add([]byte(" \nA,B\n\t\n\"1\",2\n  \n"))
	f.Fuzz(func(t *testing.T, body []byte) {
		table, err := ReadTable(body)
		if err != nil {
			return
		}
		checkMatchesCSV(t, body, table)
		last := 0
		for _, row := range table.Rows() {
			if row.Line <= last {
				t.Errorf("row on line %d follows a row on line %d, want increasing line numbers", row.Line, last)
			}
			last = row.Line
			for column := range table.columns {
				row.Text(column) // must not panic
			}
		}
	})
}

// checkMatchesCSV checks that table has the cells that encoding/csv finds in body, and
// that Table.Cells agrees with Table.Rows.
func checkMatchesCSV(t *testing.T, body []byte, table *Table) {
	t.Helper()
	reader := csv.NewReader(bytes.NewReader(textfile.Decode(body)))
	reader.TrimLeadingSpace = true
	reader.FieldsPerRecord = -1
	all, err := reader.ReadAll()
	all = slices.DeleteFunc(all, IsBlankRecord)
	if err != nil {
		t.Fatalf("invalid CSV: %v", err)
	}
	var got [][]string
	for _, row := range table.Rows() {
		cells := make([]string, len(table.columns))
		for _, i := range table.columns {
			cells[i] = table.cell(row.index, i)
		}
		got = append(got, cells)
	}
	if diff := cmp.Diff(all[1:], got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("-csv +got\n%s", diff)
	}
	columns := slices.Sorted(maps.Keys(table.columns))
	i := 0
	// NONE is a column that the table lacks; asking for it must not affect the others.
	for line, cells := range table.Cells(append(columns, "NONE")...) {
		row := table.Rows()[i]
		for k, column := range columns {
			if cells[k] != row.Text(column) || line != row.Line {
				t.Errorf("row %d, %s: got %q in line %d, want %q in line %d", i, column, cells[k], line, row.Text(column), row.Line)
			}
		}
		i++
	}
	if i != len(got) {
		t.Errorf("got the cells of %d rows, want %d", i, len(got))
	}
}

// An error comes with the zero Timestamp, and a timestamp that parses survives a round
// trip.
func FuzzParseTimestamp(f *testing.F) {
	for _, text := range []string{"2026-05-27-13.59.00.000000", "20260527140535123", "1260527140535", "19991231235959999", "0000000000000", "2026-05-27T13:59:00,5", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		stamp, err := ParseTimestamp(text)
		if err != nil {
			if !stamp.IsZero() {
				t.Errorf("ParseTimestamp(%q) returned an error and the non-zero timestamp %v", text, stamp)
			}
			return
		}
		again, err := ParseTimestamp(stamp.Format("2006-01-02-15.04.05.000000000"))
		if err != nil || !again.Equal(stamp.Time) {
			t.Errorf("%q parsed as %v, but after a round trip as %v, %v", text, stamp.Time, again.Time, err)
		}
	})
}
