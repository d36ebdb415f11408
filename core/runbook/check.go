package runbook

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/internal/humanize"
)

const fixNewSet = "create a new recovery set at the primary site: backups first, then ARCHIVE LOG"

// checkMembers fills b.members, and checks that the prints belong together.
func (b *builder) checkMembers() {
	owners := map[string]string{} // by active log
	for _, given := range b.Members {
		m := &member{Member: given}
		report := &m.Print
		m.Name = cmp.Or(m.Name, report.Member)
		if !subsystemRule.pattern.MatchString(m.Name) {
			b.refusePrint(m, report.NameLine, "specify it as "+subsystemRule.form, "queue manager name %q is not valid", m.Name)
		}
		shared := slices.IndexFunc(report.Active[0], func(l bsds.Log) bool { return owners[l.DataSet] != "" })
		switch {
		case b.member(m.Name) != nil:
			b.refusePrint(m, report.NameLine, "use only its most recent print",
				"the queue manager appears twice (also in %s)", cmp.Or(b.member(m.Name).Source, "the input"))
			continue
		case report.Member != "" && report.Member != m.Name:
			b.refusePrint(m, report.NameLine, "use the print of "+m.Name, "the print is of queue manager %s", report.Member)
		case report.Group != "" && b.Group == "":
			b.refusePrint(m, report.NameLine, "recover the whole group", "the print is of a member of queue-sharing group %s", report.Group)
		case report.Group != "" && report.Group != b.Group:
			b.refusePrint(m, report.NameLine, "use only prints of "+b.Group, "the print is of a member of queue-sharing group %s", report.Group)
		case shared >= 0:
			log := report.Active[0][shared]
			b.refusePrint(m, log.Line, "use the print of "+m.Name, "active log %s is also in the print of %s", log.DataSet, owners[log.DataSet])
		}
		for _, log := range report.Active[0] {
			owners[log.DataSet] = m.Name
		}
		if m.Prefix == "" {
			m.Prefix = "+" + m.Name
			b.unchecked("The command prefix is assumed to be + and the queue manager name.")
		} else {
			b.checkName(m.Name, "command prefix", m.Prefix, prefixRule)
		}
		b.members = append(b.members, m)
		b.book.Members = append(b.book.Members, m.Name)
	}
	if len(b.members) == 0 || b.Group == "" && len(b.members) > 1 {
		b.refuse("", "specify one queue manager, or a group and all its members", "%d queue managers are given", len(b.members))
	}
	b.checkComplete()
}

// checkComplete checks that no member is missing. Structure recovery reads the logs of all.
func (b *builder) checkComplete() {
	names := slices.Clone(b.GroupMembers)
	for _, s := range b.Structures {
		names = append(names, s.Backup.Member)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if name != "" && b.member(name) == nil {
			b.refuse(name, "add the print of its most recent archived BSDS", "the member is missing from the recovery set")
		}
	}
	if b.Group == "" || len(b.GroupMembers) > 0 {
		return
	}
	b.unchecked("The group is assumed to have no members other than %s. A missing member makes the recovery point wrong.", humanize.List(b.book.Members))
	// REMOVE QMGR also leaves a number unused, so this is no reason to refuse.
	for _, m := range b.members {
		if m.Print.Number > len(b.members) {
			b.book.Warnings = append(b.book.Warnings, fmt.Sprintf("%s is member number %d in a set of %d. Unless members were removed from the group, a print is missing: do not use this runbook.", m.Name, m.Print.Number, len(b.members)))
		}
	}
}

func (b *builder) member(name string) *member {
	if i := slices.IndexFunc(b.members, func(m *member) bool { return m.Name == name }); i >= 0 {
		return b.members[i]
	}
	return nil
}

// membersWithLog returns the members whose newest archive log is known.
func (b *builder) membersWithLog() []*member {
	return slices.DeleteFunc(slices.Clone(b.members), func(m *member) bool { return !m.last.End.Known() })
}

// findPoint sets the recovery point and the data-loss period.
func (b *builder) findPoint() {
	members := b.membersWithLog()
	if len(members) == 0 {
		return
	}
	first := members[0]
	point := &b.book.RecoveryPoint
	var latest time.Time
	for _, m := range members {
		end, ok := m.last.EndLRSN.Time()
		if !ok {
			end = m.last.EndTime
		}
		m.timeline = Timeline{Member: m.Name, NewestArchive: slices.Concat(m.newest[:]...)[0].DataSet, EndRBA: m.last.End, EndLRSN: m.last.EndLRSN, End: end}
		switch order, ok := m.last.EndLRSN.Compare(first.last.EndLRSN); {
		case !ok && b.Group != "":
			b.refusePrint(m, m.last.Line, "print all BSDSs with the same version of CSQJU004",
				"its LRSNs have %d bytes, but those of %s have %d", m.last.EndLRSN.Width(), first.Name, first.last.EndLRSN.Width())
		case order < 0:
			first = m
		}
		if end.After(latest) {
			latest = end
		}
	}
	point.At = first.timeline.End
	if b.Group != "" {
		point.EndLRSN, _ = first.last.EndLRSN.Sub(1) // readPrint rejected zero
	} else {
		end, err := first.last.End.Add(1)
		if err != nil {
			b.refusePrint(first, first.last.Line, "recover to an older archive log, then convert a version 1 BSDS with CSQJUCNV",
				"ENDRBA would be %s plus 1, which does not fit the BSDS", first.last.End)
		}
		point.EndRBA = end
	}
	b.book.Window.To = point.At
	b.book.DataLoss = &Loss{}
	if point.At.IsZero() {
		b.unchecked("The print has no time for the end of the log, so the data-loss period is unknown.")
		return
	}
	b.book.DataLoss.DiscardedSeconds = latest.Sub(point.At).Seconds()
	if !b.Disaster.IsZero() {
		total := max(b.Disaster.Sub(point.At).Seconds(), b.book.DataLoss.DiscardedSeconds)
		b.book.DataLoss.TotalSeconds = &total
	}
}

func (b *builder) checkPageSets() {
	for _, m := range b.members {
		for _, p := range m.PageSets {
			b.checkDataSet(m.Name, "page set", p.DataSet)
			b.checkDataSet(m.Name, "page set copy", p.copyName())
		}
	}
	for _, m := range b.membersWithLog() {
		b.requireLog(m, m.from, "restart")
		b.requireLog(m, m.rbaAt(b.book.RecoveryPoint.EndLRSN), "restart")
		pageSets := slices.Clone(m.PageSets)
		if len(pageSets) == 0 {
			pageSets = []PageSet{{DataSet: "each page set"}}
		}
		for i := range pageSets {
			p := &pageSets[i]
			if p.Backup == (Backup{}) {
				p.Backup = m.PageSetBackup
			}
			if p.Backup != (Backup{}) {
				b.checkEnd(m, "the copy of "+p.DataSet, p.Backup, "use an older copy, or ship newer archive logs of every queue manager")
			}
			b.requireLog(m, p.Backup.Start, "the copy of "+p.DataSet)
			b.addEvent(&m.timeline.PageSetBackups, p.DataSet, p.Backup.At)
		}
		if slices.ContainsFunc(pageSets, func(p PageSet) bool { return !p.Backup.Start.Known() }) {
			b.unchecked("%s: the page set copies must have ended before the recovery point, and all archive logs since their restart RBA are needed. The available archive logs start at RBA %s.", m.Name, m.oldestUsable())
		}
	}
}

// oldestUsable returns the RBA from which the available log has no gap.
func (m *member) oldestUsable() bsds.RBA {
	oldest := slices.MinFunc(slices.Concat(m.listed.Archive[:]...), byStart).Start
	if cover, _ := m.available.Cover(oldest, m.last.End); len(cover.Gaps) > 0 {
		oldest, _ = cover.Gaps[len(cover.Gaps)-1].To.Add(1) // overflows only in a set that is refused
	}
	return oldest
}

func (p PageSet) copyName() string { return cmp.Or(p.Copy, p.DataSet+".COPY") }

func (b *builder) addEvent(events *[]Event, name string, at time.Time) {
	if !at.IsZero() {
		*events = append(*events, Event{name, at})
	}
	if at.After(b.book.Window.From) {
		b.book.Window.From = at
	}
}

// checkEnd checks that a backup in the log of m ended before the recovery point. It uses
// the most exact of the known positions.
func (b *builder) checkEnd(m *member, what string, backup Backup, fix string) {
	point := b.book.RecoveryPoint
	rba := cmp.Or(backup.End, backup.Start)
	var log bsds.Log
	if entries := m.listed.Containing(m.sameWidth(rba)); len(entries) > 0 {
		log = entries[0].Log
	}
	order, byLRSN := backup.EndLRSN.Compare(point.EndLRSN)
	switch {
	case rba.Value() > m.last.End.Value():
		b.refuse(m.Name, fix, "%s (RBA %s) is newer than the end of the archived log (RBA %s)", what, rba, m.last.End)
	case order > 0 || point.EndLRSN.Before(log.StartLRSN):
		b.refuse(m.Name, fix, "%s (LRSN %s) is not before the recovery point (LRSN %s)", what, cmp.Or(backup.EndLRSN, log.StartLRSN), point.EndLRSN)
	case backup.EndLRSN.Known() && point.EndLRSN.Known() && !byLRSN:
		b.refuse(m.Name, "specify it with as many digits as in the print",
			"the LRSN of %s has %d bytes, but the print has %d", what, backup.EndLRSN.Width(), point.EndLRSN.Width())
	case byLRSN, backup.End.Known() && (b.Group == "" || isLRSN(log.EndLRSN) && log.EndLRSN.Value() <= point.EndLRSN.Value()+1):
	case backup.At.IsZero() || point.At.IsZero():
		b.unchecked("%s: %s must have ended before the recovery point.", m.Name, what)
	case backup.At.Truncate(time.Second).After(point.At):
		b.refuse(m.Name, fix, "%s (%s) is not before the recovery point (%s)", what, formatTime(backup.At), formatTime(point.At))
	}
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// sameWidth returns rba with the width of the print, or an unknown RBA. The widths differ
// if the BSDS was converted after the RBA was recorded.
func (m *member) sameWidth(rba bsds.RBA) bsds.RBA {
	if rba.Known() {
		rba, _ = bsds.NewRBA(rba.Value(), m.last.End.Width())
	}
	return rba
}

// rbaAt returns an RBA from which the log of m has all records since lrsn. It is outside
// the listed logs if some of these records may be.
func (m *member) rbaAt(lrsn bsds.LRSN) bsds.RBA {
	logs := slices.DeleteFunc(slices.Concat(m.listed.Archive[:]...), func(l bsds.Log) bool {
		order, ok := l.EndLRSN.Compare(lrsn)
		return !ok || order < 0
	})
	if len(logs) == 0 {
		return m.last.Start
	}
	log := slices.MinFunc(logs, byStart)
	if before, err := log.Start.Sub(1); err == nil && lrsn.Before(log.StartLRSN) && len(m.listed.Containing(before)) == 0 {
		return before
	}
	return log.Start
}

// requireLog checks that the log of m is available from an RBA to its end. It reports a
// gap only once, for the first purpose that needs it.
func (b *builder) requireLog(m *member, from bsds.RBA, purpose string) {
	from = m.sameWidth(from)
	cover, _ := m.available.Cover(from, m.last.End) // checkEnd reports an RBA beyond the end
	for _, gap := range cover.Gaps {
		if slices.Contains(m.gapEnds, gap.To) {
			continue
		}
		m.gapEnds = append(m.gapEnds, gap.To)
		listed, _ := m.listed.Cover(gap.From, gap.To)
		switch {
		case len(listed.Archives) > 0:
			b.refuse(m.Name, "restore or ship the missing data sets, or "+fixNewSet, "%s needs archive logs that are missing: %s",
				purpose, strings.Join(dataSetNames(listed.Archives), ", "))
		case m.listed.Find(gap.From) == bsds.Dropped:
			b.refuse(m.Name, "use a newer backup, or "+fixNewSet, "%s needs log from before RBA %X, where the oldest archive log in the BSDS starts",
				purpose, gap.To.Value()+1)
		default:
			b.refuse(m.Name, "use a backup from after the gap, or "+fixNewSet, "%s needs RBA %s to %s, which is in no archive log", purpose, gap.From, gap.To)
		}
	}
	if from.Before(m.from) {
		m.from = from
	}
}

func dataSetNames(entries []bsds.Entry) []string {
	var names []string
	for _, e := range entries {
		names = append(names, e.Log.DataSet)
	}
	return slices.Compact(names)
}

func (b *builder) checkStructures() {
	if b.Group == "" {
		return
	}
	if len(b.Structures) == 0 {
		b.unchecked("The structures are unknown. Each recoverable structure needs a backup from before the recovery point, and the logs of all members since then.")
	}
	for _, s := range b.Structures {
		b.checkName("", "structure name", s.Name, structureRule)
		for _, name := range b.smdsNames(s) {
			b.checkDataSet("", "shared message data set", name)
		}
		switch {
		case !s.Recoverable:
		case s.NeverBackedUp:
			b.refuse("", "issue BACKUP CFSTRUCT("+s.Name+") at the primary site and ship a new recovery set", "structure %s has no backup", s.Name)
		case b.Method == Logs:
			b.checkStructureBackup(s)
		}
	}
	if b.Method != Mirror {
		b.checkTableCopy()
	}
}

func (b *builder) checkStructureBackup(s Structure) {
	what := "the backup of structure " + s.Name
	owner := b.member(s.Backup.Member)
	if owner == nil || !s.Backup.Start.Known() {
		b.unchecked("Structure %s needs a backup from before the recovery point, and the logs of all members since then.", s.Name)
	}
	if owner == nil || !owner.last.End.Known() {
		return
	}
	b.checkEnd(owner, what, s.Backup, "issue ARCHIVE LOG on every member at the primary site, and ship the new archive logs and BSDSs")
	b.addEvent(&owner.timeline.StructureBackups, s.Name, s.Backup.At)
	b.requireLog(owner, s.Backup.Start, what)
	// Without StartLRSN, the backup started between the start of the archive log that holds
	// it and its own end. Only a gap after its end is certain to matter.
	earliest, latest := s.Backup.StartLRSN, s.Backup.StartLRSN
	if entries := owner.listed.Containing(owner.sameWidth(s.Backup.Start)); latest.Width() != b.book.RecoveryPoint.EndLRSN.Width() && len(entries) > 0 {
		earliest, latest = entries[0].Log.StartLRSN, entries[0].Log.EndLRSN
		if at, ok := bsds.LRSNAt(s.Backup.At); ok && at.Before(latest) {
			latest = at
		}
	}
	for _, m := range b.membersWithLog() {
		b.requireLog(m, m.rbaAt(latest), what)
		from := m.rbaAt(earliest)
		if cover, _ := m.available.Cover(from, m.last.End); len(cover.Gaps) > 0 {
			b.unchecked("%s: log from shortly before %s is unavailable. The recovery fails if it needs that log.", m.Name, what)
		}
		if from.Before(m.from) {
			m.from = from
		}
	}
}

// checkTableCopy checks that the copy of CSQ.ADMIN_B_STRBACKUP names the current backups.
func (b *builder) checkTableCopy() {
	const fix = "copy the table again after the most recent BACKUP CFSTRUCT, and ship it with the archive logs"
	if b.TableCopied.IsZero() {
		b.unchecked("The copy of CSQ.ADMIN_B_STRBACKUP must be newer than the structure backups and than the last deletion of archive logs.")
		return
	}
	for _, s := range b.Structures {
		if s.Recoverable && s.Backup.At.After(b.TableCopied) {
			b.refuse(s.Backup.Member, fix, "the copy of CSQ.ADMIN_B_STRBACKUP (%s) is older than the backup of structure %s (%s)",
				formatTime(b.TableCopied), s.Name, formatTime(s.Backup.At))
		}
	}
	if b.Pruned.After(b.TableCopied) {
		b.refuse("", fix, "the copy of CSQ.ADMIN_B_STRBACKUP (%s) names backups whose logs may have been deleted by the prune of %s",
			formatTime(b.TableCopied), formatTime(b.Pruned))
	}
}
