package run

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file archives, marks, migrates and deletes segments. An archive action copies a segment to a store.
// A mark-archived action, used on Multiplatforms with LogManagement=Archive, tells the
// queue manager that an extent has been copied, so that the queue manager may delete it.
//
// Deletes run in batches, each announced by one intent. The deletion guard (guard.go) checks
// every segment again just before it is removed.
//
// A fingerprint distinguishes a segment from a later segment with the same name.
// a.guard.snapshot is the agent's latest observation of the target. Its Directory is the
// log directory if the segments are files, and empty otherwise.

// archive copies a segment to the task's store. It succeeds once the copy is durable and
// verified, and has a manifest (the file that describes the copy).
func (a *applier) archive(ctx context.Context, action sdk.Action) (evidence string, err error) {
	snap, timeout := a.guard.snapshot, cmp.Or(action.Timeout, archiveTimeout)
	segment, exists := snap.Segment(action.Segment)
	item := a.archiveMeter.Item(segment.Bytes)
	defer item.Finish()
	backend, ok := a.Backends[action.Store]
	if !ok {
		return "", fmt.Errorf("store %q is not configured", action.Store)
	}
	if err := a.Env().CheckMounted(ctx, action.Store, a.job.target); err != nil {
		return "", err
	}
	if !exists || segment.Fingerprint != action.Fingerprint {
		return "", fmt.Errorf("%s is not the segment that was planned", action.Segment)
	}
	if err := a.lease.Check(ctx); err != nil {
		return "", fmt.Errorf("not saved: %w", err)
	}
	actionCtx, cancel := actionContext(ctx, timeout)
	defer cancel()
	content, err := a.writer.Save(actionCtx, action.Segment, a.Stores[action.Store])
	if a.connectionFailures.record(err); err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, content.Close()) }()
	if content.Fingerprint != "" && content.Fingerprint != action.Fingerprint {
		return "", fmt.Errorf("%s is not the segment that was planned: its fingerprint is now %s", action.Segment, content.Fingerprint)
	}
	// The plan may be old, or its check for zeros may have failed.
	buffered := bufio.NewReader(content)
	switch head, err := buffered.Peek(mq.ZeroedBytes); {
	case err != nil && !errors.Is(err, io.EOF):
		return "", fmt.Errorf("reading %s: %w", action.Segment, err)
	case !content.SaveFile && connect.IsZeroed(head):
		return "", fmt.Errorf("%s begins with only zeros, so it is not archived", action.Segment)
	}

	metadata := snap.Info(action.Segment).Metadata
	metadata.Run, metadata.Time = a.ID, a.shared.started
	metadata.Bytes, metadata.Origin, metadata.LogPath = content.Bytes, content.Origin, content.LocalPath
	for _, inv := range snap.Inventories {
		metadata.RecoveryPoints = append(metadata.RecoveryPoints, store.RecoveryPoints(inv.Required)...)
	}
	if content.SaveFile {
		metadata.Form = store.SaveFile
	}
	copyCtx, cancelCopy := copyContext(ctx, timeout)
	defer cancelCopy()
	stored, err := backend.Put(copyCtx, segment, metadata, item.Reader(buffered))
	return fmt.Sprintf("in store %s, %d bytes, SHA-256 %s", stored.Store, stored.Bytes, stored.SHA256), err
}

// copyContext returns the context for writing or reading a copy. An interrupt lets that
// finish. A request to stop abandons it, which changes nothing on the target.
func copyContext(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	copyCtx, cancel := actionContext(ctx, timeout)
	unregister := context.AfterFunc(ctx, func() {
		if operation.StopRequested(ctx) != nil {
			cancel()
		}
	})
	return copyCtx, func() {
		unregister()
		cancel()
	}
}

// segmentBytes returns the size of an action's segment, or 0 if it is unknown.
func (a *applier) segmentBytes(action sdk.Action) int64 {
	segment, _ := a.guard.snapshot.Segment(action.Segment)
	return segment.Bytes
}

// markArchived tells the queue manager that a segment is archived (SET LOG). The queue
// manager may then delete or reuse it at once, so the copy must be durable first. An
// error ends the run.
func (a *applier) markArchived(ctx context.Context, action sdk.Action) (sdk.Result, error) {
	if err := a.guard.refreshIfOld(ctx); err != nil {
		return notAttempted(err), err
	}
	if a.isMarkedArchived(action.Segment) {
		return resultAlreadyMarked, nil
	}
	// "Notify" is package recovery's word for marking as archived. AllowNotify checks that
	// every policy permits it and that the segment has not changed since planning.
	if stop := a.guard.checkAction(action); stop != nil {
		return notAttempted(stop), stop
	}
	// The copy is read again, unless that was done recently. If it is bad, that only
	// matters if the queue manager still waits for the segment.
	if !a.isRecentlyVerified(action.Segment) {
		if err := a.verifyCopy(ctx, action.Segment); err != nil && a.refreshAndCheckMarked(ctx, action.Segment) {
			return resultAlreadyMarked, nil
		} else if err != nil {
			return notAttempted(err), err
		}
	}
	if err := a.checkLease(ctx); err != nil {
		return notAttempted(err), err
	}
	// The command must end before this run's lease (its lock on the target) expires.
	actionCtx, cancel := actionContext(ctx, min(a.lease.Remaining(), cmp.Or(action.Timeout, deleteTimeout)))
	defer cancel()
	response, state, err := a.writer.MarkArchived(actionCtx, action.Segment)
	a.connectionFailures.record(err)
	if state != sdk.Done && a.refreshAndCheckMarked(ctx, action.Segment) {
		return resultAlreadyMarked, nil
	}
	if state == sdk.Done {
		a.guard.countDeleted(action.Segment.QueueManager)
	}
	return sdk.Result{State: state, Evidence: cmp.Or(formatEvidence(response, err), "accepted by the queue manager")}, nil
}

var resultAlreadyMarked = sdk.Result{State: sdk.Done, Evidence: "checked again: the queue manager no longer waits for it to be archived"}

// isMarkedArchived reports whether the latest snapshot shows that the queue manager no
// longer waits for a segment to be archived. A segment that is gone counts as marked,
// unless the snapshot is incomplete or left out the file as foreign, that is, not the
// queue manager's (for example, because of its owner).
//
// The queue manager's status (ARCHLOG) names only the oldest waiting extent. If a run
// marked extent 7 and crashed before it marked extent 6, both therefore appear to be
// waiting until extent 6 is marked.
func (a *applier) isMarkedArchived(id recovery.SegmentID) bool {
	if a.guard.snapshot.IncompleteReason() != "" || a.guard.snapshot.Foreign[id.Name] {
		return false
	}
	segment, ok := a.guard.snapshot.Segment(id)
	return !ok || segment.State == recovery.Saved // with LogManagement=Archive, Saved means marked as archived
}

// refreshAndCheckMarked takes a new snapshot and then calls isMarkedArchived.
func (a *applier) refreshAndCheckMarked(ctx context.Context, id recovery.SegmentID) bool {
	a.guard.invalidate()
	previous := *a.guard
	if a.guard.refresh(ctx) != nil {
		*a.guard = previous // the run may continue
		return false
	}
	return a.isMarkedArchived(id)
}

// verifyCopy reads a segment's copy and, if the segment is a file, compares the copy with
// that file. The copy may have been damaged since it was made, or may belong to an
// earlier log with the same segment names. The store flags a damaged copy, so that the
// deletion guard ignores it. The error is a *StopError or the context's error.
func (a *applier) verifyCopy(ctx context.Context, id recovery.SegmentID) error {
	storedCopy, ok := a.guard.snapshot.VerifiedCopy(id)
	backend, known := a.Backends[storedCopy.Store]
	if !ok || !known {
		return stopErrorf(finding.CopyDamaged, "%s: no store has an intact copy of %s", a.job.target.Name, id)
	}
	actionCtx, cancel := copyContext(ctx, archiveTimeout)
	defer cancel()
	err := backend.Verify(actionCtx, storedCopy)
	if err == nil && a.guard.snapshot.Directory != "" {
		err = a.Env().CompareWithCopy(actionCtx, a.writer, storedCopy)
	}
	if err == nil {
		err = a.Env().Unmark(actionCtx, storedCopy)
	}
	if errors.Is(err, operation.ErrContentDiffers) {
		return &StopError{a.damageFinding(id.Name)}
	}
	if err != nil && operation.StopRequested(ctx) == nil {
		return &StopError{finding.ForTarget(a.job.target.Name, finding.CopyDamaged, "%s requires an intact copy: %v", id, err).About(storedCopy.Store)}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// performDeletes runs the ready deletes, in batches of one queue manager. After the first
// delete that does not succeed, the run deletes nothing more, whatever the plan's
// dependencies are. The caller must call syncDeletes afterwards.
func (a *applier) performDeletes(ctx context.Context, actions []sdk.Action) error {
	var batch []sdk.Action
	inBatch := make(map[string]bool, ledger.MaxBatch)
	for _, action := range actions {
		if action.Kind != sdk.KindDelete || !a.isPending(action) {
			continue
		}
		if len(batch) == ledger.MaxBatch || len(batch) > 0 && batch[0].QueueManager != action.QueueManager {
			if err := a.deleteBatch(ctx, batch); err != nil {
				return err
			}
			batch = batch[:0]
			clear(inBatch)
		}
		if a.deleteStopReason != "" {
			a.setResult(action, notAttempted(a.deleteStopReason))
		} else if a.isReady(action, inBatch) {
			batch, inBatch[action.ID] = append(batch, action), true
		}
	}
	if len(batch) == 0 {
		return nil
	}
	return a.deleteBatch(ctx, batch)
}

// deleteBatch deletes segments under one intent. Every action in the intent gets a
// result, even after an error.
func (a *applier) deleteBatch(ctx context.Context, batch []sdk.Action) (err error) {
	if err := a.verifyCopies(ctx, batch); err != nil {
		return err
	}
	if err := a.recordIntent(ctx, batch, segmentDetails(a.guard.snapshot, batch)...); err != nil {
		return err
	}
	for len(batch) > 0 {
		var results []sdk.Result
		switch {
		case err != nil:
			results = []sdk.Result{notAttempted(err)}
		case a.deleteStopReason != "":
			results = []sdk.Result{notAttempted(a.deleteStopReason)}
		default:
			results, err = a.deleteSegments(ctx, batch)
		}
		for i, result := range results {
			if result.State != sdk.Done && a.deleteStopReason == "" {
				a.deleteStopReason = batch[i].Object + ", which precedes it, was not deleted"
			}
			a.unrecorded = append(a.unrecorded, a.setResult(batch[i], result))
		}
		batch = batch[len(results):]
	}
	if len(a.unrecorded) >= deletesPerSync {
		err = errors.Join(err, a.syncDeletes(ctx))
	}
	return err
}

// segmentDetails returns what an audit needs to know of the segments that a batch deletes.
func segmentDetails(snap snapshot.Snapshot, batch []sdk.Action) []ledger.SegmentDetails {
	stores := map[recovery.SegmentID]string{}
	for _, inv := range snap.Inventories {
		for _, c := range inv.Copies {
			if c.Verified {
				stores[c.Segment] = c.Store
			}
		}
	}
	details := make([]ledger.SegmentDetails, len(batch))
	for i, action := range batch {
		segment, _ := snap.Segment(action.Segment)
		details[i] = ledger.SegmentDetails{Bytes: segment.Bytes, Store: stores[action.Segment]}
	}
	return details
}

// deleteSegments calls the writer once. It returns the result of the first action and, if
// the writer deletes in batches, of the following actions that it may have attempted. An
// error ends the run.
func (a *applier) deleteSegments(ctx context.Context, actions []sdk.Action) ([]sdk.Result, error) {
	if skipped, err := a.checkBeforeRemoval(ctx, actions[0], a.guard.refresh); skipped.State != "" {
		return []sdk.Result{skipped}, err
	}
	actionCtx, cancel := actionContext(ctx, min(a.lease.Remaining(), cmp.Or(actions[0].Timeout, deleteTimeout)))
	defer cancel()
	remover := connect.BatchRemoverOf(a.writer)
	if remover == nil {
		actions = actions[:1]
	} else {
		actions = a.permittedTogether(actions)
	}
	segments, removals := make([]recovery.Segment, len(actions)), make([]connect.Removal, len(actions))
	for i, action := range actions {
		segments[i], _ = a.guard.snapshot.Segment(action.Segment)
		removals[i] = connect.Removal{
			Segment: action.Segment, Fingerprint: action.Fingerprint, Unsaved: isUnsaved(segments[i]), Migrated: a.guard.snapshot.Info(action.Segment).Migrated,
		}
	}
	if remover == nil {
		response, state, err := a.writer.Remove(actionCtx, removals[0])
		if state == sdk.Done {
			return []sdk.Result{a.confirmDeleted(segments[0], formatEvidence(response, err))}, nil
		}
		var timeout *connect.TimeoutError
		mayBeRunning := errors.As(err, &timeout) && !timeout.JobEnded || errors.Is(err, connect.ErrStillRunning)
		return a.checkDeleteOutcomes(ctx, segments, formatEvidence(response, err), mayBeRunning), nil
	}
	deleted, state, err := remover.RemoveBatch(actionCtx, removals)
	var results []sdk.Result
	for _, segment := range segments[:deleted] {
		results = append(results, a.confirmDeleted(segment, ""))
	}
	if state == sdk.Failed { // the others were not attempted
		segments = segments[:deleted+1]
	}
	if state != sdk.Done {
		results = append(results, a.checkDeleteOutcomes(ctx, segments[deleted:], formatEvidence(mq.Response{}, err), state != sdk.Failed)...)
	}
	return results, nil
}

// checkDeleteOutcomes takes a new snapshot to find the results of deletes that the system
// did not confirm, because neither an error message nor a timeout proves that a delete
// failed. The outcome is Done if the segment is gone, Failed if it exists and the delete
// command is no longer running, and otherwise Unknown.
func (a *applier) checkDeleteOutcomes(ctx context.Context, segments []recovery.Segment, evidence string, mayBeRunning bool) []sdk.Result {
	a.guard.invalidate()
	snap, err := a.takeSnapshot(context.WithoutCancel(ctx))
	results := make([]sdk.Result, len(segments))
	for i, segment := range segments {
		switch why := snap.NotDeletedReason(segment.ID, segment.Fingerprint); {
		case err != nil:
			results[i] = resultf(sdk.Unknown, "%s; checking the result failed: %v", evidence, err)
		case snap.IncompleteReason() != "":
			results[i] = resultf(sdk.Unknown, "%s; the list of segments is incomplete: %s", evidence, snap.IncompleteReason())
		case why == "":
			results[i] = a.confirmDeleted(segment, evidence+"; checked again: it is gone")
		case mayBeRunning:
			results[i] = resultf(sdk.Unknown, "%s; checked again: %s, and its job may still be running", evidence, why)
		default:
			results[i] = resultf(sdk.Failed, "%s; checked again: %s", evidence, why)
		}
	}
	return results
}

// migrate has DFSMShsm, the z/OS storage manager, move one archive log off primary disk.
// An error ends the run.
func (a *applier) migrate(ctx context.Context, action sdk.Action) (sdk.Result, error) {
	defer a.archiveMeter.Add(a.segmentBytes(action))
	// Migrating one archive log does not change whether another may be migrated, so a
	// recent snapshot can be used again.
	if skipped, err := a.checkBeforeRemoval(ctx, action, a.guard.refreshIfOld); skipped.State != "" {
		return skipped, err
	}
	actionCtx, cancel := actionContext(ctx, cmp.Or(action.Timeout, archiveTimeout))
	defer cancel()
	response, state, err := a.writer.Migrate(actionCtx, action.Segment)
	if a.connectionFailures.record(err); state == sdk.Done {
		a.guard.countDeleted(action.Segment.QueueManager)
	}
	return sdk.Result{State: state, Evidence: formatEvidence(response, err)}, nil
}

// checkBeforeRemoval is the last check before a segment is deleted or migrated. It calls
// refresh to bring the guard's snapshot up to date. The action may proceed only if the
// result is zero. With any other result, an error ends the run, and no error means that a
// limit postpones the action to a later run.
func (a *applier) checkBeforeRemoval(ctx context.Context, action sdk.Action, refresh func(context.Context) error) (sdk.Result, error) {
	err, postponeReason := context.Cause(ctx), ""
	if err == nil {
		err = refresh(ctx)
	}
	if err == nil {
		postponeReason, err = a.checkWithGuard(action)
	}
	if postponeReason != "" {
		return sdk.Result{State: sdk.Skipped, Evidence: postponeReason}, nil
	}
	if err == nil {
		err = a.checkLease(ctx)
	}
	if err != nil {
		return notAttempted(err), err
	}
	return sdk.Result{}, nil
}

// checkWithGuard is the part of checkBeforeRemoval that depends on the action.
func (a *applier) checkWithGuard(action sdk.Action) (postponeReason string, err error) {
	if limit := a.guard.limitReached(action); limit != "" {
		return limit, nil
	}
	if stop := a.guard.checkAction(action); stop != nil {
		return "", stop
	}
	// z/OS can keep two copies of each log (dual logging). A run removes data sets of
	// only one of these log copies: the one from which it removed first.
	logCopy := a.guard.snapshot.Info(action.Segment).LogCopy
	a.guard.removals.logCopy = cmp.Or(a.guard.removals.logCopy, logCopy)
	return a.guard.removals.otherLogCopy(logCopy), nil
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

// maxVerificationAge is how long a verified copy is trusted without reading it again. A
// run may archive for hours before it deletes.
const maxVerificationAge = 10 * time.Minute

func (a *applier) isRecentlyVerified(id recovery.SegmentID) bool {
	at, ok := a.verifiedAt[id]
	age := a.Now().Sub(at)
	return ok && age >= 0 && age < maxVerificationAge
}

// verifyCopies reads the copies that a batch of deletes depends on, except those that
// this run verified recently.
func (a *applier) verifyCopies(ctx context.Context, batch []sdk.Action) error {
	for _, action := range batch {
		if a.isRecentlyVerified(action.Segment) {
			continue
		}
		if _, isNew := a.verifiedAt[action.Segment]; isNew && !a.guard.snapshot.HasCopy(action.Segment) {
			// The snapshot is older than the copy that this run made.
			if err := a.guard.refresh(ctx); err != nil {
				return err
			}
		}
		if !a.guard.dependsOnCopy(action) || !a.guard.snapshot.HasCopy(action.Segment) {
			continue // the guard itself rejects a delete that lacks a required copy
		}
		if err := a.verifyCopy(ctx, action.Segment); err != nil {
			return err
		}
	}
	return nil
}

// permittedTogether returns the first action, which has passed checkBeforeRemoval, and
// the following ones up to the first that the guard does not permit. Each is checked as
// if those before it had succeeded, so that together they stay within the delete limits.
func (a *applier) permittedTogether(actions []sdk.Action) []sdk.Action {
	deleted := maps.Clone(a.guard.removals.deleted)
	defer func() { a.guard.removals.deleted = deleted }() // the real deletes are counted later
	for n := 1; n < len(actions); n++ {
		a.guard.countDeleted(actions[n-1].Segment.QueueManager)
		if postponeReason, err := a.checkWithGuard(actions[n]); postponeReason != "" || err != nil {
			return actions[:n]
		}
	}
	return actions
}

// isUnsaved reports whether the system has no record that the segment was saved, that is,
// backed up. A copy in one of mqhk's stores does not count. In the state Freed, a
// receiver was saved and its storage released. IBM i asks for confirmation (message
// CPA7025) before it deletes an unsaved receiver.
func isUnsaved(s recovery.Segment) bool {
	return s.State != recovery.Saved && s.State != recovery.Freed
}

// deletedSegment is what readBack needs to know of a segment.
type deletedSegment struct {
	ID          recovery.SegmentID
	Fingerprint string
	Bytes       int64
}

// confirmDeleted counts a segment as deleted and returns the result of its action.
func (a *applier) confirmDeleted(segment recovery.Segment, evidence string) sdk.Result {
	a.guard.countDeleted(segment.ID.QueueManager)
	a.deleted = append(a.deleted, deletedSegment{segment.ID, segment.Fingerprint, segment.Bytes})
	return sdk.Result{State: sdk.Done, Evidence: cmp.Or(evidence, "confirmed by the system")}
}
