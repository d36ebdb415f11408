package archives_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
)

// In these tests a member's log is divided into numbered ranges. A range is the part of
// the log that one log data set holds; each has 4096 bytes and lasts 1000 seconds. Range
// 0 starts at firstByte. A position in the log is given as a byte address (RBA) or as a
// timestamp (LRSN). The BSDS is a member's list of its log data sets.
const (
	firstByte  = 0x100000
	rangeBytes = 0x1000
	rangeTime  = 1000 * time.Second
)

// logStart is the start time of range 0 on every member.
var logStart = time.Date(2026, time.May, 27, 12, 0, 0, 0, time.UTC)

func rba(value uint64) bsds.RBA {
	a, err := bsds.NewRBA(value, bsds.Width6)
	if err != nil {
		panic(err)
	}
	return a
}

// rbaIn returns an RBA within range k.
func rbaIn(k int) bsds.RBA { return rba(uint64(firstByte + k*rangeBytes + 0x123)) }

// lrsnAt returns the LRSN at an offset from logStart.
func lrsnAt(after time.Duration) bsds.LRSN {
	l, ok := bsds.LRSNAt(logStart.Add(after))
	if !ok {
		panic("no LRSN of " + after.String())
	}
	return l
}

// lrsnIn returns the LRSN in the middle of range k.
func lrsnIn(k int) bsds.LRSN { return lrsnAt(time.Duration(k)*rangeTime + rangeTime/2) }

// rangeLog returns the BSDS entry for range k. The current log has no end LRSN.
func rangeLog(k int, name string, isCurrent bool) bsds.Log {
	start := uint64(firstByte + k*rangeBytes)
	log := bsds.Log{DataSet: name, Start: rba(start), End: rba(start + rangeBytes - 1), StartLRSN: lrsnAt(time.Duration(k) * rangeTime), StartTime: logStart.Add(time.Duration(k) * rangeTime)}
	if !isCurrent {
		log.EndLRSN, log.EndTime = lrsnAt(time.Duration(k+1)*rangeTime), logStart.Add(time.Duration(k+1)*rangeTime)
	}
	return log
}

// archiveName returns the name of the archive log for range k in copy 1 or 2.
func archiveName(member string, copyNum, k int) string {
	return fmt.Sprintf("MQP.%s.ARC%d.A%07d", member, copyNum, k)
}

// newMember returns a member with ranges 0 to n-1 archived in two catalogued copies. The
// active logs hold ranges n-2 to n, and range n is being written. The restart point is in
// range n-1.
func newMember(name string, n int) zos.Member {
	m := zos.Member{
		Name: name, Status: zos.MemberActive, HasArchives: true, Searched: []string{"MQP." + name + ".ARC1", "MQP." + name + ".ARC2"},
		Usage: zos.LogUsage{Known: true, Restart: rbaIn(n - 1), PageSets: zos.OldestRBA{From: rbaIn(n - 1), Printed: true}},
	}
	report := &bsds.Report{DataSet: "MQP." + name + ".BSDS01", Version: 1, Group: "QSG1", Member: name, HighestWritten: rbaIn(n)}
	for copyIndex := range bsds.Copies {
		for k := range n + 1 {
			if k > n-3 { // the active logs hold the last three ranges
				active := rangeLog(k, fmt.Sprintf("MQP.%s.LOGCOPY%d.DS%02d", name, copyIndex+1, k%3+1), k == n)
				active.Status = bsds.Reusable
				if k == n {
					active.Status = bsds.NotReusable
				}
				report.Active[copyIndex] = append(report.Active[copyIndex], active)
			}
			if k == n {
				continue
			}
			log := rangeLog(k, archiveName(name, copyIndex+1, k), false)
			log.Volume, log.Catalogued = "MQA001", bsds.Yes
			report.Archive[copyIndex] = append(report.Archive[copyIndex], log)
			m.Archives.NonVSAM = append(m.Archives.NonVSAM, idcams.NonVSAM{
				Name: log.DataSet, Creation: logStart, Expiration: idcams.Expiration{Known: true},
				Volumes: []idcams.Volume{{Serial: "MQA001", Device: "3010200F"}},
			})
		}
	}
	m.BSDS = report
	return m
}

// newStructure returns a structure that owner backed up in range k.
func newStructure(name, owner string, k int) zos.Structure {
	return zos.Structure{
		Name: name, Status: zos.Active, Defined: zos.Definition{Known: true, Level: zos.KnownNumber(5), Recover: zos.Yes},
		Backup: zos.Backup{Known: true, Status: zos.Active, QueueManager: owner, Start: rbaIn(k), End: rba(rbaIn(k).Value() + 16), Logs: []string{owner}},
	}
}

// pageSetNote returns a note, with the given ID, recording that the member's page sets
// were backed up in range k.
func pageSetNote(member string, id, k int) agentstate.Note {
	return agentstate.Note{On: member, ID: fmt.Sprint(id), Kind: "pageset-backup", At: logStart.Add(time.Duration(k) * rangeTime), Position: rbaIn(k).String()}
}

// defaultGroup returns a healthy group. QMA1 and QMBK each have 12 archived ranges and a
// page set backup in range 8. QMBK backed up structure APPL1 in range 10.
//
// A restart needs the log from range 11. Structure recovery needs the log from range 9,
// because it may start reading up to 600 seconds before the backup (see
// logmap.MaxExclint). Page set recovery needs the log from range 5, because three log
// data sets before a page set backup are kept.
func defaultGroup() *zos.Group {
	now := logStart.Add(12*rangeTime + rangeTime/2)
	return &zos.Group{
		Name: "QSG1", Observed: now, Now: mq.LocalTimestamp(now),
		Members:    []zos.Member{newMember("QMA1", 12), newMember("QMBK", 12)},
		Structures: []zos.Structure{newStructure("APPL1", "QMBK", 10)},
		Notes:      []agentstate.Note{pageSetNote("QMA1", 1, 8), pageSetNote("QMBK", 2, 8)},
	}
}

// decide applies the conservative strategy to the inventories of all members.
func decide(facts archives.Facts) recovery.Decision {
	var inventories []recovery.Inventory
	for _, log := range facts.Logs {
		inventories = append(inventories, log.Inventory)
	}
	return recovery.Decide(inventories, recovery.RetentionRule{Strategy: recovery.Conservative})
}

// oldestKept summarizes the deletions for each member, as in "QMA1 5, QMBK -". The
// member's name is followed by one of:
//   - a number n: the archive logs before range n are deleted, and the others are kept;
//   - "-": nothing is deleted;
//   - "active": all archive logs are deleted;
//   - "deletes" and a list of data set names, in any other case.
func oldestKept(facts archives.Facts) string {
	decision := decide(facts)
	var parts []string
	for i, log := range facts.Logs {
		parts = append(parts, log.Member+" "+oldestKeptOf(log, decision.Managers[i]))
	}
	return strings.Join(parts, ", ")
}

// oldestKeptOf returns one member's part of the summary that oldestKept describes.
func oldestKeptOf(log archives.Log, m recovery.ManagerDecision) string {
	var deleted []string
	lastDeleted, oldest := -1, -1
	for i, v := range m.Verdicts {
		dataSet := log.DataSets[i]
		switch {
		case v.Kind.Deletes():
			deleted = append(deleted, dataSet.DataSet)
			lastDeleted = archiveNumber(dataSet.DataSet)
		// Copy is 1 or 2 for an archive log.
		case oldest < 0 && dataSet.Copy > 0 && m.Inventory.Segments[i].State != recovery.Absent:
			oldest = archiveNumber(dataSet.DataSet)
		}
	}
	switch {
	case len(deleted) == 0:
		return "-"
	case oldest > lastDeleted:
		return strconv.Itoa(oldest)
	case oldest < 0:
		return "active"
	}
	return "deletes " + strings.Join(deleted, " ")
}

// archiveNumber returns the range number in a name made by archiveName.
func archiveNumber(name string) int {
	// The name ends in ".A" and the number.
	n, err := strconv.Atoi(name[strings.LastIndexByte(name, '.')+2:])
	if err != nil {
		panic(err)
	}
	return n
}

// findingCodes returns the sorted, distinct codes of all findings.
func findingCodes(facts archives.Facts) string {
	var all []finding.Finding
	for _, log := range facts.Logs {
		all = append(all, log.Inventory.Findings...)
	}
	all = append(all, decide(facts).Findings...)
	var codes []string
	for _, f := range all {
		codes = append(codes, string(f.Code))
	}
	slices.Sort(codes)
	return strings.Join(slices.Compact(codes), " ")
}

// checkRetention compares oldestKept and findingCodes with the expected values.
func checkRetention(t *testing.T, g *zos.Group, rules archives.Rules, wantKept, wantFindings string) archives.Facts {
	t.Helper()
	facts := archives.Build(g, rules)
	if got := oldestKept(facts); got != wantKept {
		t.Errorf("oldest kept archive logs = %q, want %q", got, wantKept)
	}
	if got := findingCodes(facts); got != wantFindings {
		t.Errorf("findings %q, want %q", got, wantFindings)
		for _, log := range facts.Logs {
			t.Log(log.Member, log.Inventory.Findings)
		}
		t.Log(decide(facts).Findings)
	}
	return facts
}

// retentionCase is a modification of defaultGroup and the expected result. In kept, "QMA1
// 5, QMBK -" means that QMA1's archive logs before number 5 are deleted and none of
// QMBK's are. The unmodified group gives "QMA1 5, QMBK 5".
type retentionCase struct {
	name     string
	change   func(g *zos.Group)
	rules    archives.Rules
	kept     string // see oldestKept
	findings string // see findingCodes
}

func (r retentionCase) run(t *testing.T) {
	t.Run(r.name, func(t *testing.T) {
		g := defaultGroup()
		if r.change != nil {
			r.change(g)
		}
		checkRetention(t, g, r.rules, r.kept, r.findings)

		// Neither the order nor entries that need no log may change the result.
		slices.Reverse(g.Members)
		slices.Reverse(g.Structures)
		slices.Reverse(g.Repository)
		if len(g.Structures) > 0 {
			g.Structures = slices.Insert(g.Structures, 0, zos.Structure{Name: "TEMP", Defined: zos.Definition{Known: true, Recover: zos.No}})
		}
		g.Repository = slices.Insert(g.Repository, 0, zos.BackupRow{Structure: "APPL1"})
		g.Holds = slices.Insert(g.Holds, 0, agentstate.Hold{On: "GONE"})
		g.Notes = slices.Insert(g.Notes, 0, agentstate.Note{On: "QMA1", Kind: agentstate.Saved})
		g.Findings = slices.Insert(g.Findings, 0, finding.New(finding.NotChecked, "harmless"))
		kept := strings.Split(r.kept, ", ")
		slices.Reverse(kept)
		checkRetention(t, g, r.rules, strings.Join(kept, ", "), r.findings)
	})
}

// usePageSetBackupsInCurrentRange moves the page set backups to the current range, so
// that they no longer determine the oldest log to keep.
func usePageSetBackupsInCurrentRange(g *zos.Group) {
	g.Notes = []agentstate.Note{pageSetNote("QMA1", 1, 12), pageSetNote("QMBK", 2, 12)}
}

// bothCopies can be passed instead of the copy number 1 or 2 to the test helpers
// editArchive and deleteCopy.
const bothCopies = 0

// uncatalogueBoth removes both copies of range k from the catalog.
func uncatalogueBoth(g *zos.Group, name string, k int) {
	for copyNum := 1; copyNum <= bsds.Copies; copyNum++ {
		uncatalogue(g, name, copyNum, k)
	}
}

// uncatalogue removes one copy of range k from the catalog.
func uncatalogue(g *zos.Group, name string, copyNum, k int) {
	m, _ := g.Member(name)
	for i, entry := range m.Archives.NonVSAM {
		if entry.Name == archiveName(name, copyNum, k) {
			m.Archives.NonVSAM = append(m.Archives.NonVSAM[:i:i], m.Archives.NonVSAM[i+1:]...)
			m.Archives.Missing = append(m.Archives.Missing, entry.Name)
			return
		}
	}
}
