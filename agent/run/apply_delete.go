package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file deletes and migrates segments. A delete is "ready" when the actions that it
// depends on have succeeded. Ready deletes run in batches. Each batch is announced by one
// intent in the ledger, and the deletion guard (guard.go) checks every segment again just
// before it is deleted. Most writers delete one segment per call; a connect.BatchRemover
// deletes for about a second per call.

// performDeletes runs the ready deletes among the pending actions and returns the
// remaining actions. progressed reports whether any action got a result. After the first
// delete that does not succeed, the run deletes nothing more, whatever the plan's
// dependencies are.
func (a *applier) performDeletes(ctx context.Context, pending []sdk.Action) (remaining []sdk.Action, progressed bool, err error) {
	remaining, progressed, err = a.deleteBatches(ctx, pending)
	return remaining, progressed, errors.Join(err, a.syncDeletes(ctx))
}

// deleteBatches runs the ready deletes. The results of the last batches may remain in
// a.unrecorded, so the caller must call syncDeletes.
func (a *applier) deleteBatches(ctx context.Context, pending []sdk.Action) (remaining []sdk.Action, progressed bool, err error) {
	for err == nil && a.deleteStopReason == "" {
		batch, rest := a.nextBatch(pending)
		if len(batch) == 0 {
			return pending, progressed, nil
		}
		pending, progressed = rest, true
		err = a.deleteBatch(ctx, batch)
	}
	if err != nil || a.deleteStopReason == "" {
		return pending, progressed, err
	}
	for _, action := range pending {
		if action.Kind == sdk.KindDelete {
			a.setResult(action, sdk.Skipped, "not attempted: "+a.deleteStopReason)
			progressed = true
			continue
		}
		remaining = append(remaining, action)
	}
	return remaining, progressed, nil
}

// nextBatch splits pending into the next batch and the rest. A batch has at most
// ledger.MaxBatch ready deletes, all for the same queue manager.
func (a *applier) nextBatch(pending []sdk.Action) (batch, rest []sdk.Action) {
	inBatch := make(map[string]bool, ledger.MaxBatch)
	// First take the ready deletes at the start of the list, which needs no copying.
	n := 0
	for n < len(pending) && n < ledger.MaxBatch && a.isReadyDelete(pending[n], inBatch) && pending[n].QueueManager == pending[0].QueueManager {
		inBatch[pending[n].ID] = true
		n++
	}
	batch, rest = pending[:n:n], pending[n:]
	if n == ledger.MaxBatch || n == len(pending) {
		return batch, rest // avoids copying a long list for each batch
	}
	// The batch is not full, so search the rest of the list too.
	rest = nil
	for i, action := range pending[n:] {
		if len(batch) == ledger.MaxBatch {
			return batch, append(rest, pending[n+i:]...)
		}
		if a.isReadyDelete(action, inBatch) && (len(batch) == 0 || action.QueueManager == batch[0].QueueManager) {
			batch, inBatch[action.ID] = append(batch, action), true
		} else {
			rest = append(rest, action)
		}
	}
	return batch, rest
}

// isReadyDelete reports whether an action is a delete whose dependencies have succeeded
// or precede it in the batch.
func (a *applier) isReadyDelete(action sdk.Action, batch map[string]bool) bool {
	if action.Kind != sdk.KindDelete {
		return false
	}
	for _, id := range action.DependsOn {
		if a.results[id].State != sdk.Done && !batch[id] {
			return false
		}
	}
	return true
}

// deletesPerSync is the number of deletes that are made durable together. Each batch
// still has a durable intent before it starts. Syncing four batches at a time reduces the
// load on the log's disk, at the cost of more open intents after a crash.
const deletesPerSync = 4 * ledger.MaxBatch

// syncDeletes flushes the deletes to the target's disk and only then records their
// results in the ledger, because a power failure could otherwise undo a recorded delete.
func (a *applier) syncDeletes(ctx context.Context) error {
	results := a.unrecorded
	if a.unrecorded = nil; len(results) == 0 {
		return nil
	}
	if err := a.writer.Sync(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	return a.Ledger.RecordOutcomes(context.WithoutCancel(ctx), a.lease.Lease, results)
}

// deleteBatch deletes segments under one intent. Every action in the intent gets a
// result, even after an error.
func (a *applier) deleteBatch(ctx context.Context, batch []sdk.Action) error {
	err := a.verifyCopies(ctx, batch)
	if err == nil {
		err = a.recordIntent(ctx, batch)
	}
	if err != nil {
		a.skipRemaining(batch, err.Error())
		return err
	}
	var results []sdk.Result // of this action and the next ones, from one call of the writer
	for i, action := range batch {
		var result sdk.Result
		switch {
		case len(results) > 0:
			result, results = results[0], results[1:]
		case err != nil:
			result = sdk.Result{State: sdk.Skipped, Evidence: "not attempted: " + err.Error()}
		case a.deleteStopReason != "":
			result = sdk.Result{State: sdk.Skipped, Evidence: "not attempted: " + a.deleteStopReason}
		default:
			results, err = a.deleteSegments(ctx, batch[i:])
			result, results = results[0], results[1:]
		}
		result.Action = action.ID
		if result.State != sdk.Done && a.deleteStopReason == "" {
			a.deleteStopReason = fmt.Sprintf("%s, which precedes it, was not deleted", action.Object)
		}
		a.setResult(action, result.State, result.Evidence)
		a.unrecorded = append(a.unrecorded, result)
	}
	if len(a.unrecorded) >= deletesPerSync {
		err = errors.Join(err, a.syncDeletes(ctx))
	}
	return err
}

// maxVerificationAge is how long a verified copy is trusted without reading it again. A
// run may archive for hours before it deletes.
const maxVerificationAge = 10 * time.Minute

// rememberVerified stores the time at which this run made and verified a copy.
func (a *applier) rememberVerified(id recovery.SegmentID, state sdk.State) {
	if state == sdk.Done {
		a.verifiedAt[id] = a.Now()
	}
}

func (a *applier) isRecentlyVerified(id recovery.SegmentID) bool {
	at, ok := a.verifiedAt[id]
	age := a.Now().Sub(at)
	return ok && age >= 0 && age < maxVerificationAge
}

// verifyCopies reads the copies that a batch of deletes depends on, except those that
// this run verified recently.
func (a *applier) verifyCopies(ctx context.Context, batch []sdk.Action) error {
	for _, action := range batch {
		if a.isRecentlyVerified(action.Segment) || !a.guard.dependsOnCopy(action) || !a.guard.snapshot.HasCopy(action.Segment) {
			continue // the guard itself rejects a delete that lacks a required copy
		}
		if err := a.verifyCopy(ctx, action.Segment); err != nil {
			return err
		}
	}
	return nil
}

// deleteSegments calls the writer once. It returns the result of the first action and, if
// the writer deletes in batches, of the following actions that it may have attempted. An
// error ends the run.
func (a *applier) deleteSegments(ctx context.Context, actions []sdk.Action) ([]sdk.Result, error) {
	action := actions[0]
	if postponeReason, err := a.checkBeforeRemoval(ctx, action, a.guard.refresh); postponeReason != "" || err != nil {
		return []sdk.Result{rejectedResult(postponeReason, err)}, err
	}
	actionCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(a.lease.Remaining(), cmp.Or(action.Timeout, deleteTimeout)))
	defer cancel()
	if remover := connect.BatchRemoverOf(a.writer); remover != nil {
		actions = a.permittedTogether(actions)
		segments, removals := make([]recovery.Segment, len(actions)), make([]connect.Removal, len(actions))
		for i := range actions {
			segments[i], removals[i] = a.removalOf(actions[i])
		}
		deleted, state, err := remover.RemoveBatch(actionCtx, removals)
		return a.batchResults(ctx, segments, deleted, state, err), nil
	}
	segment, removal := a.removalOf(action)
	response, state, err := a.writer.Remove(actionCtx, removal)
	if state == sdk.Done {
		return []sdk.Result{a.confirmDeleted(segment, formatEvidence(response, err))}, nil
	}
	var timeout *connect.TimeoutError
	mayBeRunning := errors.As(err, &timeout) && !timeout.JobEnded || errors.Is(err, connect.ErrStillRunning)
	return a.checkDeleteOutcomes(ctx, []recovery.Segment{segment}, formatEvidence(response, err), mayBeRunning), nil
}

// removalOf returns the segment of a delete action, and the request for the writer.
func (a *applier) removalOf(action sdk.Action) (recovery.Segment, connect.Removal) {
	segment, _ := a.guard.snapshot.Segment(action.Segment)
	return segment, connect.Removal{
		Segment: action.Segment, Fingerprint: action.Fingerprint, Unsaved: isUnsaved(segment), Migrated: a.guard.snapshot.Segments[action.Segment].Migrated,
	}
}

// permittedTogether returns the first action, which has passed checkBeforeRemoval, and
// the following ones up to the first that the guard does not permit. Each is checked as
// if those before it had succeeded, so that together they stay within the delete limits.
func (a *applier) permittedTogether(actions []sdk.Action) []sdk.Action {
	deleted := maps.Clone(a.guard.deleted)
	defer func() { a.guard.deleted = deleted }() // the real deletes are counted later
	for n := 1; n < len(actions); n++ {
		a.guard.countDeleted(actions[n-1].Segment.QueueManager)
		if postponeReason, err := a.checkWithGuard(actions[n]); postponeReason != "" || err != nil {
			return actions[:n]
		}
	}
	return actions
}

// batchResults converts the results of [connect.BatchRemover.RemoveBatch] to a result for
// each segment that may have been attempted.
func (a *applier) batchResults(ctx context.Context, segments []recovery.Segment, deleted int, state sdk.State, err error) []sdk.Result {
	var results []sdk.Result
	for _, segment := range segments[:deleted] {
		results = append(results, a.confirmDeleted(segment, ""))
	}
	if state == sdk.Done {
		return results
	}
	unconfirmed := segments[deleted:]
	if state == sdk.Failed {
		unconfirmed = unconfirmed[:1]
	}
	return append(results, a.checkDeleteOutcomes(ctx, unconfirmed, formatEvidence(mq.Response{}, err), state != sdk.Failed)...)
}

// migrate has DFSMShsm, the z/OS storage manager, move one archive log off primary disk.
// An error ends the run.
func (a *applier) migrate(ctx context.Context, action sdk.Action) (sdk.Result, error) {
	// Migrating one archive log does not change whether another may be migrated, so a
	// recent snapshot can be used again.
	if postponeReason, err := a.checkBeforeRemoval(ctx, action, a.guard.refreshIfOld); postponeReason != "" || err != nil {
		return rejectedResult(postponeReason, err), err
	}
	actionCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cmp.Or(action.Timeout, archiveTimeout))
	defer cancel()
	response, state, err := a.writer.Migrate(actionCtx, action.Segment)
	a.connectionFailures.record(err)
	if state == sdk.Done {
		a.guard.countDeleted(action.Segment.QueueManager)
	}
	return sdk.Result{State: state, Evidence: formatEvidence(response, err)}, nil
}

// checkBeforeRemoval is the last check before a segment is deleted or migrated. It calls
// refresh to bring the guard's snapshot up to date. If a limit postpones the action to a
// later run, postponeReason describes the limit. An error ends this run. If both results
// are empty, the action may proceed.
func (a *applier) checkBeforeRemoval(ctx context.Context, action sdk.Action, refresh func(context.Context) error) (postponeReason string, err error) {
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if err := refresh(ctx); err != nil {
		return "", err
	}
	if postponeReason, err := a.checkWithGuard(action); postponeReason != "" || err != nil {
		return postponeReason, err
	}
	return "", a.checkLease(ctx)
}

// checkWithGuard is the part of checkBeforeRemoval that depends on the action.
func (a *applier) checkWithGuard(action sdk.Action) (postponeReason string, err error) {
	if limit := a.guard.limitReached(action.Segment.QueueManager); limit != "" {
		return limit, nil
	}
	if err := a.guard.checkAction(action); err != nil {
		return "", a.guard.refusal(err)
	}
	// z/OS can keep two copies of each log (dual logging). A run removes data sets of
	// only one of these log copies: the one from which it removed first.
	logCopy := a.guard.snapshot.Segments[action.Segment].LogCopy
	if a.shared.logCopy = cmp.Or(a.shared.logCopy, logCopy); logCopy != a.shared.logCopy {
		return fmt.Sprintf("this run has removed data sets of log copy %d; copy %d is left for a later run", a.shared.logCopy, logCopy), nil
	}
	return "", nil
}

// rejectedResult returns the result of an action that checkBeforeRemoval rejected.
func rejectedResult(postponeReason string, err error) sdk.Result {
	evidence := postponeReason
	if err != nil {
		evidence = "not attempted: " + err.Error()
	}
	return sdk.Result{State: sdk.Skipped, Evidence: evidence}
}

// isUnsaved reports whether the system has no record that the segment was saved, that is,
// backed up. A copy in one of mqhk's stores does not count. In the state Freed, a
// receiver was saved and its storage released. IBM i asks for confirmation (message
// CPA7025) before it deletes an unsaved receiver.
func isUnsaved(s recovery.Segment) bool {
	return s.State != recovery.Saved && s.State != recovery.Freed
}

// confirmDeleted counts a segment as deleted and returns the result of its action.
func (a *applier) confirmDeleted(segment recovery.Segment, evidence string) sdk.Result {
	a.guard.countDeleted(segment.ID.QueueManager)
	a.deletedBytes[segment.ID] = segment.Bytes
	a.deletedFingerprints[segment.ID] = segment.Fingerprint
	return sdk.Result{State: sdk.Done, Evidence: cmp.Or(evidence, "confirmed by the system")}
}

// checkDeleteOutcomes takes a new snapshot to find the results of deletes that the system
// did not confirm, because neither an error message nor a timeout proves that a delete
// failed. The outcome is Done if the segment is gone, Failed if it exists and the delete
// command is no longer running, and otherwise Unknown.
func (a *applier) checkDeleteOutcomes(ctx context.Context, segments []recovery.Segment, evidence string, mayBeRunning bool) []sdk.Result {
	a.guard.invalidate()
	snap, observeErr := a.takeSnapshot(context.WithoutCancel(ctx))
	outcome := func(segment recovery.Segment) sdk.Result {
		switch {
		case observeErr != nil:
			return sdk.Result{State: sdk.Unknown, Evidence: fmt.Sprintf("%s; checking the result failed: %v", evidence, observeErr)}
		case snap.IncompleteReason() != "":
			return sdk.Result{State: sdk.Unknown, Evidence: fmt.Sprintf("%s; the list of segments is incomplete: %s", evidence, snap.IncompleteReason())}
		}
		switch why := snap.NotDeletedReason(segment.ID, segment.Fingerprint); {
		case why == "":
			return a.confirmDeleted(segment, evidence+"; checked again: it is gone")
		case mayBeRunning:
			return sdk.Result{State: sdk.Unknown, Evidence: evidence + "; checked again: " + why + ", and its job may still be running"}
		default:
			return sdk.Result{State: sdk.Failed, Evidence: evidence + "; checked again: " + why}
		}
	}
	results := make([]sdk.Result, len(segments))
	for i, segment := range segments {
		results[i] = outcome(segment)
	}
	return results
}
