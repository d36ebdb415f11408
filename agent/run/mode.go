package run

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/policies"
)

// ErrNothingToApply means that an apply was recorded as a dry run, because all its tasks are
// in mode plan.
var ErrNothingToApply = errors.New(`nothing was applied, because every selected task is in mode plan; ` +
	`set mode = "apply" in the policy, or omit --apply for a dry run`)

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

// dryRunner returns a runner for the same run that cannot open a writer.
func (r *runner) dryRunner() *runner {
	dry := *r
	dry.Gate = r.Gate.ReadOnly()
	dry.ledgerCheck = &r.batch.planCheck
	return &dry
}

// checkModes returns [ErrNothingToApply] if the run is an apply and may apply none of its jobs.
func (r *runner) checkModes(jobs []job) error {
	if r.Gate.Mode() == connect.Apply && !slices.ContainsFunc(jobs, job.mayApply) {
		return ErrNothingToApply
	}
	return nil
}

// runByMode runs the jobs of one target, and stores the record of jobs[i] in out[i]. In an
// apply, the jobs in mode plan are dry runs. They come last, so that they show what is left,
// and do not count as the first run on the target.
func (r *runner) runByMode(ctx context.Context, jobs []job, out []record.Target) {
	if r.Gate.Mode() != connect.Apply {
		r.runTarget(ctx, jobs, out)
		return
	}
	var applied, planned []int
	for i, j := range jobs {
		if j.mayApply() {
			applied = append(applied, i)
		} else {
			planned = append(planned, i)
		}
	}
	r.runSome(ctx, jobs, applied, out)
	r.dryRunner().runSome(ctx, jobs, planned, out)
	for _, i := range planned {
		out[i].Findings = append(out[i].Findings, jobs[i].modePlanFinding())
	}
}

// runSome runs the jobs with the given indexes.
func (r *runner) runSome(ctx context.Context, jobs []job, indexes []int, out []record.Target) {
	if len(indexes) == 0 {
		return
	}
	var selected []job
	for _, i := range indexes {
		selected = append(selected, jobs[i])
	}
	results := make([]record.Target, len(selected))
	r.runTarget(ctx, selected, results)
	for n, i := range indexes {
		out[i] = results[n]
	}
}

// modePlanFinding says why an apply did not perform the job. It names the policy if all its
// tasks are in mode plan, so that a report shows one line for them.
func (j job) modePlanFinding() finding.Finding {
	subject := "policy " + j.policy.Name
	if slices.ContainsFunc(j.policy.Tasks, func(t policies.Task) bool { return MayApply(j.policy, t) }) {
		subject = "task " + j.name()
	}
	return finding.ForTarget(j.target.Name, finding.ModePlan,
		`%s is in mode plan, so it made only a dry run; to let it make changes, set mode = "apply" in %s`, subject, j.policy.At.File)
}
