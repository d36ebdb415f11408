package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// slowMakeUpDelay separates the make-up runs that have no alarm to end, or that issue commands.
// Media images and structure backups write much log, even if they fail.
const slowMakeUpDelay = time.Hour

// obstacles returns the codes of the findings that may have kept a task from its work. It returns
// none if an operator should have the time until the next scheduled run to look at the result.
func obstacles(t record.Target, dryRun bool) []finding.Code {
	mayStillRun := func(a record.Action) bool { return a.Kind == sdk.KindCommand && a.Outcome == sdk.Unknown }
	if needsReview(t) || slices.ContainsFunc(t.Actions, mayStillRun) {
		return nil
	}
	// A script would propose the same commands again, and so repeat a nightly CLEAR into the day.
	if t.Script != "" && slices.ContainsFunc(t.Actions, func(a record.Action) bool { return a.Outcome == sdk.Done }) {
		return nil
	}
	var codes []finding.Code
	for _, f := range monitor.OfTasks(dryRun, t).Findings {
		leavesWork := f.LeavesWork()
		if f.WaitsForUnit() { // only an apply can tell whether a unit of work lasts
			leavesWork = !dryRun
		}
		if leavesWork {
			codes = append(codes, f.Code)
		}
	}
	// A hold that only postpones media images has no finding.
	if slices.ContainsFunc(t.Recovery.Points, func(p record.Point) bool { return p.Kind == recovery.Hold.String() }) {
		codes = append(codes, finding.OnHold)
	}
	return slices.Compact(codes)
}

// needsReview reports whether t stops only one apply, so that the next one would go ahead.
func needsReview(t record.Target) bool {
	return finding.Has(t.Findings, finding.FirstRun) || finding.Has(t.Findings, finding.RecoveryPointWentBack)
}

// noteMakeUp records, after a scheduled apply, whether it must be made up.
func (d *Daemon) noteMakeUp(ctx context.Context, r ScheduledRun, rec record.Record, runErr error) error {
	isVerification := r.Task.StoreTask != nil && r.Task.StoreTask.Operation == policies.VerifyStore // its recheck does all its work
	isFinal := len(rec.Targets) > 0 && !errors.Is(ctx.Err(), context.Canceled) && (!r.WillRetry || !run.Retryable(rec, runErr))
	if r.Trigger != "" || rec.DryRun || isVerification || !isFinal {
		return nil
	}
	usedTimeout := ctx.Err() != nil && run.Attempted(rec)
	if usedTimeout { // it would do so again, also in a make-up run for an earlier apply
		return d.updateFollowUp(ctx, r, func(state *record.FollowUp) { state.MakeUp = record.MakeUp{} })
	}
	if r.Task.Settings.CatchUpWithin == 0 || len(obstacles(rec.Targets[0], false)) == 0 {
		return nil
	}
	makeUp := record.MakeUp{Due: r.Start, Scheduled: r.At, From: d.Clock.Now()}
	return d.updateFollowUp(ctx, r, func(state *record.FollowUp) { state.MakeUp = makeUp })
}

// makeUpDeadline returns the time from which an apply is no longer made up. It is not stored, so
// that a change of the configuration applies at once. It is zero if the apply is not made up at all.
func (d *Daemon) makeUpDeadline(r ScheduledRun, m record.MakeUp) time.Time {
	settings := r.Task.Settings
	if m.Due.IsZero() || settings.CatchUpWithin == 0 {
		return time.Time{}
	}
	if next, _ := r.Task.Schedule.Next(m.Scheduled.Add(-time.Second)); !m.Scheduled.IsZero() && !next.At.Equal(m.Scheduled) {
		return time.Time{} // the operator has moved the schedule, perhaps away from a busy time
	}
	start := m.Due
	if end, ok := d.loaded.Load().PlannedStops()[r.Target.Name].End("", start); ok {
		start = end
	}
	deadline := start.Add(settings.CatchUpWithin + lateTolerance)
	// A blackout window postpones it, as it does a scheduled apply.
	if end, _ := settings.AfterBlackout(deadline); end.After(deadline) {
		return end.Add(settings.CatchUpWithin)
	}
	return deadline
}

// mayMakeUp reports whether the configuration lets a make-up run start now.
func (d *Daemon) mayMakeUp(r ScheduledRun, m record.MakeUp) bool {
	now := d.Clock.Now()
	task := r.Task
	isOpen := !now.Before(m.From) && now.Before(d.makeUpDeadline(r, m))
	if !isOpen || task.Mode() != connect.Apply || checkBlackout(task.Settings, now) != nil {
		return false
	}
	loaded := d.loaded.Load()
	return loaded.checkDeletions(*task) == nil && loaded.Objection(task.Policy.Name, task.Policy.Tasks[0], task.StoreTask, r.Target, now) == ""
}

// lastObstacles returns those of the last apply of r's task, which may be a manual one.
func (d *Daemon) lastObstacles(ctx context.Context, r ScheduledRun) ([]finding.Code, bool) {
	last, ok := d.lastResult(ctx, r, func(rec record.Record, t record.Target) bool { return !rec.IsDryRun(t) })
	return obstacles(last, false), ok
}

// waitsForHold reports whether the only obstacle is a hold that the ledger still has. Such a
// target is healthy, and needs no dry run.
func (d *Daemon) waitsForHold(ctx context.Context, r ScheduledRun) bool {
	if holds, err := d.ActiveHolds(ctx, r.Target.Name); err != nil || len(holds) == 0 {
		return false
	}
	codes, _ := d.lastObstacles(ctx, r)
	return slices.Equal(codes, []finding.Code{finding.OnHold})
}

// makeUp applies r's task if an obstacle of its last apply is absent from a recheck. One that only
// an apply can meet, such as a failed action, is thus tried again after each recheck.
func (d *Daemon) makeUp(ctx context.Context, r ScheduledRun, m record.MakeUp, recheck record.Record) error {
	remaining, ok := d.lastObstacles(ctx, r)
	if !ok {
		return nil
	}
	if hasCleared(remaining, recheck.Targets[0]) {
		r.Kind = MakeUp
		r.Trigger = "it makes up the apply of " + monitor.FormatTime(m.Due)
		res := d.attemptOnce(ctx, r)
		d.logResult(ctx, r, res)
		for _, t := range res.rec.Targets {
			if res.err == nil {
				remaining = obstacles(t, res.rec.DryRun)
			} else if run.Attempted(res.rec) { // it was cut short, so a command may still be running
				remaining = nil
			}
			if repeatsSlowly(t, res.rec.DryRun) {
				m.From = r.At.Add(slowMakeUpDelay - firstRecheckDelay)
			}
		}
	} else if len(remaining) > 0 {
		return nil
	}
	return d.updateFollowUp(ctx, r, func(state *record.FollowUp) {
		switch {
		case !state.MakeUp.Due.Equal(m.Due): // a later scheduled apply has replaced it
		case len(remaining) == 0:
			state.MakeUp = record.MakeUp{}
		default:
			state.MakeUp = m
		}
	})
}

// repeatsSlowly reports whether slowMakeUpDelay follows a make-up run. Images that wait for a unit of
// work have written nothing, and should follow soon after its end.
func repeatsSlowly(t record.Target, dryRun bool) bool {
	if slices.ContainsFunc(t.Findings, finding.Finding.WaitsForUnit) {
		return false
	}
	wasSent := func(a record.Action) bool { return a.Kind == sdk.KindCommand && a.Outcome != sdk.Skipped }
	return slices.ContainsFunc(t.Actions, wasSent) || monitor.OfTasks(dryRun, t).State == monitor.OK
}

// hasCleared reports whether a dry run shows that an apply would get further than one with these obstacles.
func hasCleared(before []finding.Code, dryRun record.Target) bool {
	if dryRun.Error != "" || needsReview(dryRun) || dryRun.IsBlocked() {
		return false
	}
	now := obstacles(dryRun, true)
	if finding.Has(dryRun.Findings, finding.StoreUnreadable) { // a save would fail again
		now = append(now, finding.ActionFailed)
	}
	return slices.ContainsFunc(before, func(code finding.Code) bool { return !slices.Contains(now, code) })
}
