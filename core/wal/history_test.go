package wal

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// history is a log under test, driven by random operations, together with its expected
// content. A record is acknowledged, and so must survive a crash, once a Force, Rotate or
// Close that covers it has succeeded. An LSN is a position in the log, and Align is the
// multiple at which records start.
type history struct {
	disk     *crashtest.Disk
	w        *Writer
	opts     Options
	segments []Segment
	// segmentCount is the number of segment names used so far.
	segmentCount int
	records      []entry // all records appended, in order
	acked        int     // number of records that were acknowledged
}

func newHistory(t *rapid.T) *history {
	h := &history{disk: crashtest.New()}
	h.opts.Buffer = rapid.SampledFrom([]int{1, 700, 5000, 1 << 20}).Draw(t, "buffer")
	l := h.drawLayout(t)
	start := LSN(Align * rapid.Uint64Range(0, 100).Draw(t, "start"))
	w, err := Create(h.disk, l, testID, start, h.opts)
	if err != nil {
		t.Fatal(err)
	}
	h.w = w
	s, _ := w.Current()
	h.segments = []Segment{s}
	return h
}

// drawLayout returns a random layout for the next segment and increments segmentCount.
func (h *history) drawLayout(t *rapid.T) Layout {
	const sector = 512
	size := sector * rapid.Int64Range(0, 12).Draw(t, "size") // preallocated bytes
	grow := sector * rapid.Int64Range(0, 3).Draw(t, "grow")  // bytes added when the file is full
	l := segmentLayout(h.segmentCount, size, grow)
	if l.Size+l.Grow == 0 {
		l.Size = 4096 // otherwise no record would fit
	}
	h.segmentCount++
	return l
}

// append appends a random record. If the segment is full, it rotates instead.
func (h *history) append(t *rapid.T) {
	payload := payloads(3000).Draw(t, "payload")
	at, err := h.w.Append(payload)
	switch {
	case errors.Is(err, ErrFull):
		h.rotate(t)
	case errors.Is(err, ErrTooLong): // skip this record
	case err != nil:
		t.Fatal(err)
	default:
		h.records = append(h.records, entry{at, payload})
	}
}

// force forces the log to disk up to a random record.
func (h *history) force(t *rapid.T) {
	if len(h.records) == 0 {
		return
	}
	i := rapid.IntRange(h.acked, len(h.records)).Draw(t, "force up to") - 1
	if i < 0 {
		return
	}
	if err := h.w.Force(t.Context(), h.records[i].lsn); err != nil {
		t.Fatal(err)
	}
	h.acked = max(h.acked, i+1)
}

// rotate starts a new segment, sometimes creating its file in advance with Prepare.
func (h *history) rotate(t *rapid.T) {
	l := h.drawLayout(t)
	if rapid.Bool().Draw(t, "prepared ahead") {
		if err := Prepare(h.disk, l); err != nil {
			t.Fatal(err)
		}
	}
	if err := h.w.Rotate(t.Context(), l); err != nil {
		t.Fatal(err)
	}
	h.acked = len(h.records)
	s, _ := h.w.Current()
	h.segments = append(h.segments, s)
}

// crash simulates a random kind of crash, which loses all, some or none of the unsynced
// data. The partial losses are listed twice to make them more likely.
func (h *history) crash(t *rapid.T) {
	switch rapid.SampledFrom([]string{"lose all", "keep prefix", "keep prefix", "keep random sectors", "keep random sectors", "keep all"}).Draw(t, "crash") {
	case "lose all":
		h.disk.Crash()
	case "keep prefix":
		h.disk.CrashAfter(rapid.Int64Range(0, h.disk.Unsynced()).Draw(t, "kept"))
	case "keep random sectors":
		h.disk.CrashScattered(rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "scatter"), 0)))
	case "keep all":
		h.disk.Kill()
	}
}

// reopen reads the log, checks that it has all acknowledged records, and resumes writing.
// It may inject a crash into Resume, and then starts again.
func (h *history) reopen(t *rapid.T) {
	got, tail, err := readLog(h.disk, h.segments, ReadOptions{ID: testID, Durable: h.durable()})
	if err != nil {
		t.Fatalf("reading the log after a crash: %v", err)
	}
	if len(got) < h.acked || len(got) > len(h.records) || !equalEntries(got, h.records[:len(got)]) {
		t.Fatalf("read %d records, want at least the %d acknowledged of the %d written, unchanged", len(got), h.acked, len(h.records))
	}
	if opsLeft := rapid.IntRange(0, 6).Draw(t, "operations until a crash"); opsLeft > 0 {
		h.disk.Fault(failAfter(opsLeft, errors.New("power failed")))
		w, err := Resume(h.disk, tail, h.opts)
		h.disk.Fault(nil)
		if err != nil {
			h.crash(t)
			h.reopen(t)
			return
		}
		h.w = w
	} else if h.w, err = Resume(h.disk, tail, h.opts); err != nil {
		t.Fatal(err)
	}
	h.records, h.acked = h.records[:len(got)], len(got)
	if h.w.End() != tail.LSN || h.w.Durable() != tail.LSN {
		t.Fatalf("resumed at %s, durable up to %s; the tail was at %s", h.w.End(), h.w.Durable(), tail.LSN)
	}
}

// durable returns a value for ReadOptions.Durable: a position within the last
// acknowledged record, or 0 if there is none.
func (h *history) durable() LSN {
	if h.acked == 0 {
		return 0
	}
	return h.records[h.acked-1].lsn + Align
}

// failAfter returns a disk fault that fails all modifying operations after the first n. A
// failing write stores half of its data.
func failAfter(n int, err error) func(crashtest.Op) error {
	return func(op crashtest.Op) error {
		if op.Kind == crashtest.Read || op.Kind == crashtest.Open {
			return nil
		}
		if n--; n < 0 {
			if op.Kind == crashtest.Write {
				return &crashtest.ShortWrite{Bytes: op.Bytes / 2, Err: err}
			}
			return err
		}
		return nil
	}
}

// In any random sequence of operations, acknowledged records survive every crash. Other
// records survive completely and in order, or not at all. The log stays writable.
func TestRandomHistories(t *testing.T) {
	testrun.Checks(t, 40, 300)
	rapid.Check(t, func(t *rapid.T) {
		h := newHistory(t)
		t.Repeat(map[string]func(*rapid.T){
			"append": h.append,
			// The append action is listed twice to make it more likely.
			"append again": h.append,
			"force":        h.force,
			"rotate": func(t *rapid.T) {
				if rapid.IntRange(0, 4).Draw(t, "rotate if 0") == 0 {
					h.rotate(t)
				}
			},
			"crash": func(t *rapid.T) { h.crash(t); h.reopen(t) },
			"close": func(t *rapid.T) {
				if err := h.w.Close(); err != nil {
					t.Fatal(err)
				}
				h.acked = len(h.records)
				h.reopen(t)
			},
		})
	})
}

// Acknowledged records also survive a disk that starts failing at a random point.
func TestRandomHistoriesWithIOErrors(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := newHistory(t)
		for range rapid.IntRange(0, 8).Draw(t, "records before the failure") {
			h.append(t)
		}
		h.force(t)
		h.disk.Fault(failAfter(rapid.IntRange(0, 12).Draw(t, "operations until it fails"), syscall.EIO))
		for range 12 {
			payload := payloads(2000).Draw(t, "payload")
			at, err := h.w.Append(payload)
			if errors.Is(err, ErrFull) {
				l := h.drawLayout(t)
				h.segments = append(h.segments, Segment{Name: l.Name}) // the reader must cope with this segment even if Rotate fails
				if h.w.Rotate(t.Context(), l) == nil {
					h.acked = len(h.records)
					s, _ := h.w.Current()
					h.segments[len(h.segments)-1] = s
					continue
				}
				break
			}
			if err != nil {
				continue
			}
			h.records = append(h.records, entry{at, payload})
			if rapid.Bool().Draw(t, "force") && h.w.Force(t.Context(), at) == nil {
				h.acked = len(h.records)
			}
		}
		h.disk.Fault(nil)
		h.crash(t)
		h.reopen(t)
	})
}
