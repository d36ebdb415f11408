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
// file become durable. Each interrupts an operation before every I/O step and crashes in
// several ways. Random histories rarely hit the critical step.

// crashMode is a way to interrupt an operation.
type crashMode struct {
	name  string
	cause error // returned by all later I/O
	crash func(*crashtest.Disk)
}

// crashModes returns the modes to test. After a killed process, unsynced data stays
// visible but is lost in the next crash unless the start syncs it. After a failed sync it
// must be rewritten too.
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
	setup func(s *fixture)
	do    func(s *fixture) error
	// check examines the restarted queue manager. published holds the recovery points
	// last reported to the platform; succeeded is whether do returned nil.
	check func(s *fixture, started Restarted, published Marks, succeeded bool) error
}

// run interrupts the operation before each step. The queue manager must then start, and
// start again after a second crash.
func (o orderTest) run(t *testing.T) {
	t.Helper()
	for stop, succeeded := 0, false; !succeeded; stop++ {
		for _, mode := range crashModes() {
			s := newFixture(t, 64<<10)
			o.setup(s)
			s.disk.Fault(crashtest.FailAfter(stop, mode.cause))
			err := o.do(s)
			s.disk.Fault(nil)
			if succeeded = err == nil; !succeeded && !errors.Is(err, mode.cause) {
				t.Fatalf("step %d: %v", stop, err)
			}
			published := s.platform.published
			mode.crash(s.disk)
			_ = s.e.Crash() // its files are already invalid
			for _, when := range []string{"first", "second"} {
				started, err := s.start()
				if err == nil {
					err = o.check(s, started, published, succeeded)
				}
				if err != nil {
					t.Fatalf("stopped at step %d, %s; %s start: %v", stop, mode.name, when, err)
				}
				s.crash()
			}
		}
		if stop > 200 {
			t.Fatal("the operation did not complete in 200 steps")
		}
	}
}

// commitAsync puts a message on each queue in one unit of work and commits without a
// force.
func (s *fixture) commitAsync(body string, queues ...string) {
	s.t.Helper()
	u := s.begin()
	for _, queue := range queues {
		s.unitPut(u, queue, body)
	}
	_, err := u.CommitLater(s.t.Context())
	s.must(err)
}

// checkQueue checks that a queue has the forced messages followed by the unforced one,
// which is optional unless required is set.
func (s *fixture) checkQueue(queue string, forced []string, unforced string, required bool) error {
	got := s.bodies(queue)
	if slices.Equal(got, append(slices.Clone(forced), unforced)) || !required && slices.Equal(got, forced) {
		return nil
	}
	return fmt.Errorf("on %s: %q, want %q and %q (required: %v)", queue, got, forced, unforced, required)
}

// A checkpoint syncs the log, then files and directories, then its end record, then the
// control file. Queue A has a file from the previous checkpoint, B one from a failed
// checkpoint, and C none.
func TestCheckpointWriteOrder(t *testing.T) {
	queues := []string{"A", "B", "C"}
	orderTest{
		setup: func(s *fixture) {
			s.define("A")
			s.put("A", "A1")
			_, err := s.e.Checkpoint(s.t.Context())
			s.must(err)
			s.define("B")
			s.put("B", "B1")
			s.disk.Fault(func(op crashtest.Op) error {
				if op.Kind == crashtest.Create && op.Name == "qm/control.new" {
					return syscall.ENOSPC
				}
				return nil
			})
			if _, err := s.e.Checkpoint(s.t.Context()); !errors.Is(err, syscall.ENOSPC) {
				s.t.Fatalf("a checkpoint without a control file: %v", err)
			}
			s.disk.Fault(nil)
			s.define("C")
			s.put("C", "C1")
			s.commitAsync("late", queues...)
		},
		do: func(s *fixture) error { _, err := s.e.Checkpoint(s.t.Context()); return err },
		check: func(s *fixture, started Restarted, published Marks, succeeded bool) error {
			if len(started.Damaged)+len(started.Rebuilt) > 0 {
				return fmt.Errorf("damaged: %+v", started)
			}
			if started.From.LSN < published.Restart.LSN {
				return fmt.Errorf("restart read from %s, published restart point is %s", started.From.LSN, published.Restart.LSN)
			}
			late := len(s.bodies("A")) == 2 // all of them or none
			for _, queue := range queues {
				if err := s.checkQueue(queue, []string{queue + "1"}, "late", succeeded || late); err != nil {
					return err
				}
			}
			return nil
		},
	}.run(t)
}

// An image is durable before its recovery point is published, because the platform may
// then delete the older log.
func TestImageWriteOrder(t *testing.T) {
	a, b := Ref{Queue, "A"}, Ref{Queue, "B"}
	orderTest{
		setup: func(s *fixture) {
			s.define("A", "B")
			s.put("A", "A1")
			s.put("B", "B1")
			s.platform.published = s.e.Status().Marks
		},
		do: func(s *fixture) error {
			before := s.e.Objects()
			if err := s.e.Image(s.t.Context(), a, b); err != nil {
				if diff := cmp.Diff(before, s.e.Objects()); diff != "" || len(s.platform.images) > 0 {
					s.t.Fatalf("failed images (%v) moved recovery points or were published (%v): %s", err, s.platform.images, diff)
				}
				return err
			}
			for _, ref := range []Ref{a, b} {
				if o, err := s.e.Object(ref); err != nil || o.Media.LSN == 0 || o.Media.LSN >= s.e.Status().Durable {
					s.t.Fatalf("the image of %s begins at %s, durable is %s; %v", ref, o.Media.LSN, s.e.Status().Durable, err)
				}
			}
			return nil
		},
		check: func(s *fixture, _ Restarted, published Marks, succeeded bool) error {
			for _, ref := range []Ref{a, b} {
				o, err := s.e.Object(ref)
				if err != nil {
					return err
				}
				if imaged := uint64(o.Media.LSN) != s.e.objects[ref].id; succeeded && !imaged {
					return fmt.Errorf("the image of %s was acknowledged and is gone", ref)
				}
				if now := s.e.Status().Marks.Media.LSN; now < published.Media.LSN {
					return fmt.Errorf("media recovery point is %s, published %s", now, published.Media.LSN)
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
		setup: func(s *fixture) {
			s.define("A", "B")
			s.put("A", "A1")
			u := s.begin()
			s.unitPut(u, "A", "late")
			s.must(s.e.Damage(s.t.Context(), a))
			_, err := u.CommitLater(s.t.Context())
			s.must(err)
			s.commitAsync("behind", "B")
		},
		do: func(s *fixture) error {
			recovered, err := s.e.Rebuild(s.t.Context(), a)
			if err == nil && !recovered {
				err = errors.New("nothing was recovered")
			}
			return err
		},
		check: func(s *fixture, started Restarted, _ Marks, succeeded bool) error {
			if succeeded && len(started.Damaged)+len(started.Rebuilt) > 0 {
				return fmt.Errorf("the recovered object is damaged: %+v", started)
			}
			if _, err := s.e.Rebuild(s.t.Context(), a); err != nil {
				return err
			}
			return s.checkQueue("A", []string{"A1"}, "late", succeeded)
		},
	}.run(t)
}
