package archives_test

import (
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// logOf gives the archive of a copy that holds a range of a member.
func logOf(g *zos.Group, member, side, k int) *bsds.Log {
	return &g.Members[member].BSDS.Archive[side][k]
}

// Facts that contradict each other keep what either of them needs.
func TestDoubts(t *testing.T) {
	two := archives.Rules{Generations: 2}
	for _, test := range []rule{
		{name: "a name of another member was used again", change: func(g *zos.Group) {
			logOf(g, 0, 1, 0).DataSet = logOf(g, 1, 1, 9).DataSet
			g.Members[0].Archives.NonVSAM = append(g.Members[0].Archives.NonVSAM, g.Members[1].Archives.NonVSAM...)
		}, kept: "QMA1 -, QMBK -", said: string(finding.ArchiveNamedTwice)},
		{name: "both copies are in the table of one", change: func(g *zos.Group) {
			p := g.Members[0].BSDS
			p.Archive[0] = slices.Insert(slices.Clone(p.Archive[0]), 1, p.Archive[1][0])
			p.Archive[1] = p.Archive[1][1:]
		}, kept: "QMA1 -, QMBK 5", said: string(finding.ArchiveNamedTwice)},
		{name: "fewer copies are noted than are kept", rules: two, kept: "QMA1 -, QMBK -", said: string(finding.PageSetNotNoted)},
		{name: "a copy that was noted again counts once", rules: two, change: func(g *zos.Group) {
			again := []zos.Note{pageSets("QMA1", 3, 11), pageSets("QMA1", 4, 11), pageSets("QMBK", 5, 9)}
			again[1].At = again[0].At.Add(time.Hour)
			g.Notes = append(g.Notes, again...)
		}, kept: "QMA1 5, QMBK 5"},
		{name: "a place that was written after the note", change: func(g *zos.Group) {
			g.Notes[0].At = began.Add(-24 * time.Hour)
		}, kept: "QMA1 -, QMBK 5", said: "note-unplaced on-hold"},
		{name: "a place that is not written yet", change: func(g *zos.Group) {
			g.Members[0].Log.Latest, g.Members[0].BSDS.HighestWritten = in(7), in(7)
		}, kept: "QMA1 -, QMBK 5", said: "note-unplaced on-hold"},
		{name: "the copy to spare is not noted", rules: archives.Rules{Generations: 1, Spare: true}, kept: "QMA1 -, QMBK -", said: string(finding.PageSetNotNoted)},
		{name: "an archive has the name of an active log", change: func(g *zos.Group) {
			g.Members[1].BSDS.Active[0][0].DataSet = logOf(g, 0, 1, 0).DataSet
		}, kept: "QMA1 -, QMBK -", said: string(finding.ArchiveNamedTwice)},
		{name: "LOGS names one that is no member", change: func(g *zos.Group) {
			g.Structures[0].Backup.Logs = []string{"QMA1", "QMZ9"}
		}, kept: "QMA1 -, QMBK -", said: string(finding.ArchivesFrozen)},
		{name: "the administration structure has failed", change: func(g *zos.Group) { g.Admin.Status = zos.Failed }, kept: "QMA1 -, QMBK -", said: string(finding.ArchivesFrozen)},
		{name: "a backup that ends before it begins", change: func(g *zos.Group) {
			b := &g.Structures[0].Backup
			b.Start, b.End = in(10), in(9)
		}, kept: "QMA1 -, QMBK -", said: string(finding.ArchivesFrozen)},
		{name: "the repository was read and has none", change: func(g *zos.Group) { g.HasRepository = true }, kept: "QMA1 -, QMBK -", said: string(finding.ArchivesFrozen)},
		{name: "copies of the BSDS with different LRSNs: the lower counts", change: func(g *zos.Group) {
			latePageSets(g)
			logOf(g, 1, 1, 10).StartLRSN = during(4)
		}, kept: "QMA1 3, QMBK 3"},
	} {
		test.test(t)
	}
}

// An archive data set that was made long after the log that the BSDS has in it may be
// another log by the same name: it does not go.
func TestMadeLater(t *testing.T) {
	g := usual()
	name := logOf(g, 0, 0, 2).DataSet
	for i := range g.Members[0].Archives.NonVSAM {
		if e := &g.Members[0].Archives.NonVSAM[i]; e.Name == name {
			e.Creation = logOf(g, 0, 0, 2).EndTime.Add(72 * time.Hour)
		}
	}
	for _, set := range going(archives.Of(g, archives.Rules{}))["QMA1"] {
		if set.DataSet == name {
			t.Errorf("%s goes", name)
		}
	}
}
