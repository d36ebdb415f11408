package engine

import (
	"bytes"
	"container/list"
	"fmt"
	"iter"
	"time"
)

// Message is a message on a queue.
type Message struct {
	// Sequence is assigned by the put. Messages are delivered in this order, also after a
	// backout.
	Sequence uint64
	// Persistent messages are logged. Others do not survive a restart.
	Persistent bool
	// PutTime is the time of the put, in UTC.
	PutTime time.Time
	// Body is copied by a put. Do not modify the body that a get or browse returns.
	Body []byte
}

// message is a Message on a queue.
type message struct {
	Message
	putBy, gotBy uint64 // the units of work that have not committed the put or get, or 0
	element      *list.Element
}

// queue is the content of an object. Damage replaces it, so that the units of work that
// still refer to it change nothing.
type queue struct {
	messages list.List // of *message, by sequence number
	changed  bool      // the object's file is out of date
}

func (q *queue) all() iter.Seq[*message] {
	return func(yield func(*message) bool) {
		for element := q.messages.Front(); element != nil; element = element.Next() {
			if m, _ := element.Value.(*message); !yield(m) {
				return
			}
		}
	}
}

func (q *queue) find(sequence uint64) *message {
	for m := range q.all() {
		if m.Sequence == sequence {
			return m
		}
	}
	return nil
}

// put adds a message. u is nil outside a unit of work.
func (q *queue) put(content Message, u *Unit) *message {
	m := &message{Message: content}
	m.element = q.messages.PushBack(m)
	if u != nil {
		m.putBy = u.ID
		u.changes = append(u.changes, change{q, m})
	}
	return m
}

// get removes a message, or reserves it until u ends.
func (q *queue) get(m *message, u *Unit) {
	if u == nil {
		q.messages.Remove(m.element)
		return
	}
	m.gotBy = u.ID
	u.changes = append(u.changes, change{q, m})
}

// Counts are the numbers of messages on a queue.
type Counts struct {
	// Depth counts the messages whose put is committed, and NonPersistent those of them
	// that a restart would lose.
	Depth, NonPersistent int
	// Current is MQ's CURDEPTH, which includes uncommitted puts and excludes uncommitted
	// gets.
	Current int
	// Uncommitted counts the uncommitted puts and gets.
	Uncommitted int
	// Bytes is the size of the persistent bodies, and so roughly that of a media image.
	Bytes int64
}

// Len returns the number of messages, committed or not, in constant time.
func (q *queue) Len() int { return q.messages.Len() }

// Count counts the messages. It reads the whole queue.
func (q *queue) Count() Counts {
	var c Counts
	for m := range q.all() {
		if m.Persistent {
			c.Bytes += int64(len(m.Body))
		}
		if m.putBy != 0 {
			c.Uncommitted++
		} else {
			c.Depth++
			if !m.Persistent {
				c.NonPersistent++
			}
		}
		if m.gotBy != 0 {
			c.Uncommitted++
		} else {
			c.Current++
		}
	}
	return c
}

// Browse returns the messages that a get outside a unit of work could return, in order.
func (e *Engine) Browse(queue string) ([]Message, error) {
	return e.messages(queue, func(m *message) bool { return m.putBy == 0 && m.gotBy == 0 })
}

// Committed returns the persistent messages whose put is committed and whose get is not,
// in order. No failure may lose them.
func (e *Engine) Committed(queue string) ([]Message, error) {
	return e.messages(queue, func(m *message) bool { return m.putBy == 0 && m.Persistent })
}

func (e *Engine) messages(queue string, selected func(*message) bool) ([]Message, error) {
	o, err := e.undamaged(Ref{Queue, queue})
	if err != nil {
		return nil, err
	}
	var found []Message
	for m := range o.all() {
		if selected(m) {
			found = append(found, m.Message)
		}
	}
	return found, nil
}

// Put puts a message in a unit of work, or outside one if u is nil.
func (e *Engine) Put(u *Unit, queue string, m Message) error {
	o, err := e.admit(Put, u, queue, &m)
	if err != nil {
		return err
	}
	m.Sequence = e.status.LastSequence + 1
	if m.Persistent {
		return e.writeChange(u, &Record{Kind: Put, Ref: o.Ref, Sequence: m.Sequence, Body: m.Body})
	}
	m.PutTime = e.opts.Platform.Now().UTC()
	m.Body = bytes.Clone(m.Body)
	e.status.LastSequence++
	o.put(m, u)
	u.use(queue)
	return nil
}

// Get removes the first available message in a unit of work, or outside one if u is nil.
func (e *Engine) Get(u *Unit, queue string) (Message, error) {
	o, err := e.admit(Get, u, queue, nil)
	if err != nil {
		return Message{}, err
	}
	for m := range o.all() {
		if m.gotBy != 0 || m.putBy != 0 && (u == nil || m.putBy != u.ID) {
			continue
		}
		if m.Persistent {
			return m.Message, e.writeChange(u, &Record{Kind: Get, Ref: o.Ref, Sequence: m.Sequence})
		}
		o.get(m, u)
		u.use(queue)
		return m.Message, nil
	}
	return Message{}, ErrNoMessage
}

// admit returns the queue for a put or get, if the call is allowed.
func (e *Engine) admit(kind RecordKind, u *Unit, queue string, m *Message) (*Object, error) {
	if e.log == nil {
		return nil, ErrStopped
	}
	o, err := e.undamaged(Ref{Queue, queue})
	if err == nil {
		err = e.opts.Platform.Admit(kind, o, m)
	}
	// The platform may just have backed the unit out.
	if err == nil && u != nil && (e.units[u.ID] != u || u.Prepared) {
		err = fmt.Errorf("unit of work %d: %w", u.ID, ErrUnitEnded)
	}
	return o, err
}

// writeChange logs a persistent put or get.
func (e *Engine) writeChange(u *Unit, r *Record) error {
	if u == nil {
		return e.writeForced(r)
	}
	if err := u.logBegin(); err != nil {
		return err
	}
	r.Unit = u.ID
	return e.write(r)
}
