package run

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/extentcheck"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/restoreroom"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// needsSnapshot reports whether the agent must observe the log itself, to check a plan of the job or to
// record what it has seen.
func (j job) needsSnapshot(plan sdk.Plan) bool {
	hasHold := slices.ContainsFunc(plan.Decision.Managers, func(m recovery.ManagerDecision) bool { return m.Inventory.Requires(recovery.Hold) })
	return j.guarded().NeedsSnapshot(plan.Actions...) || j.task.UsesStrategy() && max(j.keptWindow(), j.target.RecoveryWindow) > 0 || hasHold
}

// observeLog adds the agent's own snapshot to a proposal, with the doubts that arise from it.
func (r *runner) observeLog(ctx context.Context, j job, p proposal, snap snapshot.Snapshot, cache *querycache.Cache, shared *targetState) (proposal, error) {
	p.Plan.Decision = withSharedSegments(p.Plan.Decision, snap.Inventories)
	if !j.task.IsCustom() {
		p.snapshotFindings = r.copyChecker(j).Findings(ctx, snap)
	}
	if p.observed == "" { // without it, the run does not count as the first
		p.observed = account.ObservedTime(snap.Inventories...)
	}
	p.inventories = snap.Inventories
	p.isWindows = mq.IsWindowsPath(snap.Directory)
	if r.isApply() { // it reveals a restart between planning and the first delete
		snap.ReadStartTime(ctx, cache.Latest(), j.target)
	}

	misplaced, err := r.checkLocation(ctx, j.target, snap)
	if err != nil {
		return proposal{}, err
	}
	if len(misplaced) > 0 { // it may show another log, so nothing is decided or recorded from it
		p.Doubts = append(p.Doubts, misplaced...)
		p.cutoff = recovery.Cutoff{}
		return p, nil
	}
	if j.task.IsCustom() { // see [operation.TargetLease]
		p.Snapshot = snap
		return p, nil
	}
	if err := r.recordSnapshot(ctx, j, snap); err != nil {
		return proposal{}, err
	}
	// A log is reverted if it has gone back to an older state, for example because the queue
	// manager was restored from a backup. The first apply that finds this records the new state, so
	// that the next run can proceed. The snapshots of its later jobs therefore no longer show it.
	if r.isApply() && snap.Reverted {
		shared.isReverted = true
	} else if shared.isReverted {
		p.Doubts = append(p.Doubts, finding.ForTarget(j.target.Name, finding.RecoveryPointWentBack,
			"this run found that the log was reverted to an older state; the next run will continue"))
	}

	p.Snapshot = snap
	p.snapshotFindings = append(p.snapshotFindings, lossesOfKeptWindow(j, p.Plan, snap)...)
	if r.isRecorded {
		p.copies = r.copyChecker(j).ToRead(ctx, snap, shared.copies)
		p.extents = extentcheck.LogOf(snap)
	}
	p.spaceErr = errors.ErrUnsupported
	if driver, ok := j.driver().(platform.SpaceReader); ok && restoreroom.NeedsSpace(snap, p.Plan.Actions) {
		p.space, p.spaceErr = driver.LogSpace(ctx, cache.View(), j.target)
	}
	return p, nil
}

// withSharedSegments returns an equal decision that uses the agent's own lists of segments where it
// can. Most plugins list the same segments, and a long log is then in memory only once.
func withSharedSegments(decision recovery.Decision, own []recovery.Inventory) recovery.Decision {
	decision.Managers = slices.Clone(decision.Managers)
	for i := range min(len(decision.Managers), len(own)) {
		if planned := &decision.Managers[i].Inventory; slices.Equal(planned.Segments, own[i].Segments) {
			planned.Segments = own[i].Segments
		}
	}
	return decision
}

// checkLocation is [operation.Env.CheckLocation]. A recorded run remembers the location first,
// so that of two parallel runs on one directory at least one sees the other.
func (r *runner) checkLocation(ctx context.Context, target mq.Target, snap snapshot.Snapshot) ([]finding.Finding, error) {
	if r.isRecorded {
		if err := r.RememberLocation(ctx, target, snap); err != nil {
			return nil, err
		}
	}
	return r.CheckLocation(ctx, target, snap)
}

// targetsWithLog returns the name of a target, followed by those of the others that have its log.
func (r *runner) targetsWithLog(target mq.Target) []string {
	return append([]string{target.Name}, r.SameLogs.Found(target.Name)...)
}

// recordSnapshot stores a snapshot in the ledger for later runs, on any target with the same log. Of a
// reverted log, a dry run records only the loss, because it may have reached a replica by mistake.
func (r *runner) recordSnapshot(ctx context.Context, j job, snap snapshot.Snapshot) error {
	mayBeOutdated := j.lease != nil && j.lease.HasExpired() // another run may have taken over since the snapshot
	if !r.isRecorded || mayBeOutdated {
		return nil
	}
	for _, name := range r.targetsWithLog(j.target) {
		err := r.Ledger.UpdateLoss(context.WithoutCancel(ctx), name, func(loss recovery.Loss) recovery.Loss { return updateLoss(loss, j, snap) })
		if err != nil {
			return err
		}
	}
	if snap.Reverted && !r.isApply() {
		return nil
	}
	if err := r.recordBackupPoints(context.WithoutCancel(ctx), j, snap); err != nil {
		return err
	}
	for _, name := range r.targetsWithLog(j.target) {
		for _, inv := range snap.Inventories {
			if err := r.Ledger.RecordKnownSegments(context.WithoutCancel(ctx), name, inv); err != nil {
				return err
			}
			if j.traits().ReadsLogOnDemand || inv.Observed.IsZero() {
				continue
			}
			observation := ledger.NewObservation(inv)
			observation.Target = name
			observation.Lineage = snap.Lineage
			observation.Reverted = snap.Reverted
			if err := r.Ledger.RecordObservation(context.WithoutCancel(ctx), observation); err != nil {
				return err
			}
		}
	}
	return nil
}

// updateLoss returns the loss of a log as a snapshot leaves it.
func updateLoss(loss recovery.Loss, j job, snap snapshot.Snapshot) recovery.Loss {
	if len(snap.Inventories) != 1 || j.target.IsTranscript && isOutdated(snap.Inventories[0]) {
		return loss
	}
	inv := snap.Inventories[0]
	if snap.Reverted {
		return loss.Merge(recovery.Loss{RestoredAt: inv.Backups.Now}, inv.Backups.Now)
	}
	return loss.UpdatedBy(inv, j.keptWindow())
}

// writeSidecar brings the file beside the log up to date. state is the result of [runner.recordPromise].
func (r *runner) writeSidecar(ctx context.Context, j job, snap snapshot.Snapshot, actions []sdk.Action, state *ledger.WindowState) error {
	if snap.NotLocal != "" || !snap.HasSegments() {
		return nil
	}
	archives := slices.ContainsFunc(actions, isArchive)
	return r.WriteSidecar(ctx, j.target, func(s *ledger.Sidecar) {
		observation := ledger.NewObservation(snap.Inventories[0])
		observation.Lineage = snap.Lineage
		s.Observe(observation)
		s.Loss = updateLoss(s.Loss, j, snap)
		if state != nil {
			history := snap.Inventories[0].Backups
			s.ReleasedBefore = history.ReleasedBy(j.keptWindow()).UTC()
			s.Share(*state, history.Now)
		}
		if archives && s.Lineage != "" && !slices.Contains(s.Runs, r.ID) {
			s.Runs = append(s.Runs, r.ID)
		}
	})
}

// sidecarFindings returns a finding if err, the error of writeSidecar, is a failure. That does not block
// the plan, because deleting may free the space that the file needs.
func sidecarFindings(ctx context.Context, j job, err error) []finding.Finding {
	if err == nil || ctx.Err() != nil || errors.As(err, new(*ledger.NewerSidecarError)) { // the plan reports a newer file
		return nil
	}
	return []finding.Finding{finding.ForTarget(j.target.Name, finding.SidecarNotWritten, "%s", operation.NotShared(err))}
}

func isArchive(a sdk.Action) bool { return a.Kind == sdk.KindArchive }

func isSegmentDelete(a sdk.Action) bool { return a.Kind == sdk.KindDelete }

func isCommand(a sdk.Action) bool { return a.Kind == sdk.KindCommand }
