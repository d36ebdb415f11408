package engine

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

func (f *fixture) recordsPerSegment() map[string]uint64 {
	f.t.Helper()
	all := map[string]uint64{}
	for _, seg := range f.platform.segments {
		all[seg.Name] = 0
	}
	r, err := wal.NewReader(wal.FileOpener(f.disk), f.platform.segments, wal.ReadOptions{ID: testID})
	f.must(err)
	for {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		f.must(err)
		all[f.segmentAt(rec.LSN)]++
	}
}

// The record counts passed to SegmentStarted match the segments. IBM i derives journal
// sequence numbers from them.
func TestSegmentStartedRecordCount(t *testing.T) {
	f := newMultiSegmentFixture(t)
	f.must(f.engine.Rotate(t.Context()))
	f.must(f.engine.Force(t.Context(), 0))
	perSegment, total := f.recordsPerSegment(), uint64(0)
	for _, seg := range f.platform.segments {
		if f.platform.recordsBefore[seg.Name] != total {
			t.Errorf("segment %s: %d records before it, want %d", seg.Name, f.platform.recordsBefore[seg.Name], total)
		}
		total += perSegment[seg.Name]
	}
	if log := f.engine.Status().Log; log.Records != total || len(f.platform.segments) < 4 {
		t.Errorf("%d records in %d segments, want %d", total, len(f.platform.segments), log.Records)
	}
}

// While the platform cannot provide a next segment, the engine keeps writing past
// Options.Threshold, the size at which it normally changes segments. Rotate fails, as do
// writes to a full segment. Writing continues once a segment is available.
func TestNoNextSegment(t *testing.T) {
	f := newFixture(t, 16<<10)
	f.platform.growthIncrement = 16 << 10
	f.define("A")
	f.must(f.engine.Rotate(t.Context()))
	f.engine.opts.Threshold = 10_000
	f.platform.noNextSegment = true
	for range 8 {
		f.put("A", strings.Repeat("a", 6000))
	}
	if n := len(f.platform.segments); n != 2 {
		t.Fatalf("%d segments", n)
	}
	if err := f.engine.Rotate(t.Context()); !errors.Is(err, ErrNoNextSegment) {
		t.Errorf("Rotate without a next segment: %v", err)
	}
	f.platform.noNextSegment, f.platform.growthIncrement, f.engine.opts.Threshold = false, 0, 0
	f.must(f.engine.Rotate(t.Context()))
	f.platform.noNextSegment = true
	var err error
	accepted := 8
	for ; err == nil; accepted++ {
		_, err = f.engine.Put(t.Context(), "A", Message{Persistent: true, Body: make([]byte, 6000)})
	}
	accepted--
	if !errors.Is(err, ErrNoNextSegment) || errors.Is(err, ErrStopped) {
		t.Fatalf("put to a full segment: %v", err)
	}
	f.platform.noNextSegment = false
	f.put("A", "later")
	f.restart()
	if n := len(f.bodies("A")); n != accepted+1 {
		t.Errorf("%d messages, want %d", n, accepted+1)
	}
}

// If the platform lists a new segment while the queue manager is stopped or suspended,
// the old segment has ended and no further record is written to it.
func TestSegmentEndedWhileStopped(t *testing.T) {
	for name, stop := range map[string]func(f *fixture) error{
		"ended":     func(f *fixture) error { f.must(f.engine.End(t.Context())); return nil },
		"crashed":   func(f *fixture) error { f.crash(); return nil },
		"suspended": func(f *fixture) error { return f.engine.Suspend(t.Context()) },
	} {
		f := newFixture(t, 16<<10)
		f.define("A")
		f.put("A", "1")
		f.must(stop(f))
		before := f.recordsPerSegment()
		old := f.platform.segments[0].Name
		next, err := f.platform.NextSegment(t.Context())
		f.must(err)
		if name == "suspended" {
			f.must(f.resume())
			if now := f.engine.Status().Segment.Name; now != old {
				t.Errorf("Resume started segment %s", now)
			}
		} else {
			report, err := f.start()
			f.must(err)
			if report.Unstarted != next.Name {
				t.Errorf("%s: %+v", name, report)
			}
		}
		f.put("A", "2")
		if n := f.recordsPerSegment()[old]; n != before[old] || f.platform.recordsBefore[next.Name] != 0 || f.engine.Status().Segment.Name != next.Name {
			t.Errorf("%s: %d records in the ended segment, %d before; the new one was begun after %d", name, n, before[old], f.platform.recordsBefore[next.Name])
		}
		f.restart()
		f.wantMessages("A", "1", "2")
	}
}

// An asynchronous commit survives a crash only after a force.
func TestCommitAsync(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A")
	f.must(f.engine.Force(t.Context(), 0))
	syncs := f.engine.Status().Log.Syncs
	commitAsync := func(body string) wal.LSN {
		u := f.begin()
		f.unitPut(u, "A", body)
		at, err := u.CommitAsync(t.Context())
		f.must(err)
		if _, err := u.CommitAsync(t.Context()); !errors.Is(err, ErrEnded) {
			t.Errorf("committed twice: %v", err)
		}
		return at
	}
	commitAsync("1")
	second := commitAsync("2")
	f.wantMessages("A", "1", "2")
	if now := f.engine.Status(); now.Log.Syncs != syncs || now.Durable > second {
		t.Errorf("%d syncs, durable up to %s", now.Log.Syncs-syncs, now.Durable)
	}
	f.must(f.engine.Force(t.Context(), second))
	commitAsync("3")
	f.restart()
	f.wantMessages("A", "1", "2")
	commitAsync("3")
	f.must(f.engine.Force(t.Context(), 0))
	nonPersistent := f.begin()
	f.putNonPersistent(nonPersistent, "A", "m")
	if at, err := nonPersistent.CommitAsync(t.Context()); at != 0 || err != nil {
		t.Errorf("non-persistent commit returned LSN %s, %v", at, err)
	}
	f.restart()
	f.wantMessages("A", "1", "2", "3")
	f.must(f.engine.Crash())
	if err := f.engine.Force(t.Context(), f.engine.Status().End); !errors.Is(err, ErrStopped) {
		t.Errorf("forced after a crash: %v", err)
	}
}
