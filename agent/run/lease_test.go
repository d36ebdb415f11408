package run

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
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
	"github.com/mqhk/mqhk/plugins"
)

// A signal ends a run after the current action.
func TestInterrupted(t *testing.T) {
	s := newDeletableFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.wrapDialer = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.remove = func(n int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			if n == 3 {
				cancel()
			}
			return next()
		}
		return w
	}
	rec, err := Run(ctx, s.options(connect.Apply, "unsaved"))
	if !errors.Is(err, context.Canceled) || rec.Run.Outcome != Interrupted {
		t.Errorf("error %v, outcome %s", err, rec.Run.Outcome)
	}
	if got := actionOutcomes(rec); !strings.HasPrefix(got, "done done done skipped") || strings.HasSuffix(got, "done") {
		t.Errorf("outcomes %s", got)
	}
	saved, err := s.ledger.Run(t.Context(), rec.Run.ID)
	if err != nil || saved.Run.Outcome != Interrupted || actionOutcomes(saved) != actionOutcomes(rec) {
		t.Errorf("recorded: %s, %v", saved.Run.Outcome, err)
	}
	if open, err := s.ledger.OpenIntents(t.Context(), "ORDERS"); err != nil || len(open) > 0 {
		t.Errorf("open intents: %v, %v", open, err)
	}
}

// A run that was suspended until its lease expired deletes nothing more, whether or not
// another agent has taken over.
func TestExpiredLeaseStopsDeletes(t *testing.T) {
	for _, takenOver := range []bool{false, true} {
		s := newDeletableFixture(t)
		var clockOffset time.Duration
		s.now = func() time.Time { return time.Now().Round(0).Add(clockOffset) }
		s.wrapDialer = func(d connect.Dialer) connect.Dialer {
			w := newFaultyDialer(d)
			w.remove = func(n int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
				response, state, err := next()
				if n == 2 {
					clockOffset = 10 * time.Minute
					if takenOver {
						if _, err := s.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.ApplyTask, Holder: "another", TTL: time.Hour}); err != nil {
							t.Error(err)
						}
					}
				}
				return response, state, err
			}
			return w
		}
		before := len(s.receivers())
		rec, err := Run(t.Context(), s.options(connect.Apply, "unsaved"))
		if err != nil {
			t.Fatal(err)
		}
		if left := len(s.receivers()); left != before-2 {
			t.Errorf("taken over %v: %d of %d left, want 2 gone", takenOver, left, before)
		}
		if !hasFinding(rec.Targets[0], finding.RunStopped) && rec.Targets[0].Error == "" {
			t.Errorf("taken over %v: %s, %v", takenOver, rec.Run.Outcome, rec.Targets[0].Findings)
		}
		open, err := s.ledger.OpenIntents(t.Context(), "ORDERS")
		if err != nil || len(open) > 0 != takenOver {
			t.Errorf("taken over %v: open %v, %v", takenOver, open, err)
		}
	}
}

func TestLockedTaskOrTargetIsSkipped(t *testing.T) {
	s := newDeletableFixture(t)
	for _, task := range []string{"unsaved/receivers", operation.ApplyTask} {
		lease, err := s.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: task, Holder: "another", TTL: time.Hour})
		s.must(err)
		before := len(s.receivers())
		rec := s.run(connect.Apply, "unsaved")
		if len(s.receivers()) != before {
			t.Errorf("%s: something was deleted", task)
		}
		if len(rec.Targets) > 0 || len(rec.Run.Skipped) != 1 || rec.Run.Outcome != Skipped || rec.Run.Skipped[0].Until == "" {
			t.Errorf("%s: run %+v", task, rec.Run)
		}
		s.must(lease.Release(t.Context(), "done"))
	}
	opts := s.options(connect.Apply, "unsaved")
	opts.Key = "2026-06-02T02:00"
	if rec, err := Run(t.Context(), opts); err != nil || rec.Run.Outcome != Applied {
		t.Errorf("outcome %s, error %v", rec.Run.Outcome, err)
	}
	opts = s.options(connect.Apply, "unsaved")
	opts.Key = "2026-06-02T02:00"
	if rec, err := Run(t.Context(), opts); err != nil || len(rec.Run.Skipped) != 1 || !rec.Run.Skipped[0].AlreadyRun {
		t.Errorf("a second time: %+v, %v", rec.Run, err)
	}
}

func TestInterruptedScheduledRunCanBeRetried(t *testing.T) {
	s := newDeletableFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.wrapDialer = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.remove = func(_ int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			cancel()
			return next()
		}
		return w
	}
	opts := s.options(connect.Apply, "unsaved")
	opts.Key = "2026-06-02T02:00"
	if _, err := Run(ctx, opts); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	s.wrapDialer = nil
	for _, alreadyRun := range []bool{false, true} {
		opts := s.options(connect.Apply, "unsaved")
		opts.Key = "2026-06-02T02:00"
		rec, err := Run(t.Context(), opts)
		if err != nil || len(rec.Run.Skipped) > 0 != alreadyRun || !alreadyRun && (rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted == 0) {
			t.Errorf("run %+v, error %v", rec.Run, err)
		}
	}
}

func TestSkippedScheduledRunCanBeRetried(t *testing.T) {
	s := newDeletableFixture(t)
	runScheduled := func() record.Record {
		opts := s.options(connect.Apply, "unsaved")
		opts.Key = "2026-06-02T02:00"
		rec, err := Run(t.Context(), opts)
		s.must(err)
		return rec
	}
	lease, err := s.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.ApplyTask, Holder: "another", TTL: time.Hour})
	s.must(err)
	if rec := runScheduled(); len(rec.Run.Skipped) != 1 || rec.Run.Skipped[0].AlreadyRun {
		t.Fatalf("run %+v", rec.Run)
	}
	s.must(lease.Release(t.Context(), "done"))
	if rec := runScheduled(); rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("run %+v", rec.Run)
	}
	if rec := runScheduled(); len(rec.Run.Skipped) != 1 || !rec.Run.Skipped[0].AlreadyRun {
		t.Errorf("run %+v", rec.Run)
	}
}

// A run that outlasts the lease duration keeps its leases and completes.
func TestLeaseIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDeletableFixture(t)
		removed := 0
		s.wrapDialer = func(d connect.Dialer) connect.Dialer {
			w := newFaultyDialer(d)
			w.remove = func(n int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
				removed = n
				response, state, err := next()
				if n == 2 {
					time.Sleep(5 * operation.DefaultLeaseDuration)
					for _, task := range []string{operation.ApplyTask, "unsaved/receivers"} {
						if _, err := s.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: task, Holder: "another", TTL: time.Hour}); err == nil {
							t.Errorf("%s: another agent acquired the lease", task)
						}
					}
				}
				return response, state, err
			}
			return w
		}
		rec := s.run(connect.Apply, "unsaved")
		if rec.Run.Outcome != Applied || removed < 3 || rec.Targets[0].ReadBack.Deleted != removed {
			t.Errorf("%s, %d deleted: %v", rec.Run.Outcome, removed, rec.Targets[0].Findings)
		}
		s.wrapDialer = nil
		s.must(s.ledger.Close())
	})
}

// Losing the lease interrupts a wait immediately.
func TestLostLeaseEndsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDeletableFixture(t)
		var suspended atomic.Int64 // how long the process appears to have been suspended
		s.now = func() time.Time { return time.Now().Round(0).Add(time.Duration(suspended.Load())) }
		plugin := newCommandPlugin(changeReceiver)
		plugin.blocksDeletes = true
		plugin.confirm = func(int) (plugins.Result, error) {
			suspended.Store(int64(10 * time.Minute))
			return plugins.Result{State: plugins.Pending, PollAfter: time.Hour, Evidence: "not yet"}, nil
		}
		s.plugin = plugin
		before := len(s.receivers())
		opts := s.options(connect.Apply, "unsaved")
		opts.Now = time.Now
		start := time.Now()
		rec, err := Run(t.Context(), opts)
		s.must(err)
		if took := time.Since(start); took > operation.DefaultLeaseDuration {
			t.Errorf("it waited for %s", took)
		}
		if got := rec.Targets[0].Actions[0]; got.Outcome != "unknown" || !strings.Contains(got.Evidence, "interrupted") {
			t.Errorf("outcome %s, evidence %s", got.Outcome, got.Evidence)
		}
		if left := len(s.receivers()); left != before+1 {
			t.Errorf("%d of %d left, want one more", left, before)
		}
		s.must(s.ledger.Close())
	})
}

// A plugin that keeps answering "pending" cannot delay a run beyond its deadline,
// whatever retry delay it asks for.
func TestDeadlineEndsPendingCommand(t *testing.T) {
	for _, after := range []time.Duration{-time.Hour, 0, 5 * time.Second, 1000 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			s := newDeletableFixture(t)
			plugin := newCommandPlugin(changeReceiver)
			plugin.timeout = plugins.MaxTimeout
			plugin.confirm = func(int) (plugins.Result, error) {
				return plugins.Result{State: plugins.Pending, PollAfter: after, Evidence: "not yet"}, nil
			}
			s.plugin = plugin
			opts := s.options(connect.Apply, "unsaved")
			opts.Now = time.Now
			const timeout = 10 * time.Minute
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			start := time.Now()
			rec, err := Run(ctx, opts)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("after %s: %v", after, err)
			}
			if took := time.Since(start); took > timeout+time.Second {
				t.Errorf("after %s: it waited for %s", after, took)
			}
			if got := rec.Targets[0].Actions[0]; got.Outcome != "unknown" || !strings.Contains(got.Evidence, "interrupted") {
				t.Errorf("after %s: %s: %s", after, got.Outcome, got.Evidence)
			}
			s.must(s.ledger.Close())
		})
	}
}

// applierWithLostLease returns an applier that has just lost its lease.
func (s *journalFixture) applierWithLostLease() (*applier, *spyDialer) {
	s.t.Helper()
	writerSpy := s.spyOnWriter()
	r := newRunner(s.options(connect.Apply, "conservative"))
	r.Lease, r.Log = operation.DefaultLeaseDuration, slog.New(slog.DiscardHandler)
	var err error
	a := r.newApplier(job{target: s.target})
	a.lease, err = r.Env().AcquireLease(s.t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.ApplyTask})
	s.must(err)
	s.t.Cleanup(a.lease.StopRenewing)
	s.must(a.openWriter(s.t.Context()))
	s.t.Cleanup(func() { s.must(a.closeWriter()) })
	snap, err := a.takeSnapshot(s.t.Context())
	s.must(err)
	a.guard = newDeletionGuard(s.target, nil, snap, time.Now, a.takeSnapshot)
	s.must(a.lease.Release(s.t.Context(), "lost"))
	return a, writerSpy
}

// A process can be suspended between an intent and its action, so the lease is checked
// again before a command or an archive.
func TestActionsRequireLease(t *testing.T) {
	s := newDeletableFixture(t)
	a, writerSpy := s.applierWithLostLease()
	first := a.guard.snapshot.Inventories[0].Segments[0]
	for name, result := range map[string]plugins.Result{
		"command": a.sendCommand(t.Context(), plugins.Action{ID: "do", Kind: plugins.KindCommand, QueueManager: "ORDERS",
			Command: plugins.Command{Language: mq.CL, QueueManager: "ORDERS", Text: changeReceiver}}),
		"archive": a.archive(t.Context(), plugins.Action{ID: "save", Kind: plugins.KindArchive, QueueManager: "ORDERS",
			Segment: first.ID, Fingerprint: first.Fingerprint, Store: "vault"}),
	} {
		if result.State != plugins.Failed || !strings.Contains(result.Evidence, "not s") || !strings.Contains(result.Evidence, ledger.ErrLeaseLost.Error()) {
			t.Errorf("%s: state %s, evidence %s", name, result.State, result.Evidence)
		}
	}
	if len(writerSpy.sent) > 0 || len(writerSpy.saved) > 0 {
		t.Errorf("%v was sent, %v saved", writerSpy.sent, writerSpy.saved)
	}
}

func TestRetryRequiresLease(t *testing.T) {
	s := newDeletableFixture(t)
	var suspended time.Duration
	s.now = func() time.Time { return time.Now().Round(0).Add(suspended) }
	plugin := newCommandPlugin(changeReceiver)
	plugin.blocksDeletes = true
	plugin.confirm = func(int) (plugins.Result, error) {
		suspended = 10 * time.Minute
		return plugins.Result{State: plugins.Retry, Evidence: "locked"}, nil
	}
	s.plugin = plugin
	s.after = func(time.Duration) <-chan time.Time {
		expired := make(chan time.Time)
		close(expired)
		return expired
	}
	writerSpy := s.spyOnWriter()
	removed := 0
	writerSpy.remove = func(context.Context, recovery.SegmentID, bool) { removed++ }
	rec := s.run(connect.Apply, "unsaved")
	if got := rec.Targets[0].Actions[0]; len(writerSpy.sent) != 1 || got.Outcome != "failed" || !strings.Contains(got.Evidence, "not sent") {
		t.Errorf("sent %d times, %s: %s", len(writerSpy.sent), got.Outcome, got.Evidence)
	}
	if removed > 0 {
		t.Errorf("%d were deleted", removed)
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
	skipSequentialIfShort(t)
	for name, test := range map[string]struct {
		offset  time.Duration
		expired bool // whether the crashed process's lease has expired
	}{
		"back":                 {-2 * time.Hour, false},
		"back by a day":        {-26 * time.Hour, false},
		"unchanged":            {0, false},
		"forward":              {2 * time.Hour, true},
		"forward by a month":   {30 * 24 * time.Hour, true},
		"forward by ten years": {10 * 365 * 24 * time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newDeletableFixture(t)
			planOptions := s.options(connect.Plan, "unsaved")
			planned, err := Run(t.Context(), planOptions)
			s.must(err)
			s.leaveCrashedRun()
			before := s.receivers()
			s.now = shiftedClock(test.offset)
			rec, err := Run(t.Context(), s.options(connect.Apply, "unsaved"))
			s.must(err)
			if !test.expired {
				if len(rec.Targets) != 0 || len(rec.Run.Skipped) != 1 || !slices.Equal(before, s.receivers()) {
					t.Fatalf("the lease is still valid, but the run is %+v and %v of %v remain", rec.Run, s.receivers(), before)
				}
				s.now = shiftedClock(test.offset + 48*time.Hour) // the lease expires eventually
				rec, err = Run(t.Context(), s.options(connect.Apply, "unsaved"))
				s.must(err)
			}
			if rec.Run.Outcome != Applied || !slices.Equal(s.receivers(), before[len(planned.Targets[0].Actions):]) {
				t.Errorf("%s: %v are left of %v", rec.Run.Outcome, s.receivers(), before)
			}
		})
	}
}

// If the clock jumps forward, the lease has expired and deletion stops. If it jumps back,
// the snapshot's age is unknown and a new one is taken.
func TestClockJumpsWhileDeleting(t *testing.T) {
	for name, test := range map[string]struct {
		offset  time.Duration
		deleted int // number of receivers deleted; -1 means all that were planned
	}{
		"forward": {30 * 24 * time.Hour, 2},
		"back":    {-2 * time.Hour, -1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newDeletableFixture(t)
			s.run(connect.Plan, "unsaved")
			before := s.receivers()
			s.wrapDialer = func(d connect.Dialer) connect.Dialer {
				faulty := newFaultyDialer(d)
				faulty.remove = func(n int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
					response, state, err := next()
					if n == 2 {
						s.now = shiftedClock(test.offset)
					}
					return response, state, err
				}
				return faulty
			}
			opts := s.options(connect.Apply, "unsaved")
			opts.Now = func() time.Time { return s.now() }
			rec, err := Run(t.Context(), opts)
			if err != nil && test.deleted < 0 {
				t.Fatal(err)
			}
			gone := len(before) - len(s.receivers())
			switch {
			case test.deleted < 0 && (rec.Run.Outcome != Applied || gone == 0):
				t.Errorf("%s, %d are gone: %s", rec.Run.Outcome, gone, actionOutcomes(rec))
			case test.deleted >= 0 && gone != test.deleted:
				t.Errorf("%d are gone: %s", gone, actionOutcomes(rec))
			case test.deleted >= 0 && !hasFinding(rec.Targets[0], finding.RunStopped):
				t.Errorf("no RunStopped finding: %v", rec.Targets[0].Findings)
			}
			if _, err := s.ledger.Verify(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}
