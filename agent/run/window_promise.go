package run

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxUsualPromise is how long a promise may outlast the stated window without a warning. A longer one
// is probably a mistyped window.
const maxUsualPromise = 60 * 24 * time.Hour

// withCutoff returns the job as it is bound by the promise or the last good backup of a cutoff. A task that cleans a
// disk takes the cutoff's window as its own, so that its plugin moves that log to a store, and forecasts
// the disk with it. On z/OS, a window also changes what notes keep, so the promise is a separate constraint.
func (j job) withCutoff(cutoff recovery.Cutoff) job {
	if !cutoff.ExceedsStated() || cutoff.Window <= j.keptWindow() {
		return j
	}
	if j.hasLogDisk() {
		return j.withOwnWindow(cutoff.Window)
	}
	j.target.RecoveryWindow = max(j.target.RecoveryWindow, cutoff.Window)
	j.constraints = append(slices.Clip(j.constraints), j.constraints[0].ForCutoff(cutoff))
	return j
}

// withOwnWindow returns the job as if its task had a longer recovery window.
func (j job) withOwnWindow(window time.Duration) job {
	j.target.RecoveryWindow = max(j.target.RecoveryWindow, window)
	j.task.RecoveryWindow = window
	j.constraints = slices.Clone(j.constraints)
	j.constraints[0].Rule = j.task.RetentionRule()
	j.request.Target.RecoveryWindow = j.target.RecoveryWindow
	j.request.Retention = j.pluginRule()
	return j
}

// recordPromise renews the promise of the stated window before an apply performs the actions of a round. It
// returns nil if the round shows too little for that.
func (r *runner) recordPromise(ctx context.Context, j job, p proposal, actions []sdk.Action, round account.Round) (*ledger.WindowState, error) {
	inventories := p.Snapshot.Inventories
	removes := slices.ContainsFunc(actions, j.guarded().IsRemoval)
	if j.target.LacksWindow || !j.task.UsesStrategy() || !removes && !slices.ContainsFunc(inventories, recovery.Inventory.CanRecordPoints) {
		return nil, nil //nolint:nilnil // the sidecar then keeps its promises
	}
	now, err := r.AgentTime(ctx, j.target)
	if err != nil {
		return nil, err
	}
	stated := j.statedWindow
	if j.policy.Bundled && r.ConfiguredWindow != nil { // it may have taken the longer window of a mere trial
		if configured, isStated := r.ConfiguredWindow(j.target); isStated {
			stated = min(stated, configured)
		}
	}
	state, err := r.renewPromises(ctx, j, inventories, promisedWindow(stated, j, inventories, round), now, removes)
	return &state, err
}

// recordPromiseOfScripts renews the promise in a recorded run on a transcript. Such a site removes log with
// printed scripts, so it has no apply that could.
func (r *runner) recordPromiseOfScripts(ctx context.Context, j job, p proposal, round account.Round) error {
	inventories := p.Snapshot.Inventories
	isSound := slices.ContainsFunc(inventories, recovery.Inventory.CanRecordPoints) && !slices.ContainsFunc(inventories, isOutdated)
	if !r.isRecorded || !slices.Contains(r.Transcripts, j.target.Name) || !j.task.UsesStrategy() || !isSound || r.ConfiguredWindow == nil {
		return nil
	}
	window, isStated := r.ConfiguredWindow(j.target)
	if !isStated {
		return nil
	}
	_, err := r.renewPromises(ctx, j, inventories, promisedWindow(window, j, inventories, round), inventories[0].Backups.Now, false /* removes */)
	return err
}

// promisedWindow returns the stated window, or as much of it as the system keeps if the round has reported
// that it removes its log too early. The shorter window that the remedy offers then applies at once.
func promisedWindow(stated time.Duration, j job, inventories []recovery.Inventory, round account.Round) time.Duration {
	if !slices.ContainsFunc(inventories, recovery.Inventory.NeedsWindow) {
		return 0
	}
	promised := stated
	for _, f := range round.Findings {
		if f.IsWindowAtRisk() && j.window() >= stated {
			promised = min(promised, f.CoveredWindow())
		}
	}
	return promised
}

// renewPromises records a promise. A give-up can be taken back until mqhk removes log, or its log is gone.
func (r *runner) renewPromises(ctx context.Context, j job, inventories []recovery.Inventory, window time.Duration, now time.Time, removes bool) (ledger.WindowState, error) {
	renewal := ledger.Renewal{
		Targets: r.targetsWithLog(j.target),
		Seen:    inventories[0].Backups.Promises,
		Renew: func(promises []recovery.Promise) []recovery.Promise {
			return recovery.RenewPromises(promises, inventories, window, now)
		},
		ActsOnGiveUps: removes || !slices.ContainsFunc(inventories, recovery.Inventory.HasGivenUpLog),
		Run:           r.ID,
		By:            r.Owner(),
	}
	if removes {
		renewal.SeenGiveUp = recovery.GiveUpOf(inventories)
	}
	return r.Ledger.RenewPromises(context.WithoutCancel(ctx), renewal)
}

// promiseRecord describes the promise that binds the job, or returns nil.
func (r *runner) promiseRecord(ctx context.Context, j job, p proposal) *record.Promise {
	if !p.cutoff.IsPromised() {
		return nil
	}
	promise := &record.Promise{
		StatedSeconds: int64(j.statedWindow.Seconds()),
		Before:        formatRoundedUp(promiseEnd(p)),
		Until:         formatRoundedUp(p.cutoff.Until),
	}
	if j.target.LacksWindow { // a give-up would free nothing
		return promise
	}
	// To give up only what the stated window would not keep, there must be a point from before that window.
	before := p.Snapshot.Inventories[0].Backups.Now.Add(-j.statedWindow)
	if _, err := recovery.NewGiveUp(p.Snapshot.Inventories, before, j.statedWindow); err != nil {
		before = promiseEnd(p)
	}
	promise.GiveUpArgs = r.giveUpArgs(ctx, j, recovery.FormatGiveUpTime(before))
	return promise
}

// promiseEnd returns the time of the last backup that the binding promise covers.
func promiseEnd(p proposal) time.Time {
	if p.cutoff.Promise.IsEnded {
		return p.cutoff.Promise.At
	}
	return p.Snapshot.Inventories[0].Backups.Now
}

// promiseFindings returns a warning if a promise binds for unusually long.
func (r *runner) promiseFindings(ctx context.Context, j job, p proposal) []finding.Finding {
	if !p.cutoff.IsPromised() || j.target.LacksWindow || !j.task.UsesStrategy() {
		return nil
	}
	now := p.Snapshot.Inventories[0].Backups.Now
	if !p.cutoff.Until.After(now.Add(j.statedWindow).Add(maxUsualPromise)) {
		return nil
	}
	f := finding.ForTarget(j.target.Name, finding.EarlierWindowBinds, "the recovery window is now %s, but the earlier window of %s keeps the log until %s",
		humanize.Duration(j.statedWindow), humanize.Duration(p.cutoff.Window), formatRoundedUp(p.cutoff.Until))
	before := recovery.FormatGiveUpTime(promiseEnd(p))
	when := "wait until you have a good backup that was started after " + before + ", and then run"
	if !promiseEnd(p).Before(now) { // only "now" ends a promise which no apply has ended yet, or which a wrong clock has dated
		before = "now"
		when = "wait until just before your next backup, and then run"
	}
	return []finding.Finding{f.WithRemedy("If the earlier window was a mistake, %s `%s`. "+
		"The command gives up every earlier backup that has no note. See docs/guides/backups.md#shorten-the-window.", when, r.giveUpCommand(ctx, j, before))}
}
