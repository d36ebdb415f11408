package engine

import (
	"cmp"
	"fmt"
	"slices"
)

// queue holds the messages of a local queue, including uncommitted ones. It has one list
// per priority, so that a backlog at one priority does not slow down the others.
type queue struct {
	byPriority   [MaxPriority + 1]priorityList
	nextSequence uint64 // sequence number of the next put, starting at 1
	depth        int    // number of messages whose put is committed, even if they have an uncommitted get
	// nonPersistent is the part of depth that is non-persistent.
	nonPersistent int
	// currentDepth is the depth that MQ displays (CURDEPTH). Unlike depth, it includes
	// uncommitted puts and excludes messages with an uncommitted get.
	currentDepth int
	// uncommitted is the number of uncommitted puts and gets.
	uncommitted int
	// removedFromFile lists the sequence numbers of removed messages that are still in
	// the queue's file.
	removedFromFile []uint64
}

// add inserts m and takes ownership of it.
func (q *queue) add(m *message) {
	q.byPriority[m.Priority].insert(m)
	q.nextSequence = max(q.nextSequence, m.Sequence+1)
	q.countAdded(m)
}

// countAdded updates the counters for a new message. m.putBy and m.gotBy are the units of
// work with an uncommitted put or get of the message, or nil.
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

// merge inserts messages that already have sequence numbers, such as those saved by
// Engine.Suspend.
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

// find returns the message with a sequence number, even if it is hidden by an uncommitted
// get, or nil.
func (q *queue) find(sequence uint64) *message {
	for p := range q.byPriority {
		l := &q.byPriority[p]
		if len(l.messages) == 0 {
			continue
		}
		if i, ok := l.search(sequence); ok && !l.messages[i].removed {
			return l.messages[i]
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
		for _, m := range q.byPriority[p].messages {
			if !m.removed && !yield(m) {
				return
			}
		}
	}
}

// hide makes m unavailable until its get by a unit of work is committed or backed out.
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
	q.byPriority[m.Priority].recordRemoval()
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

// committed yields the persistent messages whose put is committed, including those with
// an uncommitted get. These are the messages that a queue file or media image stores.
func (q *queue) committed(yield func(*message) bool) {
	for m := range q.all {
		if m.Persistent && m.putBy == nil && !yield(m) {
			return
		}
	}
}

// priorityList holds the messages of one priority.
type priorityList struct {
	messages     []*message // sorted by sequence number; may include removed messages
	searchStart  int        // index at which head starts; no earlier message is available
	removedCount int        // number of removed messages still in the list
}

func (l *priorityList) search(sequence uint64) (int, bool) {
	return slices.BinarySearchFunc(l.messages, sequence, func(m *message, s uint64) int { return cmp.Compare(m.Sequence, s) })
}

func (l *priorityList) insert(m *message) {
	i := len(l.messages)
	if i > 0 && l.messages[i-1].Sequence > m.Sequence {
		i, _ = l.search(m.Sequence)
	}
	l.messages = slices.Insert(l.messages, i, m)
	l.searchStart = min(l.searchStart, i)
}

// merge inserts many messages with one sort, which is faster than inserting them one by
// one.
func (l *priorityList) merge(messages []*message) {
	l.messages = append(l.messages, messages...)
	slices.SortFunc(l.messages, func(a, b *message) int { return cmp.Compare(a.Sequence, b.Sequence) })
	l.searchStart = 0
}

// head returns the first message available to u, or nil.
func (l *priorityList) head(u *Unit) *message {
	allEarlierUnavailable := true // every earlier message is removed or hidden by an uncommitted get
	for i := l.searchStart; i < len(l.messages); i++ {
		m := l.messages[i]
		if m.availableTo(u) {
			return m
		}
		// Later calls can skip a leading run of such messages. They cannot skip an
		// uncommitted put, because it becomes available without a call of rewind.
		if allEarlierUnavailable = allEarlierUnavailable && (m.removed || m.gotBy != nil); allEarlierUnavailable {
			l.searchStart = i + 1
		}
	}
	return nil
}

// rewind makes head consider m again after its get was backed out.
func (l *priorityList) rewind(m *message) {
	if i, ok := l.search(m.Sequence); ok {
		l.searchStart = min(l.searchStart, i)
	}
}

// recordRemoval notes that one more message is marked as removed. It compacts the list
// once more than 64 messages, and more than half of all, are marked.
func (l *priorityList) recordRemoval() {
	l.removedCount++
	if l.removedCount > 64 && l.removedCount > len(l.messages)/2 {
		l.messages = slices.DeleteFunc(l.messages, func(m *message) bool { return m.removed })
		l.searchStart, l.removedCount = 0, 0
	}
}
