package ordinary

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

type zosFault struct {
	name  string
	alarm finding.Code
	// add puts the fault into a healthy group. If the group cannot have it, add changes nothing
	// and returns false.
	add func(g *zosGroup, r *rand.Rand) bool
}

var zosFaults = []zosFault{
	{"a needed archive log was deleted", finding.SegmentMissing, (*zosGroup).deleteNeededArchive},
	{"a needed archive log was removed from the BSDS", finding.SegmentMissing, (*zosGroup).unlistNeededArchive},
	{"the log of a kept backup has left the BSDS", finding.SegmentMissing, (*zosGroup).overflowBSDS},
	{"MAXARCH is too small for the kept backups", finding.SegmentAtRisk, (*zosGroup).lowerMaxArchives},
	{"ARCRETN is too short for the kept backups", finding.SegmentAtRisk, (*zosGroup).shortenRetention},
	{"the page set job has stopped", finding.BackupLate, (*zosGroup).stopPageSetJob},
	{"a running member has no note", finding.BackupUnusable, func(g *zosGroup, r *rand.Rand) bool {
		oneOf(r, g.running()...).hasNotes = false
		return true
	}},
	{"a kept backup has no note", finding.BackupUnusable, func(g *zosGroup, _ *rand.Rand) bool {
		if g.pageSets.endsNotes || g.pageSets.kept == 1 {
			return false
		}
		g.pageSets.noted = g.pageSets.kept - 1
		return true
	}},
	{"offload is stuck", finding.LogFull, func(g *zosGroup, r *rand.Rand) bool {
		m := oneOf(r, g.running()...)
		if len(m.logs) < m.activeLogs {
			return false
		}
		m.toOffload = m.activeLogs - 1
		return true
	}},
	{"a unit of work is older than the active logs", finding.RestartPointNotMoving, func(g *zosGroup, _ *rand.Rand) bool {
		m, first, end := g.reliedOnArchives()
		age := g.now.Sub(m.logs[first].to) + time.Minute
		if first == end || age < 3*time.Hour {
			return false
		}
		m.unitAge = age
		return true
	}},
	{"a member has ended abnormally", finding.QueueManagerNotRunning, func(g *zosGroup, _ *rand.Rand) bool {
		if len(g.running()) == 1 {
			return false
		}
		g.members[0].status = "FAILED"
		return true
	}},
	{"a structure has failed", finding.StructureFailed, func(g *zosGroup, r *rand.Rand) bool {
		g.backedUpStructure(r).status = "FAILED"
		return true
	}},
	{"a used structure was never backed up", finding.NeverBackedUp, func(g *zosGroup, r *rand.Rand) bool {
		s := g.backedUpStructure(r)
		s.status = "ACTIVE"
		s.backup = nil
		return true
	}},
	{"a structure backup is late", finding.BackupLate, func(g *zosGroup, r *rand.Rand) bool {
		g.delayBackup(r).status = "ACTIVE"
		return true
	}},
	{"a structure backup is late, and there is no backup member", finding.NoBackupMember, func(g *zosGroup, r *rand.Rand) bool {
		g.delayBackup(r).status = "ACTIVE"
		g.backupMember = nil
		return true
	}},
	{"a structure backup hangs", finding.BackupStuck, func(g *zosGroup, r *rand.Rand) bool {
		s := g.delayBackup(r)
		s.status = "INBACKUP"
		s.runningFor = g.now.Sub(s.backup.end) - time.Hour
		return true
	}},
	{"Db2 has lost the row of a structure backup", finding.RecoverWouldFail, func(g *zosGroup, r *rand.Rand) bool {
		g.backedUpStructure(r).backup.hasNoRow = true
		return true
	}},
	{"an SMDS is full and cannot expand", finding.DataSetFull, func(g *zosGroup, r *rand.Rand) bool {
		d := g.firstSMDS()
		if d != nil {
			d.usedPercent = between[int64](r, 95, 100)
			d.canExpand = false
		}
		return d != nil
	}},
	{"requests often wait for SMDS buffers", finding.BuffersMisconfigured, func(g *zosGroup, r *rand.Rand) bool {
		d := g.firstSMDS()
		if d != nil {
			d.lowestFree = -between(r, 3, 100)
			d.waitPercent = between(r, 5, 60)
		}
		return d != nil
	}},
}

// addFault adds one of the faults that the group can have.
func (g *zosGroup) addFault(r *rand.Rand) zosFault {
	for {
		if fault := oneOf(r, zosFaults...); fault.add(g, r) {
			return fault
		}
	}
}

// reliedOnArchives returns a running member, and the range [first, end) of the logs that its page
// set backups need and that are no longer in its active logs. The range may be empty.
func (g *zosGroup) reliedOnArchives() (m *zosMember, first, end int) {
	count := func(m *zosMember) int { return len(m.logs) - m.activeLogs - g.firstReliedOn(m) }
	m = slices.MaxFunc(g.running(), func(a, b *zosMember) int { return count(a) - count(b) })
	first = g.firstReliedOn(m)
	return m, first, first + max(count(m), 0)
}

func (g *zosGroup) deleteNeededArchive(r *rand.Rand) bool {
	m, first, end := g.reliedOnArchives()
	// The loss of an uncatalogued tape does not show.
	if first == end || !g.archiving.catalog && slices.Contains(g.archiving.units, "TAPE") {
		return false
	}
	m.logs[first+r.IntN(end-first)].isUncatalogued = true
	return true
}

func (g *zosGroup) unlistNeededArchive(r *rand.Rand) bool {
	m, first, end := g.reliedOnArchives()
	if first == end {
		return false
	}
	m.logs[first+r.IntN(end-first)].isUnlisted = true
	return true
}

const zosMinMAXARCH = 10 // "Using CSQ6LOGP"

func (g *zosGroup) overflowBSDS(_ *rand.Rand) bool {
	m, first, end := g.reliedOnArchives()
	limit := m.archived() - first - 1
	if first == end || limit < zosMinMAXARCH {
		return false
	}
	g.archiving.maxArchives = limit
	return true
}

// lowerMaxArchives makes the BSDS lose a needed log well before the next page set backup.
func (g *zosGroup) lowerMaxArchives(_ *rand.Rand) bool {
	m, first, end := g.reliedOnArchives()
	limit := m.archived() - first + 4
	untilNextBackup := g.pageSets.latest.Add(g.pageSets.cycle).Sub(g.now)
	// A single note does not show that the job is weekly. mqhk then expects a daily job, and rightly
	// warns only of a loss before the next backup of that.
	if g.pageSets.noted == 1 {
		untilNextBackup = zosDay
		if age := g.now.Sub(g.pageSets.latest); age < zosDay {
			untilNextBackup -= age
		}
	}
	if first == end || limit < zosMinMAXARCH || untilNextBackup < 10*m.switchInterval {
		return false
	}
	g.archiving.maxArchives = limit
	return true
}

// shortenRetention lets a needed archive log expire today, so that it is still there.
func (g *zosGroup) shortenRetention(_ *rand.Rand) bool {
	m, first, end := g.reliedOnArchives()
	date := func(t time.Time) time.Time { return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC) }
	days := int(date(g.now).Sub(date(m.logs[first].to)) / zosDay)
	if first == end || days == 0 {
		return false
	}
	g.archiving.retention = days
	return true
}

// stopPageSetJob lets the job miss at least four daily backups or two weekly ones. A single note
// does not show how often the job runs.
func (g *zosGroup) stopPageSetJob(r *rand.Rand) bool {
	if g.pageSets.noted == 1 {
		return false
	}
	pause := max(4*zosDay, 2*g.pageSets.cycle) + between(r, time.Hour, 3*zosDay)
	g.pageSets.latest = g.pageSets.latest.Add(-pause).Truncate(time.Second)
	g.writeLogs()
	return true
}

func (g *zosGroup) backedUpStructure(r *rand.Rand) *zosStructure {
	return oneOf(r, slices.DeleteFunc(slices.Clone(g.structures), func(s *zosStructure) bool { return s.backup == nil })...)
}

// delayBackup makes the last backup of a structure hours or days older, as far as the logs reach.
func (g *zosGroup) delayBackup(r *rand.Rand) *zosStructure {
	s := g.backedUpStructure(r)
	least := 150 * time.Minute
	if g.now.Add(-6*time.Hour).IsDST() && !g.now.IsDST() { // a time may be in the repeated hour, and an alarm needs both readings
		least += time.Hour
	}
	delay := between(r, least, 5*zosDay)
	for _, m := range g.running() {
		delay = min(delay, s.backup.start.Sub(m.logs[1].from))
	}
	s.backup.start = s.backup.start.Add(-delay).Truncate(time.Second)
	s.backup.end = s.backup.end.Add(-delay).Truncate(time.Second)
	return s
}

// firstSMDS returns nil if the group has none.
func (g *zosGroup) firstSMDS() *zosSMDS {
	for _, s := range g.structures {
		if s.dataSets != nil {
			return s.dataSets
		}
	}
	return nil
}
