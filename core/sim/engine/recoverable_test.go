package engine

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
)

// These tests check Options.Recoverable, which enables or disables media recovery for
// each object. Media recovery re-creates a damaged object from its media image, a copy of
// the object in the log. Object.Media is the log position from which that object is
// recovered, and the media recovery point is the oldest such position of any recoverable
// object. It must never move back, because the log before it may have been deleted.
//
// See fixture_test.go for the helpers. The 16<<10 passed to newFixtureWith is the segment
// size, so a few messages of 6000 bytes fill a segment.

// These values of the attribute IMGRCOVQ enable and disable media recovery of queues.
var recoveryOn, recoveryOff = map[string]string{"IMGRCOVQ": "YES"}, map[string]string{"IMGRCOVQ": "NO"}

// newCircularFixture returns a queue manager that, like one with circular logging, has no
// media recovery.
func newCircularFixture(t *testing.T) *fixture {
	t.Helper()
	return newFixtureWith(t, 16<<10, func(o *Options) {
		o.Costs, o.Detail = &multiplatformsCosts, true
		o.Recoverable = func(Ref, map[string]string, map[string]string) bool { return false }
	})
}

// Without media recovery, a start reports a queue with a corrupt file as damaged. It
// discards the uncommitted changes to that queue but keeps the other changes of the same
// units of work. See filedamage_test.go for the corruptions.
func TestDamagedAtStartNotRecoverable(t *testing.T) {
	a := Ref{Queue, "A"}
	for name, corrupt := range corruptions {
		f := newCircularFixture(t)
		f.define("A", "B")
		f.put("A", "1")
		openUnit, preparedUnit := f.begin(), f.begin()
		f.putInUnit(openUnit, "A", "2")
		f.putInUnit(openUnit, "B", "3")
		f.putInUnit(preparedUnit, "A", "4")
		f.putInUnit(preparedUnit, "B", "5")
		f.must(preparedUnit.Prepare(t.Context(), []byte("xid")))
		_, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		f.crash()
		corrupt(f, "qm/queue-A.obj")
		report, err := f.start()
		if err != nil || !slices.Equal(report.Damaged, []Ref{a}) || len(report.Recovered) != 0 {
			t.Fatalf("%s: start = %+v, %v; want queue A damaged and nothing recovered", name, report, err)
		}
		if len(report.BackedOut) != 1 || len(report.InDoubt) != 1 || report.InDoubt[0].Changes != 1 {
			t.Errorf("%s: start report = %+v, want one unit of work backed out and one in doubt with one change", name, report)
		}
		if recovered, err := f.engine.RecoverObject(t.Context(), a); recovered || !errors.Is(err, ErrNotRecoverable) {
			t.Errorf("%s: RecoverObject = %v, %v; want ErrNotRecoverable", name, recovered, err)
		}
		u, err := f.engine.Unit(preparedUnit.ID())
		f.must(err)
		f.must(u.Commit(t.Context()))
		f.wantMessages("B", "5")
		f.restart()
		f.wantMessages("B", "5")
		// The queue can still be deleted.
		f.must(f.engine.Delete(t.Context(), a, true /* purge */))
		f.define("A")
		f.restart()
		f.wantMessages("A") // the new queue is empty
	}
}

// An essential object, such as the queue manager object, is one without which the queue
// manager cannot run. If it is damaged and there is no media recovery, the start fails
// until its file is restored.
func TestEssentialNotRecoverable(t *testing.T) {
	f := newCircularFixture(t)
	qm := Ref{"queue-manager", "QM"}
	f.must(f.engine.Define(t.Context(), qm, nil))
	f.define("A")
	f.put("A", "1")
	f.must(f.engine.End(t.Context()))
	restore := f.removeFile("qm/" + flatLayout{}.Object(qm))
	for range 2 {
		if _, err := f.start(); !errors.Is(err, ErrNotRecoverable) || !strings.Contains(err.Error(), qm.String()) {
			t.Errorf("start: %v, want ErrNotRecoverable naming the object", err)
		}
	}
	restore()
	_, err := f.start()
	f.must(err)
	f.wantMessages("A", "1")
}

// When an Alter enables media recovery for a queue with the attribute IMGRCOVQ, a media
// image is recorded, so that recovering the queue needs no older log. This holds wherever
// the power fails during the Alter; opsBeforeFailure is the number of disk operations
// that succeed.
func TestRecoverableByAttributes(t *testing.T) {
	for opsBeforeFailure := range 40 {
		f := newFixtureWith(t, 16<<10, func(o *Options) {
			o.Recoverable = func(_ Ref, attrs, _ map[string]string) bool { return attrs["IMGRCOVQ"] != "NO" }
		})
		f.must(f.engine.Define(t.Context(), Ref{Queue, "A"}, recoveryOff))
		f.define("B")
		f.put("A", strings.Repeat("a", 6000), strings.Repeat("b", 6000), "1")
		f.must(f.engine.RecordImages(t.Context(), Ref{Queue, "B"}))
		points, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		b, err := f.engine.Object(Ref{Queue, "B"})
		f.must(err)
		if points.Media != b.Media {
			t.Fatalf("media recovery point = %+v, want that of B, the only recoverable queue: %+v", points.Media, b.Media)
		}
		f.disk.Fault(failAfter(opsBeforeFailure))
		alterErr := f.engine.Alter(t.Context(), Ref{Queue, "A"}, recoveryOn)
		f.disk.Fault(nil)
		if alterErr != nil {
			f.restart()
			err := f.engine.Alter(t.Context(), Ref{Queue, "A"}, recoveryOn)
			f.must(err)
		}
		if current := f.engine.Status().RecoveryPoints.Media; current.LSN < points.Media.LSN {
			t.Errorf("power failure after %d operations: the media recovery point moved back from %s to %s", opsBeforeFailure, points.Media.LSN, current.LSN)
		}
		// Delete the segments before the media recovery point.
		for len(f.platform.segments) > 1 && f.platform.segments[1].Start <= points.Media.LSN {
			f.removeFile(f.platform.segments[0].Name)
			f.platform.segments = f.platform.segments[1:]
		}
		f.must(f.engine.Damage(t.Context(), Ref{Queue, "A"}))
		recovered, err := f.engine.RecoverObject(t.Context(), Ref{Queue, "A"})
		if !recovered || err != nil {
			t.Errorf("power failure after %d operations: RecoverObject = %v, %v; want true, nil", opsBeforeFailure, recovered, err)
		}
		f.wantMessages("A", strings.Repeat("a", 6000), strings.Repeat("b", 6000), "1")
	}
}

// Later starts know that a damaged object is unrecoverable, even though its attributes
// are lost.
func TestNotRecoverableIsRemembered(t *testing.T) {
	f := newFixtureWith(t, 16<<10, func(o *Options) {
		o.Recoverable = func(_ Ref, attrs, _ map[string]string) bool { return attrs["IMGRCOVQ"] == "YES" }
	})
	unrecoverable, recoverable := Ref{Queue, "NO"}, Ref{Queue, "YES"}
	f.must(f.engine.Define(t.Context(), unrecoverable, map[string]string{"IMGRCOVQ": "NO"}))
	f.must(f.engine.Define(t.Context(), recoverable, map[string]string{"IMGRCOVQ": "YES"}))
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.crash()
	f.removeFile("qm/queue-NO.obj")
	f.removeFile("qm/queue-YES.obj")
	f.must(f.disk.SyncDir("qm"))
	for range 3 {
		f.crash()
		report, err := f.start()
		if f.must(err); !slices.Equal(report.Damaged, []Ref{unrecoverable, recoverable}) {
			t.Fatalf("start report = %+v, want both queues damaged", report)
		}
		o, err := f.engine.Object(recoverable)
		if f.must(err); f.engine.Status().RecoveryPoints.Media != o.Media {
			t.Errorf("media recovery point = %+v, want that of %s: %+v", f.engine.Status().RecoveryPoints.Media, recoverable, o.Media)
		}
		if _, err := f.engine.RecoverObject(t.Context(), unrecoverable); !errors.Is(err, ErrNotRecoverable) {
			t.Errorf("media recovery: %v, want ErrNotRecoverable", err)
		}
	}
	recovered, err := f.engine.RecoverObject(t.Context(), recoverable)
	if !recovered || err != nil {
		t.Errorf("RecoverObject = %v, %v; want true, nil", recovered, err)
	}
}

// A damaged, unrecoverable object stays unrecoverable after Suspend and Resume, which
// save the running queue manager to disk and load it again, although Suspend does not
// save the attributes of a damaged object.
func TestDamagedStaysNotRecoverableOverSuspensions(t *testing.T) {
	a := Ref{Queue, "A"}
	f := newFixtureWith(t, 16<<10, func(o *Options) {
		o.Recoverable = func(_ Ref, attributes, _ map[string]string) bool { return attributes["IMAGES"] != "NO" }
	})
	f.must(f.engine.Define(t.Context(), a, map[string]string{"IMAGES": "NO"}))
	f.put("A", "1")
	f.must(f.engine.Damage(t.Context(), a))
	for range 2 {
		f.must(f.engine.Suspend(t.Context()))
		f.must(f.resume())
	}
	if recovered, err := f.engine.RecoverObject(t.Context(), a); recovered || !errors.Is(err, ErrNotRecoverable) {
		t.Errorf("RecoverObject = %v, %v; want ErrNotRecoverable", recovered, err)
	}
}

// newInheritingFixture returns a queue manager whose queues inherit IMGRCOVQ, the
// attribute that enables media recovery, from the queue manager object unless they set
// it.
func newInheritingFixture(t *testing.T) *fixture {
	t.Helper()
	f := newFixtureWith(t, 16<<10, func(o *Options) {
		o.Manager = managerRef
		o.Recoverable = func(ref Ref, attributes, manager map[string]string) bool {
			setting := attributes["IMGRCOVQ"]
			return ref.Kind != Queue || setting == "YES" || setting != "NO" && manager["IMGRCOVQ"] != "NO"
		}
	})
	f.must(f.engine.Define(t.Context(), managerRef, nil))
	return f
}

// prune removes the segments that no recovery point needs.
func (f *fixture) prune(points RecoveryPoints) {
	f.t.Helper()
	for len(f.platform.segments) > 1 && f.platform.segments[1].Start <= min(points.Media.LSN, points.Restart.LSN) {
		f.removeFile(f.platform.segments[0].Name)
		f.platform.segments = f.platform.segments[1:]
	}
}

// Altering the queue manager object makes many objects recoverable at once. Wherever the
// power fails, a media image of each object is recorded before the change takes effect,
// so the media recovery point never moves back.
func TestAlterManagerEnablesRecovery(t *testing.T) {
	a, b, longBody := Ref{Queue, "A"}, Ref{Queue, "B"}, strings.Repeat("a", 6000)
	for opsBeforeFailure := range 60 {
		f := newInheritingFixture(t)
		f.define("A", "B")
		f.put("A", longBody, longBody, "1")
		f.put("B", longBody, "2")
		f.must(f.engine.Alter(t.Context(), managerRef, recoveryOff))
		f.must(f.engine.RecordImages(t.Context(), managerRef))
		points, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		f.prune(points)
		f.disk.Fault(failAfter(opsBeforeFailure))
		alterErr := f.engine.Alter(t.Context(), managerRef, recoveryOn)
		f.disk.Fault(nil)
		if alterErr != nil {
			f.crash()
			f.removeFile("qm/queue-A.obj") // also lose the queue file
			if _, err := f.start(); err != nil {
				t.Fatalf("power failure after %d operations: start: %v", opsBeforeFailure, err)
			}
		} else {
			f.must(f.engine.Damage(t.Context(), a))
		}
		after := f.engine.Status().RecoveryPoints
		if after.Media.LSN < points.Media.LSN {
			t.Fatalf("power failure after %d operations: the media recovery point moved back from %s to %s", opsBeforeFailure, points.Media.LSN, after.Media.LSN)
		}
		o, err := f.engine.Object(a)
		f.must(err)
		recovered, err := f.engine.RecoverObject(t.Context(), a)
		switch {
		case o.Recoverable && (!recovered || err != nil):
			t.Errorf("power failure after %d operations: RecoverObject(A) = %v, %v; want true, nil", opsBeforeFailure, recovered, err)
		case !o.Recoverable && !errors.Is(err, ErrNotRecoverable):
			t.Errorf("power failure after %d operations: RecoverObject(A): got %v, want ErrNotRecoverable", opsBeforeFailure, err)
		case alterErr == nil && !o.Recoverable:
			t.Error("A is not recoverable after a successful Alter")
		case o.Recoverable:
			f.wantMessages("A", longBody, longBody, "1")
		}
		f.must(f.engine.Alter(t.Context(), managerRef, recoveryOn))
		f.must(f.engine.Damage(t.Context(), b))
		if recovered, err := f.engine.RecoverObject(t.Context(), b); !recovered || err != nil {
			t.Errorf("power failure after %d operations: RecoverObject(B) = %v, %v; want true, nil", opsBeforeFailure, recovered, err)
		}
		f.wantMessages("B", longBody, "2")
	}
}

// ImageBeforeAlter records an "early" media image of an object that a later Alter will
// make recoverable. Checkpoints retain the log for that image until the Alter, or until
// DiscardEarlyImages is called.
func TestImageBeforeAlter(t *testing.T) {
	a := Ref{Queue, "A"}
	f := newInheritingFixture(t)
	f.must(f.engine.Alter(t.Context(), managerRef, recoveryOff))
	f.define("A", "FILL")
	f.put("A", "1")
	newlyRecoverable := f.engine.NewlyRecoverable(managerRef, recoveryOn)
	names := []string{}
	for _, o := range newlyRecoverable {
		names = append(names, o.Ref.Name)
	}
	if !slices.Equal(names, []string{"A", "FILL"}) || f.engine.NewlyRecoverable(a, recoveryOff) != nil {
		t.Fatalf("newly recoverable objects = %q, want A and FILL, and none for an Alter that disables recovery", names)
	}
	f.must(f.engine.ImageBeforeAlter(t.Context(), a))
	// Fill several segments and delete all that are not retained.
	for range 6 {
		f.put("FILL", strings.Repeat("f", 6000))
		points, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		f.prune(points)
	}
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	f.must(f.engine.Alter(t.Context(), managerRef, recoveryOn))
	points, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	if o, err := f.engine.Object(a); err != nil || points.Media.LSN > o.Media.LSN {
		t.Errorf("media recovery point = %s, want at most that of A, %s; error: %v", points.Media.LSN, o.Media.LSN, err)
	}
	f.must(f.engine.Damage(t.Context(), a))
	recovered, err := f.engine.RecoverObject(t.Context(), a)
	if !recovered || err != nil {
		t.Fatalf("RecoverObject = %v, %v; want true, nil", recovered, err)
	}
	f.wantMessages("A", "1")

	// After DiscardEarlyImages, the image no longer holds back the media recovery point.
	f.must(f.engine.Alter(t.Context(), managerRef, recoveryOff))
	f.must(f.engine.ImageBeforeAlter(t.Context(), a))
	f.engine.DiscardEarlyImages()
	o, err := f.engine.Object(a)
	f.must(err)
	f.must(f.engine.RecordImages(t.Context(), managerRef))
	if points, err := f.engine.Checkpoint(t.Context()); err != nil || points.Media.LSN <= o.Media.LSN {
		t.Errorf("recovery points %+v retain the log for a discarded image; error: %v", points, err)
	}
}

// No media image can be recorded of a damaged object, so it stays unrecoverable when
// media recovery is enabled, also after a restart or resume.
func TestDamagedDoesNotBecomeRecoverable(t *testing.T) {
	a := Ref{Queue, "A"}
	f := newInheritingFixture(t)
	f.must(f.engine.Alter(t.Context(), managerRef, recoveryOff))
	f.define("A")
	f.put("A", "1")
	f.must(f.engine.Damage(t.Context(), a))
	f.must(f.engine.RecordImages(t.Context(), managerRef))
	points, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.must(f.engine.Alter(t.Context(), managerRef, maps.Clone(recoveryOn)))
	keepRunning := func() {}
	restart := func() { f.restart() }
	suspendAndResume := func() { f.must(f.engine.Suspend(t.Context())); f.must(f.resume()) }
	for _, reopen := range []func(){keepRunning, restart, suspendAndResume} {
		reopen()
		if _, err := f.engine.RecoverObject(t.Context(), a); !errors.Is(err, ErrNotRecoverable) {
			t.Errorf("media recovery: %v, want ErrNotRecoverable", err)
		}
		if current := f.engine.Status().RecoveryPoints.Media; current.LSN < points.Media.LSN {
			t.Errorf("the media recovery point moved back to %s", current.LSN)
		}
	}
}
