package ibmi

import (
	"cmp"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// This file indexes the archived receivers, so that the predecessor or successor of a
// receiver can be found when it is no longer on the system. Names alone cannot identify
// it, because they are reused. Two receivers are adjacent if the detach time and last
// sequence number of one lead to the attach time and first sequence number of the other.
// The results go on the timeline, the ordered list of a journal's receivers (see [slot]).

// archivedReceiver is a receiver that has at least one copy in a store.
type archivedReceiver struct {
	lifetime
	key      observe.CopyKey
	copy     recovery.Copy // a verified copy, if there is one
	verified bool          // if false, the copy only shows that the receiver existed
}

// boundary is the start or end of a receiver, where a neighbour is searched for.
type boundary struct {
	id       recovery.SegmentID
	stamp    mq.Timestamp       // attach or detach time
	sequence uint64             // first or last sequence number; 0 if unknown
	link     recovery.SegmentID // the neighbour that the system names on this side; empty if none
}

func (r *archivedReceiver) startBoundary() boundary {
	return boundary{id: r.key.Segment, stamp: r.start, sequence: r.key.First}
}
func (r *archivedReceiver) endBoundary() boundary {
	return boundary{id: r.key.Segment, stamp: r.end, sequence: r.key.Last}
}
func (r Receiver) startBoundary() boundary { return boundary{r.ID, r.Attach, r.First, r.Previous} }
func (r Receiver) endBoundary() boundary   { return boundary{r.ID, r.Detach, r.Last, r.Next} }

// archiveIndex finds archived receivers by name and by adjacency.
type archiveIndex struct {
	all    []*archivedReceiver // sorted by attach time
	byName map[recovery.SegmentID][]*archivedReceiver
	ends   boundaryIndex // by detach time and last sequence number
	starts boundaryIndex // by attach time and first sequence number
	// usedNames holds the names that are listed or already on the timeline.
	usedNames map[recovery.SegmentID]bool
	cursor    int // index in all of the next candidate for beforeGap
}

// newArchiveIndex indexes the copies that include accepts. A copy without a detach time
// is skipped, because it may have been made while the receiver was attached.
func newArchiveIndex(copies []recovery.Copy, include func(recovery.SegmentID) bool) *archiveIndex {
	index := &archiveIndex{
		byName: make(map[recovery.SegmentID][]*archivedReceiver), usedNames: make(map[recovery.SegmentID]bool),
		ends: newBoundaryIndex(), starts: newBoundaryIndex(),
	}
	known := make(map[observe.CopyKey]*archivedReceiver)
	for _, c := range copies {
		key := observe.KeyOf(c)
		if key.Opened == 0 || key.Closed == 0 || !include(c.Segment) {
			continue
		}
		archived := known[key]
		if archived == nil {
			archived = &archivedReceiver{lifetime{start: mq.TimestampOrZero(c.Opened), end: mq.TimestampOrZero(c.Closed)}, key, c, false}
			known[key] = archived
			index.all = append(index.all, archived)
		}
		if c.Verified && !archived.verified {
			archived.copy, archived.verified = c, true
		}
	}
	slices.SortStableFunc(index.all, func(a, b *archivedReceiver) int {
		return cmp.Or(cmp.Compare(a.key.Opened, b.key.Opened), cmp.Compare(a.key.First, b.key.First))
	})
	for _, archived := range index.all {
		index.byName[archived.key.Segment] = append(index.byName[archived.key.Segment], archived)
		index.ends.add(archived.key.Closed, archived.key.Last, archived)
		index.starts.add(archived.key.Opened, archived.key.First, archived)
	}
	index.cursor = len(index.all) - 1
	return index
}

// boundaryIndex finds receivers by the time of a boundary, in whole seconds, together
// with either the sequence number or the number in the name. The time alone is not
// selective enough: media images of deep queues fill several receivers per second.
type boundaryIndex struct {
	bySequence, byNameNumber map[boundaryKey][]*archivedReceiver
	byTime                   map[int64][]*archivedReceiver
}

type boundaryKey struct {
	second int64
	number uint64
}

// noNameNumber is the key of names that MQ did not generate.
const noNameNumber = numberRange

func newBoundaryIndex() boundaryIndex {
	return boundaryIndex{make(map[boundaryKey][]*archivedReceiver), make(map[boundaryKey][]*archivedReceiver), make(map[int64][]*archivedReceiver)}
}

func (i boundaryIndex) add(second int64, sequence uint64, archived *archivedReceiver) {
	if sequence > 0 {
		i.bySequence[boundaryKey{second, sequence}] = append(i.bySequence[boundaryKey{second, sequence}], archived)
	}
	key := boundaryKey{second, noNameNumber}
	if name, ok := parseReceiverName(archived.key.Segment.Name); ok {
		key.number = uint64(name.number)
	}
	i.byNameNumber[key] = append(i.byNameNumber[key], archived)
	i.byTime[second] = append(i.byTime[second], archived)
}

// near returns the receivers within one second of edge that have the sequence number
// wantedSequence or a neighbour's name. direction is -1 to search for a predecessor and 1
// for a successor. The result may contain duplicates.
func (i boundaryIndex) near(edge boundary, wantedSequence uint64, direction int) []*archivedReceiver {
	name, generated := parseReceiverName(edge.id.Name)
	number := uint64(name.number+direction+numberRange) % numberRange
	if link, ok := parseReceiverName(edge.link.Name); ok {
		number = uint64(link.number)
	} else if edge.link.Name != "" {
		generated = false
	}
	var found []*archivedReceiver
	for second := edge.stamp.UnixOrZero() - 1; second <= edge.stamp.UnixOrZero()+1; second++ {
		if !generated {
			found = append(found, i.byTime[second]...)
			continue
		}
		if wantedSequence > 0 {
			found = append(found, i.bySequence[boundaryKey{second, wantedSequence}]...)
		}
		found = append(found, i.byNameNumber[boundaryKey{second, number}]...)
		found = append(found, i.byNameNumber[boundaryKey{second, noNameNumber}]...)
	}
	return found
}

// before returns the archived receiver that directly precedes next, or nil if there is
// none or several match equally well. The times must match, and so must the sequence
// numbers if both are known and have not restarted at 1. Both checks are needed because a
// queue manager restored to an older state reuses sequence numbers. Nothing is sorted by
// time here, so clock changes do not matter.
func (i *archiveIndex) before(next boundary) *archivedReceiver {
	wantedSequence := uint64(0)
	if next.sequence > 1 {
		wantedSequence = next.sequence - 1
	}
	return i.best(next, i.ends.near(next, wantedSequence, -1), -1, func(candidate *archivedReceiver) boundaryMatch {
		return boundaryMatch{candidate.end, wantedSequence > 0 && candidate.key.Last == wantedSequence, wantedSequence > 0 && candidate.key.Last > 0 && candidate.key.Last != wantedSequence}
	})
}

// after is like before, for the receiver that directly follows previous.
func (i *archiveIndex) after(previous boundary) *archivedReceiver {
	wantedSequence := uint64(0)
	if previous.sequence > 0 {
		wantedSequence = previous.sequence + 1
	}
	return i.best(previous, i.starts.near(previous, wantedSequence, 1), 1, func(candidate *archivedReceiver) boundaryMatch {
		return boundaryMatch{candidate.start, wantedSequence > 0 && candidate.key.First == wantedSequence, wantedSequence > 0 && candidate.key.First > 1 && candidate.key.First != wantedSequence}
	})
}

// boundaryMatch describes how a candidate meets a boundary.
type boundaryMatch struct {
	stamp             mq.Timestamp
	sequenceMatches   bool
	sequenceConflicts bool
}

// best returns the best matching candidate, or nil if several match equally well. A
// matching sequence number counts most, then the exact second, then the name. A candidate
// must match the boundary's link if it has one. Among names that MQ generated, a matching
// time alone is not enough.
func (i *archiveIndex) best(edge boundary, candidates []*archivedReceiver, direction int, compare func(*archivedReceiver) boundaryMatch) *archivedReceiver {
	var found *archivedReceiver
	bestScore, tied := -1, false
	for _, candidate := range candidates {
		id, match := candidate.key.Segment, compare(candidate)
		if candidate == found || match.sequenceConflicts || i.usedNames[id] || id == edge.id || edge.link.Name != "" && edge.link != id {
			continue
		}
		neighbour := isNeighbour(edge.id.Name, id.Name, direction)
		if !neighbour && !match.sequenceMatches && edge.link != id && sameSeries(edge.id.Name, id.Name) {
			continue
		}
		score := 0
		if match.sequenceMatches {
			score += 4
		}
		if match.stamp.UnixOrZero() == edge.stamp.UnixOrZero() {
			score += 2
		}
		if neighbour {
			score++
		}
		if score >= bestScore {
			found, bestScore, tied = candidate, score, score == bestScore
		}
	}
	if tied {
		return nil
	}
	return found
}

// beforeGap returns the newest archived receiver that is certainly older than next but
// not adjacent to it, or nil. The receiver's name must be unique in the index.
func (i *archiveIndex) beforeGap(next boundary) *archivedReceiver {
	for ; i.cursor >= 0; i.cursor-- {
		candidate := i.all[i.cursor]
		id := candidate.key.Segment
		switch {
		case i.usedNames[id] || len(i.byName[id]) > 1:
		case id == next.link || isNeighbour(next.id.Name, id.Name, -1):
		case candidate.leavesGap(next):
			return candidate
		}
	}
	return nil
}

// leavesGap reports whether r ended before next began, with something missing in between.
// If the times match, only the sequence numbers can show a gap.
func (r *archivedReceiver) leavesGap(next boundary) bool {
	if r.key.Opened > next.stamp.UnixOrZero() || r.key.Closed > next.stamp.UnixOrZero()+1 {
		return false
	}
	if next.sequence > 1 && r.key.Last > 0 {
		return r.key.Last+1 < next.sequence
	}
	return !timesMatch(r.end, next.stamp)
}

// markUsed marks a name as used on the timeline.
func (i *archiveIndex) markUsed(id recovery.SegmentID) { i.usedNames[id] = true }
