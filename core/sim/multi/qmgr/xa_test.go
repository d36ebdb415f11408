package qmgr

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/testutil/xarm"
)

var errCrashed = errors.New("simulated crash")

// xaFixture is a queue manager that coordinates global (XA) units of work with one
// resource manager, a simulated bank database named BANK. See xa.go for the terms.
type xaFixture struct {
	*fixture
	bank *xarm.Ledger
}

func newXAFixture(t *testing.T, kind extents.Kind) *xaFixture {
	base := newUnmanagedFixture(t.Context(), t, Spec{
		Log: smallLog(kind, extents.Manual),
		Resources: []Resource{
			{Name: "OTHER", SwitchFile: "other.so"},
			{Name: "BANK", SwitchFile: "bank.so", OpenString: "open", CloseString: "close"},
		},
	})
	t.Cleanup(base.close)
	fx := &xaFixture{fixture: base}
	fx.start()
	fx.define("Q")
	fx.connect()
	return fx
}

func (fx *xaFixture) connect() {
	fx.Helper()
	var err error
	fx.bank, err = xarm.Open(fx.crashDisk, "bank.json", "BANK")
	fx.must(err)
	fx.must(fx.manager.Connect(fx.ctx, fx.bank))
}

// transfer puts a message and credits an account in one global unit of work.
func (fx *xaFixture) transfer(message string, amount int64) (*Unit, error) {
	u, err := fx.manager.BeginGlobal(fx.ctx, "PAY", "BANK")
	if err != nil {
		return nil, err
	}
	if _, err := u.Put(fx.ctx, "Q", persistent(message)); err != nil {
		return nil, err
	}
	return u, fx.bank.Add(u.XID(), "A", amount)
}

// crashAndRestart crashes and restarts both the queue manager and the resource manager.
func (fx *xaFixture) crashAndRestart() {
	fx.Helper()
	fx.must(fx.manager.Crash())
	fx.crashDisk.Crash()
	fx.reopen()
	fx.start()
	fx.connect()
}

// wantTransfers checks that the queue manager and the resource manager have each committed
// want transfers (each credits 10 to the account) and that nothing is in doubt.
func (fx *xaFixture) wantTransfers(want int) {
	fx.Helper()
	if got := len(fx.bodies("Q")); got != want || fx.bank.Balance("A") != int64(10*want) {
		fx.Fatalf("%d messages and a balance of %d, want %d transfers", got, fx.bank.Balance("A"), want)
	}
	if pending, err := fx.bank.Recover(fx.ctx); err != nil || pending != nil {
		fx.Fatalf("the resource manager has in-doubt transactions %q (error %v)", pending, err)
	}
	if pending := fx.manager.Transactions(); pending != nil {
		fx.Fatalf("the queue manager has open transactions %+v", pending)
	}
	for key := range fx.manager.Engine().Values() {
		if strings.HasPrefix(key, keyDecision) {
			fx.Fatalf("decision %s was not dropped", key)
		}
	}
}

// A global unit of work is committed or backed out in both the queue manager and the
// resource manager. Resource managers that are not in qm.ini are rejected.
func TestGlobalUnits(t *testing.T) {
	for _, kind := range logKinds {
		fx := newXAFixture(t, kind)
		u, err := fx.transfer("one", 10)
		fx.must(err)
		fx.must(u.Commit(fx.ctx))
		fx.wantTransfers(1)
		u, err = fx.transfer("two", 10)
		fx.must(err)
		fx.must(u.Backout(fx.ctx))
		fx.wantTransfers(1)
		fx.crashAndRestart()
		fx.wantTransfers(1)
		if _, err := fx.manager.BeginGlobal(fx.ctx, "PAY", "NOBODY"); !errors.Is(err, ErrResource) {
			t.Errorf("got error %v, want ErrResource", err)
		}
		unconfigured, err := xarm.Open(fx.crashDisk, "stranger", "STRANGER")
		fx.must(err)
		fx.wantError(fx.manager.Connect(fx.ctx, unconfigured), ErrResource)
	}
}

// After a crash between any two steps of a two-phase commit, both sides roll back if the
// decision was not logged, and both commit if it was.
func TestCrashDuringTwoPhaseCommit(t *testing.T) {
	var steps []string
	fx := newXAFixture(t, extents.Linear)
	fx.manager.stepHook = func(step string) error { steps = append(steps, step); return nil }
	u, err := fx.transfer("one", 10)
	fx.must(err)
	fx.must(u.Commit(fx.ctx))
	// "decided" is the step at which the decision to commit has been logged.
	if want := []string{"prepared BANK", "prepared", "decided", "committed", "committed BANK"}; !slices.Equal(steps, want) {
		t.Fatalf("steps of the two-phase commit = %q, want the five steps of commitGlobal", steps)
	}
	for _, kind := range logKinds {
		for n, crashStep := range steps {
			fx := newXAFixture(t, kind)
			fx.manager.stepHook = func(step string) error {
				// "undoing" starts a backout, which must not run after the crash either
				if step == crashStep || step == "undoing" {
					return errCrashed
				}
				return nil
			}
			u, err := fx.transfer("one", 10)
			fx.must(err)
			fx.wantError(u.Commit(fx.ctx), errCrashed)
			fx.crashAndRestart()
			want := 0
			if n >= slices.Index(steps, "decided") {
				want = 1
			}
			fx.wantTransfers(want)
			fx.crashAndRestart()
			fx.wantTransfers(want)
		}
	}
}

// After a power failure at any disk operation, the queue manager and the resource manager
// either both commit or both roll back.
func TestPowerFailureDuringTwoPhaseCommit(t *testing.T) {
	completed := false
	for n := 0; !completed; n++ {
		// The loop ends when n disk operations are enough for the whole commit.
		fx := newXAFixture(t, extents.Linear)
		u, err := fx.transfer("one", 10)
		fx.must(err)
		completed = true
		count := 0
		fx.crashDisk.Fault(failAfter(n, &count, &completed))
		committed := u.Commit(fx.ctx) == nil
		fx.crashDisk.Fault(nil)
		fx.crashAndRestart()
		got := len(fx.bodies("Q"))
		if committed && got != 1 {
			t.Fatalf("power failure after %d operations: Commit succeeded, but the queue has %d messages, want 1", n, got)
		}
		fx.wantTransfers(got)
		if n > 1000 {
			t.Fatal("the commit never completed")
		}
	}
}

// The commit decision for an unavailable resource manager is kept across restarts and
// delivered later.
func TestResourceManagerUnavailable(t *testing.T) {
	fx := newXAFixture(t, extents.Linear)
	failing := &failingLedger{Ledger: fx.bank}
	fx.must(fx.manager.Connect(fx.ctx, failing))
	u, err := fx.transfer("one", 10)
	fx.must(err)
	failing.failCommit = true
	fx.must(u.Commit(fx.ctx))
	fx.wantQueue("Q", "one")
	fx.must(fx.manager.Crash())
	fx.start()
	fx.wantQueue("Q", "one")
	fx.must(fx.manager.Checkpoint(fx.ctx))
	fx.end()
	fx.start()
	if fx.bank.Balance("A") != 0 {
		t.Error("the unavailable resource manager committed")
	}
	fx.connect()
	fx.wantTransfers(1)
}

// If a resource manager cannot prepare, both sides roll back.
func TestResourceManagerPrepareFails(t *testing.T) {
	fx := newXAFixture(t, extents.Linear)
	failing := &failingLedger{Ledger: fx.bank, failPrepare: true}
	fx.must(fx.manager.Connect(fx.ctx, failing))
	u, err := fx.transfer("one", 10)
	fx.must(err)
	if err := u.Commit(fx.ctx); err == nil {
		t.Error("Commit succeeded although the resource manager could not prepare")
	}
	fx.wantTransfers(0)
}

// An open global unit of work survives when the simulator suspends the queue manager
// (saves it to disk between two commands) and resumes it.
func TestGlobalUnitSuspended(t *testing.T) {
	fx := newXAFixture(t, extents.Linear)
	u, err := fx.transfer("one", 10)
	fx.must(err)
	fx.must(fx.manager.Suspend(fx.ctx))
	fx.reopen()
	fx.must(fx.manager.Resume(fx.ctx))
	fx.must(fx.manager.Connect(fx.ctx, fx.bank))
	u, err = fx.manager.Unit(u.Number())
	fx.must(err)
	fx.must(u.Commit(fx.ctx))
	fx.wantTransfers(1)
}

// A prepared unit of work with an external coordinator stays in doubt, and keeps RECLOG
// (the oldest extent required for restart) from advancing.
func TestExternalCoordinator(t *testing.T) {
	fx := newXAFixture(t, extents.Linear)
	u, err := fx.manager.Begin("CICS")
	fx.must(err)
	_, err = u.Put(fx.ctx, "Q", persistent("in doubt"))
	fx.must(err)
	fx.must(u.Prepare(fx.ctx, []byte("CICS 1")))
	before := fx.manager.Connections()[0]
	if before.URType != "XA" || before.UnitState != "PREPARED" || before.UOWLog != "S0000000.LOG" || before.Application != "CICS" {
		t.Errorf("connection = %+v, want a prepared XA unit of CICS in the first extent", before)
	}
	for range 60 {
		fx.put("Q", payload(10_000))
	}
	fx.crashAndRestart()
	fx.must(fx.manager.Checkpoint(fx.ctx))
	if status := fx.manager.Status(); status.RecLog != "S0000000.LOG" || status.CurrLog == "S0000000.LOG" {
		t.Errorf("got RECLOG %s, CURRLOG %s; want only RECLOG still at S0000000.LOG", status.RecLog, status.CurrLog)
	}
	pending := fx.manager.Transactions()
	if len(pending) != 1 || pending[0].Internal || string(pending[0].XID) != "CICS 1" || pending[0].Application != "CICS" {
		t.Fatalf("transactions = %+v, want only the externally coordinated unit of CICS", pending)
	}
	fx.must(fx.manager.Resolve(fx.ctx, pending[0].Number, resolveByCommit))
	fx.must(fx.manager.Checkpoint(fx.ctx))
	if status := fx.manager.Status(); status.RecLog == "S0000000.LOG" {
		t.Error("RECLOG did not advance after the unit was resolved")
	}
	open, err := fx.manager.Begin("APP")
	fx.must(err)
	_, err = open.Put(fx.ctx, "Q", persistent("x"))
	fx.must(err)
	fx.wantError(fx.manager.Resolve(fx.ctx, open.Number(), resolveByCommit), ErrNotInDoubt)
	fx.wantError(fx.manager.Resolve(fx.ctx, 999, resolveByCommit), engine.ErrUnitEnded)
}

// failingLedger is a simulated resource manager whose Commit or Prepare can be made to
// fail.
type failingLedger struct {
	*xarm.Ledger
	failCommit, failPrepare bool
}

func (l *failingLedger) Prepare(ctx context.Context, xid []byte) error {
	if l.failPrepare {
		return fmt.Errorf("preparing: %w", errCrashed)
	}
	return l.Ledger.Prepare(ctx, xid)
}

func (l *failingLedger) Commit(ctx context.Context, xid []byte) error {
	if l.failCommit {
		return fmt.Errorf("committing: %w", errCrashed)
	}
	return l.Ledger.Commit(ctx, xid)
}

// A global unit of work can commit in a full log, because log space is reserved for all
// the records that the commit writes.
func TestGlobalUnitsInFullLog(t *testing.T) {
	for _, kind := range logKinds {
		fx := newXAFixture(t, kind)
		inDoubt, err := fx.manager.Begin("CICS")
		fx.must(err)
		_, err = inDoubt.Put(fx.ctx, "SYSTEM.DEFAULT.LOCAL.QUEUE", persistent("in doubt"))
		fx.must(err)
		fx.must(inDoubt.Prepare(fx.ctx, []byte("CICS 1")))
		var units []*Unit
		for n := range 10 {
			u, err := fx.transfer(fmt.Sprint("transfer ", n), 10)
			fx.must(err)
			units = append(units, u)
		}
		for err == nil {
			_, err = fx.manager.Put(fx.ctx, "SYSTEM.DEFAULT.LOCAL.QUEUE", persistent(payload(700)))
		}
		fx.wantReason(err, ResourceProblem)
		for _, u := range units {
			fx.must(u.Commit(fx.ctx))
		}
		fx.must(inDoubt.Backout(fx.ctx))
		fx.wantTransfers(10)
		fx.crashAndRestart()
		fx.wantTransfers(10)
	}
}
