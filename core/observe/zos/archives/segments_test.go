package archives_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
)

// editArchive changes the entries for range k in QMA1's log inventory (BSDS). A range is
// the part of the log that one data set holds; see fixture_test.go for the numbered
// ranges and the default group. MQ archives each range twice, and copyNum selects the
// copy: 1, 2 or bothCopies. An entry is removed if change returns false.
func editArchive(g *zos.Group, copyNum, k int, change func(log *bsds.Log) bool) {
	for c := range bsds.Copies {
		if copyNum != bothCopies && copyNum != c+1 {
			continue
		}
		logs := g.Members[0].BSDS.Archive[c]
		g.Members[0].BSDS.Archive[c] = slices.DeleteFunc(logs, func(log bsds.Log) bool {
			return log.DataSet == archiveName("QMA1", c+1, k) && !change(&log)
		})
		for i := range logs {
			if logs[i].DataSet == archiveName("QMA1", c+1, k) {
				change(&logs[i])
			}
		}
	}
}

// removeEntry is a change function for editArchive that removes the entry.
func removeEntry(*bsds.Log) bool { return false }

// A recovery can read a range of the log from either archive copy or from an active log.
// If none of them has a required range, deletion is blocked.
//
// The two numbers passed to uncatalogue and editArchive are the copy and the range:
// uncatalogue(g, "QMA1", 1, 7) removes copy 1 of range 7 from the catalog. The expected
// result "QMA1 5, QMBK -" means that QMA1's archive logs before range 5 are deleted, and
// none of QMBK's. In the default group, ranges 5 and later are required.
func TestMissingArchives(t *testing.T) {
	// stopActiveLog marks QMA1's active log for range k as STOPPED (unreadable) in the
	// given copies.
	stopActiveLog := func(g *zos.Group, k int, copyNums ...int) {
		for _, copyNum := range copyNums {
			for i := range g.Members[0].BSDS.Active[copyNum-1] {
				if log := &g.Members[0].BSDS.Active[copyNum-1][i]; log.Start == rba(uint64(firstByte+k*rangeBytes)) {
					log.Status = bsds.Stopped
				}
			}
		}
	}
	tests := []retentionCase{
		{name: "one copy of a needed range is missing", change: func(g *zos.Group) { uncatalogue(g, "QMA1", 1, 7) }, kept: "QMA1 5, QMBK 5"},
		{name: "one copy each of two ranges is missing", change: func(g *zos.Group) { uncatalogue(g, "QMA1", 1, 7); uncatalogue(g, "QMA1", 2, 8) }, kept: "QMA1 5, QMBK 5"},
		{name: "both copies of a needed range are missing", change: func(g *zos.Group) { uncatalogueBoth(g, "QMA1", 9) }, kept: "QMA1 -, QMBK 5", findings: "segment-missing"},
		{name: "both copies of an unneeded range are missing", change: func(g *zos.Group) { uncatalogueBoth(g, "QMA1", 1) }, kept: "QMA1 5, QMBK 5"},
		{name: "both copies missing, active logs have the range", change: func(g *zos.Group) { uncatalogueBoth(g, "QMA1", 11) }, kept: "QMA1 5, QMBK 5"},
		{name: "both copies missing, one active log stopped", change: func(g *zos.Group) { uncatalogueBoth(g, "QMA1", 11); stopActiveLog(g, 11, 1) }, kept: "QMA1 5, QMBK 5"},
		{name: "both copies missing, both active logs stopped", change: func(g *zos.Group) { uncatalogueBoth(g, "QMA1", 11); stopActiveLog(g, 11, 1, 2) }, kept: "QMA1 -, QMBK 5", findings: "segment-missing"},
		{name: "a range is missing in the BSDS", change: func(g *zos.Group) { editArchive(g, bothCopies, 9, removeEntry) }, kept: "QMA1 -, QMBK 5", findings: "segment-missing"},
		{name: "an unneeded range is missing in the BSDS", change: func(g *zos.Group) { editArchive(g, bothCopies, 1, removeEntry) }, kept: "QMA1 5, QMBK 5"},
		{name: "a range is missing in one copy", change: func(g *zos.Group) { editArchive(g, 2, 9, removeEntry) }, kept: "QMA1 5, QMBK 5"},
		{name: "a range is only in the active logs", change: func(g *zos.Group) { editArchive(g, bothCopies, 11, removeEntry) }, kept: "QMA1 5, QMBK 5"},
		{name: "a range is only in stopped active logs", change: func(g *zos.Group) { editArchive(g, bothCopies, 11, removeEntry); stopActiveLog(g, 11, 1, 2) }, kept: "QMA1 -, QMBK 5", findings: "segment-missing"},
		{name: "the current log is stopped", change: func(g *zos.Group) { stopActiveLog(g, 12, 1, 2) }, kept: "QMA1 -, QMBK 5", findings: "segment-missing segment-order-unknown"},
		{name: "no active logs", change: func(g *zos.Group) { g.Members[0].BSDS.Active = [2][]bsds.Log{} }, kept: "QMA1 -, QMBK 5", findings: "segment-order-unknown"},
		{name: "only one archive copy is written", change: func(g *zos.Group) { g.Members[0].BSDS.Archive[1] = nil }, kept: "QMA1 5, QMBK 5"},
		{name: "the catalog was not queried", change: func(g *zos.Group) {
			g.Members[0].Archives, g.Members[0].Searched, g.Members[0].HasArchives = idcams.Listing{}, nil, false
		}, kept: "QMA1 -, QMBK 5", findings: "segment-unreadable"},
		{name: "a name is in both copies", change: func(g *zos.Group) {
			editArchive(g, 2, 3, func(log *bsds.Log) bool { log.DataSet = archiveName("QMA1", 1, 3); return true })
		}, kept: "QMA1 -, QMBK -", findings: "response-invalid"},
		{name: "the BSDS mixes 6-byte and 8-byte RBAs", change: func(g *zos.Group) {
			editArchive(g, 2, 3, func(log *bsds.Log) bool { log.Start, log.End = log.Start.Wide(), log.End.Wide(); return true })
		}, kept: "QMA1 -, QMBK -", findings: "recovery-point-invalid"},
		{name: "an archive has no start RBA", change: func(g *zos.Group) {
			editArchive(g, 2, 3, func(log *bsds.Log) bool { log.Start = bsds.RBA{}; return true })
		}, kept: "QMA1 -, QMBK -", findings: "response-invalid"},
	}
	for _, test := range tests {
		test.run(t)
	}
}

// setCatalogNo marks one copy of QMA1's archives as written with CATALOG(NO). Such data
// sets have no catalog entry, so mqhk cannot tell whether they exist.
func setCatalogNo(g *zos.Group, copyNum int) {
	m := &g.Members[0]
	for i := range m.BSDS.Archive[copyNum-1] {
		m.BSDS.Archive[copyNum-1][i].Catalogued = bsds.No
		m.Archives.Missing = append(m.Archives.Missing, m.BSDS.Archive[copyNum-1][i].DataSet) // expected with CATALOG(NO)
	}
	m.Archives.NonVSAM = slices.DeleteFunc(m.Archives.NonVSAM, func(n idcams.NonVSAM) bool { return strings.Contains(n.Name, fmt.Sprintf(".ARC%d.", copyNum)) })
}

// formatSegments formats each archive log as "range.copy:state", such as "1.2:absent",
// followed by * if a recovery needs it. Gaps and the current log have only a state.
func formatSegments(log archives.Log) string {
	var parts []string
	for i, s := range log.Inventory.Segments {
		dataSet := log.DataSets[i]
		text := s.State.String()
		if dataSet.Copy > 0 {
			text = fmt.Sprintf("%d.%d:%s", archiveNumber(dataSet.DataSet), dataSet.Copy, text)
		}
		if dataSet.Needed {
			text += "*"
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, " ")
}

// Segments are ordered oldest first, with copies adjacent. A missing archive is omitted
// if active logs cover its range.
func TestSegments(t *testing.T) {
	g := defaultGroup()
	g.Members[0] = newMember("QMA1", 4)
	usePageSetBackupsInCurrentRange(g)
	g.Notes[0].Position = rbaIn(4).String()
	g.Structures = []zos.Structure{{Name: "APPL2", Defined: zos.Definition{Known: true, Level: zos.KnownNumber(5), Recover: zos.No}}}
	g.Members[0].Usage = zos.LogUsage{Known: true, Restart: rbaIn(1), PageSets: zos.OldestRBA{From: rbaIn(4), Printed: true}}
	uncatalogue(g, "QMA1", 2, 1)
	uncatalogueBoth(g, "QMA1", 3)
	// Shorten range 0 by half, which leaves a gap before range 1.
	editArchive(g, bothCopies, 0, func(log *bsds.Log) bool { log.End = rba(firstByte + 0x7ff); return true })
	log := archives.Build(g, archives.Rules{}).Logs[0]
	if got, want := formatSegments(log), "0.1:saved 0.2:saved absent 1.1:saved* 1.2:absent* 2.1:saved* 2.2:saved* current"; got != want {
		t.Errorf("segments\n%s\nwant\n%s", got, want)
	}
	var otherCopyIndexes []int
	for _, dataSet := range log.DataSets {
		otherCopyIndexes = append(otherCopyIndexes, dataSet.OtherCopy)
	}
	// For each segment, the index of the readable other copy of its range, or -1.
	if want := []int{1, 0, -1, -1, 3, 6, 5, -1}; !slices.Equal(otherCopyIndexes, want) {
		t.Errorf("other copies %v, want %v", otherCopyIndexes, want)
	}
	var uncatalogued []string
	for _, u := range log.Uncatalogued {
		uncatalogued = append(uncatalogued, u.DataSet)
	}
	if want := []string{archiveName("QMA1", 2, 1), archiveName("QMA1", 1, 3), archiveName("QMA1", 2, 3)}; !slices.Equal(uncatalogued, want) {
		t.Errorf("Uncatalogued = %v, want %v", uncatalogued, want)
	}
	gap, current := log.Inventory.Segments[2], log.Inventory.Segments[7]
	if gap.From != firstByte+0x800 || gap.To != firstByte+0xfff || gap.ID.Name != "RBA 000000100800 to 000000100FFF" {
		t.Errorf("gap = %+v, want the second half of range 0", gap)
	}
	if current.From != firstByte+4*rangeBytes || current.ID.Name != "MQP.QMA1.LOGCOPY1.DS02" || current.Bytes != 0x124 {
		t.Errorf("current segment = %+v, want range 4 with 0x124 bytes written", current)
	}
	inv := log.Inventory
	if inv.Segments[0].Bytes != 0x800 || inv.QueueManager != "QMA1" || !inv.Observed.Equal(g.Observed) || inv.WeakestStrategy != recovery.Conservative ||
		inv.Incarnation != "QMA1 of QSG1, BSDS MQP.QMA1.BSDS01 version 1" {
		t.Errorf("the inventory has a wrong size, name, time, strategy or incarnation: %+v", inv)
	}
}

// Full active logs that are not archived yet belong to the current segment.
func TestUnarchivedActiveLogs(t *testing.T) {
	g := defaultGroup()
	editArchive(g, bothCopies, 11, removeEntry)
	editArchive(g, bothCopies, 10, removeEntry)
	log := archives.Build(g, archives.Rules{}).Logs[0]
	current := log.Inventory.Segments[len(log.Inventory.Segments)-1]
	if current.State != recovery.Current || current.From != firstByte+10*rangeBytes || current.To != firstByte+13*rangeBytes-1 || current.Bytes != 2*rangeBytes+0x124 {
		t.Errorf("current segment = %+v, want ranges 10 to 12", current)
	}
}

// A data set on several volumes has one BSDS entry per volume but is one segment.
func TestVolumes(t *testing.T) {
	g := defaultGroup()
	m := &g.Members[0]
	// Split copy 1 of range 3 over two volumes.
	secondHalf := m.BSDS.Archive[0][3]
	m.BSDS.Archive[0][3].End = rba(secondHalf.Start.Value() + 0x7ff)
	secondHalf.Start, secondHalf.Volume = rba(secondHalf.Start.Value()+0x800), "MQA002"
	secondHalf.StartLRSN = lrsnAt(3*rangeTime + 500*time.Second)
	m.BSDS.Archive[0] = slices.Insert(m.BSDS.Archive[0], 4, secondHalf)
	facts := checkRetention(t, g, archives.Rules{}, "QMA1 5, QMBK 5", "")
	dataSet := facts.Logs[0].DataSets[6] // copy 1 of range 3; each range has two data sets
	if dataSet.DataSet != archiveName("QMA1", 1, 3) || dataSet.Start != rba(firstByte+3*rangeBytes) || dataSet.End != rba(firstByte+4*rangeBytes-1) || dataSet.Volume != "MQA001,MQA002" ||
		dataSet.StartLRSN != lrsnAt(3*rangeTime) || dataSet.OtherCopy != 7 {
		t.Errorf("data set = %+v, want all of range 3 on both volumes", dataSet)
	}
	if first := m.BSDS.Archive[0][3]; first.Volume != "MQA001" || first.End == dataSet.End {
		t.Errorf("the BSDS entry of the first volume has changed to %+v", first)
	}
	m.BSDS.Archive[0][4].Start = rba(secondHalf.Start.Value() + 1) // a byte is missing between the two volumes
	checkRetention(t, g, archives.Rules{}, "QMA1 -, QMBK -", "response-invalid")
}

// A DataSet includes the attributes from its catalog entry. Any change to the catalog
// entry or the BSDS entry must change the segment's fingerprint.
func TestCatalogEntry(t *testing.T) {
	g := defaultGroup()
	expirationDate := time.Date(2026, 6, 11, 0, 0, 0, 0, time.UTC)
	entry := &g.Members[0].Archives.NonVSAM[0]
	entry.Expiration = idcams.Expiration{Known: true, Day: expirationDate}
	entry.Volumes = []idcams.Volume{{Serial: "MIGRAT", Device: "00000000"}}
	g.Members[0].Archives.NonVSAM[1].Volumes = []idcams.Volume{{Serial: "T00001", Device: "78008080"}}
	log := archives.Build(g, archives.Rules{}).Logs[0]
	dataSet := log.DataSets[0]
	if !dataSet.Migrated || !dataSet.Expires.Day.Equal(expirationDate) || dataSet.Entry == nil || dataSet.Copy != 1 || log.DataSets[2].Tape != idcams.Yes || log.DataSets[1].Tape != idcams.No {
		t.Errorf("got data set %+v, and Tape = %s for range 1; want range 0 migrated with an expiration date, and only range 1 on tape", dataSet, log.DataSets[2].Tape)
	}
	previous := log.Inventory.Segments[0].Fingerprint
	changes := map[string]func(){
		"another volume":       func() { entry.Volumes[0].Serial = "MQA009" },
		"catalogued again":     func() { entry.Creation = logStart.AddDate(0, 0, 1) },
		"created again":        func() { g.Members[0].BSDS.Archive[0][0].Created = logStart },
		"another end RBA":      func() { g.Members[0].BSDS.Archive[0][0].End = rba(firstByte + 0xffe) },
		"no longer migrated":   func() { entry.Volumes = []idcams.Volume{{Serial: "MQA001", Device: "3010200F"}} },
		"no longer catalogued": func() { uncatalogue(g, "QMA1", 1, 0) },
	}
	for _, name := range []string{"another volume", "catalogued again", "created again", "another end RBA", "no longer migrated", "no longer catalogued"} {
		changes[name]()
		current := archives.Build(g, archives.Rules{}).Logs[0].Inventory.Segments[0].Fingerprint
		if current == previous || current == "" {
			t.Errorf("%s: the fingerprint is still %q", name, current)
		}
		previous = current
	}
}

// A stray is a catalogued data set that is named like an archive log but is in no
// member's BSDS. With each archive log (Annnnnnn), MQ also writes a copy of the BSDS
// (Bnnnnnnn). Such a copy is not a stray if the archive log with the same number is in a
// BSDS.
func TestStrays(t *testing.T) {
	g := defaultGroup()
	m := &g.Members[0]
	m.BSDS.Archive[0][2].DataSet = "MQP.QMA1.ARC1.D26147.T1234567.A0000002" // a name with date and time qualifiers
	m.Archives.NonVSAM[2].Name = m.BSDS.Archive[0][2].DataSet
	m.Searched = append(m.Searched, "MQP.SHARED")
	g.Members[1].Searched = append(g.Members[1].Searched, "MQP.SHARED")
	for _, name := range []string{
		"MQP.QMA1.ARC1.A0000099", "MQP.QMA1.ARC1.B0000001", "MQP.QMA1.ARC1.B0000099", "MQP.QMA1.ARC1.D26147.T1234569.B0000002",
		"MQP.QMA1.ARC1.BACKUP", "MQP.QMA1.ARC1X.A0000098", "MQP.SHARED.A0000001", archiveName("QMBK", 1, 3),
	} {
		m.Archives.NonVSAM = append(m.Archives.NonVSAM, idcams.NonVSAM{Name: name})
	}
	g.Members[1].Archives.NonVSAM = append(g.Members[1].Archives.NonVSAM, idcams.NonVSAM{Name: "MQP.SHARED.A0000001"})
	strays := func() string {
		var list []string
		for _, log := range archives.Build(g, archives.Rules{}).Logs {
			for _, s := range log.Strays {
				list = append(list, log.Member+" "+s.Name)
			}
		}
		return strings.Join(list, ", ")
	}
	if got, want := strays(), "QMA1 MQP.QMA1.ARC1.A0000099, QMA1 MQP.QMA1.ARC1.B0000099, QMA1 MQP.SHARED.A0000001"; got != want {
		t.Errorf("strays %s\nwant %s", got, want)
	}
	g.Members[1].BSDS = nil
	if got := strays(); got != "" {
		t.Errorf("strays %s, although a BSDS was not read", got)
	}
}
