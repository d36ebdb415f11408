package run

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// A signal ends a run after the current action.
func TestInterrupted(t *testing.T) {
	s := newReadySite(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.wrap = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.remove = func(n int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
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
		t.Errorf("open: %v, %v", open, err)
	}
}

// A run that was suspended until its lease expired deletes nothing more, whether or not
// another agent has taken over.
func TestExpiredLeaseStopsDeletes(t *testing.T) {
	for _, taken := range []bool{false, true} {
		s := newReadySite(t)
		var shift time.Duration
		s.now = func() time.Time { return time.Now().Round(0).Add(shift) }
		s.wrap = func(d connect.Dialer) connect.Dialer {
			w := newFaultyDialer(d)
			w.remove = func(n int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
				answer, state, err := next()
				if n == 2 {
					shift = 10 * time.Minute
					if taken {
						if _, err := s.ledger.Claim(t.Context(), ledger.Firing{Target: "ORDERS", Task: ApplyTask, By: "another", For: time.Hour}); err != nil {
							t.Error(err)
						}
					}
				}
				return answer, state, err
			}
			return w
		}
		before := len(s.receivers())
		rec, err := Run(t.Context(), s.options(connect.Apply, "unsaved"))
		if err != nil {
			t.Fatal(err)
		}
		if left := len(s.receivers()); left != before-2 {
			t.Errorf("taken over %v: %d of %d left, want 2 gone", taken, left, before)
		}
		if !hasFinding(rec.Targets[0], finding.RunStopped) && rec.Targets[0].Error == "" {
			t.Errorf("taken over %v: %s, %v", taken, rec.Run.Outcome, rec.Targets[0].Findings)
		}
		open, err := s.ledger.OpenIntents(t.Context(), "ORDERS")
		if err != nil || len(open) > 0 != taken {
			t.Errorf("taken over %v: open %v, %v", taken, open, err)
		}
	}
}

func TestLockedTaskOrTargetIsSkipped(t *testing.T) {
	s := newReadySite(t)
	for _, task := range []string{"unsaved/receivers", ApplyTask} {
		lease, err := s.ledger.Claim(t.Context(), ledger.Firing{Target: "ORDERS", Task: task, By: "another", For: time.Hour})
		s.must(err)
		before := len(s.receivers())
		rec := s.run(connect.Apply, "unsaved")
		if len(s.receivers()) != before {
			t.Errorf("%s: something was deleted", task)
		}
		if len(rec.Targets) > 0 || len(rec.Run.Skipped) != 1 || rec.Run.Outcome != LeftAlone || rec.Run.Skipped[0].Until == "" {
			t.Errorf("%s: %+v", task, rec.Run)
		}
		s.must(lease.Release(t.Context(), "done"))
	}
	opts := s.options(connect.Apply, "unsaved")
	opts.Key = "2026-06-02T02:00"
	if rec, err := Run(t.Context(), opts); err != nil || rec.Run.Outcome != Applied {
		t.Errorf("%s, %v", rec.Run.Outcome, err)
	}
	opts = s.options(connect.Apply, "unsaved")
	opts.Key = "2026-06-02T02:00"
	if rec, err := Run(t.Context(), opts); err != nil || len(rec.Run.Skipped) != 1 || !rec.Run.Skipped[0].Fired {
		t.Errorf("a second time: %+v, %v", rec.Run, err)
	}
}

func TestInterruptedScheduledRunCanBeRetried(t *testing.T) {
	s := newReadySite(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.wrap = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.remove = func(_ int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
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
	s.wrap = nil
	for _, fired := range []bool{false, true} {
		opts := s.options(connect.Apply, "unsaved")
		opts.Key = "2026-06-02T02:00"
		rec, err := Run(t.Context(), opts)
		if err != nil || len(rec.Run.Skipped) > 0 != fired || !fired && (rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted == 0) {
			t.Errorf("%+v, %v", rec.Run, err)
		}
	}
}

func TestSkippedScheduledRunCanBeRetried(t *testing.T) {
	s := newReadySite(t)
	runScheduled := func() record.Record {
		opts := s.options(connect.Apply, "unsaved")
		opts.Key = "2026-06-02T02:00"
		rec, err := Run(t.Context(), opts)
		s.must(err)
		return rec
	}
	lease, err := s.ledger.Claim(t.Context(), ledger.Firing{Target: "ORDERS", Task: ApplyTask, By: "another", For: time.Hour})
	s.must(err)
	if rec := runScheduled(); len(rec.Run.Skipped) != 1 || rec.Run.Skipped[0].Fired {
		t.Fatalf("%+v", rec.Run)
	}
	s.must(lease.Release(t.Context(), "done"))
	if rec := runScheduled(); rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("%+v", rec.Run)
	}
	if rec := runScheduled(); len(rec.Run.Skipped) != 1 || !rec.Run.Skipped[0].Fired {
		t.Errorf("%+v", rec.Run)
	}
}
