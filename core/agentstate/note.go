package agentstate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// The kinds of [Note].
const (
	DataBackup         = "data-backup"          // the data was backed up; recovery reads the log from the segment on
	PageSetBackup      = "pageset-backup"       // a z/OS member's page sets were backed up; the position is the RBA
	EndedPageSetBackup = "pageset-backup-ended" // the newest page set backup that an operator has marked as no longer kept
	Saved              = "saved"                // the segment was saved by other means
	Shipped            = "shipped"              // the segment, or on z/OS a set of backups, was sent to another site
	GiveUp             = "give-up"              // no backup from before a time will be rolled forward; plugins see it only in the history
	BackupDone         = "backup-done"          // a backup has succeeded; plugins see it only in the history
	Replayed           = "replayed"             // a backup queue manager has replayed the log up to the segment
)

// Note is a record, made with "mqhk note", of something that an operator or a job did
// outside mqhk, such as taking a backup. Only its time is validated.
type Note struct {
	On       string // the target, or on z/OS the group or a member
	ID       string
	At       time.Time
	Kind     string
	Library  string
	Segment  string
	Position string
	// Text is a comment. In a replayed note, it identifies the backup queue manager. On z/OS,
	// it also has the fields for which the table has no column, such as "qsg=QSG1".
	Text string
}

// String identifies the note in reports.
func (n Note) String() string {
	return fmt.Sprintf("note %s %s %s", n.ID, n.Kind, n.At.Format(time.RFC3339))
}

// RangeKind returns the kind of range that the note requires outside z/OS, or RangeUnknown.
func (n Note) RangeKind() recovery.RangeKind {
	switch n.Kind {
	case DataBackup:
		return recovery.DataBackup
	case Replayed:
		return recovery.Replay
	}
	return recovery.RangeUnknown
}

// EncodeNotes returns the response to a NOTE query.
func EncodeNotes(notes []Note) []byte {
	columns := []string{"ID", "AT", "KIND", "LIBRARY", "SEGMENT", "POSITION", "TEXT"}
	return encodeTable(columns, slices.Values(notes), func(n Note) []string {
		return []string{n.ID, encodeTime(n.At), n.Kind, n.Library, n.Segment, n.Position, n.Text}
	})
}

// DecodeNotes reads the response to a NOTE query about the given name.
func DecodeNotes(on string, body []byte) (notes []Note, problems []error) {
	table, err := decodeTable(body, "ID", "AT", "KIND")
	if err != nil {
		return nil, []error{err}
	}
	for _, row := range table.Rows() {
		at, err := decodeTime(row.Text("AT"))
		if err != nil {
			problems = append(problems, fmt.Errorf("note in line %d: %w", row.Line, err))
			continue
		}
		n := Note{
			On:       on,
			ID:       row.Text("ID"),
			At:       at,
			Kind:     strings.ToLower(row.Text("KIND")),
			Position: strings.ToUpper(row.Text("POSITION")),
			Text:     row.Text("TEXT"),
		}
		n.Library, n.Segment = decodeSegment(row)
		notes = append(notes, n)
	}
	return notes, problems
}

// ErrNoLRSN is returned by [Note.LRSN] if the note's text has no LRSN.
var ErrNoLRSN = errors.New("the note has no LRSN (lrsn=)")

var noteLRSNPattern = lazyregexp.New(`\blrsn=(\S*)`)

// LRSN returns the LRSN in the text of a "shipped" note. It is the LRSN of the oldest
// structure backup, as DISPLAY USAGE showed it when the note was made. LRSN returns
// [ErrNoLRSN] if the text has none, and another error if the LRSN is ambiguous or
// invalid.
func (n Note) LRSN() (bsds.LRSN, error) {
	matches := noteLRSNPattern.FindAllStringSubmatch(n.Text, 2)
	switch len(matches) {
	case 0:
		return bsds.LRSN{}, ErrNoLRSN
	case 2:
		return bsds.LRSN{}, errors.New("the note has more than one LRSN")
	}
	lrsn, err := bsds.ParseLRSN(strings.TrimRight(matches[0][1], ".,;"))
	if err == nil && lrsn.Zero() {
		err = errors.New("the note's LRSN is zero")
	}
	return lrsn, err
}

// noteUsagePattern matches the restart RBA that "mqhk note" copies from DISPLAY USAGE
// into the text of a note, such as "restart=000000050000".
var noteUsagePattern = lazyregexp.New(`(?:^| )restart=[0-9A-F]{12,16}\b`)

// FromUsage reports whether the note's position is the oldest RBA that DISPLAY USAGE
// showed. Otherwise an operator gave the position with --position, and it may ignore
// units of work and offline page sets.
func (n Note) FromUsage() bool { return noteUsagePattern.MatchString(n.Text) }

// noteGroupPattern matches the suffix that [TagWithGroup] appends.
var noteGroupPattern = lazyregexp.New(`(?:^| )qsg=(\S{1,4})$`)

// TagWithGroup appends the group name to a note's text. Notes are stored by member name,
// and a test group and a production group may use the same member names.
func TagWithGroup(text, group string) string {
	return strings.TrimSpace(text + " qsg=" + group)
}

// AppliesTo reports whether the note applies to a group. A note applies unless
// [TagWithGroup] has tagged it with another group.
func (n Note) AppliesTo(group string) bool {
	match := noteGroupPattern.FindStringSubmatch(n.Text)
	return len(match) == 0 || strings.EqualFold(match[1], group)
}
