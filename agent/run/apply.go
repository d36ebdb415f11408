package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/extentcheck"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/restoreroom"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// lockedTask is a job that holds the lease on its target.
type lockedTask struct {
	runner    *runner
	result    *result // gets the facts
	shared    *targetState
	lock      *operation.Lock
	turn      *operation.Lease // nil until takeTurn
	performer *perform.Performer
	rounds    int // that it has performed
}

// lockTask takes the lease on the job's target. The context that it returns is canceled if the
// lease is lost or a stop is requested.
func (r *runner) lockTask(ctx context.Context, res *result, shared *targetState) (context.Context, *lockedTask, error) {
	j := res.job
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
	var neighbors []mq.Target
	if r.fileOwner(j) == j.target.Name { // the jobs of the other targets get no directory
		neighbors = j.host.Targets
	}
	ctx, lock, err := r.LockWith(ctx, lease, j.target, deletes, neighbors...)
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
	res.hadLease = true
	return ctx, &lockedTask{runner: r, result: res, shared: shared, lock: lock, performer: perform.New(config)}, nil
}

// unlock closes the connection and releases the leases. If a request has stopped the job, it
// reports that as a finding, and not as an error.
func (t *lockedTask) unlock(ctx context.Context, err error) error {
	res := t.result
	// A request that arrived after the last action stopped nothing.
	request := operation.StopRequested(ctx)
	if request != nil && (err != nil || res.facts.HasUndoneAction()) {
		res.addFindings(finding.ForTarget(res.job.target.Name, finding.StoppedOnRequest, "the run %v", request))
		if len(res.facts.Rounds) == 0 || errors.Is(err, request) || errors.Is(err, context.Canceled) {
			err = nil
		}
	}
	if closeErr := t.performer.Disconnect(); closeErr != nil {
		err = errors.Join(err, closeErr)
	}
	if t.turn != nil {
		t.runner.ReleaseLease(ctx, t.turn, record.Done)
	}
	res.lostLease = t.lock.Remaining() <= 0 && (err != nil || res.facts.HasUndoneAction())
	t.lock.Unlock(ctx, record.Done)
	return err
}

// reconcile adds a finding for each action of an earlier run whose outcome stays unknown.
func (t *lockedTask) reconcile(ctx context.Context) error {
	findings, found, err := t.performer.Reconcile(ctx)
	if found {
		t.shared.forgetResponses() // they are older than these outcomes
	}
	for i, f := range findings {
		if f.WaitsForCommand() && t.runner.Key == "" { // without an agent, no make-up run follows
			findings[i].Severity = finding.Warning
		}
	}
	t.result.addFindings(findings...)
	return err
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

// performRound performs the approved actions of a plan, if it has any. The round is valid with an
// error too, and shows what was done until then.
func (t *lockedTask) performRound(ctx context.Context, j job, p proposal, checked guard.Result, round account.Round) (account.Round, error) {
	r := t.runner
	actions := checked.Approved.Actions()
	if !j.task.IsCustom() {
		state, err := r.recordPromise(ctx, j, p, actions, round)
		if err != nil {
			return round, err
		}
		err = r.writeSidecar(ctx, j, p.Snapshot, checked.Plan.Actions, state)
		if errors.Is(err, connect.ErrUnreachable) {
			return round, err
		}
		round.ActionFindings = append(round.ActionFindings, sidecarFindings(ctx, j, err)...)
	}
	if len(actions) == 0 {
		return round, nil
	}
	outcomes, findings, err := t.perform(ctx, r.performInput(ctx, j, p, checked))
	round.Outcomes = outcomes
	round.ActionFindings = append(round.ActionFindings, findings...)
	return round, err
}

func (r *runner) performInput(ctx context.Context, j job, p proposal, checked guard.Result) perform.Round {
	input := perform.Round{Approved: checked.Approved, Responses: p.responses, QMID: p.qmid}
	if slices.ContainsFunc(checked.Plan.Actions, isArchive) {
		store := r.storeChecker(j)
		input.NoStore = finding.Has(store.PlanFindings(ctx, checked.Plan), finding.StoreUnusable)
		input.StoreReserve = store.Reserve(ctx, checked.Plan)
	}
	if !checked.Approved.NamesSegments() && j.guarded().NeedsSnapshot() {
		input.Planned = p.Snapshot
	}
	return input
}

// perform returns the outcomes of a round's actions, and the findings of the last checks before them.
func (t *lockedTask) perform(ctx context.Context, input perform.Round) (perform.Outcomes, []finding.Finding, error) {
	r := t.runner
	j := t.result.job
	t.rounds++
	t.shared.expectChanges(input.Approved.Actions())
	var findings []finding.Finding
	input.Ready = func(ctx context.Context, snap snapshot.Snapshot, writer connect.Writer) error {
		// A parallel run may have found the same directory since this one planned.
		misplaced, err := r.CheckLocation(ctx, j.target, snap)
		if err != nil {
			return err
		}
		if len(misplaced) > 0 {
			return &guard.StopError{Finding: misplaced[0]}
		}
		if t.rounds == 1 {
			findings, err = t.checkLogContent(ctx, snap, writer)
			if err != nil {
				return err
			}
		}
		return r.consumeSavedPlan(ctx)
	}
	start := time.Now()
	outcomes, err := t.performer.Perform(ctx, input)
	if err != nil { // the queue manager may have ended or moved
		t.shared.forgetResponses()
	}
	r.Log.Info("plan executed", "run", r.ID, "target", j.target.Name, "policy", j.policy.Name, "task", j.task.Name,
		"round", t.rounds, "actions", sdk.CountSingles(input.Approved.Actions()), "dur", time.Since(start))
	return outcomes, findings, err
}

// checkLogContent compares the newest extents on disk with their copies before the first action,
// and returns a finding for a damaged one. If the log has diverged from the copies, it
// starts a new timeline and stops the run; the next run archives the extents again.
func (t *lockedTask) checkLogContent(ctx context.Context, snap snapshot.Snapshot, writer connect.Writer) ([]finding.Finding, error) {
	r := t.runner
	j := t.result.job
	difference := r.CompareLog(ctx, writer, j.target, snap)
	differing := difference.Extents
	switch {
	case len(differing) == 0:
		return nil, nil
	case difference.Diverged:
	case len(differing) > 1:
		return nil, &guard.StopError{Finding: operation.DamageFinding(j.target, differing...)}
	default: // older extents can still be deleted
		return []finding.Finding{operation.DamageFinding(j.target, differing...)}, nil
	}
	snap.Reverted = true
	snap.Lineage = snap.Forked
	t.shared.isReverted = true
	if err := r.recordSnapshot(ctx, j, snap); err != nil {
		return nil, err
	}
	findings := sidecarFindings(ctx, j, r.writeSidecar(ctx, j, snap, nil, nil))
	return findings, guard.Stopf(j.target, finding.RecoveryPointWentBack,
		"the archived content of %s differs from the log: the queue manager was cold-started or restored from a backup, "+
			"or a clone of it uses the store; the next run archives the extents again", strings.Join(differing, " and "))
}

// readBack observes the log once more, if a round has involved it. That shows whether the deleted
// segments are gone, and whether the policy's guarantee holds. With mayRetry, it has two attempts.
func (t *lockedTask) readBack(ctx context.Context, mayRetry bool) error {
	r := t.runner
	res := t.result
	j := res.job
	if j.task.IsCustom() {
		return nil
	}
	if t.rounds > 0 {
		t.performer.WaitForCommands(ctx)
	}
	runCtx := ctx
	ctx = operation.Finishing(ctx)
	found, err := t.performer.ReadBack(ctx)
	// One query that fails is no reason for an alarm. But a restore does not wait for a second attempt.
	if mayRetry && (err != nil || found.IsIncomplete()) && operation.StopRequested(runCtx) == nil {
		retryCtx, _ := stall.Track(ctx)
		found, err = t.performer.ReadBack(retryCtx)
	}
	if ctx.Err() != nil { // the findings may be about canceled queries
		return context.Cause(ctx)
	}
	if err != nil || found == nil {
		return err
	}
	snap := found.Snapshot
	res.facts.StillListed = append(res.facts.StillListed, found.StillListed...)
	if err := r.recordSnapshot(ctx, j, snap); err != nil {
		return err
	}
	res.copies = res.copies.After(snap)
	res.extents = extentcheck.LogOf(snap)

	readBack := account.NewReadBack(j.target, res.facts.Unplanned.Recovery.Guarantee, snap.Inventories)
	readSpace := func() (disk.Space, error) { return r.LogSpace(ctx, j.target) }
	noRoom, readiness := restoreroom.Check(j.target.Name, readBack.Readiness, snap, nil, readSpace)
	readBack.Readiness = readiness
	readBack.Findings = append(readBack.Findings, noRoom...)
	res.facts.ReadBack = &readBack
	return nil
}

// lastingRefusal is how long the system may refuse to delete a segment without a warning. The next
// nightly run reaches it, even if it starts early.
const lastingRefusal = 20 * time.Hour

// noteRefusal adds a finding if the system has kept a segment that is still in use. The ledger
// remembers since when.
func (t *lockedTask) noteRefusal(ctx context.Context) {
	segment, evidence, ok := t.result.facts.RefusedDelete()
	if !ok {
		return
	}
	target := t.result.job.target.Name
	now := t.shared.started
	var since time.Time
	err := t.runner.Ledger.UpdateWatch(context.WithoutCancel(ctx), target, func(watch *record.Watch) {
		if watch.Refusal.Segment != segment {
			watch.Refusal = record.Refusal{Segment: segment, Since: now}
		}
		since = watch.Refusal.Since
	})
	f := finding.ForTarget(target, finding.DeletionRefused, "the system has kept %s: %s", segment, evidence).About(segment)
	switch {
	case err != nil:
		f.Severity = finding.Warning
		f.Message += fmt.Sprintf("; it is unknown since when: %v", err)
	case now.Sub(since).Abs() >= lastingRefusal:
		f.Severity = finding.Warning
		f.Message += "; first refused at " + since.UTC().Format(time.RFC3339)
	}
	t.result.addFindings(f)
}

// makeFinalPlan plans once more, and performs nothing. If that fails, no finding counts as resolved.
func (t *lockedTask) makeFinalPlan(ctx context.Context) {
	r := t.runner
	res := t.result
	j := res.job
	j.saved = nil
	ctx, cancel := operation.FinishingUnlessStopped(ctx)
	defer cancel()
	if res.facts.HasSentCommand() || res.facts.EndsWithCommand() {
		j = j.after(res.facts)
	}
	proposed, err := r.propose(ctx, j, t.shared)
	if ctx.Err() != nil { // the findings may be about canceled queries
		err = context.Cause(ctx)
	}
	if err != nil {
		r.Log.Warn("cannot observe the result of the actions", "target", j.target.Name, "task", j.name(), "err", err)
		return
	}
	j = j.withCutoff(proposed.cutoff)
	res.facts.FinalPlan = new(r.newRound(ctx, j, proposed, j.check(proposed, t.shared)))
	res.noteKeptLog(proposed.Plan)
	if space := proposed.Plan.Space; space != nil && res.facts.EndsWithCommand() {
		res.images = &space.Images
	}
}
