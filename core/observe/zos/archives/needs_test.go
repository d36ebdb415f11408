package archives_test

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// rule is a group that differs from the usual one, and what stays in it.
type rule struct {
	name   string
	change func(g *zos.Group)
	rules  archives.Rules
	kept   string // the oldest archive of each member that stays; all before it go
	said   string // codes
}

func (r rule) test(t *testing.T) {
	t.Run(r.name, func(t *testing.T) {
		g := usual()
		if r.change != nil {
			r.change(g)
		}
		check(t, g, r.rules, r.kept, r.said)
	})
}

// latePageSets makes copies of page sets by which the page sets of the usual group need little, so
// that something else is the oldest need.
func latePageSets(g *zos.Group) {
	g.Notes = []zos.Note{pageSets("QMA1", 1, 12), pageSets("QMBK", 2, 12)}
}

// What a member itself needs of its log.
func TestOwnNeeds(t *testing.T) {
	usage := func(change func(u *zos.LogUsage)) func(*zos.Group) {
		return func(g *zos.Group) { change(&g.Members[0].Usage) }
	}
	tests := []rule{
		{name: "the usual group", kept: "QMA1 5, QMBK 5"},
		{name: "restart", change: usage(func(u *zos.LogUsage) { u.Restart = in(2) }), kept: "QMA1 2, QMBK 5"},
		{name: "offline page sets are older (trap 13)", change: usage(func(u *zos.LogUsage) { u.RestartOffline, u.HasOffline = in(1), true }), kept: "QMA1 1, QMBK 5"},
		{name: "offline page sets are not older", change: usage(func(u *zos.LogUsage) { u.Restart, u.RestartOffline, u.HasOffline = in(2), in(7), true }), kept: "QMA1 2, QMBK 5"},
		{name: "offline page sets that can't be read", change: usage(func(u *zos.LogUsage) { u.HasOffline = true }), kept: "QMA1 -, QMBK 5", said: "mark-missing"},
		{name: "the oldest unit of work", change: usage(func(u *zos.LogUsage) { u.Unit = zos.LogNeed{From: in(3), Printed: true} }), kept: "QMA1 3, QMBK 5"},
		{name: "no unit of work", change: usage(func(u *zos.LogUsage) { u.Unit = zos.LogNeed{From: rba(0), Printed: true} }), kept: "QMA1 5, QMBK 5"},
		{name: "a unit of work that can't be read", change: usage(func(u *zos.LogUsage) { u.Unit = zos.LogNeed{Printed: true} }), kept: "QMA1 -, QMBK 5", said: "mark-unreadable"},
		{name: "page sets of today", change: usage(func(u *zos.LogUsage) { u.PageSets.From = in(4) }), kept: "QMA1 4, QMBK 5"},
		{name: "usage not answered", change: usage(func(u *zos.LogUsage) { *u = zos.LogUsage{} }), kept: "QMA1 -, QMBK 5", said: "mark-missing"},
		{name: "no restart RBA", change: usage(func(u *zos.LogUsage) { u.Restart = bsds.RBA{} }), kept: "QMA1 -, QMBK 5", said: "mark-missing"},
		{name: "restart before all that is known", change: usage(func(u *zos.LogUsage) { u.Restart = rba(0x1000) }), kept: "QMA1 -, QMBK 5", said: "receiver-lost"},
		{name: "restart behind the print of the BSDS", change: usage(func(u *zos.LogUsage) { u.Restart = in(20) }), kept: "QMA1 -, QMBK 5", said: "mark-unreadable"},
		{name: "restart of another width", change: usage(func(u *zos.LogUsage) { u.Restart = u.Restart.Wide() }), kept: "QMA1 -, QMBK 5", said: "positions-not-comparable"},
		{name: "the first byte of a range keeps it and no other", change: func(g *zos.Group) {
			latePageSets(g)
			g.Members[0].Usage.Restart = rba(firstByte + 7*rangeBytes)
		}, kept: "QMA1 7, QMBK 9"},
		{name: "so does the last", change: func(g *zos.Group) {
			latePageSets(g)
			g.Members[0].Usage.Restart = rba(firstByte + 8*rangeBytes - 1)
		}, kept: "QMA1 7, QMBK 9"},
	}
	for _, test := range tests {
		test.test(t)
	}
}

// Copies of the page sets need the log from the place that was noted with them, and
// three log data sets before it (trap 12).
func TestPageSetNotes(t *testing.T) {
	add := func(notes ...zos.Note) func(*zos.Group) {
		return func(g *zos.Group) { g.Notes = append(g.Notes, notes...) }
	}
	position := func(text string) func(*zos.Group) { return func(g *zos.Group) { g.Notes[0].Position = text } }
	tests := []rule{
		{name: "every note counts", change: add(pageSets("QMA1", 3, 6), pageSets("QMBK", 4, 7)), kept: "QMA1 3, QMBK 4"},
		{name: "the newest alone", change: add(pageSets("QMA1", 3, 6), pageSets("QMBK", 4, 7)), rules: archives.Rules{Generations: 1}, kept: "QMA1 5, QMBK 5"},
		{name: "the newest and one to spare", change: add(pageSets("QMA1", 3, 6), pageSets("QMA1", 4, 4), pageSets("QMBK", 5, 9)), rules: archives.Rules{Generations: 1, Spare: true}, kept: "QMA1 3, QMBK 5"},
		{name: "spare of all is all", change: add(pageSets("QMA1", 3, 6)), rules: archives.Rules{Spare: true}, kept: "QMA1 3, QMBK 5"},
		{name: "a note from the future takes nobody's place", change: add(func() zos.Note { n := pageSets("QMA1", 3, 9); n.At = began.Add(30 * 24 * time.Hour); return n }()),
			rules: archives.Rules{Generations: 1}, kept: "QMA1 5, QMBK 5"},
		{name: "fewer than three ranges before", change: add(pageSets("QMA1", 3, 2)), kept: "QMA1 -, QMBK 5"},
		{name: "none", change: func(g *zos.Group) { g.Notes = g.Notes[1:] }, kept: "QMA1 -, QMBK 5", said: "page-set-backup-not-noted"},
		{name: "no RBA", change: position(""), kept: "QMA1 -, QMBK 5", said: "mark-unreadable"},
		{name: "no RBA but a word", change: position("yesterday"), kept: "QMA1 -, QMBK 5", said: "mark-unreadable"},
		{name: "an RBA of eight bytes where the BSDS has six", change: position(in(8).Wide().String()), kept: "QMA1 -, QMBK 5", said: "positions-not-comparable"},
		{name: "an RBA older than the BSDS", change: position("000000001000"), kept: "QMA1 -, QMBK 5", said: "page-set-backup-too-old"},
		{name: "an RBA behind the BSDS", change: position("0000FF001000"), kept: "QMA1 -, QMBK 5", said: "mark-unreadable"},
		{name: "the oldest of the three is gone already", change: func(g *zos.Group) { gone(g, "QMA1", 5) }, kept: "QMA1 6, QMBK 5"},
		{name: "one amid the three is gone", change: func(g *zos.Group) { gone(g, "QMA1", 6) }, kept: "QMA1 -, QMBK 5", said: "receiver-lost"},
		{name: "of a queue manager that left the group", change: add(pageSets("QMX", 9, 1)), kept: "QMA1 5, QMBK 5"},
		{name: "a kind that says nothing on z/OS", change: add(zos.Note{On: "QMA1", ID: "9", Kind: "data-backup", At: began, Position: in(11).String()}), kept: "QMA1 -, QMBK 5", said: "note-unplaced on-hold"},
		{name: "saved needs nothing", change: add(zos.Note{On: "QMA1", ID: "9", Kind: "saved", At: began, Segment: archiveName("QMA1", 1, 0)}), kept: "QMA1 5, QMBK 5"},
		{name: "of the whole group", change: add(zos.Note{On: "QSG1", ID: "9", Kind: "pageset-backup", At: began, Position: in(11).String()}), kept: "QMA1 -, QMBK -", said: "note-unplaced on-hold"},
	}
	for _, test := range tests {
		test.test(t)
	}
}

// A note that was made before the BSDS was converted has six bytes, and is good.
func TestNoteBeforeConversion(t *testing.T) {
	g := usual()
	for i := range g.Members {
		widen(&g.Members[i])
	}
	g.Structures[0].Backup.Start, g.Structures[0].Backup.End = g.Structures[0].Backup.Start.Wide(), g.Structures[0].Backup.End.Wide()
	check(t, g, archives.Rules{}, "QMA1 5, QMBK 5", "")
}

// widen makes what is of a member's log eight bytes wide, but for LRSNs.
func widen(m *zos.Member) {
	for side := range bsds.Copies {
		for _, logs := range [][]bsds.Log{m.BSDS.Active[side], m.BSDS.Archive[side]} {
			for i := range logs {
				logs[i].Start, logs[i].End = logs[i].Start.Wide(), logs[i].End.Wide()
			}
		}
	}
	m.Usage.Restart, m.Usage.PageSets.From = m.Usage.Restart.Wide(), m.Usage.PageSets.From.Wide()
}

// Holds keep the group, a member, or the log of one from a data set on.
func TestHolds(t *testing.T) {
	hold := func(on, segment string) func(*zos.Group) {
		return func(g *zos.Group) {
			g.Holds = append(g.Holds, zos.Hold{On: on, ID: "7", Segment: segment, Reason: "case 4711"})
		}
	}
	tests := []rule{
		{name: "of the group", change: hold("QSG1", ""), kept: "QMA1 -, QMBK -", said: "on-hold"},
		{name: "of a member", change: hold("QMBK", ""), kept: "QMA1 5, QMBK -", said: "on-hold"},
		{name: "of a data set: the other copy too", change: hold("QMA1", archiveName("QMA1", 2, 3)), kept: "QMA1 3, QMBK 5", said: "on-hold"},
		{name: "of a data set, by the group", change: hold("QSG1", archiveName("QMA1", 1, 3)), kept: "QMA1 3, QMBK 5", said: "on-hold"},
		{name: "of a data set that is not there", change: hold("QMA1", "MQP.QMA1.ARC1.A0009999"), kept: "QMA1 -, QMBK 5", said: "on-hold"},
		{name: "of one that is nowhere in the group", change: hold("QSG1", "MQP.QMA1.ARC1.A0009999"), kept: "QMA1 -, QMBK -", said: "on-hold"},
		{name: "of a queue manager that left the group", change: hold("QMX", ""), kept: "QMA1 5, QMBK 5"},
	}
	for _, test := range tests {
		test.test(t)
	}
}

// A recovery set that was shipped needs the log of each member as a page set copy does,
// and of all members from the LRSN on that its backups of structures need.
func TestShipped(t *testing.T) {
	shipped := func(on string, k int, text string) zos.Note {
		return zos.Note{On: on, ID: "20", Kind: "shipped", At: began.Add(rangeTime), Position: in(k).String(), Text: text}
	}
	notes := func(all ...zos.Note) func(*zos.Group) {
		return func(g *zos.Group) { g.Notes = append(g.Notes, all...) }
	}
	lrsn := "restart=000000100000 lrsn=" + during(4).String()
	tests := []rule{
		{name: "places and LRSN", change: notes(shipped("QMA1", 6, lrsn), shipped("QMBK", 11, lrsn)), kept: "QMA1 3, QMBK 4", said: "on-hold"},
		{name: "the oldest of several", change: notes(shipped("QMA1", 11, lrsn), shipped("QMBK", 11, "lrsn="+during(2).String())), kept: "QMA1 2, QMBK 2", said: "on-hold"},
		{name: "without an LRSN nobody knows", change: notes(shipped("QMA1", 6, "")), kept: "QMA1 -, QMBK -", said: "note-unplaced on-hold"},
		{name: "no structure can be recovered: none is needed", change: func(g *zos.Group) {
			g.Structures[0].Defined.Recover = zos.No
			notes(shipped("QMA1", 6, ""))(g)
		}, kept: "QMA1 3, QMBK 5", said: "on-hold"},
		{name: "an LRSN of another width", change: notes(shipped("QMA1", 6, "lrsn=0000"+during(2).String())), kept: "QMA1 -, QMBK -", said: "on-hold positions-not-comparable"},
		{name: "an LRSN before all that is known", change: notes(shipped("QMA1", 6, "lrsn=000000000001")), kept: "QMA1 -, QMBK -", said: "on-hold receiver-lost"},
		{name: "a data set was sent, and no set", change: notes(zos.Note{On: "QMA1", ID: "20", Kind: "shipped", At: began, Segment: archiveName("QMA1", 1, 0)}), kept: "QMA1 5, QMBK 5"},
		{name: "neither place nor data set", change: notes(zos.Note{On: "QMA1", ID: "20", Kind: "shipped", At: began}), kept: "QMA1 -, QMBK -", said: "mark-unreadable note-unplaced on-hold"},
	}
	for _, test := range tests {
		test.test(t)
	}
}

// gone takes both copies of a range of a member out of the catalog.
func gone(g *zos.Group, name string, k int) {
	for side := 1; side <= bsds.Copies; side++ {
		uncatalogue(g, name, side, k)
	}
}

// uncatalogue takes a data set out of the catalog.
func uncatalogue(g *zos.Group, name string, side, k int) {
	m, _ := g.Member(name)
	for i, entry := range m.Archives.NonVSAM {
		if entry.Name == archiveName(name, side, k) {
			m.Archives.NonVSAM = append(m.Archives.NonVSAM[:i:i], m.Archives.NonVSAM[i+1:]...)
			m.Archives.Missing = append(m.Archives.Missing, entry.Name)
			return
		}
	}
}
