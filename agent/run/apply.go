package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file drives the apply stage of one job, which is one task on one target. It takes
// the lease on the target, a lock in the ledger, and then runs one or more rounds. In
// each round the plugin makes a plan, the deletion guard (guard.go) checks the plan, and
// its actions are performed (apply_actions.go).

// maxRounds limits how often a task is planned in one run. A plugin asks for another round
// when its actions make further ones possible. On a full disk these are: delete, archive what
// then fits (up to three times), record media images, and delete again.
const maxRounds = 6

// applier applies one task on one target.
type applier struct {
	*runner
	job        job
	pluginInfo Plugin           // the plugin as first started; used only for its description, which a restart does not change
	lease      *operation.Lease // the lease that gives this job the sole right to change the target
	turn       *operation.Lease // nil unless the job has taken its turn on the machine; see takeTurn
	watch      *operation.Watch // nil until the lease is taken
	writer     connect.Writer
	clock      connect.Clock // the clock of a simulated target while its writer is open; otherwise nil
	shared     *targetState  // shared by all tasks of this run on the target
	guard      *deletionGuard
	round      int // the current round, counted from 1
	record     *record.Target
	// results holds the results so far, by action ID.
	results map[string]sdk.Result
	// unresolved holds the commands of earlier runs whose outcome is
	// still unknown, and which must not be sent again. The key is the action's
	// idempotencyKey, which identifies it across runs. The value is the text that
	// explains what is known about the outcome.
	unresolved        map[string]string
	actionIndex       map[string]int                   // index in record.Actions, by action ID
	unrecorded        []sdk.Result                     // delete results not yet written to the ledger
	deleteStopReason  string                           // why this run deletes no more segments; empty if it continues
	verifiedAt        map[recovery.SegmentID]time.Time // when this run made and verified a segment's copy
	deleted           []deletedSegment                 // by this run
	reconcileFindings []finding.Finding                // from checking the unfinished actions of earlier runs; reported with the plan's findings

	connectionFailures connectionFailures

	responses      map[mq.Query]mq.Response // the content of this round's documents
	responseMemory connect.Claim            // keeps them in the memory budget
	undeletable    map[fileGroup]bool       // of which a delete-file action could delete nothing
	unsaved        map[string]bool          // the paths of the files that a document left out

	logged       map[[2]string]bool // the kinds and states of actions that were logged as warnings
	archiveMeter *progress.Meter    // bytes archived; nil if progress is not shown
}

func (r *runner) newApplier(j job) *applier {
	return &applier{
		runner: r, job: j, shared: &targetState{},
		results:     map[string]sdk.Result{},
		undeletable: map[fileGroup]bool{},
		unsaved:     map[string]bool{},
		unresolved:  map[string]string{},
		logged:      map[[2]string]bool{},
		actionIndex: map[string]int{},
		verifiedAt:  map[recovery.SegmentID]time.Time{},
	}
}

// applyTarget applies the jobs of one target, one after another, and looks after its copies.
func (r *runner) applyTarget(ctx context.Context, jobs []job, out []record.Target) {
	target, shared := jobs[0].target, &targetState{}
	var listErr error
	if !jobs[0].onZOS() && slices.ContainsFunc(jobs, func(j job) bool { return !j.task.IsForFiles() }) {
		var err error
		if shared.started, err = r.Env().AgentTime(ctx, target); err != nil { // all copies then count as due
			r.Log.Warn("cannot read the clock", "target", target.Name, "err", err)
		}
		shared.copies, listErr = r.Env().ListCopies(ctx, target, "")
		r.recheckDamagedCopies(ctx, shared.copies)
	}
	for _, i := range applyOrder(jobs) {
		leaseCtx, stop := jobs[i].lease.Context(ctx)
		out[i] = r.applyJob(leaseCtx, jobs[i], shared)
		stop()
	}
	shared.invalidate() // frees the responses
	findings := r.verifyNeededCopies(ctx, target, shared)
	if err := r.Env().UnmarkDocuments(ctx, target, r.documentStores(jobs)); err != nil {
		findings = append(findings, finding.ForTarget(target.Name, finding.CopyMarked, "a retirement has marked its documents for deletion: %v", err))
	}
	if listErr != nil {
		f := finding.ForTarget(target.Name, finding.NotChecked, "copies can be neither verified nor pruned: %v", listErr)
		findings = append(findings, f.WithRemedy("Move old files out of that directory; see docs/stores.md#limits."))
	}
	hasLog := slices.ContainsFunc(out, func(t record.Target) bool { return !t.NoLog })
	for i, j := range jobs {
		if len(findings) > 0 && (!out[i].NoLog || !hasLog) {
			r.reportFailedVerification(ctx, j, &out[i], slices.Clone(findings))
		}
	}
}

// applyJob plans a task on a target and performs the actions that the deletion guard
// permits.
func (r *runner) applyJob(ctx context.Context, j job, shared *targetState) record.Target {
	a := r.newApplier(j)
	defer a.responseMemory.Release()
	a.shared = shared
	a.job.earlier = &shared.removals
	rec, err := a.apply(ctx)
	var stop *StopError
	switch {
	case err == nil:
	case errors.As(err, &stop):
		if f := stop.Finding; !slices.Contains(rec.Findings, f) {
			rec.Findings = slices.Insert(rec.Findings, 0, f)
		}
	case ctx.Err() != nil && rec.Name != "": // the run was canceled after planning
		if operation.IsLeaseLost(ctx) {
			rec.Findings = append([]finding.Finding{finding.New(finding.RunStopped, "%s: %v", j.target.Name, context.Cause(ctx))}, rec.Findings...)
		}
	case rec.Name == "": // planning failed
		return r.failedRecord(j, replaceCancellation(ctx, err))
	default:
		rec.Error, rec.Failure = err.Error(), failureKind(err)
	}
	return rec
}

// apply plans and executes the task. The returned record has no name if planning failed;
// after any other error it holds the actions performed so far.
func (a *applier) apply(ctx context.Context) (rec record.Target, err error) {
	if a.job.pluginErr != nil {
		return record.Target{}, a.job.pluginErr
	}
	isFirst, err := a.isFirstRun(ctx, a.job)
	if err != nil {
		return record.Target{}, err
	}
	if isFirst {
		return a.planFirstRun(ctx)
	}
	a.lease, err = a.Env().LockTarget(ctx, a.job.target.Name, a.job.name())
	if err != nil {
		return record.Target{}, err
	}
	defer func() {
		if a.lease.Remaining() <= 0 {
			a.leaseExpired.Store(true)
		}
		a.Env().ReleaseLease(ctx, a.lease, Done)
	}()
	ctx, stop := a.lease.Context(ctx)
	defer stop()
	if a.pluginInfo, err = a.runner.plugin(a.job.task.Plugin); err != nil {
		return record.Target{}, err
	}
	deletes := slices.ContainsFunc(a.job.kinds, isSegmentAction) || slices.Contains(a.job.kinds, sdk.KindDeleteFile)
	if ctx, a.watch, err = a.Env().Watch(ctx, a.job.target, deletes, a.job.host.Targets...); err != nil {
		return record.Target{}, err
	}
	defer a.watch.Stop()
	defer a.endTurn(ctx)
	defer func() {
		// A request that arrived after the last action stopped nothing.
		if request := operation.StopRequested(ctx); request != nil && (err != nil || !rec.ActionsComplete(false)) {
			rec, err = a.stoppedRecord(rec, request, err)
		}
		if a.writer != nil {
			err = errors.Join(err, a.writer.Close())
		}
	}()
	// Determine the outcome of actions that earlier runs left unfinished.
	if err := a.reconcile(ctx); err != nil {
		return record.Target{}, err
	}
	firstPlan, err := a.planRound(ctx)
	if err != nil {
		return record.Target{}, err
	}
	if firstPlan.snapshot.Locate != nil {
		a.shared.extents = newExtentsOnDisk(a.job, firstPlan.snapshot)
	}
	a.record = &firstPlan.record
	a.record.Findings = append(a.reconcileFindings, a.record.Findings...)
	a.indexActions()
	a.writeSidecar(ctx, firstPlan.snapshot, firstPlan.plan.Actions)
	if err := a.checkConfig(); err != nil { // reported even if there is nothing to do
		a.blockPlan(&firstPlan, []finding.Finding{finding.New(finding.RunStopped, "%v", err)})
	}
	return a.runRounds(ctx, &firstPlan)
}

// stoppedRecord adds a request to stop to the record. It returns err unless the request
// caused it.
func (a *applier) stoppedRecord(rec record.Target, request *operation.StopRequest, err error) (record.Target, error) {
	if rec.Name == "" { // planning was canceled
		rec, err = a.newTargetRecord(a.job), nil
	}
	rec.Findings = append(rec.Findings, finding.ForTarget(rec.Name, finding.StoppedOnRequest, "the run %v", request))
	if errors.Is(err, request) || errors.Is(err, context.Canceled) {
		err = nil
	}
	return rec, err
}

// openWriter opens the target for changes unless it is open already.
func (a *applier) openWriter(ctx context.Context) error {
	if a.writer != nil {
		return nil
	}
	writer, err := a.Gate.Writer(ctx, a.job.target, a.job.driver())
	if err != nil {
		return &operation.ConnectionError{Err: err}
	}
	a.writer, a.clock = writer, connect.ClockOf(writer)
	return nil
}

func (a *applier) indexActions() {
	for i, action := range a.record.Actions {
		a.actionIndex[action.ID] = i
	}
}

// isFirstRun reports whether an apply of the job would only be a dry run.
func (r *runner) isFirstRun(ctx context.Context, j job) (bool, error) {
	if r.Ledger == nil {
		return true, nil
	}
	// A run of one plugin must not count as the dry run of another that is due at the same
	// time. On z/OS, nothing is deleted without an opt-in, and backups should start at once.
	plugin := j.task.Plugin
	if j.onZOS() {
		plugin = ""
	}
	observed, err := r.Ledger.LastObserved(ctx, j.target.Name, plugin)
	if err != nil {
		return false, err
	}
	return observed.IsZero(), nil
}

// planFirstRun makes a plan but blocks it, because the ledger has no record of the
// target. The operator may have chosen the wrong ledger, and the target's holds and notes
// would then be missing.
func (a *applier) planFirstRun(ctx context.Context) (record.Target, error) {
	planned, err := a.plan(ctx)
	if err != nil {
		return record.Target{}, err
	}
	subject := "this target"
	if known, _ := a.Ledger.HasObserved(ctx, a.job.target.Name); known {
		subject = "plugin " + a.job.task.Plugin + " on this target"
	}
	a.blockPlan(&planned, []finding.Finding{finding.New(finding.FirstRun, "%s: the ledger has no record of %s yet, so this first run is a dry run", a.job.target.Name, subject)})
	return planned.record, nil
}

// plan makes the plan for one round.
func (a *applier) plan(ctx context.Context) (planned jobPlan, err error) {
	a.responseMemory.Release()
	err = a.Env().Observe(a.responseMemory.Attach(ctx), a.job.target, func(cache *querycache.Cache) (err error) {
		planned, err = a.planJob(ctx, a.job, a.shared.queryCache(cache.Source()))
		return err
	})
	if len(planned.responses) == 0 || !a.job.isOnlyForFiles() { // the next snapshot would wait for that memory
		a.responseMemory.Release()
	}
	planned.plan.Decision = recovery.Decision{} // it is large, and the record has its verdicts
	if planned.snapshot.Locate != nil {
		a.shared.needed = neededCopies(a.shared.copies, planned.snapshot)
	}
	return planned, err
}

// runRounds executes the plan, and plans again as long as the plugin asks for it, up to
// maxRounds. A saved plan has only one round.
func (a *applier) runRounds(ctx context.Context, planned *jobPlan) (record.Target, error) {
	var err error
	for a.round = 1; !planned.blocked && len(planned.plan.Actions) > 0; a.round++ {
		if err = a.executePlan(ctx, planned); err != nil || !planned.plan.Replan || a.round == maxRounds || a.job.saved != nil {
			break
		}
		if slices.ContainsFunc(planned.plan.Actions, a.isUnfinishedSegmentAction) {
			break // the next round would repeat it
		}
		planned.plan.Actions = nil // they are large, and the record has them
		if planned, err = a.replan(ctx); err != nil {
			err = cmp.Or(context.Cause(ctx), err)
			break
		}
		a.writeSidecar(ctx, planned.snapshot, planned.plan.Actions)
	}
	if err == nil {
		a.waitForRoom(planned)
	}
	// If the guard has a snapshot of the log, take a final one to verify the result.
	if a.guard != nil && len(a.guard.snapshot.Inventories) > 0 {
		a.guard, planned.plan.Actions = nil, nil // free their memory for that snapshot
		if readErr := a.readBack(context.WithoutCancel(ctx)); err == nil {
			err = readErr
		}
	}
	if err == nil && !planned.blocked {
		a.reassess(ctx) // replans a task that does not manage the log, to update its critical findings
	}
	return *a.record, err
}

func (a *applier) isUnfinishedSegmentAction(action sdk.Action) bool {
	return action.Segment != (recovery.SegmentID{}) && a.results[action.ID].State != sdk.Done
}

// executePlan checks one plan with the deletion guard and performs its actions.
func (a *applier) executePlan(ctx context.Context, planned *jobPlan) error {
	// Leave out the actions that need an opt-in that the task's allow list lacks.
	plan := planned.plan
	if plan.Actions = a.withholdWithoutOptIn(plan.Actions); len(plan.Actions) == 0 {
		return nil
	}
	a.shared.invalidate() // the target is about to change, so cached responses become stale
	a.responses = planned.responses
	start := time.Now()
	err := a.prepareRound(ctx, planned, plan.Actions)
	if err != nil {
		a.skipRemaining(plan.Actions, err.Error())
		return err
	}
	stopLogging := context.AfterFunc(ctx, func() {
		a.Log.InfoContext(ctx, "stopping; waiting for the current action to end", "target", a.job.target.Name)
	})
	lacksStore := a.lacksStore(a.job, plan) // the findings give the reason
	for _, action := range plan.Actions {
		if lacksStore && action.Kind == sdk.KindArchive {
			a.setResult(action, resultf(sdk.Skipped, "no usable store"))
		}
	}
	err = a.perform(ctx, plan.Actions)
	stopLogging()
	a.Log.Info("plan executed", "run", a.ID, "target", a.job.target.Name, "policy", a.job.policy.Name, "task", a.job.task.Name,
		"round", a.round, "actions", len(plan.Actions), "dur", time.Since(start))
	return err
}

// prepareRound opens the writer, and has the deletion guard check the whole plan again,
// against a fresh snapshot, before the first action runs.
func (a *applier) prepareRound(ctx context.Context, planned *jobPlan, actions []sdk.Action) error {
	if err := a.openWriter(ctx); err != nil {
		return err
	}
	// Later rounds keep the guard, so that it notices a restart between rounds. It is
	// replaced only if its snapshot has no log (no inventories).
	if a.guard == nil || len(a.guard.snapshot.Inventories) == 0 {
		a.guard = newDeletionGuard(a.job.target, a.constraintsFor(a.job), planned.snapshot, a.Now, a.takeSnapshot)
		a.guard.removals = &a.shared.removals
		a.guard.removals.start(planned.snapshot)
	}
	planned.snapshot = snapshot.Snapshot{} // it is large, and must not outlive the guard's use of it
	if a.job.needsSnapshot(actions...) {
		a.guard.invalidate()
		if err := a.guard.refresh(ctx); err != nil {
			return err
		}
		if stop := a.guard.checkPlan(actions); stop != nil {
			return stop
		}
		// A parallel run may have found the same directory since this one planned.
		misplaced, err := a.Env().CheckLocation(ctx, a.job.target, a.guard.snapshot)
		if err != nil {
			return err
		}
		if len(misplaced) > 0 {
			return &StopError{misplaced[0]}
		}
	}
	if a.round == 1 && !a.job.isOnlyForFiles() {
		if err := a.checkLogContent(ctx); err != nil {
			return err
		}
	}
	return a.consumeSavedPlan(ctx)
}

// nextRound advances the plugin's request to the next round and adds the results so far.
func (a *applier) nextRound() {
	a.job.request.Round++
	a.job.request.PreviousResults = a.job.request.PreviousResults[:0]
	for _, action := range a.record.Actions {
		a.job.request.PreviousResults = append(a.job.request.PreviousResults, a.results[action.ID])
	}
}

// replan plans the next round.
func (a *applier) replan(ctx context.Context) (*jobPlan, error) {
	a.nextRound()
	planned, err := a.planRound(ctx)
	if err != nil {
		return &planned, err
	}
	*a.record = mergeRounds(*a.record, planned.record)
	a.indexActions()
	return &planned, nil
}

// planRound makes a plan that is to be performed.
func (a *applier) planRound(ctx context.Context) (jobPlan, error) {
	planned, err := a.plan(ctx)
	if err == nil && a.needsTurn(planned) && !a.deleteBeforeTurn(&planned) {
		if err := a.takeTurn(ctx); err != nil {
			return jobPlan{}, err
		}
		planned, err = a.plan(ctx) // the others may have used or freed space
	}
	if round := a.job.request.Round; round > 1 {
		planned.prefixActionIDs(fmt.Sprintf("%d:", round))
	}
	return planned, err
}

// prefixActionIDs keeps the IDs of several rounds apart.
func (planned *jobPlan) prefixActionIDs(prefix string) {
	for i := range planned.plan.Actions {
		action := &planned.plan.Actions[i]
		action.ID = prefix + action.ID
		action.DependsOn = slices.Clone(action.DependsOn)
		for k := range action.DependsOn {
			action.DependsOn[k] = prefix + action.DependsOn[k]
		}
		planned.record.Actions[i].ID, planned.record.Actions[i].DependsOn = action.ID, append([]string{}, action.DependsOn...)
	}
}

// roundFindings describe a state that media images and deletions change.
var roundFindings = []finding.Code{
	finding.MediaPointNotMoving, finding.RestartPointNotMoving, finding.RecoveryPointPinned,
	finding.ChainLong, finding.DiskFilling, finding.RestoreRequired, finding.OtherPolicyKeeps,
	finding.ImagesPlanned, finding.ImagesNotRecorded, finding.StoreUnusable, finding.LogFilling, finding.ObjectDamaged,
}

// mergeRounds returns the record of two rounds. The verdicts and roundFindings are those of
// the later one; actions and other findings accumulate.
func mergeRounds(earlier, later record.Target) record.Target {
	later.Actions = append(earlier.Actions, later.Actions...)
	for _, f := range earlier.Findings {
		if !slices.Contains(later.Findings, f) && !slices.Contains(roundFindings, f.Code) {
			later.Findings = append(later.Findings, f)
		}
	}
	later.LogBefore = cmp.Or(earlier.LogBefore, earlier.Totals.BytesKept+earlier.Totals.BytesFreed)
	return later
}

// checkConfig returns a *StopError if the configuration on disk differs from the one that
// this run uses.
func (a *applier) checkConfig() error {
	if a.CheckConfig == nil {
		return nil
	}
	if err := a.CheckConfig(); err != nil {
		return stopErrorf(finding.RunStopped, "%s: %v", a.job.target.Name, err)
	}
	return nil
}

// readBack takes a final snapshot to verify that the deleted segments are gone and that
// the policy's recovery guarantee holds. It stores the snapshot in the ledger for later
// runs.
func (a *applier) readBack(ctx context.Context) error {
	snap, err := a.takeSnapshot(ctx)
	if err != nil {
		return err
	}
	if err := a.recordSnapshot(ctx, a.job, snap); err != nil {
		return err
	}
	a.shared.extents = newExtentsOnDisk(a.job, snap)
	result := &record.ReadBack{Observed: observedTime(snap.Inventories...)}
	result.Segments, result.Bytes = snap.Totals()
	for _, s := range a.deleted {
		// If the fingerprint differs, the listed segment is a new one with the same name.
		if current, ok := snap.Segment(s.ID); ok && current.Fingerprint == s.Fingerprint {
			a.record.Findings = append([]finding.Finding{finding.New(finding.RunStopped,
				"%s: %s was deleted but is still listed", a.job.target.Name, s.ID)}, a.record.Findings...)
			continue
		}
		result.Deleted++
		result.BytesFreed += s.Bytes
	}
	perManager := currentRecoverability(snap.Inventories)
	result.Readiness = worstReadiness(perManager)
	for i := range perManager { // a member whose recoverability is unknown must not hide one that violates the guarantee
		if member := worstReadiness(perManager[i : i+1]); guaranteeViolation(a.record.Recovery.Guarantee, member) != "" {
			result.Readiness = member
			break
		}
	}
	a.record.ReadBack = result
	if violation := guaranteeViolation(a.record.Recovery.Guarantee, result.Readiness); violation != "" {
		a.record.Findings = append([]finding.Finding{finding.New(finding.GuaranteeViolated, "%s: %s", a.job.target.Name, violation)}, a.record.Findings...)
	}
	reportRoom(a.record, &result.Readiness, snap, nil, func() (observe.PoolSpace, error) { return a.Env().LogSpace(ctx, a.job.target) })
	return nil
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
		guaranteed, actual := recovery.ParseReadiness(kind.guaranteed), recovery.ParseReadiness(kind.found.State)
		if guaranteed != recovery.ReadinessUnknown && actual > guaranteed {
			return fmt.Sprintf("%s: the policy guarantees %q, but it is now %q", kind.name, guaranteed, actual)
		}
	}
	return ""
}

// reassess is the final check for a task that does not manage the log, and for which
// readBack therefore does not run. Suppose that the plan had a critical finding, such as
// a coupling facility structure without a backup, and that all its commands succeeded.
// reassess then plans again, so that the report shows whether the finding remains. The
// actions of the new plan are ignored.
func (a *applier) reassess(ctx context.Context) {
	rec := a.record
	notDone := func(action record.Action) bool { return action.Outcome != sdk.Done }
	// Plan again only on a platform that reads the log on demand (z/OS), and only in the
	// situation described above. A saved plan is never planned again.
	if !a.job.onZOS() || !rec.NoLog || !hasCriticalFinding(*rec) || a.job.saved != nil ||
		len(rec.Actions) == 0 || slices.ContainsFunc(rec.Actions, notDone) {
		return
	}
	a.nextRound()
	planned, err := a.plan(ctx)
	if err != nil {
		a.Log.Warn("cannot observe the result of the actions", "target", a.job.target.Name, "task", a.job.name(), "err", err)
		return
	}
	if hasNewMissingData(*rec, planned.record) {
		return // a finding may be absent only because its source did not respond
	}
	// Report the new findings, and add each earlier finding whose code no longer occurs.
	// Such a finding is marked as resolved, unless it is only informational or reports an
	// action whose outcome is unknown.
	findings := planned.record.Findings
	for _, f := range rec.Findings {
		if slices.ContainsFunc(planned.record.Findings, func(current finding.Finding) bool { return current.Code == f.Code }) {
			continue
		}
		if f.Severity > finding.Info && f.Code != finding.OutcomeUnknown {
			f.Severity, f.Message = finding.Info, f.Message+" (resolved by this run)"
		}
		findings = append(findings, f)
	}
	slices.SortStableFunc(findings, func(x, y finding.Finding) int { return int(y.Severity) - int(x.Severity) })
	rec.Observed, rec.Objects, rec.Charts, rec.Findings = planned.record.Observed, planned.record.Objects, planned.record.Charts, findings
}

// hasNewMissingData reports whether a later plan lacks data that an earlier one had.
func hasNewMissingData(earlier, later record.Target) bool {
	missing := []finding.Code{finding.NoResponse, finding.NotChecked, finding.ResponseInvalid}
	return slices.ContainsFunc(later.Unanswered, func(q string) bool { return !slices.Contains(earlier.Unanswered, q) }) ||
		slices.ContainsFunc(later.Findings, func(f finding.Finding) bool {
			return slices.Contains(missing, f.Code) && !slices.Contains(earlier.Findings, f)
		})
}
