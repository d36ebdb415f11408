package archives_test

import (
	"fmt"
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // fixes the random seed of property tests
)

// upTo draws a uniformly distributed number in [0, n]. rapid favours small values, so its
// draw is scrambled with the splitmix64 hash.
func upTo(t *rapid.T, n int, label string) int {
	x := rapid.Uint64().Draw(t, label) + 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return int((x ^ x>>31) % uint64(n+1))
}

// oneIn returns true with probability 1/n.
func oneIn(t *rapid.T, n int, label string) bool { return upTo(t, n-1, label) == 0 }

// scenario is a generated group and its rules. A range is the part of a member's log that
// one data set holds, and its age is the number of newer ranges.
type scenario struct {
	group      *zos.Group
	rules      archives.Rules
	hasAnomaly bool // data is missing or contradictory, so more may be retained than recovery needs
}

// drawScenario generates a group, either with package zostest or with logs of random size
// and speed. Most groups are healthy, so that some data sets are deleted.
func drawScenario(t *rapid.T) scenario {
	sc := scenario{rules: archives.Rules{Generations: upTo(t, 2, "generations")}}
	// Generations is the number of page set backups whose logs are kept. A spare backup
	// replaces one of them, so that the scenario does not need more notes.
	if oneIn(t, 2, "spare") {
		sc.rules = archives.Rules{Generations: max(sc.rules.Generations-1, 0), Spare: true}
	}
	if oneIn(t, 3, "simulated") {
		g := zostest.Group(zostest.Size{Members: 3 + upTo(t, 1, "members"), Structures: 3 + upTo(t, 1, "structures"), Archives: 12})
		sc.group = &g
		zostest.NotePageSets(sc.group, 1+upTo(t, 4, "page set backups"))
		if oneIn(t, 4, "shipped") {
			zostest.NoteShipped(sc.group, 1+upTo(t, 4, "age of shipped backups"))
		}
		sc.group.Notes = withCommonLRSN(sc.group)
	} else {
		sc.group = drawGroup(t)
	}
	drawLosses(t, sc.group)
	// It is also an anomaly if a member has fewer page set backups than the rules keep.
	sc.hasAnomaly = slices.ContainsFunc(sc.group.Members, func(m zos.Member) bool {
		return countDistinctRBAs(guaranteedAndSpareBackupNotes(sc, m.Name)) < sc.rules.MaxBackups()
	})
	if oneIn(t, 3, "has anomaly") {
		sc.hasAnomaly = true
		drawAnomaly(t, sc.group)
	}
	return sc
}

// timeWritten returns the start time of a log data set that contains rba, or now if there
// is none.
func timeWritten(report *bsds.Report, rba bsds.RBA, now time.Time) time.Time {
	for _, place := range report.Containing(rba) {
		now = place.Log.StartTime
	}
	return now
}

func countDistinctRBAs(notes []agentstate.Note) int {
	all := map[string]bool{}
	for _, n := range notes {
		all[n.Position] = true
	}
	return len(all)
}

// withCommonLRSN returns the group's notes with the same LRSN in all "shipped" notes,
// which record that a set of backups was sent to a disaster recovery site. The members
// switch logs at different times, so the LRSN is chosen to lie within every member's
// BSDS.
func withCommonLRSN(g *zos.Group) []agentstate.Note {
	var notes []agentstate.Note
	for _, n := range g.Notes {
		if n.Kind == "shipped" {
			n.Text = "lrsn=" + g.Members[0].Usage.Structures.From.String()
		}
		notes = append(notes, n)
	}
	return notes
}

// drawGroup generates members whose logs end at the same time, together with structures
// and with the notes that record page set backups and shipped backups.
func drawGroup(t *rapid.T) *zos.Group {
	now := logStart.Add(48 * time.Hour)
	g := &zos.Group{Name: "QSG1", Observed: now}
	// Each of these four purposes needs the log from some range on. maxAge limits the age
	// of that range. For one purpose, chosen at random, it may be much older than for the
	// others.
	const restart, unitOfWork, structureBackup, pageSetBackup = 0, 1, 2, 3
	maxAge := [...]int{restart: 2, unitOfWork: 2, structureBackup: 2, pageSetBackup: 2}
	maxAge[upTo(t, len(maxAge)-1, "oldest requirement")] = 9
	for i := range 2 + upTo(t, 2, "members") {
		g.Members = append(g.Members, drawMember(t, fmt.Sprintf("QMA%d", i+1), now, maxAge[restart], maxAge[unitOfWork]))
	}
	for i := range 1 + upTo(t, 2, "structures") {
		owner := &g.Members[upTo(t, len(g.Members)-1, "backup member")]
		start := drawRBA(t, owner.BSDS, maxAge[structureBackup], "structure backup")
		end := min(start+uint64(upTo(t, 3*rangeBytes, "structure backup size")), owner.BSDS.HighestWritten.Value())
		s := newStructure(fmt.Sprintf("APPL%d", i+1), owner.Name, 0)
		s.Backup.Start, s.Backup.End = rba(start), rba(max(start, end))
		g.Structures = append(g.Structures, s)
	}
	for i := range g.Members {
		m := &g.Members[i]
		for n := range 1 + upTo(t, 2, "page set backups") {
			noted := rba(drawRBA(t, m.BSDS, maxAge[pageSetBackup]*(n+1), "noted"))
			g.Notes = append(g.Notes, agentstate.Note{On: m.Name, ID: fmt.Sprint(len(g.Notes) + 1), Kind: "pageset-backup", At: timeWritten(m.BSDS, noted, now), Position: noted.String()})
		}
		if oneIn(t, 6, "shipped") {
			log := m.BSDS.Archive[0][max(0, len(m.BSDS.Archive[0])-1-upTo(t, 8, "age of shipped backups"))]
			g.Notes = append(g.Notes, agentstate.Note{On: m.Name, ID: fmt.Sprint(len(g.Notes) + 1), Kind: "shipped", At: log.StartTime, Position: log.Start.String(),
				Text: "lrsn=" + m.BSDS.Archive[0][len(m.BSDS.Archive[0])-1].StartLRSN.String()})
		}
	}
	return g
}

// drawMember generates a member that is still writing its newest log range at the time
// now. maxRestartAge and maxUnitAge limit the age of the ranges that contain its restart
// point and its oldest unit of work.
func drawMember(t *rapid.T, name string, now time.Time, maxRestartAge, maxUnitAge int) zos.Member {
	count := 6 + upTo(t, 12, "ranges")
	times := make([][2]time.Time, count) // start and end time of each range, newest first
	end := now
	for i := range times {
		from := end.Add(-time.Duration(1+upTo(t, 7000, "seconds")) * time.Second)
		times[i] = [2]time.Time{from, end}
		end = from
		if oneIn(t, 4, "idle") {
			end = from.Add(-time.Duration(upTo(t, 7000, "idle seconds")) * time.Second)
		}
	}
	activeCount, unarchived := 2+upTo(t, 3, "active logs"), upTo(t, 2, "not archived yet")
	m := zos.Member{Name: name, Status: zos.MemberActive, HasArchives: true, Searched: []string{"MQP." + name + ".ARC1"}}
	report := &bsds.Report{DataSet: "MQP." + name + ".BSDS01", Version: 1, Group: "QSG1", Member: name}
	nextRBA := uint64(firstByte + upTo(t, 1<<20, "first byte"))
	for rangeNumber := range count {
		age := count - 1 - rangeNumber
		size := uint64(1 + upTo(t, 2*rangeBytes, "size"))
		log := bsds.Log{Start: rba(nextRBA), End: rba(nextRBA + size - 1), StartTime: times[age][0]}
		log.StartLRSN, _ = bsds.LRSNAt(times[age][0])
		if age > 0 {
			log.EndLRSN, _ = bsds.LRSNAt(times[age][1])
		}
		nextRBA += size
		for copyIndex := range bsds.Copies {
			// The newest ranges are in active logs, and all but the very newest are in
			// archive logs, so a range may be in both.
			if age < max(activeCount, unarchived+1) {
				active := log
				active.DataSet, active.Status = fmt.Sprintf("MQP.%s.LOGCOPY%d.DS%02d", name, copyIndex+1, rangeNumber), bsds.Reusable
				report.Active[copyIndex] = append(report.Active[copyIndex], active)
			}
			if age > unarchived {
				log.DataSet, log.Catalogued = archiveName(name, copyIndex+1, rangeNumber), bsds.Yes
				report.Archive[copyIndex] = append(report.Archive[copyIndex], log)
				m.Archives.NonVSAM = append(m.Archives.NonVSAM, idcams.NonVSAM{Name: log.DataSet, Creation: now})
			}
		}
	}
	report.HighestWritten = rba(nextRBA - 1)
	m.BSDS = report
	// The remaining values are the oldest needed log positions, as DISPLAY USAGE reports
	// them.
	m.Usage = zos.LogUsage{
		Known:    true,
		Restart:  rba(drawRBA(t, report, min(maxRestartAge, 3), "restart")),
		PageSets: zos.OldestRBA{Printed: true, From: rba(drawRBA(t, report, maxUnitAge, "page sets"))},
	}
	if oneIn(t, 3, "offline") {
		m.Usage.HasOffline, m.Usage.RestartOffline = true, rba(drawRBA(t, report, maxRestartAge, "offline"))
	}
	if oneIn(t, 3, "unit") {
		m.Usage.Unit = zos.OldestRBA{Printed: true, From: rba(drawRBA(t, report, maxUnitAge, "unit"))}
	}
	if oneIn(t, 3, "has structure row") {
		all := rangesOf(report)
		m.Usage.Structures = zos.OldestLRSN{Printed: true, From: all[max(0, len(all)-1-upTo(t, maxUnitAge, "range of structure row"))].log.StartLRSN}
	}
	return m
}

// drawRBA draws a log position that is at most maxAge ranges before the newest range.
func drawRBA(t *rapid.T, report *bsds.Report, maxAge int, label string) uint64 {
	all := rangesOf(report)
	r := all[max(0, len(all)-1-upTo(t, maxAge, label))]
	return r.from + uint64(upTo(t, int(r.to-r.from), label+" offset"))
}

// drawLosses removes some data sets from the catalog, and occasionally both copies of a
// range.
func drawLosses(t *rapid.T, g *zos.Group) {
	for i := range g.Members {
		m := &g.Members[i]
		for range upTo(t, 2, "losses") {
			if n := len(m.Archives.NonVSAM); n > 0 && oneIn(t, 2, "loss") {
				removeFromCatalog(m, m.Archives.NonVSAM[upTo(t, n-1, "lost")].Name)
			}
		}
		if logs := m.BSDS.Archive; oneIn(t, 6, "lose both copies") {
			k := upTo(t, len(logs[0])-1, "lost range")
			removeFromCatalog(m, logs[0][k].DataSet)
			removeFromCatalog(m, logs[1][k].DataSet)
		}
	}
}

func removeFromCatalog(m *zos.Member, name string) {
	for i, entry := range m.Archives.NonVSAM {
		if entry.Name == name {
			m.Archives.NonVSAM = append(m.Archives.NonVSAM[:i:i], m.Archives.NonVSAM[i+1:]...)
			m.Archives.Missing = append(m.Archives.Missing, name)
			return
		}
	}
}

// drawAnomaly makes one piece of data missing or contradictory.
func drawAnomaly(t *rapid.T, g *zos.Group) {
	m := &g.Members[upTo(t, len(g.Members)-1, "affected member")]
	copyIndex := upTo(t, 1, "affected copy")
	logs := m.BSDS.Archive[copyIndex]
	log := &logs[upTo(t, len(logs)-1, "affected log")]
	s := &g.Structures[upTo(t, len(g.Structures)-1, "affected structure")]
	anomalies := []func(){
		func() { s.Status = zos.Failed },
		func() { s.Backup.Status = zos.InBackup },
		func() { s.Backup = zos.Backup{} },
		func() { s.Defined.Level = zos.Number{} },
		func() { m.Usage = zos.LogUsage{} },
		func() { m.BSDS = nil },
		func() { g.Notes = nil },
		func() { g.Notes[0].Position = "" },
		func() { g.Notes[0].Position = rba(1).String() },
		func() { log.EndLRSN = bsds.LRSN{} },
		func() { log.Catalogued = bsds.No; removeFromCatalog(m, log.DataSet) },
		// The oldest log takes the place of the chosen one, whose entry is lost.
		func() { *log = logs[0]; m.BSDS.Archive[copyIndex] = logs[1:] },
		// Both copies list the same data sets, without the oldest.
		func() { m.BSDS.Archive = [bsds.Copies][]bsds.Log{logs[1:], logs[1:]} },
		func() { m.BSDS.Archive = [bsds.Copies][]bsds.Log{} },
		func() { m.BSDS.Active = [bsds.Copies][]bsds.Log{} },
		func() { m.BSDS.Active[copyIndex][len(m.BSDS.Active[copyIndex])-1].Status = bsds.Stopped },
		func() { m.Archives, m.HasArchives = idcams.Listing{}, false },
		func() { g.Holds = append(g.Holds, agentstate.Hold{On: m.Name, ID: "1", Segment: log.DataSet}) },
		// MQ's Db2 table of backups names another backup of the structure.
		func() {
			g.HasRepository = true
			g.Repository = []zos.BackupRow{{Structure: s.Name, QueueManager: m.Name, Start: log.Start, End: log.End}}
		},
	}
	anomalies[upTo(t, len(anomalies)-1, "anomaly")]()
}
