package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// This file writes records to the log. A log sequence number (LSN) is a position in the
// log. To "force" the log is to sync it to disk, and to "rotate" it is to end the current
// segment and start the next.
//
// With Options.Detail, the log also holds data that only log dumps need, including
// auxiliary records that begin a unit of work and end a backout. With Options.Costs,
// records are padded so that each operation uses a set amount of log space.

// notifySegmentStarted reports the start position of the current segment to the platform.
func (e *Engine) notifySegmentStarted() error {
	segment, _ := e.log.Current()
	if err := e.platform.SegmentStarted(segment, e.log.Counts().Records); err != nil {
		return fmt.Errorf("recording start of segment %s: %w", segment.Name, err)
	}
	return nil
}

// write logs r and returns its position. It splits the put of a long message over several
// records and rotates the log as needed. A failed write has no effect on the queue
// manager's state.
func (e *Engine) write(ctx context.Context, r *record) (LogPoint, error) {
	u := e.units[r.unit]
	if u != nil && e.opts.Detail {
		if err := e.logUnitBegin(ctx, u); err != nil {
			return LogPoint{}, err
		}
	}
	rest := e.splitLongPut(r)
	point, err := e.appendRecord(ctx, u, r)
	for len(rest) > 0 && err == nil {
		n := min(len(rest), e.opts.PartSize)
		part := &record{kind: recPutPart, unit: r.unit, object: r.object, message: Message{Sequence: r.message.Sequence, Body: rest[:n]}}
		_, err = e.appendRecord(ctx, u, part)
		rest = rest[n:]
	}
	if err != nil {
		return LogPoint{}, err
	}
	if u != nil && e.opts.Detail && r.kind == recBackout {
		// A restart does not need the record that ends a backout. Running out of log
		// space for it is therefore ignored; only a failure of the log itself is an
		// error.
		if _, err := e.appendRecord(ctx, u, &record{kind: recBackoutEnd, unit: u.id}); err != nil && e.log.Err() != nil {
			return LogPoint{}, err
		}
	}
	return point, nil
}

// logUnitBegin writes the begin record if the unit of work has no records yet.
func (e *Engine) logUnitBegin(ctx context.Context, u *Unit) error {
	if u.first.LSN != 0 {
		return nil
	}
	_, err := e.appendRecord(ctx, u, &record{kind: recUnitBegin, unit: u.id, xid: u.xid})
	return err
}

// splitLongPut shortens the message body in r to Options.PartSize, if r is the put of a
// longer message, and returns the rest of the body.
func (e *Engine) splitLongPut(r *record) []byte {
	body := r.message.Body
	if r.kind != recPut || e.opts.PartSize <= 0 || len(body) <= e.opts.PartSize {
		return nil
	}
	r.kind, r.totalLength, r.message.Body = recPutLong, len(body), body[:e.opts.PartSize]
	return body[e.opts.PartSize:]
}

// appendRecord appends a single record to the log. u is the record's unit of work, or
// nil.
func (e *Engine) appendRecord(ctx context.Context, u *Unit, r *record) (LogPoint, error) {
	r.time = e.now()
	if err := e.rotateIfDue(ctx); err != nil {
		return LogPoint{}, err
	}
	if e.opts.Detail {
		e.addDetail(u, r)
	}
	r.padded = e.opts.Costs != nil
	e.encodeBuf = r.encode(e.encodeBuf[:0])
	paddedSize := e.opts.Costs.recordSize(r, len(e.encodeBuf))
	lsn, err := e.log.AppendPadded(e.encodeBuf, paddedSize)
	if errors.Is(err, wal.ErrFull) {
		if err := e.rotate(ctx); err != nil {
			return LogPoint{}, err
		}
		lsn, err = e.log.AppendPadded(e.encodeBuf, paddedSize)
	}
	if err != nil {
		return LogPoint{}, fmt.Errorf("writing %d bytes to the log: %w", max(paddedSize, len(e.encodeBuf)), err)
	}
	e.lastLSN = lsn
	point := LogPoint{LSN: lsn, Time: r.time}
	if u != nil {
		u.trackRecord(point)
	}
	return point, nil
}

// addDetail sets the fields of r that only log dumps need (see Options.Detail). For a
// commit or backout, it also adds the size of the unit of work's auxiliary records to
// r.auxBytes. r is padded by that much less, so the total log space stays as in
// Options.Costs.
func (e *Engine) addDetail(u *Unit, r *record) {
	r.detail = true
	if u != nil {
		r.prev = u.last.LSN
		if r.kind == recCommit || r.kind == recBackout {
			r.auxBytes += auxRecordSize // the record that begins the unit of work
		}
	}
	switch r.kind {
	case recBackout:
		r.auxBytes += auxRecordSize // the record that ends the backout
	case recDefine, recImage:
		r.detail = false // these records already include the object's name
	}
	if o := e.objectsByID[r.object]; o != nil && r.detail {
		r.ref = o.ref
	}
}

// now returns the platform's time as the log stores it (UTC, no monotonic reading), so
// that values compare equal after a restart.
func (e *Engine) now() time.Time { return e.platform.Now().Round(0).UTC() }

// rotateIfDue rotates if the platform has ended the current segment (rotationPending) or
// the segment has reached Options.Threshold. The threshold is a soft limit: if the
// platform has no next segment, writing continues in the current one.
func (e *Engine) rotateIfDue(ctx context.Context) error {
	if e.rotationPending {
		return e.rotate(ctx)
	}
	if _, used := e.log.Current(); e.opts.Threshold == 0 || used < e.opts.Threshold {
		return nil
	}
	if err := e.rotate(ctx); !errors.Is(err, ErrNoNextSegment) {
		return err
	}
	return nil
}

func (e *Engine) rotate(ctx context.Context) error {
	next, err := e.platform.NextSegment(ctx)
	if err != nil {
		return fmt.Errorf("allocating next log segment: %w", err)
	}
	if err := e.log.Rotate(ctx, next); err != nil {
		return fmt.Errorf("starting segment %s: %w", next.Name, err)
	}
	e.rotationPending = false
	return e.notifySegmentStarted()
}

// Rotate ends the current segment and starts the next. The error wraps [ErrNoNextSegment]
// if the platform cannot provide a next segment.
func (e *Engine) Rotate(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return err
	}
	return e.rotate(ctx)
}

// updateDurably calls update and then waits, without holding the lock, until the record
// is durable.
func (e *Engine) updateDurably(ctx context.Context, makeRecord func() (*record, error), apply func(LogPoint)) error {
	lsn, err := e.update(ctx, makeRecord, apply)
	if err != nil || lsn == 0 {
		return err
	}
	return e.force(ctx, lsn)
}

// update makes one logged change while holding the lock: it logs the record that
// makeRecord returns and then calls apply to change the in-memory state. After an error
// nothing has changed. It returns the LSN to force, or zero if makeRecord returned nil.
func (e *Engine) update(ctx context.Context, makeRecord func() (*record, error), apply func(LogPoint)) (wal.LSN, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return 0, err
	}
	r, err := makeRecord()
	if err != nil {
		return 0, err
	}
	var point LogPoint
	var last wal.LSN
	if r != nil {
		if point, err = e.write(ctx, r); err != nil {
			return 0, err
		}
		last = e.lastLSN
	}
	apply(point)
	return last, nil
}

// Force waits until the record at lsn and all earlier records are durable. An lsn of zero
// means the latest record. Use Force after [Unit.CommitAsync]. The error wraps
// [ErrStopped] if the log has failed or is closed.
func (e *Engine) Force(ctx context.Context, lsn wal.LSN) error {
	if lsn == 0 {
		e.mu.Lock()
		lsn = e.lastLSN
		e.mu.Unlock()
	}
	return e.force(ctx, lsn)
}

// force waits until a record is durable. It does not need the lock, so concurrent callers
// share a sync.
func (e *Engine) force(ctx context.Context, lsn wal.LSN) error {
	err := e.log.Force(ctx, lsn)
	if errors.Is(err, wal.ErrFailed) || errors.Is(err, wal.ErrClosed) {
		return fmt.Errorf("%w: %w", ErrStopped, err)
	}
	return err
}

// LogNote logs an informational record, such as the start of the queue manager. Only log
// dumps use the record. LogNote does not wait for it to be durable.
func (e *Engine) LogNote(ctx context.Context, kind string, text []byte) error {
	_, err := e.update(ctx, func() (*record, error) {
		return &record{kind: recNote, key: kind, value: text}, nil
	}, func(LogPoint) {})
	return err
}
