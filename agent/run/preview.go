package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/preview"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// dryPlan is the plan of a dry run that the guard has not blocked. It is kept until all jobs on the
// target are planned, because one job can let another remove more.
type dryPlan struct {
	sdk.Plan
	snapshot   snapshot.Snapshot // empty if the plan has needed none
	canArchive bool
	isSaved    bool
	plansAgain bool // an apply would, after these actions
}

func (r *runner) newDryPlan(j job, p proposal, checked guard.Result) *dryPlan {
	return &dryPlan{
		Plan:       checked.Plan,
		snapshot:   p.Snapshot,
		canArchive: p.canArchive,
		isSaved:    r.isSaving || j.saved != nil,
		plansAgain: checked.Plan.Replan || usesMuchSpace(checked) && mayDeleteBeforeTurn(j, checked),
	}
}

func (p *dryPlan) steps() space.Decision {
	if p.Space == nil {
		return space.Decision{}
	}
	return p.Space.Decision
}

// imagesDependOnRoom reports whether the images are left out only because the disk is tight.
func (p *dryPlan) imagesDependOnRoom() bool {
	images := p.steps().Images
	return images.Verdict == space.NoRoom || images.Verdict == space.Useless && p.Space.Disk.IsTight(images.Writes)
}

// mayMovePoints reports whether an apply may record media images or back up structures. If it measures
// the disk again, it may find more room than the plan has counted on.
func (p *dryPlan) mayMovePoints(j job, measuresAgain bool) bool {
	movesPoints := func(a sdk.Action) bool {
		required, _ := guard.RequiredCapability(a) // the guard has classified it
		return a.Kind == sdk.KindCommand && slices.Contains(j.traits().MovesPoints, required.Verb)
	}
	images := p.steps().Images
	return slices.ContainsFunc(p.Actions, movesPoints) || images.IsTaken() || images.Verdict == space.Waits ||
		measuresAgain && p.imagesDependOnRoom()
}

// previewJobs gives each dry run on one target its preview.
func (r *runner) previewJobs(ctx context.Context, results []result, cache *querycache.Cache) {
	for i, res := range results {
		plan := res.dryPlan
		if plan == nil {
			continue
		}
		if res.job.task.UsesStrategy() {
			results[i] = r.withPreview(ctx, res, followsMove(res, results), cache)
		}
		results[i].preview.IsUnknown = plan.Replan && !res.job.isBuiltin && !plan.isSaved
	}
	for i := range results {
		results[i].dryPlan = nil // it has every segment
	}
}

// withPreview returns the result of a job that manages a log with its preview. followsMove is set if an
// earlier job moves the recovery points.
func (r *runner) withPreview(ctx context.Context, res result, followsMove bool, cache *querycache.Cache) result {
	plan := res.dryPlan
	if followsMove && len(plan.snapshot.Inventories) == 0 && mayRemoveByOptIn(res.job) {
		snap, err := snapshot.Take(ctx, cache.View(), res.job.target, res.job.retention()) // from the plugin's responses
		if err != nil {
			res = r.newResult(ctx, res.job)
			res.end(ctx, err)
			return res
		}
		plan.snapshot = snap
	}
	res.preview = plan.preview(res.job, followsMove, plan.plansAgain)
	if problems := r.checkStoreForMarks(ctx, res, followsMove); len(problems) > 0 {
		plan.canArchive = false
		res.preview = plan.preview(res.job, followsMove, plan.plansAgain)
		if round := res.facts.Rounds[0]; !finding.Has(slices.Concat(round.Findings, round.ActionFindings), finding.StoreUnusable) {
			res.addFindings(problems...)
		}
	}
	if plan.imagesDependOnRoom() || plan.steps().ArchiveRest.Verdict == space.NoRoom {
		res.previewWithRoom = new(plan.preview(res.job, followsMove, true))
	}
	return res
}

// checkStoreForMarks returns a finding if the job's store is unusable, and an apply would need it
// after the actions of the plan.
func (r *runner) checkStoreForMarks(ctx context.Context, res result, followsMove bool) []finding.Finding {
	j := res.job
	if j.task.Store == "" || !res.preview.MediaImages && !followsMove {
		return nil
	}
	findings := r.storeChecker(j).Findings(ctx, r.Gate.LocalLogPath(j.target, res.dryPlan.snapshot.Directory))
	if !finding.Has(findings, finding.StoreUnusable) {
		return nil
	}
	withStore := *res.dryPlan
	withStore.canArchive = true
	marks := withStore.preview(j, followsMove, withStore.plansAgain).Marks
	if !slices.ContainsFunc(marks, func(m preview.Mark) bool { return m.Removal == record.ArchiveDelete }) {
		return nil
	}
	return findings
}

// followsMove reports whether another job on the target may move the recovery points before the apply of
// this one. A saved plan continues only after its own actions.
func followsMove(res result, onTarget []result) bool {
	if res.dryPlan.isSaved {
		return false
	}
	return slices.ContainsFunc(onTarget, func(other result) bool {
		plan := other.dryPlan
		return plan != nil && runsBefore(other.job, res.job) && plan.mayMovePoints(other.job, plan.plansAgain)
	})
}

// runsBefore reports whether an apply of j comes after an apply of other; see applyInOrder. Policies in
// mode plan are alternatives, so each is shown as if only it were applied.
func runsBefore(other, j job) bool {
	isEarlier := other.isUrgent() || other.position < j.position
	if !isEarlier || other.task.IsCustom() {
		return false
	}
	if j.policy.ModeOf(j.task) == policies.Apply {
		return other.policy.ModeOf(other.task) == policies.Apply
	}
	return other.policy.Name == j.policy.Name
}

// mayRemoveByOptIn reports whether the task has one of its platform's opt-ins for removing segments.
func mayRemoveByOptIn(j job) bool {
	for _, name := range j.traits().OptIns {
		if j.task.Allow.Has(policies.Capability{Kind: name}) {
			return true
		}
	}
	return false
}

// preview returns what an apply may do after the actions of the plan.
func (p *dryPlan) preview(j job, followsMove, measuresAgain bool) preview.Preview {
	in := preview.Input{
		Task: j.guarded(), Snapshot: p.snapshot.Snapshot, Actions: p.Actions, IsSaved: p.isSaved, CanArchive: p.canArchive,
		ImageBytes: p.steps().Images.Writes, DeleteCopy: drivers.DeleteCopy(j.task.Config),
	}
	recordsImages := j.hasLogDisk() && p.mayMovePoints(j, measuresAgain)
	if j.saved != nil && !j.saved.Afterwards.MediaImages {
		recordsImages = false
	}
	releases := slices.ContainsFunc(p.Actions, func(a sdk.Action) bool { return a.Kind == sdk.KindMarkArchived })
	var result preview.Preview
	switch {
	case recordsImages || followsMove:
		result = preview.AfterPointsMove(in)
	case measuresAgain || releases:
		result = preview.AfterActions(in)
	}
	result.MediaImages = recordsImages
	if j.saved != nil {
		isMarked := j.saved.Marked()
		result.Marks = slices.DeleteFunc(result.Marks, func(m preview.Mark) bool { return !isMarked(m.Segment) })
	}
	return result
}

// recordPreviews adds the preview of each dry run to its record. A job that lacks room gets further if
// another target on its machine frees space; see retryForRoom.
func (r *runner) recordPreviews(results []result) {
	freeing := map[string][]string{} // the names of targets, by machine
	for _, res := range results {
		if res.mayFreeSpace() {
			machine := r.Machines[res.record.Name]
			freeing[machine] = append(freeing[machine], res.record.Name)
		}
	}
	for i, res := range results {
		name := res.record.Name
		if res.previewWithRoom != nil && slices.ContainsFunc(freeing[r.Machines[name]], func(other string) bool { return other != name }) {
			results[i].preview = *res.previewWithRoom
		}
		results[i].record = account.WithPreview(res.record, results[i].preview)
	}
}

func (res result) mayFreeSpace() bool {
	deletes := func(a record.Action) bool {
		return a.Outcome == sdk.Planned && (a.Kind == sdk.KindDelete || a.Kind == sdk.KindDeleteFile)
	}
	return !res.job.traits().Migrates && (len(res.preview.Marks) > 0 || slices.ContainsFunc(res.record.Actions, deletes))
}
