package observe

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// ReadNotes reads the notes on a queue manager whose log consists of extents or receivers.
// There, a position is the name of a segment.
func (o *Observer) ReadNotes() []agentstate.Note {
	response := o.queryAgent(mq.Note, agentstate.NotesQuery)
	notes, problems := agentstate.DecodeNotes(o.Target.Name, response.Body)
	o.reportInvalid(mq.Note, agentstate.NotesQuery, problems...)
	for i, n := range notes {
		notes[i].Segment = cmp.Or(n.Segment, n.Position)
	}
	return notes
}

// KeepingNotes returns the notes that keep some of the log: data backups, notes of an
// unknown kind, and the newest replay of each backup queue manager. Each of those is
// tracked separately, because the progress of one must not release what another needs.
func KeepingNotes(notes []agentstate.Note) []agentstate.Note {
	var keeping, replays []agentstate.Note
	for _, n := range notes {
		i := slices.IndexFunc(replays, func(other agentstate.Note) bool {
			return slices.Equal(strings.Fields(other.Text), strings.Fields(n.Text))
		})
		switch {
		case n.Kind == agentstate.Saved || n.Kind == agentstate.Shipped:
		case n.Kind != agentstate.Replayed:
			keeping = append(keeping, n)
		case i < 0:
			replays = append(replays, n)
		case !n.At.Before(replays[i].At):
			replays[i] = n
		}
	}
	return append(keeping, replays...)
}

// HoldForNote reports that it is unknown which segments a note requires, and returns a hold
// from position 1, which precedes every segment.
func (o *Observer) HoldForNote(n agentstate.Note, reason string) recovery.RequiredRange {
	o.Report(finding.New(finding.NotePositionUnknown, "%s %s: the whole log is kept", n, reason).About("note " + n.ID))
	return recovery.RequiredRange{Kind: recovery.Hold, From: 1, Source: n.String()}
}
