package engine

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/internal/wal"
)

// Checkpoint writes the changed objects to their files and moves the recovery points. If it
// fails, the previous checkpoint stays valid.
func (e *Engine) Checkpoint() error {
	if err := e.updateImages(); err != nil {
		return err
	}
	var active []UnitInfo
	for _, u := range e.Units() {
		if u.First.LSN != 0 {
			active = append(active, u.UnitInfo)
		}
	}
	r := Record{Kind: Checkpoint, Sequence: uint64(len(active)), Body: encodeJSON(active)}
	if err := e.writeForced(&r); err != nil {
		return err
	}

	s := snapshot{Status: e.Status(), Objects: e.Objects()}
	s.Status.RecoveryPoints = RecoveryPoints{Checkpoint: r.Point, Restart: r.Point, Media: r.Point}
	s.Status.Operations = 0
	for _, u := range active {
		s.Status.Restart = s.Status.Restart.older(u.First)
	}
	for _, o := range s.Objects {
		s.Status.Media = s.Status.Media.older(o.Image)
		if o.Damaged {
			o.Saved = r.LSN // so that a restart does not accept an older copy of the file
		} else if o.changed {
			if err := e.saveObject(o, r.LSN); err != nil {
				return err
			}
		}
	}
	if _, err := e.writeFile(e.opts.CheckpointFile, appendBytes(nil, encodeJSON(s))); err != nil {
		return fmt.Errorf("taking a checkpoint: %w", err)
	}
	e.status = s.Status

	for _, ref := range e.deleted {
		if e.objects[ref] == nil {
			_ = e.removeFile(e.opts.ObjectFile(ref)) // a file that is left does no harm
		}
	}
	e.deleted = nil
	e.opts.Platform.Checkpointed(s.Status.RecoveryPoints)
	return nil
}

// Recoverable reports whether media recovery is enabled for an object.
func (e *Engine) Recoverable(o *Object) bool {
	if o.Damaged {
		return o.Image.LSN != 0
	}
	return e.opts.Recoverable == nil || e.opts.Recoverable(e, o)
}

// updateImages forgets the images of objects that are not recoverable, and records the
// missing images of those that are.
func (e *Engine) updateImages() error {
	for _, o := range e.Objects() {
		if !e.Recoverable(o) {
			o.Image = Point{}
		} else if o.Image.LSN == 0 {
			if err := e.RecordImage(o.Ref); err != nil {
				return err
			}
		}
	}
	return nil
}

// RecordImage copies an object to the log. The image is durable after the next force.
func (e *Engine) RecordImage(ref Ref) error {
	o, err := e.undamaged(ref)
	if err != nil {
		return err
	}
	if !e.Recoverable(o) {
		return fmt.Errorf("%s: %w", ref, ErrNotRecoverable)
	}
	return e.write(&Record{Kind: Image, Ref: ref, Body: o.encode(nil, false)})
}

// Damage injects a fault: it destroys an object and its file, as a failing disk would.
func (e *Engine) Damage(ref Ref) error {
	o, err := e.Object(ref)
	if err != nil {
		return err
	}
	// A restart would redo the definition of an object that has no file yet.
	if o.Saved == 0 {
		if err := e.Checkpoint(); err != nil {
			return err
		}
	}
	o.markDamaged()
	_, err = e.writeFile(e.opts.ObjectFile(ref), []byte("damaged"))
	return err
}

func (o *Object) markDamaged() {
	o.Damaged = true
	o.queue = &queue{}
}

// RecoveryError reports that a restart or media recovery failed. Nothing was changed, so
// it can be repeated once the log is restored.
type RecoveryError struct {
	// Object is the object whose media recovery failed, or zero if a restart could not
	// read the log.
	Object Ref
	From   Point // where reading began
	Err    error // usually a *[wal.SegmentError] or [ErrNotRecoverable]
}

func (e *RecoveryError) Error() string {
	if e.Object == (Ref{}) {
		return fmt.Sprintf("restart from log position %d: %v", e.From.LSN, e.Err)
	}
	return fmt.Sprintf("media recovery of %s from log position %d: %v", e.Object, e.From.LSN, e.Err)
}

// Unwrap returns the cause.
func (e *RecoveryError) Unwrap() error { return e.Err }

// replay visits the records from a point to the end of the log. It fails unless the log
// contains the records at from and at required, which it may not if an older copy of a
// segment was restored.
func (e *Engine) replay(from, required Point, visit func(*Record) error) error {
	found := false
	last := from.Position
	for r, err := range Records(e.opts, e.status.LogID, from.Position) {
		if err != nil {
			return err
		}
		if r.LSN == from.LSN && !r.Time.Equal(from.Time) {
			break
		}
		if err := visit(r); err != nil {
			return err
		}
		found = found || r.LSN == required.LSN && r.Time.Equal(required.Time)
		last = r.Position
		e.status.RecoveryBytes += int64(r.End - r.LSN)
	}
	if !found {
		err := fmt.Errorf("%w: the record at position %d is missing", wal.ErrDamaged, required.LSN)
		return &wal.SegmentError{Position: last, Name: e.opts.Platform.SegmentFile(last.Segment), Err: err}
	}
	return nil
}

// Recover recreates an object from its last media image and the later log. Non-persistent
// messages are lost. It returns [ErrNoObject] or a *[RecoveryError].
func (e *Engine) Recover(ref Ref) error {
	o, err := e.Object(ref)
	if err != nil {
		return err
	}
	if err := e.Force(); err != nil {
		return err
	}
	if err := e.recover(o); err != nil {
		return err
	}
	return e.saveObject(o, e.Status().End.LSN)
}

// recover performs media recovery in memory. It replays the log in a second engine that has
// only this object.
func (e *Engine) recover(o *Object) error {
	if !e.Recoverable(o) {
		return &RecoveryError{Object: o.Ref, Err: ErrNotRecoverable}
	}
	scratch := newEngine(e.opts)
	err := e.replay(o.Image, e.status.Last, func(r *Record) error {
		switch {
		case r.Kind == Image && r.Ref == o.Ref:
			scratch.objects[o.Ref] = &Object{Ref: o.Ref}
			return scratch.decode(scratch.objects[o.Ref], &decoder{rest: bytes.Clone(r.Body)})
		case r.Ref == o.Ref || r.Kind == Commit || r.Kind == Backout:
			return scratch.apply(r)
		}
		return nil
	})
	if err == nil {
		err = e.decode(o, &decoder{rest: scratch.objects[o.Ref].encode(nil, false)})
	}
	if err != nil {
		return &RecoveryError{Object: o.Ref, From: o.Image, Err: err}
	}
	o.Damaged = false
	o.changed = true
	return nil
}

// Restart describes what a start did.
type Restart struct {
	From    Point  // where reading began
	Records uint64 // number of records read
	// BackedOut and InDoubt are the units of work that had not ended.
	BackedOut, InDoubt []UnitInfo
	// Recovered lists the damaged objects that the start needed and recreated.
	Recovered []Ref
}

// Start starts a queue manager after a shutdown or a crash. It replays the log, recovers
// the damaged objects that it needs (the queue manager object, and queues with uncommitted
// work), backs out the open units of work and takes a checkpoint. Other damaged objects
// stay damaged. Errors include [ErrCheckpointFile] and *[RecoveryError].
func Start(opts Options) (*Engine, Restart, error) {
	e := newEngine(opts)
	if _, err := e.readSnapshot(opts.CheckpointFile); err != nil {
		return nil, Restart{}, fmt.Errorf("%w: %w", ErrCheckpointFile, err)
	}
	e.status.RecoveryBytes = 0
	report, err := e.redo()
	if err != nil {
		return nil, report, err
	}
	for _, o := range e.Objects() {
		if o.Damaged && (o.Kind == QueueManager || e.inUse(o) && e.Recoverable(o)) {
			if err := e.recover(o); err != nil {
				return nil, report, err
			}
			report.Recovered = append(report.Recovered, o.Ref)
		}
	}
	for _, u := range e.Units() {
		if u.Prepared {
			report.InDoubt = append(report.InDoubt, u.UnitInfo)
		} else {
			report.BackedOut = append(report.BackedOut, u.UnitInfo)
		}
	}

	log, err := wal.OpenLog(opts.Disk, opts.Platform, e.status.LogID, e.status.End.Segment)
	if err != nil {
		return nil, report, &RecoveryError{From: report.From, Err: err}
	}
	e.log = log
	err = errors.Join(e.removeFile(opts.MemoryFile), e.backoutOpenUnits())
	for _, o := range e.objects {
		if o.Damaged && o.Saved > e.status.End.LSN { // a later start could not tell that the file is foreign
			err = errors.Join(err, e.removeFile(opts.ObjectFile(o.Ref)))
		}
	}
	if err == nil {
		err = e.Checkpoint()
	}
	if err != nil {
		e.Crash()
		return nil, report, err
	}
	return e, report, nil
}

// redo loads the object files and replays the log over them.
func (e *Engine) redo() (Restart, error) {
	for _, o := range e.objects {
		if e.loadObject(o) != nil {
			o.markDamaged()
		}
	}
	report := Restart{From: e.status.Restart}
	err := e.replay(e.status.Restart, e.status.Checkpoint, func(r *Record) error {
		report.Records++
		e.status.Last = r.Point
		e.status.End = wal.Position{Segment: r.Segment, LSN: r.End}
		if r.LSN < e.status.Checkpoint.LSN {
			e.track(r) // the files have the change, but the unit of work may still be active
		} else if e.apply(r) != nil {
			e.objects[r.Ref].markDamaged() // the file contradicts the log
		}
		return nil
	})
	if err != nil {
		return report, &RecoveryError{From: report.From, Err: err}
	}
	// A file that is newer than the log was not written from it.
	for _, o := range e.objects {
		if o.Saved > e.status.End.LSN {
			o.markDamaged()
		}
	}
	return report, nil
}
