package run

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// disallowedPlans each end with one action that the task's allow list does not permit.
// The whole plan must be blocked, with a finding that shows the line that would allow the
// action. TestHostilePluginIsBlocked and TestHostilePluginProcessIsBlocked run these
// plans; see badPlan in guard_plan_test.go.
var disallowedPlans = []badPlan{
	appendAction("an alert", `plan alert (action x)`,
		sdk.Action{ID: "x", Kind: sdk.KindAlert, Object: "ORDERS"}),
	appendAction("a command that is not allowed", `plan command:CRTSAVF (action x)`,
		sdk.Action{ID: "x", Kind: sdk.KindCommand, QueueManager: "ORDERS", Command: sdk.Command{Language: mq.CL, QueueManager: "ORDERS", Text: "/* chgjrn */ crtsavf +\n file(mqvault/x)"}}),
}

// appendAction returns a bad plan that has one extra action at the end. The finding must
// contain the text want.
func appendAction(name, want string, a sdk.Action) badPlan {
	return badPlan{name, finding.ActionRefused, want, func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
		p.Actions = append(p.Actions, a)
	}}
}

// A saved plan is checked against the allow list that is current when it is applied.
func TestSavedPlanCheckedAgainstAllowList(t *testing.T) {
	fixture := newJournalFixture(t, 12)
	fixture.runCommands(changeReceiver, recordImages)
	fixture.run(connect.Plan, "conservative")
	_, saved, err := PlanToSave(t.Context(), fixture.options(connect.Plan, "conservative"))
	fixture.must(err)
	before := fixture.receivers()

	// The plugin's default allow list no longer includes "delete". The policy's digest covers it.
	fixture.allow = map[string]policies.Capabilities{"journal": policies.Actions(policies.AllowArchive, policies.AllowAlert)}
	opts := fixture.options(connect.Apply, "conservative")
	opts.SavedPlan = &saved
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	if got := rec.Targets[0]; got.Failure != record.FailedPlanRejected || !strings.Contains(got.Error, string(planfile.PolicyDiffers)) {
		t.Errorf("with another default: failure %s, error %s", got.Failure, got.Error)
	}

	// The task now has its own allow list, so the policy differs from the one that was
	// planned.
	fixture.allow = nil
	text := fixture.policyText
	fixture.policyText = strings.Replace(text, `strategy = "conservative"`, "strategy = \"conservative\"\n    allow = [\"delete\"]", 1)
	opts = fixture.options(connect.Apply, "conservative")
	opts.SavedPlan = &saved
	rec, err = Run(t.Context(), opts)
	fixture.must(err)
	if got := rec.Targets[0]; got.Failure != record.FailedPlanRejected || !strings.Contains(got.Error, string(planfile.PolicyDiffers)) {
		t.Errorf("failure %s, error %s", got.Failure, got.Error)
	}
	if after := fixture.receivers(); !slices.Equal(before, after) {
		t.Errorf("receivers %v, before %v", after, before)
	}

	fixture.policyText = text // the rejected attempts did not consume the plan
	opts = fixture.options(connect.Apply, "conservative")
	opts.SavedPlan = &saved
	rec, err = Run(t.Context(), opts)
	fixture.must(err)
	if rec.Run.Outcome != record.Done {
		t.Errorf("outcome %s, findings %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

// The record shows a task's allow list only if the policy sets one.
func TestRecordHasNonDefaultAllowList(t *testing.T) {
	fixture := newJournalFixture(t, 2)
	if got := fixture.run(connect.Plan, "conservative").Targets[0].Allow; got != nil {
		t.Errorf("recorded allow list of a task without one = %v, want nil", got)
	}
	if got := fixture.run(connect.Plan, "unsaved").Targets[0].Allow; !slices.Contains(got, "alert") {
		t.Errorf("recorded allow list = %v, want the task's own list", got)
	}
}
