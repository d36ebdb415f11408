package archives

import (
	"fmt"
	"slices"
	"sort"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
)

// where tells where a place of the log is in a line.
type where uint8

const (
	nowhere where = iota // it can't be compared with the BSDS
	within               // in a segment, or before the first one in an active log
	before               // before everything that the BSDS knows
	after                // behind everything that it knows
)

// locate gives the index of the oldest segment that has to stay for a place of the
// log: the first that does not end before it.
func (l *line) locate(rba bsds.RBA) (int, where) {
	if !rba.Known() || rba.Width() != l.width || len(l.segments) == 0 {
		return 0, nowhere
	}
	p := position(rba)
	at := l.first(p)
	switch {
	case p < l.oldest:
		return 0, before
	case at == len(l.tops):
		return at, after
	}
	return at, within
}

// first gives the index of the first segment that does not end before a place.
func (l *line) first(p recovery.Position) int {
	return sort.Search(len(l.tops), func(i int) bool { return l.tops[i] >= p })
}

// needFrom is a need that begins with the segment at an index.
func (l *line) needFrom(kind recovery.NeedKind, at int, source string) {
	need := recovery.Need{Kind: kind, Source: source}
	if at >= 0 && at < len(l.segments) {
		need.From, need.Name = l.segments[at].From, l.segments[at].ID.Name
	}
	l.needs = append(l.needs, need)
}

// need adds the need of a place that the member itself named. One before
// everything that the BSDS knows is lost, and core/recovery says so.
func (l *line) need(kind recovery.NeedKind, rba bsds.RBA, source string) {
	switch at, found := l.locate(rba); found {
	case within:
		l.needFrom(kind, at, source)
	case before:
		l.needFrom(kind, -1, source)
	default:
		l.misplaced(rba, found, source)
	}
}

// misplaced says why a place of the log can't be found in the BSDS.
func (l *line) misplaced(rba bsds.RBA, found where, source string) {
	switch {
	case len(l.segments) == 0:
		l.say(finding.MarkUnreadable, "%s can't be placed: the BSDS shows no log that could be used", source)
	case found == after:
		l.say(finding.MarkUnreadable, "%s lies behind all that the BSDS knows: it is of another log, or the print is older than that; print it again (CSQJU004)", source)
	case !rba.Known():
		l.say(finding.MarkUnreadable, "%s gives no RBA", source)
	default:
		l.say(finding.PositionsDiffer, "%s has %d bytes, and the RBAs of the BSDS have %d", source, rba.Width(), l.width)
	}
}

// hold keeps everything of a member.
func (l *line) hold(source string) { l.needFrom(recovery.Hold, -1, source) }

// needsOfToday adds what a member itself says that it needs (DISPLAY USAGE
// TYPE(DATASET)).
func (l *line) needsOfToday() {
	usage := l.member.Usage
	if l.logs == nil {
		return
	}
	l.needRestart()
	if unit := usage.Unit; unit.Printed && !unit.From.Zero() {
		l.need(recovery.UnitOfWork, unit.From, fmt.Sprintf("CSQI070I oldest active unit of work %s", unit.From))
	}
	// Today's row counts, and is no bound: a page set that is restored needs the log
	// from the place on that was noted with its copy (trap 12).
	if sets := usage.PageSets; sets.Printed && !sets.From.Zero() {
		l.need(recovery.PageSet, sets.From, fmt.Sprintf("CSQI070I page set recovery %s", sets.From))
	}
}

// needRestart adds the restart point: the older of CSQI024I and, where page sets
// are offline, CSQI025I (manual topic csq849a, trap 13).
func (l *line) needRestart() {
	usage := l.member.Usage
	if !usage.Known || !usage.Restart.Known() || usage.Restart.Zero() {
		l.say(finding.MarkMissing, "the restart RBA is not known: DISPLAY USAGE TYPE(DATASET) does not show it (CSQI024I, CSQI070I)")
		return
	}
	rba, source := usage.Restart, "CSQI024I"
	if usage.HasOffline {
		order, ok := usage.RestartOffline.Compare(rba)
		switch {
		case !ok || usage.RestartOffline.Zero():
			l.say(finding.MarkMissing, "the restart RBA with offline page sets can't be told from CSQI025I %q beside CSQI024I %s", usage.RestartOffline, rba)
			return
		case order < 0:
			rba, source = usage.RestartOffline, "CSQI025I"
		}
	}
	l.need(recovery.Restart, rba, fmt.Sprintf("%s %s", source, rba))
}

// needRestartWhileStopped adds the restart requirement of a member that cannot answer
// DISPLAY USAGE. Restart reads from the last checkpoint, and further back for units of
// work that were in flight or in doubt and for offline page sets. The BSDS shows
// neither. A note taken from DISPLAY USAGE bounds both: each was either included in the
// noted RBA or started after it.
func (l *line) needRestartWhileStopped(g *zos.Group) {
	m := l.member
	var last bsds.RBA
	for _, c := range m.BSDS.Checkpoints {
		if c.Start.Known() && !c.Start.Before(last) {
			last = c.Start
		}
	}
	notes, _ := g.PageSetNotes(m.Name, 0)
	at := slices.IndexFunc(notes, func(n zos.Note) bool { return n.FromUsage() && !g.Later(n) })
	switch {
	case !last.Known():
		l.say(finding.MarkMissing, "it is %s and its BSDS lists no checkpoint, so its restart RBA is unknown; start it", m.Status)
	case at < 0:
		l.say(finding.MarkMissing, "it is %s and has no page set backup note taken from DISPLAY USAGE, so its oldest unit of work is unknown; start it", m.Status)
	default:
		l.need(recovery.Restart, last, fmt.Sprintf("last checkpoint %s of the stopped queue manager", last))
		rba := l.placeOf(notes[at])
		l.need(recovery.UnitOfWork, rba, fmt.Sprintf("units of work in flight or in doubt are not older than %s RBA %s", notes[at], rba))
	}
}
