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

// obstacles is what has kept an apply from its work, or what a dry run shows would do so.
type obstacles struct {
	isBlocked bool // it could do nothing
	count     int  // of the kinds, such as a hold or media images that do not fit
}

func obstaclesOf(t record.Target, dryRun bool) obstacles {
	kinds := map[finding.Code]bool{}
	for _, f := range monitor.OfTasks(dryRun, t).Findings {
		leavesWork := f.LeavesWork() || dryRun && f.Code == finding.StoreUnreadable // a save would fail
		if f.WaitsForUnit() {                                                       // only an apply can tell whether a unit of work lasts
			leavesWork = !dryRun
		}
		if leavesWork {
			kinds[f.Code] = true
		}
	}
	if isHeld(t) {
		kinds[finding.OnHold] = true
	}
	hasChanges := slices.ContainsFunc(t.Actions, func(a record.Action) bool { return a.Kind != sdk.KindAlert })
	return obstacles{isBlocked: t.Error != "" || t.IsBlocked() || len(kinds) > 0 && !hasChanges, count: len(kinds)}
}

// getsFurther reports whether a recheck shows that an apply would get further than the last one:
// it is no longer blocked, or has fewer obstacles.
func getsFurther(recheck, lastApply record.Target) bool {
	now := obstaclesOf(recheck, true)
	before := obstaclesOf(lastApply, false)
	return !now.isBlocked && !needsReview(recheck) && (before.isBlocked || now.count < before.count)
}

// isHeld reports whether a hold was in the way. One that only postpones media images has no finding.
func isHeld(t record.Target) bool {
	return finding.Has(t.Findings, finding.OnHold) ||
		slices.ContainsFunc(t.Recovery.Points, func(p record.Point) bool { return p.Kind == recovery.Hold.String() })
}

// needsMakeUp reports whether an apply has left work that should not wait for the next scheduled one.
func needsMakeUp(apply record.Target) bool {
	mayStillRun := func(a record.Action) bool { return a.Kind == sdk.KindCommand && a.Outcome == sdk.Unknown }
	switch {
	case apply.CutShortBy == record.ByTimeout, !apply.MayBeRepeated(), needsReview(apply):
		return false
	case slices.ContainsFunc(apply.Actions, mayStillRun), finding.Has(apply.Findings, finding.Standby):
		return false
	}
	return obstaclesOf(apply, false) != obstacles{}
}

// needsReview reports whether t stops only one apply, so that the next one would go ahead.
func needsReview(t record.Target) bool {
	return t.IsFirstRun() || finding.Has(t.Findings, finding.RecoveryPointWentBack)
}

// noteMakeUp records, after a scheduled apply, whether it must be made up.
func (d *Daemon) noteMakeUp(ctx context.Context, r ScheduledRun, rec record.Record, runErr error) error {
	isVerification := r.Task.StoreTask != nil && r.Task.StoreTask.Operation == policies.VerifyStore // its recheck does all its work
	isRepeated := isAbandoned(rec) || errors.Is(runErr, run.ErrNotRecorded) || r.WillRetry && run.Retryable(rec, runErr)
	if r.Trigger != "" || rec.DryRun || isVerification || isRepeated || len(rec.Targets) == 0 {
		return nil
	}
	if rec.Targets[0].CutShortBy == record.ByTimeout { // it would time out again, also in a make-up run for an earlier apply
		return d.updateFollowUp(ctx, r, func(state *record.FollowUp) { state.MakeUp = record.MakeUp{} })
	}
	if r.Task.Settings.CatchUpWithin == 0 || !needsMakeUp(rec.Targets[0]) {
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
	if next, _ := r.Task.Schedule.Next(m.Scheduled.Add(-time.Second)); !next.At.Equal(m.Scheduled) {
		return time.Time{} // the operator has moved the schedule, perhaps away from a busy time
	}
	start := m.Due
	if end, ok := d.loaded.Load().PlannedStops()[r.Target.Name].End("", start); ok {
		start = end
	}
	deadline := start.Add(settings.CatchUpWithin + lateTolerance)
	// A blackout postpones it, as it does a scheduled apply.
	if end, _ := settings.AfterBlackout(deadline); end.After(deadline) {
		return end.Add(settings.CatchUpWithin)
	}
	return deadline
}

// mayMakeUp reports whether the configuration lets a make-up run start now.
func (d *Daemon) mayMakeUp(ctx context.Context, r ScheduledRun, m record.MakeUp) bool {
	now := d.Clock.Now()
	task := r.Task
	isOpen := !now.Before(m.From) && now.Before(d.makeUpDeadline(r, m))
	if !isOpen || task.Mode() != connect.Apply || checkBlackout(task.Settings, now) != nil {
		return false
	}
	loaded := d.loaded.Load()
	objection, err := loaded.Objection(ctx, task.Policy.Name, task.Policy.Tasks[0], task.StoreTask, r.Target, now)
	return err == nil && objection == "" && loaded.checkDeletions(*task) == nil
}

// lastApply returns the last apply of r's task, which may be a manual one. An abandoned one has no result.
func (d *Daemon) lastApply(ctx context.Context, r ScheduledRun) (record.Target, bool) {
	return d.lastResult(ctx, r, func(rec record.Record, t record.Target) bool { return !rec.IsDryRun(t) && !t.Abandoned })
}

// waitsForHold reports whether the only obstacle is a hold, and the ledger still has one. Such a
// target is healthy, and needs no dry run.
func (d *Daemon) waitsForHold(ctx context.Context, r ScheduledRun) bool {
	if holds, err := d.ActiveHolds(ctx, r.Target.Name); err != nil || len(holds) == 0 {
		return false
	}
	last, _ := d.lastApply(ctx, r)
	return isHeld(last) && obstaclesOf(last, false).count == 1
}

// makeUp applies r's task if a recheck shows that it would get further than its last apply. What only
// an apply can meet, such as a failed action, is thus tried again after each recheck.
//
// While another run has the target, it waits until shortly before the next round, which starts anew.
func (d *Daemon) makeUp(ctx context.Context, r ScheduledRun, m record.MakeUp, recheck record.Target) error {
	r.Kind = MakeUp
	r.Trigger = "it makes up the apply of " + monitor.FormatTime(m.Due)
	giveUp := d.Clock.Now().Add(firstRecheckDelay - time.Minute)
	for isFirst := true; ; isFirst = false {
		last, ok := d.lastApply(ctx, r)
		switch {
		case ok && !needsMakeUp(last): // for example, an operator has done the work
			return d.replaceMakeUp(ctx, r, m, record.MakeUp{})
		case !ok || !getsFurther(recheck, last) || !d.mayMakeUp(ctx, r, m):
			return nil
		}
		if isFirst {
			if err := d.reserveMakeUp(ctx, r, giveUp); err != nil {
				return err
			}
		}
		res := d.attemptOnce(ctx, r)
		reason := res.blockedBy()
		if reason == "" {
			d.logResult(ctx, r, res)
			return d.endMakeUp(ctx, r, m, res)
		}
		if isFirst {
			d.logger(r).Info("run is waiting", "reason", reason, "trigger", r.Trigger)
		}
		if d.Clock.Simulated || !d.sleep(ctx, firstPollDelay) || d.Clock.Now().After(giveUp) { // leases expire in real time
			return nil
		}
	}
}

// reserveMakeUp keeps the other agents away until a time. The recheck counts only once the make-up
// run has ended, so if this agent dies or gives up, another recheck is due at once.
func (d *Daemon) reserveMakeUp(ctx context.Context, r ScheduledRun, until time.Time) error {
	return d.updateFollowUp(ctx, r, func(state *record.FollowUp) {
		state.Checked = time.Time{}
		state.BusyUntil = until
	})
}

// endMakeUp records whether and when another make-up run must follow the one with this result.
func (d *Daemon) endMakeUp(ctx context.Context, r ScheduledRun, m record.MakeUp, res *result) error {
	if isAbandoned(res.rec) || errors.Is(res.err, run.ErrNotRecorded) {
		return nil
	}
	next := m
	for _, t := range res.rec.Targets {
		if res.rec.Run.Finished != "" && !needsMakeUp(t) {
			next = record.MakeUp{}
		} else if repeatsSlowly(t, res.rec.DryRun) {
			next.From = r.At.Add(slowMakeUpDelay - firstRecheckDelay)
		}
	}
	return d.replaceMakeUp(ctx, r, m, next)
}

func (d *Daemon) replaceMakeUp(ctx context.Context, r ScheduledRun, old, next record.MakeUp) error {
	return d.updateFollowUp(ctx, r, func(state *record.FollowUp) {
		if r.At.After(state.Checked) {
			state.Checked = r.At
		}
		if state.MakeUp.Due.Equal(old.Due) { // otherwise a later scheduled apply has replaced it
			state.MakeUp = next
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
