package restore

import (
	"fmt"
	"strconv"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file reports the segments that a restore cannot provide.

// missingRange is a required segment, or a sequence of consecutive extents, that is
// neither on the system nor in a store.
type missingRange struct {
	first, last recovery.SegmentID
	count       int // number of segments
}

// appendMissing adds the missing segment s to list, which is ordered newest first. If s
// is an extent that directly precedes the last range in the list, it extends that range
// instead.
//
// One s can stand for several consecutive missing extents. For example, if s is named
// S0000005.LOG and s.To-s.From is 2, it stands for S0000005.LOG to S0000007.LOG.
func appendMissing(list []missingRange, s recovery.Segment) []missingRange {
	kind, number, err := mq.ParseExtent(s.ID.Name)
	if err != nil || kind != mq.LogExtent { // for example, a journal receiver
		return append(list, missingRange{first: s.ID, last: s.ID, count: 1})
	}
	added := missingRange{first: s.ID, last: s.ID, count: 1}
	if s.To > s.From {
		added.count = int(s.To-s.From) + 1
		added.last.Name = mq.ExtentName(number + added.count - 1)
	}
	if n := len(list); n > 0 {
		newer := &list[n-1]
		_, newerNumber, err := mq.ParseExtent(newer.first.Name)
		if err == nil && newer.first.QueueManager == s.ID.QueueManager && mq.ExtentDistance(number, newerNumber) == added.count {
			newer.first, newer.count = added.first, newer.count+added.count
			return list
		}
	}
	return append(list, added)
}

// result returns the failure that is reported for the range.
func (m missingRange) result() Result {
	result := Result{Segment: m.first, State: sdk.Failed, Evidence: "required, but neither on the system nor in a store"}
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
// from an earlier log of the queue manager, and otherwise "". A log that is re-created
// uses the same extent names again. Copies from an earlier log are not restored by
// default, but they are the right ones if the queue manager itself was restored from a
// backup of that log. stored lists the segments in the stores, from all logs.
func (m missingRange) otherLogHint(stored []storedSegment) string {
	hint := ""
	for _, seg := range stored {
		isExtent := seg.opened.IsZero() // only receivers have times
		if c := seg.copies[0]; seg.id() == m.first && isExtent {
			hint += fmt.Sprintf("; store %s has copies from an earlier log (%s): if the queue manager was restored from a backup of that log, restore %s@%.*s..%s",
				c.Store, c.Incarnation, m.first.Name, minChecksumDigits, c.SHA256, m.last.Name)
		}
	}
	return hint
}

// rangeGaps returns a failure for each gap in the ranges that the operator asked to
// restore. arguments holds these ranges, as FIRST..LAST, and stored holds the segments in
// the stores. A gap is one or more segments that have no verified copy and are not on the
// system.
func rangeGaps(stored []storedSegment, snap snapshot.Snapshot, arguments []string) []Result {
	// Each segment covers a range of numbers. For a receiver, these are the sequence
	// numbers of its journal entries. An extent covers one number: 5 for S0000005.LOG.
	// There is no gap if each segment begins one after the end of the previous one.
	lastByFirst := make(map[string]uint64) // for the segments on the system; the keys are decimal
	for _, segment := range snap.Segments {
		lastByFirst[segment.Metadata.First], _ = strconv.ParseUint(segment.Metadata.Last, 10, 64)
	}
	var gaps []Result
	for _, argument := range arguments {
		list, _ := selectByName(stored, []string{argument}) // newest first; validated by the caller
		for i := 1; i < len(list); i++ {
			older, newer := list[i], list[i-1]
			coveredUpTo := older.key().Last
			for lastByFirst[strconv.FormatUint(coveredUpTo+1, 10)] > coveredUpTo { // skip the segments that are on the system
				coveredUpTo = lastByFirst[strconv.FormatUint(coveredUpTo+1, 10)]
			}
			if newer.key().First > coveredUpTo+1 {
				gaps = append(gaps, Result{Segment: older.id(), Last: newer.id(), State: sdk.Failed,
					Evidence: "a segment between these two is not on the system and has no verified copy; run mqhk archive verify"})
			}
		}
	}
	return gaps
}
