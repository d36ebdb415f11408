package archives

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// earlierLogs is how many log data sets before the one that holds the noted place
// a page set may need as well (manual topic q006070_).
const earlierLogs = 3

// clocksApart is by how much the times of a BSDS, GMT or those of the machine's clock,
// may be ahead of the time of a note.
const clocksApart = 15 * time.Hour

// addNotes adds the needs of what the site's own jobs noted.
func (b *builder) addNotes() {
	for _, n := range b.group.Notes {
		l := b.byName[n.On]
		switch {
		case n.Kind == zos.NoteSaved, n.Kind == zos.NoteShipped && n.Position == "" && n.Segment != "": // needs nothing
		case n.Kind == zos.NoteEndedPageSets:
			if l != nil && l.logs != nil && b.rules.Spare && b.rules.Generations == 0 {
				l.addSpare(n)
			}
		case l == nil && n.On == b.group.Name:
			b.holdAll(n, "is of the whole group, whose logs have no place in common")
		case l == nil, n.Kind == zos.NotePageSets: // of one that is no member: its log is not looked at; page sets follow
		case n.Kind == zos.NoteShipped:
			b.addShipped(l, n)
		default:
			l.say(finding.NoteUnplaced, "%s is of a kind that says nothing on z/OS: everything is held", n)
			l.hold(n.String())
		}
	}
	for _, l := range b.lines {
		if l.logs != nil {
			b.addCopies(l)
		}
	}
}

// addCopies adds the needs of the copies of a member's page sets that the site keeps.
// Fewer that are noted than are kept leave it open what the others need.
func (b *builder) addCopies(l *line) {
	notes, noted := b.group.PageSetNotes(l.member.Name, b.rules.Most())
	switch {
	case len(notes) == 0:
		l.say(finding.PageSetNotNoted, "no page set backup is noted (mqhk note pageset-backup %s)", b.group.Name)
	case noted < b.rules.Generations:
		l.say(finding.PageSetNotNoted, "%d page set backups are kept (page_set_generations), and %d of them noted: from where on the others need the log is not known", b.rules.Generations, noted)
	case noted < b.rules.Most():
		l.say(finding.PageSetNotNoted, "the strategy keeps one page set backup to spare beside the %d that the site keeps, and that one is not noted: logs go once the next is", b.rules.Generations)
	}
	for _, n := range notes {
		l.addPageSets(n, b.group.Later(n))
	}
}

// placeOf gives the place of the log that a note names. A note from before the BSDS
// was converted has six bytes, and is still good (CSQJUCNV).
func (l *line) placeOf(n zos.Note) bsds.RBA {
	rba, err := bsds.ParseRBA(n.Position)
	if err != nil || rba.Zero() {
		return bsds.RBA{}
	}
	if rba.Width() == bsds.Six && l.width == bsds.Eight {
		return rba.Wide()
	}
	return rba
}

// addPageSets adds the need of a copy of the page sets: from the place on that was
// noted when it was made, whatever DISPLAY USAGE shows today (trap 12), and up to
// three log data sets before that. Later: the note is newer than what is known of the log.
func (l *line) addPageSets(n zos.Note, later bool) {
	rba := l.placeOf(n)
	source := fmt.Sprintf("%s RBA %s", n, rba)
	if !rba.Known() {
		source = n.String()
	}
	switch at, found := l.locate(rba); {
	case found == within && (n.At.Add(clocksApart).Before(l.sets[at].StartTime) || !later && l.logs.Unwritten(rba)):
		l.say(finding.NoteUnplaced, "%s: that place was not yet written when the note was made: everything is held", source)
		l.hold(source)
	case found == within:
		l.needFrom(recovery.PageSet, l.forPageSets(at, rba), source)
	case found == before:
		l.say(finding.PageSetTooOld, "%s lies before everything that the BSDS knows: that copy can't be brought up to date any more", source)
		l.needFrom(recovery.PageSet, 0, source)
	default:
		l.misplaced(rba, found, source)
	}
}

// addSpare keeps the log of the page set backup that ended last, as a spare generation.
// No recovery depends on it, so it is dropped if its log is already incomplete.
func (l *line) addSpare(n zos.Note) {
	rba := l.placeOf(n)
	at, found := l.locate(rba)
	if found != within {
		return
	}
	at = l.forPageSets(at, rba)
	if l.logs.FromRBA(l.rba(l.segments[at].From)).State == logmap.Readable {
		l.needFrom(recovery.PageSet, at, fmt.Sprintf("spare generation, %s RBA %s", n, rba))
	}
}

// forPageSets gives the index of the oldest segment that copies of page sets need,
// whose noted place is in the segment at an index.
func (l *line) forPageSets(at int, rba bsds.RBA) int {
	return min(at, l.first(l.back(position(rba), earlierLogs)))
}

// addShipped adds what a recovery set needs that was sent to another site: the log
// of the member for the copies of its page sets, and that of all members from the
// LRSN on that the backups in it need (case 59). It is held: nothing on z/OS saves
// a piece for it that is let go here.
func (b *builder) addShipped(l *line, n zos.Note) {
	if l.logs == nil {
		return // nothing is known of its log, and that is said
	}
	rba := l.placeOf(n)
	switch at, found := l.locate(rba); found {
	case within:
		l.needSet(l.forPageSets(at, rba), fmt.Sprintf("%s RBA %s", n, rba))
	case before:
		l.needSet(-1, fmt.Sprintf("%s RBA %s", n, rba))
	default:
		l.misplaced(rba, found, n.String())
	}
	lrsn, err := n.LRSN()
	switch {
	case errors.Is(err, zos.ErrNoLRSN) && !b.recoverable(): // there was no structure in it
		return
	case err != nil:
		b.holdAll(n, "does not tell from where on the structures' backups in that set need logs: "+err.Error()+";")
		return
	}
	for _, other := range b.lines {
		if other.logs != nil {
			source := fmt.Sprintf("%s LRSN %s", n, lrsn)
			other.since(recovery.RecoverySet, lrsn, source)
			other.since(recovery.Hold, lrsn, source)
		}
	}
}

// needSet needs the log for a recovery set, and holds it.
func (l *line) needSet(at int, source string) {
	l.needFrom(recovery.RecoverySet, at, source)
	l.needFrom(recovery.Hold, at, source)
}

// recoverable tells whether any structure may be recovered.
func (b *builder) recoverable() bool {
	if b.group.Standalone {
		return false
	}
	return len(b.group.Structures) == 0 || slices.ContainsFunc(b.group.Structures, func(s zos.Structure) bool {
		can, known := s.Recoverable()
		return can || !known
	})
}

// holdAll holds the logs of all members for a note that can't be placed.
func (b *builder) holdAll(n zos.Note, why string) {
	for i, l := range b.lines {
		if i == 0 {
			l.open = append(l.open, finding.About(b.group.Name, finding.NoteUnplaced, "%s of %s %s: everything is held", n, n.On, why))
		}
		l.hold(n.String())
	}
}
