package run

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// job is one task of one policy on one target.
type job struct {
	position  int // among the jobs of the run
	target    mq.Target
	policy    policies.Policy
	task      policies.Task
	isBuiltin bool // its plugin is part of mqhk
	// constraints are its own, and then those of the other tasks in mode apply on its target.
	// The last ones may be only for a recovery window.
	constraints []Constraint
	windows     []WindowTask // of the other tasks in mode plan, if they bind; see [Config.Windows]

	suspensions []finding.Finding // see [Config.Suspensions]

	// statedWindow is the longest recovery window of the policies that bind it, without any promise.
	statedWindow time.Duration

	pluginErr error      // why its plugin is unusable, or nil
	kinds     []sdk.Kind // that its plugin declares
	request   sdk.Request
	host      SharedHost // set for a plugin that deletes files

	lease *operation.Lease // on the job, which keeps two agents from running it; nil unless the run is recorded
	// targetLease is set in a scheduled apply, which takes the lease on its target before it begins.
	targetLease *operation.Lease
	saved       *planfile.Task // nil unless a saved plan is applied

	// copying is what earlier rounds have shown. Unless copies work, a plan leaves them out.
	copying perform.Copying
}

// name returns "policy/task".
func (j job) name() string { return j.policy.Name + "/" + j.task.Name }

func (j job) driver() platform.Driver { return drivers.For(j.target) }

func (j job) traits() platform.Traits { return j.driver().Traits() }

// retention returns what the job's own task keeps.
func (j job) retention() platform.Retention { return j.constraints[0].Retention() }

// pluginRule returns the rule by which the job's plugin plans.
func (j job) pluginRule() recovery.RetentionRule {
	rule := j.retention().Rule
	rule.LacksWindow = j.keepsWholeLog()
	return rule
}

// guarded returns what the guard knows of the job.
func (j job) guarded() guard.Task {
	return guard.Task{
		Task:        j.task,
		Policy:      j.policy.Name,
		Target:      j.target,
		Driver:      j.driver(),
		Constraints: j.constraints,
		Suspensions: j.suspensions,
		Declared:    j.kinds,
		IsBuiltin:   j.isBuiltin,
	}
}

// jobs returns the run's jobs, ordered by target and then by policy.
func (r *runner) jobs() []job {
	var list []job
	for _, target := range r.Targets {
		for _, policy := range r.Policies {
			for _, task := range policy.Tasks {
				if task.Matches(target) {
					list = append(list, r.newJob(target, policy, task.On(target)))
				}
			}
		}
	}
	return list
}

func (r *runner) newJob(target mq.Target, policy policies.Policy, task policies.Task) job {
	constraints := []Constraint{ConstraintOf(policy, task)}
	for _, c := range r.Constraints(target) {
		c.Rule.DeletesUnlisted = constraints[0].Rule.DeletesUnlisted // only the task that deletes needs the permission
		if !slices.Contains(constraints, c) {
			constraints = append(constraints, c)
		}
	}
	j := job{target: target, policy: policy, task: task, isBuiltin: slices.Contains(r.Builtins, task.Plugin), constraints: constraints}
	if r.Windows != nil {
		j.obey(r.Windows(target))
	}
	j.statedWindow = j.keptWindow()
	if target.LacksWindow && !r.showsWithoutWindow(j) {
		j.keepWholeLog()
	}
	return j
}

func (r *runner) suspensionsOn(ctx context.Context, j job, target mq.Target) []finding.Finding {
	if r.Suspensions == nil {
		return nil
	}
	return j.completeFindings(r.Suspensions(ctx, j.policy, target))
}

// isPostponed reports whether a job starts only when the others have ended on all targets. A run
// that is not recorded changes nothing and holds no lease, so nothing waits for it.
func (r *runner) isPostponed(j job) bool { return r.isRecorded && j.task.IsCustom() }

// prepareJobs returns the run's jobs with their plugins started and their configuration
// checked, except for those that are postponed. A job whose plugin is unusable has pluginErr set.
// With a saved plan, such a plugin fails the whole run, because the plan can be applied only once.
// The plugin of a postponed job starts later, and fails only that job.
func (r *runner) prepareJobs(ctx context.Context) ([]job, error) {
	if r.Constraints == nil {
		return nil, ErrNoConstraints
	}
	jobs, err := r.selectSavedJobs(r.jobs())
	if err != nil {
		return nil, err
	}
	if len(jobs) == 0 {
		return nil, r.noJobError()
	}
	var toConfigure []*job
	for i, j := range jobs {
		jobs[i].position = i
		jobs[i].suspensions = r.suspensionsOn(ctx, j, j.target)
		if !r.isPostponed(j) {
			toConfigure = append(toConfigure, &jobs[i])
		}
	}
	if err := r.configureJobs(ctx, toConfigure); err != nil {
		return nil, err
	}
	if r.SavedPlan != nil {
		return jobs, pluginErrors(jobs)
	}
	return jobs, nil
}
