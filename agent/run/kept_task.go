package run

import (
	"slices"
	"sort"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/policies"
)

// savedTask returns the saved form of a job's plan.
func savedTask(j job, plugin record.Plugin, plan plugins.Plan) KeptTask {
	t := KeptTask{
		Target: j.target.Name, Platform: string(j.target.Platform),
		Policy: j.policy.Name, PolicyDigest: policies.Digest(j.policy), Task: j.task.Name,
		Plugin: plugin, Strategy: j.task.Strategy.String(), Promise: guaranteeRecord(effectiveStrategy(j)),
		Findings: append(append([]finding.Finding{}, plan.Findings...), plan.Decision.Findings...),
		Managers: []KeptManager{}, Actions: []KeptAction{},
	}
	for _, manager := range plan.Decision.Managers {
		m := NewQueueManager(manager.Inventory)
		if j.info().StablePositions {
			restart := RestartPosition(manager.Inventory)
			m.Restart = &restart
		}
		t.Managers = append(t.Managers, m)
		for i, s := range manager.Inventory.Segments {
			countSegment(&t.Totals, s, manager.Verdicts[i])
		}
	}
	unsaved := unsavedSegments(plan)
	for _, a := range plan.Actions {
		t.Actions = append(t.Actions, newAction(a, a.Kind == plugins.KindDelete && unsaved[a.Segment]))
	}
	return t
}

// NewQueueManager returns the recovery points of an inventory and the segments from the
// oldest point onwards.
func NewQueueManager(inv recovery.Inventory) KeptManager {
	m := KeptManager{Name: inv.QueueManager, Incarnation: inv.Incarnation, Points: []KeptMark{}, Segments: []string{}}
	if !inv.Observed.IsZero() {
		m.Observed = inv.Observed.Format(time.RFC3339)
	}
	written := writtenSegments(inv.Segments)
	oldest := len(written)
	for _, n := range inv.Needs {
		if isRecoveryPoint(n.Kind) {
			at := segmentIndex(written, n)
			oldest = min(oldest, max(at, 0))
			m.Points = append(m.Points, KeptMark{n.Kind.String(), n.Name, n.Entry, n.Source, at})
		}
	}
	for i := range m.Points {
		m.Points[i].Position -= oldest
	}
	for _, s := range written[oldest:] {
		m.Segments = append(m.Segments, segmentName(s.ID))
	}
	return m
}

// isRecoveryPoint reports whether a kind of range begins at one of the queue manager's
// own recovery points. These only move forward, whereas holds, notes and units of work
// come and go.
func isRecoveryPoint(k recovery.NeedKind) bool {
	switch k {
	case recovery.Restart, recovery.Media, recovery.Published, recovery.PageSet, recovery.Structure:
		return true
	default:
		return false
	}
}

// writtenSegments omits empty segments, which follow the newest one in no particular
// order.
func writtenSegments(segments []recovery.Segment) []recovery.Segment {
	return slices.DeleteFunc(slices.Clone(segments), func(s recovery.Segment) bool {
		return s.State == recovery.Empty || s.State == recovery.Reuse
	})
}

// segmentIndex returns the index of the segment that a range names. After a tie the range
// may begin in an older segment, which is used if the range names none. It returns -1 if
// the range begins before all segments.
func segmentIndex(segments []recovery.Segment, n recovery.Need) int {
	from := sort.Search(len(segments), func(i int) bool { return segments[i].From > n.From }) - 1
	if n.Name != "" {
		for i := max(from, 0); i < len(segments); i++ {
			if segments[i].ID.Name == n.Name {
				return i
			}
		}
	}
	return from
}

func segmentName(id recovery.SegmentID) string {
	if id.Name == "" {
		return ""
	}
	return id.String()
}
