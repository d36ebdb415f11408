package engine

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"time"
)

// queue holds the messages of a local queue, including uncommitted ones. It has one list
// per priority, so that a backlog at one priority does not slow down the others.
type queue struct {
	byPriority   [MaxPriority + 1]priorityList
	nextSequence uint64 // sequence of the next put, starting at 1
	depth        int    // number of messages whose put is committed
	// nonPersistent is the part of depth that is non-persistent.
	nonPersistent int
	// currentDepth includes uncommitted puts and excludes uncommitted gets.
	currentDepth int
	// uncommitted is the number of uncommitted puts and gets.
	uncommitted int
	// removedFromFile lists the sequences of removed messages that are still in the file.
	removedFromFile []uint64
}

// add inserts m and takes ownership of it.
func (q *queue) add(m *message) {
	q.byPriority[m.Priority].insert(m)
	q.nextSequence = max(q.nextSequence, m.Sequence+1)
	q.countAdded(m)
}

func (q *queue) countAdded(m *message) {
	q.currentDepth++
	if m.putBy == nil {
		q.adjustDepth(m, 1)
	} else {
		q.uncommitted++
	}
}

func (q *queue) adjustDepth(m *message, delta int) {
	q.depth += delta
	if !m.Persistent {
		q.nonPersistent += delta
	}
}

// merge inserts messages whose sequences were assigned earlier.
func (q *queue) merge(messages []*message) error {
	var grouped [MaxPriority + 1][]*message
	seen := make(map[uint64]bool, len(messages))
	for _, m := range messages {
		if m.Sequence == 0 || m.Sequence >= q.nextSequence {
			return fmt.Errorf("%w: message %d was never put", ErrFormat, m.Sequence)
		}
		if seen[m.Sequence] || q.find(m.Sequence) != nil {
			return fmt.Errorf("%w: duplicate message %d", ErrFormat, m.Sequence)
		}
		seen[m.Sequence] = true
		grouped[m.Priority] = append(grouped[m.Priority], m)
		q.countAdded(m)
	}
	for p := range grouped {
		if len(grouped[p]) > 0 {
			q.byPriority[p].merge(grouped[p])
		}
	}
	return nil
}

// find returns the message with a sequence, even if it is hidden, or nil.
func (q *queue) find(sequence uint64) *message {
	for p := range q.byPriority {
		l := &q.byPriority[p]
		if len(l.slots) == 0 {
			continue
		}
		if i, ok := l.search(sequence); ok && !l.slots[i].removed {
			return l.slots[i]
		}
	}
	return nil
}

// head returns the first message available to u, or nil.
func (q *queue) head(u *Unit) *message {
	for p := MaxPriority; p >= 0; p-- {
		if m := q.byPriority[p].head(u); m != nil {
			return m
		}
	}
	return nil
}

// all yields the messages, including hidden ones, in delivery order.
func (q *queue) all(yield func(*message) bool) {
	for p := MaxPriority; p >= 0; p-- {
		for _, m := range q.byPriority[p].slots {
			if !m.removed && !yield(m) {
				return
			}
		}
	}
}

// hide makes m unavailable until its get is committed or backed out.
func (q *queue) hide(m *message, by *Unit) {
	m.gotBy = by
	q.uncommitted++
	q.currentDepth--
}

// unhide backs out the get of m.
func (q *queue) unhide(m *message) {
	m.gotBy = nil
	q.uncommitted--
	q.currentDepth++
	q.byPriority[m.Priority].rewind(m)
}

func (q *queue) commitPut(m *message) {
	m.putBy = nil
	q.uncommitted--
	q.adjustDepth(m, 1)
}

func (q *queue) remove(m *message) {
	if m.gotBy != nil {
		q.uncommitted--
	} else {
		q.currentDepth--
	}
	if m.putBy != nil {
		q.uncommitted--
	} else {
		q.adjustDepth(m, -1)
	}
	if m.inFile {
		q.removedFromFile = append(q.removedFromFile, m.Sequence)
	}
	m.putBy, m.gotBy, m.removed, m.Body = nil, nil, true, nil
	q.byPriority[m.Priority].countRemoved()
}

// clear removes all messages. The queue must have no uncommitted changes.
func (q *queue) clear() {
	for m := range q.all {
		if m.inFile {
			q.removedFromFile = append(q.removedFromFile, m.Sequence)
		}
	}
	q.byPriority, q.depth, q.nonPersistent, q.currentDepth = [MaxPriority + 1]priorityList{}, 0, 0, 0
}

// committed yields the persistent messages whose put is committed and whose get is not.
// These are the content of a file or image.
func (q *queue) committed(yield func(*message) bool) {
	for m := range q.all {
		if m.Persistent && m.putBy == nil && !yield(m) {
			return
		}
	}
}

// priorityList holds the messages of one priority.
type priorityList struct {
	slots   []*message // sorted by sequence; may include removed messages
	first   int        // no earlier slot is available
	removed int        // number of slots with a removed message
}

func (l *priorityList) search(sequence uint64) (int, bool) {
	return slices.BinarySearchFunc(l.slots, sequence, func(m *message, s uint64) int { return cmp.Compare(m.Sequence, s) })
}

func (l *priorityList) insert(m *message) {
	i := len(l.slots)
	if i > 0 && l.slots[i-1].Sequence > m.Sequence {
		i, _ = l.search(m.Sequence)
	}
	l.slots = slices.Insert(l.slots, i, m)
	l.first = min(l.first, i)
}

// merge inserts many messages with one sort, avoiding a shift for each.
func (l *priorityList) merge(messages []*message) {
	l.slots = append(l.slots, messages...)
	slices.SortFunc(l.slots, func(a, b *message) int { return cmp.Compare(a.Sequence, b.Sequence) })
	l.first = 0
}

// head returns the first message available to u, or nil.
func (l *priorityList) head(u *Unit) *message {
	allTaken := true // every earlier message is removed or held by a get
	for i := l.first; i < len(l.slots); i++ {
		m := l.slots[i]
		if m.availableTo(u) {
			return m
		}
		if allTaken = allTaken && (m.removed || m.gotBy != nil); allTaken {
			l.first = i + 1
		}
	}
	return nil
}

// rewind makes head consider m again after its get was backed out.
func (l *priorityList) rewind(m *message) {
	if i, ok := l.search(m.Sequence); ok {
		l.first = min(l.first, i)
	}
}

// countRemoved counts a removed message and compacts the list when there are many.
func (l *priorityList) countRemoved() {
	l.removed++
	if l.removed > 64 && l.removed > len(l.slots)/2 {
		l.slots = slices.DeleteFunc(l.slots, func(m *message) bool { return m.removed })
		l.first, l.removed = 0, 0
	}
}

// MaxPriority is the highest priority of a message (MQMD Priority).
const MaxPriority = 9

// PriorityAsQueue selects the queue's default priority (MQPRI_PRIORITY_AS_Q_DEF).
const PriorityAsQueue = -1

// Message is a message on a queue.
type Message struct {
	// Sequence is assigned by the put and is unique on the queue. Messages of equal
	// priority are delivered in this order, also after a backout.
	Sequence uint64
	// Priority ranges from 0 to [MaxPriority]; the highest is delivered first. A put may
	// specify [PriorityAsQueue].
	Priority int
	// Persistent messages are logged. Others do not survive a restart.
	Persistent bool
	// AsQueue makes a put use the queue's default persistence
	// (MQPER_PERSISTENCE_AS_Q_DEF).
	AsQueue bool
	// Put is the put time according to the platform's clock, in UTC.
	Put time.Time
	// Body is copied by a put. Do not modify the body returned by a get or browse: the
	// message may still be, or return, on the queue.
	Body []byte
}

// message is a Message with its transactional state.
type message struct {
	Message

	putBy   *Unit // nil once the put is committed
	gotBy   *Unit // non-nil while a get is uncommitted
	removed bool
	// inFile means that the object's file has the message and must record its removal.
	inFile bool
}

// availableTo reports whether u (nil outside a unit of work) can get m. A unit of work
// sees its own uncommitted puts.
func (m *message) availableTo(u *Unit) bool {
	return !m.removed && m.gotBy == nil && (m.putBy == nil || m.putBy == u)
}

// appendMessage encodes m without its priority, which log records store in their header.
func appendMessage(b []byte, m *Message) []byte {
	return appendText(appendTime(binary.AppendUvarint(b, m.Sequence), m.Put), m.Body)
}

// appendFileMessage encodes m preceded by its priority.
func appendFileMessage(b []byte, m *Message) []byte {
	return appendMessage(append(b, byte(m.Priority)), m)
}

// message decodes a persistent message.
func (d *decoder) message() Message {
	m := Message{Sequence: d.number(), Persistent: true, Put: d.time()}
	m.Body = d.ownedBytes()
	return m
}

func (d *decoder) fileMessage() Message {
	priority := d.priority()
	m := d.message()
	m.Priority = priority
	return m
}

func (d *decoder) priority() int {
	p := d.byte()
	if p > MaxPriority {
		d.fail("priority out of range")
		return 0
	}
	return int(p)
}
