package guard

import (
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// suspend returns the plan of a task that must delete nothing; see [Task.Suspensions]. It also leaves
// out what is done only in order to delete, such as media images.
func suspend(task Task, proposal Proposal) sdk.Plan {
	cause := task.Suspensions[0]
	var deferrals []deferral
	for a := range sdk.Singles(plannedRemovals(task, proposal)) {
		deferrals = append(deferrals, deferral{segment: a.Segment, code: cause.Code, explanation: cause.Message})
	}
	plan := withoutDeferred(task, proposal.Plan, deferrals)

	precedesDelete := map[string]bool{} // by action ID
	for _, a := range plan.Actions {
		for _, id := range a.DependsOn {
			precedesDelete[id] = precedesDelete[id] || a.Kind == sdk.KindDeleteFile
		}
	}
	plan.Actions = slices.DeleteFunc(slices.Clone(plan.Actions), func(a sdk.Action) bool {
		return a.Kind == sdk.KindDeleteFile || precedesDelete[a.ID] || a.Kind == sdk.KindCommand && task.UsesStrategy()
	})
	plan.Findings = slices.DeleteFunc(slices.Clone(plan.Findings), func(f finding.Finding) bool { return f.Code == finding.ImagesPlanned })
	plan.Replan = false
	return plan
}

// IsSuspended reports whether the task could delete something, and must not.
func (t Task) IsSuspended() bool {
	return len(t.Suspensions) > 0 && (t.UsesStrategy() || slices.Contains(t.Declared, sdk.KindDeleteFile))
}
