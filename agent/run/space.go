package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// hasLogDisk reports whether the job manages a log that is on one file system or ASP.
func (j job) hasLogDisk() bool {
	_, ok := j.driver().(platform.SpaceReader)
	return ok && j.task.UsesStrategy()
}

// expectQueries returns the context for the queries of the job's plan.
func (j job) expectQueries(ctx context.Context) context.Context {
	if !j.hasLogDisk() {
		return ctx
	}
	return connect.ExpectBatches(ctx, j.driver().Traits().PlanBatches)
}

// describeStorage returns what a plugin needs to know for [space.Decide].
func (o Options) describeStorage(ctx context.Context, j job, watch record.Watch) sdk.Storage {
	if !j.hasLogDisk() {
		return sdk.Storage{}
	}
	request := sdk.Storage{
		Growth:       growthUntilNextRun(watch),
		GrowthPerDay: watch.Growth.BytesPerDay,
		Images:       watch.Images,
		HoldsEndIn:   atLeastUntilNextRun(o.holdsEndIn(ctx, j), watch),
		WantsOptions: o.BytesToFree > 0,
	}
	for _, c := range j.constraints[1:] {
		request.OtherRules = append(request.OtherRules, c.Rule)
	}

	settings := o.Stores[j.task.Store]
	logPath := o.Gate.LocalLogPath(j.target, watch.Disks.Of(disk.Log).Name)
	request.CanArchive = j.copying == perform.CopiesWork && !o.storeChecker(j).IsExternal() &&
		!finding.Has(o.storeChecker(j).Findings(ctx, logPath), finding.StoreUnusable)
	request.SaveLibrary = settings.Library
	if request.WantsOptions { // they may name a store for a task that has none
		request.SaveLibrary = o.Stores[o.storeChecker(j).Offer(ctx, logPath, o.BytesToFree).Task.Store].Library
	}
	request.StoreOnDisk = o.storeChecker(j).IsOnLogDisk(logPath)
	return request
}

// holdsEndIn returns the time until the last hold expires, or 0. It is only for a forecast, and the
// plan reports a ledger that cannot be read, so an error counts as a hold without an end.
func (o Options) holdsEndIn(ctx context.Context, j job) time.Duration {
	if o.Ledger == nil {
		return 0
	}
	holds, err := o.Holds(ctx, j.target.Name)
	if err != nil || len(holds) == 0 {
		return 0
	}
	now, err := o.AgentTime(ctx, j.target)
	if err != nil {
		return 0
	}
	var longest time.Duration
	for _, h := range holds {
		if h.Until.IsZero() {
			return 0
		}
		longest = max(longest, h.Until.Sub(now))
	}
	return longest
}

// atLeastUntilNextRun extends a wait that ends before the next run from cron, because only a run
// frees the disk. An agent starts one when the disk requires it. A wait of 0 has no end.
func atLeastUntilNextRun(wait time.Duration, watch record.Watch) time.Duration {
	if wait == 0 || watch.Interval > 0 {
		return wait
	}
	gap := min(watch.Growth.LongestGap, 24*time.Hour) // a longer one may have been an outage
	return max(wait, gap)
}

// watchForPlan returns the watch from which a job's plan takes the growth of the log disk. A manual apply
// has just measured the disk (see watchBeforeApply), and may record images because of what that shows. A
// manual dry run therefore adds the same measurement, without storing it.
func (r *runner) watchForPlan(ctx context.Context, j job, cache *querycache.Cache) record.Watch {
	if !j.hasLogDisk() {
		return record.Watch{}
	}
	watch := r.LastWatch(ctx, j.target.Name)
	if r.isApply() || r.Key != "" || watch.Growth.Start.IsZero() || j.target.IsTranscript {
		return watch
	}
	measured, spaceErr := j.driver().(platform.SpaceReader).LogSpace(ctx, cache.View(), j.target)
	now, timeErr := r.AgentTime(ctx, j.target)
	if spaceErr == nil && timeErr == nil && measured.Size > 0 { // the plan reports a disk that cannot be measured
		watch = watch.WithLogSpace(now, measured, false)
	}
	return watch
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

// imagesNeedNewerLog says why a saved plan must not record the media images of a new plan, or returns "".
// Images may use the room that is reserved for applications if they free more than they write. The
// plugin has counted all the log that they free, but a saved plan leaves the newer part of it.
func imagesNeedNewerLog(j job, plan sdk.Plan) string {
	if plan.Space == nil {
		return ""
	}
	step := plan.Space.Decision.Images
	images := space.Images{Bytes: step.Writes, IsMeasured: plan.Space.Images.Measured != nil}
	approved := j.saved.Totals.Afterwards.BytesFreed
	if step.Verdict != space.Now || step.Frees <= approved || images.MakeRoom(approved) || plan.Space.Disk.FitsBesideReserve(step.Writes) {
		return ""
	}
	return fmt.Sprintf("they would write up to %s of the %s free, and the saved plan then frees at most %s",
		humanize.BytesUp(step.Writes), humanize.Bytes(plan.Space.Disk.Free), humanize.Bytes(approved))
}

// negligibleShare is the part of the free space that a step may write without a turn. The
// margin of an estimate covers that much for each of the targets that run at the same time.
const negligibleShare = 0.01

// needsTurn reports whether the job must wait for its turn before it performs a plan.
func (t *lockedTask) needsTurn(checked guard.Result) bool {
	return t.turn == nil && usesMuchSpace(checked)
}

// usesMuchSpace reports whether a plan wants so much space that it depends on what other queue
// managers do meanwhile.
func usesMuchSpace(checked guard.Result) bool {
	plan := checked.Plan.Space
	if checked.IsBlocked() || plan == nil || plan.Disk.Size == 0 {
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

// mayDeleteBeforeTurn reports whether a first plan begins with deletes. They need no space, so
// they do not wait for a turn.
func mayDeleteBeforeTurn(j job, checked guard.Result) bool {
	return j.request.Round == 1 && j.saved == nil && len(checked.Approved.LeadingDeletes().Actions()) > 0
}

// takeTurn waits until no other job uses much space on the target's machine. No query shows
// reliably which logs share a disk, so all on one machine are taken to do so. The turn lasts
// until the job ends, and so covers the deletes that follow its images.
func (t *lockedTask) takeTurn(ctx context.Context) error {
	// The connection may lock what the other job needs, such as a simulated estate.
	if err := t.performer.Disconnect(); err != nil {
		return err
	}
	name := t.result.job.target.Name
	turn, err := t.runner.WaitForTurn(ctx, t.runner.Machines[name], name)
	if err != nil {
		return err
	}
	t.turn = turn
	t.shared.forgetResponses()
	return nil
}

// lackingRoom returns the bytes that the first step of a plan that does not fit would write, or 0.
func lackingRoom(j job, checked guard.Result) int64 {
	if checked.Plan.Space == nil || checked.IsBlocked() || j.endsWithSavedActions() {
		return 0
	}
	steps := checked.Plan.Space.Decision
	for _, step := range []space.Step{steps.ArchiveRest, steps.Images} {
		if step.Verdict == space.NoRoom {
			return max(step.Writes, 1)
		}
	}
	return 0
}

// retryForRoom continues the applied jobs that lacked room, smallest need first, if another job
// has freed space on their machine. Under cron, the next run may be a day too late.
func (r *runner) retryForRoom(ctx context.Context, results []result) {
	var waiting []int
	for i, res := range results {
		if res.lacksRoom > 0 && res.shared != nil && res.record.Error == "" && res.record.ActionsComplete(false) {
			waiting = append(waiting, i)
		}
	}
	slices.SortStableFunc(waiting, func(a, b int) int { return cmp.Compare(results[a].lacksRoom, results[b].lacksRoom) })
	for _, i := range waiting {
		name := results[i].job.target.Name
		hasFreed := func(other result) bool {
			t := other.record
			return t.Name != name && r.Machines[t.Name] == r.Machines[name] && t.ReadBack != nil && t.Totals.BytesFreed > 0
		}
		if ctx.Err() != nil || !slices.ContainsFunc(results, hasFreed) {
			continue
		}
		if later := r.continueJob(ctx, results[i]); later.record.Failure != record.FailedLocked { // otherwise another run looks after the target
			results[i] = later
		}
	}
	for i := range results {
		results[i].facts = account.Task{}
	}
}

// continueJob adds further rounds to a finished apply, and makes its record anew.
func (r *runner) continueJob(ctx context.Context, res result) result {
	ctx, done := r.trackCalls(ctx, res.job.target)
	defer done()
	res.shared.forgetResponses()
	res.job = res.job.after(res.facts)
	res.facts = res.facts.Continued()
	return r.finish(ctx, r.applyJob(ctx, res, res.shared))
}
