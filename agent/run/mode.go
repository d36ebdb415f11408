package run

import (
	"errors"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/policies"
)

// ErrNothingToApply means that an apply was recorded as a dry run, because all its tasks are
// in mode plan.
var ErrNothingToApply = errors.New(`nothing was applied, because every selected task is in mode plan; ` +
	`omit --apply for a dry run, or see docs/guides/going-live.md`)

// MayApply reports whether an apply performs the plan of a task. A bundled policy cannot be
// edited, so to name it is consent; the caller must not select it by default.
func MayApply(policy policies.Policy, task policies.Task) bool {
	return policy.Bundled || policy.ModeOf(task) == policies.Apply
}

// mayApply is like [MayApply]. A saved plan is consent too, because the operator has reviewed it.
func (j job) mayApply() bool { return j.saved != nil || MayApply(j.policy, j.task) }

// recordedMode returns the value of record.Target.Mode.
func (j job) recordedMode() string {
	if j.saved != nil || j.policy.Bundled {
		return ""
	}
	return string(j.policy.ModeOf(j.task))
}

// checkModes returns [ErrNothingToApply] if the run is an apply and may apply none of its jobs.
func (r *runner) checkModes(jobs []job) error {
	if r.isApply() && !slices.ContainsFunc(jobs, job.mayApply) {
		return ErrNothingToApply
	}
	return nil
}

// modePlanFinding says why an apply did not perform the job. It names the policy if all its
// tasks are in mode plan, so that a report shows one line for them.
func (j job) modePlanFinding() finding.Finding {
	subject := "policy " + j.policy.Name
	edit := j.modeEdit()
	if !edit.AllTasks {
		subject = "task " + j.name()
	}
	return finding.ForTarget(j.target.Name, finding.ModePlan, "%s is in mode plan, so it made only a dry run", subject).WithEdit(edit)
}

// modeEdit lets the job make changes on its target. If its whole policy is in mode plan there, the
// edit is for all tasks.
func (j job) modeEdit() finding.Edit {
	edit := finding.Set("mode", string(policies.Apply))
	edit.AllTasks = !slices.ContainsFunc(j.policy.Tasks, func(t policies.Task) bool { return t.Matches(j.target) && j.policy.ModeOf(t) == policies.Apply })
	return edit
}
