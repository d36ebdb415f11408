package archives

import (
	"fmt"
	"maps"
	"slices"
	"sort"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
)

// location describes where an RBA lies relative to a member's segments.
type location uint8

const (
	// incomparable means that the RBA is unknown or has another width (6 or 8 bytes) than
	// those in the BSDS, or there are no segments.
	incomparable location = iota
	withinLog             // in a segment, or in an active log before the first segment
	beforeLog             // before the oldest log in the BSDS
	afterLog              // after the newest log in the BSDS
)

// beforeAllSegments is the index of a position that is older than every segment.
const beforeAllSegments = -1

// locate returns the index of the oldest segment needed to read the log from rba. The
// index is valid only if the location is withinLog.
func (l *memberLog) locate(rba bsds.RBA) (int, location) {
	if !rba.Known() || rba.Width() != l.width || len(l.segments) == 0 {
		return 0, incomparable
	}
	p := position(rba)
	index := l.firstEndingAtOrAfter(p)
	switch {
	case p < l.oldest:
		return 0, beforeLog
	case index == len(l.maxEnds):
		return index, afterLog
	}
	return index, withinLog
}

// firstEndingAtOrAfter returns the index of the first segment that ends at or after p.
func (l *memberLog) firstEndingAtOrAfter(p recovery.Position) int {
	return sort.Search(len(l.maxEnds), func(i int) bool { return l.maxEnds[i] >= p })
}

// requireFromIndex adds a required range that starts at a segment. An index of
// beforeAllSegments means that the range starts before the oldest segment. source says
// where the requirement comes from, for reports.
func (l *memberLog) requireFromIndex(kind recovery.RangeKind, index int, source string) {
	required := recovery.RequiredRange{Kind: kind, Source: source}
	if index >= 0 && index < len(l.segments) {
		required.From = l.segments[index].From
		required.Name = l.segments[index].ID.Name
	}
	l.required = append(l.required, required)
}

// addNeed records that the site relies on the last required range from an RBA on.
func (l *memberLog) addNeed(from bsds.RBA) {
	need := l.required[len(l.required)-1]
	need.From = position(from)
	if need.Kind != recovery.Hold {
		l.needs = append(l.needs, need)
	}
}

// requireFromRBA adds a required range that starts at an RBA. If the RBA is older than
// the BSDS, core/recovery reports the log as lost.
func (l *memberLog) requireFromRBA(kind recovery.RangeKind, rba bsds.RBA, source string) {
	switch index, loc := l.locate(rba); loc {
	case withinLog:
		l.requireFromIndex(kind, index, source)
		l.addNeed(rba)
	case beforeLog:
		l.requireFromIndex(kind, beforeAllSegments, source)
	default:
		l.reportUnlocated(rba, loc, source)
	}
}

// reportUnlocated adds a finding that explains why an RBA was not found in the BSDS.
func (l *memberLog) reportUnlocated(rba bsds.RBA, loc location, source string) {
	switch {
	case len(l.segments) == 0:
		l.addFinding(finding.RecoveryPointInvalid, "cannot locate %s: the BSDS lists no usable log", source)
	case loc == afterLog:
		l.addFinding(finding.RecoveryPointInvalid, "%s is after the newest log in the BSDS: it belongs to another "+
			"log, or the BSDS listing is out of date; run CSQJU004 again", source)
	case !rba.Known():
		l.addFinding(finding.RecoveryPointInvalid, "%s has no RBA", source)
	default:
		l.report(finding.New(finding.RecoveryPointInvalid, "%s has %d bytes, but the RBAs in the BSDS have %d", source, rba.Width(), l.width).
			WithRemedy("After converting the BSDS (CSQJUCNV), take a new backup and note it. End the notes of backups that you no longer keep."))
	}
}

// holdWholeLog prevents deletion of the member's whole log.
func (l *memberLog) holdWholeLog(source string) {
	l.requireFromIndex(recovery.Hold, beforeAllSegments, source)
}

// addUsageRanges adds the required ranges that DISPLAY USAGE TYPE(DATASET) reports.
func (l *memberLog) addUsageRanges() {
	usage := l.member.Usage
	if l.logMap == nil { // the BSDS was not read
		return
	}
	l.requireRestart()
	// Printed means that the response has this row, and a zero RBA that no log is needed.
	if unit := usage.Unit; unit.Printed && !unit.From.Zero() {
		l.requireFromRBA(recovery.UnitOfWork, unit.From, fmt.Sprintf("CSQI070I oldest active unit of work %s", unit.From))
	}
	// The page set row of DISPLAY USAGE covers only the current page sets. A restored
	// page set needs the log from the RBA recorded with its backup; see addPageSetBackup.
	if sets := usage.PageSets; sets.Printed && !sets.From.Zero() {
		l.requireFromRBA(recovery.PageSet, sets.From, fmt.Sprintf("CSQI070I page set recovery %s", sets.From))
	}
}

// requireOfflinePageSets adds the log that offline page sets need to come online again.
func (l *memberLog) requireOfflinePageSets() {
	for _, id := range slices.Sorted(maps.Keys(l.member.Offline)) {
		rba := l.member.Offline[id]
		if l.width == bsds.Width8 {
			rba = rba.Wide()
		}
		if l.logMap != nil && !rba.Zero() {
			l.requireFromRBA(recovery.PageSet, rba, fmt.Sprintf("offline page set %s %s", id, rba))
		}
	}
}

// requireRestart adds the restart point. That is the normal restart RBA (CSQI024I) or, if
// it is older, the restart RBA including offline page sets (CSQI025I). See IBM's "How
// long do I need to keep archive logs", topic csq849a.
func (l *memberLog) requireRestart() {
	usage := l.member.Usage
	if !usage.Known || !usage.Restart.Known() || usage.Restart.Zero() {
		l.addFinding(finding.RecoveryPointMissing, "the restart RBA is unknown: DISPLAY USAGE TYPE(DATASET) does not report it (CSQI024I, CSQI070I)")
		return
	}
	rba := usage.Restart
	source := "CSQI024I"
	if usage.HasOffline {
		comparison, ok := usage.RestartOffline.Compare(rba)
		switch {
		case !ok || usage.RestartOffline.Zero():
			l.addFinding(finding.RecoveryPointMissing, "the restart RBA including offline page sets is unknown: cannot compare CSQI025I %q with CSQI024I %s",
				usage.RestartOffline, rba)
			return
		case comparison < 0:
			rba = usage.RestartOffline
			source = "CSQI025I"
		}
	}
	l.requireFromRBA(recovery.Restart, rba, fmt.Sprintf("%s %s", source, rba))
}

// requireRestartWhileStopped adds the log that a stopped member needs to restart. Such a
// member cannot respond to DISPLAY USAGE.
//
// A restart reads from the last checkpoint, which the BSDS shows. It reads further back
// for unfinished units of work and for offline page sets, which the BSDS does not show. A
// safe lower bound for both is the RBA that "mqhk note" copied from DISPLAY USAGE when an
// operator recorded a page set backup: anything that existed then is covered by that RBA,
// and anything newer began after it.
func (l *memberLog) requireRestartWhileStopped(g *zos.Group) {
	m := l.member
	var lastCheckpoint bsds.RBA
	for _, c := range m.BSDS.Checkpoints {
		if c.Start.Known() && !c.Start.Before(lastCheckpoint) {
			lastCheckpoint = c.Start
		}
	}
	notes, _ := g.PageSetNotes(m.Name, 0) // 0: no limit on the number of notes
	noteIndex := slices.IndexFunc(notes, func(n agentstate.Note) bool { return n.FromUsage() && !g.IsFutureNote(n) })
	if !lastCheckpoint.Known() {
		l.report(finding.New(finding.RecoveryPointMissing,
			"it is %s and mqhk finds no checkpoint in the output of CSQJU004, so its restart RBA is unknown", m.Status).
			WithSeverity(finding.Warning).WithRemedy("Start it. %s", finding.ReportReply)) // until then, its log does not grow
		return
	}
	l.requireFromRBA(recovery.Restart, lastCheckpoint, fmt.Sprintf("last checkpoint %s of the stopped queue manager", lastCheckpoint))
	switch {
	case len(notes) == 0: // addPageSetBackups keeps the whole log
	case noteIndex < 0:
		l.reportUnknownNeed(finding.New(finding.RecoveryPointMissing,
			"it is %s and has no page set backup note taken from DISPLAY USAGE, so its oldest unit of work is unknown; start it", m.Status))
	default:
		rba := l.noteRBA(notes[noteIndex])
		l.requireFromRBA(recovery.UnitOfWork, rba, fmt.Sprintf("units of work in flight or in doubt are not older than %s RBA %s", notes[noteIndex], rba))
	}
}

// addHolds adds the operator holds. A hold applies to the whole group or to one member
// (hold.On). If it names a data set, the log is held from that data set on, in both of
// the copies that z/OS writes; otherwise the whole log is kept.
//
// Held data sets are never deleted, so a hold that names an unknown data set must be a
// mistake. In that case too, the whole log of the member or group is held.
func (b *builder) addHolds() {
	for _, hold := range b.group.Holds {
		members := b.members
		if l := b.byName[hold.On]; l != nil {
			members = []*memberLog{l}
		} else if hold.On != b.group.Name {
			continue // not a member of this group
		}
		found := false
		for _, l := range members {
			if i := l.segmentIndex(hold.Segment); i >= 0 {
				l.addHold(hold, i)
				found = true
			}
		}
		if !found {
			b.holdMembers(members, hold)
		}
	}
}

func (l *memberLog) addHold(hold agentstate.Hold, index int) {
	l.requireFromIndex(recovery.Hold, index, hold.String())
	l.required[len(l.required)-1].HoldID = hold.ID
}

// holdMembers holds the whole log of each of the members. If the hold names a data set,
// holdMembers adds one finding that the data set was not found.
func (b *builder) holdMembers(members []*memberLog, hold agentstate.Hold) {
	for i, l := range members {
		if hold.Segment != "" && i == 0 {
			l.findings = append(l.findings, finding.ForTarget(hold.On, finding.OnHold,
				"%s names %s, which is no log in the BSDS: all logs are kept", hold, hold.Segment).
				About(hold.On))
		}
		l.addHold(hold, beforeAllSegments)
	}
}

// segmentIndex returns the index of the named segment, or -1.
func (l *memberLog) segmentIndex(name string) int {
	if name == "" {
		return -1
	}
	return slices.IndexFunc(l.segments, func(s recovery.Segment) bool { return s.ID.Name == name })
}
