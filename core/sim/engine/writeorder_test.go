package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests check the order in which the log, object files, directories and control
// file become durable. Each test repeats an operation, interrupting it before its first
// disk operation, then before its second, and so on, and each time crashes in several
// ways. The random tests in history_test.go rarely hit the critical step.
//
// To "force" the log is to sync it to disk. An LSN is a position in the log. A recovery
// point is "published" once the engine has reported it to the platform.

// crashMode is a way to interrupt an operation.
type crashMode struct {
	name  string
	cause error // the error that all I/O returns after the interruption
	crash func(*crashtest.Disk)
}

// crashModes returns the modes to test. After a killed process, unsynced data stays
// visible but is lost in the next crash unless the start syncs it. After a failed sync,
// syncing is not enough: the start must write the data again.
func crashModes() []crashMode {
	all := []crashMode{
		{"unsynced data lost", crashtest.ErrPower, (*crashtest.Disk).Crash},
		{"process killed", crashtest.ErrPower, (*crashtest.Disk).Kill},
		{"I/O error, then process killed", syscall.EIO, (*crashtest.Disk).Kill},
	}
	for seed := range uint64(12) {
		all = append(all, crashMode{fmt.Sprintf("unsynced data partly lost (%d)", seed), crashtest.ErrPower, func(d *crashtest.Disk) {
			d.CrashScattered(rand.New(rand.NewPCG(seed, 3)))
		}})
	}
	return all
}

// orderTest describes an operation to interrupt.
type orderTest struct {
	setup func(f *fixture)
	// the operation to interrupt
	do func(f *fixture) error
	// check examines the restarted queue manager. published holds the recovery points
	// last reported to the platform; succeeded is whether do returned nil.
	check func(f *fixture, report RestartReport, published RecoveryPoints, succeeded bool) error
}

// run interrupts the operation before each step. The queue manager must then start, and
// start again after a second crash.
func (o orderTest) run(t *testing.T) {
	t.Helper()
	for step, succeeded := 0, false; !succeeded; step++ {
		for _, mode := range crashModes() {
			f := newFixture(t, 64<<10)
			o.setup(f)
			f.disk.Fault(crashtest.FailAfter(step, mode.cause))
			err := o.do(f)
			f.disk.Fault(nil)
			if succeeded = err == nil; !succeeded && !errors.Is(err, mode.cause) {
				t.Fatalf("step %d: unexpected error: %v", step, err)
			}
			published := f.platform.published
			mode.crash(f.disk)
			_ = f.engine.Crash() // may fail, because the disk crash has invalidated its open files
			for _, attempt := range []string{"first", "second"} {
				report, err := f.start()
				if err == nil {
					err = o.check(f, report, published, succeeded)
				}
				if err != nil {
					t.Fatalf("stopped at step %d, %s; %s start: %v", step, mode.name, attempt, err)
				}
				f.crash()
			}
		}
		if step > 200 {
			t.Fatal("the operation did not complete in 200 steps")
		}
	}
}

// commitAsync puts a message on each queue in one unit of work and commits without a
// force.
func (f *fixture) commitAsync(body string, queues ...string) {
	f.t.Helper()
	u := f.begin()
	for _, queue := range queues {
		f.putInUnit(u, queue, body)
	}
	_, err := u.CommitAsync(f.t.Context())
	f.must(err)
}

// checkQueue checks that a queue has the forced messages (those whose commit was synced
// to disk) followed by the unforced one, which may be missing unless required is set.
func (f *fixture) checkQueue(queue string, forced []string, unforced string, required bool) error {
	got := f.bodies(queue)
	if slices.Equal(got, append(slices.Clone(forced), unforced)) || !required && slices.Equal(got, forced) {
		return nil
	}
	return fmt.Errorf("messages on queue %s = %q, want %q followed by %q (required: %v)", queue, got, forced, unforced, required)
}

// A checkpoint syncs the log, then files and directories, then its end record, then the
// control file. Queue A has a file from the previous checkpoint, B has a file from a
// failed checkpoint, and C has no file. The commit of the message "late" is not yet
// forced.
func TestCheckpointWriteOrder(t *testing.T) {
	queues := []string{"A", "B", "C"}
	orderTest{
		setup: func(f *fixture) {
			f.define("A")
			f.put("A", "A1")
			_, err := f.engine.Checkpoint(f.t.Context())
			f.must(err)
			f.define("B")
			f.put("B", "B1")
			f.disk.Fault(func(op crashtest.Op) error {
				if op.Kind == crashtest.Create && op.Name == "qm/control.new" {
					return syscall.ENOSPC
				}
				return nil
			})
			if _, err := f.engine.Checkpoint(f.t.Context()); !errors.Is(err, syscall.ENOSPC) {
				f.t.Fatalf("checkpoint that cannot create the control file: got %v, want ENOSPC", err)
			}
			f.disk.Fault(nil)
			f.define("C")
			f.put("C", "C1")
			f.commitAsync("late", queues...)
		},
		do: func(f *fixture) error { _, err := f.engine.Checkpoint(f.t.Context()); return err },
		check: func(f *fixture, report RestartReport, published RecoveryPoints, succeeded bool) error {
			if len(report.Damaged)+len(report.Recovered) > 0 {
				return fmt.Errorf("start report = %+v, want no damaged or recovered objects", report)
			}
			if report.From.LSN < published.Restart.LSN {
				return fmt.Errorf("restart read from %s, published restart point is %s", report.From.LSN, published.Restart.LSN)
			}
			committed := len(f.bodies("A")) == 2 // the unforced commit applies to all queues or none
			for _, queue := range queues {
				if err := f.checkQueue(queue, []string{queue + "1"}, "late", succeeded || committed); err != nil {
					return err
				}
			}
			return nil
		},
	}.run(t)
}

// A media image is durable before its recovery point is published, because the platform
// may then delete the older log.
func TestImageWriteOrder(t *testing.T) {
	a, b := Ref{Queue, "A"}, Ref{Queue, "B"}
	orderTest{
		setup: func(f *fixture) {
			f.define("A", "B")
			f.put("A", "A1")
			f.put("B", "B1")
			f.platform.published = f.engine.Status().RecoveryPoints
		},
		do: func(f *fixture) error {
			before := f.engine.Objects()
			if err := f.engine.RecordImages(f.t.Context(), a, b); err != nil {
				if diff := cmp.Diff(before, f.engine.Objects()); diff != "" || len(f.platform.images) > 0 {
					f.t.Fatalf("failed images (%v) moved recovery points or were published (%v): %s", err, f.platform.images, diff)
				}
				return err
			}
			for _, ref := range []Ref{a, b} {
				if o, err := f.engine.Object(ref); err != nil || o.Media.LSN == 0 || o.Media.LSN >= f.engine.Status().Durable {
					f.t.Fatalf("the image of %s begins at %s, want it before the durable position %s; error: %v", ref, o.Media.LSN, f.engine.Status().Durable, err)
				}
			}
			return nil
		},
		check: func(f *fixture, _ RestartReport, published RecoveryPoints, succeeded bool) error {
			for _, ref := range []Ref{a, b} {
				o, err := f.engine.Object(ref)
				if err != nil {
					return err
				}
				// Without an image, an object's media recovery point is its definition,
				// whose LSN is the object's ID.
				if imaged := uint64(o.Media.LSN) != f.engine.objects[ref].id; succeeded && !imaged {
					return fmt.Errorf("the acknowledged image of %s was lost", ref)
				}
				if now := f.engine.Status().RecoveryPoints.Media.LSN; now < published.Media.LSN {
					return fmt.Errorf("media recovery point = %s, want at least the published %s", now, published.Media.LSN)
				}
			}
			return nil
		},
	}.run(t)
}

// Media recovery forces the log before writing the object file, and includes unforced
// commits.
func TestMediaRecoveryWriteOrder(t *testing.T) {
	a := Ref{Queue, "A"}
	orderTest{
		setup: func(f *fixture) {
			f.define("A", "B")
			f.put("A", "A1")
			u := f.begin()
			f.putInUnit(u, "A", "late")
			f.must(f.engine.Damage(f.t.Context(), a))
			_, err := u.CommitAsync(f.t.Context())
			f.must(err)
			f.commitAsync("behind", "B")
		},
		do: func(f *fixture) error {
			recovered, err := f.engine.RecoverObject(f.t.Context(), a)
			if err == nil && !recovered {
				err = errors.New("nothing was recovered")
			}
			return err
		},
		check: func(f *fixture, report RestartReport, _ RecoveryPoints, succeeded bool) error {
			if succeeded && len(report.Damaged)+len(report.Recovered) > 0 {
				return fmt.Errorf("the recovered object is damaged: %+v", report)
			}
			if _, err := f.engine.RecoverObject(f.t.Context(), a); err != nil {
				return err
			}
			return f.checkQueue("A", []string{"A1"}, "late", succeeded)
		},
	}.run(t)
}
