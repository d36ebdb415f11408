package run

import (
	"context"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// look is the host's own snapshot of a target, indexed by segment.
type look struct {
	platform.Snapshot
	there   map[recovery.SegmentID]recovery.Segment // the segments on the system
	stable  bool                                    // see platform.Info.StablePositions
	started string                                  // start time of the queue manager; empty if unknown or not queried
}

// lookAt observes a target through its driver.
func lookAt(ctx context.Context, asker mq.Asker, target mq.Target, task platform.Retention) (look, error) {
	driver := drivers.For(target)
	snapshot, err := driver.Observe(ctx, asker, target, task)
	if err != nil {
		return look{}, err
	}
	l := newLook(snapshot)
	l.stable = driver.Info().StablePositions
	return l, nil
}

func newLook(snapshot platform.Snapshot) look {
	l := look{Snapshot: snapshot, there: make(map[recovery.SegmentID]recovery.Segment, len(snapshot.Segments))}
	for _, inv := range snapshot.Inventories {
		for _, s := range inv.Segments {
			if _, twice := l.there[s.ID]; s.State != recovery.Absent && !twice {
				l.there[s.ID] = s
			}
		}
	}
	return l
}

// readStart records the queue manager's start time, so that a restart between two
// snapshots is detected. A restart does not matter where positions are stable.
func (l *look) readStart(ctx context.Context, asker mq.Asker, target mq.Target) {
	if !l.stable {
		l.started = observe.ReadStart(ctx, asker, target)
	}
}

// whole says why the list of segments can't be relied on; empty: it can.
func (l look) whole() string {
	for _, inv := range l.Inventories {
		for _, f := range inv.Open {
			if f.Severity == finding.Critical {
				return f.Text
			}
		}
	}
	return ""
}

// segment finds a segment that is on the system.
func (l look) segment(id recovery.SegmentID) (recovery.Segment, bool) {
	s, ok := l.there[id]
	return s, ok
}

// stands says why a segment that was to be deleted is not gone; empty: it is.
// What has another fingerprint is another receiver, of which names come again;
// the name of a file comes again only where somebody had a hand in it, and
// nothing was deleted then that this run could answer for.
func (l look) stands(id recovery.SegmentID, fingerprint string) string {
	there, ok := l.segment(id)
	switch {
	case ok && (l.stable || there.Fingerprint == fingerprint):
		return "it is still there"
	case l.Directory == "":
		return ""
	case ok:
		return "it is there, and was changed: " + there.Fingerprint
	case l.Foreign[id.Name]:
		return "something else has its name"
	}
	return ""
}

// saved tells whether a verified copy of the segment is in a store.
func (l look) saved(id recovery.SegmentID) bool {
	_, ok := l.copyOf(id)
	return ok
}

// copyOf gives the verified copy of a segment.
func (l look) copyOf(id recovery.SegmentID) (recovery.Copy, bool) {
	for _, inv := range l.Inventories {
		for _, c := range inv.Copies {
			if c.Segment == id && c.Verified {
				return c, true
			}
		}
	}
	return recovery.Copy{}, false
}

// present counts the segments on the system, and their bytes.
func (l look) present() (count int, bytes int64) {
	for _, inv := range l.Inventories {
		for _, s := range inv.Segments {
			if s.State != recovery.Absent {
				count++
				bytes += s.Bytes
			}
		}
	}
	return count, bytes
}

// departed says why a later look is not at the same queue manager's log as an
// earlier one, going forward in time; empty: it is. Within one incarnation
// recovery points only move forward (design, The second key).
func departed(earlier, later look) string {
	if len(earlier.Inventories) != len(later.Inventories) {
		return "another number of queue managers answers"
	}
	if earlier.started != "" && later.started != "" && earlier.started != later.started {
		return fmt.Sprintf("the queue manager was started anew: it ran since %s, and since %s now", earlier.started, later.started)
	}
	for i, before := range earlier.Inventories {
		after := later.Inventories[i]
		switch {
		case before.QueueManager != after.QueueManager:
			return fmt.Sprintf("queue manager %s answers in place of %s", after.QueueManager, before.QueueManager)
		case before.Incarnation != after.Incarnation && later.whole() != "":
			return strings.TrimPrefix(later.whole(), before.QueueManager+": ") // it does not tell all that it is
		case before.Incarnation != after.Incarnation:
			return fmt.Sprintf("%s is not what it was: %q then, %q now", before.QueueManager, before.Incarnation, after.Incarnation)
		}
		why := recovery.WentBack(before, after)
		if later.stable { // names do not identify positions: active log data sets are reused
			why = restartWentBack(restartPosition(before), after)
		}
		if why != "" {
			return strings.TrimSpace(before.QueueManager + ": " + why)
		}
	}
	return ""
}

// restartPosition returns where the restart range begins, or 0 if that is unknown.
func restartPosition(inv recovery.Inventory) recovery.Position {
	for _, n := range inv.Needs {
		if n.Kind == recovery.Restart {
			return n.From
		}
	}
	return 0
}

// restartWentBack describes a restart range that now begins before an earlier
// position, or returns "". An unknown restart point already blocks deletion.
func restartWentBack(earlier recovery.Position, now recovery.Inventory) string {
	for _, n := range now.Needs {
		if n.Kind == recovery.Restart && n.From < earlier {
			return fmt.Sprintf("the restart point went back from the log at RBA %X to the log at RBA %X", earlier, n.From)
		}
	}
	return ""
}
