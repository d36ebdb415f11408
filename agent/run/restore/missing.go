package restore

import (
	"fmt"
	"strconv"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// missingRange is a required segment, or a run of consecutive extents, that is neither on
// the system nor in a store.
type missingRange struct {
	first, last recovery.SegmentID
	count       int // of extents
}

// appendMissing adds a segment to a list that is ordered newest first, merging adjacent
// extents. An inventory lists only the ends of a run of missing extents; its positions
// count extents.
func appendMissing(list []missingRange, s recovery.Segment) []missingRange {
	kind, number, err := mq.ParseExtent(s.ID.Name)
	if err != nil || kind != mq.LogExtent {
		return append(list, missingRange{s.ID, s.ID, 1})
	}
	run := missingRange{s.ID, s.ID, 1}
	if s.To > s.From {
		run.count = int(s.To-s.From) + 1
		run.last.Name = mq.ExtentName(number + run.count - 1)
	}
	if n := len(list); n > 0 {
		newer := &list[n-1]
		_, next, err := mq.ParseExtent(newer.first.Name)
		if err == nil && newer.first.QueueManager == s.ID.QueueManager && mq.ExtentDistance(number, next) == run.count {
			newer.first, newer.count = run.first, newer.count+run.count
			return list
		}
	}
	return append(list, run)
}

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

// otherLogHint explains how to restore missing extents that were archived before
// a log reset. After a backup was restored, those copies are the right ones.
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

// rangeGaps returns a failure for each place where a requested range skips
// segments that have no verified copy and are not on the system.
func rangeGaps(all []storedSegment, snap snapshot.Snapshot, arguments []string) []Result {
	// Extents are numbered by their names, receivers by their journal entries.
	onSystem := make(map[string]uint64) // last number, by first
	for _, metadata := range snap.Segments {
		onSystem[metadata.Facts.First], _ = strconv.ParseUint(metadata.Facts.Last, 10, 64)
	}
	var gaps []Result
	for _, argument := range arguments {
		list, _ := selectByName(all, []string{argument}) // newest first; validated by the caller
		for i := 1; i < len(list); i++ {
			older, newer := list[i], list[i-1]
			last := older.key().Last
			for onSystem[strconv.FormatUint(last+1, 10)] > last {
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
