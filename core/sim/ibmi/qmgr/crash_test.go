package qmgr

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var errSystemDown = errors.New("the system is down")

// failDiskAfter makes every disk operation after the given number fail. It returns a
// function that counts the operations attempted.
func (fx *fixture) failDiskAfter(operations int) (countOperations func() int) {
	n := 0
	fx.disk.Fault(func(crashtest.Op) error {
		if n++; n > operations {
			return errSystemDown
		}
		return nil
	})
	return func() int { return n }
}

// The disk fails and then crashes at various points of runWorkload. After the restart,
// every message whose put succeeded must be on the queue exactly once, and the workload
// must be able to run again. The message whose put failed may or may not be on the queue.
func TestCrashDuringWorkload(t *testing.T) {
	baseline := newDefaultFixture(t)
	// The limit is never reached: this run only counts the disk operations.
	countOperations := baseline.failDiskAfter(1 << 30)
	if acknowledged, err := runWorkload(baseline); err != nil || len(acknowledged) != 24 {
		t.Fatalf("workload without a fault: %d messages, error %v; want 24 messages and no error", len(acknowledged), err)
	}
	step := max(1, countOperations()/testrun.Pick(25, 150))
	for operations := 0; operations < countOperations(); operations += step {
		fx := newDefaultFixture(t)
		fx.failDiskAfter(operations)
		acknowledged, err := runWorkload(fx)
		if err == nil {
			t.Fatalf("workload succeeded although the disk failed after %d operations", operations)
		}
		fx.disk.Fault(nil)
		// Vary the number of unsynced bytes that survive the crash.
		fx.disk.CrashAfter(int64(operations%7) * 300)
		_ = fx.manager.Crash(t.Context())
		fx.reopen()
		fx.resumeOrStart()
		got := fx.bodies("A")
		if n := len(acknowledged); len(got) < n || !slices.Equal(got[:n], acknowledged) || len(got) > n+1 {
			t.Fatalf("crash after %d operations: %d messages, %d were acknowledged", operations, len(got), n)
		}
		fx.checkEntryCounts()
		if _, err := runWorkload(fx); err != nil {
			t.Fatalf("crash after %d operations, second run: %v", operations, err)
		}
	}
}

func (fx *fixture) resumeOrStart() {
	fx.t.Helper()
	if fx.manager.Suspended() {
		fx.must(fx.manager.Resume(fx.outerT.Context()))
		return
	}
	fx.start()
}

// runWorkload puts 24 messages on queue A in three batches. Between and after the batches
// it changes receivers, suspends and resumes the queue manager, records media images and
// restarts. It stops at the first error and returns the bodies of the messages that were
// put successfully.
func runWorkload(fx *fixture) ([]string, error) {
	ctx := fx.outerT.Context()
	var acknowledged []string
	put := func() error {
		for range 8 {
			m := sizedMessage(4000)
			m.Body = append(m.Body, fmt.Sprint(len(acknowledged))...)
			if _, err := fx.manager.Put(ctx, "A", m); err != nil {
				return err
			}
			acknowledged = append(acknowledged, string(m.Body))
		}
		return nil
	}
	for _, fn := range []func() error{
		put,
		func() error {
			return fx.sys.ChangeJournal(ctx, fx.manager.Journal(), os400.Change{Receiver: "*GEN"})
		},
		put,
		func() error { return fx.manager.Suspend(ctx) },
		func() error { return fx.manager.Resume(ctx) },
		func() error {
			_, err := fx.manager.RecordImages(ctx, Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true})
			return err
		},
		put,
		func() error { return fx.manager.End(ctx, EndOptions{Images: true}) },
		func() error { _, err := fx.manager.Start(ctx); return err },
	} {
		if err := fn(); err != nil {
			return acknowledged, err
		}
	}
	return acknowledged, nil
}

// After a crash at any point of Create, the queue manager either works or is unknown and
// can be created again.
func TestCrashDuringCreate(t *testing.T) {
	baseline := newDefaultFixture(t)
	// The limit is never reached: this run only counts the disk operations.
	countOperations := baseline.failDiskAfter(1 << 30)
	_, err := Create(t.Context(), baseline.sys, Spec{Name: "OTHER"})
	baseline.must(err)
	for operations := 0; operations < countOperations(); operations += max(1, countOperations()/40) {
		fx := newDefaultFixture(t)
		fx.failDiskAfter(operations)
		if _, err := Create(t.Context(), fx.sys, Spec{Name: "OTHER"}); err == nil {
			t.Fatalf("Create succeeded although the disk failed after %d operations", operations)
		}
		fx.disk.Fault(nil)
		fx.disk.Crash()
		_ = fx.manager.Crash(t.Context())
		fx.reopen()
		m, err := Open(fx.sys, "OTHER")
		if errors.Is(err, ErrUnknown) {
			m, err = Create(t.Context(), fx.sys, Spec{Name: "OTHER"})
		}
		fx.must(err)
		_, err = m.Start(t.Context())
		fx.must(err)
		if err := m.Browse("SYSTEM.DEAD.LETTER.QUEUE", func(engine.Message) bool { return true }); err != nil {
			t.Fatalf("crash after %d operations: %v", operations, err)
		}
	}
}
