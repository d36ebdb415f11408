// Package restore copies archived segments from the stores back to a target or, with [Export], to a
// directory on this machine.
//
// A restore is an emergency command, so it needs only a store and the target. If the
// ledger works, the restore is recorded, and a hold keeps later runs from deleting the
// restored segments again.
package restore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// DefaultHoldDuration is the default time after which the hold on restored segments
// expires. It is measured by the agent's clock.
const DefaultHoldDuration = 7 * 24 * time.Hour

// mediaHoldDuration replaces it for the media recovery of a running queue manager, which
// goes on filling its disk and has no restart that would end the hold.
const mediaHoldDuration = 12 * time.Hour

// Options configures a restore. If Env.Gate is in plan mode, the restore is a dry run.
// The ledger may be nil, read-only or damaged.
type Options struct {
	operation.Env
	LedgerErr error // why the ledger could not be opened for writing, if known
	Target    mq.Target
	// Segments are given as NAME, LIBRARY/NAME, or a range FIRST..LAST in the order in
	// which they were written.
	Segments []string
	// Needed, if set, also restores every segment that a recovery requires and that is
	// not on the system.
	Needed bool
	// For limits the segments that Needed selects to those for one kind of recovery:
	// recovery.Restart or recovery.Media. The zero value means every kind.
	For recovery.RangeKind
	// Store limits the restore to one store. If it is empty, all stores are used.
	Store string
	// OmittedStore, if set, says why Backends may lack a configured store.
	OmittedStore error
	// Until is when the hold on the restored segments expires. A successful start of the
	// queue manager lifts the hold earlier. The default is DefaultHoldDuration from now.
	Until time.Time
}

// ErrStandby accompanies [connect.ErrNotLocal] if this host is a healthy standby.
var ErrStandby = errors.New("restore on the host that has the active instance")

// Result is the outcome of restoring one segment.
type Result struct {
	Segment    recovery.SegmentID
	Last       recovery.SegmentID // set only if the result reports missing segments, from Segment to Last
	Copy       recovery.Copy      // the stored copy that is restored
	Statements []string           // the commands that restore it; on IBM i, the first creates a save file, which mqhk then fills
	Path       string             // the file that mqhk writes, if any
	// State is Planned in a dry run, and otherwise Done, Failed or Skipped. A segment is
	// skipped if it is already on the system, or if a newer one failed; see also LimitsWindow.
	State    sdk.State
	Evidence string // explains State to the operator
	// Cause is equal for results whose Evidence differs only in the details of the segment. It
	// is empty if Evidence has no such details.
	Cause string

	// IsInPlace is set for a file that [Export] skips, because the directory already has it.
	IsInPlace bool

	// LimitsWindow is set for log of the recovery window that is skipped, because it does not fit or
	// is lost. A backup can then be rolled forward if it was started after UsableSince, which is zero
	// if that time is unknown. Remedy says what to do for an older backup.
	LimitsWindow bool
	UsableSince  time.Time
	Remedy       string
}

// Run restores segments from the stores, newest first, and places a hold on them. Each
// copy is verified as it is read. Only an operator starts a restore; it never runs
// automatically.
//
// The results are valid even if there is an error. The error wraps [ErrNoCopy],
// [ErrNoRange], [ErrAmbiguous], [ErrPointsUnknown], [ErrOtherLog], [ErrReverted],
// [store.ErrMissing], [connect.ErrNotLocal] or [*ledger.LeaseHeldError], or comes from
// the connection or the context. Other ledger errors are logged and never stop a restore.
func Run(ctx context.Context, opts Options) ([]Result, error) {
	if drivers.TraitsOf(opts.Target.Platform).Migrates {
		return nil, fmt.Errorf("restoring on %s: %w", opts.Target, connect.ErrNoStores)
	}
	ctx, _ = stall.Track(ctx) // a store that does not respond is not asked again
	r := &restorer{Options: opts}
	defer r.warnings.Log(ctx, r.Log)
	if opts.Gate.Mode() != connect.Apply {
		return r.dryRun(ctx)
	}
	outcome := record.Failed
	for _, task := range []string{operation.RestoreTask, operation.ApplyTask} {
		lease, err := r.waitForLease(ctx, task)
		if errors.As(err, new(*ledger.LeaseHeldError)) || err != nil && ctx.Err() != nil {
			return nil, fmt.Errorf("restoring on %s: %w", opts.Target, err)
		}
		r.tryLedger(func() error { return err })
		if err != nil {
			break
		}
		defer func() { r.ReleaseLease(ctx, lease, outcome) }() //nolint:gocritic // both leases last until the restore ends
	}
	results, err := r.restoreAll(ctx)
	if err == nil {
		outcome = operation.OutcomeOf(actionResults(results))
	}
	return results, err
}

// waitForLease takes the lease of a task. It waits only for that of [operation.ApplyTask],
// whose holder stops for this restore. If the holder was killed, its lease must expire
// first, because it cannot be told from a slow process that is still deleting.
func (r *restorer) waitForLease(ctx context.Context, task string) (*operation.Lease, error) {
	if r.Ledger == nil {
		return nil, operation.ErrNoLedger
	}
	for first := true; ; first = false {
		lease, err := r.AcquireLease(ctx, ledger.ScheduledRun{Target: r.Target.Name, Task: task, Policy: Task})
		held, isHeld := errors.AsType[*ledger.LeaseHeldError](err)
		if !isHeld || task != operation.ApplyTask {
			return lease, err
		}
		if first {
			r.Log.Warn("waiting for an apply or prune to stop after its current action or, if it was killed, for its lock to expire",
				"target", r.Target.Name, "by", held.By, "expires", held.Until.Format(time.RFC3339))
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(250 * time.Millisecond):
		}
	}
}

// tryLedger runs a ledger update and warns about the first one that fails. Later
// updates are still tried, so that a temporary error does not prevent the hold.
func (r *restorer) tryLedger(update func() error) {
	err := errors.New("the ledger is not available")
	if r.Ledger != nil {
		err = update()
	}
	if err != nil && !r.ledgerFailed {
		r.ledgerFailed = true
		if r.LedgerErr != nil {
			err = r.LedgerErr
		}
		r.Log.Warn("this restore is not recorded and its segments may not be held; once the ledger works again, run mqhk hold before the next apply",
			"target", r.Target.Name, "err", err)
	}
}

// restorer holds the state of one restore.
type restorer struct {
	Options

	exportDir  string          // set for [Export]
	holdID     int64           // the hold that this restore placed, or 0
	meter      *progress.Meter // bytes restored; nil if progress is not shown
	prefetched map[recovery.Copy]chan *bytes.Buffer

	warnings     repeat.Warnings // about single copies and files; logged at the end
	ledgerFailed bool            // a ledger update failed, and the warning has been logged
}

// dryRun returns what would be restored.
func (r *restorer) dryRun(ctx context.Context) ([]Result, error) {
	snap, wanted, results, err := r.selectSegments(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.checkRoom(ctx, snap, wanted); err != nil {
		return results, err
	}
	for _, seg := range wanted {
		results = append(results, r.plannedResult(snap, seg))
	}
	addUsableSince(snap, results)
	return results, nil
}

// selectSegments observes the target and returns the stored segments to restore, and a
// failed result for each required segment that has no copy or a visible defect.
func (r *restorer) selectSegments(ctx context.Context) (snapshot.Snapshot, []storedSegment, []Result, error) {
	snap, err := r.observeActive(ctx)
	if err != nil {
		return snap, nil, nil, err
	}
	// A store may also hold segments of other logs with the same names, for example from
	// before the queue manager was re-created.
	stored, listErr := listStored(ctx, r.Backends, r.Store, r.Target.ManagerName(), &r.warnings)
	if errors.Is(listErr, store.ErrTooManyFiles) { // list only what a run lists before it deletes
		stored, listErr = listStored(ctx, storesFrom(r.Backends, snap.FirstCopy), r.Store, r.Target.ManagerName(), &r.warnings)
	}
	storedOfAllLogs := sortStored(stored, snap)
	restorable, err := restorableExtents(storedOfAllLogs, snap, r.Segments)
	if err != nil {
		return snap, nil, nil, err
	}
	wanted, err := selectByName(restorable, r.Segments)
	if err == nil {
		err = checkFitsChain(wanted, snap, r.Segments)
	}
	if err == nil && r.exportDir != "" && snap.SegmentsAreFiles() {
		err = checkOneLog(wanted, snap)
	}
	storeErr := r.checkStoresExist(ctx)
	if storeErr == nil {
		storeErr = listErr
	}
	cause := storeErr // why a copy that exists may not have been found
	if cause == nil {
		cause = r.notSearched(ctx)
	}
	if errors.Is(err, ErrNoCopy) {
		// A missing or unreadable store explains a missing copy, so report that instead.
		if storeErr != nil {
			return snap, nil, nil, storeErr
		}
		return snap, nil, nil, withCause(err, cause)
	}
	if err != nil {
		return snap, nil, nil, err
	}
	results := rangeGaps(restorable, snap, r.Segments)
	for i := range results {
		if cause != nil {
			results[i].Evidence = "a segment between these two is not on the system; " + cause.Error()
		}
	}
	if !r.Needed {
		return snap, wanted, results, nil
	}
	if !r.hasRecoveryPoints(snap) {
		return snap, nil, nil, r.unknownPointsError(ctx, storedOfAllLogs, snap, storeErr)
	}
	if err := r.checkLogListed(snap); err != nil {
		return snap, nil, nil, err
	}
	required, unavailable := selectRequired(restorable, snap, r.For)
	for _, kind := range []recovery.RangeKind{recovery.DataBackup, recovery.Replay} {
		if noted, _ := selectRequired(restorable, snap, kind); r.For != recovery.RangeUnknown && snap.Inventories[0].Requires(kind) && len(noted) > len(required) {
			r.Log.Warn("a note needs older log too; to roll a restored backup forward, restore with --needed", "target", r.Target.Name, "note", kind.String())
		}
	}
	for _, gap := range unavailable {
		result := gap.result()
		result.Evidence += gap.otherLogHint(storedOfAllLogs)
		if cause != nil {
			result.Evidence = "required but not on the system; " + cause.Error()
		}
		results = append(results, result)
	}
	results = append(results, r.defectResults(snap, restorable, cause)...)
	if r.For == recovery.RangeUnknown {
		results = append(results, missingFromWindow(snap, storeErr, cause)...)
	}
	wanted, skipped := r.withWindow(ctx, snap, restorable, union(restorable, wanted, required))
	return snap, wanted, append(results, skipped...), nil
}

// observeActive returns a snapshot of the instance that has the log. An export of named segments needs none.
func (r *restorer) observeActive(ctx context.Context) (snapshot.Snapshot, error) {
	if r.exportDir != "" && !r.Needed {
		return r.unobserved(), nil
	}
	snap, err := r.observe(ctx)
	if err != nil {
		return snap, err
	}
	if snap.IsStandby() && snap.NotLocal != "" {
		return snap, fmt.Errorf("restoring on %s: %w: %s; %w", r.Target, connect.ErrNotLocal, snap.NotLocal, ErrStandby)
	}
	if why := snap.NotLocal; why != "" {
		return snap, fmt.Errorf("restoring on %s: %w: %s", r.Target, connect.ErrNotLocal, why)
	}
	// The log may have been moved to make room for this restore, which overwrites nothing.
	if misplaced, _ := r.CheckLocation(ctx, r.Target, snap); len(misplaced) > 0 {
		r.Log.Warn("the log directory may be that of another log", "reason", misplaced[0].Message, "remedy", misplaced[0].Remedy)
	}
	return snap, nil
}

// defectResults returns a failed result for each required segment that is on the system, but has
// a visible defect. If cause is not nil, it is why a copy may not have been found.
func (r *restorer) defectResults(snap snapshot.Snapshot, restorable []storedSegment, cause error) []Result {
	var results []Result
	defects := visibleDefects(snap)
	for _, s := range r.requiredSegments(snap) {
		if s.State == recovery.Damaged {
			results = append(results, Result{Segment: s.ID, State: sdk.Failed, Evidence: damagedReceiver})
		}
		if defect, ok := defects[s.ID]; ok {
			advice := defectAdvice(s.ID, restorable, cause)
			results = append(results, Result{Segment: s.ID, State: sdk.Failed, Evidence: defect + "; " + advice, Cause: s.State.String() + "; " + advice})
		}
	}
	return results
}

// plannedSizes returns the sizes of the wanted segments that are not yet on the system.
func (r *restorer) plannedSizes(snap snapshot.Snapshot, wanted []storedSegment) []int64 {
	var sizes []int64
	for _, seg := range wanted {
		if result := r.plannedResult(snap, seg); result.State == sdk.Planned {
			sizes = append(sizes, result.Copy.Bytes)
		}
	}
	return sizes
}

// unknownPointsError returns the most specific reason why the recovery points are unknown.
// storeErr is the error, if any, of a missing or unreadable store.
func (r *restorer) unknownPointsError(ctx context.Context, stored []storedSegment, snap snapshot.Snapshot, storeErr error) error {
	if wentBack(snap) {
		return fmt.Errorf("restoring on %s: the log ends earlier than at the last run; %w; otherwise, %w", r.Target, ErrReverted, ErrPointsUnknown)
	}
	if storeErr != nil {
		return storeErr
	}
	if err := r.unknownLogError(stored, snap); err != nil {
		return err
	}
	return withCause(fmt.Errorf("restoring on %s: %w", r.Target, ErrPointsUnknown), r.notSearched(ctx))
}

const (
	zeroedDefect    = "the file exists and begins with only zeros"
	damagedReceiver = "the receiver exists and is damaged; if you have a copy, delete it with DLTJRNRCV and restore again"
	moveOutAdvice   = "move it out of the log directory and restore again"
)

// visibleDefects describes the extents in the log directory that no recovery can read, as far
// as that is known without comparing them with a copy.
func visibleDefects(snap snapshot.Snapshot) map[recovery.SegmentID]string {
	if !snap.SegmentsAreFiles() {
		return nil
	}
	defects := map[recovery.SegmentID]string{}
	var laterSize int64 // the newest file may be short because MQ has not finished formatting it
	for _, s := range slices.Backward(snap.Inventories[0].Segments) {
		switch {
		case s.State == recovery.Zeroed:
			defects[s.ID] = zeroedDefect
		case s.State == recovery.Partial && s.Bytes < laterSize:
			defects[s.ID] = fmt.Sprintf("the file exists and has only %d of %d bytes", s.Bytes, laterSize)
		}
		laterSize = max(laterSize, s.Bytes)
	}
	return defects
}

// defectAdvice says how to replace an extent. searchErr, if not nil, is why restorable may
// be incomplete.
func defectAdvice(id recovery.SegmentID, restorable []storedSegment, searchErr error) string {
	switch {
	case slices.ContainsFunc(restorable, func(s storedSegment) bool { return s.id() == id }):
		return moveOutAdvice
	case searchErr != nil:
		return searchErr.Error()
	}
	return "no store has a copy, so use your own backups, or record media images (rcdmqimg) if the queue manager runs"
}

// plannedResult returns the commands that restore a segment, or why it is not restored.
func (r *restorer) plannedResult(snap snapshot.Snapshot, seg storedSegment) Result {
	result := Result{Segment: seg.id(), Copy: seg.copies[0], State: sdk.Planned}
	if s, exists := snap.Segment(seg.id()); exists && s.State.Readable() {
		result.State = sdk.Skipped
		result.Evidence = "already on the system, " + s.State.String()
		if info := snap.Info(seg.id()); info.CopiedBy == nil || !info.CopiedBy(result.Copy) {
			result.State = sdk.Failed
			result.Evidence = "a different segment with this name is on the system"
		}
		return result
	}
	if s, _ := snap.Segment(seg.id()); s.State == recovery.Zeroed {
		result.State = sdk.Failed
		result.Evidence = zeroedDefect + "; " + moveOutAdvice
		return result
	}
	if s, _ := snap.Segment(seg.id()); s.State == recovery.Damaged {
		result.State = sdk.Failed
		result.Evidence = damagedReceiver
		return result
	}
	commands, err := drivers.For(r.Target).RestoreCommands(seg.id(), r.Stores[result.Copy.Store])
	if err != nil {
		result.State = sdk.Failed
		result.Evidence = err.Error()
	}
	for _, c := range commands {
		result.Statements = append(result.Statements, c.Text)
	}
	if snap.SegmentsAreFiles() {
		result.Path = mq.JoinPath(snap.Directory, seg.id().Name)
	}
	return result
}

// restoreAll restores the selected segments. If the ledger works, it also records the
// restore and places the hold.
func (r *restorer) restoreAll(ctx context.Context) (results []Result, err error) {
	writer, err := r.Gate.Writer(ctx, r.Target, drivers.For(r.Target))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, writer.Close()) }()
	snap, wanted, results, err := r.selectSegments(ctx)
	if snap.Locate != nil { // even if the restore is refused
		r.unmark(ctx, snap, wanted)
	}
	var diverged bool
	if err == nil {
		wanted, diverged, err = r.excludeDiverged(ctx, writer, snap, wanted)
	}
	if err != nil {
		return results, err
	}
	if !r.ledgerFailed { // the cleanup is safe only if the lease was acquired
		r.tryLedger(func() error { return r.cleanUpInterrupted(ctx, writer) })
	}
	if !diverged {
		results = append(results, r.damagedOnSystem(ctx, writer, snap)...)
	}
	if err := r.checkRoom(ctx, snap, wanted); err != nil {
		return results, err
	}
	if len(wanted) == 0 {
		addUsableSince(snap, results)
		return results, nil
	}
	for _, seg := range wanted {
		result := r.plannedResult(snap, seg)
		// An extent that is already in the log directory is compared with its copy.
		if result.State == sdk.Skipped && snap.SegmentsAreFiles() {
			r.compareExtent(ctx, writer, &result)
		}
		results = append(results, result)
	}
	rec := r.newRecord(wanted, results)
	change := operation.Change{
		Journal: optionalJournal{r, operation.RunJournal{Env: r.Env, Record: &rec}},
		Act: func(ctx context.Context) ([]sdk.Result, error) {
			err := r.restoreAndHold(ctx, writer, snap, wanted, results)
			if err == nil {
				addUsableSince(snap, results)
			}
			for i, result := range results {
				rec.Targets[0].Actions[i].Store = result.Copy.Store
				rec.Targets[0].Actions[i].SHA256 = result.Copy.SHA256
			}
			return actionResults(results), err
		},
	}
	_, err = change.Perform(ctx)
	return results, err
}

// restoreAndHold restores the wanted segments under a hold. The last len(wanted) results are
// theirs, and it updates those.
func (r *restorer) restoreAndHold(ctx context.Context, writer connect.Writer, snap snapshot.Snapshot, wanted []storedSegment, results []Result) error {
	// Hold the whole log first, in case this process dies halfway.
	r.tryLedger(func() error {
		return r.replaceHold(ctx, snap, recovery.SegmentID{QueueManager: r.Target.ManagerName()})
	})
	r.shareHold(ctx)
	err := r.restoreInOrder(ctx, writer, wanted, results[len(results)-len(wanted):])
	ctx = context.WithoutCancel(ctx)
	if err == nil {
		r.tryLedger(func() error { return r.holdRestored(ctx, snap, results) })
	}
	r.shareHold(ctx)
	return err
}

// optionalJournal only warns if the ledger fails, because a restore must work without it.
type optionalJournal struct {
	restorer *restorer
	journal  operation.Journal
}

func (j optionalJournal) RecordIntent(ctx context.Context) error {
	j.restorer.tryLedger(func() error { return j.journal.RecordIntent(ctx) })
	return nil
}

func (j optionalJournal) RecordOutcomes(ctx context.Context, results []sdk.Result, actErr error) error {
	j.restorer.tryLedger(func() error { return j.journal.RecordOutcomes(ctx, results, actErr) })
	return nil
}

// shareHold tells other ledgers about the hold of this restore, if it has placed one.
func (r *restorer) shareHold(ctx context.Context) {
	if r.holdID == 0 {
		return
	}
	if err := r.WriteSidecar(ctx, r.Target, nil); err != nil {
		r.warnings.Add("a host with another ledger may not see the hold on the restored segments", nil, err, "target", r.Target.Name)
	}
}

// unmark removes the marks of a prune from the copies that are needed or restored. A restore
// goes on if that fails, because it must work with a read-only store.
func (r *restorer) unmark(ctx context.Context, snap snapshot.Snapshot, wanted []storedSegment) {
	entries := r.MarkedButNeeded(ctx, r.Target, snap)
	for _, seg := range wanted {
		for _, c := range seg.copies {
			entries = append(entries, store.Entry{Copy: c})
		}
	}
	if err := r.UnmarkAll(ctx, entries); err != nil {
		r.Log.Warn("a prune may delete a needed copy", "target", r.Target.Name, "err", err)
	}
}

// compareExtent decides the outcome for an extent that is already in the log
// directory: skipped if it is identical to the copy, otherwise failed.
func (r *restorer) compareExtent(ctx context.Context, writer connect.Writer, result *Result) {
	switch err := r.CompareWithCopy(ctx, writer, result.Copy); {
	case errors.Is(err, operation.ErrContentDiffers):
		result.State = sdk.Failed
		result.Evidence = "the file exists and differs from the copy; if the log was restored from a backup or cold-started " +
			"after the copy was made, the copy is outdated, so leave the file; otherwise it is damaged, so " + moveOutAdvice
	case err != nil:
		result.State = sdk.Failed
		result.Cause = "the file exists and cannot be compared with the copy"
		result.Evidence = result.Cause + ": " + err.Error()
	default:
		result.State = sdk.Skipped
		result.Evidence = "already on the system and identical to the copy"
	}
}

// damagedOnSystem returns the needed extents that are in the log directory but
// differ from their copies.
func (r *restorer) damagedOnSystem(ctx context.Context, writer connect.Writer, snap snapshot.Snapshot) []Result {
	if !r.Needed || !snap.SegmentsAreFiles() {
		return nil
	}
	var results []Result
	defects := visibleDefects(snap)
	for _, s := range r.requiredSegments(snap) {
		if s.State == recovery.Absent || defects[s.ID] != "" { // selectSegments reports these
			continue
		}
		if c, ok := snap.VerifiedCopy(s.ID); ok {
			result := Result{Segment: s.ID, Copy: c}
			r.compareExtent(ctx, writer, &result)
			if result.State == sdk.Failed {
				results = append(results, result)
			}
		}
	}
	return results
}

// requiredSegments returns the segments that the requested kind of recovery reads.
func (r *restorer) requiredSegments(snap snapshot.Snapshot) []recovery.Segment {
	var segments []recovery.Segment
	inv := filterRanges(snap.Inventories, r.For)[0]
	for _, s := range inv.Segments {
		isRequired := slices.ContainsFunc(inv.Required, func(required recovery.RequiredRange) bool {
			return required.Kind != recovery.Hold && required.From <= s.To
		})
		if isRequired {
			segments = append(segments, s)
		}
	}
	return segments
}

// restoreInOrder restores the wanted segments, newest first, and updates the
// corresponding results. It stops at the first failure, because IBM i links a restored
// receiver into the journal's chain of receivers only if the next newer receiver is
// present. It returns an error only if ctx is canceled.
func (r *restorer) restoreInOrder(ctx context.Context, writer connect.Writer, wanted []storedSegment, results []Result) error {
	var total int64
	for _, result := range results {
		if result.State == sdk.Planned {
			total += result.Copy.Bytes
		}
	}
	r.meter = r.ShowProgress.Start("restoring "+r.Target.Name, total, progress.Bytes)
	defer r.meter.Finish()
	r.prefetched = map[recovery.Copy]chan *bytes.Buffer{}
	stopReason := ""
	for i := range results {
		result := &results[i]
		switch {
		case result.State != sdk.Planned:
		case stopReason != "":
			result.State = sdk.Skipped
			result.Evidence = stopReason
		case ctx.Err() != nil:
			result.State = sdk.Skipped
			result.Evidence = "not attempted"
			return context.Cause(ctx)
		default:
			r.prefetch(ctx, results[i:])
			result.Copy, result.State, result.Evidence = r.fromAnyStore(wanted[i], func(c recovery.Copy, item *progress.Item) (bool, error) {
				return r.restoreCopy(ctx, writer, c, item)
			})
		}
		if result.State == sdk.Failed {
			stopReason = result.Segment.String() + ", which is newer, was not restored"
		}
	}
	return nil
}

// holdRestored replaces the hold on the whole log with one from the oldest restored
// segment onwards, or lifts it if nothing was restored.
func (r *restorer) holdRestored(ctx context.Context, snap snapshot.Snapshot, results []Result) error {
	for _, result := range slices.Backward(results) { // they are restored newest first
		if result.State == sdk.Done {
			return r.replaceHold(ctx, snap, result.Segment)
		}
	}
	return r.liftHold(ctx, r.holdID)
}

// liftHold also lifts the entries that other instances have adopted during the restore.
func (r *restorer) liftHold(ctx context.Context, id int64) error {
	sameLog, err := r.SameLog(ctx, r.Target.Name)
	if err != nil {
		return err
	}
	return r.Ledger.LiftHold(ctx, id, r.Owner(), sameLog...)
}

// fromAnyStore tries the segment's copies in turn, and returns the copy that it
// restored. It goes on to the next copy only if a copy is damaged or unreadable, or if
// its store has no library for save files (IBM i).
func (r *restorer) fromAnyStore(seg storedSegment, restore func(recovery.Copy, *progress.Item) (damaged bool, err error)) (_ recovery.Copy, _ sdk.State, evidence string) {
	item := r.meter.Item(seg.copies[0].Bytes)
	defer item.Finish()
	var problems []error
	for _, c := range seg.copies {
		damaged, err := restore(c, item)
		if err == nil {
			return c, sdk.Done, "from store " + c.Store + ", SHA-256 " + c.SHA256
		}
		problems = append(problems, err)
		if !damaged && !errors.Is(err, connect.ErrNoLibrary) {
			break
		}
	}
	return seg.copies[0], sdk.Failed, errors.Join(problems...).Error()
}

// restoreCopy restores one copy on the target. Its results are those of [restorer.readCopy].
func (r *restorer) restoreCopy(ctx context.Context, writer connect.Writer, c recovery.Copy, item *progress.Item) (damaged bool, err error) {
	return r.readCopy(ctx, c, item, func(content io.Reader) error {
		finish := func(error) {}
		if !r.ledgerFailed { // without the lease, an apply would take the file for a leftover
			r.tryLedger(func() (err error) {
				finish, err = r.RecordSaveFile(ctx, r.Target, c.Segment, c.Store)
				return err
			})
		}
		_, err := writer.Restore(ctx, c, r.Stores[c.Store], content)
		finish(err)
		return err
	})
}

// readCopy passes the content of a copy to write. The content ends with an error unless it is intact. If
// anything fails, damaged reports whether the cause was a damaged or unreadable copy, and the error names the store.
func (r *restorer) readCopy(ctx context.Context, c recovery.Copy, item *progress.Item, write func(io.Reader) error) (damaged bool, err error) {
	content, err := r.open(ctx, c)
	if errors.Is(err, store.ErrDamaged) {
		r.markDamaged(ctx, c)
	}
	if err != nil {
		return true, err // the store has added its name
	}
	reader := &errorRecordingReader{Reader: item.Reader(content)}
	err = write(reader)
	err = errors.Join(err, content.Close())
	if err != nil {
		err = fmt.Errorf("store %s: %w", c.Store, err)
	}
	damaged = errors.Is(reader.err, store.ErrDamaged) || errors.Is(err, store.ErrDamaged)
	if damaged {
		r.markDamaged(ctx, c)
	}
	return damaged || reader.err != nil, err
}

// markDamaged verifies a copy, which marks it as damaged in its store. Later runs then no longer count it.
func (r *restorer) markDamaged(ctx context.Context, c recovery.Copy) {
	if err := r.Backends[c.Store].Verify(ctx, c); err != nil {
		r.warnings.Add("verification failed", store.CauseOf(c.Store, err), err, "store", c.Store, "segment", c.Segment.String())
	}
}

// errorRecordingReader remembers the error of a failed read, so that the error is known
// even if the caller of Read discards or replaces it.
type errorRecordingReader struct {
	io.Reader
	err error
}

func (r *errorRecordingReader) Read(b []byte) (n int, err error) {
	n, err = r.Reader.Read(b)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// replaceHold places a hold on the log from segment id onwards, or on the whole log if id
// has no name. It then lifts the hold that this restore placed before, if any.
func (r *restorer) replaceHold(ctx context.Context, snap snapshot.Snapshot, id recovery.SegmentID) error {
	now, err := r.AgentTime(ctx, r.Target)
	if err != nil {
		return err
	}
	duration := DefaultHoldDuration
	if r.For == recovery.Media && snap.StartTime != "" {
		duration = mediaHoldDuration
	}
	hold, err := r.Ledger.AddHold(ctx, ledger.Hold{
		Target: r.Target.Name, Since: now, Until: cmp.Or(r.Until, now.Add(duration)),
		UntilStart: true, TargetTime: snap.Inventories[0].Observed, StartID: snap.StartTime,
		Library: id.Library, Segment: id.Name, Reason: "restored", By: r.Owner(),
	})
	if err != nil {
		return err
	}
	previous := r.holdID
	r.holdID = hold.ID
	if previous == 0 {
		return nil
	}
	return r.liftHold(ctx, previous)
}

// checkRoom returns an error if the wanted segments do not fit on the target. An unknown
// amount of free space does not prevent a recovery.
func (r *restorer) checkRoom(ctx context.Context, snap snapshot.Snapshot, wanted []storedSegment) error {
	sizes := r.plannedSizes(snap, wanted)
	if len(sizes) == 0 {
		return nil
	}
	space, err := r.LogSpace(ctx, r.Target)
	if err != nil {
		r.Log.Warn("the free space is unknown; make sure that the restore does not fill the disk", "target", r.Target.Name, "err", err)
		return nil
	}
	warning, err := snap.CheckRoom(space, sizes)
	if err == nil && r.For == recovery.RangeUnknown { // it may be for a backup, such as that of a note
		queueBytes := snap.QueueFileBytes(r.Disks(ctx, r.Target))
		warning = cmp.Or(snap.RollForwardWarning(space, sizes, queueBytes), warning)
	}
	if warning != "" {
		r.Log.Warn("the disk may fill after this restore; recover at once, then lift the holds of this recovery and run mqhk run --apply",
			"target", r.Target.Name, "reason", warning)
	}
	if err == nil {
		return nil
	}
	advice := "enlarge it or free space in it, and restore again"
	if r.Needed && r.For != recovery.Restart {
		advice += "; a restart alone may need less (--for restart)"
	}
	return fmt.Errorf("nothing is restored on %s: %w; %s", r.Target, err, advice)
}
