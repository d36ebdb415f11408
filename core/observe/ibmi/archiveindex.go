package ibmi

import (
	"cmp"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// archivedReceiver is a receiver that has at least one copy in a store.
type archivedReceiver struct {
	lifetime
	key      observe.CopyKey
	copy     recovery.Copy // a verified copy, if there is one
	verified bool          // if false, the copy only shows that the receiver existed
}

// boundary is the start or the end of a receiver: the moment at which the journal began
// writing to it (attached it) or stopped (detached it).
type boundary struct {
	id       recovery.SegmentID
	time     mq.Timestamp // attach time at the start, detach time at the end
	sequence uint64       // first sequence number at the start, last at the end; 0 if unknown
	// link is the receiver that IBM i reports as the previous one (at the start) or the
	// next one (at the end). It is empty if none is reported, and for archived receivers.
	link recovery.SegmentID
}

func (r *archivedReceiver) startBoundary() boundary {
	return boundary{id: r.key.Segment, time: r.start, sequence: r.key.First}
}
func (r *archivedReceiver) endBoundary() boundary {
	return boundary{id: r.key.Segment, time: r.end, sequence: r.key.Last}
}
func (r Receiver) startBoundary() boundary { return boundary{r.ID, r.Attach, r.First, r.Previous} }
func (r Receiver) endBoundary() boundary   { return boundary{r.ID, r.Detach, r.Last, r.Next} }

// archiveIndex finds archived receivers by name and by adjacency.
//
// The name alone cannot identify a receiver, because names are reused. Receiver B is
// adjacent to, and follows, receiver A if:
//   - B was attached within one second of when A was detached, and
//   - B's first sequence number is A's last plus one, unless B restarts at 1 or one of
//     the numbers is unknown.
//
// Names only narrow the search. MQ generates names that end in a five-digit "name
// number": AMQA000124 has the name number 124, and is normally followed by AMQA000125.
type archiveIndex struct {
	all    []*archivedReceiver // sorted by attach time
	byName map[recovery.SegmentID][]*archivedReceiver
	ends   boundaryIndex // by detach time and last sequence number
	starts boundaryIndex // by attach time and first sequence number
	// excludedNames holds the names that the searches skip, because a receiver of that
	// name is on the system or already on the timeline.
	excludedNames map[recovery.SegmentID]bool
	cursor        int // index into the slice all, at which nextBeforeGap continues
}

// newArchiveIndex indexes the copies for which the function include returns true. A copy
// without an attach time or a detach time is skipped. Without a detach time, it may have
// been made while the receiver was attached.
func newArchiveIndex(copies []recovery.Copy, include func(recovery.SegmentID) bool) *archiveIndex {
	index := &archiveIndex{
		byName: make(map[recovery.SegmentID][]*archivedReceiver), excludedNames: make(map[recovery.SegmentID]bool),
		ends: newBoundaryIndex(), starts: newBoundaryIndex(),
	}
	known := make(map[observe.CopyKey]*archivedReceiver)
	for _, c := range copies {
		key := receiverKey(c)
		if key.Opened == 0 || key.Closed == 0 || !include(c.Segment) {
			continue
		}
		archived := known[key]
		if archived == nil {
			archived = &archivedReceiver{start: mq.TimestampOrZero(c.Opened), end: mq.TimestampOrZero(c.Closed), key: key, copy: c}
			known[key] = archived
			index.all = append(index.all, archived)
		}
		if c.Verified && (!archived.verified || archived.copy.Offline && !c.Offline) {
			archived.copy = c
			archived.verified = true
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
// with either the sequence number or the name number. The time alone would match too
// many, because recording the media image of a deep queue fills several receivers per
// second.
type boundaryIndex struct {
	bySequence, byNameNumber map[boundaryKey][]*archivedReceiver
	byTime                   map[int64][]*archivedReceiver
}

type boundaryKey struct {
	second int64  // Unix time
	number uint64 // sequence number or name number
}

// noNameNumber is the name number under which names that MQ did not generate are
// indexed. It is one more than the highest real name number.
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

// near returns the receivers that could be adjacent to edge. direction is -1 to search
// for a predecessor and 1 for a successor. The result may contain duplicates.
//
// The time of a candidate must be within one second of edge. If the name number of the
// adjacent receiver can be predicted, a candidate must also have that name number, the
// sequence number wantedSequence, or a name that MQ did not generate.
func (i boundaryIndex) near(edge boundary, wantedSequence uint64, direction int) []*archivedReceiver {
	name, canPredict := parseReceiverName(edge.id.Name)
	predicted := uint64(name.number+direction+numberRange) % numberRange
	if link, ok := parseReceiverName(edge.link.Name); ok {
		predicted = uint64(link.number)
	} else if edge.link.Name != "" {
		canPredict = false // the linked receiver has a name that MQ did not generate
	}
	var found []*archivedReceiver
	for second := edge.time.UnixOrZero() - 1; second <= edge.time.UnixOrZero()+1; second++ {
		if !canPredict {
			found = append(found, i.byTime[second]...)
			continue
		}
		if wantedSequence > 0 {
			found = append(found, i.bySequence[boundaryKey{second, wantedSequence}]...)
		}
		found = append(found, i.byNameNumber[boundaryKey{second, predicted}]...)
		found = append(found, i.byNameNumber[boundaryKey{second, noNameNumber}]...)
	}
	return found
}

// predecessor returns the archived receiver that directly precedes the start boundary next.
// It returns nil if there is none, or if several match equally well. Both the times and
// the sequence numbers are compared, because a queue manager that was restored to an
// older state reuses sequence numbers. The search does not depend on the order of
// times, so it also works after the clock was set back.
func (i *archiveIndex) predecessor(next boundary) *archivedReceiver {
	wantedSequence := uint64(0) // 0 means that the number cannot be predicted
	if next.sequence > 1 {
		wantedSequence = next.sequence - 1
	}
	return i.best(next, i.ends.near(next, wantedSequence, -1), -1, func(candidate *archivedReceiver) boundaryMatch {
		return boundaryMatch{
			time:              candidate.end,
			sequenceMatches:   wantedSequence > 0 && candidate.key.Last == wantedSequence,
			sequenceConflicts: wantedSequence > 0 && candidate.key.Last > 0 && candidate.key.Last != wantedSequence,
		}
	})
}

// successor is like [archiveIndex.predecessor], but returns the receiver that directly
// follows the end boundary previous.
func (i *archiveIndex) successor(previous boundary) *archivedReceiver {
	wantedSequence := uint64(0)
	if previous.sequence > 0 {
		wantedSequence = previous.sequence + 1
	}
	return i.best(previous, i.starts.near(previous, wantedSequence, 1), 1, func(candidate *archivedReceiver) boundaryMatch {
		return boundaryMatch{
			time:              candidate.start,
			sequenceMatches:   wantedSequence > 0 && candidate.key.First == wantedSequence,
			sequenceConflicts: wantedSequence > 0 && candidate.key.First > 1 && candidate.key.First != wantedSequence,
		}
	})
}

// boundaryMatch compares a candidate with a boundary. If a sequence number is unknown
// or has restarted at 1, both booleans are false.
type boundaryMatch struct {
	time              mq.Timestamp // the candidate's time on the side that faces the boundary
	sequenceMatches   bool
	sequenceConflicts bool
}

// best returns the candidate that matches edge best, or nil if there is none or several
// match equally well. A matching sequence number counts most, then a time in the very
// same second, then a consecutive name.
//
// If edge has a link, only the linked receiver qualifies. Without a link, a candidate
// with a generated name of the same journal needs a consecutive name or a matching
// sequence number; the time alone is not enough.
func (i *archiveIndex) best(edge boundary, candidates []*archivedReceiver, direction int, compare func(*archivedReceiver) boundaryMatch) *archivedReceiver {
	var found *archivedReceiver
	bestScore := -1
	tied := false
	for _, candidate := range candidates {
		id := candidate.key.Segment
		match := compare(candidate)
		if candidate == found || match.sequenceConflicts || i.excludedNames[id] || id == edge.id || edge.link.Name != "" && edge.link != id {
			continue
		}
		hasConsecutiveName := isNeighbour(edge.id.Name, id.Name, direction)
		if !hasConsecutiveName && !match.sequenceMatches && edge.link != id && sameSeries(edge.id.Name, id.Name) {
			continue
		}
		score := 0
		if match.sequenceMatches {
			score += 4
		}
		if match.time.UnixOrZero() == edge.time.UnixOrZero() {
			score += 2
		}
		if hasConsecutiveName {
			score++
		}
		if score >= bestScore {
			tied = score == bestScore
			found = candidate
			bestScore = score
		}
	}
	if tied {
		return nil
	}
	return found
}

// nextBeforeGap returns the newest archived receiver that is certainly older than the
// start boundary next, with receivers missing in between. It returns nil if there is
// none. It ignores a receiver whose name occurs more than once in the index.
//
// Each call continues where the previous one stopped, so the boundaries must be passed
// from newest to oldest.
func (i *archiveIndex) nextBeforeGap(next boundary) *archivedReceiver {
	for ; i.cursor >= 0; i.cursor-- {
		candidate := i.all[i.cursor]
		id := candidate.key.Segment
		switch {
		case i.excludedNames[id] || len(i.byName[id]) > 1:
		case id == next.link || isNeighbour(next.id.Name, id.Name, -1):
			// It has the name of the direct predecessor, but did not match as such.
		case candidate.leavesGap(next):
			return candidate
		}
	}
	return nil
}

// leavesGap reports whether r ended before next began, with something missing in between.
// If the times match, only the sequence numbers can show a gap.
func (r *archivedReceiver) leavesGap(next boundary) bool {
	if r.key.Opened > next.time.UnixOrZero() || r.key.Closed > next.time.UnixOrZero()+1 {
		return false
	}
	if next.sequence > 1 && r.key.Last > 0 {
		return r.key.Last+1 < next.sequence
	}
	return !timesMatch(r.end, next.time)
}

// excludeName excludes a name from all later searches.
func (i *archiveIndex) excludeName(id recovery.SegmentID) { i.excludedNames[id] = true }
