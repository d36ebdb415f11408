package zossim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// Errors of puts and gets, with IBM MQ's reason codes. Package engine defines further
// errors.
var (
	ErrMessageTooBig   = &ReasonError{2030, "MQRC_MSG_TOO_BIG_FOR_Q"}
	ErrNotPersistent   = &ReasonError{2048, "MQRC_PERSISTENT_NOT_ALLOWED"}
	ErrQueueFull       = &ReasonError{2053, "MQRC_Q_FULL"}
	ErrMemberInactive  = &ReasonError{2059, "MQRC_Q_MGR_NOT_AVAILABLE"}
	ErrUnknownManager  = &ReasonError{2087, "MQRC_UNKNOWN_REMOTE_Q_MGR"}
	ErrMediumFull      = &ReasonError{2192, "MQRC_STORAGE_MEDIUM_FULL"}
	ErrDB2Unavailable  = &ReasonError{2342, "MQRC_DB2_NOT_AVAILABLE"}
	ErrNoConnectivity  = &ReasonError{2345, "MQRC_CF_NOT_AVAILABLE"}
	ErrStructureFailed = &ReasonError{2373, "MQRC_CF_STRUC_FAILED"}
	ErrSMDSUnavailable = &ReasonError{2561, "MQRC_DATA_SET_NOT_AVAILABLE"}
)

const maxMessageSize = 100 << 20

// unit is a unit of work that has not ended.
//
// A commit takes effect in two steps. Its record is appended to the log buffer, and its
// changes become visible when the log is forced.
type unit struct {
	ID       uint64 // the LRSN at which the unit began
	Member   string
	Changes  []change
	Logged   bool   // the unit has written a log record
	FirstRBA uint64 // log position of the unit's first record; valid if Logged is set
	InDoubt  bool   // the unit is prepared for a two-phase commit and waits for the outcome

	commitEnd uint64 // RBA after the unit's commit record; 0 until the unit commits
}

func (m *member) begin() *unit {
	u := &unit{ID: m.group.nextLRSN(), Member: m.Name}
	m.group.Units[u.ID] = u
	return u
}

// units returns the member's units of work, oldest first.
func (m *member) units() []*unit {
	return m.group.unitsWhere(func(u *unit) bool { return u.Member == m.Name })
}

func (g *Group) unitsWhere(match func(*unit) bool) []*unit {
	var found []*unit
	for _, u := range g.Units {
		if match(u) {
			found = append(found, u)
		}
	}
	slices.SortFunc(found, func(a, b *unit) int { return cmp.Compare(a.ID, b.ID) })
	return found
}

// unitsUsing returns the units of work that changed a message in a structure.
func (g *Group) unitsUsing(s *structure) []*unit {
	return g.unitsWhere(func(u *unit) bool {
		return slices.ContainsFunc(u.Changes, func(c change) bool {
			msg := g.messages[c.Message]
			return msg != nil && msg.queue.structure == s
		})
	})
}

// logFor appends a record of unit u to the log, and remembers the position of the unit's
// first record.
func (m *member) logFor(u *unit, r *record) error {
	r.unit = u.ID
	if err := m.log.append(r); err != nil {
		return err
	}
	if !u.Logged {
		u.Logged = true
		u.FirstRBA = r.rba
	}
	return nil
}

func (m *member) put(u *unit, queueName string, in engine.Message) error {
	g := m.group
	q, err := g.findQueue(m, queueName)
	if err != nil {
		return err
	}
	if len(in.Body) > maxMessageSize {
		return ErrMessageTooBig
	}
	if len(q.Messages) >= q.maxDepth() {
		return ErrQueueFull
	}
	msg := &message{Persistent: in.Persistent, Length: len(in.Body), PutBy: u.ID}
	if q.structure != nil { // a shared queue
		if err := q.structure.chooseStorage(m, q, msg); err != nil {
			return err
		}
	}
	if msg.Persistent {
		r := record{kind: putRecord, structure: q.structureName(), queue: q.Name, offload: msg.Offload, member: msg.Owner, body: in.Body}
		if err := m.logFor(u, &r); err != nil {
			return err
		}
		msg.ID = r.lrsn
	} else {
		msg.ID = g.nextLRSN()
	}
	// The body of a message that is offloaded to a shared message data set (SMDS) is
	// written there. Any other body is kept in memory, or moved on to Db2.
	if msg.Offload != offloadSMDS {
		msg.Body = bytes.Clone(in.Body)
	} else if err := q.structure.dataSet(m.Name).write(q, msg, in.Body); err != nil {
		return err
	}
	if msg.Offload == offloadDB2 {
		if err := g.moveToDB2(q, msg); err != nil {
			return err
		}
	}
	g.enqueue(q, msg)
	u.Changes = append(u.Changes, change{Message: msg.ID})
	return nil
}

func (m *member) get(u *unit, queueName string) (engine.Message, error) {
	q, err := m.group.findQueue(m, queueName)
	if err != nil {
		return engine.Message{}, err
	}
	i := slices.IndexFunc(q.Messages, (*message).available)
	if i < 0 {
		return engine.Message{}, engine.ErrNoMessage
	}
	msg := q.Messages[i]
	if msg.InSCM {
		q.structure.fetch(msg)
	}
	out, err := msg.toEngineMessage(m)
	if err == nil {
		err = m.remove(u, msg)
	}
	if err != nil {
		return engine.Message{}, err
	}
	return out, nil
}

// remove adds the get of an available message to a unit of work.
func (m *member) remove(u *unit, msg *message) error {
	if msg.Persistent {
		if err := m.logFor(u, &record{kind: getRecord, structure: msg.queue.structureName(), queue: msg.queue.Name, message: msg.ID}); err != nil {
			return err
		}
	}
	msg.GotBy = u.ID
	u.Changes = append(u.Changes, change{Message: msg.ID, Get: true})
	return nil
}

// toEngineMessage returns the message as an application receives it. reader is the member
// to which the application is connected.
func (m *message) toEngineMessage(reader *member) (engine.Message, error) {
	if m.Offload == offloadDB2 && reader.noDB2() {
		return engine.Message{}, ErrDB2Unavailable
	}
	body, err := m.body(reader)
	return engine.Message{Sequence: m.ID, Persistent: m.Persistent, PutTime: lrsnTime(m.ID), Body: body}, err
}

// newPrepareRecord returns a record that lists the unit's changes. kind is prepareRecord,
// or imagePrepareRecord for the copy that a structure backup writes.
func (u *unit) newPrepareRecord(kind recordKind) *record {
	return &record{kind: kind, unit: u.ID, unitRBA: u.FirstRBA, member: u.Member, changes: u.Changes}
}

// prepare performs the first phase of a two-phase commit, which leaves the unit in doubt.
func (m *member) prepare(u *unit) error {
	if !u.Logged {
		u.FirstRBA = m.EndRBA // the prepare record will be the unit's first
	}
	if err := m.logFor(u, u.newPrepareRecord(prepareRecord)); err != nil {
		return err
	}
	u.InDoubt = true
	return m.force()
}

// commit logs the commit of a unit. The unit's changes become visible at the next force.
func (m *member) commit(u *unit) error {
	if !u.Logged {
		m.group.finish(u, true /* committed */)
		return nil
	}
	if err := m.logFor(u, &record{kind: commitRecord, changes: u.Changes}); err != nil {
		return err
	}
	u.commitEnd = m.EndRBA
	m.unforced = append(m.unforced, u)
	return nil
}

func (m *member) backOut(u *unit) error {
	var err error
	if u.Logged {
		err = m.logFor(u, &record{kind: backoutRecord, changes: u.Changes})
	}
	// The backout record must be durable only for an in-doubt unit. Recovery backs out
	// any other unit that has no commit record.
	if u.InDoubt {
		forceErr := m.force()
		if err != nil {
			return err
		}
		if forceErr != nil {
			return forceErr
		}
	}
	m.group.finish(u, false /* committed */)
	return nil
}

// force makes the member's log durable and then makes the changes of its committed units
// visible. The member crashes if the log cannot be written.
func (m *member) force() error {
	if err := m.log.force(); err != nil {
		m.crash()
		return fmt.Errorf("%s failed while writing its log: %w", m.Name, err)
	}
	for _, u := range m.unforced {
		m.group.finish(u, true /* committed */)
	}
	m.unforced = nil
	return nil
}

func (g *Group) forceAll() error {
	var err error
	for _, m := range g.Members {
		err = errors.Join(err, m.force())
	}
	return err
}

// finish applies the outcome of a unit of work to the messages in memory.
func (g *Group) finish(u *unit, committed bool) {
	for _, c := range u.Changes {
		switch msg := g.messages[c.Message]; {
		case msg == nil: // the message's structure has failed; recovery will read the outcome from the log
		// A committed get or a backed-out put removes the message.
		case c.Get == committed:
			g.dequeue(msg)
			g.deleteFromDB2(u, msg)
		case c.Get:
			msg.GotBy = 0 // a backed-out get makes the message available again
		default:
			msg.PutBy = 0 // a committed put makes the message available
		}
	}
	delete(g.Units, u.ID)
}
