package zossim

import (
	"cmp"
	"crypto/sha256"
	"fmt"
)

// Message describes a message on a queue.
type Message struct {
	ID         uint64 // the LRSN of the put, which a recovery preserves
	Queue      string
	Member     string // the owner of a private queue; empty for a shared queue
	Persistent bool
	Committed  bool   // false if the put is in doubt
	InDoubt    uint64 // the unit of work in doubt that put or got the message, or 0
	Digest     [sha256.Size]byte
}

// Messages returns the messages whose put is committed or in doubt, and whose get is not
// committed. It fails if a member is not active or a structure has failed, because their
// messages are then only in the logs.
func (g *Group) Messages() ([]Message, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []Message
	add := func(queues map[string]*queue, owner string) error {
		for _, q := range sortedValues(queues) {
			for _, msg := range q.Messages {
				unit := cmp.Or(msg.PutBy, msg.GotBy)
				if u := g.Units[unit]; u == nil || !u.InDoubt {
					unit = 0
				}
				if msg.PutBy != unit && msg.PutBy != 0 {
					continue
				}
				content, err := msg.toEngineMessage(g.anyMember())
				if err != nil {
					return fmt.Errorf("reading queue %s: %w", q.Name, err)
				}
				all = append(all, Message{msg.ID, q.Name, owner, msg.Persistent, msg.PutBy == 0, unit, sha256.Sum256(content.Body)})
			}
		}
		return nil
	}
	for _, m := range g.Members {
		if !m.active() {
			return nil, fmt.Errorf("queue manager %s is not active", m.Name)
		}
		if err := add(m.Queues, m.Name); err != nil {
			return nil, err
		}
	}
	for _, s := range g.sortedStructures() {
		if s.failed() {
			return nil, fmt.Errorf("structure %s has failed", s.Name)
		}
		if err := add(s.Queues, ""); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// CommittedAfter reads the logs of all members, and returns the IDs of the messages whose
// put or get was committed after a recovery point: an ENDLRSN or, if that is 0, an ENDRBA.
func (g *Group) CommittedAfter(lrsn, rba uint64) (puts, gets map[uint64]bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var readers []*logReader
	for _, m := range g.Members {
		ranges, err := m.log.rangesFromLRSN(lrsn + 1)
		if lrsn == 0 {
			ranges, err = m.log.rangesFromRBA(rba)
		}
		if err != nil {
			return nil, nil, &logError{m, err}
		}
		readers = append(readers, &logReader{log: m.log, ranges: ranges, rba: ranges[0].Start})
	}
	puts = map[uint64]bool{}
	gets = map[uint64]bool{}
	return puts, gets, mergeLogs(readers, func(_ *member, rec *record) {
		if rec.kind != commitRecord || rec.lrsn <= lrsn || rec.rba < rba {
			return
		}
		for _, c := range rec.changes {
			if c.Get {
				gets[c.Message] = true
			} else {
				puts[c.Message] = true
			}
		}
	})
}
