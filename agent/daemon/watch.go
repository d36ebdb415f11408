package daemon

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

const (
	// maxParallelWatches is higher than maxParallelRuns, because a watch needs little memory.
	maxParallelWatches = 32
	// minGrowth is the percentage points by which usage must grow before a trigger runs its
	// task again. Other files may keep a disk above the threshold for months.
	minGrowth = 2
	// smallImagesPercent is the size of media images for which the default threshold leaves room.
	smallImagesPercent = 5
	// criticalInterval is how often a trigger runs its task on a disk that has no room left to grow.
	criticalInterval = time.Hour
)

// watchList holds the targets that are watched at the same interval. All agents watch at the
// same times. A triggered run has the key of its watch, so only one of them executes it.
type watchList struct {
	interval time.Duration
	targets  []mq.Target
	triggers map[string][]*Task // by target
}

// newWatchLists puts each target in a list. Its interval is the shortest check_every of its
// tasks, or else the default.
func newWatchLists(targets []mq.Target, tasks []Task) []*watchList {
	triggers := map[string][]*Task{}
	for i, task := range tasks {
		if task.trigger() == nil && !task.deletesFiles() {
			continue
		}
		for _, target := range task.Targets {
			triggers[target.Name] = append(triggers[target.Name], &tasks[i])
		}
	}
	lists := map[time.Duration]*watchList{}
	for _, target := range targets {
		interval := watchInterval(triggers[target.Name])
		if lists[interval] == nil {
			lists[interval] = &watchList{interval: interval, triggers: triggers}
		}
		lists[interval].targets = append(lists[interval].targets, target)
	}
	var sorted []*watchList
	for _, interval := range slices.Sorted(maps.Keys(lists)) {
		sorted = append(sorted, lists[interval])
	}
	return sorted
}

func watchInterval(triggered []*Task) time.Duration {
	triggered = slices.DeleteFunc(slices.Clone(triggered), func(t *Task) bool { return t.trigger() == nil })
	if len(triggered) == 0 {
		return policies.DefaultWatchInterval
	}
	interval := triggered[0].trigger().CheckEvery
	for _, task := range triggered {
		interval = min(interval, task.trigger().CheckEvery)
	}
	return interval
}

// entry returns the list's entry for the schedule loop. The latest watch before now counts as
// missed, so that an agent watches as soon as it starts.
func (l *watchList) entry(now time.Time) schedule.Entry {
	every := "@every " + l.interval.String()
	times, _ := schedule.Parse(every, "UTC") // validated with the policy
	return schedule.Entry{Name: "watch " + every, Schedule: times, Settings: policies.Schedule{CatchUpWithin: l.interval}, Last: now.Add(-l.interval)}
}

// trigger returns the task's trigger, or nil.
func (t Task) trigger() *policies.Trigger { return t.Policy.TriggerOf(t.Policy.Tasks[0]) }

// filesTrigger is for a task that deletes files and has no trigger of its own. The files must
// reach their age, so more runs would free no more.
var filesTrigger = &policies.Trigger{UsedPercent: 80, MinInterval: time.Hour}

// deletesFiles reports whether the task can free the disks of the errors and trace directories.
func (t Task) deletesFiles() bool {
	return t.Settings.Mode == policies.Apply && slices.ContainsFunc(policies.Actions(policies.AllowDeleteFile), t.Policy.Tasks[0].Allow.Has)
}

// triggerDisk returns the fullest of the disks that can start the task, or the zero value.
func (t Task) triggerDisk(watch record.Watch) disk.Disk {
	var fullest disk.Disk
	for _, d := range watch.Disks {
		isForLog := d.Has(disk.Log) && !d.Replica && t.trigger() != nil
		isForFiles := (d.Has(disk.Errors) || d.Has(disk.Trace)) && !d.HasAmpleSpace() && t.deletesFiles()
		if (isForLog || isForFiles) && d.Error == "" && d.Size > 0 && d.Ratio() >= fullest.Ratio() {
			fullest = d
		}
	}
	return fullest
}

func hasLogSpace(target mq.Target) bool {
	_, ok := drivers.For(target).(platform.SpaceReader)
	return ok
}

// watch watches r.Target, and then runs each task whose trigger says that it is too full.
// Neither a blackout nor a run in progress keeps it from watching.
func (s *Scheduler) watch(ctx context.Context, list *watchList, r ScheduledRun) {
	watch, ok := s.watchOnce(ctx, r.Target, r.At, list.interval)
	if !ok || watch.Failures > 0 {
		return
	}
	for _, forFiles := range []bool{false, true} { // the log must not wait
		for _, task := range list.triggers[r.Target.Name] {
			if task.deletesFiles() == forFiles {
				r.Task = task
				s.runIfTriggered(ctx, r, watch)
			}
		}
	}
}

// watchOnce makes the watch that is due at the given time. It returns false if an earlier round
// is watching the target or has done so since then, so that slow rounds do not pile up.
func (s *Scheduler) watchOnce(ctx context.Context, target mq.Target, due time.Time, interval time.Duration) (record.Watch, bool) {
	state := s.state(target.Name, "watch")
	if !state.lock.TryAcquire(1) {
		return record.Watch{}, false
	}
	defer state.lock.Release(1)
	if state.lastWatched.After(due) && !state.lastWatched.After(s.Clock.Now()) {
		return record.Watch{}, false
	}
	release, err := acquireSlot(ctx, s.watchSlots)
	if err != nil {
		return record.Watch{}, false
	}
	defer release()
	state.lastWatched = s.Clock.Now()
	watch, err := s.Watch(ctx, target, interval)
	if ctx.Err() != nil {
		return record.Watch{}, false
	}
	s.state(target.Name, followUpName).improved.Store(watch.Improved.Unix())

	problem := watch.Error
	if err != nil {
		problem = err.Error()
	} else if alarms := watch.Alarms(); len(alarms) > 0 {
		problem = alarms[0].Message
	}
	if state.isNewProblem(problem) {
		s.Log.Warn("the watch found a problem", "target", target.Name, "err", problem)
	}
	return watch, true
}

// triggerUsage returns the percentage that a trigger compares with its threshold. Large media
// images count as used, so that the task runs while they still fit.
func triggerUsage(watch record.Watch, task *Task) int {
	d := task.triggerDisk(watch)
	recordsImages, _ := task.Policy.Tasks[0].Config.Get(sdk.SettingRecordImages).(bool)
	if !recordsImages || task.Settings.Mode != policies.Apply || d.Size == 0 {
		return d.Percent()
	}
	bytes := watch.Images.Bytes
	if watch.Images.Measured == nil { // the first estimate can be as large as the log that was added
		bytes = max(bytes, watch.Growth.BytesPerDay, watch.Growth.LastUsed-watch.Growth.Used)
	}
	d.Free -= max(bytes-d.Size/100*smallImagesPercent, 0)
	return d.Percent()
}

// runIfTriggered runs a task on a target whose disk is too full, unless it is running there already.
func (s *Scheduler) runIfTriggered(ctx context.Context, r ScheduledRun, watch record.Watch) {
	used := triggerUsage(watch, r.Task)
	trigger := cmp.Or(r.Task.trigger(), filesTrigger)
	state := s.state(r.Target.Name, r.Task.Name)
	if !state.lock.TryAcquire(1) {
		state.isDiskWaiting.Store(used >= trigger.UsedPercent)
		return
	}
	defer state.lock.Release(1)
	state.lowestUsed = min(state.lowestUsed, used)
	waited := r.At.Sub(state.lastTriggered).Abs()
	hasGrown := used >= state.lowestUsed+minGrowth
	isStillCritical := used >= finding.CriticalPercent && waited >= criticalInterval
	if used < trigger.UsedPercent || waited < trigger.MinInterval || !hasGrown && !isStillCritical {
		state.problem = ""
		return
	}
	reason, err := s.triggerReason(ctx, r, watch)
	if window, inBlackout := r.Task.Settings.BlackoutAt(s.Clock.Now()); inBlackout && reason != "" {
		err = fmt.Errorf("%s during the blackout %s", reason, window)
	}
	if err != nil {
		if ctx.Err() == nil && state.isNewProblem(err.Error()) {
			s.logger(r).Warn("trigger cannot start the task", "err", err)
		}
		return
	}
	if reason != "" {
		r.Trigger = reason
		state.lastTriggered = r.At
		state.lowestUsed = used
		s.complete(ctx, r)
	}
}

// triggerReason returns why a task must run. It returns "" if any agent started the task
// within the trigger's minimum interval.
func (s *Scheduler) triggerReason(ctx context.Context, check ScheduledRun, watch record.Watch) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	t := check.Task
	trigger := cmp.Or(t.trigger(), filesTrigger)
	isRecent := func(row ledger.ScheduledRunStatus) bool {
		return check.At.Sub(t.Schedule.KeyTime(row.Key)).Abs() < trigger.MinInterval // the ledger's clock may not be the agent's
	}
	for _, name := range []string{t.Name, ledger.TriggeredName(t.Name)} {
		if rows, err := s.Ledger.ScheduledRuns(ctx, check.Target.Name, name, keySearchLimit); err != nil || slices.ContainsFunc(rows, isRecent) {
			return "", err
		}
	}
	d := t.triggerDisk(watch)
	storage := d.RoleNames() + " disk"
	if driver, ok := drivers.For(check.Target).(platform.SpaceReader); ok && d.Has(disk.Log) {
		storage = driver.DiskNoun()
	}
	used := d.Percent()
	if used < trigger.UsedPercent {
		return fmt.Sprintf("the %s is %d%% full, and media images may soon not fit", storage, used), nil
	}
	return fmt.Sprintf("the %s is %d%% full (threshold %d%%)", storage, used, trigger.UsedPercent), nil
}
