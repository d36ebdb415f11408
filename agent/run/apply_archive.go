package run

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file performs two kinds of action. An archive action copies a segment to a store.
// A mark-archived action, used on Multiplatforms with LogManagement=Archive, tells the
// queue manager that an extent has been copied, so that the queue manager may delete it.
//
// A fingerprint distinguishes a segment from a later segment with the same name.
// a.guard.snapshot is the agent's latest observation of the target. Its Directory is the
// log directory if the segments are files, and empty otherwise.

// archive copies a segment to the task's store. It succeeds once the copy is durable and
// verified, and has a manifest (the file that describes the copy).
func (a *applier) archive(ctx context.Context, action sdk.Action) sdk.Result {
	failedResult := func(format string, args ...any) sdk.Result {
		if request := operation.StopRequested(ctx); request != nil {
			return sdk.Result{State: sdk.Skipped, Evidence: "not copied: " + request.Error()}
		}
		return sdk.Result{State: sdk.Failed, Evidence: fmt.Sprintf(format, args...)}
	}
	item := a.archiveMeter.Item(a.segmentBytes(action))
	defer item.Finish()
	backend, ok := a.Backends[action.Store]
	if !ok {
		return failedResult("store %q is not configured", action.Store)
	}
	segment, ok := a.guard.snapshot.Segment(action.Segment)
	if !ok || segment.Fingerprint != action.Fingerprint {
		return failedResult("%s is not the segment that was planned", action.Segment)
	}
	if err := a.lease.Check(ctx); err != nil {
		return failedResult("not saved: %v", err)
	}
	// Ignore the cancellation of ctx, so that an interrupt does not stop a copy halfway.
	actionCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cmp.Or(action.Timeout, archiveTimeout))
	defer cancel()
	// Save opens the segment for copying (on IBM i, through a temporary save file).
	// backend.Put then writes the copy to the store.
	content, err := a.writer.Save(actionCtx, action.Segment, a.Stores[action.Store])
	a.connectionFailures.record(err)
	if err != nil {
		return failedResult("%v", err)
	}
	if content.Fingerprint != "" && content.Fingerprint != action.Fingerprint {
		return failedResult("%s is not the segment that was planned: its fingerprint is now %s%s", action.Segment, content.Fingerprint, closeErrorSuffix(content))
	}
	// The plan may be old, or its check for zeros may have failed.
	buffered := bufio.NewReader(content)
	switch head, err := buffered.Peek(mq.ZeroedBytes); {
	case err != nil && !errors.Is(err, io.EOF):
		return failedResult("reading %s: %v%s", action.Segment, err, closeErrorSuffix(content))
	case !content.SaveFile && connect.IsZeroed(head):
		return failedResult("%s begins with only zeros, so it is not archived%s", action.Segment, closeErrorSuffix(content))
	}
	metadata := a.manifestMetadata(action.Segment)
	metadata.Bytes, metadata.Origin, metadata.LogPath = content.Bytes, content.Origin, content.LocalPath
	if content.SaveFile {
		metadata.Form = store.SaveFile
	}
	copyCtx, cancelCopy := copyContext(ctx, cmp.Or(action.Timeout, archiveTimeout))
	defer cancelCopy()
	stored, err := backend.Put(copyCtx, segment, metadata, item.Reader(buffered))
	if err = errors.Join(err, content.Close()); err != nil {
		return failedResult("%v", err)
	}
	return sdk.Result{State: sdk.Done, Evidence: ledger.ArchiveEvidence(stored)}
}

// copyContext returns the context for writing or reading a copy. An interrupt lets that
// finish. A request to stop abandons it, which changes nothing on the target.
func copyContext(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	copyCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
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

// closeErrorSuffix closes c and returns any error as a suffix for a message.
func closeErrorSuffix(c io.Closer) string {
	if err := c.Close(); err != nil {
		return "; " + err.Error()
	}
	return ""
}

// maxParallelArchives is the number of segments copied at the same time. The store has
// one compression worker per core; a second copy keeps them busy while the first waits
// for the disk.
const maxParallelArchives = 2

// canRunInParallel reports whether an action archives a segment that is a file in a log
// directory. An IBM i receiver is instead saved by commands, which run one after another
// in a single IBM i job.
func (a *applier) canRunInParallel(action sdk.Action) bool {
	return action.Kind == sdk.KindArchive && a.guard.snapshot.Directory != ""
}

// archiveParallel archives several segments at the same time. It first records in the
// ledger the intent to perform each action, and records all results afterwards. If an
// intent cannot be recorded, nothing is archived.
func (a *applier) archiveParallel(ctx context.Context, actions []sdk.Action) error {
	switch len(actions) {
	case 0:
		return nil
	case 1:
		return a.performOne(ctx, actions[0])
	}
	for i, action := range actions {
		if err := a.recordIntent(ctx, []sdk.Action{action}); err != nil {
			a.skipRemaining(actions[i:], err.Error())
			actions = actions[:i]
			return errors.Join(err, a.recordArchives(ctx, actions, make([]sdk.Result, len(actions))))
		}
	}
	results := make([]sdk.Result, len(actions))
	var wg sync.WaitGroup
	for i, action := range actions {
		wg.Go(func() { results[i] = a.archive(ctx, action) })
	}
	wg.Wait()
	return a.recordArchives(ctx, actions, results)
}

// recordArchives records the results of archive actions. A result without a state means
// that the action was not started.
func (a *applier) recordArchives(ctx context.Context, actions []sdk.Action, results []sdk.Result) error {
	a.guard.invalidate()
	for i, action := range actions {
		r := &results[i]
		r.Action = action.ID
		if r.State == "" {
			r.State, r.Evidence = sdk.Skipped, "not attempted"
		}
		a.rememberVerified(action.Segment, r.State)
		a.setResult(action, r.State, r.Evidence)
	}
	if len(actions) == 0 {
		return nil
	}
	return a.Ledger.RecordOutcomes(context.WithoutCancel(ctx), a.lease.Lease, results)
}

// manifestMetadata returns the observed metadata of a segment for its manifest.
func (a *applier) manifestMetadata(id recovery.SegmentID) store.Metadata {
	metadata := a.guard.snapshot.Segments[id].Metadata
	metadata.Run, metadata.Time = a.ID, a.shared.started
	for _, inv := range a.guard.snapshot.Inventories {
		metadata.RecoveryPoints = append(metadata.RecoveryPoints, store.RecoveryPoints(inv.Required)...)
	}
	return metadata
}

// markArchived tells the queue manager that a segment is archived (SET LOG). The queue
// manager may then delete or reuse it at once, so the copy must be durable first. An
// error ends the run.
func (a *applier) markArchived(ctx context.Context, action sdk.Action) (sdk.Result, error) {
	skippedResult := func(err error) (sdk.Result, error) {
		return sdk.Result{State: sdk.Skipped, Evidence: "not attempted: " + err.Error()}, err
	}
	if err := a.guard.refreshIfOld(ctx); err != nil {
		return skippedResult(err)
	}
	if a.isMarkedArchived(action.Segment) {
		return resultAlreadyMarked, nil
	}
	// "Notify" is package recovery's word for marking as archived. AllowNotify checks that
	// every policy permits it and that the segment has not changed since planning.
	if err := a.guard.segmentGuard().AllowNotify(action.Segment, action.Fingerprint); err != nil {
		return skippedResult(a.guard.refusal(err))
	}
	// The copy is read again, unless that was done recently. If it is bad, that only
	// matters if the queue manager still waits for the segment.
	if !a.isRecentlyVerified(action.Segment) {
		if err := a.verifyCopy(ctx, action.Segment); err != nil && a.refreshAndCheckMarked(ctx, action.Segment) {
			return resultAlreadyMarked, nil
		} else if err != nil {
			return skippedResult(err)
		}
	}
	if err := a.checkLease(ctx); err != nil {
		return skippedResult(err)
	}
	// The command must end before this run's lease (its lock on the target) expires.
	actionCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(a.lease.Remaining(), cmp.Or(action.Timeout, deleteTimeout)))
	defer cancel()
	response, state, err := a.writer.MarkArchived(actionCtx, action.Segment)
	a.connectionFailures.record(err)
	if state != sdk.Done && a.refreshAndCheckMarked(ctx, action.Segment) {
		return resultAlreadyMarked, nil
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
	return a.guard.refresh(ctx) == nil && a.isMarkedArchived(id)
}

// verifyCopy reads a segment's copy and, if the segment is a file, compares the copy with
// that file. The copy may have been damaged since it was made, or may belong to an
// earlier log with the same segment names. The store flags a damaged copy, so that the
// deletion guard ignores it. The error is a *StopError or the context's error.
func (a *applier) verifyCopy(ctx context.Context, id recovery.SegmentID) error {
	storedCopy, ok := a.guard.snapshot.VerifiedCopy(id)
	if !ok {
		return stopErrorf(finding.CopyDamaged, "%s: no store has an intact copy of %s", a.job.target.Name, id)
	}
	backend, known := a.Backends[storedCopy.Store]
	if !known {
		return stopErrorf(finding.CopyDamaged, "%s: %s requires an intact copy, but store %s is not available", a.job.target.Name, id, storedCopy.Store)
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
		return stopErrorf(finding.SegmentDamaged, "%s: %s", a.job.target.Name, damageAdvice(id.Name))
	}
	if err != nil && operation.StopRequested(ctx) == nil {
		return stopErrorf(finding.CopyDamaged, "%s: %s requires an intact copy: %v", a.job.target.Name, id, err)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}
