package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/wal"
)

// RestartReport describes the recovery performed by [Start].
type RestartReport struct {
	From    LogPoint // where reading started
	End     wal.LSN  // end of the log before the start
	Records uint64   // number of records read
	// UnfinishedRecords is the number of records read that belong to unfinished units of
	// work. In IBM MQ, recovery processes such records a second time.
	UnfinishedRecords uint64
	// Torn means that a crash left partly written records at the end of the log. They
	// were never reported as durable.
	Torn bool
	// BackedOut lists the units of work that were open and that the start backed out.
	// InDoubt lists the prepared units of work; use [Engine.Unit] to commit or back them
	// out.
	BackedOut []UnitInfo
	InDoubt   []UnitInfo
	// Recovered lists the damaged objects that the start repaired by media recovery.
	// Damaged lists the objects that are still damaged.
	Recovered []Ref
	Damaged   []Ref
	// UnstartedSegment names the last segment in the platform's list if the engine had
	// not begun to use it, and is empty otherwise. A platform adds such a segment to
	// rotate the log while the queue manager is stopped. Start writes its first record
	// there.
	UnstartedSegment string
}

// Start starts a queue manager after a shutdown or crash. It replays the log from the
// restart point, recovers the damaged objects it needs ([Options.Essential] objects and
// queues with uncommitted persistent work), backs out open units of work and takes a
// checkpoint. Non-persistent messages are lost, and so is any state saved by
// [Engine.Suspend].
//
// A *[LogError] or *[FileError] identifies what is missing. Nothing is written until the
// log has been read completely, so the call can be retried.
func Start(ctx context.Context, platform Platform, opts Options) (*Engine, RestartReport, error) {
	e := newEngine(platform, opts, wal.ID{})
	report, tail, err := e.recoverState(ctx)
	if err == nil {
		err = e.store.removeSuspension()
	}
	if err != nil {
		return nil, report, fmt.Errorf("starting the queue manager: %w", err)
	}
	e.log, err = wal.Resume(opts.Disk, tail, wal.Options{NoSync: opts.NoSync})
	if err != nil {
		return nil, report, fmt.Errorf("starting the queue manager: %w", err)
	}
	if err := e.finishStart(ctx); err != nil {
		return nil, report, errors.Join(fmt.Errorf("starting the queue manager: %w", err), e.log.Abandon())
	}
	return e, report, nil
}

// recoverState reconstructs the in-memory state from the object files and the log. It
// writes nothing. The returned tail describes the end of the log, where writing
// continues.
func (e *Engine) recoverState(ctx context.Context) (RestartReport, wal.Tail, error) {
	if err := e.store.checkDirs(); err != nil {
		return RestartReport{}, wal.Tail{}, err
	}
	controlFile, err := e.store.loadControl()
	if err != nil {
		return RestartReport{}, wal.Tail{}, err
	}
	report := RestartReport{From: controlFile.restart}
	replayed, tail, err := e.replayLog(ctx, controlFile)
	if err != nil {
		return report, tail, err
	}
	report.End, report.Torn, report.UnstartedSegment = tail.LSN, tail.Torn, tail.Unstarted
	report.Records = replayed.recordCount
	e.nextUnitID = max(1, replayed.tracker.nextUnitID)
	e.rotationPending = tail.Unstarted != ""
	e.values, e.deleted = replayed.values, replayed.deleted
	e.needsCleanup = true // a crash may have left temporary files
	active := replayed.tracker.active()
	for _, logged := range active {
		report.UnfinishedRecords += logged.records
	}
	e.restoreUnits(active)
	err = e.recoverRequiredObjects(ctx, tail.LSN, &report)
	e.releaseUnneededImages()
	return report, tail, err
}

// replayLog reads the log from the restart point to its end and redoes the committed
// changes. The result holds the unfinished units of work.
func (e *Engine) replayLog(ctx context.Context, controlFile control) (*replay, wal.Tail, error) {
	e.logID, e.control = controlFile.id, controlFile.positionsOnly()
	replayed := newReplay(&e.store, controlFile)
	errInfo := LogError{Purpose: ForRestart, From: controlFile.restart}
	tail, err := e.readLog(ctx, errInfo, wal.ReadOptions{Durable: controlFile.durable}, replayed.process)
	if err == nil && !replayed.objectsLoaded {
		err = fmt.Errorf("%w: the checkpoint at %s has no end", ErrFormat, controlFile.begin.LSN)
	}
	if err != nil {
		return nil, tail, err
	}
	for _, o := range replayed.objects {
		e.addObject(o)
	}
	for _, o := range e.orderedObjects() {
		// An object file holds the changes up to the log position file.hardened. If that
		// lies beyond the end of the log, log records were lost.
		if o.file.hardened > tail.LSN {
			truncated := &wal.DamageError{Segment: tail.Segment, Offset: tail.Offset, LSN: tail.LSN,
				Reason: fmt.Sprintf("the log ends, and the file of %s was hardened up to %s", o.ref, o.file.hardened)}
			return nil, tail, newLogError(ForRestart, Ref{}, controlFile.restart, truncated)
		}
	}
	return replayed, tail, nil
}

// restoreUnits restores the unfinished units of work. A queue whose messages contradict
// the changes of a unit of work is marked as damaged.
func (e *Engine) restoreUnits(active []*trackedUnit) {
	for _, logged := range active {
		u := &Unit{engine: e, id: logged.id, first: logged.first, last: logged.last, xid: logged.xid}
		if logged.prepared {
			u.state = unitPrepared
		}
		e.units[u.id] = u
		for i := range logged.ops {
			change := &logged.ops[i]
			if o := e.objectsByID[change.object]; o != nil && !o.damaged {
				if err := o.restoreUncommitted(u, change); err != nil {
					o.markDamaged()
				}
			}
			u.ops = append(u.ops, op{unit: u.id, object: change.object, isGet: change.isGet, message: Message{Sequence: change.message.Sequence}})
		}
	}
}

// recoverRequiredObjects recovers the damaged objects that the start needs and completes
// the report.
func (e *Engine) recoverRequiredObjects(ctx context.Context, end wal.LSN, report *RestartReport) error {
	for _, o := range e.orderedObjects() {
		if !o.damaged {
			continue
		}
		essential := e.opts.Essential != nil && e.opts.Essential(o.ref)
		unrecoverable := !e.isRecoverable(o)
		switch {
		case essential && unrecoverable:
			return fmt.Errorf("%s is damaged and required for startup: %w", o.ref, ErrNotRecoverable)
		case unrecoverable:
			e.discardUncommittedWork(o)
			report.Damaged = append(report.Damaged, o.ref)
			continue
		case !essential && !e.hasUncommittedWork(o): // the start does not need it
			report.Damaged = append(report.Damaged, o.ref)
			continue
		}
		if _, err := e.recoverFromLog(ctx, o, end); err != nil {
			return fmt.Errorf("%s is damaged and required for startup: %w", o.ref, err)
		}
		report.Recovered = append(report.Recovered, o.ref)
	}
	for _, u := range e.orderedUnits() {
		if u.state == unitPrepared {
			report.InDoubt = append(report.InDoubt, u.info())
		} else {
			report.BackedOut = append(report.BackedOut, u.info())
		}
	}
	return nil
}

// repairSegmentList reports the start position of the current segment again if the
// platform's segment list lacks it, as it can after a crash.
func (e *Engine) repairSegmentList() error {
	segments := e.platform.Segments()
	current, _ := e.log.Current()
	if last := segments[len(segments)-1]; last.Start == 0 && last.Name == current.Name { // 0 means unknown
		return e.notifySegmentStarted()
	}
	return nil
}

// finishStart backs out open units of work, records a media image of each object that has
// media recovery enabled but no image, and takes a checkpoint.
func (e *Engine) finishStart(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.repairSegmentList(); err != nil {
		return err
	}
	if err := e.backoutOpenUnits(ctx); err != nil {
		return err
	}
	for _, o := range e.orderedObjects() {
		if !o.noImage || o.damaged || !e.recoveryEnabled(o) {
			continue
		}
		begin, err := e.writeImage(ctx, o.ref)
		if err != nil {
			return err
		}
		o.mediaPoint, o.noImage = begin, false
	}
	return e.checkpoint(ctx)
}
