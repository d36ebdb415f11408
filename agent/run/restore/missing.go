package restore

import (
	"fmt"
	"strconv"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// missingRange is a required segment, or a sequence of consecutive extents, that is
// neither on the system nor in a store.
type missingRange struct {
	first, last recovery.SegmentID
	count       int // number of segments
}

// appendMissing adds a segment to a list that is ordered newest first, and merges
// adjacent extents into one range. In an inventory, one entry s can stand for several
// consecutive missing extents: it has the name of the first, and its positions From and
// To count extents.
func appendMissing(list []missingRange, s recovery.Segment) []missingRange {
	kind, number, err := mq.ParseExtent(s.ID.Name)
	if err != nil || kind != mq.LogExtent {
		return append(list, missingRange{s.ID, s.ID, 1})
	}
	added := missingRange{s.ID, s.ID, 1}
	if s.To > s.From {
		added.count = int(s.To-s.From) + 1
		added.last.Name = mq.ExtentName(number + added.count - 1)
	}
	if n := len(list); n > 0 {
		newer := &list[n-1]
		_, next, err := mq.ParseExtent(newer.first.Name)
		if err == nil && newer.first.QueueManager == s.ID.QueueManager && mq.ExtentDistance(number, next) == added.count {
			newer.first, newer.count = added.first, newer.count+added.count
			return list
		}
	}
	return append(list, added)
}

// result returns the failure that is reported for the range.
func (m missingRange) result() Result {
	result := Result{Segment: m.first, State: plugins.Failed, Evidence: "required, but neither on the system nor in a store"}
	if m.count > 1 {
		result.Last, result.Evidence = m.last, fmt.Sprintf("%d extents are required, but neither on the system nor in a store", m.count)
	}
	return result
}

// Name returns the name of the segment, or the first and last names of a range.
func (r Result) Name() string {
	if r.Last == (recovery.SegmentID{}) {
		return r.Segment.String()
	}
	return r.Segment.String() + " .. " + r.Last.String()
}

// otherLogHint returns advice for the operator if the first missing extent has a copy
// from an earlier log of the queue manager, and otherwise "". Such copies are not
// restored by default, but they are the right ones if the queue manager itself was
// restored from a backup of that log.
func (m missingRange) otherLogHint(all []storedSegment) string {
	hint := ""
	for _, seg := range all {
		if c := seg.copies[0]; seg.id() == m.first && seg.opened.IsZero() {
			hint += fmt.Sprintf("; store %s has copies from an earlier log (%s): if the queue manager was restored from a backup of that log, restore %s@%.*s..%s",
				c.Store, c.Incarnation, m.first.Name, minChecksumDigits, c.SHA256, m.last.Name)
		}
	}
	return hint
}

// rangeGaps returns a failure for each gap in a range FIRST..LAST that the operator
// requested. A gap is one or more segments that have no verified copy and are not on the
// system.
func rangeGaps(all []storedSegment, snap snapshot.Snapshot, arguments []string) []Result {
	// Each segment covers a range of numbers: an extent has the number in its name, and a
	// receiver has the sequence numbers of its journal entries. Consecutive segments have
	// consecutive numbers.
	onSystem := make(map[string]uint64) // maps the first number of each segment on the system to its last
	for _, metadata := range snap.Segments {
		onSystem[metadata.Metadata.First], _ = strconv.ParseUint(metadata.Metadata.Last, 10, 64)
	}
	var gaps []Result
	for _, argument := range arguments {
		list, _ := selectByName(all, []string{argument}) // newest first; validated by the caller
		for i := 1; i < len(list); i++ {
			older, newer := list[i], list[i-1]
			last := older.key().Last
			for onSystem[strconv.FormatUint(last+1, 10)] > last { // skip the segments that are on the system
				last = onSystem[strconv.FormatUint(last+1, 10)]
			}
			if newer.key().First > last+1 {
				gaps = append(gaps, Result{Segment: older.id(), Last: newer.id(), State: plugins.Failed,
					Evidence: "a segment between these two is not on the system and has no verified copy; run mqhk archive verify"})
			}
		}
	}
	return gaps
}
