package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// maxScheduledAge limits how long a slow schedule makes a run count as evidence.
const maxScheduledAge = 8 * 24 * time.Hour

// expectedTask is a task of the configuration.
type expectedTask struct {
	policies.Task
	mode           policies.Mode
	entry          schedule.Entry // has only a name if there is no schedule
	maxAge         time.Duration
	warningPercent int  // 0 if the task has no such setting
	isChosen       bool // an operator wrote or named it, and it is not only for files
	hasTrigger     bool

	// Most targets ask for the same times, and finding the end of a blackout is slow.
	nextRuns, deadlines map[time.Time]time.Time
}

func (c Config) tasks() (tasks []expectedTask) {
	for _, policy := range c.Policies {
		for _, task := range policy.AllTasks() {
			entry, _ := schedule.NewEntry(policy, task) // validated with the configuration
			expected := expectedTask{
				Task:       task,
				mode:       policy.ModeOf(task),
				entry:      entry,
				isChosen:   !policy.Bundled && !policy.IsExtra(task), // the bundled policies replace a lost policy file
				hasTrigger: policy.TriggerOf(task) != nil,
				deadlines:  map[time.Time]time.Time{},
				nextRuns:   map[time.Time]time.Time{},
			}
			if task.Plugin != "" { // store tasks run much less often
				expected.maxAge = c.MaxAge
			}
			if c.DiskWarningPercent != nil {
				expected.warningPercent = c.DiskWarningPercent(task)
			}
			tasks = append(tasks, expected)
		}
	}
	return tasks
}

func (t expectedTask) isScheduled() bool { return t.entry.Settings.Cron != "" }

func (t expectedTask) isPrune() bool {
	return t.Plugin == "" && t.Name == policies.StoreTask{Operation: policies.PruneStore, Store: t.Store}.Name()
}

func (t expectedTask) inBlackout(now time.Time) bool {
	_, inBlackout := t.entry.Settings.BlackoutAt(now)
	return inBlackout
}

// nextRun returns when an agent can next start the task, or the zero time if it has no schedule.
func (t expectedTask) nextRun(now time.Time) time.Time {
	next, ok := t.nextRuns[now]
	if ok {
		return next
	}
	if t.hasTrigger && t.mode == policies.Apply && !t.inBlackout(now) {
		next = now
	} else if upcoming := t.entry.Upcoming(now, 1); len(upcoming) > 0 {
		next = upcoming[0].Start
	}
	t.nextRuns[now] = next
	return next
}

// deadline is like [schedule.Entry.Deadline].
func (t expectedTask) deadline(after time.Time) time.Time {
	next, _ := t.entry.Schedule.Next(after)
	deadline, ok := t.deadlines[next.At]
	if !ok {
		deadline = t.entry.Deadline(after)
		t.deadlines[next.At] = deadline
	}
	return deadline
}

// validity returns how long a run of the task counts as evidence: until the next scheduled one
// should have ended, and at least minimum.
func (t expectedTask) validity(at time.Time, minimum time.Duration) time.Duration {
	next, ok := t.entry.Schedule.Next(at)
	if !ok {
		return minimum
	}
	scheduled := next.At.Sub(at) + t.entry.Settings.Jitter + t.entry.Settings.Timeout
	return max(minimum, min(scheduled, maxScheduledAge))
}

// earliestRun returns the next run of a task that manages the log in a mode, or the zero time.
// The blackout of one task stops all.
func earliestRun(tasks []expectedTask, mode policies.Mode, now time.Time) (earliest time.Time) {
	for _, task := range tasks {
		if task.mode != mode || !task.UsesStrategy() {
			continue
		}
		next := task.nextRun(now)
		if task.inBlackout(now) {
			return next
		}
		if !next.IsZero() && (earliest.IsZero() || next.Before(earliest)) {
			earliest = next
		}
	}
	return earliest
}

// evidence collects what is known about a configured target. tasks are those that match it.
func (f *Fleet) evidence(target mq.Target, tasks []expectedTask, now time.Time) monitor.Evidence {
	if simulated, ok := f.clocks[target.Name]; ok {
		now = simulated
	}
	minAge := cmp.Or(f.config.MaxAge, monitor.DefaultMaxAge)
	e := monitor.Evidence{Now: now, Configured: true, Watch: f.watches[target.Name], Stores: f.stores, MaxAge: minAge}
	e.Backup = f.notedBackup(target.Name, now)
	e.CompareStores = !f.config.IsLocalElsewhere[target.Name]
	for _, task := range tasks {
		if task.Plugin == "" {
			continue
		}
		task.Task = task.On(target)
		t := f.runsByTask[target.Name][task.entry.Name].evidence(task, e, f.newestRun(target.Name, task.Plugin))
		if !t.At.IsZero() && t.At.Before(e.Watch.LastRetired()) { // it may be about a deleted queue manager
			t = new(taskRuns).evidence(task, e, &Run{})
		}
		validity := minAge
		if !t.At.IsZero() && f.config.MaxAge == 0 {
			validity = task.validity(t.At, minAge)
		}
		t.Expires = t.At.Add(validity)
		t.KeptSince = f.keptSince(target.Name, t.Name, now)
		e.Tasks = append(e.Tasks, t)

		if task.warningPercent > 0 && (e.WarningPercent == 0 || task.warningPercent < e.WarningPercent) {
			e.WarningPercent = task.warningPercent
		}
		if t.ManagesLog {
			e.MaxAge = max(e.MaxAge, validity)
		}
	}
	// A dry run frees nothing, so it counts only where nothing is applied.
	e.NextRun = earliestRun(tasks, policies.Apply, now)
	if e.NextRun.IsZero() {
		e.NextRun = earliestRun(tasks, policies.Plan, now)
	}
	return e.WithPlannedStops(f.config.PlannedStops[target.Name])
}

// evidence returns the task's part of the evidence. runs is nil if the task has never run.
// newest is the result of [Fleet.newestRun].
func (runs *taskRuns) evidence(task expectedTask, e monitor.Evidence, newest *Run) monitor.TaskEvidence {
	t := monitor.TaskEvidence{Name: task.entry.Name, Plugin: task.Plugin, ManagesLog: task.UsesStrategy(), BacksUp: task.BacksUp()}
	t.InModeApply = task.mode == policies.Apply
	t.ReportsRecovery = task.ReportsRecovery()
	if t.ManagesLog {
		t.StatedWindow = task.RecoveryWindow
		t.Window = task.RecoveryWindow
	}
	if runs == nil || runs.last == nil {
		t.HasOtherRuns = newest.ID != ""
		return t
	}
	t.At = runs.last.evidenceAt
	t.Failed = runs.last.failed
	t.Standby = runs.last.standby
	t.Circular = runs.last.circular
	t.Recoverability = runs.last.recoverable
	t.SkippedChecks = runs.last.skippedChecks
	t.Stores = runs.last.stores
	t.ReportedWindow = runs.last.window
	if w := t.ReportedWindow; w.IsPromisedAt(e.Now) {
		t.Window = max(t.Window, w.Length())
	}
	if t.ReportedWindow != nil { // otherwise no run has checked the backup's log yet
		t.Window = max(t.Window, e.Backup.WindowAt(e.Now))
	}
	if runs.success.orZero().recoverable != monitor.NotAssessed { // a plugin may answer without declaring it
		t.ReportsRecovery = true
	}
	if newest.seq > runs.last.seq {
		t = withNewerRun(t, newest)
	}
	if runs.last.unsaved {
		t.UnsavedSince = runs.backupsExpectedSince(task.mode, e.Watch)
	}
	return t
}

// backupsExpectedSince returns when the task has last saved its backup, or has gone live. It is zero
// at a site that has only ever made dry runs.
func (runs *taskRuns) backupsExpectedSince(mode policies.Mode, watch record.Watch) time.Time {
	switch {
	case runs.applySuccess != nil:
		return runs.applySuccess.evidenceAt
	case mode != policies.Apply:
		return time.Time{}
	case runs.planSuccess != nil:
		return runs.planSuccess.evidenceAt
	}
	return watch.Since
}

// newestRun returns the last run of a plugin that did not fail, under any policy, or a zero Run.
func (f *Fleet) newestRun(target, plugin string) *Run {
	newest := &Run{}
	for _, runs := range f.runsByTask[target] {
		for _, r := range runs.latest {
			if r.plugin == plugin && !r.failed && r.Compare(newest) > 0 {
				newest = r
			}
		}
	}
	return newest
}

// withNewerRun returns t with what another task with its plugin has seen since.
func withNewerRun(t monitor.TaskEvidence, newer *Run) monitor.TaskEvidence {
	seen := newer.recoverable
	if newer.dryRun && seen == monitor.RecoverableAfterRestore && !newer.needsRestore { // only its policy would lead to that
		seen = monitor.Recoverable
	}
	// The other task may not have checked the log of the window. Its doubts and losses count through
	// its findings, and so only if they do not come from its own settings.
	if t.Window > 0 || seen > monitor.RecoverabilityUnverified {
		t.SkippedChecks = slices.Concat(t.SkippedChecks, newer.skippedChecks)
		if seen == monitor.RecoverableAfterRestore {
			t.Recoverability = max(t.Recoverability, seen)
		}
		return t
	}
	t.At = newer.evidenceAt
	t.Failed = false
	t.Standby = newer.standby
	t.Circular = newer.circular
	t.Recoverability = seen
	t.SkippedChecks = newer.skippedChecks
	if len(newer.stores) > 0 {
		t.Stores = newer.stores
	}
	return t
}

// ModeOn returns the [Target.Mode] that the policies give a target.
func ModeOn(target mq.Target, list []policies.Policy) policies.Mode {
	var tasks []expectedTask
	for _, policy := range list {
		for _, task := range policy.AllTasks() {
			if task.Matches(target) {
				tasks = append(tasks, expectedTask{Task: task, mode: policy.ModeOf(task)})
			}
		}
	}
	return modeOf(tasks)
}
