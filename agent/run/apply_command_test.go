package run

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// commandPlugin extends the journal plugin's plan with two actions at the start: a
// command (ID "do") and an alert that depends on it (ID "tell").
type commandPlugin struct {
	journalAdapter
	blocksDeletes bool          // the deletes wait for the command
	command       string        // the text of the CL command
	replan        bool          // ask the agent to plan again after these actions
	timeout       time.Duration // one minute if zero
	// confirm implements Confirm; n counts the calls from 1.
	confirm      func(n int) (sdk.Result, error)
	confirmCalls *int
	requests     *[]sdk.Request // the requests that Plan has received
}

func newCommandPlugin(text string) commandPlugin {
	return commandPlugin{command: text, confirmCalls: new(int), requests: new([]sdk.Request)}
}

func (c commandPlugin) Describe() sdk.Description {
	d := journal.Plugin{Version: "1"}.Describe()
	d.Actions = []sdk.Kind{sdk.KindDelete, sdk.KindCommand, sdk.KindAlert}
	return d
}

func (c commandPlugin) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	*c.requests = append(*c.requests, request)
	plan, err := c.journalAdapter.PlanRanges(ctx, request, querier, progress)
	if err != nil || request.Round > 1 {
		return plan, err
	}
	a := sdk.Action{ID: "do", Kind: sdk.KindCommand, QueueManager: "ORDERS", Object: "ORDERS",
		Command: sdk.Command{Language: mq.CL, QueueManager: "ORDERS", Text: c.command}, Timeout: cmp.Or(c.timeout, time.Minute)}
	alert := sdk.Action{ID: "tell", Kind: sdk.KindAlert, Object: "ORDERS", DependsOn: []string{"do"}}
	if c.blocksDeletes && len(plan.Actions) > 0 {
		plan.Actions[0].DependsOn = append(plan.Actions[0].DependsOn, a.ID)
	}
	plan.Actions = append([]sdk.Action{a, alert}, plan.Actions...)
	plan.Replan = c.replan
	return plan, nil
}

func (c commandPlugin) Confirms() bool { return c.confirm != nil }

func (c commandPlugin) Confirm(context.Context, sdk.Action, mq.Querier, func(string)) (sdk.Result, error) {
	*c.confirmCalls++
	return c.confirm(*c.confirmCalls)
}

// fakeWaits makes waits return immediately and advance the clock. It returns their
// durations.
func (s *journalFixture) fakeWaits() *[]time.Duration {
	s.hideSimulatedClock()
	var waits []time.Duration
	clockOffset := s.shiftableClock()
	s.after = func(d time.Duration) <-chan time.Time {
		waits = append(waits, d)
		clockOffset.Add(int64(d))
		c := make(chan time.Time, 1)
		c <- s.now()
		return c
	}
	return &waits
}

// The plugin's confirmation decides the outcome of a command. Actions that depend on the
// command run only if it is confirmed as done. Independent actions run regardless.
//
// Most tests of commands send changeReceiver, which attaches a new journal receiver, so
// the number of new receivers shows how often it was sent.
func TestCommandOutcomeFollowsConfirmation(t *testing.T) {
	testrun.Integration(t)
	result := func(state sdk.State) (sdk.Result, error) {
		return sdk.Result{State: state, PollAfter: 5 * time.Second, Evidence: "it is " + string(state)}, nil
	}
	// The plugin asks the agent to wait for a year. The agent must shorten this delay to
	// the action's timeout.
	resultWithLongDelay := func(state sdk.State) (sdk.Result, error) {
		return sdk.Result{State: state, PollAfter: 365 * 24 * time.Hour, Evidence: "see you"}, nil
	}
	// doneAfter returns a confirm function that reports state on the first calls, and
	// Done afterwards. report is one of the two functions above.
	doneAfter := func(calls int, state sdk.State, report func(sdk.State) (sdk.Result, error)) func(int) (sdk.Result, error) {
		return func(n int) (sdk.Result, error) {
			if n <= calls {
				return report(state)
			}
			return report(sdk.Done)
		}
	}
	tests := []struct {
		name    string
		confirm func(n int) (sdk.Result, error)
		// want is the outcome of the command, then that of the alert that depends on it.
		want string
		// waits is how often the agent waits. The plugin asks for a delay of 5 seconds, and
		// the action times out after a minute.
		waits int
		sent  int // how often the command is sent; each time it attaches one new receiver
	}{
		{"plugin reports done", func(int) (sdk.Result, error) { return result(sdk.Done) }, "done done", 0, 1},
		{"plugin reports failed", func(int) (sdk.Result, error) { return result(sdk.Failed) }, "failed skipped", 0, 1},
		{"plugin reports unknown", func(int) (sdk.Result, error) { return result(sdk.Unknown) }, "unknown skipped", 0, 1},
		{"plugin reports pending three times, then done", doneAfter(3, sdk.Pending, result), "done done", 3, 1},
		{"plugin reports pending until the timeout", func(int) (sdk.Result, error) { return result(sdk.Pending) }, "unknown skipped", 12, 1},
		{"plugin reports pending with a long delay", func(int) (sdk.Result, error) { return resultWithLongDelay(sdk.Pending) }, "unknown skipped", 1, 1},
		{"plugin asks for a retry with a long delay", doneAfter(1, sdk.Retry, resultWithLongDelay), "done done", 1, 2},
		{"plugin asks for one retry, then reports done", doneAfter(1, sdk.Retry, result), "done done", 1, 2},
		{"plugin always asks for a retry", func(int) (sdk.Result, error) { return result(sdk.Retry) }, "failed skipped", 3, 3},
		{"plugin returns an error", func(int) (sdk.Result, error) { return sdk.Result{}, errors.New("the plugin is gone") }, "unknown skipped", 0, 1},
		{"plugin reports an invalid state", func(int) (sdk.Result, error) { return result("perhaps") }, "unknown skipped", 0, 1},
		{"plugin does not implement Confirm", nil, "done done", 0, 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			fixture := newDeletableFixture(t)
			waits := fixture.fakeWaits()
			plugin := newCommandPlugin(changeReceiver)
			plugin.confirm = test.confirm
			fixture.plugin = plugin
			before := fixture.receivers()
			rec := fixture.run(connect.Apply, "unsaved")
			got := actionOutcomes(rec)
			if !strings.HasPrefix(got, test.want) || len(*waits) != test.waits {
				t.Errorf("%d waits, outcomes %s, want %s: %s", len(*waits), got, test.want, rec.Targets[0].Actions[0].Evidence)
			}
			for _, wait := range *waits {
				if wait > time.Minute {
					t.Errorf("the agent waited for %s, want at most the action's timeout", wait)
				}
			}
			deletes := len(rec.Targets[0].Actions) - 2 // all actions except the command and the alert
			if strings.Count(got, "done") != deletes+strings.Count(test.want, "done") {
				t.Errorf("independent actions did not run: %s", got)
			}
			if after := fixture.receivers(); len(after) != len(before)-deletes+test.sent {
				t.Errorf("the command was sent %d times, want %d", len(after)-len(before)+deletes, test.sent)
			}
		})
	}
}

// While the outcome of a command is unknown, later runs skip that command.
func TestCommandWithUnknownOutcomeIsNotSentAgain(t *testing.T) {
	fixture := newDeletableFixture(t)
	plugin := newCommandPlugin(changeReceiver)
	plugin.confirm = func(int) (sdk.Result, error) { return sdk.Result{State: sdk.Unknown, Evidence: "fog"}, nil }
	fixture.plugin = plugin
	fixture.run(connect.Apply, "unsaved")
	before := fixture.receivers()
	rec := fixture.run(connect.Apply, "unsaved")
	target := rec.Targets[0]
	if !hasFinding(target, finding.OutcomeUnknown) || target.Actions[0].Outcome != "skipped" || !strings.Contains(target.Actions[0].Evidence, "fog") {
		t.Errorf("findings %v, first action %+v", target.Findings, target.Actions[0])
	}
	if len(fixture.receivers()) != len(before) {
		t.Error("the command was sent again")
	}
	// Once the plugin confirms the earlier command, it can be sent again.
	plugin.confirm = func(int) (sdk.Result, error) { return sdk.Result{State: sdk.Done, Evidence: "clear"}, nil }
	fixture.plugin = plugin
	if rec := fixture.run(connect.Apply, "unsaved"); rec.Run.Outcome != record.Done || len(fixture.receivers()) != len(before)+1 {
		t.Errorf("outcome %s, findings %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

// Deletes that do not depend on a command run before it is confirmed, even though the
// command comes first in the plan.
func TestDeletesDoNotWaitForCommands(t *testing.T) {
	fixture := newDeletableFixture(t)
	writerSpy := fixture.spyOnWriter()
	deletedBeforeConfirm := -1
	plugin := newCommandPlugin(changeReceiver)
	removed := 0
	writerSpy.remove = func(context.Context, recovery.SegmentID, bool) { removed++ }
	plugin.confirm = func(int) (sdk.Result, error) {
		deletedBeforeConfirm = removed
		return sdk.Result{State: sdk.Done, Evidence: "attached"}, nil
	}
	fixture.plugin = plugin
	fixture.run(connect.Apply, "unsaved")
	if deletedBeforeConfirm <= 0 {
		t.Errorf("%d receivers were deleted before the command was confirmed, want at least 1", deletedBeforeConfirm)
	}
}

// A run that is interrupted during a command records its result and skips the remaining
// actions.
func TestInterruptedDuringCommand(t *testing.T) {
	fixture := newDeletableFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	plugin := newCommandPlugin(changeReceiver)
	plugin.blocksDeletes = true
	plugin.confirm = func(int) (sdk.Result, error) {
		cancel()
		return sdk.Result{State: sdk.Done, Evidence: "attached"}, nil
	}
	fixture.plugin = plugin
	before := len(fixture.receivers())
	rec, err := Run(ctx, fixture.options(connect.Apply, "unsaved"))
	if !errors.Is(err, context.Canceled) || rec.Run.Outcome != record.Interrupted {
		t.Errorf("error %v, outcome %s; want an interrupted run", err, rec.Run.Outcome)
	}
	for i, a := range rec.Targets[0].Actions {
		want := "skipped"
		if i == 0 { // the command
			want = "done"
		}
		if string(a.Outcome) != want {
			t.Errorf("%s %s is %s, want %s", a.Kind, a.ID, a.Outcome, want)
		}
	}
	if left := len(fixture.receivers()); left != before+1 {
		t.Errorf("%d receivers after the run and %d before, want one new receiver and no deletes", left, before)
	}
}

// The plugin is not asked about a command that the system rejected, so it cannot claim
// success.
func TestRejectedCommandIsNotConfirmed(t *testing.T) {
	fixture := newDeletableFixture(t)
	plugin := newCommandPlugin(noSuchJournal)
	plugin.confirm = func(int) (sdk.Result, error) { return sdk.Result{State: sdk.Done, Evidence: "surely"}, nil }
	fixture.plugin = plugin
	rec := fixture.run(connect.Apply, "unsaved")
	if got := rec.Targets[0].Actions[0]; got.Outcome != "failed" || *plugin.confirmCalls != 0 {
		t.Errorf("outcome %s after %d Confirm calls, want failed after none: %s", got.Outcome, *plugin.confirmCalls, got.Evidence)
	}
}

// forbiddenConfirmer sends a change as a query, and then reports success.
type forbiddenConfirmer struct{ commandPlugin }

func (forbiddenConfirmer) Confirms() bool { return true }

func (forbiddenConfirmer) Confirm(ctx context.Context, _ sdk.Action, querier mq.Querier, _ func(string)) (sdk.Result, error) {
	_, _ = querier.Query(ctx, mq.Query{Language: mq.CL, QueueManager: "ORDERS", Text: changeReceiver})
	return sdk.Result{State: sdk.Done, Evidence: "surely"}, nil
}

func TestConfirmationWithForbiddenQueryDoesNotCount(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.plugin = forbiddenConfirmer{newCommandPlugin(changeReceiver)}
	for _, want := range []string{"unknown skipped", "skipped skipped"} { // the second run asks again
		if got := actionOutcomes(fixture.run(connect.Apply, "unsaved")); !strings.HasPrefix(got, want) {
			t.Errorf("outcomes %s, want %s", got, want)
		}
	}
}
