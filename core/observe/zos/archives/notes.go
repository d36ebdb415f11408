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

// earlierLogs is the number of log data sets before the one with the noted RBA that a
// page set recovery may also need (IBM, "How long do I need to keep archive logs", topic
// q006070_).
const earlierLogs = 3

// maxClockDifference is how far a BSDS time, which is GMT or local, can be ahead of a
// note's time.
const maxClockDifference = 15 * time.Hour

// addNotes adds the required ranges that follow from notes. A note is an operator's
// record, made with "mqhk note", of a page set backup or of data that was saved or
// shipped to another site.
func (b *builder) addNotes() {
	for _, n := range b.group.Notes {
		l := b.byName[n.On]
		switch {
		case n.Kind == zos.NoteSaved, n.Kind == zos.NoteShipped && n.Position == "" && n.Segment != "": // requires no log
		case n.Kind == zos.NoteEndedPageSets:
			if l != nil && l.logMap != nil && b.rules.Spare && b.rules.Generations == 0 {
				l.addSpare(n)
			}
		case l == nil && n.On == b.group.Name:
			b.holdAll(n, "applies to the whole group, but an RBA is valid for only one member")
		case l == nil, n.Kind == zos.NotePageSets: // not a member, or handled by addPageSetBackups
		case n.Kind == zos.NoteShipped:
			b.addShipped(l, n)
		default:
			l.addFinding(finding.NotePositionUnknown, "%s has a kind that does not apply to z/OS: all logs are held", n)
			l.holdLog(n.String())
		}
	}
	for _, l := range b.members {
		if l.logMap != nil {
			b.addPageSetBackups(l)
		}
	}
}

// addPageSetBackups adds the required ranges of a member's retained page set backups. If
// there are notes for fewer backups than Rules.MaxBackups, the logs that the others need
// are unknown and deletion is blocked.
func (b *builder) addPageSetBackups(l *memberLog) {
	notes, noted := b.group.PageSetNotes(l.member.Name, b.rules.MaxBackups())
	switch {
	case len(notes) == 0:
		l.addFinding(finding.PageSetBackupNotNoted, "no page set backup is noted (mqhk note pageset-backup %s)", b.group.Name)
	case noted < b.rules.Generations:
		l.addFinding(finding.PageSetBackupNotNoted, "%d page set backups are kept (page_set_generations) but only "+
			"%d noted: the logs that the others need are unknown", b.rules.Generations, noted)
	case noted < b.rules.MaxBackups():
		l.addFinding(finding.PageSetBackupNotNoted, "the strategy retains one spare page set backup in addition to the %d that the site "+
			"keeps, but it is not noted: deletion is blocked until the next backup is noted", b.rules.Generations)
	}
	for _, n := range notes {
		l.addPageSetBackup(n, b.group.IsFutureNote(n))
	}
}

// noteRBA returns the RBA of a note. A 6-byte RBA noted before the BSDS was converted
// (CSQJUCNV) is still valid and is widened.
func (l *memberLog) noteRBA(n zos.Note) bsds.RBA {
	rba, err := bsds.ParseRBA(n.Position)
	if err != nil || rba.Zero() {
		return bsds.RBA{}
	}
	if rba.Width() == bsds.Width6 && l.width == bsds.Width8 {
		return rba.Wide()
	}
	return rba
}

// addPageSetBackup requires the log from the RBA noted with a page set backup, plus up to
// earlierLogs data sets before it, regardless of the current DISPLAY USAGE. isFuture
// means that the note is newer than the observation.
func (l *memberLog) addPageSetBackup(n zos.Note, isFuture bool) {
	rba := l.noteRBA(n)
	source := fmt.Sprintf("%s RBA %s", n, rba)
	if !rba.Known() {
		source = n.String()
	}
	switch index, loc := l.locate(rba); {
	case loc == withinLog && (n.At.Add(maxClockDifference).Before(l.dataSets[index].StartTime) || !isFuture && l.logMap.Unwritten(rba)):
		l.addFinding(finding.NotePositionUnknown, "%s: that RBA had not been written when the note was made: all logs are held", source)
		l.holdLog(source)
	case loc == withinLog:
		l.requireFromIndex(recovery.PageSet, l.oldestForPageSets(index, rba), source)
	case loc == beforeLog:
		l.addFinding(finding.PageSetBackupTooOld, "%s is before the oldest log in the BSDS: that backup can no longer be rolled forward", source)
		l.requireFromIndex(recovery.PageSet, 0, source)
	default:
		l.reportUnlocated(rba, loc, source)
	}
}

// addSpare keeps the log for one extra page set backup: the one before the oldest that
// the installation still keeps. No recovery depends on it, so it is ignored if its log is
// already incomplete.
func (l *memberLog) addSpare(n zos.Note) {
	rba := l.noteRBA(n)
	index, loc := l.locate(rba)
	if loc != withinLog {
		return
	}
	index = l.oldestForPageSets(index, rba)
	if l.logMap.FromRBA(l.rba(l.segments[index].From)).State == logmap.Readable {
		l.requireFromIndex(recovery.PageSet, index, fmt.Sprintf("spare generation, %s RBA %s", n, rba))
	}
}

// oldestForPageSets returns the index of the oldest segment that a page set backup needs.
// index is the segment that contains its RBA.
func (l *memberLog) oldestForPageSets(index int, rba bsds.RBA) int {
	return min(index, l.firstEndingAt(l.startOfEarlierLog(position(rba), earlierLogs)))
}

// addShipped adds the requirements of a recovery set that was shipped to another site:
// the member's log for its page set backups, and every member's log from the LRSN of its
// structure backups. These logs are also held, because no store on z/OS could keep a copy
// of them.
func (b *builder) addShipped(l *memberLog, n zos.Note) {
	if l.logMap == nil {
		return // the unread BSDS is already reported
	}
	rba := l.noteRBA(n)
	switch index, loc := l.locate(rba); loc {
	case withinLog:
		l.requireRecoverySet(l.oldestForPageSets(index, rba), fmt.Sprintf("%s RBA %s", n, rba))
	case beforeLog:
		l.requireRecoverySet(beforeAllSegments, fmt.Sprintf("%s RBA %s", n, rba))
	default:
		l.reportUnlocated(rba, loc, n.String())
	}
	lrsn, err := n.LRSN()
	switch {
	case errors.Is(err, zos.ErrNoLRSN) && !b.mayHaveRecoverable(): // the set has no structure backups
		return
	case err != nil:
		b.holdAll(n, "does not show which logs its structure backups need ("+err.Error()+")")
		return
	}
	for _, other := range b.members {
		if other.logMap != nil {
			source := fmt.Sprintf("%s LRSN %s", n, lrsn)
			other.requireFromLRSN(recovery.RecoverySet, lrsn, source)
			other.requireFromLRSN(recovery.Hold, lrsn, source)
		}
	}
}

// requireRecoverySet requires and holds the log for a recovery set.
func (l *memberLog) requireRecoverySet(index int, source string) {
	l.requireFromIndex(recovery.RecoverySet, index, source)
	l.requireFromIndex(recovery.Hold, index, source)
}

// mayHaveRecoverable reports whether the group has, or may have, a recoverable structure.
func (b *builder) mayHaveRecoverable() bool {
	if b.group.Standalone {
		return false
	}
	return len(b.group.Structures) == 0 || slices.ContainsFunc(b.group.Structures, func(s zos.Structure) bool {
		recoverable, known := s.Recoverable()
		return recoverable || !known
	})
}

// holdAll holds the logs of all members for a note whose position is unknown.
func (b *builder) holdAll(n zos.Note, detail string) {
	for i, l := range b.members {
		if i == 0 {
			l.findings = append(l.findings, finding.ForTarget(b.group.Name, finding.NotePositionUnknown, "%s on %s %s: all logs are held", n, n.On, detail))
		}
		l.holdLog(n.String())
	}
}
