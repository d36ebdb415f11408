package qmgr

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// snapshot describes the externally visible state of the queue manager as text, so that
// it can be compared before and after a step.
func (fx *fixture) snapshot() string {
	fx.t.Helper()
	messages, err := fx.sys.Messages(fx.manager.MessageQueue())
	fx.must(err)
	space, err := fx.sys.ReadUserSpace(fx.manager.Space())
	fx.must(err)
	status := fx.manager.Status()
	return fmt.Sprintln(status.Name, status.State, status.CurrLog, status.RecLog, status.MediaLog, status.Started.UnixNano(),
		fx.manager.Points().Published.UnixNano(), fx.receivers(), len(messages), space, formatQueues(fx.manager.Queues()), formatTransactions(fx.manager.Transactions()))
}

func formatQueues(all []Queue) (text string) {
	for _, q := range all {
		text += fmt.Sprintln(q.Name, q.Depth, q.Uncommitted, q.MediaReceiver, q.MediaTime.UnixNano(), q.Damaged, q.Attributes)
	}
	return text
}

func formatTransactions(all []Transaction) (text string) {
	for _, t := range all {
		text += fmt.Sprintln(t.Number, t.State, t.Application, t.Job, t.Started.UnixNano(), t.Receiver, t.Changes, t.XID)
	}
	return text
}

// Suspend and Resume hand a running simulated queue manager from one process to the next.
// Its status, messages and open units of work must not change.
func TestSuspensionIsInvisible(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.fillReceivers("A", 1)
	openUnit, inDoubt := fx.begin("LONG"), fx.begin("PAYROLL")
	fx.putInUnitOfWork(openUnit, "B", "open")
	fx.putInUnitOfWork(inDoubt, "B", "prepared")
	fx.must(inDoubt.Prepare(t.Context(), []byte("xid")))
	_, err := fx.manager.Put(t.Context(), "A", engine.Message{Body: []byte("not persistent")})
	fx.must(err)
	fx.must(fx.manager.Damage(t.Context(), "SYSTEM.CHANNEL.INITQ"))
	before, contents, recoveryPoints := fx.snapshot(), fx.contents(), fx.enginePoints()

	fx.must(fx.manager.Suspend(t.Context()))
	if got := fx.snapshot(); got != before {
		t.Errorf("state while suspended:\n%s\nwant\n%s", got, before)
	}
	fx.reopen()
	if got := fx.snapshot(); got != before || !fx.manager.Suspended() {
		t.Errorf("state in another process:\n%s\nwant\n%s", got, before)
	}
	if _, err := fx.manager.Start(t.Context()); !errors.Is(err, ErrRunning) {
		t.Errorf("Start while suspended: got %v, want ErrRunning", err)
	}
	if _, err := fx.manager.Put(t.Context(), "A", textMessage("x")); !errors.Is(err, ErrNotRunning) {
		t.Errorf("Put while suspended: got %v, want ErrNotRunning", err)
	}
	fx.must(fx.manager.Resume(t.Context()))
	if got := fx.snapshot(); got != before || fx.enginePoints() != recoveryPoints || fx.manager.Suspended() {
		t.Errorf("state after Resume:\n%s\nwant\n%s", got, before)
	}
	if got := fx.contents(); fmt.Sprint(got) != fmt.Sprint(contents) {
		t.Error("messages are not the same")
	}
	openUnit, err = fx.manager.Unit(openUnit.Number())
	fx.must(err)
	fx.putInUnitOfWork(openUnit, "B", "and more")
	fx.must(openUnit.Commit(t.Context()))
	if got := fx.bodies("B"); !slices.Equal(got, []string{"open", "and more"}) {
		t.Errorf("messages on B after the commit: %q", got)
	}
	fx.fillReceivers("A", 2)
	fx.checkEntryCounts()
}

// A receiver change makes a checkpoint due; the test sets that flag directly. The
// checkpoint is still taken after Suspend and Resume. Each checkpoint reports the
// recovery points with the message AMQ7460, so the test counts these messages.
func TestDueCheckpointSurvivesSuspend(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.fillReceivers("A", 1)
	messagesBefore := len(fx.sentMessages("AMQ7460"))
	fx.manager.writer.checkpointDue.Store(true)
	fx.must(fx.manager.Suspend(t.Context()))
	fx.reopen()
	fx.must(fx.manager.Resume(t.Context()))
	fx.must(fx.manager.Tick(t.Context()))
	if n := len(fx.sentMessages("AMQ7460")); n != messagesBefore+1 {
		t.Errorf("recovery points were published %d times, want 1", n-messagesBefore)
	}
}

// If the simulator's process dies while the queue manager is suspended, Resume still
// works. If it dies after Resume, the queue manager has crashed and must be restarted.
func TestCrashAroundSuspend(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.put("A", textMessage("1"))
	fx.must(fx.manager.Suspend(t.Context()))
	fx.disk.Crash()
	fx.reopen()
	fx.must(fx.manager.Resume(t.Context()))
	fx.powerFail()
	if fx.manager.Suspended() || fx.manager.Status().State != string(Crashed) {
		t.Errorf("status after the power failure: %+v", fx.manager.Status())
	}
	if err := fx.manager.Resume(t.Context()); !errors.Is(err, ErrNotSuspended) {
		t.Errorf("Resume after a crash: got %v, want ErrNotSuspended", err)
	}
	fx.start()
	if got := fx.bodies("A"); !slices.Equal(got, []string{"1"}) {
		t.Errorf("messages on A after the restart: %q", got)
	}
	// A suspended queue manager can be crashed too.
	fx.must(fx.manager.Suspend(t.Context()))
	fx.must(fx.manager.Crash(t.Context()))
	fx.start()
	fx.recoverAllQueues()
}

// If a new receiver is attached while the queue manager is suspended, the queue manager
// continues in that receiver after Resume.
func TestChangeWhileSuspended(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.put("A", textMessage("1"))
	fx.must(fx.manager.Suspend(t.Context()))
	fx.must(fx.sys.ChangeJournal(t.Context(), fx.manager.Journal(), os400.Change{Receiver: "*GEN"}))
	fx.reopen()
	fx.must(fx.manager.Resume(t.Context()))
	fx.put("A", textMessage("2"))
	all := fx.sys.Receivers(fx.manager.Journal())
	if last := all[len(all)-1]; last.Start == 0 || last.Name != fx.manager.Status().CurrLog { // Start is 0 until the receiver is written to
		t.Errorf("last receiver was never written to or is not current: %+v", last)
	}
	fx.powerFail()
	fx.start()
	if got := fx.bodies("A"); !slices.Equal(got, []string{"1", "2"}) {
		t.Errorf("messages on A after the restart: %q", got)
	}
	fx.checkEntryCounts()
}

// A disk error stops the queue manager: Suspend fails and marks it as crashed, and it
// starts again once the disk works.
func TestDiskErrorMakesSuspendFail(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.put("A", textMessage("1"))
	fx.disk.Fault(func(op crashtest.Op) error {
		if op.Kind == crashtest.Sync && strings.HasSuffix(op.Name, ".JRNRCV") {
			return syscall.EIO
		}
		return nil
	})
	if _, err := fx.manager.Put(t.Context(), "A", textMessage("2")); !errors.Is(err, engine.ErrStopped) || !errors.Is(err, syscall.EIO) {
		t.Errorf("Put: got %v, want ErrStopped caused by EIO", err)
	}
	if err := fx.manager.Suspend(t.Context()); !errors.Is(err, engine.ErrStopped) || fx.manager.Status().State != string(Crashed) {
		t.Errorf("Suspend: got %v and state %s; want ErrStopped and a crashed queue manager", err, fx.manager.Status().State)
	}
	fx.disk.Fault(nil)
	fx.start()
	if got := fx.bodies("A"); len(got) == 0 || got[0] != "1" {
		t.Errorf("messages on A after the restart: %q", got)
	}
}
