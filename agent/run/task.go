package run

import (
	"context"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxRounds limits how often a task is planned in one run. A plugin asks for another round when
// its actions make further ones possible. On a full disk these are: delete, archive what then fits
// (up to three times), record media images, and delete again.
const maxRounds = 6

// runTask takes a job through all its steps, and adds what happens to the facts of res. The record is
// made later, from those facts alone; see package account.
func (r *runner) runTask(ctx context.Context, res *result, shared *targetState) error {
	if res.job.pluginErr != nil {
		return res.job.pluginErr
	}
	target, err := r.WithPromises(ctx, res.job.target)
	if err != nil {
		return err
	}
	res.job.target = target
	res.job, err = r.withInstances(ctx, res.job)
	if err != nil {
		return err
	}
	firstRun, err := r.firstRunFindings(ctx, res.job)
	if err != nil {
		return err
	}
	if !r.isApply() || len(firstRun) > 0 {
		return r.planTask(ctx, res, shared, firstRun)
	}
	return r.applyTask(ctx, res, shared)
}

// planTask makes a dry run, which is one round without its actions. firstRun says why an apply is only
// a dry run, if it is.
func (r *runner) planTask(ctx context.Context, res *result, shared *targetState, firstRun []finding.Finding) error {
	j := res.job

	// Observe and plan: the plugin queries the target through the agent, which makes its own
	// snapshot of the same responses.
	proposed, err := r.propose(ctx, j, shared)
	if err != nil {
		return err
	}

	j = j.withCutoff(proposed.cutoff)

	// Guard: a pure function decides what may be performed.
	checked := j.check(proposed, shared).Block(firstRun...)

	round := r.newRound(ctx, j, proposed, checked)
	if err := interruption(ctx); err != nil {
		return err
	}
	if err := r.recordPromiseOfScripts(ctx, j, proposed, round); err != nil {
		return err
	}
	res.notePlan(j, proposed)
	res.facts.Rounds = append(res.facts.Rounds, round)
	if !checked.IsBlocked() && !j.guarded().IsSuspended() {
		res.dryPlan = r.newDryPlan(j, proposed, checked)
	}
	if r.isSaving {
		res.saved = savedTask(j, pluginRecord(j.task.Plugin, proposed.plugin), checked, res.facts.Unplanned)
		res.savedFor = savedPlanValidity(j, proposed.inventories)
	}
	return nil
}

// applyTask plans and performs rounds until the job is done, and then looks at the result.
func (r *runner) applyTask(ctx context.Context, res *result, shared *targetState) (err error) {
	// Lease: no other run may change the target, and a new hold, note or restore cancels ctx.
	ctx, task, err := r.lockTask(ctx, res, shared)
	if err != nil {
		return err
	}
	defer func() { err = task.unlock(ctx, err) }()

	// Reconcile: observe what became of the actions that an earlier run left open.
	if err := task.reconcile(ctx); err != nil {
		return err
	}

	roundsErr := task.performRounds(ctx)

	// Read back: observe the log once more, also after an error, so that the record shows what is true now.
	readBackErr := task.readBack(ctx, roundsErr == nil && !res.facts.HasUndoneAction())
	task.noteRefusal(ctx)
	if roundsErr != nil {
		res.lacksRoom = 0 // it is not tried again
		return roundsErr
	}
	if readBackErr != nil {
		return readBackErr
	}

	// Only another plan can show whether the last actions have resolved a warning.
	if res.facts.NeedsFinalPlan(res.job.hasLogDisk()) {
		task.makeFinalPlan(ctx)
	}
	return nil
}

// performRounds adds rounds to the facts until the plugin asks for no more. If ctx ends, it returns an
// error only if work is left.
func (t *lockedTask) performRounds(ctx context.Context) error {
	res := t.result
	j := res.job
	for {
		// Observe, plan and guard, as in a dry run.
		proposed, checked, err := t.planRound(ctx, j)
		if err != nil {
			return err
		}
		j = j.withCutoff(proposed.cutoff)
		round := t.runner.newRound(ctx, j, proposed, checked)
		if err := interruption(ctx); err != nil {
			return err
		}
		res.notePlan(j, proposed)
		res.lacksRoom = lackingRoom(j, checked)
		wantsMore := checked.Plan.Replan // a later use of checked would keep every segment in memory

		// Perform: each action has a durable intent before it, and a recorded outcome after it.
		round, err = t.performRound(ctx, j, proposed, checked, round)
		res.facts.Rounds = append(res.facts.Rounds, round)
		if err != nil {
			return err
		}
		if err := interruption(ctx); err != nil && res.facts.HasUndoneAction() {
			return err
		}

		copying := t.performer.Copying()
		hasFilledStore := copying > j.copying && copying == perform.StoreFull // the next plan reports what is left
		mayContinue := round.Outcomes != nil && !j.endsWithSavedActions() && t.rounds < maxRounds
		isWorthPlanning := (wantsMore || hasFilledStore) && !res.facts.WouldRepeatAction(copying)
		if !mayContinue || !isWorthPlanning && !round.Outcomes.HasChangedExtent() {
			return nil
		}
		j.copying = max(j.copying, copying)
		j = j.after(res.facts)
	}
}

// interruption returns an error if a signal, the timeout or the loss of a lease has ended ctx. A plan that
// was made meanwhile must be discarded, because its findings may be about canceled queries.
func interruption(ctx context.Context) error {
	if operation.CutShortBy(ctx) == "" {
		return nil
	}
	return context.Cause(ctx)
}

// planRound returns the next plan of an apply, as the guard has checked it. A step that needs much disk
// space waits for the other queue managers on the machine, but the deletes before it do not.
func (t *lockedTask) planRound(ctx context.Context, j job) (proposal, guard.Result, error) {
	for {
		proposed, err := t.runner.propose(ctx, j, t.shared)
		if err != nil {
			return proposal{}, guard.Result{}, err
		}
		checked := j.withCutoff(proposed.cutoff).check(proposed, t.shared).Block(t.runner.configFindings(j)...)
		if !t.needsTurn(checked) {
			return proposed, checked, nil
		}
		if mayDeleteBeforeTurn(j, checked) {
			return proposed, checked.LeadingDeletes(), nil
		}
		// The others may use or free space meanwhile, so the job then plans again.
		if err := t.takeTurn(ctx); err != nil {
			return proposal{}, guard.Result{}, err
		}
	}
}

// check has the guard check a proposal of the job.
func (j job) check(p proposal, shared *targetState) guard.Result {
	return deferNewerLog(j, guard.Check(j.guarded(), p.Proposal, shared.removed))
}

// after returns the job for the plan that follows the rounds so far. Its request has their results.
func (j job) after(facts account.Task) job {
	j.request.Round++
	j.request.PreviousResults = facts.Results(j.copying)
	return j
}

// isFirstRun reports whether an apply of the job would only be a dry run.
func (r *runner) isFirstRun(ctx context.Context, j job) (bool, error) {
	if r.Ledger == nil {
		return true, nil
	}
	if j.mayRunProposals() {
		return r.earlier.IsNewScript(ctx, r.newTargetRecord(ctx, j))
	}
	// A run of one plugin must not count as the dry run of another that is due at the same time.
	// Where nothing is deleted without an opt-in, it may, so that backups start at once.
	plugin := j.task.Plugin
	if _, hasOptIn := j.guarded().OptIn(sdk.KindDelete); hasOptIn {
		plugin = ""
	}
	observed, err := r.Ledger.LastObserved(ctx, j.target.Name, plugin)
	if err != nil {
		return false, err
	}
	return observed.IsZero(), nil
}

// firstRunFindings returns a finding if an apply must be a dry run, because the ledger has no
// record of the target. The operator may have chosen the wrong ledger, which would lack the
// target's holds and notes. It then releases the job's lease on the target.
func (r *runner) firstRunFindings(ctx context.Context, j job) ([]finding.Finding, error) {
	if !r.isApply() {
		return nil, nil
	}
	isFirst, err := r.isFirstRun(ctx, j)
	if err != nil || !isFirst {
		return nil, err
	}
	r.ReleaseLease(ctx, j.targetLease, record.Planned) // a dry run keeps no restore waiting
	if j.mayRunProposals() {
		script, _ := j.task.Script()
		return []finding.Finding{finding.ForTarget(j.target.Name, finding.FirstRun,
			"script %s is new in task %s, or has changed, so this first run is a dry run", script, j.name())}, nil
	}
	subject := "this target"
	if isKnown, _ := r.Ledger.HasObserved(ctx, j.target.Name); isKnown {
		subject = "plugin " + j.task.Plugin + " on this target"
	}
	return []finding.Finding{finding.ForTarget(j.target.Name, finding.FirstRun,
		"the ledger has no record of %s yet, so this first run is a dry run", subject)}, nil
}

// configFindings returns a finding if the configuration on disk differs from the one that this run
// uses. It is reported even if there is nothing to do.
func (r *runner) configFindings(j job) []finding.Finding {
	if r.CheckConfig == nil {
		return nil
	}
	if err := r.CheckConfig(); err != nil {
		return []finding.Finding{finding.ForTarget(j.target.Name, finding.RunStopped, "%v", err)}
	}
	return nil
}
