package run

import (
	"fmt"
	"strconv"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// missing is what is needed and nowhere: one segment, or a run of extents, of which
// every number between its ends is missing.
type missing struct {
	first, last recovery.SegmentID
	count       int // of extents
}

// appendMissing adds a segment to what is lost, newest first. An inventory has the
// ends of a run of lost extents; positions in it count extents.
func appendMissing(list []missing, s recovery.Segment) []missing {
	kind, number, err := mq.ParseExtent(s.ID.Name)
	if err != nil || kind != mq.LogExtent {
		return append(list, missing{s.ID, s.ID, 1})
	}
	run := missing{s.ID, s.ID, 1}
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

func (m missing) restored() Restored {
	one := Restored{Segment: m.first, State: plugins.Failed, Evidence: "it is needed, and neither on the system nor in a store"}
	if m.count > 1 {
		one.Last, one.Evidence = m.last, fmt.Sprintf("%d extents are needed, and neither on the system nor in a store", m.count)
	}
	return one
}

// Name names the segment, or the first and the last of several.
func (r Restored) Name() string {
	if r.Last == (recovery.SegmentID{}) {
		return r.Segment.String()
	}
	return r.Segment.String() + " .. " + r.Last.String()
}

// otherLogHint explains how to restore missing extents that were archived before
// a log reset. After a backup was restored, those copies are the right ones.
func (m missing) otherLogHint(all []stored) string {
	hint := ""
	for _, k := range all {
		if c := k.copies[0]; k.id() == m.first && k.opened.IsZero() {
			hint += fmt.Sprintf("; store %s has copies from an earlier log (%s): if the queue manager was restored from a backup of that log, restore %s@%.*s..%s",
				c.Store, c.Incarnation, m.first.Name, minChecksumDigits, c.SHA256, m.last.Name)
		}
	}
	return hint
}

// rangeGaps returns a failure for each place where a requested range skips
// segments that have no verified copy and are not on the system.
func rangeGaps(all []stored, seen look, arguments []string) []Restored {
	// Extents are numbered by their names, receivers by their journal entries.
	onSystem := make(map[string]uint64) // last number, by first
	for _, p := range seen.Segments {
		onSystem[p.Facts.First], _ = strconv.ParseUint(p.Facts.Last, 10, 64)
	}
	var gaps []Restored
	for _, argument := range arguments {
		list, _ := named(all, []string{argument}) // newest first; validated by the caller
		for i := 1; i < len(list); i++ {
			older, newer := list[i], list[i-1]
			last := older.key().Last
			for onSystem[strconv.FormatUint(last+1, 10)] > last {
				last = onSystem[strconv.FormatUint(last+1, 10)]
			}
			if newer.key().First > last+1 {
				gaps = append(gaps, Restored{Segment: older.id(), Last: newer.id(), State: plugins.Failed,
					Evidence: "a segment between these two is not on the system and has no verified copy; run mqhk archive verify"})
			}
		}
	}
	return gaps
}
