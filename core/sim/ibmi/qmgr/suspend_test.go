package qmgr

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// snapshot describes the externally visible state of the queue manager.
func (s *fixture) snapshot() string {
	s.t.Helper()
	messages, err := s.sys.Messages(s.m.MessageQueue())
	s.must(err)
	space, err := s.sys.Space(s.m.Space())
	s.must(err)
	status := s.m.Status()
	return fmt.Sprintln(status.Name, status.State, status.CurrLog, status.RecLog, status.MediaLog, status.Started.UnixNano(),
		s.m.Points().Published.UnixNano(), s.receivers(), len(messages), space, formatQueues(s.m.Queues()), formatTransactions(s.m.Transactions()))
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

func TestSuspensionIsInvisible(t *testing.T) {
	s := defaultFixture(t)
	s.fill("A", 1)
	u, inDoubt := s.begin("LONG"), s.begin("PAYROLL")
	s.unitPut(u, "B", "open")
	s.unitPut(inDoubt, "B", "prepared")
	s.must(inDoubt.Prepare(t.Context(), []byte("xid")))
	_, err := s.m.Put(t.Context(), "A", engine.Message{Body: []byte("not persistent")})
	s.must(err)
	s.must(s.m.Damage(t.Context(), "SYSTEM.CHANNEL.INITQ"))
	before, contents, marks := s.snapshot(), s.contents(), s.marks()

	s.must(s.m.Suspend(t.Context()))
	if got := s.snapshot(); got != before {
		t.Errorf("suspended:\n%s\nwas\n%s", got, before)
	}
	s.reopen()
	if got := s.snapshot(); got != before || !s.m.Suspended() {
		t.Errorf("in another process:\n%s\nwas\n%s", got, before)
	}
	if _, err := s.m.Start(t.Context()); !errors.Is(err, ErrRunning) {
		t.Errorf("Start while suspended: %v", err)
	}
	if _, err := s.m.Put(t.Context(), "A", textMessage("x")); !errors.Is(err, ErrNotRunning) {
		t.Errorf("Put while suspended: %v", err)
	}
	s.must(s.m.Resume(t.Context()))
	if got := s.snapshot(); got != before || s.marks() != marks || s.m.Suspended() {
		t.Errorf("resumed:\n%s\nwas\n%s", got, before)
	}
	if got := s.contents(); fmt.Sprint(got) != fmt.Sprint(contents) {
		t.Error("messages are not the same")
	}
	u, err = s.m.Unit(u.Number())
	s.must(err)
	s.unitPut(u, "B", "and more")
	s.must(u.Commit(t.Context()))
	if got := s.bodies("B"); !slices.Equal(got, []string{"open", "and more"}) {
		t.Errorf("%q", got)
	}
	s.fill("A", 2)
	s.checkEntryCounts()
}

func TestDueCheckpointSurvivesSuspend(t *testing.T) {
	s := defaultFixture(t)
	s.fill("A", 1)
	published := len(s.messages("AMQ7460"))
	s.m.writer.changed.Store(true)
	s.must(s.m.Suspend(t.Context()))
	s.reopen()
	s.must(s.m.Resume(t.Context()))
	s.must(s.m.Tick(t.Context()))
	if n := len(s.messages("AMQ7460")); n != published+1 {
		t.Errorf("published %d times", n-published)
	}
}

// A process failure after Resume is a crash; one while suspended has no effect.
func TestCrashAroundSuspend(t *testing.T) {
	s := defaultFixture(t)
	s.put("A", textMessage("1"))
	s.must(s.m.Suspend(t.Context()))
	s.disk.Crash()
	s.reopen()
	s.must(s.m.Resume(t.Context()))
	s.powerFail()
	if s.m.Suspended() || s.m.Status().State != string(Crashed) {
		t.Errorf("%+v", s.m.Status())
	}
	if err := s.m.Resume(t.Context()); !errors.Is(err, ErrNotSuspended) {
		t.Errorf("%v", err)
	}
	s.start()
	if got := s.bodies("A"); !slices.Equal(got, []string{"1"}) {
		t.Errorf("%q", got)
	}
	// A suspended queue manager can be crashed too.
	s.must(s.m.Suspend(t.Context()))
	s.must(s.m.Crash(t.Context()))
	s.start()
	s.recoverAllQueues()
}

// After a receiver change while suspended, the queue manager continues in the new
// receiver.
func TestChangeWhileSuspended(t *testing.T) {
	s := defaultFixture(t)
	s.put("A", textMessage("1"))
	s.must(s.m.Suspend(t.Context()))
	s.must(s.sys.ChangeJournal(t.Context(), s.m.Journal(), os400.Change{Receiver: "*GEN"}))
	s.reopen()
	s.must(s.m.Resume(t.Context()))
	s.put("A", textMessage("2"))
	all := s.sys.Receivers(s.m.Journal())
	if last := all[len(all)-1]; last.Start == 0 || last.Name != s.m.Status().CurrLog {
		t.Errorf("%+v", last)
	}
	s.powerFail()
	s.start()
	if got := s.bodies("A"); !slices.Equal(got, []string{"1", "2"}) {
		t.Errorf("%q", got)
	}
	s.checkEntryCounts()
}

// A disk error stops the queue manager: Suspend fails and marks it as crashed, and it
// starts again once the disk works.
func TestFailedDisk(t *testing.T) {
	s := defaultFixture(t)
	s.put("A", textMessage("1"))
	s.disk.Fault(func(op crashtest.Op) error {
		if op.Kind == crashtest.Sync && strings.HasSuffix(op.Name, ".JRNRCV") {
			return syscall.EIO
		}
		return nil
	})
	if _, err := s.m.Put(t.Context(), "A", textMessage("2")); !errors.Is(err, engine.ErrStopped) || !errors.Is(err, syscall.EIO) {
		t.Errorf("put: %v", err)
	}
	if err := s.m.Suspend(t.Context()); !errors.Is(err, engine.ErrStopped) || s.m.Status().State != string(Crashed) {
		t.Errorf("suspend: %v, %s", err, s.m.Status().State)
	}
	s.disk.Fault(nil)
	s.start()
	if got := s.bodies("A"); len(got) == 0 || got[0] != "1" {
		t.Errorf("%q", got)
	}
}
