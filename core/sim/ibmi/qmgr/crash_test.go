package qmgr

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var errSystemDown = errors.New("the system is down")

// failDiskAfter makes every disk operation after the given number fail. It returns a
// function that counts the operations attempted.
func (s *fixture) failDiskAfter(operations int) (used func() int) {
	n := 0
	s.disk.Fault(func(crashtest.Op) error {
		if n++; n > operations {
			return errSystemDown
		}
		return nil
	})
	return func() int { return n }
}

// After a crash at any point of the workload, acknowledged messages survive exactly once
// and the workload can run again.
func TestCrashDuringWorkload(t *testing.T) {
	baseline := defaultFixture(t)
	used := baseline.failDiskAfter(1 << 30)
	if acknowledged, err := runWorkload(baseline); err != nil || len(acknowledged) != 24 {
		t.Fatalf("%d messages, %v", len(acknowledged), err)
	}
	step := max(1, used()/testrun.Pick(25, 150))
	for operations := 0; operations < used(); operations += step {
		s := defaultFixture(t)
		s.failDiskAfter(operations)
		acknowledged, err := runWorkload(s)
		if err == nil {
			t.Fatalf("workload succeeded although the disk failed after %d operations", operations)
		}
		s.disk.Fault(nil)
		s.disk.CrashAfter(int64(operations%7) * 300)
		_ = s.m.Crash(t.Context())
		s.reopen()
		s.resumeOrStart()
		got := s.bodies("A")
		if n := len(acknowledged); len(got) < n || !slices.Equal(got[:n], acknowledged) || len(got) > n+1 {
			t.Fatalf("crash after %d operations: %d messages, %d were acknowledged", operations, len(got), n)
		}
		s.checkEntryCounts()
		if _, err := runWorkload(s); err != nil {
			t.Fatalf("crash after %d operations, second run: %v", operations, err)
		}
	}
}

func (s *fixture) resumeOrStart() {
	s.t.Helper()
	if s.m.Suspended() {
		s.must(s.m.Resume(s.testT.Context()))
		return
	}
	s.start()
}

// runWorkload runs a typical night's operations and returns the acknowledged messages on
// queue A.
func runWorkload(s *fixture) ([]string, error) {
	ctx := s.testT.Context()
	var acknowledged []string
	put := func() error {
		for range 8 {
			m := sizedMessage(4000)
			m.Body = append(m.Body, fmt.Sprint(len(acknowledged))...)
			if _, err := s.m.Put(ctx, "A", m); err != nil {
				return err
			}
			acknowledged = append(acknowledged, string(m.Body))
		}
		return nil
	}
	for _, fn := range []func() error{
		put,
		func() error {
			return s.sys.ChangeJournal(ctx, s.m.Journal(), os400.Change{Receiver: "*GEN"})
		},
		put,
		func() error { return s.m.Suspend(ctx) },
		func() error { return s.m.Resume(ctx) },
		func() error {
			_, err := s.m.RecordImages(ctx, Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true})
			return err
		},
		put,
		func() error { return s.m.End(ctx, EndOptions{Images: true}) },
		func() error { _, err := s.m.Start(ctx); return err },
	} {
		if err := fn(); err != nil {
			return acknowledged, err
		}
	}
	return acknowledged, nil
}

// After a crash at any point of CRTMQM, the queue manager either works or is unknown and
// can be created again.
func TestCrashDuringCreate(t *testing.T) {
	baseline := defaultFixture(t)
	used := baseline.failDiskAfter(1 << 30)
	_, err := Create(t.Context(), baseline.sys, Spec{Name: "OTHER"})
	baseline.must(err)
	for operations := 0; operations < used(); operations += max(1, used()/40) {
		s := defaultFixture(t)
		s.failDiskAfter(operations)
		if _, err := Create(t.Context(), s.sys, Spec{Name: "OTHER"}); err == nil {
			t.Fatalf("created with %d operations", operations)
		}
		s.disk.Fault(nil)
		s.disk.Crash()
		_ = s.m.Crash(t.Context())
		s.reopen()
		m, err := Open(s.sys, "OTHER")
		if errors.Is(err, ErrUnknown) {
			m, err = Create(t.Context(), s.sys, Spec{Name: "OTHER"})
		}
		s.must(err)
		_, err = m.Start(t.Context())
		s.must(err)
		if err := m.Browse("SYSTEM.DEAD.LETTER.QUEUE", func(engine.Message) bool { return true }); err != nil {
			t.Fatalf("crash after %d operations: %v", operations, err)
		}
	}
}
