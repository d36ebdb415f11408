package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// A task with a trigger has a second entry in the schedule loop, whose occurrences are the
// checks. All agents check at the same times. A triggered run has the key of its check, so
// only one of them executes it.

const (
	checkTimeout = time.Minute
	// alarmAfterChecks is the number of failed checks in a row that raise an alarm. With the
	// default interval, a host can restart without one.
	alarmAfterChecks = 6
	// minGrowth is the percentage points by which usage must grow before a trigger runs its
	// task again. Other files may keep a disk above the threshold for months.
	minGrowth = 2
	// From criticalPercent on, there is no room left to wait for growth.
	criticalPercent = 95
)

// trigger returns the task's trigger, or nil.
func (t Task) trigger() *policies.Trigger { return t.Policy.TriggerOf(t.Policy.Tasks[0]) }

func hasLogSpace(target mq.Target) bool { return target.Platform != mq.ZOS }

// triggerEntries returns the schedule entry for the checks of the task's trigger, if any.
func (t Task) triggerEntries() []schedule.Entry {
	if t.trigger() == nil || !slices.ContainsFunc(t.Targets, hasLogSpace) {
		return nil
	}
	checks, _ := schedule.Parse("@every "+t.trigger().CheckEvery.String(), t.Settings.Timezone) // validated with the policy
	return []schedule.Entry{{Name: run.TriggeredName(t.Name), Schedule: checks}}
}

// checkTrigger runs a task on a target that is too full, unless it is running there already.
func (s *Scheduler) checkTrigger(ctx context.Context, r ScheduledRun) {
	trigger, state := r.Task.trigger(), s.state(r.Target.Name, r.Task.Name)
	if trigger == nil || !hasLogSpace(r.Target) {
		return
	}
	untilNextCheck, cancel := context.WithTimeout(ctx, trigger.CheckEvery)
	defer cancel()
	release, err := acquireSlot(untilNextCheck, s.checkSlots)
	if err != nil {
		return
	}
	defer release()
	if !state.lock.TryAcquire(1) {
		return
	}
	defer state.lock.Release(1)
	if r.At.Sub(state.noDiskAt).Abs() < trigger.MinInterval {
		return
	}
	used, err := s.measure(ctx, r, state)
	if err == nil && used >= max(trigger.UsedPercent, min(state.lowestUsed+minGrowth, criticalPercent)) && r.At.Sub(state.lastTriggered).Abs() >= trigger.MinInterval {
		r.Trigger, err = s.triggerReason(ctx, r, used)
	}
	release()
	if window, inBlackout := r.Task.Settings.BlackoutAt(r.At, s.Clock.Now()); inBlackout && r.Trigger != "" {
		err = fmt.Errorf("%s during the blackout %s", r.Trigger, window)
	}
	if err != nil {
		if ctx.Err() == nil && err.Error() != state.checkProblem {
			s.logger(r).Warn("trigger cannot start the task", "err", err)
		}
		state.checkProblem = err.Error()
		return
	}
	state.checkProblem = ""
	if r.Trigger != "" {
		state.lastTriggered, state.lowestUsed = r.At, used
		s.complete(ctx, r)
	}
}

// measure returns the usage of a target's disk, and raises or clears the alarm about it.
func (s *Scheduler) measure(ctx context.Context, check ScheduledRun, state *taskState) (int, error) {
	queryCtx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	used, err := s.UsedPercent(queryCtx, check.Target)
	if errors.Is(err, errors.ErrUnsupported) {
		state.noDiskAt, err = check.At, nil
	}
	if err == nil {
		state.failedChecks, state.lowestUsed = 0, min(state.lowestUsed, used)
	} else if _, inBlackout := check.Task.Settings.BlackoutAt(check.At); !inBlackout { // a host may be down for maintenance
		state.failedChecks++
	}
	if state.failedChecks >= alarmAfterChecks || err == nil && !state.alarmCleared {
		ctx, cancel := context.WithTimeout(ctx, recordTimeout)
		defer cancel()
		alarm := ledger.Alarm{Command: "disk check for " + check.Task.Name, Target: check.Target.Name, Task: check.Task.Name}
		state.alarmCleared = s.Ledger.SetAlarm(ctx, alarm, err) == nil && err == nil // otherwise the next check tries again
	}
	return used, err
}

// triggerReason returns why a task must run. It returns "" if any agent started the task
// within the trigger's minimum interval.
func (s *Scheduler) triggerReason(ctx context.Context, check ScheduledRun, used int) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	t, trigger := check.Task, check.Task.trigger()
	isRecent := func(row ledger.ScheduledRunStatus) bool {
		return check.At.Sub(t.Schedule.KeyTime(row.Key)).Abs() < trigger.MinInterval // the ledger's clock may not be the agent's
	}
	for _, name := range []string{t.Name, run.TriggeredName(t.Name)} {
		if rows, err := s.Ledger.ScheduledRuns(ctx, check.Target.Name, name, keySearchLimit); err != nil || slices.ContainsFunc(rows, isRecent) {
			return "", err
		}
	}
	storage := "log file system"
	if check.Target.Platform == mq.IBMi {
		storage = "ASP"
	}
	return fmt.Sprintf("the %s is %d%% full (threshold %d%%)", storage, used, trigger.UsedPercent), nil
}
