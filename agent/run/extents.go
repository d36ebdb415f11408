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
	// maxAlarmDelay replaces maxVerifyTime if the run has a critical finding, because findings are sent
	// only when the run ends.
	maxAlarmDelay = 5 * time.Minute
	// maxLeaseDelay is how long the reading may keep the leases of the run's tasks.
	maxLeaseDelay = 5 * time.Second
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
		var suspects []string // they differ from their copies
		for _, f := range res.record.Findings {
			if f.Code == finding.SegmentDamaged {
				suspects = append(suspects, f.Object)
			}
		}
		v, err := r.extentChecker(res.job).Plan(ctx, res.extents, res.hadLease, suspects)
		if err != nil {
			r.Log.Warn("cannot verify the extents", "target", res.job.target.Name, "err", err)
		} else if v != nil {
			due = append(due, work{v, &results[i]})
		}
	}
	if len(due) == 0 {
		return
	}
	isAwaited := func() bool { return false }
	if r.EndCleanUp != nil {
		isAwaited = r.EndCleanUp()
	}
	defer r.releaseSoon(ctx, results)()

	limit := maxVerifyTime
	isCritical := func(f finding.Finding) bool { return f.Severity == finding.Critical }
	if slices.ContainsFunc(results, func(res result) bool { return slices.ContainsFunc(res.record.Findings, isCritical) }) {
		limit = maxAlarmDelay
	}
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
		if w.Left > 0 {
			f := finding.ForTarget(j.target.Name, finding.CheckSkipped, "%s could not be read in this run, and the next apply goes on", j.target.Platform.CountSegments(w.Left))
			w.res.record.Findings = append(w.res.record.Findings, f.About(finding.ExtentChecksums).WithRemedy("No action needed, unless every apply reports this; see docs/guides/load.md#checksums-of-extents."))
		}
		if w.Rewritten != "" {
			f := finding.ForTarget(j.target.Name, finding.RecoveryPointWentBack, "MQ has written %s again since mqhk recorded its checksum: the log was restored from a backup", w.Rewritten)
			w.res.record.Findings = append(w.res.record.Findings, f.NonBlocking().CompleteRemedy(j.target))
		}
		if len(w.Changed) > 0 || w.Rewritten != "" {
			isExplained := func(f finding.Finding) bool {
				return f.Code == finding.SegmentDamaged && slices.Contains(w.Changed, f.Object)
			}
			w.res.record.Findings = slices.DeleteFunc(slices.Clone(w.res.record.Findings), isExplained)
			r.reportVerification(ctx, jobs[slices.IndexFunc(jobs, func(other job) bool { return other.position == j.position })], w.res)
		}
	})
}

// releaseSoon releases the leases of the jobs after maxLeaseDelay, so that an operator's apply need not wait for
// a long reading. The caller must call the returned function before it uses the results' field released.
func (r *runner) releaseSoon(ctx context.Context, results []result) (stop func()) {
	ended := slices.Clone(results)
	done := make(chan struct{})
	timer := time.AfterFunc(maxLeaseDelay, func() {
		defer close(done)
		for i, res := range ended {
			if res.released == nil {
				ended[i].released = r.release(ctx, res.job, res.record)
			}
		}
	})
	return func() {
		if timer.Stop() {
			return
		}
		<-done
		for i := range results {
			results[i].released = ended[i].released
		}
	}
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
