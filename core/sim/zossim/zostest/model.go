package zostest

import (
	"bytes"
	"maps"
	"slices"
)

// model tracks the persistent messages that must be on the queues.
//
// A unit of work is "uncertain" while its commit may or may not be on disk, and is
// "resolved" once the outcome is known.
type model struct {
	bodies    map[string][]byte // the body of every message ever put, by message name
	committed map[string]bool   // names of the messages whose put is committed and whose get is not
	open      []*unit           // units of work that have not ended and are being worked on
	idle      []*unit           // open units that are left alone for a long time, so that they span backups and log switches
	// uncertain maps a message name to a unit of work whose commit may or may not have
	// reached the disk. Either outcome is correct, provided that it applies to the whole
	// unit.
	uncertain map[string]*unit
}

// unit is the model's record of a unit of work.
type unit struct {
	member     string
	number     uint64
	puts, gets []string // names of the persistent messages that the unit put and got
	prepared   bool     // the first phase of a two-phase commit was attempted
	// decision is how the unit is to end: "commit", "backout" or "deferred commit", which
	// does not wait for the log to reach the disk. A prepared unit retries its decision
	// until it succeeds.
	decision string
}

func newModel() model {
	return model{bodies: map[string][]byte{}, committed: map[string]bool{}, uncertain: map[string]*unit{}}
}

// messageName returns the name of a message. The name has the form "queue/number", such as
// "A/00042", and is the first word of the body. Numbers rise in the order of the puts.
func messageName(body []byte) string {
	name, _, _ := bytes.Cut(body, []byte{' '})
	return string(name)
}

// resolve applies the known outcome of a unit of work to the model.
func (m *model) resolve(u *unit, committed bool) {
	for _, name := range slices.Concat(u.puts, u.gets) {
		if m.uncertain[name] == u {
			delete(m.uncertain, name)
		}
	}
	if committed {
		for _, name := range u.puts {
			m.committed[name] = true
		}
		for _, name := range u.gets {
			delete(m.committed, name)
		}
	}
	u.puts = nil
	u.gets = nil
}

// markUncertain records that the commit of u may or may not have reached the disk.
func (m *model) markUncertain(u *unit) {
	for _, name := range slices.Concat(u.puts, u.gets) {
		m.uncertain[name] = u
	}
}

// resolveByPresence resolves the unit that put or got the named message, if that unit's
// outcome is uncertain. The unit committed if a message that it put exists on the queue,
// or if a message that it got is gone.
func (m *model) resolveByPresence(name string, exists bool) {
	if u := m.uncertain[name]; u != nil {
		m.resolve(u, exists == slices.Contains(u.puts, name))
	}
}

// compareWithModel checks that the queues hold exactly the model's messages, in the order
// of their puts. It returns the number of messages.
func (h *History) compareWithModel() int {
	h.t.Helper()
	found := map[string]bool{}
	browse := func(member, queue string) {
		messages, err := h.Group.Connect(member).Browse(queue)
		h.failIfUnexpected(err)
		previous := ""
		for _, msg := range messages {
			name := messageName(msg.Body)
			if !msg.Persistent || name <= previous || name[:len(queue)] != queue || !bytes.Equal(msg.Body, h.model.bodies[name]) {
				h.fatalf("%s on %s is nonpersistent, out of order, misplaced or corrupt", name, queue)
			}
			found[name] = true
			previous = name
		}
	}
	for _, queue := range sharedQueues {
		browse(pick(h.rand, members), queue)
	}
	for _, m := range members {
		browse(m, privateQueue(m))
	}
	for _, name := range slices.Sorted(maps.Keys(h.model.uncertain)) {
		h.model.resolveByPresence(name, found[name])
	}
	if !maps.Equal(found, h.model.committed) {
		h.fatalf("recovered %v\nwant      %v", slices.Sorted(maps.Keys(found)), slices.Sorted(maps.Keys(h.model.committed)))
	}
	return len(found)
}
