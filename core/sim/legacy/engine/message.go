package engine

import (
	"encoding/binary"
	"time"
)

// MaxPriority is the highest priority of a message (MQMD Priority).
const MaxPriority = 9

// PriorityAsQueue selects the queue's default priority (MQPRI_PRIORITY_AS_Q_DEF).
const PriorityAsQueue = -1

// Message is a message on a queue.
type Message struct {
	// Sequence is the message's sequence number, which the put assigns and which is
	// unique on the queue. Messages of equal priority are delivered in this order, also
	// after a backout.
	Sequence uint64
	// Priority ranges from 0 to [MaxPriority]; the highest is delivered first. A put may
	// specify [PriorityAsQueue].
	Priority int
	// Persistent messages are logged. Others do not survive a restart.
	Persistent bool
	// PersistenceAsQueue makes a put use the queue's default persistence instead of
	// Persistent (MQPER_PERSISTENCE_AS_Q_DEF).
	PersistenceAsQueue bool
	// PutTime is the time of the put according to the platform's clock, in UTC.
	PutTime time.Time
	// Body is copied by a put. Do not modify the body returned by a get or browse: the
	// message may still be on the queue, or a backout may restore it.
	Body []byte
}

// message is a Message with its transactional state.
type message struct {
	Message

	putBy   *Unit // nil once the put is committed
	gotBy   *Unit // non-nil while a get is uncommitted
	removed bool
	// inFile means that the message is in the queue's file, so its removal must be
	// written there too.
	inFile bool
}

// availableTo reports whether u (nil outside a unit of work) can get m. A unit of work
// sees its own uncommitted puts.
func (m *message) availableTo(u *Unit) bool {
	return !m.removed && m.gotBy == nil && (m.putBy == nil || m.putBy == u)
}

// appendMessage encodes m without its priority, which log records store in their header.
func appendMessage(b []byte, m *Message) []byte {
	return appendText(appendTime(binary.AppendUvarint(b, m.Sequence), m.PutTime), m.Body)
}

// appendFileMessage encodes m for a queue's file. Unlike a log record, the file has no
// header for the priority, so the priority precedes the message.
func appendFileMessage(b []byte, m *Message) []byte {
	return appendMessage(append(b, byte(m.Priority)), m)
}

// message decodes the output of appendMessage. Only persistent messages are encoded.
func (d *decoder) message() Message {
	m := Message{Sequence: d.number(), Persistent: true, PutTime: d.time()}
	m.Body = d.ownedBytes()
	return m
}

// fileMessage decodes the output of appendFileMessage.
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
