package run

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/extentcheck"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
)

const (
	// maxVerifyTime limits the reading of extents in one run. At the default rate, it is enough for 350 GiB.
	maxVerifyTime = time.Hour
	// timeToFinish is what the reading leaves of a run's timeout, for its report and its last watch.
	timeToFinish = 2 * time.Minute
)

func (r *runner) extentChecker(j job) extentcheck.Checker {
	return extentcheck.Checker{Env: r.Env, Target: j.target, Store: j.task.Store}
}

// recheckChangedExtents lets the first plan of a job see the extents that an operator has replaced.
func (r *runner) recheckChangedExtents(ctx context.Context, j job, cache *querycache.Cache) {
	if !r.isRecorded || !j.task.UsesStrategy() || j.request.Round > 1 || !j.traits().MarksArchived {
		return
	}
	sidecar, _ := operation.ReadSidecar(ctx, cache.Source(), j.target.ManagerName()) // the plan reports an error
	if err := r.extentChecker(j).Recheck(ctx, sidecar.Loss); err != nil {
		r.Log.Info("cannot read a changed extent again", "target", j.target.Name, "err", err) // it stays reported
	}
}

// verifyExtents reads the extents that are due, and adds what it finds to the results. It follows the
// clean-up of all targets, and first releases what could keep another clean-up waiting.
func (r *runner) verifyExtents(ctx context.Context, jobs []job, results []result) {
	type work struct {
		*extentcheck.Verification
		res *result
	}
	var due []work
	isPlanned := map[string]bool{}
	for i, res := range slices.Backward(results) { // the last job of a target has seen what is left
		if res.extents == nil || isPlanned[res.job.target.Name] || ctx.Err() != nil {
			continue
		}
		isPlanned[res.job.target.Name] = true
		v, err := r.extentChecker(res.job).Plan(ctx, res.extents, res.hadLease)
		if err != nil {
			r.Log.Warn("cannot verify the extents", "target", res.job.target.Name, "err", err)
		} else if v != nil {
			due = append(due, work{v, &results[i]})
		}
	}
	if len(due) == 0 {
		return
	}
	for i, res := range results {
		if res.released == nil {
			results[i].released = r.releaseEarly(ctx, res.job, res.record)
		}
	}
	isAwaited := func() bool { return false }
	if r.EndCleanUp != nil {
		isAwaited = r.EndCleanUp()
	}

	limit := maxVerifyTime
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)-min(timeToFinish, time.Until(deadline)/2))
	}
	readCtx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	forEachParallel(maxParallelTargets, due, func(w work) {
		j := w.res.job
		if err := w.Run(readCtx, isAwaited); err != nil {
			f := finding.ForTarget(j.target.Name, finding.NotChecked, "extents could not be compared with their checksums: %v", err).About(finding.ExtentChecksums).
				WithRemedy("Check that mqhk may read the extents, and run `mqhk target check {target}`. The next apply tries again.")
			w.res.record.Findings = append(w.res.record.Findings, f.CompleteRemedy(j.target))
		}
		if w.HasNews {
			r.reportVerification(ctx, jobs[slices.IndexFunc(jobs, func(other job) bool { return other.position == j.position })], w.res)
		}
	})
}

// reportVerification plans the job j once more, and takes from that plan what the changed extents mean for
// a recovery. An apply also tells the other hosts.
func (r *runner) reportVerification(ctx context.Context, j job, res *result) {
	j.lease = nil
	j.targetLease = nil
	j.saved = nil
	plan := r.dryRunner().planTarget(ctx, []job{j})[0].record
	rec := &res.record
	if plan.Error != "" {
		f := finding.ForTarget(j.target.Name, finding.SegmentDamaged, "an extent differs from its checksum, and the effect is unknown: %s", plan.Error)
		plan.Findings = []finding.Finding{f.WithRemedy("Run `mqhk run --target {target}`.").CompleteRemedy(j.target)}
	} else {
		takeRecovery(rec, plan)
	}
	for _, f := range plan.Findings {
		if !f.PreventsRecovery() && f.Code != finding.HeldLogLost {
			continue
		}
		rec.Findings = slices.DeleteFunc(rec.Findings, func(old finding.Finding) bool { return old.Code == f.Code && old.Object == f.Object })
		rec.Findings = slices.Insert(rec.Findings, 0, f)
	}
	if res.hadLease {
		rec.Findings = append(rec.Findings, sidecarFindings(ctx, j, r.WriteSidecar(ctx, j.target, nil))...)
	}
}

// takeRecovery gives a result the usable backups of a later plan, and its readiness if a recovery would fail.
func takeRecovery(rec *record.Target, plan record.Target) {
	rec.Recovery.Window = plan.Recovery.Window
	rec.Recovery.KeptSince = plan.Recovery.KeptSince
	if !slices.ContainsFunc(plan.Findings, finding.Finding.PreventsRecovery) {
		return
	}
	rec.Recovery.Readiness = plan.Recovery.Readiness
	if rec.ReadBack != nil {
		rec.ReadBack.Readiness = plan.Recovery.Readiness
	}
}
