package run

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Canceling the context, as a signal does, ends a run after the current action, here the
// third delete. The run is recorded as interrupted and leaves no open intent.
func TestCanceledRunEndsAfterCurrentAction(t *testing.T) {
	fixture := newDeletableFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.remove = func(n int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			if n == 3 {
				cancel()
			}
			return next()
		}
		return faulty
	}
	rec, err := Run(ctx, fixture.options(connect.Apply, "unsaved"))
	if !errors.Is(err, context.Canceled) || rec.Run.Outcome != record.Interrupted {
		t.Errorf("error %v, outcome %s", err, rec.Run.Outcome)
	}
	if got := actionOutcomes(rec); !strings.HasPrefix(got, "done done done skipped") || strings.HasSuffix(got, "done") {
		t.Errorf("outcomes %s, want three done and the rest skipped", got)
	}
	saved, err := fixture.ledger.Run(t.Context(), rec.Run.ID)
	if err != nil || saved.Run.Outcome != record.Interrupted || actionOutcomes(saved) != actionOutcomes(rec) {
		t.Errorf("the ledger has outcome %s (error %v), want the interrupted run", saved.Run.Outcome, err)
	}
	if open, err := fixture.ledger.OpenIntents(t.Context(), "ORDERS"); err != nil || len(open) > 0 {
		t.Errorf("open intents: %v, %v", open, err)
	}
}

// A run that was suspended until its lease expired deletes nothing more, whether or not
// another agent has taken over.
func TestExpiredLeaseStopsDeletes(t *testing.T) {
	for _, takenOver := range []bool{false, true} {
		fixture := newDeletableFixture(t)
		clockOffset := fixture.shiftableClock()
		fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
			faulty := newFaultyDialer(d)
			faulty.remove = func(n int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
				response, state, err := next()
				if n == 2 {
					clockOffset.Store(int64(10 * time.Minute)) // longer than the lease
					if takenOver {
						if _, err := fixture.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.ApplyTask, Holder: "another", TTL: time.Hour}); err != nil {
							t.Error(err)
						}
					}
				}
				return response, state, err
			}
			return faulty
		}
		before := len(fixture.receivers())
		rec, err := Run(t.Context(), fixture.options(connect.Apply, "unsaved"))
		if err != nil {
			t.Fatal(err)
		}
		if left := len(fixture.receivers()); left != before-2 {
			t.Errorf("taken over = %v: %d of %d receivers remain, want 2 deleted", takenOver, left, before)
		}
		if !hasFinding(rec.Targets[0], finding.RunStopped) && rec.Targets[0].Error == "" {
			t.Errorf("taken over = %v: outcome %s, findings %v; want RunStopped or an error", takenOver, rec.Run.Outcome, rec.Targets[0].Findings)
		}
		open, err := fixture.ledger.OpenIntents(t.Context(), "ORDERS")
		if err != nil || (len(open) > 0) != takenOver {
			t.Errorf("taken over = %v: open intents %v, error %v; want open intents only after a takeover", takenOver, open, err)
		}
	}
}

// A run is skipped while another agent holds the lease on its task ("unsaved/receivers")
// or on its target (operation.ApplyTask). A scheduled run, identified by its Key, is also
// skipped if it has already taken place.
func TestLockedTaskOrTargetIsSkipped(t *testing.T) {
	fixture := newDeletableFixture(t)
	for _, task := range []string{"unsaved/receivers", operation.ApplyTask} {
		lease, err := fixture.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: task, Holder: "another", TTL: time.Hour})
		fixture.must(err)
		before := len(fixture.receivers())
		rec := fixture.run(connect.Apply, "unsaved")
		if len(fixture.receivers()) != before {
			t.Errorf("%s: something was deleted", task)
		}
		if len(rec.Targets) > 0 || len(rec.Run.Skipped) != 1 || rec.Run.Outcome != record.NotRun || rec.Run.Skipped[0].Until == "" {
			t.Errorf("lease on %s: run %+v, want it skipped", task, rec.Run)
		}
		fixture.must(lease.Release(t.Context(), "done"))
	}
	opts := fixture.options(connect.Apply, "unsaved")
	opts.Key = "2026-06-02T02:00"
	if rec, err := Run(t.Context(), opts); err != nil || rec.Run.Outcome != record.Done {
		t.Errorf("outcome %s, error %v", rec.Run.Outcome, err)
	}
	opts = fixture.options(connect.Apply, "unsaved")
	opts.Key = "2026-06-02T02:00"
	if rec, err := Run(t.Context(), opts); err != nil || len(rec.Run.Skipped) != 1 || !rec.Run.Skipped[0].AlreadyRun {
		t.Errorf("second run with the same key: %+v, error %v; want it skipped as already run", rec.Run, err)
	}
}

func TestInterruptedScheduledRunCanBeRetried(t *testing.T) {
	fixture := newDeletableFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.remove = func(_ int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			cancel()
			return next()
		}
		return faulty
	}
	opts := fixture.options(connect.Apply, "unsaved")
	opts.Key = "2026-06-02T02:00"
	if _, err := Run(ctx, opts); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	fixture.wrapDialer = nil
	for _, alreadyRun := range []bool{false, true} { // the first retry runs; the second is skipped
		opts := fixture.options(connect.Apply, "unsaved")
		opts.Key = "2026-06-02T02:00"
		rec, err := Run(t.Context(), opts)
		wasSkipped := len(rec.Run.Skipped) > 0
		if err != nil || wasSkipped != alreadyRun || !alreadyRun && (rec.Run.Outcome != record.Done || rec.Targets[0].ReadBack.Deleted == 0) {
			t.Errorf("run %+v, error %v", rec.Run, err)
		}
	}
}

// A task that is canceled before it has a plan gets an error that does not name the target.
func TestTaskInterruptedBeforeStart(t *testing.T) {
	fixture := newDeletableFixture(t)
	r := newRunner(fixture.options(connect.Apply, "unsaved"))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if isFirst, err := r.isFirstRun(ctx, r.jobs()[0]); !isFirst && err == nil {
		t.Error("a failed query counts as an earlier run")
	}
	got := r.finish(ctx, r.runJob(ctx, r.newResult(ctx, r.jobs()[0]), &targetState{})).record
	if strings.Contains(got.Error, got.Name) || !got.IsUnstarted() {
		t.Errorf("got the error %q, cut short by %q", got.Error, got.CutShortBy)
	}
	if outcome := applyOutcome(got); outcome != record.Interrupted {
		t.Errorf("outcome %s, want %s", outcome, record.Interrupted)
	}
}

func TestSkippedScheduledRunCanBeRetried(t *testing.T) {
	fixture := newDeletableFixture(t)
	runScheduled := func() record.Record {
		opts := fixture.options(connect.Apply, "unsaved")
		opts.Key = "2026-06-02T02:00"
		rec, err := Run(t.Context(), opts)
		fixture.must(err)
		return rec
	}
	lease, err := fixture.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.ApplyTask, Holder: "another", TTL: time.Hour})
	fixture.must(err)
	rec := runScheduled()
	if len(rec.Run.Skipped) != 1 || rec.Run.Skipped[0].AlreadyRun {
		t.Fatalf("while the target is locked: run %+v, want it skipped", rec.Run)
	}
	if _, err := fixture.ledger.Run(t.Context(), rec.Run.ID); !errors.Is(err, ledger.ErrNoRun) {
		t.Errorf("reading the skipped run: got %v, want that it is not in the history", err)
	}
	fixture.must(lease.Release(t.Context(), "done"))
	if rec := runScheduled(); rec.Run.Outcome != record.Done || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("after the lease was released: run %+v, want applied with deletes", rec.Run)
	}
	if rec := runScheduled(); len(rec.Run.Skipped) != 1 || !rec.Run.Skipped[0].AlreadyRun {
		t.Errorf("third attempt: run %+v, want it skipped as already run", rec.Run)
	}
}

// A run that outlasts the lease duration keeps its leases and completes.
func TestLeaseIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fixture := newDeletableFixture(t)
		removed := 0
		fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
			faulty := newFaultyDialer(d)
			faulty.remove = func(n int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
				removed = n
				response, state, err := next()
				if n == 2 {
					time.Sleep(operation.DefaultLeaseDuration + time.Second)
					for _, task := range []string{operation.ApplyTask, "unsaved/receivers"} {
						if _, err := fixture.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: task, Holder: "another", TTL: time.Hour}); err == nil {
							t.Errorf("%s: another agent acquired the lease", task)
						}
					}
				}
				return response, state, err
			}
			return faulty
		}
		rec := fixture.run(connect.Apply, "unsaved")
		if rec.Run.Outcome != record.Done || removed < 3 || rec.Targets[0].ReadBack.Deleted != removed {
			t.Errorf("%s, %d deleted: %v", rec.Run.Outcome, removed, rec.Targets[0].Findings)
		}
		fixture.wrapDialer = nil
		fixture.must(fixture.ledger.Close())
	})
}

// A run waits for a command while the plugin reports it as pending. If the run loses its
// lease meanwhile, the wait ends immediately. The command here, changeReceiver, creates a
// new receiver.
func TestLostLeaseEndsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fixture := newDeletableFixture(t)
		fixture.hideSimulatedClock()
		suspended := fixture.shiftableClock() // how long the process appears to have been suspended
		plugin := newCommandPlugin(changeReceiver)
		plugin.blocksDeletes = true
		plugin.confirm = func(int) (sdk.Result, error) {
			suspended.Store(int64(10 * time.Minute))
			return sdk.Result{State: sdk.Pending, PollAfter: time.Hour, Evidence: "not yet"}, nil
		}
		fixture.plugin = plugin
		before := len(fixture.receivers())
		opts := fixture.options(connect.Apply, "unsaved")
		opts.Now = time.Now
		start := time.Now()
		rec, err := Run(t.Context(), opts)
		fixture.must(err)
		if took := time.Since(start); took > operation.DefaultLeaseDuration {
			t.Errorf("the run took %s, want at most the lease duration", took)
		}
		if got := rec.Targets[0].Actions[0]; got.Outcome != "unknown" || !strings.Contains(got.Evidence, "interrupted") {
			t.Errorf("outcome %s, evidence %s", got.Outcome, got.Evidence)
		}
		if left := len(fixture.receivers()); left != before+1 {
			t.Errorf("%d receivers after the run and %d before, want one new receiver and no deletes", left, before)
		}
		fixture.must(fixture.ledger.Close())
	})
}

// A plugin that keeps answering "pending" cannot delay a run beyond the run's deadline,
// whatever polling delay the plugin asks for.
func TestDeadlineEndsPendingCommand(t *testing.T) {
	for _, pollAfter := range []time.Duration{-time.Hour, 0, 5 * time.Second, 1000 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			fixture := newDeletableFixture(t)
			fixture.hideSimulatedClock()
			plugin := newCommandPlugin(changeReceiver)
			plugin.timeout = sdk.MaxTimeout
			plugin.confirm = func(int) (sdk.Result, error) {
				return sdk.Result{State: sdk.Pending, PollAfter: pollAfter, Evidence: "not yet"}, nil
			}
			fixture.plugin = plugin
			opts := fixture.options(connect.Apply, "unsaved")
			opts.Now = time.Now
			const timeout = 12 * time.Second
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			start := time.Now()
			rec, err := Run(ctx, opts)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("PollAfter %s: error %v, want context.DeadlineExceeded", pollAfter, err)
			}
			if took := time.Since(start); took > timeout+time.Second {
				t.Errorf("PollAfter %s: the run took %s, longer than its deadline", pollAfter, took)
			}
			if got := rec.Targets[0].Actions[0]; got.Outcome != "unknown" || !strings.Contains(got.Evidence, "interrupted") {
				t.Errorf("PollAfter %s: outcome %s, evidence %s; want unknown and interrupted", pollAfter, got.Outcome, got.Evidence)
			}
			fixture.must(fixture.ledger.Close())
		})
	}
}

// If the lease expires before a command is retried, the command is not sent again and
// nothing is deleted.
func TestRetryRequiresLease(t *testing.T) {
	fixture := newDeletableFixture(t)
	clockOffset := fixture.shiftableClock()
	plugin := newCommandPlugin(changeReceiver)
	plugin.blocksDeletes = true
	plugin.confirm = func(int) (sdk.Result, error) {
		clockOffset.Store(int64(10 * time.Minute))
		return sdk.Result{State: sdk.Retry, Evidence: "locked"}, nil
	}
	fixture.plugin = plugin
	// Skip the delay before the retry.
	fixture.after = func(time.Duration) <-chan time.Time {
		elapsed := make(chan time.Time)
		close(elapsed)
		return elapsed
	}
	writerSpy := fixture.spyOnWriter()
	removed := 0
	writerSpy.remove = func(context.Context, recovery.SegmentID, bool) { removed++ }
	rec := fixture.run(connect.Apply, "unsaved")
	if got := rec.Targets[0].Actions[0]; len(writerSpy.sent) != 1 || got.Outcome != "failed" || !strings.Contains(got.Evidence, "not sent") {
		t.Errorf("the command was sent %d times, outcome %s, evidence %s; want once and failed", len(writerSpy.sent), got.Outcome, got.Evidence)
	}
	if removed > 0 {
		t.Errorf("%d receivers were deleted, want none", removed)
	}
}

// shiftedClock returns a clock that is offset from the real time.
func shiftedClock(offset time.Duration) func() time.Time {
	return func() time.Time { return time.Now().Add(offset) }
}

// The agent's clock changes after a process has crashed. The crashed process's lease
// lasts until the expiry time stored in the ledger, and the same receivers are deleted
// whatever the agent's clock shows.
func TestClockChangeBetweenRuns(t *testing.T) {
	testrun.Integration(t)
	for name, test := range map[string]struct {
		offset  time.Duration
		expired bool // whether the crashed process's lease has expired
	}{
		"clock set back by two hours":    {-2 * time.Hour, false},
		"clock set back by a day":        {-26 * time.Hour, false},
		"clock unchanged":                {0, false},
		"clock set forward by two hours": {2 * time.Hour, true},
		"clock set forward by a month":   {30 * 24 * time.Hour, true},
		"clock set forward by ten years": {10 * 365 * 24 * time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			fixture := newDeletableFixture(t)
			planOptions := fixture.options(connect.Plan, "unsaved")
			planned, err := Run(t.Context(), planOptions)
			fixture.must(err)
			fixture.leaveCrashedRun()
			before := fixture.receivers()
			fixture.now = shiftedClock(test.offset)
			rec, err := Run(t.Context(), fixture.options(connect.Apply, "unsaved"))
			fixture.must(err)
			if !test.expired {
				if len(rec.Targets) != 0 || len(rec.Run.Skipped) != 1 || !slices.Equal(before, fixture.receivers()) {
					t.Fatalf("the lease is still valid, but the run is %+v and %v of %v remain", rec.Run, fixture.receivers(), before)
				}
				fixture.now = shiftedClock(test.offset + 48*time.Hour) // the lease expires eventually
				rec, err = Run(t.Context(), fixture.options(connect.Apply, "unsaved"))
				fixture.must(err)
			}
			if rec.Run.Outcome != record.Done || !slices.Equal(fixture.receivers(), before[len(planned.Targets[0].Actions):]) {
				t.Errorf("%s: %v are left of %v", rec.Run.Outcome, fixture.receivers(), before)
			}
		})
	}
}

// The agent's clock jumps after the second delete. If it jumps forward, the lease has
// expired and deletion stops. If it jumps back, the age of the guard's snapshot is
// unknown, so the guard takes a new snapshot and deletion continues.
func TestClockJumpsWhileDeleting(t *testing.T) {
	const allPlanned = -1
	for name, test := range map[string]struct {
		offset  time.Duration
		deleted int // number of receivers deleted, or allPlanned
	}{
		"clock jumps forward": {30 * 24 * time.Hour, 2},
		"clock jumps back":    {-2 * time.Hour, allPlanned},
	} {
		t.Run(name, func(t *testing.T) {
			fixture := newDeletableFixture(t)
			fixture.run(connect.Plan, "unsaved")
			before := fixture.receivers()
			offset := fixture.shiftableClock()
			fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
				faulty := newFaultyDialer(d)
				faulty.remove = func(n int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
					response, state, err := next()
					if n == 2 {
						offset.Store(int64(test.offset))
					}
					return response, state, err
				}
				return faulty
			}
			opts := fixture.options(connect.Apply, "unsaved")
			rec, err := Run(t.Context(), opts)
			if err != nil && test.deleted == allPlanned {
				t.Fatal(err)
			}
			deleted := len(before) - len(fixture.receivers())
			switch {
			case test.deleted == allPlanned && (rec.Run.Outcome != record.Done || deleted == 0):
				t.Errorf("outcome %s, %d deleted, actions %s; want all planned deletes", rec.Run.Outcome, deleted, actionOutcomes(rec))
			case test.deleted != allPlanned && deleted != test.deleted:
				t.Errorf("%d deleted, want %d; actions %s", deleted, test.deleted, actionOutcomes(rec))
			case test.deleted != allPlanned && !hasFinding(rec.Targets[0], finding.RunStopped):
				t.Errorf("no RunStopped finding: %v", rec.Targets[0].Findings)
			}
			if _, err := fixture.ledger.Verify(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestRunAfterCrashWarnsOnce(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.leaveCrashedRun()
	fixture.now = shiftedClock(time.Hour)
	for _, want := range []bool{true, false} {
		if result := fixture.run(connect.Apply, "unsaved").Targets[0]; hasFinding(result, finding.PreviousRunUnfinished) != want {
			t.Errorf("want the warning: %t; got %s", want, allMessages(result))
		}
	}
}
