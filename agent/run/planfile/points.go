package planfile

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// NewQueueManager returns the recovery points of an inventory and the segments from the
// oldest point onwards.
func NewQueueManager(inv recovery.Inventory) QueueManager {
	m := QueueManager{Name: inv.QueueManager, Incarnation: inv.Incarnation, Points: []Point{}, Segments: []string{}}
	if !inv.Observed.IsZero() {
		m.Observed = inv.Observed.Format(time.RFC3339)
	}
	written := writtenSegments(inv.Segments)
	oldest := len(written)
	for _, required := range inv.Required {
		if isRecoveryPoint(required.Kind) {
			index := segmentIndex(written, required)
			oldest = min(oldest, max(index, 0))
			m.Points = append(m.Points, Point{required.Kind.String(), required.Name, required.Entry, required.Source, index})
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
func isRecoveryPoint(k recovery.RangeKind) bool {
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

// segmentIndex returns the index of the segment that a range names or, if it names none,
// of the one in which it begins. The two can differ: if several segments match the time
// of a recovery point, the range begins in the oldest. It returns -1 if the range begins
// before all segments.
func segmentIndex(segments []recovery.Segment, required recovery.RequiredRange) int {
	from := sort.Search(len(segments), func(i int) bool { return segments[i].From > required.From }) - 1
	if required.Name != "" {
		for i := max(from, 0); i < len(segments); i++ {
			if segments[i].ID.Name == required.Name {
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

// regression describes a recovery point that is older than in the plan or cannot be
// compared with it, or returns "".
//
// recovery.MovedBack ignores points whose segments no longer exist, which is right for two
// snapshots of one run. Hours can pass before a plan is approved, so here every kind of
// point must be known again and provably not be older.
func (m QueueManager) regression(current recovery.Inventory) string {
	if m.Restart != nil {
		return snapshot.RestartRegression(*m.Restart, current)
	}
	if why := recovery.MovedBack(m.inventory(), current); why != "" {
		return why
	}
	segments := writtenSegments(current.Segments)
	for _, saved := range m.oldestPoints() {
		fresh, ok := oldestOfKind(segments, current.Required, saved.Kind)
		switch {
		case !ok:
			return fmt.Sprintf("the %s point was %s and is now unknown", saved.Kind, describePoint(saved))
		case fresh.isBefore(saved):
			return fmt.Sprintf("the %s point was %s and is now %s", saved.Kind, describePoint(saved), describePoint(fresh))
		case !m.isAtOrAfter(saved, segments, fresh):
			return fmt.Sprintf("the %s point was %s and is now %s: cannot verify that it has not moved backwards", saved.Kind, describePoint(saved), describePoint(fresh))
		}
	}
	return ""
}

// inventory returns the saved recovery points as an inventory.
func (m QueueManager) inventory() recovery.Inventory {
	inv := recovery.Inventory{QueueManager: m.Name, Incarnation: m.Incarnation}
	for _, point := range m.Points {
		inv.Required = append(inv.Required, recovery.RequiredRange{Kind: recovery.ParseRangeKind(point.Kind), Name: point.Segment, Entry: point.Entry, Source: point.Source})
	}
	return inv
}

// oldestPoints returns the oldest recovery point of each kind.
func (m QueueManager) oldestPoints() []Point {
	var list []Point
	indexByKind := make(map[string]int)
	for _, point := range m.Points {
		i, seen := indexByKind[point.Kind]
		switch {
		case !seen:
			indexByKind[point.Kind] = len(list)
			list = append(list, point)
		case point.Position < list[i].Position:
			list[i] = point
		}
	}
	return list
}

// oldestOfKind returns the oldest current recovery point of a kind, with its index in
// segments.
func oldestOfKind(segments []recovery.Segment, ranges []recovery.RequiredRange, kind string) (Point, bool) {
	var oldest Point
	found := false
	for _, required := range ranges {
		if required.Kind.String() != kind {
			continue
		}
		if index := segmentIndex(segments, required); !found || index < oldest.Position {
			oldest, found = Point{kind, required.Name, required.Entry, required.Source, index}, true
		}
	}
	return oldest, found
}

// isBefore reports whether p precedes other within one segment, according to the times
// from the same source. A clock that was set back looks the same; the plan must then be
// made again.
func (p Point) isBefore(other Point) bool {
	source, _, _ := strings.Cut(p.Source, " ")
	otherSource, _, _ := strings.Cut(other.Source, " ")
	at, err := mq.ParseTimestamp(p.Entry)
	otherAt, otherErr := mq.ParseTimestamp(other.Entry)
	return p.Segment == other.Segment && source == otherSource && err == nil && otherErr == nil &&
		!at.IsZero() && at.WholeSeconds().Before(otherAt.WholeSeconds().Time)
}

// isAtOrAfter reports whether a fresh recovery point is in the saved point's segment or a
// newer one.
//
// If the saved point's segment still exists, the current order decides. If it has been
// deleted, which is normal once it is no longer required, the saved order decides. A
// segment that is not in the saved list and follows one that is must be newer than all of
// them.
func (m QueueManager) isAtOrAfter(saved Point, segments []recovery.Segment, fresh Point) bool {
	if fresh.Position < 0 || saved.Position < 0 {
		return false
	}
	index := make(map[string]int, len(segments)) // -1 for a duplicate name, which proves nothing
	for i, s := range segments {
		name := segmentName(s.ID)
		if _, twice := index[name]; twice || name == "" {
			index[name] = -1
			continue
		}
		index[name] = i
	}
	if current, ok := index[m.nameAt(saved.Position)]; ok && current >= 0 {
		return fresh.Position >= current
	}
	freshName := segmentName(segments[fresh.Position].ID)
	if index[freshName] < 0 {
		return false
	}
	followsSaved := false // a saved segment precedes the fresh point
	for i, name := range m.Segments {
		if name == freshName {
			return i > saved.Position
		}
		if current, ok := index[name]; ok && current >= 0 && current < fresh.Position {
			followsSaved = true
		}
	}
	return followsSaved
}

// nameAt returns the name of the segment at a position, or "".
func (m QueueManager) nameAt(position int) string {
	if position < 0 || position >= len(m.Segments) {
		return ""
	}
	return m.Segments[position]
}

func describePoint(p Point) string {
	switch {
	case p.Segment == "" && p.Entry == "":
		return "before all known segments"
	case p.Segment == "":
		return "in an unnamed segment at " + p.Entry
	case p.Entry == "":
		return "in " + p.Segment
	}
	return "in " + p.Segment + " at " + p.Entry
}
