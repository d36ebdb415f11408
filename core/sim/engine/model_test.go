package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// model is the expected state of a queue manager, computed without a log or files. The
// random tests in history_test.go compare the engine with it.
type model struct {
	queues     map[string][]modelMessage // messages by queue name, in the order of the puts
	isPrepared map[uint64]bool           // by ID, an entry for each unfinished unit of work: true if prepared, false if open
	values     map[string]string         // see Engine.SetValue
}

type modelMessage struct {
	body         string
	priority     int
	persistent   bool
	putBy, gotBy uint64 // ID of the unit of work with an uncommitted put or get of the message, or 0
}

func (m model) clone() model {
	clone := model{queues: map[string][]modelMessage{}, isPrepared: maps.Clone(m.isPrepared), values: maps.Clone(m.values)}
	for name, q := range m.queues {
		clone.queues[name] = slices.Clone(q)
	}
	return clone
}

// endUnit commits or backs out a unit of work.
func (m model) endUnit(unit uint64, commit bool) {
	for name, q := range m.queues {
		var remaining []modelMessage
		for _, msg := range q {
			if msg.gotBy == unit && commit || msg.putBy == unit && !commit {
				continue
			}
			if msg.gotBy == unit {
				msg.gotBy = 0
			}
			if msg.putBy == unit {
				msg.putBy = 0
			}
			remaining = append(remaining, msg)
		}
		m.queues[name] = remaining
	}
	delete(m.isPrepared, unit)
}

// applyStop applies the effects of a shutdown or crash: units of work that are not
// prepared are backed out, and non-persistent messages are lost.
func (m model) applyStop() {
	for _, u := range slices.Sorted(maps.Keys(m.isPrepared)) {
		if !m.isPrepared[u] {
			m.endUnit(u, false /* commit */)
		}
	}
	for name := range m.queues {
		m.dropNonPersistent(name)
	}
}

func (m model) dropNonPersistent(name string) {
	m.queues[name] = slices.DeleteFunc(m.queues[name], func(msg modelMessage) bool { return !msg.persistent })
}

// hasPreparedChanges reports whether a prepared unit of work has put or got a persistent
// message on a queue.
func (m model) hasPreparedChanges(name string) bool {
	return slices.ContainsFunc(m.queues[name], func(msg modelMessage) bool {
		return msg.persistent && (m.isPrepared[msg.putBy] || m.isPrepared[msg.gotBy])
	})
}

// visible returns the bodies that a unit of work can get from a queue, in delivery order.
// Unit 0 means a get outside a unit of work.
func (m model) visible(name string, unit uint64) []string {
	var all []string
	for p := MaxPriority; p >= 0; p-- {
		for _, msg := range m.queues[name] {
			if msg.priority == p && msg.gotBy == 0 && (msg.putBy == 0 || msg.putBy == unit) {
				all = append(all, msg.body)
			}
		}
	}
	return all
}

func (m model) String() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(m.queues)) {
		fmt.Fprintf(&b, "%s:%v ", name, m.queues[name])
	}
	fmt.Fprintf(&b, "units:%v", m.isPrepared)
	return b.String()
}
