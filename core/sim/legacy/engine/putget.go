package engine

import (
	"bytes"
	"context"
	"fmt"

	"github.com/mqhk/mqhk/core/wal"
)

// Put puts a message outside a unit of work and returns its sequence number. A persistent
// message is durable when Put returns. m.Sequence and m.PutTime are ignored.
func (e *Engine) Put(ctx context.Context, queue string, m Message) (uint64, error) {
	sequence, lsn, err := e.put(ctx, nil, queue, m)
	if err == nil && lsn != 0 {
		err = e.force(ctx, lsn)
	}
	return sequence, err
}

// Get removes and returns the first available message, outside a unit of work.
func (e *Engine) Get(ctx context.Context, queue string) (Message, error) {
	m, lsn, err := e.get(ctx, nil, queue)
	if err == nil && lsn != 0 {
		err = e.force(ctx, lsn)
	}
	return m, err
}

// Put puts a message on a queue. Other units of work see the message after the commit.
func (u *Unit) Put(ctx context.Context, queue string, m Message) (uint64, error) {
	sequence, _, err := u.engine.put(ctx, u, queue, m)
	return sequence, err
}

// Get returns the first available message, which may be one that u put. The message stays
// on the queue, hidden from other gets, until u is committed or backed out.
func (u *Unit) Get(ctx context.Context, queue string) (Message, error) {
	m, _, err := u.engine.get(ctx, u, queue)
	return m, err
}

// Browse calls yield for each available message in delivery order until yield returns
// false. yield runs with the engine locked and must not call the engine.
func (e *Engine) Browse(queue string, yield func(Message) bool) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return err
	}
	o, err := e.lookupQueue(queue)
	if err != nil {
		return fmt.Errorf("browsing: %w", err)
	}
	if e.rules(o).NoGet {
		return fmt.Errorf("browsing %s: %w", o.ref, ErrGetInhibited)
	}
	for m := range o.all {
		if m.availableTo(nil) && !yield(m.Message) {
			break
		}
	}
	return nil
}

// Committed returns the messages that a restart must leave on a queue, in delivery order:
// the persistent ones whose put is committed and whose get, if any, is not.
func (e *Engine) Committed(queue string) ([]Message, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return nil, err
	}
	o, err := e.lookupQueue(queue)
	if err != nil {
		return nil, err
	}
	var committed []Message
	for m := range o.all {
		if m.Persistent && !m.removed && m.putBy == nil {
			committed = append(committed, m.Message)
		}
	}
	return committed, nil
}

// lookupQueue returns the local queue with this name, or an error if it is missing or
// damaged.
func (e *Engine) lookupQueue(name string) (*object, error) {
	return e.lookupUndamaged(Ref{Queue, name})
}

// put implements Put; u is nil outside a unit of work. It returns the message's sequence
// number and the position of its log record, or 0 if nothing was logged. It does not wait
// for the record to be durable.
func (e *Engine) put(ctx context.Context, u *Unit, queue string, m Message) (uint64, wal.LSN, error) {
	var o *object
	m.Body = bytes.Clone(m.Body)
	lsn, err := e.update(ctx, func() (_ *record, err error) {
		if o, err = e.lookupQueueFor(u, queue); err != nil {
			return nil, fmt.Errorf("putting: %w", err)
		}
		if err := e.checkPut(u, o, &m); err != nil {
			return nil, fmt.Errorf("putting on %s: %w", o.ref, err)
		}
		m.Sequence, m.PutTime, m.PersistenceAsQueue = o.nextSequence, e.now(), false
		if !m.Persistent {
			return nil, nil // non-persistent messages are not logged
		}
		return &record{kind: recPut, unit: u.idOrZero(), object: o.id, message: m}, nil
	}, func(LogPoint) { // once the record is logged, change the in-memory state
		o.add(&message{Message: m, putBy: u})
		o.dirty = o.dirty || m.Persistent
		u.addOp(op{object: o.id, nonPersistent: !m.Persistent, message: Message{Sequence: m.Sequence}})
	})
	return m.Sequence, lsn, err
}

// get implements Get; u is nil outside a unit of work. It returns the message and the
// position of the log record, or 0 if nothing was logged. It does not wait for the record
// to be durable.
func (e *Engine) get(ctx context.Context, u *Unit, queue string) (Message, wal.LSN, error) {
	var o *object
	var m *message
	var got Message
	lsn, err := e.update(ctx, func() (_ *record, err error) {
		if o, err = e.lookupQueueFor(u, queue); err != nil {
			return nil, fmt.Errorf("getting: %w", err)
		}
		if err := e.checkGet(u, o); err != nil {
			return nil, fmt.Errorf("getting from %s: %w", o.ref, err)
		}
		if m = o.head(u); m == nil {
			return nil, fmt.Errorf("getting from %s: %w", o.ref, ErrNoMessage)
		}
		got = m.Message
		if !m.Persistent {
			return nil, nil // non-persistent messages are not logged
		}
		return &record{kind: recGet, unit: u.idOrZero(), object: o.id, message: Message{Sequence: m.Sequence, Priority: m.Priority}}, nil
	}, func(LogPoint) { // once the record is logged, change the in-memory state
		o.dirty = o.dirty || m.Persistent
		if u == nil {
			o.remove(m)
			return
		}
		o.hide(m, u)
		u.addOp(op{object: o.id, isGet: true, nonPersistent: !m.Persistent, message: Message{Sequence: m.Sequence}})
	})
	return got, lsn, err
}

// lookupQueueFor is like lookupQueue, but first checks that u, if not nil, is open.
func (e *Engine) lookupQueueFor(u *Unit, queue string) (*object, error) {
	if u != nil {
		if err := u.checkState(unitOpen); err != nil {
			return nil, err
		}
	}
	return e.lookupQueue(queue)
}

func (u *Unit) idOrZero() uint64 {
	if u == nil {
		return 0
	}
	return u.id
}

// addOp adds a put or get to the changes of u. It does nothing if u is nil.
func (u *Unit) addOp(change op) {
	if u == nil {
		return
	}
	change.unit = u.id
	u.ops = append(u.ops, change)
}

// Rules are the limits and defaults that a queue, or the queue manager object
// ([Options.Manager]), applies to puts and gets. They do not apply to recovery from the
// log or to backout.
type Rules struct {
	// NoPut and NoGet inhibit puts and gets.
	NoPut, NoGet bool
	// MaxDepth limits a queue's current depth, and MaxLength the body length in bytes.
	// MaxChanges limits the puts and gets in one unit of work and applies only to the
	// queue manager object. Negative values mean no limit.
	MaxDepth, MaxLength, MaxChanges int
	// Priority and Persistent are the queue's defaults.
	Priority   int
	Persistent bool
	// FIFO delivers messages in arrival order by assigning the queue's priority to every
	// put.
	FIFO bool
}

var noLimits = Rules{MaxDepth: -1, MaxLength: -1, MaxChanges: -1}

// rules returns the rules of o. They are cached until o is altered.
func (e *Engine) rules(o *object) *Rules {
	switch {
	case e.opts.Rules == nil || o == nil || o.damaged:
		return &noLimits
	case o.rules == nil:
		r := e.opts.Rules(o.ref, o.attrs)
		o.rules = &r
	}
	return o.rules
}

// checkPut applies the queue's defaults to m and checks that the put is allowed.
func (e *Engine) checkPut(u *Unit, o *object, m *Message) error {
	queue, manager := e.rules(o), e.rules(e.objects[e.opts.Manager])
	if m.Priority < PriorityAsQueue || m.Priority > MaxPriority {
		return fmt.Errorf("%w: %d", ErrInvalidPriority, m.Priority)
	}
	if m.PersistenceAsQueue {
		m.Persistent = queue.Persistent
	}
	if m.Priority == PriorityAsQueue || queue.FIFO {
		m.Priority = queue.Priority
	}
	length := len(m.Body)
	switch {
	case queue.NoPut:
		return ErrPutInhibited
	case queue.MaxLength >= 0 && length > queue.MaxLength:
		return fmt.Errorf("%w: %d bytes, limit %d", ErrTooLong, length, queue.MaxLength)
	case manager.MaxLength >= 0 && length > manager.MaxLength:
		return fmt.Errorf("%w: %d bytes, limit %d", ErrTooLongForManager, length, manager.MaxLength)
	case queue.MaxDepth >= 0 && o.currentDepth >= queue.MaxDepth:
		return fmt.Errorf("%w: it holds %d messages", ErrQueueFull, o.currentDepth)
	}
	return manager.checkMaxChanges(u)
}

func (e *Engine) checkGet(u *Unit, o *object) error {
	if e.rules(o).NoGet {
		return ErrGetInhibited
	}
	return e.rules(e.objects[e.opts.Manager]).checkMaxChanges(u)
}

func (r *Rules) checkMaxChanges(u *Unit) error {
	if u != nil && r.MaxChanges >= 0 && len(u.ops) >= r.MaxChanges {
		return fmt.Errorf("unit of work %d: %w: %d", u.id, ErrTooManyUncommitted, r.MaxChanges)
	}
	return nil
}

// IsPersistent reports whether m would be persistent if it were put on the named queue.
// If m.PersistenceAsQueue is set, the queue's default decides.
func (e *Engine) IsPersistent(queue string, m Message) bool {
	if !m.PersistenceAsQueue {
		return m.Persistent
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.rules(e.objects[Ref{Queue, queue}]).Persistent
}
