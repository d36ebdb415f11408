package qmgr

import "slices"

// modelMessage is a message in the model.
type modelMessage struct {
	body         string
	putBy, gotBy uint64 // units of work with an uncommitted put or get, or 0
}

// model is the expected state of the queue manager in the randomized test in
// random_test.go. Units of work are identified by their numbers.
type model struct {
	queues map[string][]modelMessage
	units  map[uint64]*Unit
	// prepared holds the units of work that have completed the first phase of a two-phase
	// commit. They survive a crash.
	prepared     map[uint64]bool
	messageCount int
}

func (m *model) clone() *model {
	c := &model{queues: map[string][]modelMessage{}, units: m.units, prepared: map[uint64]bool{}, messageCount: m.messageCount}
	for name, items := range m.queues {
		c.queues[name] = slices.Clone(items)
	}
	for id, p := range m.prepared {
		c.prepared[id] = p
	}
	return c
}

// byBackout is the commit argument of model.end for a unit of work that is backed out.
const byBackout = false

// end commits or backs out a unit of work.
func (m *model) end(unit uint64, commit bool) {
	for name, items := range m.queues {
		kept := items[:0:0]
		for _, msg := range items {
			switch {
			case msg.gotBy == unit && commit, msg.putBy == unit && !commit:
				continue
			case msg.gotBy == unit:
				msg.gotBy = 0
			}
			if msg.putBy == unit {
				msg.putBy = 0
			}
			kept = append(kept, msg)
		}
		m.queues[name] = kept
	}
	delete(m.prepared, unit)
}

// crash backs out all units of work that are not prepared.
func (m *model) crash() {
	for _, items := range m.queues {
		for _, msg := range items {
			for _, unit := range []uint64{msg.putBy, msg.gotBy} {
				if unit != 0 && !m.prepared[unit] {
					m.end(unit, byBackout)
				}
			}
		}
	}
}

// visible returns the messages that a browse should find.
func (m *model) visible(queue string) []string {
	all := []string{}
	for _, msg := range m.queues[queue] {
		if msg.putBy == 0 && msg.gotBy == 0 {
			all = append(all, msg.body)
		}
	}
	return all
}

// isEmptyUnit reports whether a unit of work has no changes.
func (m *model) isEmptyUnit(id uint64) bool {
	for _, items := range m.queues {
		for _, msg := range items {
			if msg.putBy == id || msg.gotBy == id {
				return false
			}
		}
	}
	return true
}
