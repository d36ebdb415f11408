package demo

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/humanize"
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

func (m message) String() string {
	return fmt.Sprintf("message %d, put %s", m.sequence, m.put.Format(time.RFC3339))
}

// snapshot holds the messages and units of work (transactions) of a queue manager at one
// time. The demo takes one before a failure and one after the recovery, and compares
// them.
//
// A recovery must restore the committed persistent messages, in order, and keep the
// in-doubt units of work. It must back out (roll back) the open units of work.
type snapshot struct {
	queues map[string][]message // persistent messages by queue name
	// IDs of the units of work that have uncommitted changes
	open []string
	// IDs of the units of work that are prepared and wait for a commit decision
	inDoubt []string
}

func (snap snapshot) messageCount() int {
	n := 0
	for _, list := range snap.queues {
		n += len(list)
	}
	return n
}

// takeSnapshot reads every message of a queue manager or queue-sharing group.
func (s *session) takeSnapshot(ctx context.Context, manager string) (snapshot, error) {
	snap := snapshot{queues: map[string][]message{}}
	err := s.updateEstate(ctx, func(e *sim.Estate) error {
		if group := e.Group(manager); group != nil {
			return snap.readGroup(group, manager)
		}
		qmgr := e.Engine(manager)
		if qmgr == nil {
			return fmt.Errorf("queue manager %s is not running", manager)
		}
		for _, u := range qmgr.Units() {
			switch {
			case u.Prepared:
				snap.inDoubt = append(snap.inDoubt, fmt.Sprint(u.ID))
			case u.Changes > 0:
				snap.open = append(snap.open, fmt.Sprint(u.ID))
			}
		}
		return snap.readQueues(ctx, qmgr)
	})
	return snap, err
}

// readQueues reads the messages of all queues except the SYSTEM queues.
func (snap *snapshot) readQueues(ctx context.Context, qmgr *engine.Engine) error {
	for _, o := range qmgr.Objects() {
		name := o.Ref.Name
		if o.Ref.Kind != engine.Queue || strings.HasPrefix(name, "SYSTEM.") {
			continue
		}
		snap.queues[name] = nil // record empty queues too
		err := qmgr.Browse(name, func(got engine.Message) bool {
			snap.add(name, got)
			return ctx.Err() == nil
		})
		if err != nil {
			return fmt.Errorf("reading the messages of %s: %w", name, err)
		}
	}
	return ctx.Err()
}

// add records a message if it is persistent.
func (snap *snapshot) add(queue string, m engine.Message) {
	if m.Persistent {
		snap.queues[queue] = append(snap.queues[queue], message{m.Sequence, m.PutTime, sha256.Sum256(m.Body)})
	}
}

const maxDifferencesShown = 5

// differences describes each difference between the snapshots taken before and after a
// recovery.
func differences(before, after snapshot) []string {
	var diffs []string
	for _, name := range slices.Sorted(maps.Keys(mergeMaps(before.queues, after.queues))) {
		diffs = append(diffs, queueDifferences(name, before.queues[name], after.queues[name])...)
	}
	if !slices.Equal(before.inDoubt, after.inDoubt) {
		diffs = append(diffs, fmt.Sprintf("in-doubt units of work changed from %s to %s", formatUnits(before.inDoubt), formatUnits(after.inDoubt)))
	}
	if len(after.open) > 0 {
		diffs = append(diffs, "the restart did not back out these units of work: "+formatUnits(after.open))
	}
	return diffs
}

func mergeMaps(a, b map[string][]message) map[string][]message {
	both := maps.Clone(a)
	if both == nil {
		both = map[string][]message{}
	}
	maps.Copy(both, b)
	return both
}

// queueDifferences compares the messages of one queue.
func queueDifferences(name string, before, after []message) []string {
	if slices.EqualFunc(before, after, message.equal) {
		return nil
	}
	var diffs []string
	unmatched := make(map[uint64]message, len(after))
	for _, m := range after {
		unmatched[m.sequence] = m
	}
	for _, m := range before {
		switch got, ok := unmatched[m.sequence]; {
		case !ok:
			diffs = append(diffs, fmt.Sprintf("%s: %s, is missing", name, m))
		case !got.equal(m):
			diffs = append(diffs, fmt.Sprintf("%s: %s, has changed", name, m))
		}
		delete(unmatched, m.sequence)
	}
	for _, sequence := range slices.Sorted(maps.Keys(unmatched)) {
		diffs = append(diffs, fmt.Sprintf("%s: %s, is unexpected", name, unmatched[sequence]))
	}
	if len(diffs) == 0 {
		diffs = append(diffs, name+": the order of the messages has changed")
	}
	return diffs
}

// verifyRecovery returns an error unless a queue manager or group has exactly the
// messages and in-doubt units of work of the snapshot before. recovery names the recovery
// in the error, such as "the restart".
func (s *session) verifyRecovery(ctx context.Context, manager string, before snapshot, recovery string) error {
	after, err := s.takeSnapshot(ctx, manager)
	if err != nil {
		return err
	}
	if diffs := differences(before, after); len(diffs) > 0 {
		if more := len(diffs) - maxDifferencesShown; more > 0 {
			diffs = append(diffs[:maxDifferencesShown], fmt.Sprintf("and %d more differences", more))
		}
		return fmt.Errorf("%s restored %d of %d committed persistent messages:\n  %s", recovery, after.messageCount(), before.messageCount(), strings.Join(diffs, "\n  "))
	}
	return nil
}

// verifyAndPrint calls verifyRecovery and prints the result. failure and recovery name
// the two events in the text, such as "the crash" and "the restart".
func (s *session) verifyAndPrint(ctx context.Context, manager string, before snapshot, failure, recovery string) error {
	if err := s.verifyRecovery(ctx, manager, before, recovery); err != nil {
		return err
	}
	return s.explain("Committed persistent messages before %s: %s; after %s: %s, all "+
		"identical.\nCompared the order, put time and content of each message on %s.",
		failure, humanize.Comma(before.messageCount()), recovery, humanize.Comma(before.messageCount()), formatCount(len(before.queues), "queue"))
}

func formatUnits(ids []string) string {
	if len(ids) == 0 {
		return "none"
	}
	return strings.Join(ids, ", ")
}
