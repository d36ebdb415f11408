package ledger

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const oneDay = 24 * time.Hour

// agingLedger is a ledger with a retention of ten days.
type agingLedger struct {
	*Ledger
	t     *testing.T
	dir   string
	clock *fakeClock
	night int
}

func newAgingLedger(t *testing.T) *agingLedger {
	a := &agingLedger{t: t, dir: stateDir(t), clock: newClock()}
	a.Ledger = mustOpen(t, a.dir, Options{Clock: a.clock.Now, Retention: 10 * oneDay})
	return a
}

// runNights records one run a night, whose first action has the given result.
func (a *agingLedger) runNights(count int, result sdk.Result) {
	t, ctx := a.t, a.t.Context()
	for range count {
		a.night++
		a.clock.Advance(oneDay)
		lease := mustClaim(t, a.Ledger, scheduledRun(fmt.Sprint(a.night)))
		r := testRecord(lease.run.Run, a.clock.Now())
		result.Action = "A"
		must(t, a.BeginRun(ctx, r))
		must(t, a.RecordIntent(ctx, lease, []sdk.Action{deleteAction("A"), deleteAction("B")}))
		must(t, a.RecordOutcomes(ctx, lease, []sdk.Result{result, {Action: "B", State: sdk.Done}}))
		must(t, errors.Join(a.VerifyIncrementally(ctx), a.FinishRun(ctx, r), a.Expire(ctx), lease.Release(ctx, "done")))
	}
	_, err := a.Verify(ctx)
	must(t, err)
}

func (a *agingLedger) count(table string) (n int) {
	must(a.t, a.db.QueryRow("SELECT count(*) FROM "+table).Scan(&n))
	return n
}

func TestExpiryKeepsWhatIsNeeded(t *testing.T) {
	l, ctx := newAgingLedger(t), t.Context()
	start := l.clock.Now()
	_, holdErr := l.AddHold(ctx, Hold{Target: "ORDERS", Reason: "case 4711"})
	note, noteErr := l.AddNote(ctx, Note{Target: "ORDERS", Kind: DataBackup, Segment: "AMQA000001"})
	must(t, errors.Join(holdErr, noteErr, l.EndNote(ctx, "ORDERS", note.ID, "", ""), l.SavePlan(ctx, "plan", nil)))
	_, err := l.ConsumePlan(ctx, "plan", "operator")
	must(t, err)
	for range 2 {
		must(t, l.ReplaceAlarms(ctx, func(Alarm) bool { return true }, []Alarm{{Command: "archive verify"}}))
	}
	rare, claim := testRecord("rare", start), scheduledRun("rare")
	rare.Targets[0].Name, claim.Target = "RARE", "RARE"
	addRun(t, l.Ledger, rare)
	must(t, mustClaim(t, l.Ledger, claim).Release(ctx, "done"))
	l.runNights(1, sdk.Result{State: sdk.Unknown})
	l.runNights(1, sdk.Result{State: sdk.Done, Store: "vault"})

	sizes := func() []int {
		return []int{l.count("audit_log"), l.count("run"), l.count("run_target"), l.count("scheduled_run"), l.count("latest_run")}
	}
	l.runNights(13, sdk.Result{State: sdk.Done})
	before := sizes()
	l.runNights(3, sdk.Result{State: sdk.Done})
	if after := sizes(); !slices.Equal(before, after) {
		t.Errorf("the tables grew from %v to %v rows", before, after)
	}
	for id, want := range map[string]error{"rare": nil, "run-1": nil, "run-2": ErrNoRun, "run-8": ErrNoRun, "run-9": nil} {
		if _, err := l.Run(ctx, id); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", id, err, want)
		}
	}
	holds, _ := l.Holds(ctx, "ORDERS")
	notes, _ := l.AllNotes(ctx, "ORDERS")
	intents, _ := l.OpenIntents(ctx, "ORDERS")
	alarms, _ := l.Alarms(ctx)
	archived, _ := l.ArchivedTargets(ctx, "vault", "")
	scheduled, _ := l.LastScheduledRuns(ctx)
	observed, _ := l.HasObserved(ctx, "RARE")
	consumed, _ := l.PlanConsumed(ctx, "plan")
	ownRun, _ := l.MayHaveRun(ctx, "run-2", start.Add(2*oneDay))
	foreignRun, _ := l.MayHaveRun(ctx, "other", l.clock.Now())
	for name, kept := range map[string]bool{
		"hold": len(holds) == 1, "ended note": len(notes) == 1 && !notes[0].Ended.At.IsZero(), "open intent": len(intents) == 1,
		"alarm": len(alarms) == 1, "used store": len(archived) == 1, "scheduled run": len(scheduled) == 2,
		"first run": observed, "used plan": consumed, "origin of copies": ownRun && !foreignRun,
	} {
		if !kept {
			t.Errorf("lost: %s", name)
		}
	}

	_, err = l.db.Exec("DELETE FROM audit_log WHERE kind = 'hold'")
	must(t, err)
	l.clock.Advance(oneDay)
	for _, err := range []error{l.Expire(ctx), l.VerifyIncrementally(ctx), l.Accept(ctx, "operator", "try")} {
		if !errors.As(err, new(*IntegrityError)) {
			t.Errorf("after an old hold was removed: got %v, want an integrity error", err)
		}
	}
}

func TestExpiryAfterClockJump(t *testing.T) {
	l := newAgingLedger(t)
	for _, jump := range []time.Duration{0, 5000 * oneDay, -5000 * oneDay} {
		l.clock.Advance(jump)
		l.runNights(1, sdk.Result{State: sdk.Done})
	}
	if runs := l.count("run"); runs != 3 {
		t.Errorf("%d of 3 runs are left after the jumps", runs)
	}
	l.runNights(12, sdk.Result{State: sdk.Done})
	if runs, claims := l.count("run"), l.count("scheduled_run"); runs != 10 || claims < 10 {
		t.Errorf("got %d runs and %d claims, want those of 10 days", runs, claims)
	}
}

// A host that returns after the row in its head file has expired still checks the holds.
func TestExpiredHead(t *testing.T) {
	l := newAgingLedger(t)
	l.runNights(1, sdk.Result{State: sdk.Done})
	old, _, err := l.head.read()
	must(t, err)
	_, err = l.AddHold(t.Context(), Hold{Target: "ORDERS", Reason: "later"})
	must(t, err)
	l.runNights(12, sdk.Result{State: sdk.Done})
	for head, valid := range map[Head]bool{old: l.shared, {old.Rows, old.Sum, old.Sum}: false} {
		must(t, os.WriteFile(filepath.Join(l.dir, headName()), head.encode(), 0o600))
		if err := l.VerifyIncrementally(t.Context()); (err == nil) != valid {
			t.Errorf("got %v; want success: %t", err, valid)
		}
	}
}

// A run expires by its end, and a mismatch never. Of two processes, only one expires rows.
func TestExpiryKeepsLongRunAndMismatch(t *testing.T) {
	l := newAgingLedger(t)
	l.retention = 2 * oneDay
	ctx := t.Context()
	long := testRecord("long", l.clock.Now())
	must(t, l.BeginRun(ctx, long))
	l.runNights(1, sdk.Result{State: sdk.Done})
	must(t, l.FinishRun(ctx, long))
	l.runNights(2, sdk.Result{State: sdk.Done})
	must(t, errorOf(l.Run(ctx, "long")))
	must(t, l.reportMismatch(ctx, &IntegrityError{Detail: "restored"}))
	other := mustOpen(t, l.dir, Options{Clock: l.clock.Now, Retention: l.retention})
	calls := 0
	l.Ledger.clock = func() time.Time {
		calls++
		if calls%2 == 0 { // between the plan and its transaction
			must(t, other.Expire(ctx))
		}
		return l.clock.Now()
	}
	for range 3 {
		l.clock.Advance(oneDay)
		before, _ := l.LastSeq(ctx)
		must(t, l.Expire(ctx))
		must(t, other.Expire(ctx))
		if after, _ := l.LastSeq(ctx); after != before+1 {
			t.Fatalf("%d expiries in a day", after-before)
		}
	}
	wantError(t, checkNoMismatch(ctx, l.db), "restored")
}

// BenchmarkExpire compares the expiry of one night of 30 targets in a ledger that keeps 400 nights, and in one that keeps 40.
func BenchmarkExpire(b *testing.B) {
	newLedger := func(nights int) (night func() time.Duration) {
		clock := newClock()
		l := mustOpen(b, stateDir(b), Options{Clock: clock.Now, Retention: time.Duration(nights) * oneDay})
		night = func() time.Duration {
			clock.Advance(oneDay)
			for target := range testrun.Size(1, 30) {
				r := testRecord(fmt.Sprint(clock.Now().Unix(), "-", target), clock.Now())
				r.Targets[0].Name = fmt.Sprint("QM", target)
				must(b, l.BeginRun(b.Context(), r))
				must(b, l.FinishRun(b.Context(), r))
			}
			start := time.Now()
			must(b, l.Expire(b.Context()))
			return time.Since(start)
		}
		for range nights + 1 {
			night()
		}
		return night
	}
	smallNight, largeNight := newLedger(testrun.Size(2, 40)), newLedger(testrun.Size(3, 400))
	var small, large time.Duration
	for b.Loop() {
		small += smallNight()
		large += largeNight()
	}
	b.ReportMetric(float64(large.Nanoseconds())/float64(b.N), "ns/op")
	b.ReportMetric(large.Seconds()/small.Seconds(), "ratio")
}
