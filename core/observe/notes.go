package observe

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// These are the kinds of note (docs/transcript.md). Each note names one segment. Only
// data-backup and replayed notes keep segments.
const (
	dataBackupNote = "data-backup" // the data was backed up; recovery reads the log from the segment on
	replayedNote   = "replayed"    // a backup queue manager has replayed the log up to the segment
	SavedNote      = "saved"       // the segment was saved by other means
	shippedNote    = "shipped"     // the segment was sent to a backup queue manager
)

// Note is a record, made with "mqhk note", of something that an operator or a script did
// outside mqhk, such as taking a backup.
type Note struct {
	ID, Kind         string
	At               time.Time
	Library, Segment string // not validated
	text             string // in a replayed note, it identifies the backup queue manager
}

// String identifies the note in reports.
func (n Note) String() string {
	return fmt.Sprintf("note %s %s %s", n.ID, n.Kind, n.At.Format(time.RFC3339))
}

// RangeKind returns the kind of range that the note requires, or RangeUnknown.
func (n Note) RangeKind() recovery.RangeKind {
	return map[string]recovery.RangeKind{dataBackupNote: recovery.DataBackup, replayedNote: recovery.Replay}[n.Kind]
}

// ReadNotes reads the notes on a queue manager whose log consists of extents or receivers.
func (o *Observer) ReadNotes() []Note {
	// AgentTable sets the observation time to that of its response. Keep the previous
	// time.
	observed, now := o.Observed, o.Now
	t := o.AgentTable(mq.Note, NotesQuery, "ID", "AT", "KIND", "SEGMENT")
	o.Observed, o.Now = observed, now
	var notes []Note
	for _, row := range t.Rows() {
		n := Note{ID: row.Text("ID"), Kind: strings.ToLower(row.Text("KIND")), text: strings.Join(strings.Fields(row.Text("TEXT")), " ")}
		if n.Library, n.Segment = parseSegmentName(row); n.Segment == "" {
			n.Segment = strings.ToUpper(row.Text("POSITION"))
		}
		var err error
		if n.At, err = ParseTime(row.Text("AT")); err != nil {
			o.AddFinding(finding.ResponseInvalid, "note in line %d: %v", row.Line, err)
			continue
		}
		notes = append(notes, n)
	}
	return notes
}

// KeepingNotes returns the notes that keep some of the log: data backups, notes of an
// unknown kind, and the newest replay of each backup queue manager. Each of those is
// tracked separately, because the progress of one must not release what another needs.
func KeepingNotes(notes []Note) []Note {
	var keeping, replays []Note
	for _, n := range notes {
		i := slices.IndexFunc(replays, func(other Note) bool { return other.text == n.text })
		switch {
		case n.Kind == SavedNote || n.Kind == shippedNote:
		case n.Kind != replayedNote:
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
func (o *Observer) HoldForNote(n Note, reason string) recovery.RequiredRange {
	o.Report(finding.New(finding.NotePositionUnknown, "%s %s: the whole log is held", n, reason).About("note " + n.ID))
	return recovery.RequiredRange{Kind: recovery.Hold, From: 1, Source: n.String()}
}
