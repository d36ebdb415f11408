package engine

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// corruptions are ways to damage a file.
var corruptions = map[string]func(f *fixture, file string){
	"file removed":       func(f *fixture, file string) { f.removeFile(file) },
	"file emptied":       func(f *fixture, file string) { f.disk.Put(file, nil) },
	"file truncated":     func(f *fixture, file string) { b, _ := f.disk.Contents(file); f.disk.Put(file, b[:len(b)-1]) },
	"last byte changed":  func(f *fixture, file string) { f.modifyFile(file, func(b []byte) { b[len(b)-1] ^= 1 }) },
	"first byte changed": func(f *fixture, file string) { f.modifyFile(file, func(b []byte) { b[0] ^= 1 }) },
	"file overwritten":   func(f *fixture, file string) { f.disk.Put(file, []byte(strings.Repeat("nonsense", 40))) },
}

// Verify detects an object file that was damaged while the queue manager was running.
// Only that object is affected, and media recovery repairs it, with or without a restart
// in between.
func TestVerify(t *testing.T) {
	queueA := Ref{Queue, "A"}
	for name, corrupt := range corruptions {
		for _, restartFirst := range []bool{false, true} {
			f := newFixture(t, 1<<20)
			f.define("A", "B")
			f.put("A", "1")
			f.must(f.engine.Verify(t.Context(), queueA)) // succeeds although the queue has no file yet
			_, err := f.engine.Checkpoint(t.Context())
			f.must(err)
			f.put("A", "2")
			f.must(f.engine.Verify(t.Context(), queueA))
			corrupt(f, "qm/queue-A.obj")
			if err := f.engine.Verify(t.Context(), queueA); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s: Verify returned %v, want ErrDamaged", name, err)
			}
			if _, err := f.engine.Get(t.Context(), "A"); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s: Get returned %v, want ErrDamaged", name, err)
			}
			f.must(f.engine.Verify(t.Context(), Ref{Queue, "B"}))
			if restartFirst {
				f.restart()
			}
			recovered, err := f.engine.RecoverObject(t.Context(), queueA)
			if !recovered || err != nil {
				t.Errorf("%s: RecoverObject = %v, %v; want true, nil", name, recovered, err)
			}
			f.wantMessages("A", "1", "2")
			f.must(f.engine.Verify(t.Context(), queueA))
			f.restart()
			f.wantMessages("A", "1", "2")
		}
	}
}

// The next checkpoint replaces a missing or corrupt control file.
func TestCheckpointReplacesCorruptControlFile(t *testing.T) {
	for name, corrupt := range corruptions {
		f := newFixture(t, 1<<20)
		f.define("A")
		f.put("A", "1")
		corrupt(f, "qm/control")
		if _, err := f.engine.Checkpoint(t.Context()); err != nil {
			t.Errorf("%s: checkpoint failed: %v", name, err)
		}
		f.restart()
		f.wantMessages("A", "1")
	}
}

// A checkpoint that finds a corrupt object file marks the object as damaged and
// completes.
func TestCheckpointFindsDamage(t *testing.T) {
	queueA := Ref{Queue, "A"}
	for name, corrupt := range corruptions {
		if name == "last byte changed" {
			continue // a checkpoint checks only the file's headers; only Verify reads the whole file
		}
		f := newFixture(t, 1<<20)
		f.define("A", "B")
		f.put("A", "1")
		before, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		f.put("A", "2")
		f.put("B", "3")
		prepared := f.begin()
		f.putInUnit(prepared, "A", "in doubt")
		f.must(prepared.Prepare(t.Context(), nil))
		corrupt(f, "qm/queue-A.obj")
		after, err := f.engine.Checkpoint(t.Context())
		if err != nil || after.Checkpoint.LSN <= before.Checkpoint.LSN {
			t.Fatalf("%s: Checkpoint = %+v, %v; want a new checkpoint", name, after, err)
		}
		if o, err := f.engine.Object(queueA); err != nil || !o.Damaged {
			t.Errorf("%s: queue A = %+v, %v; want it damaged", name, o, err)
		}
		f.wantMessages("B", "3")
		report := f.restart() // recovers queue A, because the prepared unit of work has changed it
		if !slices.Equal(report.Recovered, []Ref{queueA}) {
			t.Errorf("%s: restart report = %+v, want queue A recovered", name, report)
		}
		f.wantMessages("A", "1", "2")
	}
}

// If the power fails during a checkpoint that finds a file missing, the queue is damaged
// at the next start and fully recoverable.
func TestPowerFailureWhileDetectingDamage(t *testing.T) {
	queueA := Ref{Queue, "A"}
	for opsBeforeFailure := range 30 {
		// With multiplatformsLayout each queue has its own directory, as on MQ for Multiplatforms.
		f := newFixtureWith(t, 1<<20, func(o *Options) { o.Files, o.Costs = multiplatformsLayout{}, &multiplatformsCosts })
		f.define("A", "B")
		f.put("A", "1")
		_, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		f.put("A", "2")
		f.put("B", "3")
		f.must(f.disk.Remove("qm/queues/A/q"))
		f.must(f.disk.SyncDir("qm/queues/A"))
		f.disk.Fault(failAfter(opsBeforeFailure))
		_, checkpointErr := f.engine.Checkpoint(t.Context())
		f.disk.Fault(nil)
		if report := f.restart(); !slices.Equal(report.Damaged, []Ref{queueA}) {
			t.Fatalf("power failure after %d operations (checkpoint: %v): restart report = %+v, want queue A damaged", opsBeforeFailure, checkpointErr, report)
		}
		recovered, err := f.engine.RecoverObject(t.Context(), queueA)
		if !recovered || err != nil {
			t.Fatalf("power failure after %d operations: RecoverObject = %v, %v; want true, nil", opsBeforeFailure, recovered, err)
		}
		f.wantMessages("A", "1", "2")
		f.wantMessages("B", "3")
	}
}
