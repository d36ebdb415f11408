package zos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Kinds of [Note] that apply to z/OS. A note is an operator's record of a backup made
// outside mqhk. An RBA is a position in one member's log; an LRSN is a timestamp that is
// valid in the logs of all members.
const (
	NotePageSets      = "pageset-backup"        // a member's page sets were backed up; the note has the RBA
	NoteEndedPageSets = NotePageSets + "-ended" // the newest page set backup that an operator has marked as no longer kept
	NoteShipped       = "shipped"               // a set of backups, or one data set, was sent to a disaster recovery site
	NoteSaved         = "saved"                 // one data set was saved
)

// Note is a record, made with "mqhk note", of something that an operator or a job did
// outside mqhk, such as backing up page sets.
type Note struct {
	On       string // name of the group or member that the note is about
	ID       string
	Kind     string // one of the constants above, or a kind for other platforms such as "data-backup"
	At       time.Time
	Segment  string // name of the data set, if the note is about one
	Position string // not validated; usually an RBA
	Text     string // free text, which may contain fields such as "lrsn=B7133C7222C5" and "qsg=QSG1"
	Line     int    // line in the agent's response to the query for notes, starting at 1
}

// String identifies the note in reports.
func (n Note) String() string {
	return fmt.Sprintf("note %s %s %s", n.ID, n.Kind, n.At.Format(time.RFC3339))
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

// noteClockSkew is how far a note's time may be ahead of the group's clock.
const noteClockSkew = 10 * time.Minute

// IsFutureNote reports whether a note is dated after the observation of the group.
func (g *Group) IsFutureNote(n Note) bool {
	return !g.Observed.IsZero() && n.At.After(g.Observed.Add(noteClockSkew))
}

// rerunWindow distinguishes a rerun of a backup job from a new backup of an idle member.
// Notes with the same RBA count as one backup if they are less than rerunWindow apart.
const rerunWindow = 12 * time.Hour

// PageSetNotes returns a member's page set backup notes, newest first, and the number of
// backups they represent. Several notes can represent one backup (see rerunWindow). Notes
// dated in the future are returned but not counted. If limit is positive, the notes end
// before the first one that would exceed limit distinct RBAs.
func (g *Group) PageSetNotes(member string, limit int) (notes []Note, backups int) {
	for _, n := range g.Notes {
		if n.On == member && n.Kind == NotePageSets {
			notes = append(notes, n)
		}
	}
	slices.SortStableFunc(notes, func(a, b Note) int { return b.At.Compare(a.At) })
	countedAt := map[string]time.Time{} // by RBA: the time of the last note that was counted as a backup
	for i, n := range notes {
		if g.IsFutureNote(n) {
			continue
		}
		rba := strings.TrimLeft(n.Position, "0") // 6-byte and 8-byte forms are equal
		if counted, ok := countedAt[rba]; !ok || counted.Sub(n.At) >= rerunWindow {
			countedAt[rba] = n.At
			backups++
		}
		if limit > 0 && len(countedAt) > limit {
			return notes[:i], limit
		}
	}
	return notes, backups
}
