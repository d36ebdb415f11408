package run

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/plugins"
)

// Whatever the plan's dependencies, segments are deleted oldest first and never after a
// failure.
func TestDeleteOrderIsEnforced(t *testing.T) {
	dropDependencies := func(plan *plugins.Plan) {
		for i := range plan.Actions {
			plan.Actions[i].DependsOn = nil
		}
	}
	t.Run("second delete fails", func(t *testing.T) {
		s := newDeletableFixture(t)
		s.plugin = hostilePlugin{corrupt: func(_ context.Context, p *plugins.Plan, _ mq.Querier) { dropDependencies(p) }}
		s.wrapDialer = func(d connect.Dialer) connect.Dialer {
			w := newFaultyDialer(d)
			w.remove = func(n int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
				if n == 2 {
					return mq.Response{}, plugins.Failed, errors.New("CPF705E")
				}
				return next()
			}
			return w
		}
		before := len(s.receivers())
		if got := actionOutcomes(s.run(connect.Apply, "unsaved")); !strings.HasPrefix(got, "done failed skipped") || strings.Count(got, "done") != 1 || len(s.receivers()) != before-1 {
			t.Error(got)
		}
	})
	for name, corrupt := range map[string]func(p *plugins.Plan){
		"newest first":                         func(p *plugins.Plan) { dropDependencies(p); slices.Reverse(p.Actions) },
		"plan skips a receiver":                func(p *plugins.Plan) { dropDependencies(p); p.Actions = slices.Delete(p.Actions, 1, 2) },
		"plan deletes only the third receiver": func(p *plugins.Plan) { dropDependencies(p); p.Actions = p.Actions[2:3] },
	} {
		t.Run(name, func(t *testing.T) {
			s := newDeletableFixture(t)
			s.plugin = hostilePlugin{corrupt: func(_ context.Context, p *plugins.Plan, _ mq.Querier) { corrupt(p) }}
			before := len(s.receivers())
			if rec := s.run(connect.Apply, "unsaved"); !hasFinding(rec.Targets[0], finding.GuardRefused) || len(s.receivers()) != before {
				t.Errorf("want a refusal by the guard and no deletion; findings %v", rec.Targets[0].Findings)
			}
		})
	}
}

// noSuchJournal is a command that the system refuses.
const noSuchJournal = "CHGJRN JRN(QMORDERS/NOSUCH) JRNRCV(*GEN)"

// countDeletes returns a delete hook that counts the deletes and calls do at the nth.
func countDeletes(n int, count *int, do func()) func(context.Context, recovery.SegmentID, bool) {
	return func(context.Context, recovery.SegmentID, bool) {
		if *count++; *count == n {
			do()
		}
	}
}

// Deletes are recorded only once they are durable, because a power failure could undo
// them.
func TestDeletesAreSyncedBeforeRecording(t *testing.T) {
	broken := errors.New("the disk is full")
	for _, syncErr := range []error{nil, broken} {
		s := newDeletableFixture(t)
		writerSpy := s.spyOnWriter()
		syncs, openAtSync, removed := 0, 0, 0
		writerSpy.sync = func(next func() error) error {
			syncs++
			openAtSync = s.countOpenActions()
			return errors.Join(next(), syncErr)
		}
		writerSpy.remove = countDeletes(1, &removed, func() {})
		rec := s.run(connect.Apply, "unsaved")
		target := rec.Targets[0]
		if removed == 0 || syncs != 1 || openAtSync != removed {
			t.Errorf("%d syncs, with %d of %d deletes still open in the ledger", syncs, openAtSync, removed)
		}
		switch open := s.countOpenActions(); {
		case syncErr == nil && (open != 0 || rec.Run.Outcome != Applied):
			t.Errorf("%d open actions, outcome %s", open, rec.Run.Outcome)
		case syncErr != nil && (open != removed || !strings.Contains(target.Error, broken.Error()) || rec.Run.Outcome != Failed):
			t.Errorf("%d of %d deletes open, outcome %s, error %q", open, removed, rec.Run.Outcome, target.Error)
		}
		s.wrapDialer = nil
		if next := s.run(connect.Apply, "unsaved"); next.Run.Outcome != Applied || s.countOpenActions() != 0 {
			t.Errorf("the next run: %s, %d open", next.Run.Outcome, s.countOpenActions())
		}
	}
}

// reorderingPlugin is a commandPlugin that rearranges its actions.
type reorderingPlugin struct {
	commandPlugin
	arrange func(command plugins.Action, deletes []plugins.Action) []plugins.Action
}

func (p reorderingPlugin) Plan(ctx context.Context, request plugins.Request, querier mq.Querier, progress func(string)) (plugins.Plan, error) {
	plan, err := p.commandPlugin.Plan(ctx, request, querier, progress)
	if err == nil {
		plan.Actions = p.arrange(plan.Actions[0], plan.Actions[2:])
	}
	return plan, err
}

// A delete waits for its dependencies, even while independent deletes run.
func TestDeleteWaitsForDependencies(t *testing.T) {
	for _, test := range []struct {
		// want is the outcomes of the first delete, the command and the remaining
		// deletes.
		command, want string
	}{
		{noSuchJournal, "done failed skipped"},
		{changeReceiver, "done done done"},
	} {
		s := newDeletableFixture(t)
		s.plugin = reorderingPlugin{newCommandPlugin(test.command), func(command plugins.Action, deletes []plugins.Action) []plugins.Action {
			command.DependsOn = []string{deletes[0].ID}
			for i := range deletes[1:] {
				deletes[i+1].DependsOn = []string{command.ID}
			}
			return slices.Concat(deletes[:1], []plugins.Action{command}, deletes[1:])
		}}
		before := len(s.receivers())
		writerSpy := s.spyOnWriter()
		sent := -1
		removed := 0
		writerSpy.remove = func(context.Context, recovery.SegmentID, bool) {
			if removed++; removed == 2 {
				sent = len(writerSpy.sent)
			}
		}
		rec := s.run(connect.Apply, "unsaved")
		got := actionOutcomes(rec)
		deletes := len(rec.Targets[0].Actions) - 1
		last := test.want[strings.LastIndex(test.want, " ")+1:]
		if !strings.HasPrefix(got, test.want) || strings.Count(got, last) < deletes-1 {
			t.Errorf("%s, want %s and no other: %s", got, test.want, rec.Targets[0].Actions[1].Evidence)
		}
		switch left := len(s.receivers()); last {
		case "skipped":
			if left != before-1 {
				t.Errorf("%d of %d left", left, before)
			}
		default:
			if left != before-deletes+1 || sent != 1 {
				t.Errorf("%d of %d left, %d commands before the second delete", left, before, sent)
			}
		}
	}
}

// The timeout of a delete is at most the time left on the lease.
func TestDeleteTimeoutIsLimitedByLease(t *testing.T) {
	for lease, limit := range map[time.Duration]time.Duration{40 * time.Second: 40 * time.Second, time.Hour: deleteTimeout} {
		s := newDeletableFixture(t)
		writerSpy := s.spyOnWriter()
		removed := 0
		writerSpy.remove = func(ctx context.Context, _ recovery.SegmentID, _ bool) {
			removed++
			if until, ok := ctx.Deadline(); !ok || time.Until(until) > limit {
				t.Errorf("with a lease of %s, the delete timeout is %s (has a deadline: %v)", lease, time.Until(until), ok)
			}
		}
		opts := s.options(connect.Apply, "unsaved")
		opts.Lease = lease
		if rec, err := Run(t.Context(), opts); err != nil || rec.Run.Outcome != Applied || removed == 0 {
			t.Errorf("outcome %s, error %v", rec.Run.Outcome, err)
		}
	}
}

// Deletes are announced in the ledger in batches of ledger.MaxBatch, with one intent per
// batch. After every four batches they are synced to disk and their results are recorded.
func TestDeletesAreBatched(t *testing.T) {
	s := newJournalFixture(t, 1)
	s.withOpenEstate(func(e *sim.Estate) {
		job := e.NewJob()
		for range deletesPerSync + 20 {
			_, err := e.CLDeferred(t.Context(), "ORDERS", job, changeReceiver)
			s.must(err)
		}
	})
	s.runCommands(recordImages)
	s.run(connect.Plan, "unsaved")
	writerSpy := s.spyOnWriter()
	removed := 0
	var openAtBatchStart, deletesAtSync []int
	writerSpy.remove = func(context.Context, recovery.SegmentID, bool) {
		if removed++; removed%ledger.MaxBatch == 1 {
			openAtBatchStart = append(openAtBatchStart, s.countOpenActions())
		}
	}
	writerSpy.sync = func(next func() error) error {
		deletesAtSync = append(deletesAtSync, removed)
		return next()
	}
	rec := s.run(connect.Apply, "unsaved")
	if removed <= deletesPerSync || removed >= deletesPerSync+ledger.MaxBatch || rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted != removed {
		t.Fatalf("%d deleted, %s: %+v", removed, rec.Run.Outcome, rec.Targets[0].ReadBack)
	}
	batch := ledger.MaxBatch
	if want := []int{batch, 2 * batch, 3 * batch, 4 * batch, removed - 4*batch}; !slices.Equal(openAtBatchStart, want) {
		t.Errorf("open actions at the start of each batch: %v, want %v", openAtBatchStart, want)
	}
	if want := []int{4 * batch, removed}; !slices.Equal(deletesAtSync, want) {
		t.Errorf("deletes at each sync: %v, want %v", deletesAtSync, want)
	}
}

// If the system does not confirm a delete, the agent lists the receivers to find out
// whether it happened. It attempts no further delete after one that did not succeed.
func TestUnconfirmedDeleteIsCheckedByListing(t *testing.T) {
	skipSequentialIfShort(t)
	timeout := func(ended bool) error {
		return &connect.TimeoutError{After: time.Minute, JobEnded: ended, Err: errors.New("CPA7025")}
	}
	listFails := false
	tests := []struct {
		name, secondOutcome, evidence string
		remove                        func(next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error)
	}{
		{"receiver still exists, job ended", "failed", "still exists", func(func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			return mq.Response{}, plugins.Unknown, timeout(true)
		}},
		{"receiver still exists, job may be running", "unknown", "may still be running", func(func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			return mq.Response{}, plugins.Unknown, timeout(false)
		}},
		{"timeout, but receiver is gone", "done", "it is gone", func(next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			_, _, _ = next()
			return mq.Response{}, plugins.Unknown, timeout(false)
		}},
		{"refused, but receiver is gone", "done", "it is gone", func(next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			_, _, _ = next()
			return mq.Response{Body: []byte("CPF705E")}, plugins.Failed, errors.New("CPF705E")
		}},
		{"refused", "failed", "CPF705E", func(func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			return mq.Response{Body: []byte("CPF705E")}, plugins.Failed, errors.New("CPF705E")
		}},
		{"receivers cannot be listed", "unknown", "is incomplete", func(func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			listFails = true
			return mq.Response{}, plugins.Unknown, timeout(true)
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newDeletableFixture(t)
			before := s.receivers()
			listFails = false
			s.wrapDialer = func(d connect.Dialer) connect.Dialer {
				w := newFaultyDialer(d)
				w.beforeQuery = func(_ int, q mq.Query) error {
					if listFails && q.Language == mq.SQL {
						return &mq.TimeoutError{Query: q, After: time.Minute}
					}
					return nil
				}
				w.remove = func(n int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
					if n == 2 {
						return test.remove(next)
					}
					return next()
				}
				return w
			}
			rec := s.run(connect.Apply, "unsaved")
			target := rec.Targets[0]
			got := strings.Fields(actionOutcomes(rec))
			rest := "skipped"
			if test.secondOutcome == "done" {
				rest = "done"
			}
			for i, outcome := range got {
				want := map[int]string{0: "done", 1: test.secondOutcome}[i]
				if want == "" {
					want = rest
				}
				if outcome != want {
					t.Errorf("action %d is %s, want %s: %s", i+1, outcome, want, target.Actions[i].Evidence)
				}
			}
			if !strings.Contains(target.Actions[1].Evidence, test.evidence) {
				t.Errorf("evidence %q does not contain %q", target.Actions[1].Evidence, test.evidence)
			}
			if rest == "skipped" && rec.Run.Outcome != Partial {
				t.Errorf("outcome %s", rec.Run.Outcome)
			}
			listFails = false
			gone := 1
			if test.secondOutcome == "done" {
				gone = len(got)
			}
			if left := s.receivers(); len(left) != len(before)-gone {
				t.Errorf("%d of %d left, want %d gone", len(left), len(before), gone)
			}
			open, err := s.ledger.OpenIntents(t.Context(), "ORDERS")
			if err != nil || len(open) > 0 != (test.secondOutcome == "unknown") {
				t.Errorf("open intents: %v, %v", open, err)
			}
			// The next run reconciles the open intents and deletes the rest.
			s.wrapDialer = nil
			if next := s.run(connect.Apply, "unsaved"); next.Run.Outcome != Applied {
				t.Errorf("the next run: %s, %v", next.Run.Outcome, next.Targets[0].Findings)
			}
			if open, err := s.ledger.OpenIntents(t.Context(), "ORDERS"); err != nil || len(open) > 0 {
				t.Errorf("still open: %v, %v", open, err)
			}
		})
	}
}

func TestDeletesStopWhenQueueManagerEnds(t *testing.T) {
	s := newDeletableFixture(t)
	var clockOffset time.Duration
	s.now = func() time.Time { return time.Now().Round(0).Add(clockOffset) }
	s.wrapDialer = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		ending := false
		w.beforeQuery = func(_ int, q mq.Query) error {
			if ending && q.Language == mq.MQSC && strings.Contains(q.Text, "QMSTATUS") {
				return &mq.QueryError{Query: q, Body: []byte("AMQ8146: queue manager not available")}
			}
			return nil
		}
		w.remove = func(n int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			if n == 2 {
				ending, clockOffset = true, maxSnapshotAge
			}
			return next()
		}
		return w
	}
	before := len(s.receivers())
	rec := s.run(connect.Apply, "unsaved")
	if left := len(s.receivers()); left != before-2 {
		t.Errorf("%d of %d left, want 2 gone", left, before)
	}
	if !hasFinding(rec.Targets[0], finding.GuardRefused) || rec.Run.Outcome != Partial {
		t.Errorf("outcome %s, findings %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

func TestDeletesStopWhenQueueManagerRestarts(t *testing.T) {
	s := newDeletableFixture(t)
	var clockOffset time.Duration
	s.now = func() time.Time { return time.Now().Round(0).Add(clockOffset) }
	s.wrapDialer = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.editResponse = func(q mq.Query, a mq.Response) mq.Response {
			if clockOffset > 0 && q.Language == mq.MQSC {
				a.Body = []byte(regexp.MustCompile(`STARTTI\([^)]*\)`).ReplaceAllString(string(a.Body), "STARTTI(23.59.58)"))
			}
			return a
		}
		w.remove = func(n int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			if n == 2 {
				clockOffset = maxSnapshotAge
			}
			return next()
		}
		return w
	}
	before := len(s.receivers())
	rec := s.run(connect.Apply, "unsaved")
	if f := rec.Targets[0].Findings[0]; f.Code != finding.RunStopped || !strings.Contains(f.Text, "was restarted") || len(s.receivers()) != before-2 {
		t.Errorf("first finding %v, %d of %d receivers left", f, len(s.receivers()), before)
	}
}
