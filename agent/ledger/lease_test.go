package ledger

import (
	"context"
	"errors"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// Only one process at a time holds the lease on a task and target. In the tests of leases,
// a and b stand for two processes that share a ledger. scheduledRun("02:00") is the
// run that is due at that time, with a one-minute lease (see helpers_test.go).
func TestLeaseIsExclusive(t *testing.T) {
	ctx := context.Background()
	clock := newClock()
	dir := stateDir(t)
	a, b := mustOpen(t, dir, Options{Clock: clock.Now}), mustOpen(t, dir, Options{Clock: clock.Now})
	first := mustClaim(t, a, scheduledRun("02:00"))

	held := new(LeaseHeldError)
	if _, err := b.Claim(ctx, scheduledRun("03:00")); !errors.As(err, &held) {
		t.Fatalf("claiming a held lease: got %v, want a LeaseHeldError", err)
	}
	if want := (LeaseHeldError{By: "host1/4711", Until: clock.Now().Add(time.Minute)}); *held != want {
		t.Errorf("got %+v, want %+v", *held, want)
	}
	must(t, first.Check(ctx))
	must(t, first.Release(ctx, "done"))
	if err := first.Check(ctx); !errors.Is(err, ErrLeaseLost) {
		t.Errorf("checking a released lease: got %v, want ErrLeaseLost", err)
	}
	if _, err := b.Claim(ctx, scheduledRun("02:00")); !errors.Is(err, ErrAlreadyRun) {
		t.Errorf("claiming a completed run: got %v, want ErrAlreadyRun", err)
	}
	second := mustClaim(t, b, scheduledRun("03:00"))
	if second.Epoch() != first.Epoch()+1 { // the epoch numbers the leases on a task and target
		t.Errorf("got epoch %d after %d, want the next number", second.Epoch(), first.Epoch())
	}
	other := scheduledRun("02:00")
	other.Task = "structures"
	mustClaim(t, a, other) // leases are per task
}

// A process that was suspended until its lease expired cannot start further actions. It
// can still record the outcomes of earlier actions, but only until another process takes
// the lease over.
func TestSuspendedHolder(t *testing.T) {
	ctx := context.Background()
	clock := newClock()
	dir := stateDir(t)
	a, b := mustOpen(t, dir, Options{Clock: clock.Now}), mustOpen(t, dir, Options{Clock: clock.Now})
	suspended := mustClaim(t, a, scheduledRun("02:00"))
	must(t, a.RecordIntent(ctx, suspended, []sdk.Action{deleteAction("AMQA000001"), deleteAction("AMQA000002")}))
	clock.Advance(time.Minute)

	assertLost := func(op string, err error) {
		t.Helper()
		if !errors.Is(err, ErrLeaseLost) {
			t.Errorf("%s: got %v, want ErrLeaseLost", op, err)
		}
	}
	assertLost("check", suspended.Check(ctx))
	assertLost("renew", suspended.Renew(ctx))
	assertLost("record intent", a.RecordIntent(ctx, suspended, []sdk.Action{deleteAction("AMQA000003")}))
	must(t, a.RecordOutcomes(ctx, suspended, []sdk.Result{{Action: "AMQA000001", State: sdk.Done}})) // allowed until the takeover

	next := mustClaim(t, b, scheduledRun("02:00"))
	if got := attempts(t, b, scheduledRun("02:00")); got != 2 {
		t.Errorf("got %d attempts, want 2", got)
	}
	assertLost("check after takeover", suspended.Check(ctx))
	assertLost("record outcomes after takeover", a.RecordOutcomes(ctx, suspended, []sdk.Result{{Action: "AMQA000002", State: sdk.Done}}))
	assertLost("release after takeover", suspended.Release(ctx, "done"))

	open, err := b.OpenIntents(ctx, "ORDERS")
	must(t, err)
	if len(open) != 1 || open[0].Action.ID != "AMQA000002" || open[0].Live || open[0].Run != "run-02:00" {
		t.Fatalf("got open intents %+v, want only that of AMQA000002, with an expired lease", open)
	}
	must(t, b.Reconcile(ctx, next, []Reconciliation{{Intent: open[0].ID, State: sdk.Done, Evidence: "it is gone"}}))
	must(t, next.Release(ctx, "done"))
	if _, err := b.Verify(ctx); err != nil {
		t.Error(err)
	}
}

// A lease has expired as soon as its time has passed on either the wall clock or the
// monotonic clock.
func TestTimeUntil(t *testing.T) {
	now := time.Now() // has both a wall clock and a monotonic reading; Round(0) strips the latter
	until := now.Add(time.Minute)
	for _, test := range []struct {
		name    string
		now     time.Time
		expired bool
	}{
		{"not expired by either clock", now.Add(59 * time.Second), false},
		{"expired by both clocks", now.Add(time.Minute), true},
		{"wall clock advanced during system sleep", now.Round(0).Add(2 * time.Minute), true},
	} {
		if expired := timeUntil(test.now, until) <= 0; expired != test.expired {
			t.Errorf("%s: expired is %v, want %v", test.name, expired, test.expired)
		}
	}
}

// attempts returns how often the latest scheduled run of run's task and target was started.
func attempts(t *testing.T, l *Ledger, run ScheduledRun) int {
	t.Helper()
	latest, err := l.ScheduledRuns(t.Context(), run.Target, run.Task, 1)
	if err != nil || len(latest) != 1 {
		t.Fatalf("ScheduledRuns returned %+v, %v; want one run", latest, err)
	}
	return latest[0].Attempts
}

func TestClaimValidation(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	for wantText, change := range map[string]func(*ScheduledRun){
		"target is missing": func(f *ScheduledRun) { f.Target = "" },
		"task is missing":   func(f *ScheduledRun) { f.Task = " " },
		"by is missing":     func(f *ScheduledRun) { f.Holder = "" },
		"must be positive":  func(f *ScheduledRun) { f.TTL = 0 },
		"line break":        func(f *ScheduledRun) { f.Key = "a\nb" },
		"not UTF-8":         func(f *ScheduledRun) { f.Run = "\xff" },
		"bytes, more than":  func(f *ScheduledRun) { f.Policy = strings.Repeat("x", maxFieldBytes+1) },
	} {
		run := scheduledRun("k")
		change(&run)
		if _, err := l.Claim(context.Background(), run); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("got %v, want an error containing %q", err, wantText)
		}
	}
}

func TestManualRunCanBeRepeated(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	for range 3 { // An empty key means a manual run.
		lease := mustClaim(t, l, scheduledRun(""))
		must(t, lease.Release(context.Background(), "done"))
	}
}

// After a restore without stopping the agent, new holds are in a file that it has not opened.
func TestReplacedFileBlocksActions(t *testing.T) {
	sqliteOnly(t)
	if runtime.GOOS == "windows" {
		t.Skip("an open file cannot be moved")
	}
	ctx, dir := t.Context(), stateDir(t)
	l := mustOpen(t, dir, Options{})
	lease := mustClaim(t, l, scheduledRun("1"))
	expectBlocked := func(when string) {
		for name, err := range map[string]error{
			"Check": lease.Check(ctx), "CheckQuickly": lease.CheckQuickly(ctx),
			"RecordIntent": l.RecordIntent(ctx, lease, []sdk.Action{deleteAction("a")}),
		} {
			if err == nil || !strings.Contains(err.Error(), "moved or replaced") {
				t.Errorf("%s: %s returned %v", when, name, err)
			}
		}
	}
	must(t, os.Rename(dir, dir+".old"))
	expectBlocked("moved")
	must(t, os.CopyFS(dir, os.DirFS(dir+".old")))
	expectBlocked("replaced")

	must(t, os.RemoveAll(dir))
	must(t, os.Rename(dir+".old", dir))
	must(t, lease.Check(ctx))
}
