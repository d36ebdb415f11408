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

// This file turns notes into required ranges. A note is an operator's record, made with
// "mqhk note", of a page set backup or of data that was saved or shipped to a disaster
// recovery site. The "noted RBA" is the log position that the note records.

// earlierLogs is the number of log data sets before the one with the noted RBA that a
// page set recovery may also need (IBM, "How long do I need to keep archive logs", topic
// q006070_).
const earlierLogs = 3

// maxClockDifference is how far a time in the log inventory (BSDS) can be ahead of a
// note's time. The BSDS may use GMT or local time.
const maxClockDifference = 15 * time.Hour

// addNotes adds the required ranges that follow from the group's notes.
func (b *builder) addNotes() {
	for _, n := range b.group.Notes {
		l := b.byName[n.On]
		switch {
		case n.Kind == zos.NoteSaved, n.Kind == zos.NoteShipped && n.Position == "" && n.Segment != "": // a note about one data set requires no log
		case n.Kind == zos.NoteEndedPageSets:
			if l != nil && l.logMap != nil && b.rules.Spare && b.rules.Generations == 0 {
				l.addSpare(n)
			}
		case l == nil && n.On == b.group.Name:
			b.holdAllForNote(n, "applies to the whole group, but an RBA is valid for only one member")
		case l == nil, n.Kind == zos.NotePageSets: // not a member, or handled by addPageSetBackups
		case n.Kind == zos.NoteShipped:
			b.addShipped(l, n)
		default:
			l.addFinding(finding.NotePositionUnknown, "%s has a kind that does not apply to z/OS: all logs are held", n)
			l.holdWholeLog(n.String())
		}
	}
	for _, l := range b.members {
		if l.logMap != nil {
			b.addPageSetBackups(l)
		}
	}
}

// addPageSetBackups adds the required ranges of a member's retained page set backups. If
// fewer backups are noted than Rules.MaxBackups, deletion is blocked, because the logs
// that the unnoted backups need are unknown.
func (b *builder) addPageSetBackups(l *memberLog) {
	notes, notedBackups := b.group.PageSetNotes(l.member.Name, b.rules.MaxBackups())
	switch {
	case len(notes) == 0:
		l.addFinding(finding.PageSetBackupNotNoted, "no page set backup is noted (mqhk note pageset-backup %s)", b.group.Name)
	case notedBackups < b.rules.Generations:
		l.addFinding(finding.PageSetBackupNotNoted, "%d page set backups are kept (page_set_generations) but only "+
			"%d noted: the logs that the others need are unknown", b.rules.Generations, notedBackups)
	case notedBackups < b.rules.MaxBackups():
		l.addFinding(finding.PageSetBackupNotNoted, "the strategy retains one spare page set backup in addition to the %d that the site "+
			"keeps, but it is not noted: deletion is blocked until the next backup is noted", b.rules.Generations)
	}
	for _, n := range notes {
		l.addPageSetBackup(n, b.group.IsFutureNote(n))
	}
}

// noteRBA returns the RBA of a note. A 6-byte RBA that was noted before the BSDS was
// converted to 8-byte RBAs is still valid and is widened.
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
	case loc == withinLog && (n.At.Add(maxClockDifference).Before(l.dataSets[index].StartTime) || !isFuture && l.logMap.IsUnwritten(rba)):
		l.addFinding(finding.NotePositionUnknown, "%s: that RBA had not been written when the note was made: all logs are held", source)
		l.holdWholeLog(source)
	case loc == withinLog:
		l.requireFromIndex(recovery.PageSet, l.oldestForPageSets(index, rba), source)
	case loc == beforeLog:
		l.addFinding(finding.PageSetBackupTooOld, "%s is before the oldest log in the BSDS: that backup can no longer be rolled forward", source)
		l.requireFromIndex(recovery.PageSet, 0, source)
	default:
		l.reportUnlocated(rba, loc, source)
	}
}

// addSpare keeps the log for one extra page set backup, the newest one that the
// installation no longer keeps. No recovery depends on that backup, so it is ignored if
// its log is already incomplete.
func (l *memberLog) addSpare(n zos.Note) {
	rba := l.noteRBA(n)
	index, loc := l.locate(rba)
	if loc != withinLog {
		return
	}
	index = l.oldestForPageSets(index, rba)
	if l.logMap.CheckFromRBA(l.rba(l.segments[index].From)).State == logmap.Readable {
		l.requireFromIndex(recovery.PageSet, index, fmt.Sprintf("spare generation, %s RBA %s", n, rba))
	}
}

// oldestForPageSets returns the index of the oldest segment that a page set backup needs.
// index is the segment that contains its RBA.
func (l *memberLog) oldestForPageSets(index int, rba bsds.RBA) int {
	return min(index, l.firstEndingAtOrAfter(l.startOfEarlierLog(position(rba), earlierLogs)))
}

// addShipped adds the requirements of a recovery set, a set of backups that was shipped
// to a disaster recovery site. Its page set backups need the member's log from the noted
// RBA, and its structure backups need every member's log from the noted timestamp (LRSN).
// These logs also get a hold range, because core/recovery would otherwise expect them to
// be copied to a store, and z/OS has none.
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
	case errors.Is(err, zos.ErrNoLRSN) && !b.mayHaveRecoverableStructure(): // the set has no structure backups
		return
	case err != nil:
		b.holdAllForNote(n, "does not show which logs its structure backups need ("+err.Error()+")")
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

// requireRecoverySet requires and holds the log for a recovery set, from the segment at
// index on.
func (l *memberLog) requireRecoverySet(index int, source string) {
	l.requireFromIndex(recovery.RecoverySet, index, source)
	l.requireFromIndex(recovery.Hold, index, source)
}

// mayHaveRecoverableStructure reports whether the group has, or may have, a recoverable
// structure.
func (b *builder) mayHaveRecoverableStructure() bool {
	if b.group.Standalone {
		return false
	}
	return len(b.group.Structures) == 0 || slices.ContainsFunc(b.group.Structures, func(s zos.Structure) bool {
		recoverable, known := s.Recoverable()
		return recoverable || !known
	})
}

// holdAllForNote holds the logs of all members because of a note whose position is
// unknown. It adds one finding, which includes detail.
func (b *builder) holdAllForNote(n zos.Note, detail string) {
	for i, l := range b.members {
		if i == 0 {
			l.findings = append(l.findings, finding.ForTarget(b.group.Name, finding.NotePositionUnknown, "%s on %s %s: all logs are held", n, n.On, detail))
		}
		l.holdWholeLog(n.String())
	}
}
