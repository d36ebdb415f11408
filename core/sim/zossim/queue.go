package zossim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// offload says where the body of a message on a shared queue is stored.
type offload byte

const (
	notOffloaded offload = iota // in the coupling facility structure
	offloadSMDS                 // in a shared message data set (SMDS)
	offloadDB2                  // in Db2
)

// queue is a shared or private local queue. Messages have no priority.
type queue struct {
	Name     string
	Messages []*message `json:"-"` // sorted by ID, which is the order of their puts
	// ListHeader is the number of a shared queue in its structure, from 1.
	ListHeader int `json:",omitempty"`
	// MaxDepth is nil unless a command has set MAXDEPTH.
	MaxDepth *int `json:",omitempty"`

	structure *structure // the structure that holds a shared queue; nil for a private queue
}

type message struct {
	ID         uint64 // the log record sequence number (LRSN) of the put
	Persistent bool
	Length     int
	Body       []byte // nil if the body is in an SMDS or in Db2
	PutBy      uint64 // ID of the unit of work that put the message; 0 once its commit is on disk
	// GotBy is the ID of the unit of work that got the message but has not committed yet,
	// or 0.
	GotBy uint64

	InSCM    bool // the entry and elements are in storage class memory
	Offload  offload
	Owner    string   // the member whose SMDS holds the body
	Location location // where in that SMDS the body is

	queue *queue
}

// available reports whether the message can be got: its put is committed and no unit of
// work has got it.
func (m *message) available() bool { return m.PutBy == 0 && m.GotBy == 0 }

func (q *queue) structureName() string {
	if q.structure == nil {
		return ""
	}
	return q.structure.Name
}

// highestMaxDepth is the limit of MAXDEPTH. On z/OS it is also the default.
const highestMaxDepth = 999999999

func (q *queue) maxDepth() int {
	if q.MaxDepth == nil {
		return highestMaxDepth
	}
	return *q.MaxDepth
}

// depth counts the messages whose put is committed.
func (q *queue) depth() int {
	n := 0
	for _, msg := range q.Messages {
		if msg.PutBy == 0 {
			n++
		}
	}
	return n
}

// findQueue looks for a queue first among the private queues of m and then among the
// shared queues.
func (g *Group) findQueue(m *member, name string) (*queue, error) {
	if q := m.Queues[name]; q != nil {
		return q, nil
	}
	q := g.sharedQueue(name)
	if q == nil {
		return nil, fmt.Errorf("queue %s: %w", name, engine.ErrNoObject)
	}
	if err := m.checkAccess(q.structure); err != nil {
		return nil, err
	}
	return q, nil
}

// sharedQueue returns the named shared queue, or nil.
func (g *Group) sharedQueue(name string) *queue {
	for _, s := range g.Structures {
		if q := s.Queues[name]; q != nil && q.definedInDB2() {
			return q
		}
	}
	return nil
}

// checkAccess returns an error if the member's applications cannot use the queues in s.
func (m *member) checkAccess(s *structure) error {
	switch {
	case !m.canUse(s):
		return ErrNoConnectivity
	case s.failed():
		return ErrStructureFailed
	case !m.group.adminComplete():
		return ErrAdminIncomplete
	}
	return nil
}

// enqueue appends a message, whose ID must be the highest on the queue.
func (g *Group) enqueue(q *queue, msg *message) {
	q.Messages = append(q.Messages, msg)
	g.addToIndex(q, msg)
	if q.structure != nil {
		q.structure.prestage(msg)
	}
}

// addToIndex links msg to q, adds it to the group's map of messages by ID, and counts its
// space as used in the structure. It does not change q.Messages.
func (g *Group) addToIndex(q *queue, msg *message) {
	msg.queue = q
	g.messages[msg.ID] = msg
	if q.structure != nil {
		q.structure.account(msg, 1)
	}
}

// dequeue removes a message from its queue. The cost is proportional to the message's
// distance from the head of the queue.
func (g *Group) dequeue(msg *message) {
	q := msg.queue
	i, _ := slices.BinarySearchFunc(q.Messages, msg.ID, func(m *message, id uint64) int { return cmp.Compare(m.ID, id) })
	// Close the gap by moving the earlier messages back one place.
	copy(q.Messages[1:], q.Messages[:i])
	q.Messages[0] = nil
	q.Messages = q.Messages[1:]
	delete(g.messages, msg.ID)
	if q.structure != nil {
		q.structure.account(msg, -1)
		q.structure.prefetch(q)
	}
}

// discard removes all messages of the queues from memory.
func (g *Group) discard(queues map[string]*queue) {
	for _, q := range queues {
		for len(q.Messages) > 0 {
			g.dequeue(q.Messages[0])
		}
	}
}

// body returns the content of the message as read by the given member. If the content is
// in an SMDS, that member must have access to the data set.
func (m *message) body(reader *member) ([]byte, error) {
	if m.inDB2Tables() {
		return reader.readFromDB2(m)
	}
	if m.Offload != offloadSMDS {
		return m.Body, nil
	}
	return m.queue.structure.dataSet(m.Owner).read(reader, m)
}
