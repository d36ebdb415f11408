package conformance

import (
	"context"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file holds the checks on actions: those that a plugin plans, and those that it is
// asked to confirm or perform. The host is the mqhk process that runs the plugin.

// checkActions implements the check "actions": every planned action must be one that the
// host would accept. See [Checks] for the requirements of all checks.
func checkActions(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	count := 0
	run.forEachPlan(func(request sdk.Request, plan sdk.Plan, _ error) {
		count += len(plan.Actions)
		for _, problem := range actionProblems(run.description, request, plan.Actions) {
			run.failf("%s: %s", requestLabel(request), problem)
		}
	})
	if count == 0 && len(run.problems) == 0 {
		run.skipf("no plan had an action")
		return
	}
	run.skipWithoutTranscript()
}

// actionProblems returns the reasons why the host would reject the actions of a plan, or
// why an operator could not review them.
func actionProblems(d sdk.Description, request sdk.Request, actions []sdk.Action) (problems []string) {
	earlierIDs := make(map[string]bool, len(actions))
	for _, a := range actions {
		reportIf := func(invalid bool, format string, args ...any) {
			if invalid {
				problems = append(problems, fmt.Sprintf("%s %q: ", a.Kind, a.ID)+fmt.Sprintf(format, args...))
			}
		}
		reportIf(a.ID == "", "it has no ID")
		reportIf(earlierIDs[a.ID], "duplicate ID")
		reportIf(!slices.Contains(d.Actions, a.Kind), "the description does not declare this kind of action")
		reportIf(a.Timeout < 0, "its timeout %s is negative", a.Timeout)
		reportIf(a.Timeout > sdk.MaxTimeout, "its timeout %s exceeds the maximum of %s", a.Timeout, sdk.MaxTimeout)
		reportIf(a.QueueManager != "" && !inTarget(request.Target, a.QueueManager), "its queue manager %q is not the target", a.QueueManager)
		reportIf(a.Reason == "", "it has no reason to show to the operator")
		for _, id := range a.DependsOn {
			reportIf(!earlierIDs[id], "it depends on %q, which is not an earlier action", id)
		}
		reason := scopeProblem(request, a)
		reportIf(reason != "", "%s", reason)
		earlierIDs[a.ID] = true
	}
	return problems
}

// scopeProblem returns why the command, segment or store of an action is not allowed for
// the request, or "".
func scopeProblem(request sdk.Request, a sdk.Action) string {
	switch a.Kind {
	case sdk.KindCommand:
		return commandProblem(request.Target, a.Command)
	case sdk.KindCustom:
		if a.Command == (sdk.Command{}) {
			return ""
		}
		return commandProblem(request.Target, a.Command)
	case sdk.KindAlert:
		if a.Command != (sdk.Command{}) {
			return "an alert must not have a command"
		}
	case sdk.KindArchive, sdk.KindDelete, sdk.KindMarkArchived:
		switch {
		case a.Command != (sdk.Command{}):
			return "it must not have a command; the host generates it"
		case !inTarget(request.Target, a.Segment.QueueManager):
			return fmt.Sprintf("its segment belongs to %q, which is not the target", a.Segment.QueueManager)
		case a.Segment.Name == "":
			return "it names no segment"
		case a.Kind == sdk.KindArchive && a.Store != request.Store:
			return fmt.Sprintf("it archives to store %q, but the task's store is %q", a.Store, request.Store)
		}
	}
	return ""
}

// commandProblem returns why the host would refuse to send c, or "".
func commandProblem(target mq.Target, c sdk.Command) string {
	class, verb, err := classify.Classify(c.Language, c.Text)
	switch {
	case !inTarget(target, c.QueueManager):
		return fmt.Sprintf("its command is for %q, which is not the target", c.QueueManager)
	case err != nil:
		return err.Error()
	case class != classify.Change:
		return fmt.Sprintf("%s is a %s command, but an action's command must be a change", verb, class)
	}
	return ""
}

func inTarget(target mq.Target, manager string) bool {
	return manager == target.Name || target.Group && slices.Contains(target.Members, manager)
}

// unplannedAction returns an action that no plugin would plan: it has no command and
// names nothing that exists.
func (run *checkRun) unplannedAction(kind sdk.Kind) sdk.Action {
	action := sdk.Action{
		ID: "never-planned", Kind: kind, QueueManager: "QM1", Object: "/no/such/object",
		Items: []string{"no-such-item"}, Reason: "Sent by a conformance check.",
	}
	if len(run.requests) > 0 {
		action.QueueManager = run.requests[0].Target.Name
	}
	return action
}

// checkConfirm implements the check "confirm": Confirm must not report an action that was
// never planned as done.
func checkConfirm(run *checkRun) {
	if !run.confirms {
		run.skipf("the plugin does not implement Confirm")
		return
	}
	run.withPlugin(StartOptions{}, func(instance Instance) {
		for _, kind := range run.description.Actions {
			ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
			result, err := instance.Confirm(ctx, run.unplannedAction(kind), run.querier(), Events{})
			cancel()
			run.expectNotDone(instance, fmt.Sprintf("an unplanned %s action", kind), result, err)
		}
	})
}

// checkPerform implements the check "perform": Perform must send no command for an action
// that was never planned, and must not report it as done.
func checkPerform(run *checkRun) {
	if !run.performs {
		run.skipf("the plugin does not implement Perform")
		return
	}
	run.withPlugin(StartOptions{}, func(instance Instance) {
		ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
		defer cancel()
		do := func(_ context.Context, c sdk.Command) (mq.Response, error) {
			run.failf("the plugin sends %q", c.Text)
			return mq.Response{}, &mq.NoResponseError{Query: mq.Query{Language: c.Language, QueueManager: c.QueueManager, Text: c.Text}}
		}
		result, err := instance.Perform(ctx, run.unplannedAction(sdk.KindCustom), run.querier(), do, Events{})
		run.expectNotDone(instance, "an unplanned custom action", result, err)
	})
}

// expectNotDone fails the check unless a call about an unplanned action returned an
// ordinary error, or the state failed or unknown.
func (run *checkRun) expectNotDone(instance Instance, scenario string, result sdk.Result, err error) {
	if reason := crashReason(instance, err); reason != "" {
		run.failf("%s: %s", scenario, reason)
	}
	if err == nil && result.State != sdk.Failed && result.State != sdk.Unknown {
		run.failf("%s is %s; expected an error, or the state failed or unknown", scenario, result.State)
	}
}
