package qmgr

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/testutil/xarm"
)

var errCrashed = errors.New("simulated crash")

// xaFixture is a queue manager with a connected resource manager.
type xaFixture struct {
	*fixture
	ledger *xarm.Ledger
}

func newXAFixture(t *testing.T, kind extents.Kind) *xaFixture {
	s := newCrashFixture(t.Context(), t, Spec{
		Log: smallLog(kind, extents.Manual),
		Resources: []Resource{
			{Name: "OTHER", SwitchFile: "other.so"},
			{Name: "BANK", SwitchFile: "bank.so", OpenString: "open", CloseString: "close"},
		},
	})
	t.Cleanup(s.close)
	b := &xaFixture{fixture: s}
	b.start()
	b.define("Q")
	b.connect()
	return b
}

func (b *xaFixture) connect() {
	b.Helper()
	var err error
	b.ledger, err = xarm.Open(b.crashDisk, "bank.json", "BANK")
	b.must(err)
	b.must(b.m.Connect(b.ctx, b.ledger))
}

// transfer puts a message and credits an account in one global unit of work.
func (b *xaFixture) transfer(message string, amount int64) (*Unit, error) {
	u, err := b.m.BeginGlobal(b.ctx, "PAY", "BANK")
	if err != nil {
		return nil, err
	}
	if _, err := u.Put(b.ctx, "Q", persistent(message)); err != nil {
		return nil, err
	}
	return u, b.ledger.Add(u.XID(), "A", amount)
}

// crashAndRestart crashes and restarts both the queue manager and the resource manager.
func (b *xaFixture) crashAndRestart() {
	b.Helper()
	b.must(b.m.Crash())
	b.crashDisk.Crash()
	b.reopen()
	b.start()
	b.connect()
}

// wantTransfers checks that both sides have committed want transfers of 10 and that
// nothing is in doubt.
func (b *xaFixture) wantTransfers(want int) {
	b.Helper()
	if got := len(b.bodies("Q")); got != want || b.ledger.Balance("A") != int64(10*want) {
		b.Fatalf("%d messages and a balance of %d, want %d transfers", got, b.ledger.Balance("A"), want)
	}
	if pending, err := b.ledger.Recover(b.ctx); err != nil || pending != nil {
		b.Fatalf("the ledger has in-doubt transactions %q, %v", pending, err)
	}
	if pending := b.m.Transactions(); pending != nil {
		b.Fatalf("the queue manager has open transactions %+v", pending)
	}
	for key := range b.m.Engine().Kept() {
		if strings.HasPrefix(key, keyPrepared) {
			b.Fatalf("decision %s was not dropped", key)
		}
	}
}

func TestGlobalUnits(t *testing.T) {
	for _, kind := range logKinds {
		b := newXAFixture(t, kind)
		u, err := b.transfer("one", 10)
		b.must(err)
		b.must(u.Commit(b.ctx))
		b.wantTransfers(1)
		u, err = b.transfer("two", 10)
		b.must(err)
		b.must(u.Backout(b.ctx))
		b.wantTransfers(1)
		b.crashAndRestart()
		b.wantTransfers(1)
		if _, err := b.m.BeginGlobal(b.ctx, "PAY", "NOBODY"); !errors.Is(err, ErrResource) {
			t.Error(err)
		}
		unconfigured, err := xarm.Open(b.crashDisk, "stranger", "STRANGER")
		b.must(err)
		b.wantError(b.m.Connect(b.ctx, unconfigured), ErrResource)
	}
}

// After a crash between any two steps of a two-phase commit, both sides roll back if the
// decision was not logged, and both commit if it was.
func TestCrashDuringTwoPhaseCommit(t *testing.T) {
	var steps []string
	b := newXAFixture(t, extents.Linear)
	b.m.stepHook = func(step string) error { steps = append(steps, step); return nil }
	u, err := b.transfer("one", 10)
	b.must(err)
	b.must(u.Commit(b.ctx))
	if want := []string{"prepared BANK", "prepared", "decided", "committed", "committed BANK"}; !slices.Equal(steps, want) {
		t.Fatalf("%q", steps)
	}
	for _, kind := range logKinds {
		for n, at := range steps {
			b := newXAFixture(t, kind)
			b.m.stepHook = func(step string) error {
				if step == at || step == "undoing" {
					return errCrashed
				}
				return nil
			}
			u, err := b.transfer("one", 10)
			b.must(err)
			b.wantError(u.Commit(b.ctx), errCrashed)
			b.crashAndRestart()
			want := 0
			if n >= slices.Index(steps, "decided") {
				want = 1
			}
			b.wantTransfers(want)
			b.crashAndRestart()
			b.wantTransfers(want)
		}
	}
}

// Both sides agree after a power failure at any disk operation.
func TestPowerFailureDuringTwoPhaseCommit(t *testing.T) {
	done := false
	for n := 0; !done; n++ {
		b := newXAFixture(t, extents.Linear)
		u, err := b.transfer("one", 10)
		b.must(err)
		done = true
		count := 0
		b.crashDisk.Fault(failAfter(n, &count, &done))
		committed := u.Commit(b.ctx) == nil
		b.crashDisk.Fault(nil)
		b.crashAndRestart()
		got := len(b.bodies("Q"))
		if committed && got != 1 {
			t.Fatalf("after %d operations: committed, and %d messages", n, got)
		}
		b.wantTransfers(got)
		if n > 1000 {
			t.Fatal("the commit never completed")
		}
	}
}

// The commit decision for an unavailable resource manager is kept across restarts and
// delivered later.
func TestResourceManagerUnavailable(t *testing.T) {
	b := newXAFixture(t, extents.Linear)
	failing := &failingLedger{Ledger: b.ledger}
	b.must(b.m.Connect(b.ctx, failing))
	u, err := b.transfer("one", 10)
	b.must(err)
	failing.failCommit = true
	b.must(u.Commit(b.ctx))
	b.wantQueue("Q", "one")
	b.must(b.m.Crash())
	b.start()
	b.wantQueue("Q", "one")
	b.must(b.m.Checkpoint(b.ctx))
	b.end()
	b.start()
	if b.ledger.Balance("A") != 0 {
		t.Error("the unavailable resource manager committed")
	}
	b.connect()
	b.wantTransfers(1)
}

// If a resource manager cannot prepare, both sides roll back.
func TestResourceManagerPrepareFails(t *testing.T) {
	b := newXAFixture(t, extents.Linear)
	failing := &failingLedger{Ledger: b.ledger, failPrepare: true}
	b.must(b.m.Connect(b.ctx, failing))
	u, err := b.transfer("one", 10)
	b.must(err)
	if err := u.Commit(b.ctx); err == nil {
		t.Error("Commit succeeded")
	}
	b.wantTransfers(0)
}

// Global units of work survive a suspension.
func TestGlobalUnitSuspended(t *testing.T) {
	b := newXAFixture(t, extents.Linear)
	u, err := b.transfer("one", 10)
	b.must(err)
	b.must(b.m.Suspend(b.ctx))
	b.reopen()
	b.must(b.m.Resume(b.ctx))
	b.must(b.m.Connect(b.ctx, b.ledger))
	u, err = b.m.Unit(u.Number())
	b.must(err)
	b.must(u.Commit(b.ctx))
	b.wantTransfers(1)
}

// An externally coordinated unit of work stays in doubt and holds back RECLOG.
func TestExternalCoordinator(t *testing.T) {
	b := newXAFixture(t, extents.Linear)
	u, err := b.m.Begin("CICS")
	b.must(err)
	_, err = u.Put(b.ctx, "Q", persistent("in doubt"))
	b.must(err)
	b.must(u.Prepare(b.ctx, []byte("CICS 1")))
	before := b.m.Connections()[0]
	if before.URType != "XA" || before.UnitState != "PREPARED" || before.UOWLog != "S0000000.LOG" || before.Application != "CICS" {
		t.Errorf("%+v", before)
	}
	for range 60 {
		b.put("Q", payload(10_000))
	}
	b.crashAndRestart()
	b.must(b.m.Checkpoint(b.ctx))
	if s := b.m.Status(); s.RecLog != "S0000000.LOG" || s.CurrLog == "S0000000.LOG" {
		t.Errorf("RECLOG %s, CURRLOG %s", s.RecLog, s.CurrLog)
	}
	pending := b.m.Transactions()
	if len(pending) != 1 || pending[0].Ours || string(pending[0].XID) != "CICS 1" || pending[0].Application != "CICS" {
		t.Fatalf("%+v", pending)
	}
	b.must(b.m.Resolve(b.ctx, pending[0].Number, true))
	b.must(b.m.Checkpoint(b.ctx))
	if s := b.m.Status(); s.RecLog == "S0000000.LOG" {
		t.Error("RECLOG did not advance after the unit was resolved")
	}
	open, err := b.m.Begin("APP")
	b.must(err)
	_, err = open.Put(b.ctx, "Q", persistent("x"))
	b.must(err)
	b.wantError(b.m.Resolve(b.ctx, open.Number(), true), ErrNotInDoubt)
	b.wantError(b.m.Resolve(b.ctx, 999, true), engine.ErrEnded)
}

// failingLedger is a ledger whose Commit or Prepare can be made to fail.
type failingLedger struct {
	*xarm.Ledger
	failCommit, failPrepare bool
}

func (a *failingLedger) Prepare(ctx context.Context, xid []byte) error {
	if a.failPrepare {
		return fmt.Errorf("preparing: %w", errCrashed)
	}
	return a.Ledger.Prepare(ctx, xid)
}

func (a *failingLedger) Commit(ctx context.Context, xid []byte) error {
	if a.failCommit {
		return fmt.Errorf("committing: %w", errCrashed)
	}
	return a.Ledger.Commit(ctx, xid)
}

// A global unit of work can commit in a full log, because the reserve covers all its
// records.
func TestGlobalUnitsInFullLog(t *testing.T) {
	for _, kind := range logKinds {
		b := newXAFixture(t, kind)
		inDoubt, err := b.m.Begin("CICS")
		b.must(err)
		_, err = inDoubt.Put(b.ctx, "SYSTEM.DEFAULT.LOCAL.QUEUE", persistent("in doubt"))
		b.must(err)
		b.must(inDoubt.Prepare(b.ctx, []byte("CICS 1")))
		var units []*Unit
		for n := range 10 {
			u, err := b.transfer(fmt.Sprint("transfer ", n), 10)
			b.must(err)
			units = append(units, u)
		}
		for err == nil {
			_, err = b.m.Put(b.ctx, "SYSTEM.DEFAULT.LOCAL.QUEUE", persistent(payload(700)))
		}
		b.wantReason(err, ResourceProblem)
		for _, u := range units {
			b.must(u.Commit(b.ctx))
		}
		b.must(inDoubt.Backout(b.ctx))
		b.wantTransfers(10)
		b.crashAndRestart()
		b.wantTransfers(10)
	}
}
