package archives_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// lrsnUnitsPerSecond converts seconds to a 6-byte LRSN, which counts units of 16
// microseconds.
const lrsnUnitsPerSecond = 1_000_000 / 16

// Limits of EXCLINT in seconds. This parameter of BACKUP CFSTRUCT says how long before the
// start of the backup a recovery begins to read the members' logs.
const (
	minExclint = 30
	maxExclint = 600
)

// logRead is a range of a member's log that a recovery reads, given as RBAs.
type logRead struct {
	member   string
	from, to uint64
}

// simulatedRecovery is a recovery and the log that it reads.
//
// The oracle checks the package's deletions by simulating recoveries, each of which
// succeeds if existing data sets cover the ranges that it reads. It shares no code with
// the package and does not use its inventories.
type simulatedRecovery struct {
	name  string
	reads []logRead
}

// readableLogs maps each member to the first and last RBA of each of its readable data
// sets.
type readableLogs map[string][][2]uint64

func (r simulatedRecovery) succeeds(logs readableLogs) bool {
	return !slices.ContainsFunc(r.reads, func(read logRead) bool { return !logs.canRead(read) })
}

// canRead reports whether consecutive data sets cover the whole range.
func (l readableLogs) canRead(read logRead) bool {
	for next := read.from; next <= read.to; {
		end := next
		for _, r := range l[read.member] {
			if r[0] <= next && r[1] >= end {
				end = r[1] + 1
			}
		}
		if end == next {
			return false
		}
		next = end
	}
	return true
}

func readableLogsOf(g *zos.Group) readableLogs {
	logs := readableLogs{}
	for i := range g.Members {
		m := &g.Members[i]
		for _, log := range readableDataSets(m) {
			logs[m.Name] = append(logs[m.Name], [2]uint64{log.Start.Value(), log.End.Value()})
		}
	}
	return logs
}

// readableDataSets returns a member's active logs that have not been stopped by an error,
// and its archive logs that are in the catalog.
func readableDataSets(m *zos.Member) []bsds.Log {
	if m.BSDS == nil {
		return nil
	}
	catalogued := map[string]bool{}
	for _, entry := range m.Archives.NonVSAM {
		catalogued[entry.Name] = true
	}
	var logs []bsds.Log
	for copyIndex := range bsds.Copies {
		for _, log := range m.BSDS.Active[copyIndex] {
			if log.Status != bsds.Stopped {
				logs = append(logs, log)
			}
		}
		for _, log := range m.BSDS.Archive[copyIndex] {
			if catalogued[log.DataSet] {
				logs = append(logs, log)
			}
		}
	}
	return logs
}

// logRange is the RBA range of a log data set.
type logRange struct {
	from, to uint64
	log      bsds.Log
}

// rangesOf returns the distinct ranges in a BSDS, oldest first.
func rangesOf(report *bsds.Report) []logRange {
	var all []logRange
	for copyIndex := range bsds.Copies {
		for _, log := range slices.Concat(report.Archive[copyIndex], report.Active[copyIndex]) {
			all = append(all, logRange{log.Start.Value(), log.End.Value(), log})
		}
	}
	slices.SortFunc(all, func(a, b logRange) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
	return slices.CompactFunc(all, func(a, b logRange) bool { return a.from == b.from && a.to == b.to })
}

// possibleRecoveries returns every recovery that the group must support: member restarts,
// page set recovery, structure recovery and recovery from backups shipped to another
// site. The start time and EXCLINT (see minExclint) of each structure backup are
// drawn at random, because the observed data does not show them.
func possibleRecoveries(t *rapid.T, sc scenario) []simulatedRecovery {
	var all []simulatedRecovery
	g := sc.group
	for i := range g.Members {
		m := &g.Members[i]
		if m.BSDS == nil || len(rangesOf(m.BSDS)) == 0 {
			continue
		}
		end := rangesOf(m.BSDS)[len(rangesOf(m.BSDS))-1].to
		for name, from := range map[string]bsds.RBA{"restart": m.Usage.Restart, "restart with offline page sets": m.Usage.RestartOffline, "back out": m.Usage.Unit.From} {
			if from.Known() && !from.Zero() {
				all = append(all, simulatedRecovery{m.Name + " " + name, []logRead{{m.Name, from.Value(), end}}})
			}
		}
		for _, n := range guaranteedBackupNotes(sc, m.Name) {
			if from, err := bsds.ParseRBA(n.Position); err == nil {
				all = append(all, simulatedRecovery{n.String(), []logRead{{m.Name, from.Value(), end}}})
			}
		}
	}
	for _, s := range g.Structures {
		owner, _ := g.Member(s.Backup.QueueManager)
		if owner == nil || owner.BSDS == nil || !s.Backup.Start.Known() {
			continue
		}
		all = append(all, simulatedRecovery{"RECOVER " + s.Name, structureReads(t, g, owner, s.Backup.Start, s.Backup.End, oldestBackupLRSN(g))})
	}
	for _, n := range g.Notes {
		if n.Kind == "shipped" {
			all = append(all, simulatedRecovery{n.String(), shippedReads(g, n)})
		}
	}
	// Repository holds the rows of the Db2 table in which MQ records structure backups.
	for _, row := range g.Repository {
		if owner, _ := g.Member(row.QueueManager); owner != nil && owner.BSDS != nil {
			all = append(all, simulatedRecovery{"RECOVER from the backup in the Db2 table: " + row.Structure, structureReads(t, g, owner, row.Start, row.End, 0)})
		}
	}
	return all
}

// shippedReads returns the log needed to recover from backups that were sent to a
// disaster recovery site, as recorded by note n: its member's log from the noted RBA, and
// every member's log from the noted LRSN.
func shippedReads(g *zos.Group, n agentstate.Note) []logRead {
	noted, _ := bsds.ParseRBA(n.Position)
	_, hex, _ := strings.Cut(n.Text, "lrsn=")
	since, _ := bsds.ParseLRSN(hex)
	var reads []logRead
	for i := range g.Members {
		m := &g.Members[i]
		if m.BSDS == nil {
			continue
		}
		for _, r := range rangesOf(m.BSDS) {
			if m.Name == n.On && r.to >= noted.Value() {
				reads = append(reads, logRead{m.Name, max(r.from, noted.Value()), r.to})
			}
			if end := r.log.EndLRSN; !end.Known() || end.Value() >= since.Value() {
				reads = append(reads, logRead{m.Name, r.from, r.to})
			}
		}
	}
	return reads
}

// guaranteedBackupNotes returns the notes (operators' records) of a member's page set
// backups that must stay recoverable: the newest Rules.Generations backups, or all if
// that is 0. Notes with the same RBA count as one backup.
func guaranteedBackupNotes(sc scenario, member string) []agentstate.Note {
	var notes []agentstate.Note
	for _, n := range sc.group.Notes {
		if n.On == member && n.Kind == "pageset-backup" {
			notes = append(notes, n)
		}
	}
	slices.SortStableFunc(notes, func(a, b agentstate.Note) int { return b.At.Compare(a.At) })
	for n := range notes {
		if limit := sc.rules.Generations; limit > 0 && countDistinctRBAs(notes[:n+1]) > limit {
			return notes[:n]
		}
	}
	return notes
}

// structureReads returns the log that RECOVER CFSTRUCT reads: the backup data from start
// to end in the log of owner, the member that took the backup, and every member's log
// from EXCLINT seconds before the backup started. See backupPeriod for notBefore.
func structureReads(t *rapid.T, g *zos.Group, owner *zos.Member, start, end bsds.RBA, notBefore uint64) []logRead {
	reads := []logRead{{owner.Name, start.Value(), end.Value()}}
	earliest, latest := backupPeriod(owner, start, notBefore)
	if earliest == 0 { // the BSDS gives no LRSN for the start
		return reads
	}
	backupStart := earliest + uint64(upTo(t, int(latest-earliest), "backup start"))
	exclint := minExclint + upTo(t, maxExclint-minExclint, "exclint")
	fromLRSN := backupStart - uint64(exclint*lrsnUnitsPerSecond)
	for i := range g.Members {
		if m := &g.Members[i]; m.BSDS != nil {
			for _, r := range rangesOf(m.BSDS) {
				if end := r.log.EndLRSN; !end.Known() || end.Value() >= fromLRSN {
					reads = append(reads, logRead{m.Name, r.from, r.to})
				}
			}
		}
	}
	return reads
}

// backupPeriod returns the LRSNs between which a backup started: those of the data set that
// contains its first RBA. If the LRSN notBefore lies in that data set, the period begins there.
func backupPeriod(owner *zos.Member, start bsds.RBA, notBefore uint64) (earliest, latest uint64) {
	for _, r := range rangesOf(owner.BSDS) {
		if start.Value() < r.from || r.to < start.Value() {
			continue
		}
		earliest = r.log.StartLRSN.Value()
		if end := r.log.EndLRSN; !end.Known() || notBefore <= end.Value() {
			earliest = max(earliest, notBefore)
		}
		latest = max(earliest, r.log.EndLRSN.Value())
	}
	return earliest, latest
}

// oldestBackupLRSN returns the lowest LRSN that DISPLAY USAGE reports for structure recovery,
// or 0. IBM defines it as the time of the oldest current backup of any structure in the group
// (Inquire Usage, MQUSAGE_DS_OLDEST_CF_RECOVERY), so no current backup is older.
func oldestBackupLRSN(g *zos.Group) uint64 {
	var oldest uint64
	for i := range g.Members {
		if row := g.Members[i].Usage.Structures; row.Printed && (oldest == 0 || row.From.Value() < oldest) {
			oldest = row.From.Value()
		}
	}
	return oldest
}

// deletedDataSets returns the data sets that would be deleted, by member.
func deletedDataSets(facts archives.Facts) map[string][]archives.DataSet {
	deleted := map[string][]archives.DataSet{}
	for i, m := range decide(facts).Managers {
		for n, v := range m.Verdicts {
			if v.Kind.Deletes() {
				deleted[facts.Logs[i].Member] = append(deleted[facts.Logs[i].Member], facts.Logs[i].DataSets[n])
			}
		}
	}
	return deleted
}

// oracleStats counts outcomes, so that the test cannot pass by deleting nothing.
type oracleStats struct {
	scenarios       int
	anomalous       int // scenarios with missing or contradictory data
	withLostLog     int // other scenarios in which a recovery was already impossible
	withDeletions   int // other scenarios in which something was deleted
	deletedDataSets int
}

// Every recovery that worked before the deletions must work afterwards. This is checked
// after deleting both log copies at once, after deleting only copy 2, and after a second
// run that follows the deletion of copy 2.
func TestNoRecoveryIsLost(t *testing.T) {
	var stats oracleStats
	rapid.Check(t, func(t *rapid.T) {
		sc := drawScenario(t)
		stats.scenarios++
		all := possibleRecoveries(t, sc)
		facts := archives.Build(sc.group, sc.rules)
		readable := readableLogsOf(sc.group)
		broken := map[string]bool{} // members whose log is incomplete for some recovery
		var working []simulatedRecovery
		for _, r := range all {
			if r.succeeds(readable) {
				working = append(working, r)
				continue
			}
			for _, read := range r.reads {
				broken[read.member] = broken[read.member] || !readable.canRead(read)
			}
		}
		deleted := deletedDataSets(facts)
		for member, sets := range deleted {
			if broken[member] {
				t.Fatalf("%s has %d deletions although its log is incomplete for a recovery", member, len(sets))
			}
		}
		if !sc.hasAnomaly && len(broken) == 0 {
			checkExactRetention(t, sc, deleted)
		}
		stats.count(sc, broken, deleted)
		afterCopy2 := deleteCopy(sc.group, deleted, 2)
		checkRecoveries(t, afterCopy2, working, "copy 2 is deleted")
		deletedLater := deletedDataSets(archives.Build(afterCopy2, sc.rules))
		checkRecoveries(t, deleteCopy(afterCopy2, deletedLater, bothCopies), working, "a second run has deleted more")
		checkRecoveries(t, deleteCopy(sc.group, deleted, bothCopies), working, "both copies are deleted")
	})
	t.Logf("%+v", stats)
	// At least half of the healthy scenarios must delete something, and on average every
	// scenario must delete at least one data set.
	if !t.Failed() && (stats.withDeletions*2 < stats.scenarios-stats.anomalous-stats.withLostLog || stats.deletedDataSets < stats.scenarios) {
		t.Errorf("too few deletions for a meaningful test: %+v", stats)
	}
}

func (s *oracleStats) count(sc scenario, broken map[string]bool, deleted map[string][]archives.DataSet) {
	if sc.hasAnomaly {
		s.anomalous++
	} else if len(broken) > 0 {
		s.withLostLog++
	} else if len(deleted) > 0 {
		s.withDeletions++
	}
	for _, sets := range deleted {
		s.deletedDataSets += len(sets)
	}
}

// checkRecoveries fails the test unless all the recoveries succeed in g. when describes
// the state of g for the failure message.
func checkRecoveries(t *rapid.T, g *zos.Group, all []simulatedRecovery, when string) {
	t.Helper()
	after := readableLogsOf(g)
	for _, r := range all {
		if !r.succeeds(after) {
			t.Fatalf("%s fails once %s", r.name, when)
		}
	}
}

// deleteCopy returns the group as it is after the data sets in deleted have been removed
// from the catalog. copyNum limits this to log copy 1 or 2, or is bothCopies.
func deleteCopy(g *zos.Group, deleted map[string][]archives.DataSet, copyNum int) *zos.Group {
	after := *g
	after.Members = slices.Clone(g.Members)
	for i := range after.Members {
		m := &after.Members[i]
		m.Archives.NonVSAM, m.Archives.Missing = slices.Clone(m.Archives.NonVSAM), slices.Clone(m.Archives.Missing)
		for _, dataSet := range deleted[m.Name] {
			if copyNum == bothCopies || dataSet.Copy == copyNum {
				removeFromCatalog(m, dataSet.DataSet)
			}
		}
	}
	return &after
}

// checkExactRetention compares the deletions for a healthy group with the rule in IBM's
// manual. A data set is kept if and only if it ends at or after a required RBA, or at or
// after the LRSN that structure recovery needs.
func checkExactRetention(t *rapid.T, sc scenario, deleted map[string][]archives.DataSet) {
	t.Helper()
	for i := range sc.group.Members {
		m := &sc.group.Members[i]
		readable := map[string]bool{}
		for _, log := range readableDataSets(m) {
			readable[log.DataSet] = true
		}
		required := requiredLogOf(sc, m, readable)
		if required.hasGap(m, readable) {
			if len(deleted[m.Name]) > 0 {
				t.Fatalf("%s has deletions although a required range is unreadable", m.Name)
			}
			continue
		}
		var deletedNames []string
		for _, d := range deleted[m.Name] {
			deletedNames = append(deletedNames, d.DataSet)
		}
		for copyIndex := range bsds.Copies {
			for _, log := range m.BSDS.Archive[copyIndex] {
				neededFor := required.neededFor(log)
				switch isDeleted := slices.Contains(deletedNames, log.DataSet); {
				case isDeleted && (neededFor != "" || !readable[log.DataSet]):
					t.Fatalf("%s is deleted but needed for %s", log.DataSet, neededFor)
				case !isDeleted && readable[log.DataSet] && neededFor == "":
					t.Fatalf("%s is kept but not needed", log.DataSet)
				}
			}
		}
	}
}

// requiredLog says which part of a member's log is needed: everything from any of the
// RBAs in from, and everything from lrsn.
type requiredLog struct {
	// RBAs, keyed by the reason why they are needed
	from map[string]uint64
	// the oldest LRSN that structure recovery needs from every member
	lrsn uint64
}

// neededFor returns why a data set is needed, or "" if it is not.
func (b requiredLog) neededFor(log bsds.Log) string {
	for name, from := range b.from {
		if log.End.Value() >= from {
			return name
		}
	}
	if log.EndLRSN.Value() >= b.lrsn {
		return "structures"
	}
	return ""
}

// hasGap reports whether a required range has no readable data set. The range that ends
// at the highest written RBA is not checked.
func (b requiredLog) hasGap(m *zos.Member, readable map[string]bool) bool {
	for _, r := range rangesOf(m.BSDS) {
		last := r.to == m.BSDS.HighestWritten.Value()
		if !last && b.neededFor(r.log) != "" && !slices.ContainsFunc(allLogs(m), func(log bsds.Log) bool { return log.Start.Value() == r.from && readable[log.DataSet] }) {
			return true
		}
	}
	return false
}

// requiredLogOf calculates the log that all recoveries need from member m. readable holds
// the names of its readable data sets.
func requiredLogOf(sc scenario, m *zos.Member, readable map[string]bool) requiredLog {
	required := requiredLog{from: map[string]uint64{}, lrsn: ^uint64(0)}
	for name, from := range map[string]bsds.RBA{"restart": m.Usage.Restart, "offline": m.Usage.RestartOffline, "unit": m.Usage.Unit.From, "page sets": m.Usage.PageSets.From} {
		if from.Known() && !from.Zero() {
			required.from[name] = from.Value()
		}
	}
	guaranteed := len(guaranteedBackupNotes(sc, m.Name))
	for i, n := range guaranteedAndSpareBackupNotes(sc, m.Name) {
		noted, _ := bsds.ParseRBA(n.Position)
		if i >= guaranteed && lacksLogOfBackup(m, noted.Value(), readable) {
			continue // no log is kept for a spare that is already unusable
		}
		required.from[n.String()] = threeLogsBefore(m, noted.Value(), readable)
	}
	oldestBackup := oldestBackupLRSN(sc.group)
	if oldestBackup != 0 {
		required.lrsn = oldestBackup
	}
	for _, s := range sc.group.Structures {
		if s.Backup.QueueManager == m.Name {
			required.from["backup of "+s.Name] = s.Backup.Start.Value()
		}
		owner, _ := sc.group.Member(s.Backup.QueueManager)
		if earliest, _ := backupPeriod(owner, s.Backup.Start, oldestBackup); earliest != 0 {
			required.lrsn = min(required.lrsn, earliest-maxExclint*lrsnUnitsPerSecond)
		}
	}
	for _, n := range sc.group.Notes {
		if n.Kind != "shipped" {
			continue
		}
		_, hex, _ := strings.Cut(n.Text, "lrsn=")
		lrsn, _ := bsds.ParseLRSN(hex)
		required.lrsn = min(required.lrsn, lrsn.Value())
		if noted, _ := bsds.ParseRBA(n.Position); n.On == m.Name {
			required.from[n.String()] = threeLogsBefore(m, noted.Value(), readable)
		}
	}
	return required
}

// guaranteedAndSpareBackupNotes returns the notes of the page set backups whose logs are
// kept: those of guaranteedBackupNotes and, if Rules.Spare is set, one older backup.
func guaranteedAndSpareBackupNotes(sc scenario, member string) []agentstate.Note {
	if sc.rules.Generations > 0 && sc.rules.Spare {
		sc.rules.Generations++
	}
	return guaranteedBackupNotes(sc, member)
}

// threeLogsBefore returns the RBA from which the log is kept for a backup taken at rba. A
// page set recovery may also need the three logs before the one that contains rba (IBM,
// "How long do I need to keep archive logs"). The result is the start of the oldest
// readable one of these three or, if none is readable, the start of the log that contains
// rba.
func threeLogsBefore(m *zos.Member, rba uint64, readable map[string]bool) uint64 {
	all := rangesOf(m.BSDS)
	i := slices.IndexFunc(all, func(r logRange) bool { return r.from <= rba && rba <= r.to })
	for _, r := range all[max(i-3, 0):i] {
		if slices.ContainsFunc(allLogs(m), func(log bsds.Log) bool { return log.Start.Value() == r.from && readable[log.DataSet] }) {
			return r.from
		}
	}
	return all[i].from
}

// lacksLogOfBackup reports whether a log is missing from the third one before rba onwards.
func lacksLogOfBackup(m *zos.Member, rba uint64, readable map[string]bool) bool {
	all := rangesOf(m.BSDS)
	i := slices.IndexFunc(all, func(r logRange) bool { return r.from <= rba && rba <= r.to })
	backup := requiredLog{from: map[string]uint64{"backup": all[max(i-3, 0)].from}, lrsn: ^uint64(0)}
	return backup.hasGap(m, readable)
}

// allLogs returns all log data sets in a member's BSDS.
func allLogs(m *zos.Member) []bsds.Log {
	return slices.Concat(m.BSDS.Archive[0], m.BSDS.Archive[1], m.BSDS.Active[0], m.BSDS.Active[1])
}
