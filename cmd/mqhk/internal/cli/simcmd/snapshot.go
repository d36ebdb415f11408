package simcmd

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// message holds the compared properties of a persistent message.
type message struct {
	sequence uint64
	put      time.Time
	body     [sha256.Size]byte
}

func (m message) equal(o message) bool {
	return m.sequence == o.sequence && m.put.Equal(o.put) && m.body == o.body
}

// Snapshot holds the messages and units of work (transactions) of a queue manager at one
// time. One from before a failure is compared with one from after the recovery.
//
// A recovery must restore the committed persistent messages, in order, and keep the
// in-doubt units of work. It must back out (roll back) the open units of work.
type Snapshot struct {
	queues map[string][]message // persistent messages by queue name
	// IDs of the units of work that have uncommitted changes
	Open []string
	// IDs of the units of work that are prepared and wait for a commit decision
	InDoubt []string
	// Queued is the number of messages that the queues hold by the workload's own count.
	Queued int
}

// MessageCount returns the number of messages.
func (snap Snapshot) MessageCount() int {
	n := 0
	for _, list := range snap.queues {
		n += len(list)
	}
	return n
}

// QueueCount returns the number of queues.
func (snap Snapshot) QueueCount() int { return len(snap.queues) }

// TakeSnapshot reads the messages on the queues of the workload of a queue manager or
// queue-sharing group. If a queue cannot be read, it returns the messages of the others
// together with an error.
func TakeSnapshot(e *sim.Estate, target string) (snap Snapshot, err error) {
	work := e.Workload(target)
	if work == nil {
		return snap, fmt.Errorf("%s has no workload", target)
	}
	snap.queues = map[string][]message{}
	_, snap.Queued = work.Counts()
	group := e.Group(target)
	qmgr := e.Engine(target)
	if group == nil && qmgr == nil {
		return snap, fmt.Errorf("queue manager %s is not running", target)
	}
	if qmgr != nil {
		for _, u := range qmgr.Units() {
			switch {
			case u.Prepared:
				snap.InDoubt = append(snap.InDoubt, fmt.Sprint(u.ID))
			case u.Changes > 0:
				snap.Open = append(snap.Open, fmt.Sprint(u.ID))
			}
		}
	}
	for _, q := range work.Profile().Queues {
		var found []engine.Message
		var readErr error
		snap.queues[q.Name] = nil // record empty queues too
		if group != nil {
			found, readErr = group.Connect(target).Browse(q.Name)
		} else {
			found, readErr = qmgr.Browse(q.Name)
		}
		if readErr != nil {
			err = fmt.Errorf("reading the messages of %s: %w", q.Name, readErr)
			continue
		}
		for _, m := range found {
			snap.add(q.Name, m)
		}
	}
	return snap, err
}

// Lost returns how many of the messages that the workload counted before a failure are
// missing or changed after the recovery.
func Lost(before, after Snapshot) int {
	intact := 0
	for name, list := range before.queues {
		intact += countIntact(list, after.queues[name])
	}
	return max(before.Queued-intact, 0)
}

// countIntact returns how many of the messages before are unchanged in after.
func countIntact(before, after []message) (intact int) {
	found := make(map[uint64]message, len(after))
	for _, m := range after {
		found[m.sequence] = m
	}
	for _, m := range before {
		if m.equal(found[m.sequence]) {
			intact++
		}
	}
	return intact
}

// add records a message if it is persistent.
func (snap *Snapshot) add(queue string, m engine.Message) {
	if m.Persistent {
		snap.queues[queue] = append(snap.queues[queue], message{m.Sequence, m.PutTime, sha256.Sum256(m.Body)})
	}
}

// Differences describes how two snapshots of one workload, taken before and after a
// recovery, differ.
func Differences(before, after Snapshot) []string {
	var diffs []string
	for _, name := range slices.Sorted(maps.Keys(before.queues)) {
		was, is := before.queues[name], after.queues[name]
		if !slices.EqualFunc(was, is, message.equal) {
			diffs = append(diffs, fmt.Sprintf("%s: the messages or their order changed: %d before, %d after, %d of them intact",
				name, len(was), len(is), countIntact(was, is)))
		}
	}
	if !slices.Equal(before.InDoubt, after.InDoubt) {
		diffs = append(diffs, fmt.Sprintf("in-doubt units of work changed from %s to %s", FormatUnits(before.InDoubt), FormatUnits(after.InDoubt)))
	}
	if len(after.Open) > 0 {
		diffs = append(diffs, "the restart did not back out these units of work: "+FormatUnits(after.Open))
	}
	return diffs
}

// FormatUnits lists IDs of units of work.
func FormatUnits(ids []string) string {
	return cmp.Or(strings.Join(ids, ", "), "none")
}
