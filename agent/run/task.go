package run

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/internal/preview"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxRounds limits how often a task is planned in one run. A plugin asks for another round when
// its actions make further ones possible. On a full disk these are: delete, archive what then fits
// (up to three times), record media images, and delete again.
const maxRounds = 6

// runTask takes one job through all its steps. A dry run leaves out those that need the lease. The
// result is valid with an error too, and shows what was done until then.
func (r *runner) runTask(ctx context.Context, j job, shared *targetState) (res result, err error) {
	res = result{job: j, record: r.newTargetRecord(j)}
	if j.pluginErr != nil {
		return res, j.pluginErr
	}
	firstRun, err := r.firstRunFindings(ctx, j)
	if err != nil {
		return res, err
	}

	var apply *lockedTask // nil in a dry run
	if r.isApply() && len(firstRun) == 0 {
		// Lease: no other run may change the target, and a new hold, note or restore cancels ctx.
		ctx, apply, err = r.lockTask(ctx, j, shared)
		if err != nil {
			return res, err
		}
		defer func() { res, err = apply.unlock(ctx, res, err) }()

		// Reconcile: observe what became of the actions that an earlier run left open.
		res.record.Findings, err = apply.reconcile(ctx)
		if err != nil {
			return res, err
		}
	}

	var rounds []roundActions
	hasActedLast := false // no plan has seen the effect of the last actions
	for {
		// Observe and plan: the plugin queries the target through the agent, which makes its own
		// snapshot of the same responses.
		var proposed proposal
		proposed, err = r.propose(ctx, j, shared)
		if err != nil {
			break
		}

		// Guard: a pure function decides what may be performed.
		checked := deferNewerLog(j, guard.Check(j.guarded(), proposed.Proposal, shared.removed))
		checked = checked.Block(firstRun...)
		if apply != nil {
			checked = checked.Block(r.configFindings(j)...)
		}

		// A step that needs much disk space waits for the other queue managers on the machine.
		if apply != nil && apply.needsTurn(checked) {
			if !mayDeleteBeforeTurn(j, checked) {
				err = apply.takeTurn(ctx)
				if err != nil {
					break
				}
				continue // they may have used or freed space
			}
			checked = checked.LeadingDeletes()
		}
		res = r.withPlan(ctx, res, j, proposed, checked)
		if apply != nil && !j.task.IsCustom() {
			res.record, err = apply.updateSidecar(ctx, j, res.record, proposed.Snapshot, checked.Plan.Actions)
		}
		round := newRoundActions(checked)
		wantsMore := checked.Plan.Replan // a later use of checked would keep every segment in memory

		// Perform: each action has a durable intent before it, and a recorded outcome after it.
		hasActedLast = apply != nil && err == nil && len(checked.Approved.Actions()) > 0
		if hasActedLast {
			res.record, round.outcomes, err = apply.performRound(ctx, res.record, j, proposed, checked)
		}
		rounds = append(rounds, round)

		if err != nil || !hasActedLast || j.endsWithSavedActions() || apply.rounds == maxRounds {
			break
		}
		next, ok := r.nextRound(j, rounds, wantsMore, apply.performer.Copying())
		if !ok {
			break
		}
		j = next
	}

	// Read back: observe the target once more, so that the record shows what is true now.
	if apply != nil && !j.task.IsCustom() {
		res, err = apply.readBack(ctx, res, err)
	}

	// Record: the record lists every action, whether or not it was performed.
	res.record = r.withActions(j, res.record, rounds)
	if apply != nil {
		res.record = apply.reportRefusal(ctx, res.record)
	}
	if err == nil && hasActedLast {
		res = apply.reassess(ctx, res)
	}
	res.record = r.compareWithEarlierApplies(ctx, res.record, apply != nil)
	return res, err
}

// result is what a job has found and done.
type result struct {
	job       job // with the request of its last plan
	record    record.Target
	isPlanned bool // the record has a plan
	isBlocked bool // none of the actions of the last plan may run

	// These fields are for the steps of the run that follow its jobs.
	saved       *planfile.Task    // if the run saves its plan
	copies      *neededCopies     // nil if the job has not observed a log with stores
	images      *sdk.ImageHistory // what the plans have learned about media images
	lacksRoom   int64             // the bytes that a step of the last plan needs, if it did not fit
	shared      *targetState      // set in an apply
	copiesRead  bool              // a dry run has read all needed copies
	released    *record.Released  // see releaseEarly
	lockedUntil time.Time         // when the lease of another run on the target expires

	// These fields are for the preview of a dry run.
	dryPlan         *dryPlan
	preview         preview.Preview
	previewWithRoom *preview.Preview // if the job lacks room, and another target frees some
}

// runJob is runTask with the error as part of the record.
func (r *runner) runJob(ctx context.Context, j job, shared *targetState) result {
	res, err := r.runTask(ctx, j, shared)
	if err == nil {
		return res
	}
	rec := &res.record
	stop, isStop := errors.AsType[*guard.StopError](err)
	switch {
	case isStop:
		if !slices.Contains(rec.Findings, stop.Finding) {
			rec.Findings = slices.Insert(rec.Findings, 0, stop.Finding)
		}
	case !res.isPlanned:
		return r.failedResult(j, replaceCancellation(ctx, err))
	case operation.IsLeaseLost(ctx):
		rec.Findings = slices.Insert(rec.Findings, 0, finding.ForTarget(j.target.Name, finding.RunStopped, "%v", context.Cause(ctx)))
	case ctx.Err() == nil: // otherwise the whole run counts as interrupted
		rec.Error = err.Error()
		rec.Failure = failureKind(err)
	}
	return res
}

// failedResult returns the result of a job that could not be planned.
func (r *runner) failedResult(j job, err error) result {
	res := result{job: j, record: r.newTargetRecord(j)}
	res.record.Error = err.Error()
	res.record.Failure = failureKind(err)
	if held, ok := errors.AsType[*ledger.LeaseHeldError](err); ok {
		res.lockedUntil = held.Until
	}
	return res
}

// isFirstRun reports whether an apply of the job would only be a dry run.
func (r *runner) isFirstRun(ctx context.Context, j job) (bool, error) {
	if r.Ledger == nil {
		return true, nil
	}
	if _, ok := j.task.Script(); ok {
		return r.isNewScript(ctx, j)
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
	r.ReleaseLease(ctx, j.targetLease, Planned) // a dry run keeps no restore waiting
	if _, ok := j.task.Script(); ok {
		return []finding.Finding{r.newScriptFinding(ctx, j)}, nil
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

// nextRound returns the job for another round, if one is needed. After an action on a segment has
// not succeeded there is none, because it would repeat that action. The exception is a copy: the
// work that needs none is planned again, and replaces what the last round has skipped.
func (r *runner) nextRound(j job, rounds []roundActions, wantsMore bool, copying perform.Copying) (job, bool) {
	endsCopies := copying > j.copying
	needsFinding := endsCopies && copying == perform.StoreFull // the next plan shows what is left
	if !wantsMore && !needsFinding {
		return j, false
	}
	isUnfinished := func(a record.Action) bool {
		isReplaced := endsCopies && (a.Kind == sdk.KindArchive || a.Outcome == sdk.Skipped)
		return guard.IsSegmentAction(a.Kind) && a.Outcome != sdk.Done && !isReplaced
	}
	last := &rounds[len(rounds)-1]
	if slices.ContainsFunc(r.withRoundActions(j, record.Target{}, *last).Actions, isUnfinished) {
		return j, false
	}
	last.omitsSkipped = endsCopies
	j.copying = max(j.copying, copying)
	j.request = nextRequest(j.request, r.withActions(j, record.Target{}, rounds))
	return j, true
}

// nextRequest returns the plugin's request for the round after those in rec.
func nextRequest(request sdk.Request, rec record.Target) sdk.Request {
	request.Round++
	request.PreviousResults = make([]sdk.Result, len(rec.Actions))
	for i, a := range rec.Actions {
		request.PreviousResults[i] = sdk.Result{
			Action: a.ID, State: a.Outcome, Evidence: a.Evidence, ExitCode: a.ExitCode, Unconfirmed: a.Unconfirmed, Rollback: a.Rollback,
		}
	}
	return request
}
