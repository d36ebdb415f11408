package wal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// This file holds the helpers that the package's tests share, and tests that read back a
// written log.

var testID = ID{'t', 'e', 's', 't'}

// segmentLayout returns the layout of the n-th segment of a test log, with size
// preallocated bytes and a growth increment of grow bytes (0 for a fixed size). Callers
// that need only the name pass 0 for both.
func segmentLayout(n int, size, grow int64) Layout {
	return Layout{Name: fmt.Sprintf("log/S%07d", n), Size: size, Grow: grow}
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// entry is a record that a test wrote or read.
type entry struct {
	lsn     LSN
	payload []byte
}

// readLog reads a log up to its end or the first damage.
func readLog(d fsys.FS, segments []Segment, opts ReadOptions) ([]entry, Tail, error) {
	r, err := NewReader(FileOpener(d), segments, opts)
	if err != nil {
		return nil, Tail{}, err
	}
	return readRemaining(r)
}

func readRemaining(r *Reader) ([]entry, Tail, error) {
	var all []entry
	for {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) {
			tail, _ := r.Tail()
			return all, tail, nil
		}
		if err != nil {
			return all, Tail{}, err
		}
		all = append(all, entry{rec.LSN, bytes.Clone(rec.Payload)})
	}
}

// writeLog writes a durable log with one segment for each number in perSegment, which is
// the number of records in that segment. The records have varying sizes.
func writeLog(tb testing.TB, d fsys.FS, l Layout, perSegment ...int) (segments []Segment, all []entry) {
	tb.Helper()
	w, err := Create(d, l, testID, 0, Options{})
	must(tb, err)
	for i, n := range perSegment {
		if i > 0 {
			next := l
			next.Name = fmt.Sprintf("%s.%d", l.Name, i)
			must(tb, w.Rotate(context.Background(), next))
		}
		s, _ := w.Current()
		segments = append(segments, s)
		for range n {
			payload := fmt.Appendf(nil, "record %d: %s", len(all), bytes.Repeat([]byte{byte(len(all))}, 40*len(all)%700))
			at, err := w.Commit(context.Background(), payload)
			must(tb, err)
			all = append(all, entry{at, payload})
		}
	}
	must(tb, w.Close())
	return segments, all
}

func equalEntries(a, b []entry) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i].lsn != b[i].lsn || !bytes.Equal(a[i].payload, b[i].payload) {
			return false
		}
	}
	return true
}

func TestLogReadsBack(t *testing.T) {
	for _, grow := range []int64{0, 512} {
		d := crashtest.New()
		segments, want := writeLog(t, d, segmentLayout(0, 16<<10, grow), 10, 0, 25)
		got, tail, err := readLog(d, segments, ReadOptions{ID: testID})
		must(t, err)
		if !equalEntries(got, want) {
			t.Errorf("grow %d: got %d records, want the %d written", grow, len(got), len(want))
		}
		if tail.Torn || tail.Segment != segments[2].Name {
			t.Errorf("grow %d: got tail %+v, want a clean end in the last segment", grow, tail)
		}
	}
}

func TestSeekOpensOnlyNeededSegments(t *testing.T) {
	d := crashtest.New()
	segments, all := writeLog(t, d, segmentLayout(0, 16<<10, 0), 10, 10, 10)
	var opened []string
	open := func(name string) (Source, error) {
		opened = append(opened, name)
		return d.Open(name)
	}
	for _, i := range []int{15, 0, 29, 10} {
		opened = nil
		r, err := NewReader(open, segments, ReadOptions{})
		must(t, err)
		must(t, r.Seek(all[i].lsn))
		got, _, err := readRemaining(r)
		must(t, err)
		if !equalEntries(got, all[i:]) {
			t.Errorf("from record %d: %d records, want %d", i, len(got), len(all)-i)
		}
		// Each of the three segments has ten records, so record i is in segment i/10.
		// Earlier segments must not be opened.
		if len(opened) != 3-i/10 || opened[0] != segments[i/10].Name {
			t.Errorf("from record %d: opened %q, want only the record's segment and later ones", i, opened)
		}
	}
}

// The last segment in the caller's list may have Start 0, meaning that its start position
// is unknown. If its file has a header, its records are read. If the file is missing, is
// only preallocated (see Prepare) or has an incomplete header, the log ends in the
// segment before it.
func TestLastSegmentOfUnknownStart(t *testing.T) {
	d := crashtest.New()
	segments, all := writeLog(t, d, segmentLayout(0, 16<<10, 0), 10, 10)
	segments[1].Start = 0
	r, err := NewReader(FileOpener(d), segments, ReadOptions{})
	must(t, err)
	for _, i := range []int{5, 15} {
		must(t, r.Seek(all[i].lsn))
		if got, _, err := readRemaining(r); err != nil || !equalEntries(got, all[i:]) {
			t.Errorf("from record %d: got %d records, error %v; want all remaining records", i, len(got), err)
		}
	}
	name := segmentLayout(9, 0, 0).Name
	for _, c := range []struct {
		state string
		setup func()
	}{
		{"missing", func() {}},
		{"prepared", func() { must(t, Prepare(d, segmentLayout(9, 4096, 0))) }},
		{"incomplete header", func() { d.Put(name, []byte(headerMagic)) }},
	} {
		c.setup()
		got, tail, err := readLog(d, append(segments[:1:1], Segment{Name: name}), ReadOptions{})
		if err != nil || !equalEntries(got, all[:10]) || tail.Unstarted != name {
			t.Errorf("last file %s: got %d records, tail %+v, error %v; want 10 records and the file reported as Unstarted", c.state, len(got), tail, err)
		}
	}
}

// ReadOptions.Until stops reading at a position, without reporting a Tail (the end of the
// log). A log that ends before Until is damaged. The log starts at the arbitrary position
// 0x1230.
func TestReadUntil(t *testing.T) {
	d := crashtest.New()
	w, err := Create(d, segmentLayout(0, 16<<10, 0), testID, 0x1230, Options{})
	must(t, err)
	at, err := w.Commit(t.Context(), []byte("one"))
	must(t, err)
	if at != 0x1230 {
		t.Errorf("the first record is at %s, want 0x1230", at)
	}
	_, err = w.Append([]byte("two"))
	must(t, err)
	got, tail, err := readLog(d, []Segment{{segmentLayout(0, 0, 0).Name, 0x1230}}, ReadOptions{Until: w.Durable()})
	if err != nil || len(got) != 1 || tail.Segment != "" {
		t.Errorf("reading up to the durable position: got %d records, tail %+v, error %v; want 1 record and no tail", len(got), tail, err)
	}
	_, _, err = readLog(d, []Segment{{segmentLayout(0, 0, 0).Name, 0x1230}}, ReadOptions{Until: w.End()})
	if damage := new(DamageError); !errors.As(err, &damage) {
		t.Errorf("reading past the written records: got %v, want a DamageError", err)
	}
}

// openLog reads a log to its end and resumes writing it.
func openLog(d fsys.FS, segments []Segment, readOpts ReadOptions, opts Options) (*Writer, Tail, error) {
	r, err := NewReader(FileOpener(d), segments, readOpts)
	if err != nil {
		return nil, Tail{}, err
	}
	for err == nil {
		_, err = r.Next()
	}
	if !errors.Is(err, io.EOF) {
		return nil, Tail{}, err
	}
	tail, ended := r.Tail()
	if !ended {
		return nil, Tail{}, fmt.Errorf("opening log: reading stopped at %s, before the end", readOpts.Until)
	}
	w, err := Resume(d, tail, opts)
	return w, tail, err
}
