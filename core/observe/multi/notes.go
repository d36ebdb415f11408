package multi

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// These are the kinds of note (docs/transcript.md). Each note names one extent. Only
// data-backup and replayed notes prevent the deletion of extents.
const (
	dataBackupNote = "data-backup" // the data was backed up; recovery reads the log from the extent on
	replayedNote   = "replayed"    // a backup queue manager has replayed the log up to the extent
	savedNote      = "saved"       // the extent was saved by other means
	shippedNote    = "shipped"     // the extent was sent to a backup queue manager
)

// note is a record, made with "mqhk note", of something that an operator or a script did
// outside mqhk, such as taking a backup.
type note struct {
	id, kind string
	at       time.Time
	extent   string // extent name, not validated
	text     string // free text; in a replayed note, it identifies the backup queue manager
}

// String identifies the note in reports.
func (n note) String() string {
	return fmt.Sprintf("note %s %s %s", n.id, n.kind, n.at.Format(time.RFC3339))
}

// readNotes reads the notes from the agent.
func (r *logReader) readNotes() {
	// AgentTable sets the observation time to that of its response. Keep the previous
	// time.
	observed, now := r.Observed, r.Now
	t := r.AgentTable(mq.Note, observe.NotesQuery, "ID", "AT", "KIND", "SEGMENT")
	r.Observed, r.Now = observed, now
	for _, row := range t.Rows() {
		n := note{id: row.Text("ID"), kind: strings.ToLower(row.Text("KIND")), extent: strings.ToUpper(row.Text("SEGMENT")), text: strings.Join(strings.Fields(row.Text("TEXT")), " ")}
		if n.extent == "" {
			n.extent = strings.ToUpper(row.Text("POSITION"))
		}
		var err error
		if n.at, err = observe.ParseTime(row.Text("AT")); err != nil {
			r.AddFinding(finding.ResponseInvalid, "note in line %d: %v", row.Line, err)
			continue
		}
		r.notes = append(r.notes, n)
	}
}

// addNoteRanges adds the log ranges that notes require. Recovery from a data backup reads
// the log from the note's extent on. A backup queue manager, which replays the log, needs
// everything after the last extent that it replayed.
func (r *logReader) addNoteRanges() {
	for _, n := range r.notes {
		switch n.kind {
		case savedNote, shippedNote, replayedNote:
		case dataBackupNote:
			r.addNoteRange(n, recovery.DataBackup, 0 /* skip */)
		default:
			r.holdForNote(n, "has an unknown kind")
		}
	}
	for _, n := range r.lastReplays() {
		r.addNoteRange(n, recovery.Replay, 1 /* skip */)
	}
}

// lastReplays returns the newest "replayed" note of each backup queue manager. They are
// told apart by the note's text. Each is tracked separately, because the progress of one
// must not release extents that another still needs.
func (r *logReader) lastReplays() []note {
	var last []note
	for _, n := range r.notes {
		if n.kind != replayedNote {
			continue
		}
		i := slices.IndexFunc(last, func(other note) bool { return other.text == n.text })
		switch {
		case i < 0:
			last = append(last, n)
		case !n.at.Before(last[i].at):
			last[i] = n
		}
	}
	return last
}

// notedSaved returns the time of the latest "saved" note for each extent number. Notes
// count only with manual log management, which has no other record of saved extents.
func (r *logReader) notedSaved() map[int]time.Time {
	saved := make(map[int]time.Time)
	if r.Inventory.Remover != recovery.ByHousekeeper {
		return saved
	}
	for _, n := range r.notes {
		kind, number, err := mq.ParseExtent(n.extent)
		if n.kind == savedNote && err == nil && kind == mq.LogExtent && !r.predatesLog(n.at) && n.at.After(saved[number]) {
			saved[number] = n.at
		}
	}
	return saved
}

// addNoteRange adds a required range that begins at the note's extent if skip is 0, or at
// the next extent if skip is 1. The range is added even if its extents no longer exist,
// so that the loss is reported.
func (r *logReader) addNoteRange(n note, kind recovery.RangeKind, skip int) {
	if len(r.listed) == 0 && !r.isCurrentKnown {
		return // there is nothing to delete, and no current extent to measure offsets from
	}
	extentKind, number, err := mq.ParseExtent(n.extent)
	// Offset 0 is the current extent, and older extents are negative.
	offset := r.offsetOf(number) + skip
	switch {
	case err != nil || extentKind != mq.LogExtent:
		r.holdForNote(n, fmt.Sprintf("names %q, which is not a log extent", n.extent))
	case r.beforeCreation(n.at):
		r.holdForNote(n, "predates this log")
	case offset > 0:
		r.holdForNote(n, "needs the log starting at "+mq.ExtentName(number+skip)+", which has not been written yet")
	case offset < -maxOffsetBehind:
		r.holdForNote(n, "names "+n.extent+", whose number is not clearly older than "+mq.ExtentName(r.origin))
	default:
		r.addRequired(kind, offset, n.String(), false /* fromErrorLog */)
	}
}

// holdForNote prevents deletion of the whole log, because it is unknown which extents a
// note requires. It adds a hold from position 1, which precedes every extent.
func (r *logReader) holdForNote(n note, reason string) {
	r.AddFinding(finding.NotePositionUnknown, "%s %s: the whole log is held", n, reason)
	r.required = append(r.required, requiredExtents{offset: 0, RequiredRange: recovery.RequiredRange{Kind: recovery.Hold, From: 1, Source: n.String()}})
}
