package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/journal"
)

// commandPlugin adds a command, and an alert that depends on it, to the journal plugin's
// plan.
type commandPlugin struct {
	blocksDeletes bool // the deletes wait for the command
	journalAdapter
	command   string
	replan    bool          // ask for another round
	custom    bool          // perform the command as a custom action
	timeout   time.Duration // one minute if zero
	unplanned string        // a command to try that is not in the plan
	// implements Confirm; n counts the calls from 1
	confirm      func(n int) (plugins.Result, error)
	confirmCalls *int
	requests     *[]plugins.Request
}

func newCommandPlugin(text string) commandPlugin {
	return commandPlugin{command: text, confirmCalls: new(int), requests: new([]plugins.Request)}
}

func (c commandPlugin) Describe() plugins.Description {
	d := journal.Plugin{Version: "1"}.Describe()
	d.Actions = []plugins.Kind{plugins.KindDelete, plugins.KindCommand, plugins.KindCustom, plugins.KindAlert}
	return d
}

func (c commandPlugin) Plan(ctx context.Context, request plugins.Request, querier mq.Querier, progress func(string)) (plugins.Plan, error) {
	*c.requests = append(*c.requests, request)
	plan, err := c.journalAdapter.Plan(ctx, request, querier, progress)
	if err != nil || request.Round > 1 {
		return plan, err
	}
	a := plugins.Action{ID: "do", Kind: plugins.KindCommand, QueueManager: "ORDERS", Object: "ORDERS",
		Command: plugins.Command{Language: mq.CL, QueueManager: "ORDERS", Text: c.command}, Timeout: cmp.Or(c.timeout, time.Minute)}
	if c.custom {
		a.Kind = plugins.KindCustom
	}
	alert := plugins.Action{ID: "tell", Kind: plugins.KindAlert, Object: "ORDERS", DependsOn: []string{"do"}}
	if c.blocksDeletes && len(plan.Actions) > 0 {
		plan.Actions[0].DependsOn = append(plan.Actions[0].DependsOn, a.ID)
	}
	plan.Actions = append([]plugins.Action{a, alert}, plan.Actions...)
	plan.Replan = c.replan
	return plan, nil
}

func (c commandPlugin) Confirms() bool { return c.confirm != nil }

func (c commandPlugin) Confirm(context.Context, plugins.Action, mq.Querier, func(string)) (plugins.Result, error) {
	*c.confirmCalls++
	return c.confirm(*c.confirmCalls)
}

func (c commandPlugin) Performs() bool { return c.custom }

func (c commandPlugin) Perform(ctx context.Context, a plugins.Action, _ mq.Querier, do func(context.Context, plugins.Command) (mq.Response, error), _ func(string)) (plugins.Result, error) {
	if c.unplanned != "" {
		if _, err := do(ctx, plugins.Command{Language: mq.CL, QueueManager: "ORDERS", Text: c.unplanned}); err == nil {
			return plugins.Result{}, errors.New("another command was sent")
		}
	}
	if _, err := do(ctx, a.Command); err != nil {
		return plugins.Result{}, err
	}
	return plugins.Result{State: plugins.Done, Evidence: "did it"}, nil
}

// fakeWaits makes waits return immediately and advance the clock. It returns their
// durations.
func (s *journalFixture) fakeWaits() *[]time.Duration {
	var waits []time.Duration
	var clockOffset time.Duration
	s.now = func() time.Time { return time.Now().Round(0).Add(clockOffset) }
	s.after = func(d time.Duration) <-chan time.Time {
		waits = append(waits, d)
		clockOffset += d
		c := make(chan time.Time, 1)
		c <- s.now()
		return c
	}
	return &waits
}

// Actions that depend on a command run only if it is confirmed as done. Independent
// actions run regardless.
func TestConfirm(t *testing.T) {
	result := func(state plugins.State) (plugins.Result, error) {
		return plugins.Result{State: state, PollAfter: 5 * time.Second, Evidence: "it is " + string(state)}, nil
	}
	// The agent must shorten this delay to the action's timeout.
	resultWithLongDelay := func(state plugins.State) (plugins.Result, error) {
		return plugins.Result{State: state, PollAfter: 365 * 24 * time.Hour, Evidence: "see you"}, nil
	}
	tests := []struct {
		name    string
		confirm func(n int) (plugins.Result, error)
		// outcomes of the command and of the alert that depends on it
		want  string
		waits int
		sent  int // times the command was sent; each attaches one receiver
	}{
		{"done", func(int) (plugins.Result, error) { return result(plugins.Done) }, "done done", 0, 1},
		{"failed", func(int) (plugins.Result, error) { return result(plugins.Failed) }, "failed skipped", 0, 1},
		{"unknown", func(int) (plugins.Result, error) { return result(plugins.Unknown) }, "unknown skipped", 0, 1},
		{"pending, then done", func(n int) (plugins.Result, error) {
			return result(map[bool]plugins.State{true: plugins.Pending, false: plugins.Done}[n < 4])
		}, "done done", 3, 1},
		{"pending for ever", func(int) (plugins.Result, error) { return result(plugins.Pending) }, "unknown skipped", 12, 1},
		{"pending with a long delay", func(int) (plugins.Result, error) { return resultWithLongDelay(plugins.Pending) }, "unknown skipped", 1, 1},
		{"retry with a long delay", func(n int) (plugins.Result, error) {
			return resultWithLongDelay(map[bool]plugins.State{true: plugins.Retry, false: plugins.Done}[n < 2])
		}, "done done", 1, 2},
		{"retry, then done", func(n int) (plugins.Result, error) {
			return result(map[bool]plugins.State{true: plugins.Retry, false: plugins.Done}[n < 2])
		}, "done done", 1, 2},
		{"retry for ever", func(int) (plugins.Result, error) { return result(plugins.Retry) }, "failed skipped", 3, 3},
		{"error", func(int) (plugins.Result, error) { return plugins.Result{}, errors.New("the plugin is gone") }, "unknown skipped", 0, 1},
		{"invalid state", func(int) (plugins.Result, error) { return result("perhaps") }, "unknown skipped", 0, 1},
		{"no Confirm", nil, "done done", 0, 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newDeletableFixture(t)
			waits := s.fakeWaits()
			plugin := newCommandPlugin(changeReceiver)
			plugin.confirm = test.confirm
			s.plugin = plugin
			before := s.receivers()
			rec := s.run(connect.Apply, "unsaved")
			got := actionOutcomes(rec)
			if !strings.HasPrefix(got, test.want) || len(*waits) != test.waits {
				t.Errorf("%d waits, outcomes %s, want %s: %s", len(*waits), got, test.want, rec.Targets[0].Actions[0].Evidence)
			}
			for _, wait := range *waits {
				if wait > time.Minute {
					t.Errorf("it waited for %s", wait)
				}
			}
			deletes := len(rec.Targets[0].Actions) - 2
			if strings.Count(got, "done") != deletes+strings.Count(test.want, "done") {
				t.Errorf("independent actions did not run: %s", got)
			}
			if after := s.receivers(); len(after) != len(before)-deletes+test.sent {
				t.Errorf("it was sent %d times, want %d", len(after)-len(before)+deletes, test.sent)
			}
		})
	}
}

func TestCustomAction(t *testing.T) {
	s := newDeletableFixture(t)
	plugin := newCommandPlugin(changeReceiver)
	plugin.custom = true
	s.plugin = plugin
	rec := s.run(connect.Apply, "unsaved")
	if rec.Run.Outcome != Applied || rec.Targets[0].Actions[0].Evidence != "did it" {
		t.Errorf("outcome %s, evidence %q", rec.Run.Outcome, rec.Targets[0].Actions[0].Evidence)
	}
}

// A custom action may send only its planned command. Any other command, even a harmless
// one, is not sent; the action's outcome is then unknown and the run stops.
func TestCustomActionCannotSendOtherCommands(t *testing.T) {
	for _, other := range []string{recordImages, "CRTLIB LIB(ELSEWHERE)", changeReceiver + " "} {
		t.Run(other, func(t *testing.T) {
			s := newDeletableFixture(t)
			plugin := newCommandPlugin(changeReceiver)
			plugin.custom, plugin.blocksDeletes, plugin.unplanned = true, true, other
			s.plugin = plugin
			before := s.receivers()
			rec := s.run(connect.Apply, "unsaved")
			target := rec.Targets[0]
			if f := target.Findings[0]; f.Code != finding.QueryRefused || !strings.Contains(f.Text, "not the command that was planned") {
				t.Errorf("findings %v", target.Findings)
			}
			if got := actionOutcomes(rec); !strings.HasPrefix(got, "unknown skipped") || strings.Contains(got, "done") || rec.Run.Outcome != Partial {
				t.Errorf("%s: outcomes %s", rec.Run.Outcome, got)
			}
			// Only the planned command was sent.
			if after := s.receivers(); len(after) != len(before)+1 || after[0] != before[0] {
				t.Errorf("receivers %v, before %v", after, before)
			}
		})
	}
}

func TestUnknownCommandIsNotSentAgain(t *testing.T) {
	s := newDeletableFixture(t)
	plugin := newCommandPlugin(changeReceiver)
	plugin.confirm = func(int) (plugins.Result, error) { return plugins.Result{State: plugins.Unknown, Evidence: "fog"}, nil }
	s.plugin = plugin
	s.run(connect.Apply, "unsaved")
	before := s.receivers()
	rec := s.run(connect.Apply, "unsaved")
	target := rec.Targets[0]
	if !hasFinding(target, finding.OutcomeUnknown) || target.Actions[0].Outcome != "skipped" || !strings.Contains(target.Actions[0].Evidence, "fog") {
		t.Errorf("findings %v, first action %+v", target.Findings, target.Actions[0])
	}
	if len(s.receivers()) != len(before) {
		t.Error("it was sent again")
	}
	// Once the plugin confirms the earlier command, it can be sent again.
	plugin.confirm = func(int) (plugins.Result, error) { return plugins.Result{State: plugins.Done, Evidence: "clear"}, nil }
	s.plugin = plugin
	if rec := s.run(connect.Apply, "unsaved"); rec.Run.Outcome != Applied || len(s.receivers()) != len(before)+1 {
		t.Errorf("outcome %s, findings %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

func TestDeletesDoNotWaitForCommands(t *testing.T) {
	s := newDeletableFixture(t)
	writerSpy := s.spyOnWriter()
	deletedBefore := -1
	plugin := newCommandPlugin(changeReceiver)
	removed := 0
	writerSpy.remove = func(context.Context, recovery.SegmentID, bool) { removed++ }
	plugin.confirm = func(int) (plugins.Result, error) {
		deletedBefore = removed
		return plugins.Result{State: plugins.Done, Evidence: "attached"}, nil
	}
	s.plugin = plugin
	s.run(connect.Apply, "unsaved")
	if deletedBefore <= 0 {
		t.Errorf("%d were deleted before the command was confirmed", deletedBefore)
	}
}

// A run that is interrupted during a command records its result and skips the remaining
// actions.
func TestInterruptedDuringCommand(t *testing.T) {
	s := newDeletableFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	plugin := newCommandPlugin(changeReceiver)
	plugin.blocksDeletes = true
	plugin.confirm = func(int) (plugins.Result, error) {
		cancel()
		return plugins.Result{State: plugins.Done, Evidence: "attached"}, nil
	}
	s.plugin = plugin
	before := len(s.receivers())
	rec, err := Run(ctx, s.options(connect.Apply, "unsaved"))
	if !errors.Is(err, context.Canceled) || rec.Run.Outcome != Interrupted {
		t.Errorf("error %v, outcome %s; want an interrupted run", err, rec.Run.Outcome)
	}
	for i, a := range rec.Targets[0].Actions {
		if want := map[bool]string{true: "done", false: "skipped"}[i == 0]; a.Outcome != want {
			t.Errorf("%s %s is %s, want %s", a.Kind, a.ID, a.Outcome, want)
		}
	}
	if left := len(s.receivers()); left != before+1 {
		t.Errorf("%d of %d left, want one more", left, before)
	}
}

// The plugin is not asked about a command that the system rejected, so it cannot claim
// success.
func TestRejectedCommandIsNotConfirmed(t *testing.T) {
	s := newDeletableFixture(t)
	plugin := newCommandPlugin(noSuchJournal)
	plugin.confirm = func(int) (plugins.Result, error) { return plugins.Result{State: plugins.Done, Evidence: "surely"}, nil }
	s.plugin = plugin
	rec := s.run(connect.Apply, "unsaved")
	if got := rec.Targets[0].Actions[0]; got.Outcome != "failed" || *plugin.confirmCalls != 0 {
		t.Errorf("%s, asked %d times: %s", got.Outcome, *plugin.confirmCalls, got.Evidence)
	}
}

// The evidence of an action keeps only the AMQ messages from runmqsc output, each once
// and in any language. The output of other commands is kept in full.
func TestFormatEvidence(t *testing.T) {
	const refused = "5724-H72 (C) Copyright IBM Corp. 1994, 2024.\nStarting MQSC for queue manager QM1.\n\n\n     1 : SET LOG ARCHIVED(S0000103.LOG)\nAMQ8135E: Not authorized.\nOne MQSC command read.\nNo commands have a syntax error.\nOne valid MQSC command could not be processed.\n"
	for name, test := range map[string]struct {
		body string
		err  error
		want string
	}{
		"accepted":        {"5724-H72 (C) Copyright\nStarting MQSC for queue manager QM1.\n\n     1 : ALTER QMGR\r\nAMQ8005I: IBM MQ queue manager changed.\r\nOne MQSC command read.\r\n", nil, "AMQ8005I: IBM MQ queue manager changed."},
		"refused":         {refused, fmt.Errorf("sending: %w", &connect.MessageError{ID: "AMQ8135E", Text: "Not authorized. (exit code 10)", Request: "SET LOG"}), "sending: SET LOG: AMQ8135E: Not authorized. (exit code 10)"},
		"another refusal": {refused, &connect.MessageError{ID: "AMQ8118E", Text: "Gone.", Request: "SET LOG"}, "SET LOG: AMQ8118E: Gone. AMQ8135E: Not authorized."},
		"unrelated error": {refused, errors.New("exit code 10"), "exit code 10 AMQ8135E: Not authorized."},
		"German":          {"MQSC für Warteschlangenmanager starten: QM1.\n\n     1 : SET LOG\nAMQ8135E: Nicht berechtigt.\nEin MQSC-Befehl gelesen.\n", nil, "AMQ8135E: Nicht berechtigt."},
		"no message":      {"Starting MQSC for queue manager QM1.\n     1 : X\n", nil, "Starting MQSC for queue manager QM1. 1 : X"},
		"another command": {"Media image for object A, type queue recorded.\nAMQ7084: Object B, type queue damaged.\n", nil, "Media image for object A, type queue recorded. AMQ7084: Object B, type queue damaged."},
		"CL":              {"CPF7022: Entries not complete.", errors.New("CPF7022"), "CPF7022 CPF7022: Entries not complete."},
		"nothing":         {"", nil, ""},
	} {
		if got := formatEvidence(mq.Response{Body: []byte(test.body)}, test.err); got != test.want {
			t.Errorf("%s: evidence %q", name, got)
		}
	}
}
