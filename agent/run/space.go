package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// hasLogDisk reports whether the job manages a log that is on one file system or ASP.
func (j job) hasLogDisk() bool {
	_, ok := j.driver().(platform.SpaceReader)
	return ok && j.task.UsesStrategy()
}

// describeStorage returns what a plugin needs to know for [space.Decide].
func (r *runner) describeStorage(ctx context.Context, j job) sdk.Storage {
	if !j.hasLogDisk() {
		return sdk.Storage{}
	}
	var watch record.Watch
	if r.Ledger != nil {
		// Without it the estimates are only rougher. The check of the ledger reports damage.
		watch, _ = r.Ledger.Watch(ctx, j.target.Name)
	}
	request := sdk.Storage{
		Growth:       growthUntilNextRun(watch),
		Images:       watch.Images,
		WantsOptions: r.BytesToFree > 0,
	}
	for _, c := range r.constraintsFor(j)[1:] {
		request.OtherRules = append(request.OtherRules, c.Rule)
	}

	settings := r.Stores[j.task.Store]
	logPath := r.Gate.LocalLogPath(j.target, watch.Disk)
	request.CanArchive = settings.Kind != externalStore && !finding.Has(r.storeFindings(j, logPath), finding.StoreUnusable)
	request.SaveLibrary = settings.Library
	// A simulated disk does not count the files of a store.
	if local, ok := r.Backends[j.task.Store].(store.Local); ok && logPath != "" && !slices.Contains(r.Simulated, j.target.Name) {
		request.StoreOnDisk, _ = local.SharesFilesystem(logPath)
	}
	return request
}

// growthUntilNextRun expects runs under cron as often as they have come so far. An agent gets
// a day, because its trigger runs the task when the disk requires it.
func growthUntilNextRun(watch record.Watch) int64 {
	const day = 24 * time.Hour
	wait := watch.Growth.LongestGap
	if watch.Interval > 0 {
		wait = day
	}
	return watch.Growth.Within(wait)
}

// rememberImages keeps what a plan has learned about media images, for the watch after the run.
// The plan of another task on the target may still repeat what the ledger has.
func (r *runner) rememberImages(j job, plan *sdk.SpacePlan) {
	if plan == nil || !j.hasLogDisk() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.learnedImages[j.target.Name] == nil || j.request.Round > 1 {
		r.learnedImages[j.target.Name] = &plan.Images
	}
}

func mayNeedSpace(a sdk.Action) bool { return a.Kind == sdk.KindCommand || a.Kind == sdk.KindArchive }

// noLongerFits says why the disk lacks room for a saved plan, or returns "". saved.Space is that
// of a fresh plan.
func noLongerFits(saved sdk.Plan) string {
	if saved.Space == nil {
		return ""
	}
	steps := saved.Space.Decision
	deletes := 0
	for _, a := range saved.Actions {
		if a.Kind == sdk.KindCommand && steps.Images.Reason != "" {
			return "the media images cannot be recorded as planned: " + steps.Images.Reason
		}
		if a.Kind != sdk.KindDelete {
			continue
		}
		deletes++
		if steps.ArchiveRest.Segments > 0 && deletes > steps.Delete.Segments+steps.Archive.Segments {
			return fmt.Sprintf("%s cannot be archived as planned: %s", a.Segment, steps.ArchiveRest.Reason)
		}
	}
	return ""
}

// negligibleShare is the part of the free space that a step may write without a turn. The
// margin of an estimate covers that much for each of the targets that run at the same time.
const negligibleShare = 0.01

// needsTurn reports whether a plan wants so much space that it depends on what other queue
// managers do meanwhile.
func (a *applier) needsTurn(planned jobPlan) bool {
	plan := planned.plan.Space
	if a.turn != nil || planned.blocked || plan == nil || plan.Disk.Size == 0 {
		return false
	}
	free := plan.Disk.Free
	if plan.Disk.Staging == space.SaveFileElsewhere {
		free = min(free, plan.Disk.StagingFree)
	}
	steps := []space.Step{plan.Decision.Archive, plan.Decision.ArchiveRest, plan.Decision.Images}
	return slices.ContainsFunc(steps, func(s space.Step) bool {
		return (s.Verdict == space.Now || s.Verdict == space.NoRoom) && float64(s.Writes) > float64(free)*negligibleShare
	})
}

// deleteBeforeTurn cuts a first plan down to the deletes that need no space, so that they do
// not wait for a turn. It reports whether there are any. The next round has the other actions.
func (a *applier) deleteBeforeTurn(planned *jobPlan) bool {
	deletes := leadingDeletes(planned.plan.Actions)
	if len(deletes) == 0 || a.job.request.Round > 1 || a.job.saved != nil {
		return false
	}
	planned.plan.Actions = deletes
	planned.plan.Replan = true
	planned.record.Actions = planned.record.Actions[:len(deletes)]
	return true
}

// takeTurn waits until no other job uses much space on the target's machine. No query shows
// reliably which logs share a disk, so all on one machine are taken to do so. The turn lasts
// until the job ends, and so covers the deletes that follow its images.
func (a *applier) takeTurn(ctx context.Context) error {
	if a.writer != nil { // it may lock what the other job needs, such as a simulated estate
		writer := a.writer
		a.writer, a.clock = nil, nil
		if err := writer.Close(); err != nil {
			return err
		}
	}
	turn, err := a.Env().WaitForTurn(ctx, a.Machines[a.job.target.Name], a.job.target.Name)
	if err != nil {
		return err
	}
	a.turn = turn
	a.shared.invalidate()
	return nil
}

func (a *applier) endTurn(ctx context.Context) {
	if a.turn != nil {
		a.Env().ReleaseLease(ctx, a.turn, Done)
	}
}

// waitingJob is a job that ended with a step that did not fit.
type waitingJob struct {
	job    job // with the request for its next round
	shared *targetState
	needs  int64
}

// waitForRoom lists the job for retryForRoom if its last plan lacked room.
func (a *applier) waitForRoom(last *jobPlan) {
	if last.plan.Space == nil || last.blocked || a.job.saved != nil {
		return
	}
	steps := last.plan.Space.Decision
	for _, step := range []space.Step{steps.ArchiveRest, steps.Images} {
		if step.Verdict == space.NoRoom {
			a.nextRound()
			a.mu.Lock()
			a.waitingForRoom = append(a.waitingForRoom, waitingJob{job: a.job, shared: a.shared, needs: step.Writes})
			a.mu.Unlock()
			return
		}
	}
}

// retryForRoom continues the jobs that lacked room, smallest need first, if another job has
// freed space on their machine. Under cron, the next run may be a day too late. results[i]
// is the result of jobs[i].
func (r *runner) retryForRoom(ctx context.Context, jobs []job, results []record.Target) {
	waiting := slices.Clone(r.waitingForRoom)
	slices.SortFunc(waiting, func(a, b waitingJob) int { return cmp.Compare(a.needs, b.needs) })
	for _, w := range waiting {
		name := w.job.target.Name
		hasFreed := func(t record.Target) bool {
			return t.Name != name && r.Machines[t.Name] == r.Machines[name] && t.ReadBack != nil && t.ReadBack.BytesFreed > 0
		}
		i := slices.IndexFunc(jobs, func(j job) bool { return j.lease == w.job.lease })
		if ctx.Err() != nil || results[i].Error != "" || !results[i].ActionsComplete(false) || !slices.ContainsFunc(results, hasFreed) {
			continue
		}
		w.shared.invalidate()
		leaseCtx, stop := w.job.lease.Context(ctx)
		later := r.applyJob(leaseCtx, w.job, w.shared)
		stop()
		if later.Failure == FailedLocked {
			continue // another run looks after the target
		}
		if len(later.Segments) == 0 && len(later.Actions) == 0 { // the log could not be read
			results[i].Error, results[i].Failure = later.Error, later.Failure
			results[i].Findings = append(later.Findings, results[i].Findings...)
			continue
		}
		earlier := results[i].ReadBack
		if later.ReadBack == nil {
			later.ReadBack = earlier
		} else if earlier != nil {
			later.ReadBack.Deleted += earlier.Deleted
			later.ReadBack.BytesFreed += earlier.BytesFreed
		}
		results[i] = mergeRounds(results[i], later)
		r.recordLogSpace(ctx, jobs[i:i+1], nil, results[i:i+1])
	}
}
