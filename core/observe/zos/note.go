package zos

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
)

// The kinds of notes that concern groups (mqhk note).
const (
	NotePageSets      = "pageset-backup"        // of the page sets of a member, with an RBA of its log
	NoteEndedPageSets = NotePageSets + "-ended" // the backup before the oldest one that is kept
	NoteShipped       = "shipped"               // a recovery set, with an RBA of each member's log; or one data set
	NoteSaved         = "saved"                 // one data set
)

// Note is what a job of the site did (mqhk note), on the group or on a member.
type Note struct {
	On       string // the group or the member
	ID, Kind string // data-backup, pageset-backup, saved, shipped, replayed
	At       time.Time
	Segment  string // a data set
	Position string // as it was given: an RBA, for one
	Text     string
	Line     int
}

// String says where a person can look it up.
func (n Note) String() string {
	return fmt.Sprintf("note %s %s %s", n.ID, n.Kind, n.At.Format(time.RFC3339))
}

// ErrNoLRSN says that the text of a note gives no LRSN.
var ErrNoLRSN = errors.New("it gives no LRSN (lrsn=)")

// inNote finds the LRSNs in the text of a note.
var inNote = regexp.MustCompile(`\blrsn=(\S*)`)

// LRSN gives the one in the text of a note (mqhk note shipped GROUP): that of the
// oldest backup of a structure at its time, as DISPLAY USAGE showed it. The error is
// [ErrNoLRSN], or says that there are several, or that it is none.
func (n Note) LRSN() (bsds.LRSN, error) {
	found := inNote.FindAllStringSubmatch(n.Text, 2)
	switch len(found) {
	case 0:
		return bsds.LRSN{}, ErrNoLRSN
	case 2:
		return bsds.LRSN{}, errors.New("it gives more than one LRSN")
	}
	lrsn, err := bsds.ParseLRSN(strings.TrimRight(found[0][1], ".,;"))
	if err == nil && lrsn.Zero() {
		err = errors.New("its LRSN is zero")
	}
	return lrsn, err
}

// usageInNote matches the values that mqhk note copies from DISPLAY USAGE into the text.
var usageInNote = regexp.MustCompile(`(?:^| )restart=[0-9A-F]{12,16}\b`)

// FromUsage reports whether the position is the oldest RBA that DISPLAY USAGE showed. A
// position given with --position may ignore units of work and offline page sets.
func (n Note) FromUsage() bool { return usageInNote.MatchString(n.Text) }

// groupInNote is what [Signed] puts at the end of a text.
var groupInNote = regexp.MustCompile(`(?:^| )qsg=(\S{1,4})$`)

// Signed gives the text of a note with the group that it is of. Notes are kept by the
// names of members, which two groups may have in common, such as one for tests and
// one for production.
func Signed(text, group string) string { return strings.TrimSpace(text + " qsg=" + group) }

// Of tells whether a note counts for a group: it does unless it names another.
func (n Note) Of(group string) bool {
	named := groupInNote.FindStringSubmatch(n.Text)
	return len(named) == 0 || strings.EqualFold(named[1], group)
}

// early is by how much a note may be newer than the group's own time.
const early = 10 * time.Minute

// Later tells whether a note was made after the group was observed.
func (g *Group) Later(n Note) bool { return !g.Observed.IsZero() && n.At.After(g.Observed.Add(early)) }

// rerunWindow distinguishes a rerun of a backup job from a new backup of an idle
// member. Notes with the same RBA count as one backup if they are closer than this.
const rerunWindow = 12 * time.Hour

// PageSetNotes returns a member's page set backup notes, newest first, and the number
// of backups they represent. If most is positive, it stops after that many distinct
// RBAs. Notes dated in the future are returned but not counted.
func (g *Group) PageSetNotes(member string, most int) (notes []Note, backups int) {
	for _, n := range g.Notes {
		if n.On == member && n.Kind == NotePageSets {
			notes = append(notes, n)
		}
	}
	slices.SortStableFunc(notes, func(a, b Note) int { return b.At.Compare(a.At) })
	places := map[string]time.Time{} // when each RBA was last counted
	for i, n := range notes {
		if g.Later(n) {
			continue
		}
		place := strings.TrimLeft(n.Position, "0") // of a BSDS of six bytes, and of the same when it has eight
		if counted, ok := places[place]; !ok || counted.Sub(n.At) >= rerunWindow {
			places[place] = n.At
			backups++
		}
		if most > 0 && len(places) > most {
			return notes[:i], most
		}
	}
	return notes, backups
}
