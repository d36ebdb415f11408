package run

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// shiftedClock returns a clock that is offset from the real time.
func shiftedClock(offset time.Duration) func() time.Time {
	return func() time.Time { return time.Now().Add(offset) }
}

// leaveCrashedRun leaves the leases and open intents of a process that crashed.
func (s *testSite) leaveCrashedRun(actions ...plugins.Action) {
	s.t.Helper()
	for _, task := range []string{"unsaved/receivers", ApplyTask} {
		lease, err := s.ledger.Claim(s.t.Context(), ledger.Firing{Target: "ORDERS", Task: task, Policy: "unsaved", Run: "died", By: "a test", For: DefaultLeaseDuration})
		s.must(err)
		if task == ApplyTask && len(actions) > 0 {
			s.must(s.ledger.Intend(s.t.Context(), lease, actions))
		}
	}
}

// After the agent's clock changes, a crashed process's lease lasts until the time in the
// ledger, and retention still depends only on the target.
func TestClockChangeBetweenRuns(t *testing.T) {
	skipSequentialIfShort(t)
	for name, test := range map[string]struct {
		offset  time.Duration
		expired bool // the crashed process's lease
	}{
		"back":                 {-2 * time.Hour, false},
		"back by a day":        {-26 * time.Hour, false},
		"not at all":           {0, false},
		"forward":              {2 * time.Hour, true},
		"forward by a month":   {30 * 24 * time.Hour, true},
		"forward by ten years": {10 * 365 * 24 * time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newReadySite(t)
			want := s.options(connect.Plan, "unsaved")
			planned, err := Run(t.Context(), want)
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
		deleted int // -1 means all
	}{
		"forward": {30 * 24 * time.Hour, 2},
		"back":    {-2 * time.Hour, -1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newReadySite(t)
			s.run(connect.Plan, "unsaved")
			before := s.receivers()
			s.wrap = func(d connect.Dialer) connect.Dialer {
				tampered := newFaultyDialer(d)
				tampered.remove = func(n int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
					answer, state, err := next()
					if n == 2 {
						s.now = shiftedClock(test.offset)
					}
					return answer, state, err
				}
				return tampered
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

// alwaysPendingPlugin is the journal plugin, except that it never confirms a command.
type alwaysPendingPlugin struct{ journalAdapter }

func (alwaysPendingPlugin) Confirm(_ context.Context, action plugins.Action, _ mq.Asker, _ func(string)) (plugins.Result, error) {
	return plugins.Result{Action: action.ID, State: plugins.Pending, Evidence: "nothing is to be seen"}, nil
}

// A crashed run's command is not sent again while it may be running. After its timeout it
// counts as failed; otherwise it could never be sent again.
func TestPendingCommandOfCrashedRun(t *testing.T) {
	s := newReadySite(t)
	s.plugin = alwaysPendingPlugin{journalAdapter{}}
	s.run(connect.Plan, "unsaved")
	s.leaveCrashedRun(plugins.Action{ID: "images", Kind: plugins.KindCommand, QueueManager: "ORDERS", Within: time.Hour, Object: "ORDERS",
		Command: plugins.Command{Language: mq.CL, QueueManager: "ORDERS", Text: recordImages}})
	for _, test := range []struct {
		after time.Duration
		open  string // the state of the open intent, if any
	}{
		{10 * time.Minute, string(plugins.Unknown)},
		{59 * time.Minute, string(plugins.Unknown)},
		{61 * time.Minute, ""},
	} {
		s.now = shiftedClock(test.after)
		_, err := Run(t.Context(), s.options(connect.Apply, "unsaved"))
		s.must(err)
		open, err := s.ledger.OpenIntents(t.Context(), "ORDERS")
		s.must(err)
		var states []string
		for _, o := range open {
			states = append(states, string(o.State))
		}
		if got := strings.Join(states, " "); got != test.open {
			t.Errorf("after %s: %q is open, want %q", test.after, got, test.open)
		}
	}
}
