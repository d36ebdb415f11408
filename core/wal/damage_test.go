package wal

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests check that a reader tells damage (the loss of acknowledged records) from a
// torn tail (incomplete records left by a crash). A force writes and syncs records, which
// acknowledges them. See "Torn or damaged" in doc.go, and log_test.go for the helpers.

// drawLog returns a random log of up to three segments. A history (see history_test.go)
// is a log on a simulated disk together with the records written to it. Some records may
// not have been forced to disk; only the first h.acked are acknowledged.
func drawLog(t *rapid.T) *history {
	h := newHistory(t)
	for range rapid.IntRange(1, 3).Draw(t, "segments") - 1 {
		for range rapid.IntRange(0, 6).Draw(t, "records") {
			h.append(t)
			if rapid.Bool().Draw(t, "force") {
				h.force(t)
			}
		}
		h.rotate(t)
	}
	for range rapid.IntRange(1, 8).Draw(t, "last records") {
		h.append(t)
		if rapid.Bool().Draw(t, "force") {
			h.force(t)
		}
	}
	return h
}

// locate returns the segment and the byte range of the i-th record.
func (h *history) locate(i int) (segment string, off, end int64) {
	for _, s := range h.segments {
		if s.Start <= h.records[i].lsn {
			segment, off = s.Name, recordsOffset+int64(h.records[i].lsn-s.Start)
		}
	}
	return segment, off, off + recordSize(off, len(h.records[i].payload))
}

// A flipped bit in an acknowledged record is reported with its segment and offset, after
// all earlier records were read.
func TestFlippedBitIsDamage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := drawLog(t)
		if h.acked == 0 {
			t.Skip("nothing was acknowledged")
		}
		h.crash(t)
		i := rapid.IntRange(0, h.acked-1).Draw(t, "record")
		name, off, end := h.locate(i)
		b, err := h.disk.Contents(name)
		if err != nil {
			t.Fatal(err)
		}
		bit := rapid.Int64Range(8*off, 8*end-1).Draw(t, "bit")
		b[bit/8] ^= 1 << (bit % 8)
		h.disk.Put(name, b)

		got, _, err := readLog(h.disk, h.segments, ReadOptions{})
		damage := new(DamageError)
		if !errors.As(err, &damage) || damage.Segment != name || damage.Offset != off || damage.LSN != h.records[i].lsn {
			t.Fatalf("flipped a bit in record %d (segment %s, offset %d, LSN %s): got %v, want a DamageError at that position", i, name, off, h.records[i].lsn, err)
		}
		if !equalEntries(got, h.records[:i]) {
			t.Fatalf("%d records before the damage, want %d", len(got), i)
		}
	})
}

// If a segment is zeroed from some point after its last acknowledged record, that is a
// torn tail (the normal result of a crash), and no acknowledged record is lost.
func TestTruncationAfterLastForceIsTorn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := drawLog(t)
		h.disk.Kill()
		last := h.segments[len(h.segments)-1]
		b, err := h.disk.Contents(last.Name)
		if err != nil {
			t.Fatal(err)
		}
		// The zeros start after the last acknowledged record, or at the segment's first
		// record if the last acknowledged one is in an earlier segment.
		from := int64(recordsOffset)
		if name := ""; h.acked > 0 {
			if name, _, from = h.locate(h.acked - 1); name != last.Name {
				from = recordsOffset
			}
		}
		clear(b[rapid.Int64Range(from, int64(len(b))).Draw(t, "cut"):])
		h.disk.Put(last.Name, b)
		h.reopen(t) // checks that all acknowledged records are there
	})
}

// If a segment is truncated or zeroed from within an acknowledged record, the reader
// reports damage, provided that ReadOptions.Durable tells it that the record was durable.
func TestTruncationBeforeLastForceIsDamage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := drawLog(t)
		if h.acked == 0 {
			t.Skip("nothing was acknowledged")
		}
		h.crash(t)
		name, off, end := h.locate(rapid.IntRange(0, h.acked-1).Draw(t, "record"))
		b, err := h.disk.Contents(name)
		if err != nil {
			t.Fatal(err)
		}
		cut := rapid.Int64Range(off, end-1).Draw(t, "cut")
		if rapid.Bool().Draw(t, "shorter") {
			b = b[:cut]
		} else {
			clear(b[cut:])
		}
		h.disk.Put(name, b)
		got, _, err := readLog(h.disk, h.segments, ReadOptions{Durable: h.durable()})
		if damage := new(DamageError); !errors.As(err, &damage) || damage.Segment != name {
			t.Fatalf("cut at byte %d of %s: got %v, want a DamageError for that segment", cut, name, err)
		}
		if !equalEntries(got, h.records[:len(got)]) {
			t.Fatal("a record differs from the one written")
		}
	})
}

// Each kind of damage is detected even without ReadOptions.Durable. The log has three
// segments with ten records each, and each record uses 320 bytes. recordsOffset is the
// file offset of a segment's first record. segmentLayout(7, ...) describes a new segment
// whose name is not yet in use.
func TestEachKindOfDamageIsReported(t *testing.T) {
	const size = 16 << 10
	cases := []struct {
		name    string
		damage  func(t *testing.T, d *crashtest.Disk, segments []Segment) []Segment // damages the log and returns the segment list to read
		segment int                                                                 // index of the damaged segment in the list that is read
		// offset is the expected file offset of the damage.
		offset int64
		// reason must be part of the error message.
		reason string
	}{
		{"segment is missing", func(t *testing.T, d *crashtest.Disk, segments []Segment) []Segment {
			must(t, d.Remove(segments[1].Name))
			return segments
		}, 1, 0, "missing"},
		{"segment is left out of the segment list", func(_ *testing.T, _ *crashtest.Disk, segments []Segment) []Segment {
			return slices.Delete(slices.Clone(segments), 1, 2)
		}, 0, recordsOffset + 10*320, "next segment"},
		{"preallocated segment is truncated", func(t *testing.T, d *crashtest.Disk, segments []Segment) []Segment {
			modifyFile(t, d, segments[2].Name, func(b []byte) []byte { return b[:len(b)-1] })
			return segments
		}, 2, recordsOffset + size - 1, "too short"},
		{"header is zeroed", func(t *testing.T, d *crashtest.Disk, segments []Segment) []Segment {
			modifyFile(t, d, segments[1].Name, func(b []byte) []byte { clear(b[:sectorSize]); return b })
			return segments
		}, 1, 0, "never written"},
		{"flipped bit in a header", func(t *testing.T, d *crashtest.Disk, segments []Segment) []Segment {
			modifyFile(t, d, segments[2].Name, func(b []byte) []byte { b[40] ^= 1; return b })
			return segments
		}, 2, 0, "checksum"},
		{"segment of another log", func(t *testing.T, d *crashtest.Disk, segments []Segment) []Segment {
			w, err := Create(d, segmentLayout(7, size, 0), ID{'e', 'l', 's', 'e'}, segments[1].Start, Options{})
			must(t, err)
			must(t, w.Close())
			must(t, d.Rename(segmentLayout(7, 0, 0).Name, segments[1].Name))
			return segments
		}, 1, 0, "belongs to log"},
		{"the segment list has a wrong start position", func(_ *testing.T, _ *crashtest.Disk, segments []Segment) []Segment {
			segments[0].Start += Align
			return segments
		}, 0, 0, "begins at"},
		{"segment from an earlier log with the same ID", func(t *testing.T, d *crashtest.Disk, segments []Segment) []Segment {
			w, err := Create(d, segmentLayout(7, size, 512), testID, segments[0].Start, Options{})
			must(t, err)
			for w.End() < segments[1].Start {
				_, err = w.Append(nil)
				must(t, err)
			}
			must(t, d.Remove(segments[1].Name))
			must(t, w.Rotate(context.Background(), Layout{Name: segments[1].Name, Size: size}))
			must(t, w.Close())
			return segments
		}, 1, 0, "does not follow"},
		{"zeroed sector in the last segment, followed by a later force", func(t *testing.T, d *crashtest.Disk, segments []Segment) []Segment {
			modifyFile(t, d, segments[2].Name, func(b []byte) []byte { clear(b[recordsOffset : recordsOffset+sectorSize]); return b })
			return segments
		}, 2, recordsOffset, "was written after"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			d := crashtest.New()
			segments := writeThreeSegments(t, d, size)
			list := c.damage(t, d, slices.Clone(segments))
			_, _, err := readLog(d, list, ReadOptions{ID: testID})
			damage := new(DamageError)
			if !errors.As(err, &damage) || damage.Segment != list[c.segment].Name || damage.Offset != c.offset {
				t.Fatalf("got %v, want %s at byte %d", err, list[c.segment].Name, c.offset)
			}
			if !strings.Contains(err.Error(), c.reason) {
				t.Errorf("got %q, want %q in it", err, c.reason)
			}
			if errors.Is(err, fs.ErrNotExist) != (c.reason == "missing") {
				t.Errorf("%v: must wrap fs.ErrNotExist only for a missing segment", err)
			}
		})
	}
}

// writeThreeSegments writes a log of three segments with ten 300-byte records each.
func writeThreeSegments(t *testing.T, d *crashtest.Disk, size int64) (segments []Segment) {
	t.Helper()
	w, err := Create(d, segmentLayout(0, size, 0), testID, 0, Options{})
	must(t, err)
	for i := range 3 {
		if i > 0 {
			must(t, w.Rotate(context.Background(), segmentLayout(i, size, 0)))
		}
		s, _ := w.Current()
		segments = append(segments, s)
		for j := range 10 {
			_, err := w.Commit(context.Background(), fmt.Appendf(nil, "%0298d%02d", i, j))
			must(t, err)
		}
	}
	must(t, w.Close())
	return segments
}

func modifyFile(t *testing.T, d *crashtest.Disk, name string, modify func([]byte) []byte) {
	t.Helper()
	b, err := d.Contents(name)
	must(t, err)
	d.Put(name, modify(b))
}

// A crash during the last force may lose any subset of its sectors, because disks reorder
// writes. That is a torn tail, not damage, and the log can be resumed.
func TestLostSectorsInLastForceAreTorn(t *testing.T) {
	for seed := range uint64(300) {
		d := crashtest.New()
		w, err := Create(d, segmentLayout(0, 64<<10, 0), testID, 0, Options{})
		must(t, err)
		first, err := w.Commit(t.Context(), []byte("acknowledged"))
		must(t, err)
		// From here on, syncs have no effect, as if the crash came during the force.
		d.Fault(func(op crashtest.Op) error {
			if op.Kind == crashtest.Sync {
				return crashtest.ErrSkipSync
			}
			return nil
		})
		for range 20 {
			_, err = w.Append(make([]byte, 700)) // only the marker bytes at the sector ends are non-zero
			must(t, err)
		}
		must(t, w.Close())
		d.CrashScattered(rand.New(rand.NewPCG(seed, 1)))
		d.Fault(nil)
		segments := []Segment{{segmentLayout(0, 0, 0).Name, First}}
		got, tail, err := readLog(d, segments, ReadOptions{})
		if err != nil || len(got) == 0 || got[0].lsn != first {
			t.Fatalf("seed %d: got %d records, error %v; want at least the acknowledged record", seed, len(got), err)
		}
		w, err = Resume(d, tail, Options{})
		must(t, err)
		_, err = w.Commit(t.Context(), nil)
		must(t, err)
		d.Crash()
		if again, tail, err := readLog(d, segments, ReadOptions{}); err != nil || tail.Torn || len(again) != len(got)+1 {
			t.Fatalf("seed %d: %d records, want %d plus the new one; tail %+v, %v", seed, len(again), len(got), tail, err)
		}
	}
}

// Seeking to a position without a record must not look like a torn tail, or Resume would
// erase everything after it.
func TestSeekToNoRecordIsDamage(t *testing.T) {
	d := crashtest.New()
	segments := writeThreeSegments(t, d, 16<<10)
	r, err := NewReader(FileOpener(d), segments, ReadOptions{})
	must(t, err)
	// The last segment has ten records of 320 bytes each.
	end := segments[2].Start + 10*320
	// Seek into the middle of two records, to the end of the log, and beyond the end.
	for _, at := range []LSN{segments[2].Start + 9*320 + Align, segments[0].Start + Align, end, end + 64} {
		must(t, r.Seek(at))
		_, _, err := readRemaining(r)
		if damage := new(DamageError); !errors.As(err, &damage) {
			t.Errorf("reading from %s: got %v, want a DamageError", at, err)
		}
	}
	// Seek itself rejects a position that is unaligned or before the first segment.
	for _, at := range []LSN{3, 0} {
		if err := r.Seek(at); err == nil {
			t.Errorf("Seek(%s) succeeded, want an error", at)
		}
	}
	r, err = NewReader(FileOpener(d), segments, ReadOptions{Durable: end})
	must(t, err)
	must(t, r.Seek(end))
	if got, tail, err := readRemaining(r); err != nil || len(got) != 0 || tail.LSN != end {
		t.Errorf("reading from the end of the log, known from ReadOptions.Durable: got error %v, want no records and that end", err)
	}
}

// Out-of-range header values are rejected before they are used.
func TestOutOfRangeHeaderIsDamage(t *testing.T) {
	for _, h := range []header{
		{ID: testID, Start: First, Size: 1 << 62},
		{ID: testID, Start: First, Size: 1 << 50},
		{ID: testID, Start: First, Size: -512},
		{ID: testID, Start: First, Grow: MaxGrow + 512},
		{ID: testID, Start: First, Grow: -512},
		{ID: testID, Start: 1 << 62, Grow: 512},
		{ID: testID, Start: First + 8, Grow: 512},
		{ID: testID, Grow: 512},
	} {
		d := crashtest.New()
		d.Put("S", h.encode())
		_, _, err := readLog(d, []Segment{{Name: "S"}}, ReadOptions{})
		if damage := new(DamageError); !errors.As(err, &damage) || damage.Segment != "S" {
			t.Errorf("header %+v: got %v, want a DamageError", h, err)
		}
	}
	if err := Prepare(crashtest.New(), Layout{Name: "S", Grow: MaxGrow + 512}); err == nil {
		t.Error("Prepare accepted a Grow above MaxGrow")
	}
}
