package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// lockedTask is a job that holds the lease on its target.
type lockedTask struct {
	runner    *runner
	job       job
	shared    *targetState
	lock      *operation.Lock
	turn      *operation.Lease // nil until takeTurn
	performer *perform.Performer
	rounds    int // that it has performed
}

// lockTask takes the lease on the job's target. The context that it returns is canceled if the
// lease is lost or a stop is requested.
func (r *runner) lockTask(ctx context.Context, j job, shared *targetState) (context.Context, *lockedTask, error) {
	plugin, err := r.plugin(j)
	if err != nil {
		return ctx, nil, err
	}
	deletes := slices.ContainsFunc(j.kinds, guard.IsSegmentAction) || slices.Contains(j.kinds, sdk.KindDeleteFile)
	lease := j.targetLease
	if lease == nil {
		lease, err = r.LockTarget(ctx, j.target.Name, operation.TargetLease(j.target, j.task), j.name())
		if err != nil {
			return ctx, nil, err
		}
	}
	ctx, lock, err := r.LockWith(ctx, lease, j.target, deletes, j.host.Targets...)
	if err != nil {
		return ctx, nil, err
	}
	config := perform.Config{
		Env:           r.Env,
		Task:          j.guarded(),
		Lock:          lock,
		Removed:       &shared.removed,
		Started:       shared.started,
		DocumentStore: r.documentStore(j),
		CheckConfig:   r.CheckConfig,
		After:         r.After,
	}
	if plugin.Confirms() {
		config.Confirm = func(ctx context.Context, action sdk.Action) (sdk.Result, error) { return r.confirm(ctx, j, action) }
	}
	return ctx, &lockedTask{runner: r, job: j, shared: shared, lock: lock, performer: perform.New(config)}, nil
}

// unlock closes the connection and releases the leases. If a request has stopped the job, it
// reports that as a finding, and not as an error.
func (t *lockedTask) unlock(ctx context.Context, res result, err error) (result, error) {
	// A request that arrived after the last action stopped nothing.
	request := operation.StopRequested(ctx)
	if request != nil && (err != nil || !res.record.ActionsComplete(false)) {
		res.record.Findings = append(res.record.Findings, finding.ForTarget(t.job.target.Name, finding.StoppedOnRequest, "the run %v", request))
		if !res.isPlanned || errors.Is(err, request) || errors.Is(err, context.Canceled) {
			err = nil
		}
	}
	if closeErr := t.performer.Disconnect(); closeErr != nil {
		err = errors.Join(err, closeErr)
	}
	if t.turn != nil {
		t.runner.ReleaseLease(ctx, t.turn, Done)
	}
	if t.lock.Remaining() <= 0 {
		t.shared.leaseExpired = true
	}
	t.lock.Unlock(ctx, Done)
	return res, err
}

// reconcile returns a finding for each action of an earlier run whose outcome stays unknown.
func (t *lockedTask) reconcile(ctx context.Context) ([]finding.Finding, error) {
	findings, found, err := t.performer.Reconcile(ctx)
	if found {
		t.shared.forgetResponses() // they are older than these outcomes
	}
	return append([]finding.Finding{}, findings...), err
}

// confirm asks the plugin for the outcome of a command. That changes nothing, so it is safe to
// repeat if the plugin dies.
func (r *runner) confirm(ctx context.Context, j job, action sdk.Action) (result sdk.Result, err error) {
	_, err = r.callRestarting(ctx, j, func(plugin Plugin) error {
		return r.Observe(ctx, j.target, func(cache *querycache.Cache) (err error) {
			view := cache.View()
			result, err = plugin.Confirm(ctx, action, j.pluginQuerier(view), r.progress(j.target))
			if refused := view.Refusals(); len(refused) > 0 { // do not trust a plugin that sent forbidden queries
				return &PluginError{j.task.Plugin, errors.New(strings.Join(refused, "; "))}
			}
			return err
		})
	})
	return result, err
}

func (r *runner) newRound(ctx context.Context, j job, proposed proposal, checked guard.Result) perform.Round {
	var room storeRoom
	if slices.ContainsFunc(checked.Plan.Actions, isArchive) {
		room, _ = r.storeChecker().measureStore(ctx, j, checked.Plan)
	}
	round := perform.Round{
		Approved: checked.Approved, Responses: proposed.responses, QMID: proposed.qmid,
		NoStore: r.storeChecker().lacksStore(ctx, j, checked.Plan), StoreReserve: room.reserve,
	}
	if !checked.Approved.NamesSegments() && j.guarded().NeedsSnapshot() {
		round.Planned = proposed.Snapshot
	}
	return round
}

// perform performs one round. It returns rec with the findings of its last checks.
func (t *lockedTask) perform(ctx context.Context, rec record.Target, round perform.Round) (record.Target, perform.Outcomes, error) {
	r := t.runner
	j := t.job
	t.rounds++
	t.shared.expectChanges(round.Approved.Actions())
	round.Ready = func(ctx context.Context, snap snapshot.Snapshot, writer connect.Writer) error {
		// A parallel run may have found the same directory since this one planned.
		misplaced, err := r.CheckLocation(ctx, j.target, snap)
		if err != nil {
			return err
		}
		if len(misplaced) > 0 {
			return &guard.StopError{Finding: misplaced[0]}
		}
		if t.rounds == 1 {
			rec, err = t.checkLogContent(ctx, rec, snap, writer)
			if err != nil {
				return err
			}
		}
		return r.consumeSavedPlan(ctx)
	}
	start := time.Now()
	outcomes, err := t.performer.Perform(ctx, round)
	if err != nil { // the queue manager may have ended or moved
		t.shared.forgetResponses()
	}
	r.Log.Info("plan executed", "run", r.ID, "target", j.target.Name, "policy", j.policy.Name, "task", j.task.Name,
		"round", t.rounds, "actions", sdk.CountSingles(round.Approved.Actions()), "dur", time.Since(start))
	return rec, outcomes, err
}

// lastingRefusal is how long the system may refuse to delete a segment without a warning. The next
// nightly run reaches it, even if it starts early.
const lastingRefusal = 20 * time.Hour

// reportRefusal returns rec with a finding if the system has kept a segment that is still in use.
func (t *lockedTask) reportRefusal(ctx context.Context, rec record.Target) record.Target {
	i := slices.IndexFunc(rec.Actions, func(a record.Action) bool { return a.Kind == sdk.KindDelete && a.Outcome == sdk.Retry })
	if i < 0 {
		return rec
	}
	action := rec.Actions[i]
	now := t.shared.started
	var since time.Time
	err := t.runner.Ledger.UpdateWatch(context.WithoutCancel(ctx), rec.Name, func(watch *record.Watch) {
		if watch.Refusal.Segment != action.Object {
			watch.Refusal = record.Refusal{Segment: action.Object, Since: now}
		}
		since = watch.Refusal.Since
	})
	f := finding.ForTarget(rec.Name, finding.DeletionRefused, "the system has kept %s: %s", action.Object, action.Evidence).About(action.Object)
	switch {
	case err != nil:
		f.Severity = finding.Warning
		f.Message += fmt.Sprintf("; it is unknown since when: %v", err)
	case now.Sub(since).Abs() >= lastingRefusal:
		f.Severity = finding.Warning
		f.Message += "; first refused at " + since.UTC().Format(time.RFC3339)
	}
	rec.Findings = slices.Insert(rec.Findings, 0, f)
	return rec
}

// readBack verifies, on a last snapshot, that the deleted segments are gone and that the policy's
// guarantee holds. It runs even if the rounds have ended with roundsErr, which it passes on.
func (t *lockedTask) readBack(ctx context.Context, res result, roundsErr error) (result, error) {
	if t.rounds > 0 {
		t.performer.WaitForCommands(ctx)
	}
	res, err := t.readBackLog(context.WithoutCancel(ctx), res)
	if roundsErr != nil {
		res.lacksRoom = 0 // it is not tried again
		return res, roundsErr
	}
	return res, err
}

func (t *lockedTask) readBackLog(ctx context.Context, res result) (result, error) {
	r := t.runner
	j := t.job
	found, err := t.performer.ReadBack(ctx)
	if err != nil || found == nil {
		return res, err
	}
	snap := found.Snapshot
	if err := r.recordSnapshot(ctx, j, snap); err != nil {
		return res, err
	}
	if res.copies != nil {
		res.copies.extents = newExtentsOnDisk(snap)
	}
	res.record = withReadBack(j.target, res.record, found)
	reportRoom(&res.record, &res.record.ReadBack.Readiness, snap, nil, func() (disk.Space, error) {
		return r.LogSpace(ctx, j.target)
	})
	return res, nil
}

// withReadBack returns rec with what the last snapshot shows.
func withReadBack(target mq.Target, rec record.Target, found *perform.ReadBack) record.Target {
	snap := found.Snapshot
	readBack := &record.ReadBack{Observed: observedTime(snap.Inventories...), Deleted: found.Deleted, BytesFreed: found.BytesFreed}
	readBack.Segments, readBack.Bytes = snap.Totals()
	rec.ReadBack = readBack
	for _, id := range found.StillListed {
		rec.Findings = slices.Insert(rec.Findings, 0, finding.ForTarget(rec.Name, finding.RunStopped, "%s was deleted but is still listed", id))
	}
	// A segment that an incomplete list lacks may not be gone.
	for _, inv := range snap.Inventories {
		for _, f := range inv.Findings {
			if f.IsBlockingFault() && !finding.Has(rec.Findings, f.Code) {
				rec.Findings = slices.Insert(rec.Findings, 0, f.Relabel(target))
			}
		}
	}

	perManager := currentRecoverability(snap.Inventories)
	readBack.Readiness = worstReadiness(perManager)
	for i := range perManager { // a member whose recoverability is unknown must not hide one that violates the guarantee
		member := worstReadiness(perManager[i : i+1])
		if violation := guaranteeViolation(rec.Recovery.Guarantee, member); violation != "" {
			readBack.Readiness = member
			rec.Findings = slices.Insert(rec.Findings, 0, finding.ForTarget(rec.Name, finding.GuaranteeViolated, "%s", violation))
			break
		}
	}
	return rec
}

// guaranteeViolation describes the first kind of recovery whose readiness is worse than
// the policy guarantees, or returns "". A greater recovery.Readiness value is worse.
func guaranteeViolation(guarantee record.Guarantee, found record.Readiness) string {
	for _, kind := range []struct {
		name, guaranteed string
		found            record.Scenario
	}{
		{"restart", guarantee.Restart, found.Restart}, {"media recovery", guarantee.MediaRecovery, found.MediaRecovery},
		{"restart with a damaged startup object", guarantee.StartupDamage, found.StartupDamage},
	} {
		guaranteed := recovery.ParseReadiness(kind.guaranteed)
		actual := recovery.ParseReadiness(kind.found.State)
		if guaranteed != recovery.ReadinessUnknown && actual > guaranteed {
			return fmt.Sprintf("%s: the policy guarantees %q, but it is now %q", kind.name, guaranteed, actual)
		}
	}
	return ""
}

// reassess plans again after actions that no later round has followed, so that the findings show
// the state that the apply leaves behind. It ignores the new actions. A healthy target is spared
// the queries, unless it has tried media images: their outcome must be reported and remembered.
func (t *lockedTask) reassess(ctx context.Context, res result) result {
	r := t.runner
	j := res.job
	rec := res.record
	isChange := func(a record.Action) bool { return a.Outcome == sdk.Done && a.Kind != sdk.KindAlert }
	wasSent := func(a record.Action) bool { return a.Outcome == sdk.Done && a.Kind == sdk.KindCommand }
	wasTried := func(a record.Action) bool {
		return a.Kind == sdk.KindCommand && a.Outcome != sdk.Planned && a.Outcome != sdk.Skipped
	}
	mayEnd := func(f finding.Finding) bool {
		return f.Severity > finding.Info && !f.NeedsApply()
	}
	mayBeBetter := slices.ContainsFunc(rec.Findings, mayEnd) && slices.ContainsFunc(rec.Actions, isChange)
	isNew := func(a record.Action) bool {
		return !slices.ContainsFunc(j.request.PreviousResults, func(earlier sdk.Result) bool { return earlier.Action == a.ID })
	}
	mayBeWorse := j.hasLogDisk() && slices.ContainsFunc(rec.Actions, func(a record.Action) bool { return wasTried(a) && isNew(a) })
	if !mayBeBetter && !mayBeWorse {
		return res
	}
	j.saved = nil
	if mayBeWorse || slices.ContainsFunc(rec.Actions, wasSent) {
		j.request = nextRequest(j.request, rec)
	}
	proposed, err := r.propose(ctx, j, t.shared)
	if err != nil {
		r.Log.Warn("cannot observe the result of the actions", "target", j.target.Name, "task", j.name(), "err", err)
		return res
	}
	checked := guard.Check(j.guarded(), proposed.Proposal, t.shared.removed)
	later := r.roundRecord(ctx, j, proposed, checked)
	if mayBeWorse {
		res.record.Findings = mergeRounds(rec, later).Findings
		if space := proposed.Plan.Space; space != nil {
			res.images = &space.Images
		}
		return res
	}

	hasNewGap := slices.ContainsFunc(later.Gaps(), func(gap finding.Finding) bool { return !slices.Contains(rec.Gaps(), gap) })
	if rec.NoLog && slices.ContainsFunc(rec.Actions, wasSent) && !hasNewGap {
		rec.Observed = later.Observed
		rec.Objects = later.Objects
		rec.Charts = later.Charts
		rec.Gauges = later.Gauges
	}
	remaining := mergeRounds(rec, later).Findings
	for i, f := range rec.Findings {
		remains := func(other finding.Finding) bool {
			return other.Subject() == f.Subject() && other.Severity > finding.Info
		}
		if mayEnd(f) && f.Code != finding.GuaranteeViolated && !slices.ContainsFunc(remaining, remains) { // the read-back has checked the guarantee
			rec.Findings[i] = resolved(f)
		}
	}
	for _, f := range later.Findings {
		isUnreported := len(finding.Select(rec.Findings, []finding.Subject{f.Subject()})) == 0
		if isUnreported && rec.NoLog && f.Severity > finding.Info { // a log has had its read-back
			rec.Findings = append(rec.Findings, f)
		}
	}
	slices.SortStableFunc(rec.Findings, func(x, y finding.Finding) int { return int(y.Severity) - int(x.Severity) })
	res.record = rec
	return res
}
