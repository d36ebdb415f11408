package multi

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// addNoteRanges adds the log ranges that notes require. Recovery from a data backup reads
// the log from the note's extent on. A backup queue manager, which replays the log, needs
// everything after the last extent that it replayed.
func (r *logReader) addNoteRanges() {
	for _, n := range observe.KeepingNotes(r.notes) {
		switch kind := n.RangeKind(); kind {
		case recovery.DataBackup:
			r.addNoteRange(n, kind, 0 /* skip */)
		case recovery.Replay:
			r.addNoteRange(n, kind, 1 /* skip */)
		default:
			r.holdForNote(n, "has an unknown kind")
		}
	}
	r.CheckNotesAfterRevert(r.notes)
}

// notedSaved returns the time of the latest "saved" note for each extent number. Notes
// count only with manual log management, which has no other record of saved extents.
func (r *logReader) notedSaved() map[int]time.Time {
	saved := make(map[int]time.Time)
	if r.Inventory.Remover != recovery.ByHousekeeper {
		return saved
	}
	for _, n := range r.notes {
		kind, number, err := mq.ParseExtent(n.Segment)
		if n.Kind == agentstate.Saved && err == nil && kind == mq.LogExtent && !r.predatesLog(n.At) && n.At.After(saved[number]) {
			saved[number] = n.At
		}
	}
	return saved
}

// addNoteRange adds a required range that begins at the note's extent if skip is 0, or at
// the next extent if skip is 1. The range is added even if its extents no longer exist,
// so that the loss is reported.
func (r *logReader) addNoteRange(n agentstate.Note, kind recovery.RangeKind, skip int) {
	if len(r.listed) == 0 && !r.isCurrentKnown {
		return // there is nothing to delete, and no current extent to measure offsets from
	}
	extentKind, number, err := mq.ParseExtent(n.Segment)
	// Offset 0 is the current extent, and older extents are negative.
	offset := r.offsetOf(number) + skip
	switch {
	case err != nil || extentKind != mq.LogExtent:
		r.holdForNote(n, fmt.Sprintf("names %q, which is not a log extent", n.Segment))
	case r.beforeCreation(n.At):
		r.holdForNote(n, "predates this log")
	case offset > 0:
		r.holdForNote(n, "needs the log starting at "+mq.ExtentName(number+skip)+", which has not been written yet")
	case offset < -maxOffsetBehind:
		r.holdForNote(n, "names "+n.Segment+", whose number is not clearly older than "+mq.ExtentName(r.origin))
	default:
		r.addRequired(kind, offset, recovery.OriginNote, n.String(), false /* fromErrorLog */)
		r.required[len(r.required)-1].NoteID = n.ID
	}
}

func (r *logReader) holdForNote(n agentstate.Note, reason string) {
	r.facts.FirstCopy = ""
	r.required = append(r.required, requiredExtents{offset: 0, RequiredRange: r.HoldForNote(n, reason)})
}
