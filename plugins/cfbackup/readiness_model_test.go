package cfbackup

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
)

// model is a queue-sharing group together with the facts that the plugin has to infer
// from it: which logs are readable and where each structure's recovery starts.
type model struct {
	group         zos.Group
	logs          map[string][]logRange // by member, oldest first
	backupStart   map[string]bsds.LRSN  // start of each structure's backup
	recoveryStart map[string]bsds.LRSN  // where its recovery starts to read the logs: up to 600 seconds (the EXCLINT parameter) before backupStart
}

// logRange is a range of a member's log.
type logRange struct {
	start, end bsds.LRSN // end is zero for the current log
	readable   bool
}

// drawModel generates a random group and damages its logs; see damageLogs.
func drawModel(rt *rapid.T) model {
	md := model{logs: map[string][]logRange{}, backupStart: map[string]bsds.LRSN{}, recoveryStart: map[string]bsds.LRSN{}}
	md.group = zostest.Group(zostest.Size{Members: 3, Structures: 3, Archives: 8})
	for i := range md.group.Structures {
		md.takeBackup(rt, &md.group.Structures[i])
	}
	md.drawReportedOldestBackup(rt)
	for i := range md.group.Members {
		md.damageLogs(rt, &md.group.Members[i])
	}
	return md
}

// takeBackup places a structure's backup in a random archive log and chooses the members
// whose logs a recovery reads.
func (md *model) takeBackup(rt *rapid.T, s *zos.Structure) {
	backupMember := md.group.Members[rapid.IntRange(0, 2).Draw(rt, "backup member")]
	logs := backupMember.BSDS.Archive[0]
	log := logs[rapid.IntRange(2, len(logs)-1).Draw(rt, "log")]
	size := log.End.Value() - log.Start.Value()
	offset := rapid.Uint64Range(0, size/2).Draw(rt, "offset")
	start, _ := log.Start.Add(offset)
	end, _ := start.Add(size / 2)
	began, _ := log.StartLRSN.Add(rapid.Uint64Range(0, log.EndLRSN.Value()-log.StartLRSN.Value()).Draw(rt, "began"))
	const second = 1_000_000 / 16 // an LRSN counts in units of 16 microseconds
	md.backupStart[s.Name] = began
	md.recoveryStart[s.Name], _ = began.Sub(second * rapid.Uint64Range(0, 600).Draw(rt, "EXCLINT"))
	s.Backup.QueueManager, s.Backup.Start, s.Backup.End = backupMember.Name, start, end
	s.Backup.Logs = []string{backupMember.Name}
	for _, m := range md.group.Members {
		if m.Name != backupMember.Name && rapid.Bool().Draw(rt, "uses") {
			s.Backup.Logs = append(s.Backup.Logs, m.Name)
		}
	}
	s.Connections = slices.DeleteFunc(s.Connections, func(c zos.StructureConnection) bool { return !slices.Contains(s.Backup.Logs, c.Member) })
	for i, row := range md.group.Repository {
		if row.Structure == s.Name {
			md.group.Repository[i].QueueManager, md.group.Repository[i].Start, md.group.Repository[i].End = backupMember.Name, start, end
		}
	}
}

// drawReportedOldestBackup decides at random which members report the LRSN of the oldest
// backup in their DISPLAY USAGE output.
func (md *model) drawReportedOldestBackup(rt *rapid.T) {
	var oldest bsds.LRSN
	for _, from := range md.backupStart {
		if !oldest.Known() || from.Before(oldest) {
			oldest = from
		}
	}
	for i := range md.group.Members {
		u := &md.group.Members[i].Usage.Structures
		u.From, u.Printed = oldest, rapid.Bool().Draw(rt, "usage")
	}
}

// damageLogs removes some of a member's data sets and records which ranges remain
// readable.
func (md *model) damageLogs(rt *rapid.T, m *zos.Member) {
	report := m.BSDS
	// The values 0 and 1 mean no damage.
	const (
		oldestDropped          = 2 // the oldest archive logs are dropped from the BSDS
		uncatalogued           = 3 // random archive logs are missing from the catalog
		uncataloguedAndStopped = 4 // in addition, full active logs may be STOPPED
		missingFromBSDS        = 5 // random archive logs are missing from the BSDS
	)
	damage := rapid.IntRange(0, missingFromBSDS).Draw(rt, "damage")
	dropped := 0
	if damage == oldestDropped {
		dropped = rapid.IntRange(1, 6).Draw(rt, "dropped")
	}
	originalLogs := slices.Clone(report.Archive[0])
	lost := map[string]bool{}
	for c := range bsds.Copies {
		report.Archive[c] = report.Archive[c][dropped:]
		for _, log := range report.Archive[c] {
			if damage >= uncatalogued && rapid.IntRange(0, 3).Draw(rt, "gone") == 0 {
				lost[log.DataSet] = true
			}
		}
	}
	switch damage {
	case uncatalogued, uncataloguedAndStopped:
		md.uncatalogue(m, lost)
	case missingFromBSDS:
		for c := range bsds.Copies {
			report.Archive[c] = slices.DeleteFunc(slices.Clone(report.Archive[c]), func(log bsds.Log) bool { return lost[log.DataSet] })
		}
	}
	stopFullLogs := damage == uncataloguedAndStopped && rapid.Bool().Draw(rt, "stopped")
	// A range is readable if either copy of it is in an archive log that is not lost, or
	// in an active log that is not STOPPED.
	for _, log := range originalLogs {
		span := logRange{start: log.StartLRSN, end: log.EndLRSN}
		for c := range bsds.Copies {
			for _, archive := range report.Archive[c] {
				span.readable = span.readable || archive.Start == log.Start && !lost[archive.DataSet]
			}
			for i, active := range report.Active[c] {
				// Only a full log has an end LRSN.
				if stopFullLogs && !active.EndLRSN.Zero() && active.EndLRSN.Known() {
					report.Active[c][i].Status = bsds.Stopped
				}
				span.readable = span.readable || active.Start == log.Start && report.Active[c][i].Status != bsds.Stopped
			}
		}
		md.logs[m.Name] = append(md.logs[m.Name], span)
	}
	md.logs[m.Name] = append(md.logs[m.Name], logRange{start: currentLog(report).StartLRSN, readable: true})
	if rapid.IntRange(0, 9).Draw(rt, "BSDS not read") == 0 {
		m.BSDS = nil
	}
}

// uncatalogue removes the data sets named in lost from the member's catalog listing.
func (md *model) uncatalogue(m *zos.Member, lost map[string]bool) {
	m.Archives.NonVSAM = slices.DeleteFunc(slices.Clone(m.Archives.NonVSAM), func(e idcams.NonVSAM) bool {
		if lost[e.Name] {
			m.Archives.Missing = append(m.Archives.Missing, e.Name)
		}
		return lost[e.Name]
	})
}

// recoverable reports whether all logs needed to recover s are readable.
func (md *model) recoverable(s zos.Structure) bool {
	from := md.recoveryStart[s.Name]
	for _, name := range s.Backup.Logs {
		if from.Before(md.logs[name][0].start) { // older than the oldest log
			return false
		}
		for _, log := range md.logs[name] {
			if !log.readable && (!log.end.Known() || !log.end.Before(from)) {
				return false
			}
		}
	}
	return true
}

// The readiness check is compared with a simple model, on randomly damaged groups. The plugin
// may report a structure as recoverable (yes) only if all needed logs are readable, and as
// not recoverable (no) only if one is not. It may always answer unknown.
func TestReadinessMatchesModel(t *testing.T) {
	seen := map[answer]int{}
	rapid.Check(t, func(rt *rapid.T) {
		md := drawModel(rt)
		pl := plannerFor(t, &md.group, nil)
		for _, s := range md.group.Structures {
			r := pl.readiness[s.Name]
			seen[r.answer]++
			switch works := md.recoverable(s); {
			case r.answer == yes && !works:
				rt.Fatalf("%s: yes, but a needed log is lost (logs of %v from %s)", s.Name, s.Backup.Logs, md.recoveryStart[s.Name])
			case r.answer == no && works:
				rt.Fatalf("%s: no, but all logs are readable: %v", s.Name, r.reasons)
			}
		}
	})
	if seen[yes] == 0 || seen[no] == 0 || seen[unknown] == 0 {
		t.Errorf("the generated groups did not give all three answers: %v", seen)
	}
	t.Log(seen)
}
