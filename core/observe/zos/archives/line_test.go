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

// archived changes the BSDS entries of a range of QMA1, of one copy or, with 0, of
// both. A false takes them out.
func archived(g *zos.Group, side, k int, change func(log *bsds.Log) bool) {
	for c := range bsds.Copies {
		if side != 0 && side != c+1 {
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

func takeOut(*bsds.Log) bool { return false }

// A recovery reads either copy of a range, or an active log that still has it. What
// none of them has is a hole, which keeps everything where a recovery would read it.
func TestLine(t *testing.T) {
	stopped := func(g *zos.Group, k int, sides ...int) {
		for _, side := range sides {
			for i := range g.Members[0].BSDS.Active[side-1] {
				if log := &g.Members[0].BSDS.Active[side-1][i]; log.Start == rba(uint64(firstByte+k*rangeBytes)) {
					log.Status = bsds.Stopped
				}
			}
		}
	}
	tests := []rule{
		{name: "one copy of a needed range is gone", change: func(g *zos.Group) { uncatalogue(g, "QMA1", 1, 7) }, kept: "QMA1 5, QMBK 5"},
		{name: "one copy of each of two", change: func(g *zos.Group) { uncatalogue(g, "QMA1", 1, 7); uncatalogue(g, "QMA1", 2, 8) }, kept: "QMA1 5, QMBK 5"},
		{name: "both of one are gone", change: func(g *zos.Group) { gone(g, "QMA1", 9) }, kept: "QMA1 -, QMBK 5", said: "receiver-lost"},
		{name: "both of one that nobody needs are gone", change: func(g *zos.Group) { gone(g, "QMA1", 1) }, kept: "QMA1 5, QMBK 5"},
		{name: "both are gone, and active logs have it", change: func(g *zos.Group) { gone(g, "QMA1", 11) }, kept: "QMA1 5, QMBK 5"},
		{name: "of those one copy is stopped", change: func(g *zos.Group) { gone(g, "QMA1", 11); stopped(g, 11, 1) }, kept: "QMA1 5, QMBK 5"},
		{name: "of those both are stopped", change: func(g *zos.Group) { gone(g, "QMA1", 11); stopped(g, 11, 1, 2) }, kept: "QMA1 -, QMBK 5", said: "receiver-lost"},
		{name: "a range is missing in the BSDS", change: func(g *zos.Group) { archived(g, 0, 9, takeOut) }, kept: "QMA1 -, QMBK 5", said: "receiver-lost"},
		{name: "a range that nobody needs is missing in the BSDS", change: func(g *zos.Group) { archived(g, 0, 1, takeOut) }, kept: "QMA1 5, QMBK 5"},
		{name: "a range is missing in one copy", change: func(g *zos.Group) { archived(g, 2, 9, takeOut) }, kept: "QMA1 5, QMBK 5"},
		{name: "a range is in the table of active logs alone (trap 17)", change: func(g *zos.Group) { archived(g, 0, 11, takeOut) }, kept: "QMA1 5, QMBK 5"},
		{name: "and of it the active logs are stopped", change: func(g *zos.Group) { archived(g, 0, 11, takeOut); stopped(g, 11, 1, 2) }, kept: "QMA1 -, QMBK 5", said: "receiver-lost"},
		{name: "what is being written can't be read", change: func(g *zos.Group) { stopped(g, 12, 1, 2) }, kept: "QMA1 -, QMBK 5", said: "attached-unknown receiver-lost"},
		{name: "no active logs", change: func(g *zos.Group) { g.Members[0].BSDS.Active = [2][]bsds.Log{} }, kept: "QMA1 -, QMBK 5", said: "attached-unknown"},
		{name: "single archiving", change: func(g *zos.Group) { g.Members[0].BSDS.Archive[1] = nil }, kept: "QMA1 5, QMBK 5"},
		{name: "one copy was never catalogued (trap 35): it stays", change: func(g *zos.Group) { never(g, 2) }, kept: "QMA1 lets go " + names("QMA1", 1, 0, 5) + ", QMBK 5", said: "state-unknown"},
		{name: "nor was any", change: func(g *zos.Group) { never(g, 1); never(g, 2) }, kept: "QMA1 -, QMBK 5", said: "receiver-unreadable"},
		{name: "nor was any, and active logs have all that is needed", change: func(g *zos.Group) {
			never(g, 1)
			never(g, 2)
			latePageSets(g)
			g.Members[0].Usage.Restart = in(11)
			g.Structures[0].Defined.Recover = zos.No
			g.Notes[0].Position = in(12).String()
			for side := range bsds.Copies {
				for k := 3; k < 10; k++ { // three ranges before the one of the note
					active := rangeLog(k, fmt.Sprintf("MQP.QMA1.LOGCOPY%d.DS%02d", side+1, k+10), false)
					active.Status = bsds.Reusable
					g.Members[0].BSDS.Active[side] = append(g.Members[0].BSDS.Active[side], active)
				}
			}
		}, kept: "QMA1 -, QMBK 9", said: "state-unknown"},
		{name: "the catalog was not asked", change: func(g *zos.Group) {
			g.Members[0].Archives, g.Members[0].Searched, g.Members[0].HasArchives = idcams.Listing{}, nil, false
		}, kept: "QMA1 -, QMBK 5", said: "receiver-unreadable"},
		{name: "a name is in both copies", change: func(g *zos.Group) {
			archived(g, 2, 3, func(log *bsds.Log) bool { log.DataSet = archiveName("QMA1", 1, 3); return true })
		}, kept: "QMA1 -, QMBK 5", said: "facts-unreadable"},
		{name: "two widths", change: func(g *zos.Group) {
			archived(g, 2, 3, func(log *bsds.Log) bool { log.Start, log.End = log.Start.Wide(), log.End.Wide(); return true })
		}, kept: "QMA1 -, QMBK 5", said: "positions-not-comparable"},
		{name: "no range", change: func(g *zos.Group) {
			archived(g, 2, 3, func(log *bsds.Log) bool { log.Start = bsds.RBA{}; return true })
		}, kept: "QMA1 -, QMBK 5", said: "facts-unreadable"},
	}
	for _, test := range tests {
		test.test(t)
	}
}

// names lists data sets of a copy.
func names(member string, side, from, to int) string {
	var all []string
	for k := from; k < to; k++ {
		all = append(all, archiveName(member, side, k))
	}
	return strings.Join(all, " ")
}

// never makes the data sets of a copy of QMA1 ones that were not catalogued.
func never(g *zos.Group, side int) {
	m := &g.Members[0]
	for i := range m.BSDS.Archive[side-1] {
		m.BSDS.Archive[side-1][i].Catalogued = bsds.No
		m.Archives.Missing = append(m.Archives.Missing, m.BSDS.Archive[side-1][i].DataSet) // it is not there, which says nothing
	}
	m.Archives.NonVSAM = slices.DeleteFunc(m.Archives.NonVSAM, func(n idcams.NonVSAM) bool { return strings.Contains(n.Name, fmt.Sprintf(".ARC%d.", side)) })
}

// line writes the segments of a log: number, copy and state, with * where a recovery
// may read it.
func line(log archives.Log) string {
	var words []string
	for i, s := range log.Inventory.Segments {
		d := log.DataSets[i]
		word := s.State.String()
		if d.Copy > 0 {
			word = fmt.Sprintf("%d.%d:%s", number(d.DataSet), d.Copy, word)
		}
		if d.Needed {
			word += "*"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// The copies of a range lie beside each other, oldest first; one that is gone while
// active logs have its range is no piece of the line.
func TestSegments(t *testing.T) {
	g := usual()
	g.Members[0] = member("QMA1", 4)
	latePageSets(g)
	g.Notes[0].Position = in(4).String()
	g.Structures = []zos.Structure{{Name: "APPL2", Defined: zos.Definition{Known: true, Level: zos.Of(5), Recover: zos.No}}}
	g.Members[0].Usage = zos.LogUsage{Known: true, Restart: in(1), PageSets: zos.LogNeed{From: in(4), Printed: true}}
	uncatalogue(g, "QMA1", 2, 1)
	gone(g, "QMA1", 3)
	archived(g, 0, 0, func(log *bsds.Log) bool { log.End = rba(firstByte + 0x7ff); return true })
	log := archives.Of(g, archives.Rules{}).Logs[0]
	if got, want := line(log), "0.1:saved 0.2:saved absent 1.1:saved* 1.2:absent* 2.1:saved* 2.2:saved* current"; got != want {
		t.Errorf("line\n%s\nwant\n%s", got, want)
	}
	var others []int
	for _, d := range log.DataSets {
		others = append(others, d.Other)
	}
	if want := []int{1, 0, -1, -1, 3, 6, 5, -1}; !slices.Equal(others, want) {
		t.Errorf("other copies %v, want %v", others, want)
	}
	var gone []string
	for _, u := range log.Uncatalogued {
		gone = append(gone, u.DataSet)
	}
	if want := []string{archiveName("QMA1", 2, 1), archiveName("QMA1", 1, 3), archiveName("QMA1", 2, 3)}; !slices.Equal(gone, want) {
		t.Errorf("not catalogued %v", gone)
	}
	hole, current := log.Inventory.Segments[2], log.Inventory.Segments[7]
	if hole.From != firstByte+0x800 || hole.To != firstByte+0xfff || hole.ID.Name != "RBA 000000100800 to 000000100FFF" {
		t.Errorf("hole %+v", hole)
	}
	if current.From != firstByte+4*rangeBytes || current.ID.Name != "MQP.QMA1.LOGCOPY1.DS02" || current.Bytes != 0x124 {
		t.Errorf("end %+v", current)
	}
	inv := log.Inventory
	if inv.Segments[0].Bytes != 0x800 || inv.QueueManager != "QMA1" || !inv.Observed.Equal(g.Observed) || inv.Weakest != recovery.Conservative ||
		inv.Incarnation != "QMA1 of QSG1, BSDS MQP.QMA1.BSDS01 version 1" {
		t.Errorf("inventory %+v", inv)
	}
}

// The newest range that is not written any more may be in the table of active logs
// alone: it belongs to the end of the line (trap 17).
func TestEnd(t *testing.T) {
	g := usual()
	archived(g, 0, 11, takeOut)
	archived(g, 0, 10, takeOut)
	log := archives.Of(g, archives.Rules{}).Logs[0]
	end := log.Inventory.Segments[len(log.Inventory.Segments)-1]
	if end.State != recovery.Current || end.From != firstByte+10*rangeBytes || end.To != firstByte+13*rangeBytes-1 || end.Bytes != 2*rangeBytes+0x124 {
		t.Errorf("end %+v", end)
	}
}

// A data set on several volumes has an entry for each of them, and is one piece.
func TestVolumes(t *testing.T) {
	g := usual()
	m := &g.Members[0]
	half := m.BSDS.Archive[0][3]
	m.BSDS.Archive[0][3].End = rba(half.Start.Value() + 0x7ff)
	half.Start, half.Volume = rba(half.Start.Value()+0x800), "MQA002"
	half.StartLRSN = at(3*rangeTime + 500*time.Second)
	m.BSDS.Archive[0] = slices.Insert(m.BSDS.Archive[0], 4, half)
	facts := check(t, g, archives.Rules{}, "QMA1 5, QMBK 5", "")
	d := facts.Logs[0].DataSets[6]
	if d.DataSet != archiveName("QMA1", 1, 3) || d.Start != rba(firstByte+3*rangeBytes) || d.End != rba(firstByte+4*rangeBytes-1) || d.Volume != "MQA001,MQA002" ||
		d.StartLRSN != at(3*rangeTime) || d.Other != 7 {
		t.Errorf("data set %+v", d)
	}
	m.BSDS.Archive[0][4].Start = rba(half.Start.Value() + 1) // a byte is missing between them
	check(t, g, archives.Rules{}, "QMA1 -, QMBK 5", "facts-unreadable")
}

// What the catalog has of a data set goes with it, and a change of any of it changes
// its fingerprint.
func TestCatalogEntry(t *testing.T) {
	g := usual()
	day := time.Date(2026, 6, 11, 0, 0, 0, 0, time.UTC)
	entry := &g.Members[0].Archives.NonVSAM[0]
	entry.Expiration = idcams.Expiration{Known: true, Day: day}
	entry.Volumes = []idcams.Volume{{Serial: "MIGRAT", Device: "00000000"}}
	g.Members[0].Archives.NonVSAM[1].Volumes = []idcams.Volume{{Serial: "T00001", Device: "78008080"}}
	log := archives.Of(g, archives.Rules{}).Logs[0]
	d := log.DataSets[0]
	if !d.Migrated || !d.Expires.Day.Equal(day) || d.Entry == nil || d.Copy != 1 || log.DataSets[2].Tape != idcams.Yes || log.DataSets[1].Tape != idcams.No {
		t.Errorf("data set %+v, tape %s", d, log.DataSets[2].Tape)
	}
	was := log.Inventory.Segments[0].Fingerprint
	changes := map[string]func(){
		"volume":               func() { entry.Volumes[0].Serial = "MQA009" },
		"catalogued again":     func() { entry.Creation = began.AddDate(0, 0, 1) },
		"made again":           func() { g.Members[0].BSDS.Archive[0][0].Created = began },
		"it ends later":        func() { g.Members[0].BSDS.Archive[0][0].End = rba(firstByte + 0xffe) },
		"no longer migrated":   func() { entry.Volumes = []idcams.Volume{{Serial: "MQA001", Device: "3010200F"}} },
		"catalogued no longer": func() { uncatalogue(g, "QMA1", 1, 0) },
	}
	for _, name := range []string{"volume", "catalogued again", "made again", "it ends later", "no longer migrated", "catalogued no longer"} {
		changes[name]()
		is := archives.Of(g, archives.Rules{}).Logs[0].Inventory.Segments[0].Fingerprint
		if is == was || is == "" {
			t.Errorf("%s: the fingerprint stays %q", name, is)
		}
		was = is
	}
}

// What is catalogued like an archive log and is in no BSDS of the group is left
// alone. Copies of the BSDS belong to the archive log of their number.
func TestStrays(t *testing.T) {
	g := usual()
	m := &g.Members[0]
	m.BSDS.Archive[0][2].DataSet = "MQP.QMA1.ARC1.D26147.T1234567.A0000002" // TSTAMP(YES)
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
		for _, log := range archives.Of(g, archives.Rules{}).Logs {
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
		t.Errorf("strays %s, while a BSDS is not known", got)
	}
}
