package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/policies"
)

const (
	followUpName = "follow-up"
	// followUpCron is one minute after each watch at the default interval, whose result it uses.
	followUpCron = "1-59/5 * * * *"
	// maxParallelFollowUps leaves half of the slots to the scheduled runs.
	maxParallelFollowUps = maxParallelRuns / 2

	// The delay of a recheck doubles from the first to the usual one, and is an hour for an old problem.
	firstRecheckDelay = 5 * time.Minute
	usualRecheckDelay = 20 * time.Minute
	oldProblemAge     = 3 * time.Hour
	// restFactor limits the rechecks that are slow, or may read all copies, to a part of the time.
	restFactor = 10
)

func followUpEntry() schedule.Entry {
	times, _ := schedule.Parse(followUpCron, "UTC") // a constant
	return schedule.Entry{Name: followUpName, Schedule: times}
}

// isRecheckDue reports whether to look again at a problem that began at since. improved is as in
// [record.Watch]. Times in the future come from a clock that was wrong, and delay nothing.
func isRecheckDue(state record.FollowUp, since, improved, now time.Time) bool {
	last := slices.MaxFunc([]time.Time{since, state.Checked}, time.Time.Compare)
	if last.Sub(now) > time.Hour {
		last = state.Checked
	}
	switch age := last.Sub(since); {
	case last.Sub(now) > time.Hour:
		return true
	case now.Before(state.BusyUntil) || !now.After(state.Checked):
		return false
	case improved.After(last):
		return true
	case age.Abs() >= oldProblemAge:
		return now.Sub(last) >= time.Hour
	default:
		return now.Sub(last) >= min(max(age.Truncate(firstRecheckDelay), firstRecheckDelay), usualRecheckDelay)
	}
}

// situation changes with all that can give a healthy target a problem to follow up. It saves
// evaluating that target in each round.
type situation struct {
	seq      int64 // of the audit log
	config   *loadedConfig
	improved int64 // see [record.Watch]; an instance that has become active needs evidence
	hour     int   // evidence ages
}

// followUpGroup is the tasks whose follow-ups on a target take turns: the custom ones, or the others.
type followUpGroup struct {
	name     string
	isCustom bool
	slots    *semaphore.Weighted // see maxParallelFollowUps
}

func newFollowUpGroups() []followUpGroup {
	return []followUpGroup{
		{name: followUpName, slots: semaphore.NewWeighted(maxParallelFollowUps)},
		{name: "custom " + followUpName, isCustom: true, slots: semaphore.NewWeighted(maxParallelFollowUps)},
	}
}

// followUp makes the rechecks and make-up runs that are due on all targets.
func (d *Daemon) followUp(ctx context.Context, round ScheduledRun) {
	for _, group := range d.followUpGroups {
		round.Batch = new(run.Batch)
		d.followUpGroup(ctx, round, group)
	}
}

func (d *Daemon) followUpGroup(ctx context.Context, round ScheduledRun, group followUpGroup) {
	if !slices.ContainsFunc(d.Tasks(), func(t Task) bool { return t.isCustom() == group.isCustom }) {
		return
	}
	seq, err := d.ledger.LastSeq(ctx)
	if err != nil { // the heartbeat reports it
		return
	}
	loaded := d.loaded.Load()
	d.performAll(ctx, round.on(loaded.watched()), func(ctx context.Context, r ScheduledRun) {
		state := d.state(r.Target.Name, group.name)
		if !state.lock.TryAcquire(1) { // slow rounds must not pile up
			return
		}
		defer state.lock.Release(1)
		improved := d.state(r.Target.Name, followUpName).improved.Load()
		present := situation{seq: seq, config: loaded, improved: improved, hour: round.At.Hour()}
		if present == state.healthyIn {
			return
		}
		release, err := acquireSlot(ctx, group.slots)
		if err != nil {
			return
		}
		defer release()
		isHealthy, err := d.followUpTarget(ctx, r, group)
		state.healthyIn = situation{}
		if isHealthy {
			state.healthyIn = present
		}
		if err != nil && ctx.Err() == nil && state.isNewProblem(err.Error()) {
			d.logger(r).Warn("cannot check the target again", "err", err)
		}
	})
}

func (d *Daemon) followUpTarget(ctx context.Context, r ScheduledRun, group followUpGroup) (isHealthy bool, err error) {
	watch, err := d.ledger.Watch(ctx, r.Target.Name)
	if err != nil || watch.Failures > 0 { // the watch shows at less cost when it can be reached again
		return false, err
	}
	if since, isStopped := watch.StoppedSince[""]; isStopped {
		if end, _ := d.loaded.Load().PlannedStops()[r.Target.Name].End("", since); r.At.Before(end) {
			return false, nil
		}
	}
	r.At = r.At.Add(d.Clock.Now().Sub(r.At).Truncate(firstRecheckDelay)) // it may have waited for several rounds
	r.Key = r.At.UTC().Format(time.RFC3339)
	problems, err := d.fleet.Rechecks(ctx, r.Target.Name)
	if err != nil {
		return false, err
	}
	hold, err := d.newestHold(ctx, r.Target)
	if err != nil {
		return false, err
	}
	latest := recheckRequest{hold: hold, damage: watch.DamagedAt}
	isHealthy = len(problems) == 0
	var errs []error
	for _, task := range d.Tasks() {
		if task.isCustom() != group.isCustom || !task.runsOn(r.Target) {
			continue
		}
		r.Task = &task
		state := watch.FollowUps[task.Name]
		isHealthy = isHealthy && r.At.After(d.makeUpDeadline(r, state.MakeUp))
		if latest.isUnchecked(state) && task.managesLogOf(r.Target) {
			isHealthy = false
			errs = append(errs, d.recheckOnce(ctx, r, latest))
			continue
		}
		since, hasProblem := problems[task.Name]
		if d.mayMakeUp(ctx, r, state.MakeUp) && state.MakeUp.From.After(since) {
			since = state.MakeUp.From
		} else if !hasProblem {
			continue
		}
		isDue := func(state record.FollowUp) bool { return isRecheckDue(state, since, watch.Improved, r.At) }
		if isDue(state) && d.mayRecheck(ctx, r) && (hasProblem || !d.waitsForHold(ctx, r)) {
			errs = append(errs, d.followUpTask(ctx, r, isDue))
		}
	}
	return isHealthy, errors.Join(errs...)
}

// mayRecheck reports whether the task has no run in progress that would outdate the result.
func (d *Daemon) mayRecheck(ctx context.Context, r ScheduledRun) bool {
	name := r.Target.Name
	return d.state(name, r.Task.Name).runs.Load() == 0 && d.ledger.CheckUnclaimed(ctx, name, r.targetLease()) == nil
}

// followUpTask claims and makes a recheck, and then a make-up run if the result calls for one.
func (d *Daemon) followUpTask(ctx context.Context, r ScheduledRun, isDue func(record.FollowUp) bool) error {
	var claimed *record.FollowUp
	err := d.updateFollowUp(ctx, r, func(state *record.FollowUp) {
		claimed = nil
		if isDue(*state) { // unless another agent was first
			state.Checked = r.At
			state.BusyUntil = r.At.Add(usualRecheckDelay)
			claimed = state
		}
	})
	if err != nil || claimed == nil {
		return err
	}

	recheck := r
	recheck.Task = new(*r.Task)
	recheck.Task.Settings.Mode = policies.Plan
	recheck.Kind = Recheck
	recheck.Trigger = "a dry run to check whether a problem has ended"
	res := d.attemptOnce(ctx, recheck)
	if res.err == nil && d.mayMakeUp(ctx, r, claimed.MakeUp) {
		res.err = d.makeUp(ctx, r, claimed.MakeUp, res.rec.Targets[0])
	}
	err = d.updateFollowUp(ctx, r, func(state *record.FollowUp) {
		state.BusyUntil = time.Time{}
		if r.Task.StoreTask != nil || res.elapsed > firstRecheckDelay {
			state.BusyUntil = r.At.Add(restFactor * res.elapsed)
		}
	})
	return errors.Join(res.err, err)
}

// attemptOnce makes a run without retries, because the next round takes their place.
func (d *Daemon) attemptOnce(ctx context.Context, r ScheduledRun) *result {
	res := &result{err: context.Canceled}
	d.withSlot(ctx, &r, func() { res = d.attempt(ctx, r, d.Clock.Now().Add(r.Task.Settings.Timeout)) })
	return res
}

// newsFilter returns the function that decides whether a recheck, which starts now, is recorded.
func (d *Daemon) newsFilter(ctx context.Context, r ScheduledRun) func(record.Record) bool {
	before := d.runIDs(ctx, r, 1)
	return func(rec record.Record) bool {
		isOvertaken := !slices.Equal(before, d.runIDs(ctx, r, 1))
		if isOvertaken || !d.fleet.Changes(ctx, rec) {
			return false
		}
		d.logger(r).Info("a recheck has changed the status", "run", rec.Run.ID)
		return true
	}
}

func (d *Daemon) updateFollowUp(ctx context.Context, r ScheduledRun, change func(*record.FollowUp)) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	return d.ledger.UpdateWatch(ctx, r.Target.Name, func(watch *record.Watch) {
		state := watch.FollowUps[r.Task.Name]
		change(&state)
		if watch.FollowUps == nil {
			watch.FollowUps = map[string]record.FollowUp{}
		}
		watch.FollowUps[r.Task.Name] = state
	})
}

// runIDs returns the newest runs of r's task on its target, or none if the ledger fails.
func (d *Daemon) runIDs(ctx context.Context, r ScheduledRun, limit int) []string {
	ids, _ := d.ledger.TaskRunIDs(ctx, r.Target.Name, r.Task.Policy.Name, r.Task.Policy.Tasks[0].Name, limit) // the status reports an error
	return ids
}

// lastResult returns the newest result of r's task on its target that matches.
func (d *Daemon) lastResult(ctx context.Context, r ScheduledRun, matches func(record.Record, record.Target) bool) (record.Target, bool) {
	for _, id := range d.runIDs(ctx, r, historyRows) {
		rec, err := d.ledger.Run(ctx, id)
		if err != nil {
			break
		}
		for _, t := range rec.Only(r.Target.Name).Targets {
			if schedule.Name(t.Policy, t.Task) == r.Task.Name && rec.Run.Outcome != record.Unfinished && matches(rec, t) {
				return t, true
			}
		}
	}
	return record.Target{}, false
}
