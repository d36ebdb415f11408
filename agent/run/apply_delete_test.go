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
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Whatever dependencies a plan declares, segments are deleted oldest first and without
// gaps, and no delete follows a failed one.
func TestDeleteOrderIsEnforced(t *testing.T) {
	dropDependencies := func(plan *sdk.Plan) {
		for i := range plan.Actions {
			plan.Actions[i].DependsOn = nil
		}
	}
	t.Run("second delete fails", func(t *testing.T) {
		fixture := newDeletableFixture(t)
		fixture.plugin = hostilePlugin{corrupt: func(_ context.Context, p *sdk.Plan, _ mq.Querier) { dropDependencies(p) }}
		fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
			faulty := newFaultyDialer(d)
			faulty.remove = func(n int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
				if n == 2 {
					return mq.Response{}, sdk.Failed, errors.New("CPF705E")
				}
				return next()
			}
			return faulty
		}
		before := len(fixture.receivers())
		if got := actionOutcomes(fixture.run(connect.Apply, "unsaved")); !strings.HasPrefix(got, "done failed skipped") || strings.Count(got, "done") != 1 || len(fixture.receivers()) != before-1 {
			t.Errorf("outcomes %s, want one delete done, one failed and the rest skipped", got)
		}
	})
	for name, corrupt := range map[string]func(p *sdk.Plan){
		"plan deletes newest first":            func(p *sdk.Plan) { dropDependencies(p); slices.Reverse(p.Actions) },
		"plan skips a receiver":                func(p *sdk.Plan) { dropDependencies(p); p.Actions = slices.Delete(p.Actions, 1, 2) },
		"plan deletes only the third receiver": func(p *sdk.Plan) { dropDependencies(p); p.Actions = p.Actions[2:3] },
	} {
		t.Run(name, func(t *testing.T) {
			fixture := newDeletableFixture(t)
			fixture.plugin = hostilePlugin{corrupt: func(_ context.Context, p *sdk.Plan, _ mq.Querier) { corrupt(p) }}
			before := len(fixture.receivers())
			if rec := fixture.run(connect.Apply, "unsaved"); !hasFinding(rec.Targets[0], finding.GuardRefused) || len(fixture.receivers()) != before {
				t.Errorf("want a refusal by the guard and no deletion; findings %v", rec.Targets[0].Findings)
			}
		})
	}
}

// noSuchJournal is a command that the system refuses.
const noSuchJournal = "CHGJRN JRN(QMORDERS/NOSUCH) JRNRCV(*GEN)"

// Deletes are recorded only once they are durable, because a power failure could undo
// them.
func TestDeletesAreSyncedBeforeRecording(t *testing.T) {
	broken := errors.New("the disk is full")
	for _, syncErr := range []error{nil, broken} {
		fixture := newDeletableFixture(t)
		writerSpy := fixture.spyOnWriter()
		syncs, openIntentsAtSync, removed := 0, 0, 0
		writerSpy.sync = func(next func() error) error {
			syncs++
			openIntentsAtSync = fixture.countOpenIntents()
			return errors.Join(next(), syncErr)
		}
		writerSpy.remove = func(context.Context, recovery.SegmentID, bool) { removed++ }
		rec := fixture.run(connect.Apply, "unsaved")
		target := rec.Targets[0]
		if removed == 0 || syncs != 1 || openIntentsAtSync != removed {
			t.Errorf("%d syncs, with %d of %d deletes still open in the ledger", syncs, openIntentsAtSync, removed)
		}
		switch open := fixture.countOpenIntents(); {
		case syncErr == nil && (open != 0 || rec.Run.Outcome != record.Done):
			t.Errorf("%d open intents, outcome %s", open, rec.Run.Outcome)
		case syncErr != nil && (open != removed || !strings.Contains(target.Error, broken.Error()) || rec.Run.Outcome != record.Failed):
			t.Errorf("%d of %d deletes open, outcome %s, error %q", open, removed, rec.Run.Outcome, target.Error)
		}
		fixture.wrapDialer = nil
		if next := fixture.run(connect.Apply, "unsaved"); next.Run.Outcome != record.Done || fixture.countOpenIntents() != 0 {
			t.Errorf("the next run: %s, %d open", next.Run.Outcome, fixture.countOpenIntents())
		}
	}
}

// reorderingPlugin rearranges the plan of a commandPlugin. That plan consists of a
// command, an alert and then the deletes. The function arrange gets the command and the
// deletes and returns the new list of actions; the alert is dropped.
type reorderingPlugin struct {
	commandPlugin
	arrange func(command sdk.Action, deletes []sdk.Action) []sdk.Action
}

func (p reorderingPlugin) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	plan, err := p.commandPlugin.PlanRanges(ctx, request, querier, progress)
	if err == nil && request.Round == 1 { // a later plan only checks the outcome of the command
		plan.Actions = p.arrange(plan.Actions[0], plan.Actions[2:])
	}
	return plan, err
}

// A delete waits for its dependencies, even while independent deletes run.
func TestDeleteWaitsForDependencies(t *testing.T) {
	for _, test := range []struct {
		// want lists three outcomes: that of the first delete, that of the command, which
		// depends on it, and that of the remaining deletes, which depend on the command.
		command, want string
	}{
		{noSuchJournal, "done failed skipped"},
		{changeReceiver, "done done done"},
	} {
		fixture := newDeletableFixture(t)
		fixture.plugin = reorderingPlugin{newCommandPlugin(test.command), func(command sdk.Action, deletes []sdk.Action) []sdk.Action {
			command.DependsOn = []string{deletes[0].ID}
			for i := range deletes[1:] {
				deletes[i+1].DependsOn = []string{command.ID}
			}
			return slices.Concat(deletes[:1], []sdk.Action{command}, deletes[1:])
		}}
		before := len(fixture.receivers())
		writerSpy := fixture.spyOnWriter()
		sentBeforeSecondDelete := -1
		removed := 0
		writerSpy.remove = func(context.Context, recovery.SegmentID, bool) {
			if removed++; removed == 2 {
				sentBeforeSecondDelete = len(writerSpy.sent)
			}
		}
		rec := fixture.run(connect.Apply, "unsaved")
		got := actionOutcomes(rec)
		deletes := len(rec.Targets[0].Actions) - 1
		wantRemaining := test.want[strings.LastIndex(test.want, " ")+1:]
		if !strings.HasPrefix(got, test.want) || strings.Count(got, wantRemaining) < deletes-1 {
			t.Errorf("%s, want %s and no other: %s", got, test.want, rec.Targets[0].Actions[1].Evidence)
		}
		switch left := len(fixture.receivers()); wantRemaining {
		case "skipped":
			if left != before-1 {
				t.Errorf("%d of %d receivers remain, want exactly one deleted", left, before)
			}
		default:
			if left != before-deletes+1 || sentBeforeSecondDelete != 1 { // the command attached one new receiver
				t.Errorf("%d of %d receivers remain, and %d commands were sent before the second delete, want 1", left, before, sentBeforeSecondDelete)
			}
		}
	}
}

// The timeout of a delete is at most the time left on the lease.
func TestDeleteTimeoutIsLimitedByLease(t *testing.T) {
	for lease, limit := range map[time.Duration]time.Duration{40 * time.Second: 40 * time.Second, time.Hour: 2 * time.Minute} {
		fixture := newDeletableFixture(t)
		writerSpy := fixture.spyOnWriter()
		removed := 0
		writerSpy.remove = func(ctx context.Context, _ recovery.SegmentID, _ bool) {
			removed++
			if until, ok := ctx.Deadline(); !ok || time.Until(until) > limit {
				t.Errorf("with a lease of %s, the delete timeout is %s (has a deadline: %v)", lease, time.Until(until), ok)
			}
		}
		opts := fixture.options(connect.Apply, "unsaved")
		opts.LeaseDuration = lease
		if rec, err := Run(t.Context(), opts); err != nil || rec.Run.Outcome != record.Done || removed == 0 {
			t.Errorf("outcome %s, error %v", rec.Run.Outcome, err)
		}
	}
}

// An intent covers up to ledger.MaxBatch deletes. Those of four intents are synced to disk
// together, and their results are then recorded, which closes the intents.
func TestDeletesAreBatched(t *testing.T) {
	const deletesPerSync = 4 * ledger.MaxBatch
	const current = deletesPerSync + 20 // enough for a fifth batch
	fixture := newExtentFixture(t, fakemq.Manager{Name: "QM1", First: 1, Current: current, Restart: current, Media: current})
	fixture.run(connect.Plan, "unsaved")
	writerSpy := fixture.spyOnWriter()
	removed := 0
	var openAtBatchStart, deletesAtSync []int
	writerSpy.remove = func(context.Context, recovery.SegmentID, bool) {
		if removed++; removed%ledger.MaxBatch == 1 {
			openAtBatchStart = append(openAtBatchStart, fixture.countOpenIntents())
		}
	}
	writerSpy.sync = func(next func() error) error {
		deletesAtSync = append(deletesAtSync, removed)
		return next()
	}
	rec := fixture.run(connect.Apply, "unsaved")
	if removed <= deletesPerSync || removed >= deletesPerSync+ledger.MaxBatch || rec.Run.Outcome != record.Done || rec.Targets[0].ReadBack.Deleted != removed {
		t.Fatalf("%d deleted, %s: %+v", removed, rec.Run.Outcome, rec.Targets[0].ReadBack)
	}
	batch := ledger.MaxBatch
	if want := []int{4 * batch, 4 * batch, 4 * batch, 4 * batch, removed - 4*batch}; !slices.Equal(openAtBatchStart, want) {
		t.Errorf("open intents at the start of each batch: %v, want %v", openAtBatchStart, want)
	}
	if want := []int{4 * batch, removed}; !slices.Equal(deletesAtSync, want) {
		t.Errorf("deletes at each sync: %v, want %v", deletesAtSync, want)
	}
}

// If the system does not confirm a delete, the agent lists the receivers to find out
// whether it happened. It attempts no further delete after one that did not succeed.
func TestUnconfirmedDeleteIsCheckedByListing(t *testing.T) {
	timeout := func(jobEnded bool) error {
		return &connect.TimeoutError{After: time.Minute, JobEnded: jobEnded, Err: errors.New("CPA7025")}
	}
	listFails := false
	tests := []struct {
		name          string
		secondOutcome string // the expected outcome of the second delete
		evidence      string // text expected in its evidence
		// remove replaces the second delete; next really deletes the receiver.
		remove func(next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error)
	}{
		{"receiver still exists, job ended", "failed", "still exists", func(func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			return mq.Response{}, sdk.Unknown, timeout(true /* jobEnded */)
		}},
		{"receiver still exists, job may be running", "unknown", "may still be running", func(func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			return mq.Response{}, sdk.Unknown, timeout(false /* jobEnded */)
		}},
		{"receiver still exists, connection lost", "unknown", "its job may still be running", func(func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			return mq.Response{}, sdk.Unknown, connect.ErrStillRunning
		}},
		{"timeout, but receiver is gone", "done", "it is gone", func(next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			_, _, _ = next()
			return mq.Response{}, sdk.Unknown, timeout(false /* jobEnded */)
		}},
		{"refused, but receiver is gone", "done", "it is gone", func(next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			_, _, _ = next()
			return mq.Response{Body: []byte("CPF705E")}, sdk.Failed, errors.New("CPF705E")
		}},
		{"refused, and receiver still exists", "failed", "CPF705E", func(func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			return mq.Response{Body: []byte("CPF705E")}, sdk.Failed, errors.New("CPF705E")
		}},
		{"receivers cannot be listed", "unknown", "is incomplete", func(func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			listFails = true
			return mq.Response{}, sdk.Unknown, timeout(true /* jobEnded */)
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			fixture := newDeletableFixture(t)
			before := fixture.receivers()
			listFails = false
			fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
				faulty := newFaultyDialer(d)
				faulty.beforeQuery = func(_ int, q mq.Query) error {
					if listFails && q.Language == mq.SQL {
						return &mq.TimeoutError{Query: q, After: time.Minute}
					}
					return nil
				}
				faulty.remove = func(n int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
					if n == 2 {
						return test.remove(next)
					}
					return next()
				}
				return faulty
			}
			rec := fixture.run(connect.Apply, "unsaved")
			target := rec.Targets[0]
			got := strings.Fields(actionOutcomes(rec))
			laterOutcome := "skipped"
			if test.secondOutcome == "done" {
				laterOutcome = "done"
			}
			for i, outcome := range got {
				want := map[int]string{0: "done", 1: test.secondOutcome}[i]
				if want == "" {
					want = laterOutcome
				}
				if outcome != want {
					t.Errorf("action %d is %s, want %s: %s", i+1, outcome, want, target.Actions[i].Evidence)
				}
			}
			if !strings.Contains(target.Actions[1].Evidence, test.evidence) {
				t.Errorf("evidence %q does not contain %q", target.Actions[1].Evidence, test.evidence)
			}
			if laterOutcome == "skipped" && rec.Run.Outcome != record.Partial {
				t.Errorf("run outcome %s, want partial", rec.Run.Outcome)
			}
			listFails = false
			wantDeleted := 1
			if test.secondOutcome == "done" {
				wantDeleted = len(got)
			}
			if left := fixture.receivers(); len(left) != len(before)-wantDeleted {
				t.Errorf("%d of %d receivers remain, want %d deleted", len(left), len(before), wantDeleted)
			}
			open, err := fixture.ledger.OpenIntents(t.Context(), "ORDERS")
			if err != nil || len(open) > 0 != (test.secondOutcome == "unknown") {
				t.Errorf("open intents: %v, %v", open, err)
			}
			// The next run reconciles the open intents and deletes the rest.
			fixture.wrapDialer = nil
			if next := fixture.run(connect.Apply, "unsaved"); next.Run.Outcome != record.Done {
				t.Errorf("the next run: %s, %v", next.Run.Outcome, next.Targets[0].Findings)
			}
			if open, err := fixture.ledger.OpenIntents(t.Context(), "ORDERS"); err != nil || len(open) > 0 {
				t.Errorf("still open: %v, %v", open, err)
			}
		})
	}
}

func TestDeletesStopWhenQueueManagerEnds(t *testing.T) {
	fixture := newDeletableFixture(t)
	clockOffset := fixture.shiftableClock()
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		ending := false
		faulty.beforeQuery = func(_ int, q mq.Query) error {
			if ending && q.Language == mq.MQSC && strings.Contains(q.Text, "QMSTATUS") {
				return &mq.QueryError{Query: q, Body: []byte("AMQ8146: queue manager not available")}
			}
			return nil
		}
		faulty.remove = func(n int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			if n == 2 {
				ending = true
				clockOffset.Store(int64(perform.MaxSnapshotAge)) // advancing the clock makes the guard take a new snapshot
			}
			return next()
		}
		return faulty
	}
	before := len(fixture.receivers())
	rec := fixture.run(connect.Apply, "unsaved")
	if left := len(fixture.receivers()); left != before-2 {
		t.Errorf("%d of %d receivers remain, want 2 deleted", left, before)
	}
	if !hasFinding(rec.Targets[0], finding.RunStopped) || rec.Run.Outcome != record.Partial {
		t.Errorf("outcome %s, findings %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

func TestDeletesStopWhenQueueManagerRestarts(t *testing.T) {
	fixture := newDeletableFixture(t)
	clockOffset := fixture.shiftableClock()
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.editResponse = func(q mq.Query, response mq.Response) mq.Response {
			if clockOffset.Load() > 0 && q.Language == mq.MQSC {
				response.Body = []byte(regexp.MustCompile(`STARTTI\([^)]*\)`).ReplaceAllString(string(response.Body), "STARTTI(23.59.58)"))
			}
			return response
		}
		faulty.remove = func(n int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			if n == 2 {
				// The guard now takes a new snapshot, which shows another start time (STARTTI).
				clockOffset.Store(int64(perform.MaxSnapshotAge))
			}
			return next()
		}
		return faulty
	}
	before := len(fixture.receivers())
	rec := fixture.run(connect.Apply, "unsaved")
	if f := rec.Targets[0].Findings[0]; f.Code != finding.RunStopped || !strings.Contains(f.Message, "was restarted") || len(fixture.receivers()) != before-2 {
		t.Errorf("first finding %v, %d of %d receivers left", f, len(fixture.receivers()), before)
	}
}
