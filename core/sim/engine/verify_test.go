package engine

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// corruptions are ways to damage a file.
var corruptions = map[string]func(s *fixture, file string){
	"removed":    func(s *fixture, file string) { s.removeFile(file) },
	"emptied":    func(s *fixture, file string) { s.disk.Put(file, nil) },
	"cut":        func(s *fixture, file string) { b, _ := s.disk.Contents(file); s.disk.Put(file, b[:len(b)-1]) },
	"last byte":  func(s *fixture, file string) { s.modifyFile(file, func(b []byte) { b[len(b)-1] ^= 1 }) },
	"first byte": func(s *fixture, file string) { s.modifyFile(file, func(b []byte) { b[0] ^= 1 }) },
	"nonsense":   func(s *fixture, file string) { s.disk.Put(file, []byte(strings.Repeat("nonsense", 40))) },
}

// Verify detects a file damaged at run time. Only that object is affected, and media
// recovery repairs it.
func TestVerify(t *testing.T) {
	a := Ref{Queue, "A"}
	for name, corrupt := range corruptions {
		for _, crash := range []bool{false, true} {
			s := newFixture(t, 1<<20)
			s.define("A", "B")
			s.put("A", "1")
			s.must(s.e.Verify(t.Context(), a)) // no file yet
			_, err := s.e.Checkpoint(t.Context())
			s.must(err)
			s.put("A", "2")
			s.must(s.e.Verify(t.Context(), a))
			corrupt(s, "qm/queue-A.obj")
			if err := s.e.Verify(t.Context(), a); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s: %v", name, err)
			}
			if _, err := s.e.Get(t.Context(), "A"); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s: a get: %v", name, err)
			}
			s.must(s.e.Verify(t.Context(), Ref{Queue, "B"}))
			if crash {
				s.restart()
			}
			recovered, err := s.e.Rebuild(t.Context(), a)
			if !recovered || err != nil {
				t.Errorf("%s: recovered %v, %v", name, recovered, err)
			}
			s.wantMessages("A", "1", "2")
			s.must(s.e.Verify(t.Context(), a))
			s.restart()
			s.wantMessages("A", "1", "2")
		}
	}
}

// The next checkpoint replaces a missing or corrupt control file.
func TestControlFileBroken(t *testing.T) {
	for name, corrupt := range corruptions {
		s := newFixture(t, 1<<20)
		s.define("A")
		s.put("A", "1")
		corrupt(s, "qm/control")
		if _, err := s.e.Checkpoint(t.Context()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		s.restart()
		s.wantMessages("A", "1")
	}
}

// A checkpoint that finds a damaged file marks the object and completes.
func TestCheckpointFindsDamage(t *testing.T) {
	a := Ref{Queue, "A"}
	for name, corrupt := range corruptions {
		if name == "last byte" {
			continue // only Verify reads the content
		}
		s := newFixture(t, 1<<20)
		s.define("A", "B")
		s.put("A", "1")
		before, err := s.e.Checkpoint(t.Context())
		s.must(err)
		s.put("A", "2")
		s.put("B", "3")
		open := s.begin()
		s.unitPut(open, "A", "in doubt")
		s.must(open.Prepare(t.Context(), nil))
		corrupt(s, "qm/queue-A.obj")
		after, err := s.e.Checkpoint(t.Context())
		if err != nil || after.Checkpoint.LSN <= before.Checkpoint.LSN {
			t.Fatalf("%s: %+v, %v", name, after, err)
		}
		if o, err := s.e.Object(a); err != nil || !o.Damaged {
			t.Errorf("%s: %+v, %v", name, o, err)
		}
		s.wantMessages("B", "3")
		report := s.restart() // the in-doubt unit of work requires the queue
		if !slices.Equal(report.Rebuilt, []Ref{a}) {
			t.Errorf("%s: %+v", name, report)
		}
		s.wantMessages("A", "1", "2")
	}
}

// If the power fails during a checkpoint that finds a file missing, the queue is damaged
// at the next start and fully recoverable.
func TestPowerFailureWhileDetectingDamage(t *testing.T) {
	a := Ref{Queue, "A"}
	for opsLeft := range 30 {
		s := newFixtureWith(t, 1<<20, func(o *Options) { o.Files, o.Costs = multiLayout{}, &multiCosts })
		s.define("A", "B")
		s.put("A", "1")
		_, err := s.e.Checkpoint(t.Context())
		s.must(err)
		s.put("A", "2")
		s.put("B", "3")
		s.must(s.disk.Remove("qm/queues/A/q"))
		s.must(s.disk.SyncDir("qm/queues/A"))
		s.disk.Fault(failAfter(opsLeft))
		_, checkpointErr := s.e.Checkpoint(t.Context())
		s.disk.Fault(nil)
		if report := s.restart(); !slices.Equal(report.Damaged, []Ref{a}) {
			t.Fatalf("%d operations, %v: %+v", opsLeft, checkpointErr, report)
		}
		recovered, err := s.e.Rebuild(t.Context(), a)
		if !recovered || err != nil {
			t.Fatalf("%d operations: recovered %v, %v", opsLeft, recovered, err)
		}
		s.wantMessages("A", "1", "2")
		s.wantMessages("B", "3")
	}
}
