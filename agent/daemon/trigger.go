package daemon

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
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
	// checkFailureLogInterval is how often the failing check of a target is logged.
	checkFailureLogInterval = time.Hour
)

// triggerState is the state of a task's trigger on one target. Only the goroutine that has
// set checking accesses the other fields.
type triggerState struct {
	checking      bool      // a check or the run that it triggered has not ended; guarded by handler.mu
	lastRun       time.Time // a run that fails early leaves no row in the ledger
	failureLogged time.Time // zero if the last check succeeded
	suppressed    bool      // it was logged that the current blackout window prevents a run
}

// trigger returns the task's trigger, or nil.
func (t Task) trigger() *policies.Trigger { return t.Policy.TriggerOf(t.Policy.Tasks[0]) }

func hasLogSpace(target mq.Target) bool { return target.Platform != mq.ZOS }

// triggerEntries returns the schedule entry for the checks of the task's trigger, if any.
func (t Task) triggerEntries() []schedule.Entry {
	if t.trigger() == nil || !slices.ContainsFunc(t.Targets, hasLogSpace) {
		return nil
	}
	checks, _ := schedule.Parse("@every "+t.trigger().CheckEvery.String(), t.Schedule.Timezone) // validated with the policy
	return []schedule.Entry{{Name: run.TriggeredName(t.Name()), Schedule: checks}}
}

// checkTrigger checks each target of a task, and runs the task on those that are too full.
func (h *handler) checkTrigger(ctx context.Context, t Task, check schedule.Occurrence) {
	if t.trigger() == nil {
		return
	}
	window, inBlackout := t.Schedule.BlackoutAt(check.At, h.Clock.Now())
	var checks sync.WaitGroup
	defer checks.Wait()
	for i, state := range h.beginChecks(t) {
		if state == nil {
			continue
		}
		release, err := acquireSlot(ctx, h.checkSlots)
		if err != nil {
			return
		}
		scheduled := ScheduledRun{Task: t, Key: check.Key, At: check.At}
		scheduled.Task.Targets = t.Targets[i : i+1]
		checks.Go(func() {
			defer h.endCheck(state, scheduled)
			defer release()
			if state.suppressed = state.suppressed && inBlackout; state.suppressed {
				return
			}
			switch scheduled.Trigger = h.triggerReason(ctx, state, scheduled); {
			case scheduled.Trigger == "":
			case inBlackout:
				state.suppressed = true
				h.Log.Warn("triggered run skipped: blackout window", append(scheduled.Task.logAttrs(), "trigger", scheduled.Trigger, "window", window.String())...)
			default:
				release()
				state.lastRun = check.At
				h.dispatch(ctx, scheduled)
			}
		})
		if h.Clock.Simulated {
			checks.Wait()
		}
	}
}

// beginChecks returns the state of each target of t, or nil if it is not to be checked now.
func (h *handler) beginChecks(t Task) []*triggerState {
	h.mu.Lock()
	defer h.mu.Unlock()
	states, name := make([]*triggerState, len(t.Targets)), t.Name()
	for i, target := range t.Targets {
		id := taskOnTarget{name, target.Name}
		if h.triggers[id] == nil {
			h.triggers[id] = new(triggerState)
		}
		if state := h.triggers[id]; hasLogSpace(target) && !state.checking && h.active[id] == nil {
			state.checking, states[i] = true, state
		}
	}
	return states
}

// endCheck must be deferred by the goroutine of a check.
func (h *handler) endCheck(state *triggerState, check ScheduledRun) {
	if value := recover(); value != nil {
		h.Log.Error(panicMessage, append(check.Task.logAttrs(), "key", check.Key, "err", fmt.Errorf("%v\n%s", value, debug.Stack()))...)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	state.checking = false
}

// triggerReason performs a check on one target. It returns why the task must run, or "".
func (h *handler) triggerReason(ctx context.Context, state *triggerState, check ScheduledRun) string {
	t, target := check.Task, check.Task.Targets[0]
	trigger := t.trigger()
	if check.At.Sub(state.lastRun).Abs() < trigger.MinInterval {
		return ""
	}
	checkCtx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	used, err := h.UsedPercent(checkCtx, target)
	tooSoon := false
	if err == nil && used >= trigger.UsedPercent {
		tooSoon, err = h.ranRecently(checkCtx, check)
	}
	switch {
	case ctx.Err() != nil:
		return ""
	case err != nil:
		if check.At.Sub(state.failureLogged).Abs() >= checkFailureLogInterval {
			state.failureLogged = check.At
			h.Log.Warn("trigger check failed; the task runs only on its schedule", append(t.logAttrs(), "err", err)...)
		}
		return ""
	case !state.failureLogged.IsZero():
		state.failureLogged = time.Time{}
		h.Log.Info("trigger check succeeded again", t.logAttrs()...)
	}
	if used < trigger.UsedPercent || tooSoon {
		return ""
	}
	storage := "log file system"
	if target.Platform == mq.IBMi {
		storage = "ASP"
	}
	return fmt.Sprintf("the %s is %d%% full (threshold %d%%)", storage, used, trigger.UsedPercent)
}

// ranRecently reports whether any agent started the task on the target, on schedule or by
// trigger, within the trigger's minimum interval of a check.
func (h *handler) ranRecently(ctx context.Context, check ScheduledRun) (bool, error) {
	t := check.Task
	for _, name := range []string{t.Name(), run.TriggeredName(t.Name())} {
		rows, err := h.Ledger.ScheduledRuns(ctx, t.Targets[0].Name, name, keySearchLimit)
		if err != nil {
			return false, err
		}
		for _, row := range rows {
			// Use the key, because the ledger's clock may not be the agent's.
			if row.State != ledger.StateMissed && check.At.Sub(t.parsed.KeyTime(row.Key)).Abs() < t.trigger().MinInterval {
				return true, nil
			}
		}
	}
	return false, nil
}
