package run

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/copycheck"
	"github.com/mqhk/mqhk/agent/run/internal/extentcheck"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/preview"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// result is what a job has found and done.
type result struct {
	job job // with the request of its last plan
	// facts are collected while the jobs of the target run. Then finish replaces them with the record.
	facts  account.Task
	record record.Target

	// These fields are for the steps of the run that follow its jobs.
	saved       *planfile.Task    // if the run saves its plan
	savedFor    time.Duration     // how long that plan can wait for its apply
	copies      *copycheck.Needed // nil if the job has not observed a log with stores
	images      *sdk.ImageHistory // what the plans have learned about media images
	keptLog     *disk.KeptLog     // from the last plan; nil if no plan has judged the space
	lacksRoom   int64             // the bytes that a step of the last plan of an apply needs, if it did not fit
	usedBefore  int64             // see diskUseBeforeApply
	shared      *targetState      // set in an apply
	hadLease    bool              // the job has had the lease on its target, and so was no dry run
	lostLease   bool              // that lease has expired while the job had work left
	copiesRead  bool              // a dry run has read all needed copies
	released    *record.Released  // see releaseEarly
	extents     *extentcheck.Log  // as last seen; nil if there are none to verify
	lockedUntil time.Time         // when the lease of another run on the target expires

	// These fields are for the preview of a dry run.
	dryPlan         *dryPlan
	preview         preview.Preview
	previewWithRoom *preview.Preview // if the job lacks room, and another target frees some
}

// newResult returns the result of a job that has not started.
func (r *runner) newResult(ctx context.Context, j job) result {
	commands := func(a sdk.Action, isUnsaved bool) ([]sdk.Command, error) {
		return j.driver().Commands(a, isUnsaved, r.Stores[a.Store])
	}
	facts := account.Task{Unplanned: r.newTargetRecord(ctx, j), IsApply: r.isApply(), Migrates: j.traits().Migrates, Commands: commands}
	return result{job: j, facts: facts}
}

// notePlan keeps what the later steps of the run need from a plan of the job j.
func (res *result) notePlan(j job, p proposal) {
	res.job = j
	if p.copies != nil {
		res.copies = p.copies
	}
	res.extents = p.extents
	if space := p.Plan.Space; space != nil && j.hasLogDisk() {
		res.images = &space.Images
	}
	res.noteKeptLog(p.Plan)
}

// noteKeptLog keeps the forecast of a plan. The disk is measured at the end of the run, so after an
// apply it already shows what the plan has removed.
func (res *result) noteKeptLog(plan sdk.Plan) {
	if plan.Space == nil || !res.job.hasLogDisk() {
		return
	}
	kept := plan.Space.Kept
	if res.facts.IsApply {
		kept.Removable = 0
	}
	res.keptLog = &kept
}

// runJob is runTask with the error as one of the facts.
func (r *runner) runJob(ctx context.Context, res result, shared *targetState) result {
	err := r.runTask(ctx, &res, shared)
	if stop, isStop := errors.AsType[*guard.StopError](err); isStop {
		res.addFindings(stop.Finding)
		res.facts.CutShortBy = operation.CutShortBy(ctx)
	} else {
		res.end(ctx, err)
	}
	if res.lostLease {
		res.facts.CutShortBy = record.ByLedger
	}
	return res
}

// addFindings adds findings that belong to no round.
func (res *result) addFindings(findings ...finding.Finding) {
	res.facts.Findings = slices.Concat(res.facts.Findings, findings)
}

// end records how the job has ended. err is nil if it has run to its end.
func (res *result) end(ctx context.Context, err error) {
	res.facts.Ending = endingOf(ctx, err, len(res.facts.Rounds) > 0)
	if held, ok := errors.AsType[*ledger.LeaseHeldError](err); ok {
		res.lockedUntil = held.Until
	}
}

// finish returns res with its record. It keeps the facts only for a job that may be continued; see
// retryForRoom.
func (r *runner) finish(ctx context.Context, res result) result {
	res.record = r.earlier.Compare(ctx, account.Build(res.facts), res.hadLease)
	if res.lacksRoom == 0 {
		res.facts = account.Task{}
	}
	return res
}

// failedResult returns the finished result of a job that could not be planned.
func (r *runner) failedResult(ctx context.Context, j job, err error) result {
	res := r.newResult(ctx, j)
	res.end(ctx, err)
	res.record = account.Build(res.facts)
	return res
}
