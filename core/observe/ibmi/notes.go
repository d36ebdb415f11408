package ibmi

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// noteRanges returns the ranges that notes require, with the timeline's index plus one as
// the position. holds has a hold on the whole log for each note that cannot be located.
func (jr *journalReader) noteRanges(timeline []slot) (ranges, holds []recovery.RequiredRange) {
	for _, n := range observe.KeepingNotes(jr.notes) {
		switch i := jr.locateNote(timeline, n); {
		case n.RangeKind() == recovery.RangeUnknown:
			holds = append(holds, jr.HoldForNote(n, "has an unknown kind"))
		case i < 0 && jr.isGone(n.Segment):
			f := finding.New(finding.SegmentMissing, "%s needs the journal from %s, which is neither on the system nor in a store", n, n.Segment)
			f.BlocksDeletion = false // the hold does that, and the list of receivers is sound
			jr.Report(f.WithRemedy(finding.GiveUpNotedLog))
			holds = append(holds, recovery.RequiredRange{Kind: recovery.Hold, From: 1, Source: n.String(), NoteID: n.ID})
		case i < 0:
			holds = append(holds, jr.HoldForNote(n, fmt.Sprintf("names %q, which is neither on the system nor in a store", n.Segment)))
		default:
			ranges = append(ranges, recovery.RequiredRange{Kind: n.RangeKind(), From: recovery.Position(i + 1), Name: timeline[i].segment.ID.Name, Source: n.String(), NoteID: n.ID})
		}
	}
	return ranges, holds
}

// locateNote returns the index of the first slot that a note requires, or -1.
func (jr *journalReader) locateNote(timeline []slot, n agentstate.Note) int {
	i := findSlot(timeline, recoveryPoint{library: n.Library, name: n.Segment})
	switch {
	case n.RangeKind() != recovery.Replay:
		return i
	case i >= 0:
		return min(i+1, len(timeline)-1) // the attached receiver has not been replayed completely
	}
	// A replayed receiver may have been deleted, so look for its successor.
	return slices.IndexFunc(timeline, func(s slot) bool {
		id := s.segment.ID
		return (n.Library == "" || n.Library == id.Library) &&
			(isNeighbour(n.Segment, id.Name, 1) || s.present && n.Segment != "" && jr.listed[id].Previous.Name == n.Segment)
	})
}

// isGone reports whether a receiver that is not on the timeline has existed, and is known to be lost.
func (jr *journalReader) isGone(name string) bool {
	isOlder, _ := isAhead(jr.state.Journal.Attached.Name, name)
	return isOlder && !slices.ContainsFunc(jr.Inventory.Findings, finding.Finding.HidesSegments)
}
