package wal

import (
	"bytes"
	"errors"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// The helpers newLog, segmentLayout and readLog are in writer_test.go and log_test.go.

// A Reader reads a file in chunks of chunkSize bytes, and reserves headroom bytes before
// each chunk for a record that began in the previous chunk. Records of all lengths must
// be read correctly: within one chunk, spanning two, longer than the headroom, and longer
// than two chunks.
func TestRecordsAcrossChunks(t *testing.T) {
	defer goleak.VerifyNone(t)
	const preallocated, growBy = 0, 1 << 20
	d, w := newLog(t, preallocated, growBy, Options{})
	var want []entry
	for i, length := range []int{chunkSize - 3*recordHeaderSize, 100, headroom, 2 * headroom, 5, chunkSize - 40, 3 * chunkSize, 0, 17, headroom + 1, chunkSize} {
		payload := bytes.Repeat([]byte{byte(i), 0, 255}, length/3+1)[:length]
		at, err := w.Append(payload)
		must(t, err)
		want = append(want, entry{at, payload})
	}
	must(t, w.Close())
	segments := onlyFirstSegment()
	got, _, err := readLog(d, segments, ReadOptions{})
	must(t, err)
	if !equalEntries(got, want) {
		t.Errorf("got %d records that differ from the %d written", len(got), len(want))
	}
	for i := range want { // also seek to each record
		r, err := NewReader(FileOpener(d), segments, ReadOptions{})
		must(t, err)
		must(t, r.Seek(want[i].lsn))
		if got, _, err := readRemaining(r); err != nil || !equalEntries(got, want[i:]) {
			t.Errorf("from record %d: got %d records, error %v; want all remaining records", i, len(got), err)
		}
	}
}

// onlyFirstSegment returns the segment list of a log that newLog has just created.
func onlyFirstSegment() []Segment {
	return []Segment{{Name: segmentLayout(0, 0, 0).Name, Start: First}}
}

// Closing a reader in the middle of a segment leaks no goroutine, and Seek makes the
// reader usable again.
func TestReaderClosesInTheMiddle(t *testing.T) {
	defer goleak.VerifyNone(t)
	const preallocated, growBy = 4 << 20, 0
	d, w := newLog(t, preallocated, growBy, Options{})
	for range 10000 {
		_, err := w.Append(make([]byte, 300))
		must(t, err)
	}
	must(t, w.Close())
	r, err := NewReader(FileOpener(d), onlyFirstSegment(), ReadOptions{})
	must(t, err)
	for range 5000 {
		_, err := r.Next()
		must(t, err)
	}
	must(t, r.Close())
	if _, err := r.Next(); !errors.Is(err, ErrClosed) {
		t.Errorf("Next after Close: got %v, want ErrClosed", err)
	}
	must(t, r.Seek(First))
	_, err = r.Next()
	must(t, err)
	must(t, r.Close())
}

// A read error must not be mistaken for the end of the log. In each pass, the disk fails
// from read number n on. Reading this log takes at least eight reads, so the last pass
// may succeed.
func TestReadErrorIsDamage(t *testing.T) {
	d := crashtest.New()
	segments := writeThreeSegments(t, d, 1<<20)
	for n := range 9 {
		d.Fault(failFromNth(crashtest.Read, "", n, syscall.EIO))
		_, _, err := readLog(d, segments, ReadOptions{})
		damage := new(DamageError)
		if err != nil && (!errors.As(err, &damage) || !errors.Is(err, syscall.EIO)) {
			t.Errorf("read %d failed: got %v, want a DamageError that wraps EIO", n, err)
		}
		if err == nil && n < 8 {
			t.Errorf("the failure of read %d was not reported", n)
		}
	}
}

func TestReaderRejectsInvalidList(t *testing.T) {
	d := crashtest.New()
	for _, segments := range [][]Segment{
		nil,                    // no segments
		{{"a", 0}, {"b", 64}},  // a start position of 0 (unknown) is allowed only in the last segment
		{{"a", 64}, {"b", 32}}, // the starts decrease
		{{"a", 17}},            // the start is not a multiple of Align
	} {
		if _, err := NewReader(FileOpener(d), segments, ReadOptions{}); err == nil {
			t.Errorf("NewReader accepted the list %v", segments)
		}
	}
}

// Inspect reads the start position from a segment's header. A file that was prepared but
// not yet used has start position 0.
func TestInspectReturnsSegmentStart(t *testing.T) {
	d := crashtest.New()
	segments := writeThreeSegments(t, d, 8192)
	for _, want := range segments {
		if s, err := Inspect(FileOpener(d), want.Name); err != nil || s != want {
			t.Errorf("Inspect returned %+v, %v; want %+v", s, err, want)
		}
	}
	must(t, Prepare(d, segmentLayout(5, 4096, 0)))
	if s, err := Inspect(FileOpener(d), segmentLayout(5, 0, 0).Name); err != nil || s.Start != 0 {
		t.Errorf("Inspect of a prepared file returned %+v, %v; want Start 0", s, err)
	}
	d.Put("foreign", bytes.Repeat([]byte("x"), 9000))
	if _, err := Inspect(FileOpener(d), "foreign"); err == nil {
		t.Error("Inspect accepted a file that is not a segment")
	}
	if _, err := Inspect(FileOpener(d), "missing"); err == nil {
		t.Error("Inspect accepted a missing file")
	}
}

func TestNextAllocatesNothing(t *testing.T) {
	const preallocated, growBy = 8 << 20, 0
	d, w := newLog(t, preallocated, growBy, Options{})
	for range 20000 {
		_, err := w.Append(make([]byte, 300))
		must(t, err)
	}
	must(t, w.Close())
	r, err := NewReader(FileOpener(d), onlyFirstSegment(), ReadOptions{})
	must(t, err)
	defer r.Close()
	if allocs := testing.AllocsPerRun(15000, func() {
		if _, err := r.Next(); err != nil {
			t.Error(err)
		}
	}); allocs > 0 {
		t.Errorf("got %v allocations per record, want 0", allocs)
	}
}
