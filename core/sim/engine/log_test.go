package engine

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

func (s *fixture) recordsPerSegment() map[string]uint64 {
	s.t.Helper()
	all := map[string]uint64{}
	for _, seg := range s.platform.segments {
		all[seg.Name] = 0
	}
	r, err := wal.NewReader(wal.From(s.disk), s.platform.segments, wal.ReadOptions{ID: testID})
	s.must(err)
	for {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		s.must(err)
		all[s.segmentAt(rec.LSN)]++
	}
}

// The record counts passed to SegmentStarted match the segments. IBM i derives journal
// sequence numbers from them.
func TestSegmentStartedRecordCount(t *testing.T) {
	s := newMultiSegmentFixture(t)
	s.must(s.e.Rotate(t.Context()))
	s.must(s.e.Force(t.Context(), 0))
	counted, total := s.recordsPerSegment(), uint64(0)
	for _, seg := range s.platform.segments {
		if s.platform.recordsBefore[seg.Name] != total {
			t.Errorf("segment %s: %d records before it, want %d", seg.Name, s.platform.recordsBefore[seg.Name], total)
		}
		total += counted[seg.Name]
	}
	if log := s.e.Status().Log; log.Records != total || len(s.platform.segments) < 4 {
		t.Errorf("%d records in %d segments, want %d", total, len(s.platform.segments), log.Records)
	}
}

// Without a next segment the threshold is ignored, Rotate and writes to a full segment
// fail, and writing continues once a segment is available.
func TestNoNextSegment(t *testing.T) {
	s := newFixture(t, 16<<10)
	s.platform.grow = 16 << 10
	s.define("A")
	s.must(s.e.Rotate(t.Context()))
	s.e.opts.Threshold = 10_000
	s.platform.noNextSegment = true
	for range 8 {
		s.put("A", strings.Repeat("a", 6000))
	}
	if n := len(s.platform.segments); n != 2 {
		t.Fatalf("%d segments", n)
	}
	if err := s.e.Rotate(t.Context()); !errors.Is(err, ErrStay) {
		t.Errorf("rotated: %v", err)
	}
	s.platform.noNextSegment, s.platform.grow, s.e.opts.Threshold = false, 0, 0
	s.must(s.e.Rotate(t.Context()))
	s.platform.noNextSegment = true
	var err error
	accepted := 8
	for ; err == nil; accepted++ {
		_, err = s.e.Put(t.Context(), "A", Message{Persistent: true, Body: make([]byte, 6000)})
	}
	accepted--
	if !errors.Is(err, ErrStay) || errors.Is(err, ErrStopped) {
		t.Fatalf("put to a full segment: %v", err)
	}
	s.platform.noNextSegment = false
	s.put("A", "later")
	s.restart()
	if n := len(s.bodies("A")); n != accepted+1 {
		t.Errorf("%d messages, want %d", n, accepted+1)
	}
}

// No record is written to a segment that the platform ended while the queue manager was
// stopped or suspended.
func TestSegmentEndedWhileStopped(t *testing.T) {
	for name, stop := range map[string]func(s *fixture) error{
		"ended":     func(s *fixture) error { s.must(s.e.End(t.Context())); return nil },
		"crashed":   func(s *fixture) error { s.crash(); return nil },
		"suspended": func(s *fixture) error { return s.e.Suspend(t.Context()) },
	} {
		s := newFixture(t, 16<<10)
		s.define("A")
		s.put("A", "1")
		s.must(stop(s))
		before := s.recordsPerSegment()
		old := s.platform.segments[0].Name
		next, err := s.platform.Next(t.Context())
		s.must(err)
		if name == "suspended" {
			s.must(s.resume())
			if now := s.e.Status().Segment.Name; now != old {
				t.Errorf("a resume began %s", now)
			}
		} else {
			report, err := s.start()
			s.must(err)
			if report.Unstarted != next.Name {
				t.Errorf("%s: %+v", name, report)
			}
		}
		s.put("A", "2")
		if n := s.recordsPerSegment()[old]; n != before[old] || s.platform.recordsBefore[next.Name] != 0 || s.e.Status().Segment.Name != next.Name {
			t.Errorf("%s: %d records in the ended segment, %d before; the new one was begun after %d", name, n, before[old], s.platform.recordsBefore[next.Name])
		}
		s.restart()
		s.wantMessages("A", "1", "2")
	}
}

// An asynchronous commit survives a crash only after a force.
func TestCommitAsync(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.define("A")
	s.must(s.e.Force(t.Context(), 0))
	syncs := s.e.Status().Log.Syncs
	commitAsync := func(body string) wal.LSN {
		u := s.begin()
		s.unitPut(u, "A", body)
		at, err := u.CommitLater(t.Context())
		s.must(err)
		if _, err := u.CommitLater(t.Context()); !errors.Is(err, ErrEnded) {
			t.Errorf("committed twice: %v", err)
		}
		return at
	}
	commitAsync("1")
	second := commitAsync("2")
	s.wantMessages("A", "1", "2")
	if now := s.e.Status(); now.Log.Syncs != syncs || now.Durable > second {
		t.Errorf("%d syncs, durable up to %s", now.Log.Syncs-syncs, now.Durable)
	}
	s.must(s.e.Force(t.Context(), second))
	commitAsync("3")
	s.restart()
	s.wantMessages("A", "1", "2")
	commitAsync("3")
	s.must(s.e.Force(t.Context(), 0))
	memory := s.begin()
	s.putNonPersistent(memory, "A", "m")
	if at, err := memory.CommitLater(t.Context()); at != 0 || err != nil {
		t.Errorf("non-persistent commit returned LSN %s, %v", at, err)
	}
	s.restart()
	s.wantMessages("A", "1", "2", "3")
	s.must(s.e.Crash())
	if err := s.e.Force(t.Context(), s.e.Status().End); !errors.Is(err, ErrStopped) {
		t.Errorf("forced after a crash: %v", err)
	}
}
