package engine

import (
	"context"
	"fmt"

	"github.com/mqhk/mqhk/core/wal"
)

// Damage simulates a disk fault in an MQ object, such as a queue: it overwrites the
// object's file and discards its in-memory content. Units of work that have changed the
// object continue, and their commits are logged.
func (e *Engine) Damage(ctx context.Context, ref Ref) error {
	var o *object
	err := e.updateDurably(ctx, func() (_ *record, err error) {
		if o, err = e.lookupUndamaged(ref); err != nil {
			return nil, fmt.Errorf("damaging: %w", err)
		}
		return &record{kind: recDamage, object: o.id}, nil
	}, func(LogPoint) { o.markDamaged() }) // runs once the record has been written
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if !o.damaged || e.objectsByID[o.id] != o {
		return nil // the object was recovered or deleted concurrently
	}
	// This write need not survive a crash: the damage is already in the log, and later
	// checkpoints record that the object has no file.
	if err := e.store.writeFile(e.store.objectFileName(ref), []byte("damaged\n")); err != nil {
		return fmt.Errorf("damaging the file of %s: %w", ref, err)
	}
	return e.store.syncDirs()
}

// RecoverObject performs media recovery of a damaged object: it restores the object from
// its last media image (a copy of the object in the log) and the later log records.
// Uncommitted changes are restored; non-persistent messages are not. It returns false if
// the object is not damaged. If part of the log is missing, it returns a *[LogError] and
// the object stays damaged.
func (e *Engine) RecoverObject(ctx context.Context, ref Ref) (bool, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return false, err
	}
	o, err := e.lookup(ref)
	if err != nil || !o.damaged {
		return false, err
	}
	if !e.isRecoverable(o) {
		return false, fmt.Errorf("media recovery of %s: %w", ref, ErrNotRecoverable)
	}
	// Flush the log to disk, so that the recovery can read every record written so far.
	if err := e.force(ctx, e.lastLSN); err != nil {
		return false, err
	}
	end := e.log.Durable()
	recovered, err := e.recoverFromLog(ctx, o, end)
	if err != nil {
		return false, err
	}
	if err = e.store.harden(recovered, end); err == nil {
		err = e.store.syncDirs()
	}
	if err != nil {
		// The recovered object has no file, so a restart would find it damaged. Put the
		// damaged object back to keep memory consistent with that.
		e.addObject(o)
		return false, fmt.Errorf("writing recovered object: %w", err)
	}
	return true, nil
}

// recoverFromLog reconstructs a damaged object by reading the log up to end, and replaces
// the object in memory. It writes nothing, and changes nothing on failure.
func (e *Engine) recoverFromLog(ctx context.Context, damaged *object, end wal.LSN) (*object, error) {
	replay := &mediaReplay{objectID: damaged.id, mediaPoint: damaged.mediaPoint}
	replay.tracker = unitTracker{
		units: map[uint64]*trackedUnit{}, tracksObject: func(id uint64) bool { return id == replay.objectID },
		redo: func(at wal.LSN, change *op) error {
			if change.object != replay.objectID {
				return nil
			}
			return replay.object.redo(at, change)
		},
	}
	errInfo := LogError{Purpose: ForMediaRecovery, Object: damaged.ref, From: damaged.mediaPoint}
	if _, err := e.readLog(ctx, errInfo, wal.ReadOptions{Until: end}, replay.process); err != nil {
		return nil, err
	}
	if !replay.imageComplete {
		return nil, fmt.Errorf("%w: the image of %s at %s has no end", ErrFormat, damaged.ref, damaged.mediaPoint.LSN)
	}
	recovered := replay.object
	recovered.nextSequence = max(recovered.nextSequence, damaged.nextSequence)
	// Restore the uncommitted changes of the units of work that are still active. Each op
	// is one put or get.
	for _, logged := range replay.tracker.active() {
		for i := range logged.ops {
			u := e.units[logged.id]
			if u == nil {
				return nil, fmt.Errorf("%w: log shows unit of work %d as active on %s, but it has ended", ErrFormat, logged.id, recovered.ref)
			}
			if err := recovered.restoreUncommitted(u, &logged.ops[i]); err != nil {
				return nil, err
			}
		}
	}
	e.addObject(recovered)
	return recovered, nil
}

// mediaReplay is the state of a media recovery while it reads the log. It reads in two
// phases. First it restores the object from its last image or, if there is none, from the
// record that defined the object. Then it applies all later changes.
type mediaReplay struct {
	objectID      uint64      // ID of the object being recovered
	mediaPoint    LogPoint    // position of its image or definition
	object        *object     // nil before the first record
	imageComplete bool        // the first phase is over
	pendingPut    *op         // split message whose remaining parts have not been read
	tracker       unitTracker // holds each unit of work's changes until its commit is read
}

// process handles the next log record, which is at the log position (LSN) at.
func (m *mediaReplay) process(at wal.LSN, payload []byte) error {
	r, err := decodeRecord(payload)
	if err != nil {
		return err
	}
	point := LogPoint{LSN: at, Time: r.time}
	switch {
	case m.object == nil:
		return m.processFirstRecord(point, &r)
	case !m.imageComplete:
		return m.processImageRecord(&r)
	case r.kind.isUnitRecord():
		return m.tracker.process(point, &r)
	case r.object == m.objectID && r.kind == recAlter:
		m.object.alter(r.attrs)
	case r.object == m.objectID && r.kind == recClear:
		m.object.clear()
	}
	return nil
}

// processFirstRecord processes the record at the media recovery point, which is the start
// of the object's image or its definition.
func (m *mediaReplay) processFirstRecord(at LogPoint, r *record) error {
	switch {
	case r.kind == recDefine && uint64(at.LSN) == m.objectID: // an object's ID is the position of its definition
		m.imageComplete = true
	case r.kind == recImage && r.object == m.objectID: // the content follows in later records
	default:
		return fmt.Errorf("%w: expected the object's image or definition", ErrFormat)
	}
	m.object = newObject(m.objectID, r.ref, r.attrs, m.mediaPoint)
	m.object.nextSequence = max(1, r.next)
	return nil
}

// processImageRecord processes one record of the image after the first. The records of an
// image are contiguous in the log, so any other record is an error.
func (m *mediaReplay) processImageRecord(r *record) error {
	switch {
	case r.kind == recImageEnd && r.begin == m.mediaPoint.LSN && m.pendingPut == nil:
		m.imageComplete = true
		return nil
	case r.kind != recImagePart || r.object != m.objectID:
		return fmt.Errorf("%w: the image is interrupted", ErrFormat)
	}
	for i := range r.ops {
		change, err := m.reassemble(&r.ops[i])
		if err != nil {
			return err
		}
		if change == nil {
			continue
		}
		change.object = m.objectID
		// Unit of work 0 marks a committed message.
		if change.unit == 0 {
			if err := m.object.redo(m.mediaPoint.LSN, change); err != nil {
				return err
			}
			continue
		}
		u := m.tracker.trackUnit(change.unit, m.mediaPoint)
		u.ops = append(u.ops, *change)
	}
	return nil
}

// reassemble joins the parts of a long message that is split over several ops (see
// record.go). It returns nil until the message is complete, and returns any other op
// unchanged.
func (m *mediaReplay) reassemble(change *op) (*op, error) {
	switch {
	case change.continuation != (m.pendingPut != nil): // a later part without a first part, or the reverse
		return nil, fmt.Errorf("%w: incomplete message in image", ErrFormat)
	case change.continuation: // a later part
		m.pendingPut.message.Body = append(m.pendingPut.message.Body, change.message.Body...)
	case change.totalLength > 0: // the first part
		m.pendingPut = change
	default: // not split
		return change, nil
	}
	put := m.pendingPut
	switch have := len(put.message.Body); {
	case have > put.totalLength:
		return nil, fmt.Errorf("%w: a message of the image is too long", ErrFormat)
	case have < put.totalLength:
		return nil, nil
	}
	m.pendingPut, put.totalLength = nil, 0
	return put, nil
}
