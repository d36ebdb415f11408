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

// This file saves a queue manager's recovery points in a plan, and later checks that none
// of them has moved back. A recovery point is the oldest log entry that one kind of
// recovery needs. If it has moved back, the segments that the plan deletes may be needed
// again.
//
// An inventory gives each recovery point as the start of a recovery.RequiredRange. A
// [Point] locates it by Position, an index into a list of segments, oldest first. For a
// saved point that list is QueueManager.Segments. For a current point it is the result of
// writtenSegments. The two kinds of index cannot be compared directly.

// NewQueueManager returns the state that a plan saves for one queue manager: the recovery
// points of its inventory, and the names of the segments from the oldest point onwards.
func NewQueueManager(inv recovery.Inventory) QueueManager {
	m := QueueManager{Name: inv.QueueManager, Incarnation: inv.Incarnation, Points: []Point{}, Segments: []string{}}
	if !inv.Observed.IsZero() {
		m.Observed = inv.Observed.Format(time.RFC3339)
	}
	written := writtenSegments(inv.Segments)
	oldestIndex := len(written)
	for _, required := range inv.Required {
		if isRecoveryPoint(required.Kind) {
			index := segmentIndex(written, required)
			oldestIndex = min(oldestIndex, max(index, 0))
			m.Points = append(m.Points, Point{Kind: required.Kind.String(), Segment: required.Name, Entry: required.Entry, Source: required.Source, Position: index})
		}
	}
	// The segments before the oldest point are not saved, so shift the indexes to match.
	for i := range m.Points {
		m.Points[i].Position -= oldestIndex
	}
	for _, s := range written[oldestIndex:] {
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

// writtenSegments returns the segments that contain log data. It omits those that are
// empty or waiting for reuse, which an inventory lists after the newest segment in no
// particular order.
func writtenSegments(segments []recovery.Segment) []recovery.Segment {
	return slices.DeleteFunc(slices.Clone(segments), func(s recovery.Segment) bool {
		return s.State == recovery.Empty || s.State == recovery.Reuse
	})
}

// segmentIndex returns the index of the segment that a required range names. If the range
// names no listed segment, it returns the index of the segment in which the range begins,
// or -1 if the range begins before all segments.
//
// The named segment can be newer than the one in which the range begins: if several
// segments match the time of a recovery point, the range begins in the oldest of them.
func segmentIndex(segments []recovery.Segment, required recovery.RequiredRange) int {
	// the last segment that starts at or before the range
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

// regression returns a message if a current recovery point is older than the saved one or
// cannot be compared with it. Otherwise it returns "".
//
// It is stricter than recovery.MovedBack, which ignores points whose segments no longer
// exist. That is sufficient for two snapshots of one run, but hours can pass before a
// plan is approved. Every saved kind of point must therefore still be known, and must be
// shown not to have moved back.
func (m QueueManager) regression(current recovery.Inventory) string {
	// On z/OS, log positions can be compared directly.
	if m.Restart != nil {
		return snapshot.RestartRegression(*m.Restart, current)
	}
	if why := recovery.MovedBack(m.inventory(), current); why != "" {
		return why
	}
	segments := writtenSegments(current.Segments)
	for _, saved := range m.oldestPoints() {
		currentPoint, ok := oldestOfKind(segments, current.Required, saved.Kind)
		switch {
		case !ok:
			return fmt.Sprintf("the %s point was %s and is now unknown", saved.Kind, describePoint(saved))
		case currentPoint.isBefore(saved):
			return fmt.Sprintf("the %s point was %s and is now %s", saved.Kind, describePoint(saved), describePoint(currentPoint))
		case !m.isAtOrAfter(saved, segments, currentPoint):
			return fmt.Sprintf("the %s point was %s and is now %s: cannot verify that it has not moved backwards", saved.Kind, describePoint(saved), describePoint(currentPoint))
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
			oldest, found = Point{Kind: kind, Segment: required.Name, Entry: required.Entry, Source: required.Source, Position: index}, true
		}
	}
	return oldest, found
}

// isBefore reports whether p and other are in the same segment, were reported by the same
// message or command, and p has the earlier time. If the system's clock was set back, a
// point that has advanced also looks earlier; the operator must then make a new plan.
func (p Point) isBefore(other Point) bool {
	// The first word of Source names the message or command.
	source, _, _ := strings.Cut(p.Source, " ")
	otherSource, _, _ := strings.Cut(other.Source, " ")
	at, err := mq.ParseTimestamp(p.Entry)
	otherAt, otherErr := mq.ParseTimestamp(other.Entry)
	return p.Segment == other.Segment && source == otherSource && err == nil && otherErr == nil &&
		!at.IsZero() && at.WholeSeconds().Before(otherAt.WholeSeconds().Time)
}

// isAtOrAfter reports whether currentPoint is known to be in the same segment as the
// saved point, or in a newer one. currentPoint.Position is an index into segments, the
// current list, and saved.Position is an index into m.Segments, the saved list.
//
// For example, let the saved list be A B C, with the saved point in B:
//   - If B still exists, the current point must be in B or after it in the current list.
//   - If B has been deleted, which is normal once it is no longer required, the current
//     point may be in C, which follows B in the saved list.
//   - It may also be in a segment D that is not in the saved list, provided that A or C
//     still exists and precedes D. D is then newer than all saved segments.
func (m QueueManager) isAtOrAfter(saved Point, segments []recovery.Segment, currentPoint Point) bool {
	if currentPoint.Position < 0 || saved.Position < 0 {
		return false
	}
	currentIndexByName := make(map[string]int, len(segments)) // -1 for an empty or duplicate name, which identifies no segment
	for i, s := range segments {
		name := segmentName(s.ID)
		if _, duplicate := currentIndexByName[name]; duplicate || name == "" {
			currentIndexByName[name] = -1
			continue
		}
		currentIndexByName[name] = i
	}
	if savedIndex, ok := currentIndexByName[m.nameAt(saved.Position)]; ok && savedIndex >= 0 {
		return currentPoint.Position >= savedIndex
	}
	currentName := segmentName(segments[currentPoint.Position].ID)
	if currentIndexByName[currentName] < 0 {
		return false
	}
	followsSaved := false // a segment from the saved list precedes currentPoint
	for i, name := range m.Segments {
		if name == currentName {
			return i > saved.Position
		}
		if currentIndex, ok := currentIndexByName[name]; ok && currentIndex >= 0 && currentIndex < currentPoint.Position {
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
