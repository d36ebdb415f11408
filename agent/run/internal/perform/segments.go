package perform

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/extentcheck"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// segments deletes, archives, migrates and marks segments.
type segments struct {
	*target
	verifiedAt  map[recovery.SegmentID]time.Time // see [guard.Progress]
	deleted     []sdk.Action                     // the deletes of all rounds that are done
	copying     Copying
	checksums   *extentcheck.Expected // nil until the first copy of a round
	jobSize     int                   // see resizeJobs
	jobOverhead time.Duration         // likewise
	stopReason  string                // why the task deletes nothing more; empty if it continues
}

func newSegments(t *target) *segments {
	return &segments{target: t, verifiedAt: map[recovery.SegmentID]time.Time{}, jobSize: firstJobSize}
}

// delete deletes the segments of a batch, or of its first part. It reports each result as soon as
// it is known, with the index of its action. There is at least one unless there is an error.
//
// The copies that the deletes rely on are read back first. The intent is then made durable, the
// segments are deleted, and the target's disk is synced before the outcomes are recorded.
func (s *segments) delete(ctx context.Context, log *observedLog, batch []guard.Step, report func(int, Result)) error {
	checker, err := log.current(ctx)
	if err != nil {
		return err
	}
	actions, err := s.verifyCopies(ctx, checker, log.actions(batch))
	if err != nil {
		return err
	}
	batch = batch[:len(actions)]
	_, err = s.perform(ctx, change{
		actions:  actions,
		segments: segmentDetails(checker.Snapshot(), actions),
		act:      func(ctx context.Context) ([]Result, error) { return s.deleteInOrder(ctx, log, batch, report) },
		verify:   s.writer.Sync,
	})
	return err
}

// verifyCopies reads back the copies that some deletes rely on, and returns the deletes. It leaves
// out the rest after a while, so that the guard still trusts the first copies afterwards.
//
// A damaged copy prevents all the deletes, because the next run replaces it. A damaged segment
// stays until an operator acts, so it only ends the list, and fails the next batch.
func (s *segments) verifyCopies(ctx context.Context, checker *guard.Checker, actions []sdk.Action) ([]sdk.Action, error) {
	start := s.Env.Now()
	for n, action := range actions {
		if !checker.NeedsVerification(action, s.progress()) {
			continue
		}
		if n > 0 && s.Env.Now().Sub(start) >= guard.MaxVerificationAge/2 {
			return actions[:n], nil
		}
		err := s.verifyCopy(ctx, checker.Snapshot(), action.Segment)
		if stop, ok := errors.AsType[*guard.StopError](err); ok && stop.Code == finding.SegmentDamaged && n > 0 {
			return actions[:n], nil
		}
		if err != nil {
			return nil, err
		}
	}
	return actions, nil
}

// segmentDetails returns what an audit needs to know of the segments that are deleted.
func segmentDetails(snap snapshot.Snapshot, actions []sdk.Action) []ledger.SegmentDetails {
	stores := map[recovery.SegmentID]string{}
	for _, inv := range snap.Inventories {
		for _, c := range inv.Copies {
			if c.Verified {
				stores[c.Segment] = c.Store
			}
		}
	}
	details := make([]ledger.SegmentDetails, len(actions))
	for i, action := range actions {
		segment, _ := snap.Segment(action.Segment)
		details[i] = ledger.SegmentDetails{Bytes: segment.Bytes, Store: stores[action.Segment]}
	}
	return details
}

// deleteInOrder returns a result for each delete of a batch. It stops at the first that does not
// succeed.
func (s *segments) deleteInOrder(ctx context.Context, log *observedLog, batch []guard.Step, report func(int, Result)) ([]Result, error) {
	results := make([]Result, 0, len(batch))
	add := func(result Result) {
		report(batch[len(results)].Action, result)
		results = append(results, result)
	}
	var err error
	for len(results) < len(batch) && s.stopReason == "" {
		next := batch[len(results):min(len(results)+s.removalsPerCall(), len(batch))]
		var attempted []Result
		attempted, err = s.withPermit(ctx, log.current, next, func(permit guard.Permit) []Result {
			return s.remove(ctx, log, permit, log.approved.At(next[0]).Timeout)
		})
		if n := slices.IndexFunc(attempted, func(r Result) bool { return r.State != sdk.Done }); n >= 0 {
			s.stopReason = log.approved.At(next[n]).Object + ", which precedes it, was not deleted"
		}
		for _, result := range attempted {
			add(result)
		}
	}
	skipped := notAttempted(s.stopReason)
	if err != nil {
		skipped = notAttempted(err)
	}
	for len(results) < len(batch) {
		add(skipped)
	}
	return results, err
}

// removalsPerCall returns how many segments the writer can remove at a time.
func (s *segments) removalsPerCall() int {
	switch {
	case connect.BatchRemoverOf(s.writer) == nil:
		return 1
	case s.Task.Driver.Traits().QueuesJobs:
		return s.jobSize
	}
	return ledger.MaxBatch
}

// A hold must wait for the running job. The storage manager can take minutes for one data set, so
// jobs start small and at most double.
const (
	firstJobSize = 3
	jobTime      = time.Minute
)

// resizeJobs makes the next job take about jobTime longer than a small one, given the size and the
// start of the last. Smaller jobs would not save the rest, such as the wait for an initiator.
func (s *segments) resizeJobs(size int, start time.Time) {
	elapsed := max(s.Env.Now().Sub(start), 0)
	if size <= firstJobSize || elapsed < s.jobOverhead {
		s.jobOverhead = elapsed
	}
	work := max(elapsed-s.jobOverhead, time.Millisecond)
	fitting := min(int(time.Duration(size)*jobTime/work), 2*size)
	if work < jobTime { // the job may not have been full
		fitting = max(fitting, s.jobSize)
	}
	s.jobSize = min(max(fitting, 1), connect.MaxJobCommands)
}

// withPermit calls remove with the guard's permit for the first of some removals, or more of
// them, and returns its results. Without a permit, it returns why the first was not attempted.
// checker says how new the snapshot must be.
func (s *segments) withPermit(ctx context.Context, checker checkerSource, steps []guard.Step, remove func(guard.Permit) []Result) ([]Result, error) {
	permit, err := s.permit(ctx, checker, steps)
	if limit, ok := errors.AsType[*guard.LimitError](err); ok {
		return []Result{resultf(sdk.Skipped, "%s", limit.Reason)}, nil
	}
	if err == nil {
		err = s.checkConfig() // a new policy may keep more
	}
	if err == nil {
		err = s.checkLease(ctx)
	}
	if err != nil {
		return []Result{notAttempted(err)}, err
	}
	s.Removed.Attempt(permit.Removals()[0])
	return remove(permit), nil
}

// checkerSource is a method of [observedLog].
type checkerSource func(context.Context) (*guard.Checker, error)

// permit asks the guard, and then the second opinion. If one of them wants a copy verified first, it
// reads the copy and asks again.
func (s *segments) permit(ctx context.Context, source checkerSource, steps []guard.Step) (guard.Permit, error) {
	for isFirst := true; ; isFirst = false {
		if ctx.Err() != nil {
			return guard.Permit{}, context.Cause(ctx)
		}
		checker, err := source(ctx)
		if err != nil {
			return guard.Permit{}, err
		}
		permit, err := checker.Permit(steps, s.progress())
		if err == nil {
			permit, err = s.askSecondOpinion(ctx, checker, permit)
		}
		unverified, isUnverified := errors.AsType[*guard.UnverifiedError](err)
		if !isUnverified || !isFirst {
			return permit, err
		}
		if err := s.verifyCopy(ctx, checker.Snapshot(), unverified.Segment); err != nil {
			return guard.Permit{}, err
		}
	}
}

func (s *segments) progress() guard.Progress {
	return guard.Progress{Removed: *s.Removed, VerifiedAt: s.verifiedAt, Now: s.Env.Now()}
}

// removalContext returns the context of a call with n removals, which must end before the lease
// expires. In a job, each has the whole timeout, so the job relies on renewals of the lease.
func (s *segments) removalContext(ctx context.Context, timeout time.Duration, n int) (context.Context, context.CancelFunc) {
	timeout = cmp.Or(timeout, deleteTimeout)
	if n == 1 || !s.Task.Driver.Traits().QueuesJobs {
		return actionContext(ctx, min(s.Lock.Remaining(), timeout))
	}
	return leasedContext(ctx, time.Duration(n)*timeout, s.Lock.Remaining)
}

// leasedContext is like actionContext, but also ends as soon as no time of a lease remains. After
// the end of ctx, as for a new hold, it lasts for only one more whole term of the lease.
func leasedContext(ctx context.Context, timeout time.Duration, remaining func() time.Duration) (context.Context, context.CancelFunc) {
	callCtx, cancel := actionContext(ctx, timeout)
	go func() {
		defer cancel()
		for remaining() > 0 {
			isLastTerm := ctx.Err() != nil
			select {
			case <-callCtx.Done():
				return
			case <-time.After(remaining()):
			}
			if isLastTerm {
				return
			}
		}
	}()
	return callCtx, cancel
}

// remove deletes permitted segments in one call of the writer. It returns the results of those
// that may have been attempted, which include the first.
func (s *segments) remove(ctx context.Context, log *observedLog, permit guard.Permit, timeout time.Duration) []Result {
	permitted := permit.Removals()
	removals := make([]connect.Removal, len(permitted))
	for i, r := range permitted {
		removals[i] = connect.Removal{Segment: r.ID, Fingerprint: r.Fingerprint, Unsaved: IsUnsaved(r.State), Migrated: r.Migrated}
	}
	callCtx, cancel := s.removalContext(ctx, timeout, len(removals))
	defer cancel()
	defer s.showWait("the deletion of "+s.Task.Target.Platform.CountSegments(len(removals)), 0).Finish()

	remover := connect.BatchRemoverOf(s.writer)
	if remover == nil {
		response, state, err := s.writer.Remove(callCtx, removals[0])
		evidence := formatEvidence(response, err)
		if state == sdk.Done {
			return []Result{s.confirmDeleted(permitted[0], evidence)}
		}
		results := s.observeOutcomes(ctx, log, permitted[:1], evidence, wasAbandoned(err))
		if state == sdk.Retry && results[0].State == sdk.Failed {
			results[0].State = sdk.Retry
		}
		return results
	}

	start := s.Env.Now()
	deleted, state, err := remover.RemoveBatch(callCtx, removals)
	s.resizeJobs(len(removals), start)
	results := make([]Result, 0, len(deleted))
	for i, response := range deleted {
		results = append(results, s.confirmDeleted(permitted[i], formatEvidence(response, nil)))
	}
	if state == sdk.Done {
		return results
	}
	unconfirmed := permitted[len(deleted):]
	if state == sdk.Failed { // the others were not attempted
		unconfirmed = unconfirmed[:1]
	}
	mayBeRunning := state != sdk.Failed
	if s.Task.Driver.Traits().QueuesJobs { // the status of a job shows whether it has ended
		mayBeRunning = wasAbandoned(err)
	}
	return append(results, s.observeOutcomes(ctx, log, unconfirmed, formatEvidence(mq.Response{}, err), mayBeRunning)...)
}

// wasAbandoned reports whether the connection stopped waiting for a command that may still run.
func wasAbandoned(err error) bool {
	timedOut, isTimeout := errors.AsType[*connect.TimeoutError](err)
	return isTimeout && !timedOut.JobEnded || errors.Is(err, connect.ErrStillRunning)
}

// observeOutcomes takes a new snapshot to find the results of deletes that the system did not
// confirm, because neither an error message nor a timeout proves that a delete has failed.
func (s *segments) observeOutcomes(ctx context.Context, log *observedLog, removals []guard.Removal, evidence string, mayBeRunning bool) []Result {
	log.noteChange()
	snap, err := s.snapshot(operation.Finishing(ctx))
	results := make([]Result, len(removals))
	for i, r := range removals {
		why := snap.NotDeletedReason(r.ID, r.Fingerprint)
		switch {
		case err != nil:
			results[i] = resultf(sdk.Unknown, "%s; checking the result failed: %v", evidence, err)
		case snap.IncompleteReasonFor(r.ID) != "":
			results[i] = resultf(sdk.Unknown, "%s; the list of segments is incomplete: %s", evidence, snap.IncompleteReasonFor(r.ID))
		case why == "":
			results[i] = s.confirmDeleted(r, evidence+"; checked again: it is gone")
		case mayBeRunning:
			results[i] = resultf(sdk.Unknown, "%s; checked again: %s, and its job may still be running", evidence, why)
		default:
			results[i] = resultf(sdk.Failed, "%s; checked again: %s", evidence, why)
		}
	}
	return results
}

// confirmDeleted counts a segment as deleted, and returns the result of its action.
func (s *segments) confirmDeleted(r guard.Removal, evidence string) Result {
	s.Removed.Count(r.Segment)
	return Result{State: sdk.Done, Evidence: cmp.Or(evidence, "confirmed by the system")}
}

// IsUnsaved reports whether the system has no record that a segment was saved, that is, backed
// up. A copy in one of mqhk's stores does not count. IBM i asks for confirmation (CPA7025) before
// it deletes an unsaved receiver.
func IsUnsaved(state recovery.State) bool {
	return state != recovery.Saved && state != recovery.Freed
}

// verifyCopy reads the copy of a segment and, if the segment is a file, compares the two. The copy
// may have been damaged since it was made, or belong to an earlier log with the same names. The
// store flags a damaged copy, so that later snapshots ignore it.
func (s *segments) verifyCopy(ctx context.Context, snap snapshot.Snapshot, id recovery.SegmentID) error {
	target := s.Task.Target
	stored, hasCopy := snap.VerifiedCopy(id)
	backend, hasStore := s.Env.Backends[stored.Store]
	if !hasCopy || !hasStore {
		return guard.Stopf(target, finding.CopyDamaged, "no store has an intact copy of %s", id)
	}
	copyCtx, cancel := copyContext(ctx, archiveTimeout)
	defer cancel()
	var err error
	if !stored.Offline || !snap.NeedOf(stored).Obsolete { // a copy that nothing needs may stay offline
		err = backend.Verify(copyCtx, stored)
	}
	if err == nil && snap.SegmentsAreFiles() {
		err = s.Env.CompareWithCopy(copyCtx, s.writer, stored)
	}
	if err == nil {
		err = s.Env.Unmark(copyCtx, stored)
	}
	switch {
	case errors.Is(err, operation.ErrContentDiffers):
		return &guard.StopError{Finding: operation.DamageFinding(target, id.Name)}
	case err != nil && !isCopyAbandoned(ctx):
		f := finding.ForTarget(target.Name, finding.CopyDamaged, "%s requires an intact copy: %v", id, err)
		return &guard.StopError{Finding: f.About(stored.Store)}
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	s.verifiedAt[id] = s.Env.Now()
	return nil
}

// copyContext returns the context for writing or reading a copy. A signal lets that finish within
// the grace period. A request to stop abandons it, which changes nothing on the target.
func copyContext(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	finishing, end := operation.FinishingUnlessStopped(ctx)
	copyCtx, cancel := context.WithTimeout(finishing, timeout)
	return copyCtx, func() {
		cancel()
		end()
	}
}

// isCopyAbandoned reports whether the result of copyContext for ctx is canceled.
func isCopyAbandoned(ctx context.Context) bool {
	return operation.StopRequested(ctx) != nil || operation.Finishing(ctx).Err() != nil
}

// archive performs the first of some ready archive actions, or all of them, and returns their
// results. Files are copied at the same time: some keep the store's compression workers
// busy while others wait for the disk. Other segments are saved by commands in a single job.
func (s *segments) archive(ctx context.Context, log *observedLog, steps []guard.Step, reserve int64, meter *progress.Meter) ([]Result, error) {
	if s.Task.Driver.Traits().Migrates {
		return s.migrate(ctx, log, steps, meter)
	}
	if s.copying == StoreFull {
		return []Result{notAttempted(store.ErrFull)}, nil
	}
	checker, err := log.cached(ctx)
	if err != nil {
		return nil, err
	}
	snap := checker.Snapshot()
	actions := log.actions(steps)
	if !snap.SegmentsAreFiles() || s.mayLackRoom(ctx, log, actions, reserve) {
		actions = actions[:1]
	}
	if s.checksums == nil {
		s.checksums, err = extentcheck.Checker{Env: s.Env, Target: s.Task.Target}.Expected(ctx, extentcheck.LogOf(snap))
		if err != nil {
			return nil, err
		}
	}
	ended := make([]time.Time, len(actions))
	results, err := s.perform(ctx, change{
		actions: actions,
		act: func(ctx context.Context) ([]Result, error) {
			results := make([]Result, len(actions))
			var wg sync.WaitGroup
			for i, action := range actions {
				// The copies share the store's rate, and an archive product takes them one after another.
				action.Timeout = time.Duration(len(actions)) * cmp.Or(action.Timeout, archiveTimeout)
				wg.Go(func() {
					results[i] = s.archiveOne(ctx, snap, action, reserve, meter)
					ended[i] = s.Env.Now()
				})
			}
			wg.Wait()
			return results, nil
		},
	})
	for i, result := range results {
		s.copying = max(s.copying, result.copying)
		if result.State == sdk.Done {
			s.verifiedAt[actions[i].Segment] = ended[i]
		}
	}
	return results, err
}

// mayLackRoom reports whether a newer copy could take the room that the oldest needs.
func (s *segments) mayLackRoom(ctx context.Context, log *observedLog, actions []sdk.Action, reserve int64) bool {
	local, ok := s.Env.Backends[actions[0].Store].(store.Local)
	if !ok {
		return false
	}
	needed := reserve
	for _, action := range actions {
		needed += log.segmentBytes(action.Segment)
	}
	space, err := local.Space(ctx)
	return err == nil && space.Free < needed
}

func (s *segments) archiveOne(ctx context.Context, snap snapshot.Snapshot, action sdk.Action, reserve int64, meter *progress.Meter) Result {
	stored, err := s.copyToStore(ctx, snap, action, reserve, meter)
	if err != nil && isCopyAbandoned(ctx) {
		return resultf(sdk.Skipped, "not copied: %v", context.Cause(ctx))
	}
	if errors.Is(err, extentcheck.ErrChanged) {
		return Result{Result: resultf(sdk.Skipped, "not copied: %v", extentcheck.ErrChanged).Result, isChanged: true}
	}
	if errors.Is(err, store.ErrFull) {
		return Result{Result: resultf(sdk.Skipped, "not copied: %s", oneLine(err)).Result, copying: StoreFull}
	}
	if err != nil {
		return Result{Result: failure(err).Result, copying: CopyFailed}
	}
	result := resultf(sdk.Done, "in store %s, %d bytes, SHA-256 %s", stored.Store, stored.Bytes, stored.SHA256)
	result.Store = action.Store
	result.SHA256 = stored.SHA256
	return result
}

// copyToStore copies a segment to the task's store. It succeeds once the copy is durable, has
// been read back and has a manifest.
func (s *segments) copyToStore(ctx context.Context, snap snapshot.Snapshot, action sdk.Action, reserve int64, meter *progress.Meter) (stored recovery.Copy, err error) {
	segment, exists := snap.Segment(action.Segment)
	item := meter.Item(segment.Bytes)
	defer item.Finish()
	backend, ok := s.Env.Backends[action.Store]
	if !ok {
		return stored, fmt.Errorf("store %q is not configured", action.Store)
	}
	if err := s.Env.CheckMounted(ctx, action.Store, s.Task.Target); err != nil {
		return stored, err
	}
	if !exists || segment.Fingerprint != action.Fingerprint {
		return stored, fmt.Errorf("%s is not the segment that was planned", action.Segment)
	}
	if err := s.Lock.Check(ctx); err != nil {
		return stored, fmt.Errorf("not saved: %w", err)
	}

	finish, err := s.Env.RecordSaveFile(ctx, s.Task.Target, action.Segment, action.Store)
	if err != nil {
		return stored, fmt.Errorf("not saved: %w", err)
	}
	saveCtx, cancel := actionContext(ctx, action.Timeout)
	defer cancel()
	content, err := s.writer.Save(saveCtx, action.Segment, s.Env.Stores[action.Store])
	s.failures.record(err)
	if err != nil {
		finish(err)
		return stored, err
	}
	defer func() {
		closeErr := content.Close()
		finish(closeErr)
		err = errors.Join(err, closeErr)
	}()
	if content.Fingerprint != "" && content.Fingerprint != action.Fingerprint {
		return stored, fmt.Errorf("%s is not the segment that was planned: its fingerprint is now %s", action.Segment, content.Fingerprint)
	}
	// The plan may be old, or its check for zeros may have failed. A first sector of zeros that
	// this check has accepted is the format of the log.
	length := mq.ExtentHeaderBytes
	unchecked := finding.Select(snap.Inventories[0].Findings, []finding.Subject{{Code: finding.NotChecked, Object: finding.ExtentHeaders}})
	if segment.State == recovery.Zeroed || len(unchecked) > 0 {
		length = mq.ZeroedBytes
	}
	buffered := bufio.NewReaderSize(content, length)
	head, err := buffered.Peek(length)
	if err != nil && !errors.Is(err, io.EOF) {
		return stored, fmt.Errorf("reading %s: %w", action.Segment, err)
	}
	if !content.SaveFile && connect.IsZeroed(head) {
		return stored, fmt.Errorf("%s begins with only zeros, so it is not archived", action.Segment)
	}

	metadata := snap.Info(action.Segment).Metadata
	metadata.Run = s.Env.ID
	metadata.Time = s.Started
	metadata.Bytes = content.Bytes
	metadata.Reserve = reserve
	metadata.Origin = content.Origin
	metadata.LogPath = content.LocalPath
	for _, inv := range snap.Inventories {
		metadata.RecoveryPoints = append(metadata.RecoveryPoints, store.RecoveryPoints(inv.Required)...)
	}
	if content.SaveFile {
		metadata.Form = store.SaveFile
	}
	copyCtx, cancelCopy := copyContext(ctx, action.Timeout)
	defer cancelCopy()
	return backend.Put(copyCtx, segment, metadata, item.Reader(s.checksums.Reader(ctx, action.Segment.Name, content.Bytes, buffered)))
}

// archivesAtOnce returns the most steps that [segments.archive] takes.
func (s *segments) archivesAtOnce() int {
	if s.Task.Driver.Traits().Migrates {
		return s.removalsPerCall()
	}
	return store.MaxConcurrentPuts
}

// migrate has the system's storage manager move segments off disk. That does not change whether
// others may be migrated, so a recent snapshot is enough.
func (s *segments) migrate(ctx context.Context, log *observedLog, steps []guard.Step, meter *progress.Meter) ([]Result, error) {
	actions := log.actions(steps)
	submit := func(ctx context.Context, permit guard.Permit) (results []Result) {
		var ids []recovery.SegmentID
		for _, r := range permit.Removals() {
			ids = append(ids, r.ID)
		}
		callCtx, cancel := actionContext(ctx, time.Duration(len(ids))*cmp.Or(actions[0].Timeout, archiveTimeout))
		defer cancel()
		start := s.Env.Now()
		replies := s.writer.Migrate(callCtx, ids)
		s.failures.record(replies[0].Err) // a failed connection is in every reply
		for i, reply := range replies {
			meter.Add(log.segmentBytes(ids[i]))
			results = append(results, s.removalResult(permit.Removals()[i], connect.Outcome(reply.Err), formatEvidence(reply.Response, reply.Err))...)
		}
		s.resizeJobs(len(ids), start)
		return results
	}
	return s.perform(ctx, change{
		actions: actions,
		act: func(ctx context.Context) (results []Result, err error) {
			for len(results) < len(steps) && err == nil {
				var attempted []Result
				attempted, err = s.withPermit(ctx, log.recent, steps[len(results):], func(permit guard.Permit) []Result { return submit(ctx, permit) })
				results = append(results, attempted...)
			}
			for len(results) < len(steps) {
				results = append(results, notAttempted(err))
			}
			return results, err
		},
	})
}

func (s *segments) removalResult(r guard.Removal, state sdk.State, evidence string) []Result {
	if state == sdk.Done {
		s.Removed.Count(r.Segment)
	}
	return []Result{resultf(state, "%s", evidence)}
}

// markArchived tells the queue manager that a segment is archived (SET LOG). The queue manager may
// then delete or reuse it at once.
func (s *segments) markArchived(ctx context.Context, log *observedLog, step guard.Step) ([]Result, error) {
	action := log.approved.At(step)
	alreadyMarked := resultf(sdk.Done, "checked again: the queue manager no longer waits for it to be archived")
	return s.performOne(ctx, action, func(ctx context.Context) (Result, error) {
		checker, err := log.recent(ctx)
		if err != nil {
			return notAttempted(err), err
		}
		if isMarkedArchived(checker.Snapshot(), action.Segment) {
			return alreadyMarked, nil
		}
		results, err := s.withPermit(ctx, log.recent, []guard.Step{step}, func(permit guard.Permit) []Result {
			callCtx, cancel := s.removalContext(ctx, action.Timeout, 1)
			defer cancel()
			removal := permit.Removals()[0]
			response, state, err := s.writer.MarkArchived(callCtx, removal.ID)
			evidence := formatEvidence(response, err)
			s.failures.record(err)
			return s.removalResult(removal, state, cmp.Or(evidence, "accepted by the queue manager"))
		})
		if results[0].State == sdk.Done {
			return results[0], nil
		}
		// A bad copy or a refusal matters only if the queue manager still waits for the segment.
		if checker, err := log.refresh(ctx); err == nil && isMarkedArchived(checker.Snapshot(), action.Segment) {
			return alreadyMarked, nil
		}
		return results[0], err
	})
}

// isMarkedArchived reports whether a snapshot shows that the queue manager no longer waits for a
// segment to be archived. One that is gone counts as marked, unless the snapshot is incomplete or
// has left out the file as not being the queue manager's.
//
// The queue manager's status (ARCHLOG) names only the oldest waiting extent. If a run marked
// extent 7 and crashed before it marked extent 6, both therefore appear to be waiting until
// extent 6 is marked.
func isMarkedArchived(snap snapshot.Snapshot, id recovery.SegmentID) bool {
	if snap.IncompleteReason() != "" || snap.Foreign[id.Name] {
		return false
	}
	segment, exists := snap.Segment(id)
	return !exists || segment.State == recovery.Saved // with LogManagement=Archive, Saved means marked
}

// cancelQueuedJobs cancels the jobs that an earlier run may have left for these actions. They must
// not start after the next snapshot, because their segments may be needed by then.
func (s *segments) cancelQueuedJobs(ctx context.Context, actions []sdk.Action) error {
	i := slices.IndexFunc(actions, func(a sdk.Action) bool { return guard.IsSegmentAction(a.Kind) })
	if i < 0 || !s.Task.Driver.Traits().QueuesJobs {
		return nil
	}
	return s.discard(ctx, actions[i])
}

// discard removes the temporary file or the queued job of an interrupted action.
func (s *segments) discard(ctx context.Context, action sdk.Action) error {
	if err := s.openWriter(ctx); err != nil {
		return err
	}
	return s.writer.Discard(ctx, action.Segment, s.Env.Stores[action.Store])
}

// discardSaveFiles deletes the save files that earlier applies and restores have left, and returns
// a finding for each that remains. The lease shows that none of those is still running.
func (s *segments) discardSaveFiles(ctx context.Context) (findings []finding.Finding, found bool, err error) {
	if s.Task.IsOnlyForFiles() {
		return nil, false, nil
	}
	watch, err := s.Env.Ledger.Watch(ctx, s.name())
	if err != nil {
		return nil, false, err
	}
	for _, file := range watch.SaveFiles {
		if file.Receiver.QueueManager != s.Task.Target.ManagerName() { // the label has been given to another
			continue
		}
		if err := s.openWriter(ctx); err != nil {
			return findings, true, err
		}
		if err := s.Lock.Check(ctx); err != nil {
			return findings, true, err
		}
		err := s.writer.Discard(ctx, file.Receiver, connect.Store{Library: file.Library})
		if err == nil {
			s.Env.ForgetSaveFile(ctx, s.Task.Target, file)
			continue
		}
		f := finding.ForTarget(s.name(), finding.ActionFailed, "a save file with the message data of %s may remain: %s", file.Receiver, oneLine(err))
		findings = append(findings, f.About(file.Library).NonBlocking().WithSeverity(finding.Warning).
			WithRemedy("Correct the cause, or delete the file with DLTF. Then run `mqhk run --apply --target %s`.", s.name()))
	}
	return findings, len(watch.SaveFiles) > 0, nil
}

// reconcile returns the outcome of an action that an earlier run left open. cancelErr is the
// error of cancelQueuedJobs.
func (s *segments) reconcile(ctx context.Context, action sdk.Action, snap snapshot.Snapshot, cancelErr error) Result {
	if action.Kind == sdk.KindArchive && !s.Task.Driver.Traits().Migrates {
		result := resultf(sdk.Failed, "checked later: the store has no copy")
		if snap.HasCopy(action.Segment) {
			result = resultf(sdk.Done, "checked later: the store has a verified copy")
		}
		if err := s.discard(ctx, action); err != nil {
			result.Evidence += fmt.Sprintf("; its temporary file could not be deleted: %v", err)
		}
		return result
	}
	result := RemovalOutcome(action, snap)
	if result.State != sdk.Done && cancelErr != nil { // its job may still start
		return resultf(sdk.Unknown, "%s", oneLine(cancelErr))
	}
	return result
}

// RemovalOutcome returns what a snapshot shows of an earlier removal.
func RemovalOutcome(action sdk.Action, snap snapshot.Snapshot) Result {
	segment, exists := snap.Segment(action.Segment)
	why := snap.NotDeletedReason(action.Segment, action.Fingerprint)
	switch {
	case action.Kind == sdk.KindArchive && snap.Info(action.Segment).Migrated:
		return resultf(sdk.Done, "the catalog shows it as migrated")
	case snap.IncompleteReasonFor(action.Segment) != "":
		return resultf(sdk.Unknown, "the list of segments is incomplete: %s", snap.IncompleteReasonFor(action.Segment))
	case action.Kind == sdk.KindArchive:
		return resultf(sdk.Failed, "the catalog does not show it as migrated")
	case action.Kind == sdk.KindDelete && why == "":
		return resultf(sdk.Done, "checked later: it is gone")
	case action.Kind == sdk.KindDelete:
		return resultf(sdk.Failed, "checked later: %s", why)
	case !exists || segment.State == recovery.Saved:
		return resultf(sdk.Done, "checked later: the queue manager no longer waits for it to be archived")
	}
	return resultf(sdk.Failed, "checked later: the queue manager still waits for it to be archived")
}
