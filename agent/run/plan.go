package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/copycheck"
	"github.com/mqhk/mqhk/agent/run/internal/extentcheck"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// proposal is a job's plan, with all that the agent has observed to check and record it.
type proposal struct {
	guard.Proposal
	plugin     Plugin
	unanswered []string                 // the plugin's queries to which the target gave no response
	observed   string                   // when the target was observed; empty if unknown
	responses  map[mq.Query]mq.Response // the content of the plan's documents
	qmid       string                   // under which they are saved
	canArchive bool                     // see [sdk.Storage]

	storeRoomFindings []finding.Finding // say that the copies of the plan do not fit in the store

	cutoff           recovery.Cutoff      // by which the plan was made; see [job.withCutoff]
	inventories      []recovery.Inventory // as observed, even if the guard must not use them
	isWindows        bool
	snapshotFindings []finding.Finding
	copies           *copycheck.Needed
	extents          *extentcheck.Log
	space            disk.Space // of the log's disk, if copies may have to be restored
	spaceErr         error
}

// propose observes the target and makes a plan, from the saved plan if there is one. It changes
// nothing on the target.
func (r *runner) propose(ctx context.Context, j job, shared *targetState) (p proposal, err error) {
	defer r.ShowProgress.Wait(j.target.Name, "the queries of task "+j.name(), 0).Finish()
	ctx = j.expectQueries(ctx)
	err = shared.observe(ctx, r.envFor(j), j, func(cache *querycache.Cache) (err error) {
		var snap *snapshot.Snapshot
		p, snap, err = r.planWithPromises(ctx, j, cache)
		if err != nil {
			return err
		}
		j = j.withCutoff(p.cutoff)
		if snap != nil {
			p, err = r.observeLog(ctx, j, p, *snap, cache, shared)
		}
		if err != nil {
			return err
		}
		if j.saved != nil && !j.repeatsSavedActions() {
			p = limitToMarks(j, p)
		}
		problems, err := r.ledgerFindings(ctx, j, p.Plan)
		p.Doubts = append(p.Doubts, problems...)
		return err
	})
	if shared.dryRun == nil && (len(p.responses) == 0 || !j.guarded().IsOnlyForFiles()) {
		shared.documents.Release() // the next snapshot would wait for that memory
	}
	if err != nil && j.request.Round > 1 && ctx.Err() != nil {
		return proposal{}, context.Cause(ctx)
	}
	return p, err
}

// planWithPromises returns the plan of a job, and the agent's own snapshot if it needs one. The snapshot is
// made of the responses that the plugin has received, so no query is sent twice. If it shows that a promise
// or the last good backup binds, the plugin plans again from the same responses.
func (r *runner) planWithPromises(ctx context.Context, j job, cache *querycache.Cache) (proposal, *snapshot.Snapshot, error) {
	p, err := r.planJob(ctx, j, cache)
	if err != nil || !j.needsSnapshot(p.Plan) {
		return p, nil, err
	}
	snap, err := snapshot.Take(ctx, cache.View(), j.target, j.retention())
	if err != nil {
		return proposal{}, nil, err
	}
	cutoff := recovery.CutoffOf(snap.Inventories, j.statedWindow)
	if bound := j.withCutoff(cutoff); bound.window() > j.window() {
		p, err = r.planJob(ctx, bound, cache)
	}
	p.cutoff = cutoff
	return p, &snap, err
}

// planJob returns the plan of a job, not yet checked.
func (r *runner) planJob(ctx context.Context, j job, cache *querycache.Cache) (proposal, error) {
	if err := r.updateHolds(ctx, j.target, cache); err != nil {
		return proposal{}, err
	}
	r.recheckChangedExtents(ctx, j, cache)
	ctx = context.WithValue(ctx, sharedResponsesKey{}, cache.Latest())
	var files fileScope
	var err error
	if j.guarded().UsesFiles() {
		j.request, files, err = r.prepareFiles(ctx, j, cache)
		if err != nil {
			return proposal{}, err
		}
	}
	j.request.Storage = r.describeStorage(ctx, j, r.watchForPlan(ctx, j, cache))
	j.request.Storage.WaitsForUnits = r.isApply() && j.hasLogDisk()
	j.request.Target.SeenRunning = r.SeenRunning(ctx, j.target)

	var p proposal
	if j.saved != nil && j.request.Round == 1 {
		p, err = r.planFromSaved(ctx, j, files, cache)
	} else {
		p, err = r.planWithPlugin(ctx, j, files, cache)
	}
	if err != nil {
		return proposal{}, err
	}
	p.canArchive = j.request.Storage.CanArchive && !finding.Has(p.Plan.Findings, finding.StoreUnreadable)
	p.Directories = files.inodes
	p.Doubts = files.refused
	p.Plan.Findings = append(p.Plan.Findings, files.findings...)
	// The agent sends queries for the actions on files, so it must validate these first.
	if j.guarded().UsesFiles() && len(p.Doubts) == 0 && len(guard.Validate(j.guarded(), p.Proposal)) == 0 {
		p.responses, err = r.completeFileActions(ctx, j, files, &p.Plan, cache)
		if err != nil {
			return proposal{}, err
		}
	}
	if r.isApply() && slices.ContainsFunc(p.Plan.Actions, func(a sdk.Action) bool { return a.Kind == sdk.KindSaveDocument }) {
		p.qmid = operation.QueryQMID(ctx, cache.View(), j.target)
	}
	if round := j.request.Round; round > 1 {
		prefixIDs(p.Plan.Actions, fmt.Sprintf("%d:", round))
	}
	return p, nil
}

var errorLogQuery = lazyregexp.New(`^FILE .*[/\\]AMQERR0[1-3]\.LOG$`)

func (r *runner) planWithPlugin(ctx context.Context, j job, files fileScope, cache *querycache.Cache) (proposal, error) {
	var view *querycache.View // notes the plugin's failed and refused queries
	var plan sdk.Plan
	plugin, err := r.callPlugin(ctx, j, func(p Plugin) (err error) {
		view = cache.View()
		if j.request.Program.Path != "" {
			view = cache.Live()
		}
		plan, err = r.callPlan(ctx, p, j, j.request, view)
		return err
	})
	if err != nil {
		return proposal{}, err
	}
	// A dry run estimates whether the copies fit. An apply copies until the store refuses, so that a
	// wrong estimate stops nothing.
	var noRoom []finding.Finding
	if slices.ContainsFunc(plan.Actions, isArchive) && (!r.isApply() || j.copying == perform.StoreFull) {
		noRoom = r.storeChecker(j).PlanRoomFindings(ctx, plan)
	}
	r.storeChecker(j).RetainUncopied(&plan)
	keepProtectedFiles(j, files, &plan)
	p := proposal{
		Proposal:          guard.Proposal{Plan: plan, RefusedQueries: view.Refusals()},
		plugin:            plugin,
		storeRoomFindings: noRoom,
	}
	if !j.guarded().IsOnlyForFiles() { // otherwise they are files that do not exist, which the plugin reports if they matter
		p.unanswered = view.Unanswered()
	}
	if !j.target.IsTranscript { // an error log that does not exist on the system has no message to miss
		p.unanswered = slices.DeleteFunc(p.unanswered, errorLogQuery.MatchString)
	}
	newest := view.Newest()
	if newest.IsZero() {
		newest = files.observed
	}
	if newest.IsZero() && j.task.IsCustom() && !j.target.IsTranscript { // it has sent no query, but its run must count
		newest, _ = r.AgentTime(ctx, j.target)
	}
	if !newest.IsZero() && !j.guarded().NeedsSnapshot() {
		p.observed = newest.Format(time.RFC3339)
	}
	return p, nil
}

// prefixIDs keeps the IDs of several rounds apart.
func prefixIDs(actions []sdk.Action, prefix string) {
	for i := range actions {
		action := &actions[i]
		if action.ID != "" { // the guard refuses it
			action.ID = prefix + action.ID
		}
		action.DependsOn = slices.Clone(action.DependsOn)
		for n, id := range action.DependsOn {
			action.DependsOn[n] = prefix + id
		}
	}
}

// ledgerFindings returns a finding if the plan relies on holds and notes, and the ledger is damaged.
func (r *runner) ledgerFindings(ctx context.Context, j job, plan sdk.Plan) ([]finding.Finding, error) {
	coversLog := j.guarded().NeedsSnapshot(plan.Actions...) || len(plan.Decision.Managers) > 0
	if !coversLog && !slices.ContainsFunc(plan.Actions, isFileDelete) {
		return nil, nil
	}
	check := &r.batch.planCheck
	if r.isApply() {
		check = &r.batch.applyCheck
	}
	return check.Findings(ctx, r.Env, j.target)
}

// updateHolds brings the ledger's holds up to date before a recorded run plans.
func (r *runner) updateHolds(ctx context.Context, target mq.Target, cache *querycache.Cache) error {
	if r.isApply() { // its watch adopts the entries of other ledgers
		return r.liftRestoreHolds(ctx, target, cache)
	}
	if r.isRecorded {
		sidecar, _ := operation.ReadSidecar(ctx, cache.Source(), target.ManagerName()) // the plan reports an error
		r.SameLogs.Find(ctx, cache.Source(), target)
		r.AdoptSidecar(ctx, target, sidecar)
	}
	return nil
}

// liftRestoreHolds lifts the holds that "mqhk archive restore" placed on restored
// segments. It does so once the queue manager is running and was started after the
// restore, because the start has then read those segments. If the start time is unknown,
// the holds remain until they expire or an operator lifts them.
func (r *runner) liftRestoreHolds(ctx context.Context, target mq.Target, cache *querycache.Cache) error {
	sameLog := r.SameLogs.Find(ctx, cache.Source(), target)
	holds, err := r.Ledger.Holds(ctx, target.Name, sameLog...)
	if err != nil || !slices.ContainsFunc(holds, func(h ledger.Hold) bool { return h.UntilStart }) {
		return err
	}
	started, ok := observe.ReadStartTime(ctx, cache.View(), target)
	if !ok {
		return ctx.Err()
	}
	lifted, err := r.Ledger.LiftHoldsAfterStart(ctx, target.Name, started, observe.ReadStartID(ctx, cache.View(), target), r.Owner(), sameLog...)
	for _, h := range lifted {
		r.Log.Info("hold lifted: the queue manager was started after the restore", "target", target.Name,
			"segment", h.Segment, "reason", h.Reason, "since", h.Since, "started", started)
	}
	return err
}
