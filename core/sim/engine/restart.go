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
	// Undone is the number of those records that belong to unfinished units of work.
	// Recovery processes them a second time.
	Undone uint64
	// Torn means that a crash left incomplete, unacknowledged records at the end of the
	// log.
	Torn bool
	// BackedOut lists the units of work that were open, InDoubt those that are prepared.
	// Use [Engine.Unit] to resolve the latter.
	BackedOut []UnitInfo
	InDoubt   []UnitInfo
	// Rebuilt lists the damaged objects that the start recovered, Damaged the remaining
	// ones.
	Rebuilt []Ref
	Damaged []Ref
	// Unstarted is the last listed segment if it had not been started. The start writes
	// its first record there, because the platform has ended the previous segment.
	Unstarted string
}

// Start starts a queue manager after a shutdown or crash. It replays the log from the
// restart point, recovers the damaged objects it needs ([Options.Essential] objects and
// queues with uncommitted persistent work), backs out open units of work and takes a
// checkpoint. Non-persistent messages are lost.
//
// A *[LogError] or *[FileError] identifies what is missing. Nothing is written until the
// log has been read completely, so the call can be retried.
func Start(ctx context.Context, platform Platform, opts Options) (*Engine, RestartReport, error) {
	e := newEngine(platform, opts, wal.ID{})
	report, tail, err := e.recover(ctx)
	if err == nil {
		err = e.store.endSuspension()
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

// recover rebuilds the in-memory state from the log. It writes nothing.
func (e *Engine) recover(ctx context.Context) (RestartReport, wal.Tail, error) {
	if err := e.store.checkDirs(); err != nil {
		return RestartReport{}, wal.Tail{}, err
	}
	c, err := e.store.loadControl()
	if err != nil {
		return RestartReport{}, wal.Tail{}, err
	}
	report := RestartReport{From: c.restart}
	replayed, tail, err := e.replayLog(ctx, c)
	if err != nil {
		return report, tail, err
	}
	report.End, report.Torn, report.Unstarted, report.Records = tail.LSN, tail.Torn, tail.Unstarted, replayed.records
	e.nextUnitID, e.rotationPending = max(1, replayed.tracker.nextUnitID), tail.Unstarted != ""
	e.values, e.deleted, e.needsCleanup = replayed.values, replayed.deleted, true
	active := replayed.tracker.active()
	for _, logged := range active {
		report.Undone += logged.records
	}
	e.restoreUnits(active)
	err = e.recoverRequiredObjects(ctx, tail.LSN, &report)
	e.releaseUnneededImages()
	return report, tail, err
}

// replayLog reads the log from the restart point to its end and redoes the committed
// changes. The result holds the unfinished units of work.
func (e *Engine) replayLog(ctx context.Context, c control) (*replay, wal.Tail, error) {
	e.id, e.control = c.id, c.positions()
	replayed := newReplay(&e.store, c)
	errInfo := LogError{Purpose: ForRestart, From: c.restart}
	tail, err := e.readLog(ctx, errInfo, wal.ReadOptions{Durable: c.durable}, replayed.process)
	if err == nil && !replayed.loaded {
		err = fmt.Errorf("%w: the checkpoint at %s has no end", ErrFormat, c.begin.LSN)
	}
	if err != nil {
		return nil, tail, err
	}
	for _, o := range replayed.objects {
		e.addObject(o)
	}
	for _, o := range e.orderedObjects() {
		if o.file.hardened > tail.LSN {
			truncated := &wal.DamageError{Segment: tail.Segment, Offset: tail.Offset, LSN: tail.LSN,
				Reason: fmt.Sprintf("the log ends, and the file of %s was hardened up to %s", o.ref, o.file.hardened)}
			return nil, tail, newLogError(ForRestart, Ref{}, c.restart, truncated)
		}
	}
	return replayed, tail, nil
}

// restoreUnits restores the unfinished units of work. A queue that is inconsistent with
// one is marked as damaged.
func (e *Engine) restoreUnits(active []*logUnit) {
	for _, logged := range active {
		u := &Unit{engine: e, id: logged.id, first: logged.first, last: logged.last, xid: logged.xid}
		if logged.prepared {
			u.state = unitPrepared
		}
		e.units[u.id] = u
		for i := range logged.ops {
			change := &logged.ops[i]
			if o := e.byID[change.object]; o != nil && !o.damaged {
				if err := o.restoreUncommitted(u, change); err != nil {
					o.markDamaged()
				}
			}
			u.ops = append(u.ops, op{unit: u.id, object: change.object, get: change.get, message: Message{Sequence: change.message.Sequence}})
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
			fallthrough
		case !essential && !e.hasUncommittedWork(o):
			report.Damaged = append(report.Damaged, o.ref)
			continue
		}
		if _, err := e.recoverFromLog(ctx, o, end); err != nil {
			return fmt.Errorf("%s is damaged and required for startup: %w", o.ref, err)
		}
		report.Rebuilt = append(report.Rebuilt, o.ref)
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

// repairSegmentList reports the start of the current segment if the platform's list lacks
// it.
func (e *Engine) repairSegmentList() error {
	segments := e.platform.Segments()
	current, _ := e.log.Current()
	if last := segments[len(segments)-1]; last.Start == 0 && last.Name == current.Name {
		return e.notifySegmentStarted()
	}
	return nil
}

// finishStart backs out open units of work, images recoverable objects that lack an
// image, and takes a checkpoint.
func (e *Engine) finishStart(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.repairSegmentList(); err != nil {
		return err
	}
	if err := e.backOutAll(ctx); err != nil {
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
		o.media, o.noImage = begin, false
	}
	return e.checkpoint(ctx)
}
