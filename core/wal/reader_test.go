package wal

import (
	"bytes"
	"errors"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// A Reader reads a file in blocks of windowSize bytes, and reserves headroom bytes before
// each for a record that began in the previous block. The record lengths cover all cases:
// within one block, spanning two, longer than the headroom, and longer than two blocks.
func TestRecordsAcrossWindows(t *testing.T) {
	defer goleak.VerifyNone(t)
	d, w := newLog(t, 0, 1<<20, Options{})
	var want []entry
	for i, n := range []int{windowSize - 3*recordHeaderSize, 100, headroom, 2 * headroom, 5, windowSize - 40, 3 * windowSize, 0, 17, headroom + 1, windowSize} {
		payload := bytes.Repeat([]byte{byte(i), 0, 255}, n/3+1)[:n]
		at, err := w.Append(payload)
		must(t, err)
		want = append(want, entry{at, payload})
	}
	must(t, w.Close())
	segments := []Segment{{segmentLayout(0, 0, 0).Name, First}}
	got, _, err := readLog(d, segments, ReadOptions{})
	must(t, err)
	if !equalEntries(got, want) {
		t.Errorf("%d records are not the %d written", len(got), len(want))
	}
	for i := range want { // also seek to each record
		r, err := NewReader(FileOpener(d), segments, ReadOptions{})
		must(t, err)
		must(t, r.Seek(want[i].lsn))
		if got, _, err := readRemaining(r); err != nil || !equalEntries(got, want[i:]) {
			t.Errorf("from record %d: %d records, %v", i, len(got), err)
		}
	}
}

func TestReaderClosesInTheMiddle(t *testing.T) {
	defer goleak.VerifyNone(t)
	d, w := newLog(t, 4<<20, 0, Options{})
	for range 10000 {
		_, err := w.Append(make([]byte, 300))
		must(t, err)
	}
	must(t, w.Close())
	r, err := NewReader(FileOpener(d), []Segment{{segmentLayout(0, 0, 0).Name, First}}, ReadOptions{})
	must(t, err)
	for range 5000 {
		_, err := r.Next()
		must(t, err)
	}
	must(t, r.Close())
	if _, err := r.Next(); !errors.Is(err, ErrClosed) {
		t.Errorf("after close: %v", err)
	}
	must(t, r.Seek(First))
	_, err = r.Next()
	must(t, err)
	must(t, r.Close())
}

// A read error must not be mistaken for the end of the log.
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
		nil,
		{{"a", 0}, {"b", 64}},
		{{"a", 64}, {"b", 32}},
		{{"a", 17}},
	} {
		if _, err := NewReader(FileOpener(d), segments, ReadOptions{}); err == nil {
			t.Errorf("%v: no error", segments)
		}
	}
}

func TestInspect(t *testing.T) {
	d := crashtest.New()
	segments := writeThreeSegments(t, d, 8192)
	for _, want := range segments {
		if s, err := Inspect(FileOpener(d), want.Name); err != nil || s != want {
			t.Errorf("%+v, %v; want %+v", s, err, want)
		}
	}
	must(t, Prepare(d, segmentLayout(5, 4096, 0)))
	if s, err := Inspect(FileOpener(d), segmentLayout(5, 0, 0).Name); err != nil || s.Start != 0 {
		t.Errorf("prepared: %+v, %v", s, err)
	}
	d.Put("foreign", bytes.Repeat([]byte("x"), 9000))
	if _, err := Inspect(FileOpener(d), "foreign"); err == nil {
		t.Error("Inspect accepted a file that is not a segment")
	}
	if _, err := Inspect(FileOpener(d), "missing"); err == nil {
		t.Error("Inspect accepted a missing file")
	}
}

func TestScanAllocatesNothing(t *testing.T) {
	d, w := newLog(t, 8<<20, 0, Options{})
	for range 20000 {
		_, err := w.Append(make([]byte, 300))
		must(t, err)
	}
	must(t, w.Close())
	r, err := NewReader(FileOpener(d), []Segment{{segmentLayout(0, 0, 0).Name, First}}, ReadOptions{})
	must(t, err)
	defer r.Close()
	if allocs := testing.AllocsPerRun(15000, func() {
		if _, err := r.Next(); err != nil {
			t.Error(err)
		}
	}); allocs > 0 {
		t.Errorf("%v allocations for each record", allocs)
	}
}
