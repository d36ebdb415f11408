package run

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// A run that outlasts the lease duration keeps its leases and completes.
func TestLeaseIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newReadySite(t)
		removed := 0
		s.wrap = func(d connect.Dialer) connect.Dialer {
			w := newFaultyDialer(d)
			w.remove = func(n int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
				removed = n
				answer, state, err := next()
				if n == 2 {
					time.Sleep(5 * DefaultLeaseDuration)
					for _, task := range []string{ApplyTask, "unsaved/receivers"} {
						if _, err := s.ledger.Claim(t.Context(), ledger.Firing{Target: "ORDERS", Task: task, By: "another", For: time.Hour}); err == nil {
							t.Errorf("%s: another agent acquired the lease", task)
						}
					}
				}
				return answer, state, err
			}
			return w
		}
		rec := s.run(connect.Apply, "unsaved")
		if rec.Run.Outcome != Applied || removed < 3 || rec.Targets[0].ReadBack.Deleted != removed {
			t.Errorf("%s, %d deleted: %v", rec.Run.Outcome, removed, rec.Targets[0].Findings)
		}
		s.wrap = nil
		s.must(s.ledger.Close())
	})
}

// Losing the lease interrupts a wait immediately.
func TestLostLeaseEndsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newReadySite(t)
		var frozen atomic.Int64 // how long the process appears to have been suspended
		s.now = func() time.Time { return time.Now().Round(0).Add(time.Duration(frozen.Load())) }
		plugin := newCommandPlugin(changeReceiver)
		plugin.blocksDeletes = true
		plugin.confirm = func(int) (plugins.Result, error) {
			frozen.Store(int64(10 * time.Minute))
			return plugins.Result{State: plugins.Pending, After: time.Hour, Evidence: "not yet"}, nil
		}
		s.plugin = plugin
		before := len(s.receivers())
		order := s.options(connect.Apply, "unsaved")
		order.Now = time.Now
		began := time.Now()
		rec, err := Run(t.Context(), order)
		s.must(err)
		if took := time.Since(began); took > DefaultLeaseDuration {
			t.Errorf("it waited for %s", took)
		}
		if got := rec.Targets[0].Actions[0]; got.Outcome != "unknown" || !strings.Contains(got.Evidence, "interrupted") {
			t.Errorf("%s: %s", got.Outcome, got.Evidence)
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
			s := newReadySite(t)
			plugin := newCommandPlugin(changeReceiver)
			plugin.timeout = plugins.MostWithin
			plugin.confirm = func(int) (plugins.Result, error) {
				return plugins.Result{State: plugins.Pending, After: after, Evidence: "not yet"}, nil
			}
			s.plugin = plugin
			order := s.options(connect.Apply, "unsaved")
			order.Now = time.Now
			const timeout = 10 * time.Minute
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began := time.Now()
			rec, err := Run(ctx, order)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("after %s: %v", after, err)
			}
			if took := time.Since(began); took > timeout+time.Second {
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
func (s *testSite) applierWithLostLease() (*applier, *spyDialer) {
	s.t.Helper()
	h := s.spyOnWriter()
	r := newRunner(s.options(connect.Apply, "conservative"))
	r.Lease, r.Log = DefaultLeaseDuration, slog.New(slog.DiscardHandler)
	var err error
	a := r.newApplier(job{target: s.target})
	a.lease, err = r.AcquireLease(s.t.Context(), ledger.Firing{Target: "ORDERS", Task: ApplyTask})
	s.must(err)
	s.t.Cleanup(a.lease.StopRenewing)
	s.must(a.openWriter(s.t.Context()))
	s.t.Cleanup(func() { s.must(a.closeWriter()) })
	seen, err := a.takeSnapshot(s.t.Context())
	s.must(err)
	a.guard = newDeletionGuard(s.target, nil, seen, time.Now, a.takeSnapshot)
	s.must(a.lease.Release(s.t.Context(), "lost"))
	return a, h
}

// A process can be suspended between an intent and its action, so the lease is checked
// again before a command or an archive.
func TestActionsRequireLease(t *testing.T) {
	s := newReadySite(t)
	a, h := s.applierWithLostLease()
	first := a.guard.snapshot.Inventories[0].Segments[0]
	for name, result := range map[string]plugins.Result{
		"command": a.sendCommand(t.Context(), plugins.Action{ID: "do", Kind: plugins.KindCommand, QueueManager: "ORDERS",
			Command: plugins.Command{Language: mq.CL, QueueManager: "ORDERS", Text: changeReceiver}}),
		"archive": a.archive(t.Context(), plugins.Action{ID: "save", Kind: plugins.KindArchive, QueueManager: "ORDERS",
			Segment: first.ID, Fingerprint: first.Fingerprint, Store: "vault"}),
	} {
		if result.State != plugins.Failed || !strings.Contains(result.Evidence, "not s") || !strings.Contains(result.Evidence, ledger.ErrLeaseLost.Error()) {
			t.Errorf("%s: %s: %s", name, result.State, result.Evidence)
		}
	}
	if len(h.sent) > 0 || len(h.saved) > 0 {
		t.Errorf("%v was sent, %v saved", h.sent, h.saved)
	}
}

func TestRetryRequiresLease(t *testing.T) {
	s := newReadySite(t)
	var frozen time.Duration
	s.now = func() time.Time { return time.Now().Round(0).Add(frozen) }
	plugin := newCommandPlugin(changeReceiver)
	plugin.blocksDeletes = true
	plugin.confirm = func(int) (plugins.Result, error) {
		frozen = 10 * time.Minute
		return plugins.Result{State: plugins.Retry, Evidence: "locked"}, nil
	}
	s.plugin = plugin
	s.after = func(time.Duration) <-chan time.Time {
		expired := make(chan time.Time)
		close(expired)
		return expired
	}
	h := s.spyOnWriter()
	removed := 0
	h.remove = func(context.Context, recovery.SegmentID, bool) { removed++ }
	rec := s.run(connect.Apply, "unsaved")
	if got := rec.Targets[0].Actions[0]; len(h.sent) != 1 || got.Outcome != "failed" || !strings.Contains(got.Evidence, "not sent") {
		t.Errorf("sent %d times, %s: %s", len(h.sent), got.Outcome, got.Evidence)
	}
	if removed > 0 {
		t.Errorf("%d were deleted", removed)
	}
}
