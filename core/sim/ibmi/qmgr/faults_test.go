package qmgr

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// A system reboot (IPL) while the queue manager is down attaches a new receiver, whose
// sequence numbers start at 1. The queue manager continues in that receiver and loses no
// messages.
func TestIPLWhileDown(t *testing.T) {
	for _, endedCleanly := range []bool{true, false} {
		fx := newDefaultFixture(t)
		fx.put("A", textMessage("1"))
		if endedCleanly {
			fx.must(fx.manager.End(t.Context(), EndOptions{}))
		} else {
			fx.crash()
		}
		before := len(fx.receivers())
		fx.must(fx.sys.IPL(t.Context()))
		fx.reopen()
		fx.start()
		all := fx.sys.Receivers(fx.manager.Journal())
		last := all[len(all)-1]
		if len(all) != before+1 || last.Status != os400.Attached || last.First != 1 || last.Last == 0 || last.Start == 0 {
			t.Fatalf("ended cleanly %v: %d receivers, the last is %+v; want one new attached receiver that starts at 1", endedCleanly, len(all), last)
		}
		if old := all[len(all)-2]; old.Status != os400.Online || old.End != last.Start {
			t.Errorf("ended cleanly %v: previous receiver is %+v; want it online and ending where the new one starts", endedCleanly, old)
		}
		fx.put("A", textMessage("2"))
		fx.powerFail()
		fx.start()
		if got := fx.bodies("A"); !slices.Equal(got, []string{"1", "2"}) {
			t.Errorf("ended cleanly %v: messages on A after the restart = %q, want 1 and 2", endedCleanly, got)
		}
		fx.checkEntryCounts()
	}
}

// An open unit of work continues in the next receiver after a manual receiver change.
// "*GEN" makes the system generate the new receiver's name.
func TestManualReceiverChange(t *testing.T) {
	fx := newDefaultFixture(t)
	u := fx.begin("LONG")
	fx.putInUnitOfWork(u, "A", "1")
	before := fx.receivers()
	fx.must(fx.sys.ChangeJournal(t.Context(), fx.manager.Journal(), os400.Change{Receiver: "*GEN"}))
	fx.putInUnitOfWork(u, "A", "2")
	fx.must(u.Commit(t.Context()))
	if got := fx.receivers(); len(got) != len(before)+1 || fx.manager.Status().CurrLog != got[len(got)-1] {
		t.Errorf("receivers %q, current %s; want one more receiver, which is the current one", got, fx.manager.Status().CurrLog)
	}
	fx.powerFail()
	fx.start()
	if got := fx.bodies("A"); !slices.Equal(got, []string{"1", "2"}) {
		t.Errorf("messages on A after the restart: %q", got)
	}
	fx.checkEntryCounts()
}

// If a receiver with the next generated name already exists, the system cannot change
// receivers. It sends the warning CPI70E3 once, and the attached receiver grows until an
// operator attaches another.
func TestNextReceiverNameTaken(t *testing.T) {
	fx := newDefaultFixture(t)
	attached := fx.manager.Status().CurrLog
	clash := fx.sys.NextName(fx.receiverID(attached))
	fx.must(fx.sys.CreateReceiver(clash, 64)) // with a threshold of 64 KB
	for range 40 {
		fx.put("A", sizedMessage(6000))
	}
	if current := fx.manager.Status().CurrLog; current != attached {
		t.Errorf("attached receiver changed to %s", current)
	}
	if r, err := fx.sys.Receiver(fx.receiverID(attached)); err != nil || r.Size < 200_000 {
		t.Errorf("attached receiver did not grow beyond its threshold: %+v, %v", r, err)
	}
	operator := os400.ID{Library: "QSYS", Name: "QSYSOPR"}
	if sent := fx.messagesOn(operator, "CPI70E3"); len(sent) != 1 {
		t.Errorf("CPI70E3 was sent %d times, want 1", len(sent))
	}
	fx.must(fx.sys.ChangeJournal(t.Context(), fx.manager.Journal(), os400.Change{Receiver: clash.Name, Library: clash.Library}))
	fx.fillReceivers("A", 2)
	if len(fx.bodies("A")) < 40 {
		t.Error("messages are missing")
	}
	fx.powerFail()
	fx.start()
	fx.recoverAllQueues()
}

// When the auxiliary storage pool (ASP, the disk space) is full, puts fail with CPA7090
// reason 1 and the operator gets one inquiry. No message is lost, and work continues once
// space is available.
func TestFullASP(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.put("A", textMessage("before"))
	fx.must(fx.sys.SetCapacity(fx.sys.Storage().Used + 10_000))
	// An escape message is the IBM i form of an error.
	var escape *os400.Error
	committed := 1
	for escape == nil {
		_, err := fx.manager.Put(t.Context(), "A", sizedMessage(6000))
		if errors.As(err, &escape); escape == nil {
			fx.must(err)
			committed++
		}
	}
	want := "CPA7090: Entry not journaled to journal AMQAJRN in QMTEST, receiver " + fx.manager.Status().CurrLog +
		" in QMTEST. Reason code 1: there is no storage left. (C R)"
	if escape.Error() != want || !errors.Is(escape, syscall.ENOSPC) {
		t.Errorf("error on a full ASP: %v", escape)
	}
	for range 3 {
		if _, err := fx.manager.Put(t.Context(), "A", sizedMessage(6000)); !errors.As(err, &escape) {
			t.Errorf("repeated put: got %v, want an escape message", err)
		}
	}
	if sent := fx.messagesOn(operatorQueue, "CPA7090"); len(sent) != 1 || sent[0].Kind != os400.Inquiry {
		t.Errorf("CPA7090 messages to the operator: %+v, want one inquiry", sent)
	}
	fx.must(fx.manager.Suspend(t.Context()))
	fx.reopen()
	fx.must(fx.manager.Resume(t.Context()))
	if fx.sys.Storage().Total == 0 {
		t.Error("capacity limit was lost")
	}
	// A capacity of 0 removes the limit.
	fx.must(fx.sys.SetCapacity(0))
	fx.put("A", textMessage("after"))
	fx.powerFail()
	fx.start()
	if n := len(fx.bodies("A")); n != committed+1 {
		t.Errorf("%d messages, want %d", n, committed+1)
	}
	fx.recoverAllQueues()
}

// When the journal's sequence numbers are exhausted, puts fail with CPA7090 reason 4
// until the numbers are reset.
func TestSequenceMaximum(t *testing.T) {
	fx := newFixture(t, t, Spec{Threshold: defaultThreshold})
	j, err := fx.sys.Journal(fx.manager.Journal())
	fx.must(err)
	fx.must(fx.sys.ChangeJournal(t.Context(), fx.manager.Journal(), os400.Change{Receiver: "*GEN"}))
	fx.must(fx.sys.SetSequence(fx.manager.Journal(), j.MaxSequence()-20))
	var escape *os400.Error
	count := 0
	for ; escape == nil && count < 30; count++ {
		if _, err := fx.manager.Put(t.Context(), "A", textMessage("x")); !errors.As(err, &escape) {
			fx.must(err)
		}
	}
	if escape == nil || escape.ID != "CPA7090" || !strings.Contains(escape.Text, "Reason code 4") {
		t.Fatalf("after %d puts: got %v, want CPA7090 reason 4", count, escape)
	}
	if sent := fx.messagesOn(operatorQueue, "CPA7090"); len(sent) != 1 {
		t.Errorf("CPA7090 was sent %d times, want 1", len(sent))
	}
	fx.must(fx.sys.ChangeJournal(t.Context(), fx.manager.Journal(), os400.Change{Receiver: "*GEN", Reset: true}))
	fx.put("A", textMessage("y"))
	// count includes the failed put, whose place the message "y" takes.
	if n := len(fx.bodies("A")); n != count {
		t.Errorf("%d messages, want %d", n, count)
	}
}

// A prepared (in-doubt) unit of work keeps the startup recovery point, the oldest journal
// entry that a restart needs, from advancing until the unit is resolved, even across
// restarts. The unit also keeps its application name.
func TestPreparedUnitHoldsBackStartupPoint(t *testing.T) {
	fx := newDefaultFixture(t)
	u := fx.begin("PAYROLL")
	fx.putInUnitOfWork(u, "A", "in doubt")
	fx.must(u.Prepare(t.Context(), []byte("xid")))
	prepared := fx.manager.Transactions()[0]
	for range 2 {
		fx.fillReceivers("B", 2)
		fx.recordAllImages()
		fx.powerFail()
		restart := fx.start()
		if len(restart.InDoubt) != 1 || fx.manager.Points().Startup.Receiver != prepared.Receiver {
			t.Fatalf("restart %+v, recovery points %+v; want one unit in doubt and an unchanged startup receiver", restart, fx.manager.Points())
		}
	}
	got := fx.manager.Transactions()
	if len(got) != 1 || got[0].State != "PREPARED" || got[0].Application != "PAYROLL" || got[0].Job != prepared.Job ||
		!got[0].Started.Equal(prepared.Started) || string(got[0].XID) != "xid" {
		t.Errorf("units of work after the restarts: %+v, was %+v", got, prepared)
	}
	active := fx.begin("OTHER")
	const commit = true
	if err := fx.manager.Resolve(t.Context(), active.Number(), commit); !errors.Is(err, ErrNotInDoubt) {
		t.Errorf("resolving an active unit of work: got %v, want ErrNotInDoubt", err)
	}
	fx.must(active.Backout(t.Context()))
	fx.must(fx.manager.Resolve(t.Context(), got[0].Number, commit))
	fx.recordAllImages()
	if fx.manager.Points().Startup.Receiver == prepared.Receiver || len(fx.manager.Transactions()) != 0 {
		t.Errorf("recovery points %+v; want the startup recovery point to advance once no unit of work is open", fx.manager.Points())
	}
	if got := fx.bodies("A"); !slices.Equal(got, []string{"in doubt"}) {
		t.Errorf("messages on A after the commit: %q", got)
	}
}
