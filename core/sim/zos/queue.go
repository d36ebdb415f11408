package zos

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// offload says where the body of a shared message is stored.
type offload byte

const (
	notOffloaded offload = iota
	offloadSMDS
	offloadDB2
)

// queue is a shared or private local queue. Messages have no priority.
type queue struct {
	Name     string
	Messages []*message `json:"-"` // by ID, which is put order

	structure *structure // nil for a private queue
}

type message struct {
	ID         uint64
	Persistent bool
	Length     int
	Body       []byte // nil while it is in an SMDS
	PutBy      uint64 // ID of the unit of work that put it; 0 once its commit is forced
	// ID of the unit of work with an uncommitted get; otherwise 0
	GotBy uint64

	Offload  offload
	Owner    string // the member whose SMDS holds the body
	Location location

	queue *queue
}

func (m *message) available() bool { return m.PutBy == 0 && m.GotBy == 0 }

func (q *queue) structureName() string {
	if q.structure == nil {
		return ""
	}
	return q.structure.Name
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

// findQueue resolves a name as seen from m: its private queues, then the shared
// queues. m may be nil.
func (g *Group) findQueue(m *member, name string) (*queue, error) {
	if m != nil && m.Queues[name] != nil {
		return m.Queues[name], nil
	}
	for _, s := range g.Structures {
		if q := s.Queues[name]; q != nil {
			if s.failed() {
				return nil, ErrStructureFailed
			}
			return q, nil
		}
	}
	return nil, fmt.Errorf("queue %s: %w", name, engine.ErrNoObject)
}

// enqueue appends a message, whose ID must be the highest on the queue.
func (g *Group) enqueue(q *queue, msg *message) {
	q.Messages = append(q.Messages, msg)
	g.addToIndex(q, msg)
}

// addToIndex records that msg is on q, and accounts for its space in the structure.
func (g *Group) addToIndex(q *queue, msg *message) {
	msg.queue = q
	g.messages[msg.ID] = msg
	if q.structure != nil {
		q.structure.account(msg, 1)
	}
}

// dequeue removes a message, in time proportional to its distance from the head.
func (g *Group) dequeue(msg *message) {
	q := msg.queue
	i, _ := slices.BinarySearchFunc(q.Messages, msg.ID, func(m *message, id uint64) int { return cmp.Compare(m.ID, id) })
	copy(q.Messages[1:], q.Messages[:i])
	q.Messages[0], q.Messages = nil, q.Messages[1:]
	delete(g.messages, msg.ID)
	if q.structure != nil {
		q.structure.account(msg, -1)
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

// body returns the content of the message as read by reader, from an SMDS if necessary.
func (m *message) body(reader *member) ([]byte, error) {
	if m.Offload != offloadSMDS {
		return m.Body, nil
	}
	return m.queue.structure.dataSet(m.Owner).read(reader, m)
}
