package archives_test

import (
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

func TestStoppedMember(t *testing.T) {
	// QMA1 has two notes: one taken from DISPLAY USAGE in range 4, which no longer
	// counts as a generation, and one given by hand in range 12.
	stop := func(change func(g *zos.Group, m *zos.Member)) func(*zos.Group) {
		return func(g *zos.Group) {
			latePageSets(g)
			old := pageSets("QMA1", 3, 4)
			old.Text = "restart=" + in(4).String() + " qsg=QSG1"
			g.Notes = append(g.Notes, old)
			m := &g.Members[0]
			m.Status, m.Usage = zos.MemberFailed, zos.LogUsage{}
			m.BSDS.Checkpoints = []bsds.Checkpoint{{Start: in(11), End: in(11)}, {Start: in(1), End: in(1)}}
			change(g, m)
		}
	}
	missing := string(finding.MarkMissing)
	for _, test := range []rule{
		{name: "the note bounds units of work", change: stop(func(*zos.Group, *zos.Member) {}), kept: "QMA1 4, QMBK 9"},
		{name: "the last checkpoint is older", change: stop(func(_ *zos.Group, m *zos.Member) { m.BSDS.Checkpoints = m.BSDS.Checkpoints[1:] }), kept: "QMA1 1, QMBK 9"},
		{name: "no checkpoint", change: stop(func(_ *zos.Group, m *zos.Member) { m.BSDS.Checkpoints = nil }), kept: "QMA1 -, QMBK 9", said: missing},
		{name: "only notes given by hand", change: stop(func(g *zos.Group, _ *zos.Member) { g.Notes[2].Text = "" }), kept: "QMA1 -, QMBK 9", said: missing},
		{name: "running but silent", change: stop(func(_ *zos.Group, m *zos.Member) { m.Status = zos.MemberActive }), kept: "QMA1 -, QMBK 9", said: missing},
	} {
		test.rules = archives.Rules{Generations: 1}
		test.test(t)
	}
}

func TestStandalone(t *testing.T) {
	alone := func(g *zos.Group) {
		g.Name, g.Standalone, g.Members, g.Structures = "QMA1", true, g.Members[:1], nil
	}
	rule{name: "needs no structure backup", change: alone, kept: "QMA1 5"}.test(t)
	rule{name: "is really a member of a group", change: func(g *zos.Group) {
		alone(g)
		g.Members[0].Usage.Structures = zos.LRSNNeed{From: during(10), Printed: true}
	}, kept: "QMA1 -", said: string(finding.ArchivesFrozen)}.test(t)
}

func TestSpareGeneration(t *testing.T) {
	ended := func(g *zos.Group) {
		n := pageSets("QMA1", 3, 5)
		n.Kind = zos.NoteEndedPageSets
		g.Notes = append(g.Notes, n)
	}
	spare := archives.Rules{Spare: true}
	rule{name: "kept", change: ended, rules: spare, kept: "QMA1 2, QMBK 5"}.test(t)
	rule{name: "not wanted", change: ended, kept: "QMA1 5, QMBK 5"}.test(t)
	rule{name: "already incomplete", change: func(g *zos.Group) { ended(g); gone(g, "QMA1", 4) }, rules: spare, kept: "QMA1 5, QMBK 5"}.test(t)
}
