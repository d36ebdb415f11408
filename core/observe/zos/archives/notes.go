package archives

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// extraLogsBeforeRBA is the number of log data sets before the one with the noted RBA
// that a page set recovery may also need (IBM, "How long do I need to keep archive logs",
// topic q006070_).
const extraLogsBeforeRBA = 3

// maxClockDifference is how far a time in the BSDS can be ahead of a note's time. The
// BSDS may use GMT or local time.
const maxClockDifference = 15 * time.Hour

// addNotes adds the required ranges that follow from the group's notes.
//
// A note is an operator's record, made with "mqhk note", of a page set backup or of data
// that was saved or shipped to a disaster recovery site. After a page set is restored
// from a backup, its recovery reads the log from the time of that backup.
func (b *builder) addNotes() {
	for _, n := range b.group.Notes {
		l := b.byName[n.On] // nil if the note is not about a member
		aboutOneDataSet := n.Kind == agentstate.Saved || n.Kind == agentstate.Shipped && n.Position == "" && n.Segment != ""
		switch {
		case aboutOneDataSet:
			// Such a note requires no log.
		case n.Kind == agentstate.EndedPageSetBackup:
			// It may be the spare; see addSpareBackup.
		case l == nil && n.On == b.group.Name:
			b.holdAllForNote(n, "applies to the whole group, but an RBA is valid for only one member")
		case l == nil:
			// The note is about a queue manager outside the group.
		case n.Kind == agentstate.PageSetBackup:
			// addPageSetBackups handles these notes below.
		case n.Kind == agentstate.Shipped:
			b.addShipped(l, n)
		default:
			l.addFinding(finding.NotePositionUnknown, "%s has a kind that does not apply to z/OS: all logs are kept", n)
			l.holdWholeLog(n.String())
		}
	}
	for _, l := range b.members {
		if l.logMap != nil {
			b.addPageSetBackups(l)
		}
	}
}

// addPageSetBackups adds the required ranges of the page set backups that the installation
// keeps for a member. If fewer are noted than it keeps (Generations), the member's whole log
// stays, because the logs that the other backups need are unknown. A recovery window
// covers those.
func (b *builder) addPageSetBackups(l *memberLog) {
	notes, notedBackups := b.group.PageSetNotes(l.member.Name, b.rules.Generations)
	for _, n := range notes {
		l.addPageSetBackup(n, b.group.IsFutureNote(n))
	}

	switch {
	case b.rules.HasWindow && l.isStopped() && len(notes) == 0:
		l.reportUnknownNeed(finding.New(finding.RecoveryPointMissing, "it is %s, so its oldest unit of work is unknown and it keeps its whole log", l.member.Status).
			WithRemedy("No action needed."))
	case b.rules.HasWindow:
		l.requireCurrentPageSets()
	case b.isBlockedBy(zos.Usage): // "mqhk note" needs that reply too
	case len(notes) == 0 && l.member.SkipsOffload(): // its archive logs do not grow, and no backup is known to need any
		l.requireCurrentPageSets()
		l.report(finding.New(finding.BackupUnusable, "it has OFFLOAD(NO) and no page set backup is noted, so this member keeps any archive logs that it has").
			WithSeverity(finding.Info).WithRemedy("No action needed, if you never roll a page set backup forward."))
	case len(notes) == 0:
		f := finding.New(finding.BackupUnusable, "no page set backup is noted (mqhk note pageset-backup %s) and there is no recovery_window, so this member keeps its whole log", b.group.Name)
		f = withNoteBackupRemedy(f)
		// It is critical only if no member's log can be cleaned.
		if slices.ContainsFunc(b.group.Notes, func(n agentstate.Note) bool { return n.Kind == agentstate.PageSetBackup }) {
			f.Severity = finding.Warning
		}
		l.reportUnknownNeed(f)
	case notedBackups < b.rules.Generations:
		f := finding.New(finding.BackupUnusable, "%d page set backups are kept (page_set_generations) but only "+
			"%d noted: the logs that the others need are unknown", b.rules.Generations, notedBackups)
		l.reportUnknownNeed(withNoteBackupRemedy(f.WithSeverity(finding.Warning)))
	case b.rules.Spare:
		b.addSpareBackup(l, len(notes))
	}
}

// requireCurrentPageSets adds a range for the page sets if neither DISPLAY USAGE nor a note has
// given one. They then need only the log of a restart.
func (l *memberLog) requireCurrentPageSets() {
	hasRange := slices.ContainsFunc(l.required, func(r recovery.RequiredRange) bool { return r.Kind == recovery.PageSet })
	if rba, _, err := l.member.OldestRequiredRBA(); err == nil && !hasRange {
		l.requireFromRBA(recovery.PageSet, rba, fmt.Sprintf("DISPLAY USAGE %s", rba))
	}
}

// addSpareBackup keeps the log for one more page set backup than the site keeps, which the
// newest kept notes of the member describe. The spare is the backup before them, or else the
// newest whose note has ended. It is a margin, and never the reason for an alarm.
func (b *builder) addSpareBackup(l *memberLog, kept int) {
	notes, notedBackups := b.group.PageSetNotes(l.member.Name, b.rules.MaxBackups())
	spares := notes[kept:]
	if len(spares) == 0 {
		spares = slices.DeleteFunc(slices.Clone(b.group.Notes), func(n agentstate.Note) bool {
			return n.On != l.member.Name || n.Kind != agentstate.EndedPageSetBackup
		})
	}
	if len(spares) == 0 && notedBackups < b.rules.MaxBackups() {
		l.report(finding.New(finding.BackupUnusable, "the strategy keeps the log of one spare page set backup in addition to the %d that the site "+
			"keeps, so deletion begins when the next backup is noted", b.rules.Generations).
			WithSeverity(finding.Info).WithRemedy("No action needed."))
	}
	for _, n := range spares {
		l.requireSpare(n)
	}
}

// noteRBA returns the RBA of a note, or the zero RBA (unknown) if the note has no valid
// one. A 6-byte RBA that was noted before the BSDS was converted to 8-byte RBAs is still
// valid and is widened.
func (l *memberLog) noteRBA(n agentstate.Note) bsds.RBA {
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
// extraLogsBeforeRBA data sets before it. It does so even if DISPLAY USAGE shows that the
// current page sets need less. isFuture means that the note is dated after the group was
// observed.
func (l *memberLog) addPageSetBackup(n agentstate.Note, isFuture bool) {
	rba := l.noteRBA(n)
	source := fmt.Sprintf("%s RBA %s", n, rba)
	if !rba.Known() {
		source = n.String()
	}
	// The log had not reached the RBA when the note was made if its data set was started after
	// the note, or if the RBA was still unwritten when the group was observed after the note.
	startedLater := func(e bsds.Entry) bool { return n.At.Add(maxClockDifference).Before(e.Log.StartTime) }
	isImplausible := slices.ContainsFunc(l.logMap.BSDS.Containing(rba), startedLater) || !isFuture && l.logMap.IsUnwritten(rba)
	switch index, loc := l.locate(rba); {
	case loc == withinLog && isImplausible:
		l.addFinding(finding.NotePositionUnknown, "%s: that RBA had not been written when the note was made: all logs are kept", source)
		l.holdWholeLog(source)
	case loc == withinLog:
		oldest := l.oldestForPageSets(index, rba)
		first := oldest
		for first < index && l.logMap.CheckRange(l.rba(l.segments[first].From), rba).State == logmap.Missing {
			first++
		}
		if first > oldest {
			l.report(finding.New(finding.BackupUnusable, "%s is missing, and is one of the %d logs before %s, which a recovery from that backup may need",
				l.segments[first-1].ID, extraLogsBeforeRBA, source).WithRemedy(finding.GiveUpNotedLog))
		}
		l.requireForNote(first, source)
		l.addNeed(rba)
	case loc == beforeLog:
		l.report(finding.New(finding.SegmentMissing, "%s is before the oldest log in the BSDS: that backup can no longer be rolled forward", source).
			WithRemedy("If you have newer backups, end its note (mqhk note end). Otherwise register the older archive logs again (CSQJU003 NEWLOG) and raise MAXARCH."))
		l.requireForNote(0, source)
	default:
		l.reportUnlocated(rba, loc, source)
	}
}

// requireForNote adds the range that a noted page set backup needs.
func (l *memberLog) requireForNote(index int, source string) {
	l.requireFromIndex(recovery.PageSet, index, source)
	l.required[len(l.required)-1].Origin = recovery.OriginNote
}

// requireSpare keeps the log for the spare backup that n describes. No recovery depends on that
// backup, so it is ignored if its log is already incomplete.
func (l *memberLog) requireSpare(n agentstate.Note) {
	rba := l.noteRBA(n)
	index, loc := l.locate(rba)
	if loc != withinLog {
		return
	}
	index = l.oldestForPageSets(index, rba)
	if l.logMap.CheckFromRBA(l.rba(l.segments[index].From)).State != logmap.Missing {
		l.requireFromIndex(recovery.PageSet, index, fmt.Sprintf("spare generation, %s RBA %s", n, rba))
	}
}

// oldestForPageSets returns the index of the oldest segment that a page set backup with
// the given RBA needs: that of the data set extraLogsBeforeRBA before the one with the
// RBA, as far as those data sets exist. index is the segment that contains the RBA.
func (l *memberLog) oldestForPageSets(index int, rba bsds.RBA) int {
	return min(index, l.firstEndingAtOrAfter(l.startOfEarlierLog(position(rba), extraLogsBeforeRBA)))
}

// addShipped adds the requirements of a recovery set, a set of backups that was shipped
// to a disaster recovery site. Its page set backups need the member's log from the noted
// RBA, and its structure backups need every member's log from the noted LRSN.
//
// Each range is added twice, with the kinds RecoverySet and Hold. For a RecoverySet
// range, core/recovery accepts a copy in a store in place of the segment. z/OS has no
// stores, so the Hold range keeps the logs on the system.
func (b *builder) addShipped(l *memberLog, n agentstate.Note) {
	if l.logMap == nil {
		return // the unread BSDS is already reported
	}
	rba := l.noteRBA(n)
	switch index, loc := l.locate(rba); loc {
	case withinLog:
		l.requireRecoverySet(l.oldestForPageSets(index, rba), fmt.Sprintf("%s RBA %s", n, rba))
		l.addNeed(rba)
	case beforeLog:
		l.requireRecoverySet(beforeAllSegments, fmt.Sprintf("%s RBA %s", n, rba))
	default:
		l.reportUnlocated(rba, loc, n.String())
	}
	lrsn, err := n.LRSN()
	switch {
	case errors.Is(err, agentstate.ErrNoLRSN) && !b.mayHaveRecoverableStructure(): // the set has no structure backups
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
	l.requireFromIndex(recovery.Hold, index, source)
	l.requireFromIndex(recovery.RecoverySet, index, source)
}

// mayHaveRecoverableStructure reports whether the group has, or may have, a structure
// that can be backed up and recovered. It also returns true if no structure is known.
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
func (b *builder) holdAllForNote(n agentstate.Note, detail string) {
	for i, l := range b.members {
		if i == 0 {
			l.findings = append(l.findings, finding.ForTarget(b.group.Name, finding.NotePositionUnknown, "%s on %s %s: all logs are kept", n, n.On, detail).
				About(n.On))
		}
		l.holdWholeLog(n.String())
	}
}

// withNoteBackupRemedy offers a window that covers monthly backups. One that is too long only keeps more log.
func withNoteBackupRemedy(f finding.Finding) finding.Finding {
	f = f.WithRemedy("Make the job that copies the page sets run mqhk note pageset-backup first. Or set a recovery window with the edit below. " +
		"It gives up the backups that are older than 35 days, so write a time that is longer than the age of your oldest page set backup. See docs/guides/backups.md.")
	return f.WithEdit(finding.Set(recovery.SettingWindow, "35d"))
}
