package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/shell"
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

// AddRevert tells the observer of a time at which a run found that the log had gone back.
func (o *Observer) AddRevert(at time.Time) {
	if at.After(o.revertedAt) {
		o.revertedAt = at
	}
}

// predatesRevert reports whether a note was added before the last revert was found. The ID shows that even
// if a clock has gone back with the log, and the time shows it for the note of another ledger.
func (o *Observer) predatesRevert(n agentstate.Note) bool {
	id, _ := strconv.ParseInt(n.ID, 10, 64)                               // 0 if only another ledger has the note
	isTimeWrong := !o.Observed.IsZero() && o.revertedAt.After(o.Observed) // no new note could end the warning
	return id > 0 && id <= o.lastOldNoteID || n.At.Before(o.revertedAt) && !isTimeWrong
}

// CheckNotesAfterRevert warns of each note that is older than the last revert. Its backup may belong to
// the log that a restore has discarded. Only the operator knows which backup was restored, so the
// note goes on keeping its log.
func (o *Observer) CheckNotesAfterRevert(notes []agentstate.Note) {
	for _, n := range KeepingNotes(notes) {
		if !o.predatesRevert(n) || n.RangeKind() == recovery.RangeUnknown {
			continue
		}
		object := "note " + n.ID
		// This is also the reason if the note's segment is not in the log.
		o.Inventory.Findings = slices.DeleteFunc(o.Inventory.Findings, func(f finding.Finding) bool {
			return f.Code == finding.NotePositionUnknown && f.Object == object
		})
		f := finding.New(finding.NotePositionUnknown, "%s (segment %s) may belong to a discarded log: mqhk found at %s that the log had gone back to an older state",
			n, n.Segment, o.revertedAt.UTC().Format(time.RFC3339))
		o.Report(f.About(object).WithRemedy("%s", remedyAfterRevert(n)))
	}
}

// plainText matches the texts that can be part of a remedy. Whoever can write beside the log can add a note.
var plainText = lazyregexp.New(`^\w[\w ,.:/-]*$`)

func remedyAfterRevert(n agentstate.Note) string {
	id := n.ID
	if _, err := strconv.Atoi(id); err != nil { // only another ledger has given it an ID
		id = "ID"
	}
	if n.Kind == agentstate.Replayed {
		return "If the backup queue manager has replayed log that is newer than the backup that you restored, create it again from a new backup. " +
			"In either case, add a new note for it (mqhk note replayed), with the same text as before."
	}
	args := []string{"--segment", recovery.SegmentID{Library: n.Library, Name: n.Segment}.String()}
	if plainText.MatchString(n.Text) {
		args = slices.Insert(args, 0, n.Text)
	}
	quoted, _ := shell.Line(args...) // the ledger accepts only printable notes
	return fmt.Sprintf("If the note's backup was taken between the backup that you restored and the restore, or before a cold start, it cannot be rolled forward: "+
		"discard it, and end the note. A restore that was only a test does not count. Any other backup needs a new note first: `mqhk note data-backup {target} %s`. "+
		"Then end the old note: `mqhk note end {target} %s`.", quoted, id)
}

// HoldForNote reports that it is unknown which segments a note requires, and returns a hold
// from position 1, which precedes every segment.
func (o *Observer) HoldForNote(n agentstate.Note, reason string) recovery.RequiredRange {
	o.Report(finding.New(finding.NotePositionUnknown, "%s %s: the whole log is kept", n, reason).About("note " + n.ID))
	return recovery.RequiredRange{Kind: recovery.Hold, From: 1, Source: n.String(), NoteID: n.ID}
}
