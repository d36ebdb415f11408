package engine

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

// recordsPerSegment reads the log and returns the number of records in each segment.
func (f *fixture) recordsPerSegment() map[string]uint64 {
	f.t.Helper()
	all := map[string]uint64{}
	for _, seg := range f.platform.segments {
		all[seg.Name] = 0
	}
	r, err := wal.NewReader(wal.FileOpener(f.disk), f.platform.segments, wal.ReadOptions{ID: testLogID})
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

// The engine tells its platform (the simulated operating system) about each new segment
// by calling SegmentStarted with the number of records in all earlier segments. The
// simulated IBM i derives journal sequence numbers from these counts.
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
		t.Errorf("the log has %d records in %d segments, want %d records in at least 4 segments", total, len(f.platform.segments), log.Records)
	}
}

// While the platform cannot provide a next segment, the engine keeps writing past
// Options.Threshold, the size at which it normally changes segments. Rotate fails, as do
// writes to a full segment. Writing continues once a segment is available.
func TestNoNextSegment(t *testing.T) {
	f := newFixture(t, 16<<10)
	// The second segment can grow, so it accepts writes far past the threshold.
	f.platform.growthIncrement = 16 << 10
	f.define("A")
	f.must(f.engine.Rotate(t.Context()))
	f.engine.opts.Threshold = 10_000
	f.platform.noNextSegment = true
	for range 8 {
		f.put("A", strings.Repeat("a", 6000))
	}
	if n := len(f.platform.segments); n != 2 {
		t.Fatalf("%d segments after writing past the threshold, want 2", n)
	}
	if err := f.engine.Rotate(t.Context()); !errors.Is(err, ErrNoNextSegment) {
		t.Errorf("Rotate without a next segment: got %v, want ErrNoNextSegment", err)
	}
	// The third segment has a fixed size. Put messages until it is full.
	f.platform.noNextSegment, f.platform.growthIncrement, f.engine.opts.Threshold = false, 0, 0
	f.must(f.engine.Rotate(t.Context()))
	f.platform.noNextSegment = true
	var err error
	accepted := 8
	for ; err == nil; accepted++ {
		_, err = f.engine.Put(t.Context(), "A", Message{Persistent: true, Body: make([]byte, 6000)})
	}
	accepted-- // the last put failed
	if !errors.Is(err, ErrNoNextSegment) || errors.Is(err, ErrStopped) {
		t.Fatalf("put to a full segment: got %v, want ErrNoNextSegment with the engine still running", err)
	}
	f.platform.noNextSegment = false
	f.put("A", "later")
	f.restart()
	if n := len(f.bodies("A")); n != accepted+1 {
		t.Errorf("%d messages, want %d", n, accepted+1)
	}
}

// The platform can add a segment to the log while the queue manager is stopped or
// suspended. All further records must then be written to the new segment. The engine
// reports 0 records before that segment, because it counts only the records written since
// it was started or resumed.
func TestSegmentAddedWhileStopped(t *testing.T) {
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
				t.Errorf("current segment after Resume = %s, want the old one until a record is written", now)
			}
		} else {
			report, err := f.start()
			f.must(err)
			if report.UnstartedSegment != next.Name {
				t.Errorf("%s: start report = %+v, want the new segment as UnstartedSegment", name, report)
			}
		}
		f.put("A", "2")
		if n := f.recordsPerSegment()[old]; n != before[old] || f.platform.recordsBefore[next.Name] != 0 || f.engine.Status().Segment.Name != next.Name {
			t.Errorf("%s: the old segment has %d records, want %d; %d records were reported before the new segment, want 0", name, n, before[old], f.platform.recordsBefore[next.Name])
		}
		f.restart()
		f.wantMessages("A", "1", "2")
	}
}
