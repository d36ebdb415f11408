package archives_test

import (
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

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
	})
}

// usePageSetBackupsInCurrentRange moves the page set backups to the current range, so
// that they no longer determine the oldest log to keep.
func usePageSetBackupsInCurrentRange(g *zos.Group) {
	g.Notes = []zos.Note{pageSetNote("QMA1", 1, 12), pageSetNote("QMBK", 2, 12)}
}

// Each RBA that DISPLAY USAGE reports must keep the member's log from that RBA on.
func TestUsageRanges(t *testing.T) {
	usage := func(change func(u *zos.LogUsage)) func(*zos.Group) {
		return func(g *zos.Group) { change(&g.Members[0].Usage) }
	}
	tests := []retentionCase{
		{name: "default group", kept: "QMA1 5, QMBK 5"},
		{name: "restart", change: usage(func(u *zos.LogUsage) { u.Restart = rbaIn(2) }), kept: "QMA1 2, QMBK 5"},
		{name: "offline page sets are older", change: usage(func(u *zos.LogUsage) { u.RestartOffline, u.HasOffline = rbaIn(1), true }), kept: "QMA1 1, QMBK 5"},
		{name: "offline page sets are not older", change: usage(func(u *zos.LogUsage) { u.Restart, u.RestartOffline, u.HasOffline = rbaIn(2), rbaIn(7), true }), kept: "QMA1 2, QMBK 5"},
		{name: "invalid offline restart RBA", change: usage(func(u *zos.LogUsage) { u.HasOffline = true }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-missing"},
		{name: "the oldest unit of work", change: usage(func(u *zos.LogUsage) { u.Unit = zos.OldestRBA{From: rbaIn(3), Printed: true} }), kept: "QMA1 3, QMBK 5"},
		{name: "no unit of work", change: usage(func(u *zos.LogUsage) { u.Unit = zos.OldestRBA{From: rba(0), Printed: true} }), kept: "QMA1 5, QMBK 5"},
		{name: "invalid unit of work RBA", change: usage(func(u *zos.LogUsage) { u.Unit = zos.OldestRBA{Printed: true} }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
		{name: "current page sets", change: usage(func(u *zos.LogUsage) { u.PageSets.From = rbaIn(4) }), kept: "QMA1 4, QMBK 5"},
		{name: "no DISPLAY USAGE response", change: usage(func(u *zos.LogUsage) { *u = zos.LogUsage{} }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-missing"},
		{name: "no restart RBA", change: usage(func(u *zos.LogUsage) { u.Restart = bsds.RBA{} }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-missing"},
		{name: "restart before the oldest log", change: usage(func(u *zos.LogUsage) { u.Restart = rba(0x1000) }), kept: "QMA1 -, QMBK 5", findings: "receiver-lost"},
		{name: "restart after the newest log", change: usage(func(u *zos.LogUsage) { u.Restart = rbaIn(20) }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
		{name: "restart of another width", change: usage(func(u *zos.LogUsage) { u.Restart = u.Restart.Wide() }), kept: "QMA1 -, QMBK 5", findings: "positions-not-comparable"},
		{name: "restart at the first byte of a range", change: func(g *zos.Group) {
			usePageSetBackupsInCurrentRange(g)
			g.Members[0].Usage.Restart = rba(firstByte + 7*rangeBytes)
		}, kept: "QMA1 7, QMBK 9"},
		{name: "restart at the last byte of a range", change: func(g *zos.Group) {
			usePageSetBackupsInCurrentRange(g)
			g.Members[0].Usage.Restart = rba(firstByte + 8*rangeBytes - 1)
		}, kept: "QMA1 7, QMBK 9"},
	}
	for _, test := range tests {
		test.run(t)
	}
}

// A hold is an operator's request to keep logs. It covers the whole group, one member, or
// a member's log from one data set on.
func TestHolds(t *testing.T) {
	hold := func(on, segment string) func(*zos.Group) {
		return func(g *zos.Group) {
			g.Holds = append(g.Holds, zos.Hold{On: on, ID: "7", Segment: segment, Reason: "case 4711"})
		}
	}
	tests := []retentionCase{
		{name: "hold on the group", change: hold("QSG1", ""), kept: "QMA1 -, QMBK -", findings: "on-hold"},
		{name: "hold on a member", change: hold("QMBK", ""), kept: "QMA1 5, QMBK -", findings: "on-hold"},
		{name: "hold on a data set covers both copies", change: hold("QMA1", archiveName("QMA1", 2, 3)), kept: "QMA1 3, QMBK 5", findings: "on-hold"},
		{name: "group hold on a data set", change: hold("QSG1", archiveName("QMA1", 1, 3)), kept: "QMA1 3, QMBK 5", findings: "on-hold"},
		{name: "hold on an unknown data set", change: hold("QMA1", "MQP.QMA1.ARC1.A0009999"), kept: "QMA1 -, QMBK 5", findings: "on-hold"},
		{name: "group hold on an unknown data set", change: hold("QSG1", "MQP.QMA1.ARC1.A0009999"), kept: "QMA1 -, QMBK -", findings: "on-hold"},
		{name: "hold on a queue manager that left the group", change: hold("QMX", ""), kept: "QMA1 5, QMBK 5"},
	}
	for _, test := range tests {
		test.run(t)
	}
}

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

// A stopped member cannot answer DISPLAY USAGE. Its log is then kept from the older of
// its last checkpoint and the restart RBA stored in a page set backup note. If either is
// missing, nothing is deleted.
func TestStoppedMember(t *testing.T) {
	// QMA1 has two page set backup notes. The one in range 4 is too old to be protected
	// as a backup, but stores the restart RBA from DISPLAY USAGE. The one in range 12 was
	// entered by hand and has no restart RBA.
	stop := func(change func(g *zos.Group, m *zos.Member)) func(*zos.Group) {
		return func(g *zos.Group) {
			usePageSetBackupsInCurrentRange(g)
			old := pageSetNote("QMA1", 3, 4)
			old.Text = "restart=" + rbaIn(4).String() + " qsg=QSG1"
			g.Notes = append(g.Notes, old)
			m := &g.Members[0]
			m.Status, m.Usage = zos.MemberFailed, zos.LogUsage{}
			m.BSDS.Checkpoints = []bsds.Checkpoint{{Start: rbaIn(11), End: rbaIn(11)}, {Start: rbaIn(1), End: rbaIn(1)}}
			change(g, m)
		}
	}
	missing := string(finding.RecoveryPointMissing)
	for _, test := range []retentionCase{
		{name: "the note bounds units of work", change: stop(func(*zos.Group, *zos.Member) {}), kept: "QMA1 4, QMBK 9"},
		{name: "the last checkpoint is older", change: stop(func(_ *zos.Group, m *zos.Member) { m.BSDS.Checkpoints = m.BSDS.Checkpoints[1:] }), kept: "QMA1 1, QMBK 9"},
		{name: "no checkpoint", change: stop(func(_ *zos.Group, m *zos.Member) { m.BSDS.Checkpoints = nil }), kept: "QMA1 -, QMBK 9", findings: missing},
		{name: "only notes given by hand", change: stop(func(g *zos.Group, _ *zos.Member) { g.Notes[2].Text = "" }), kept: "QMA1 -, QMBK 9", findings: missing},
		{name: "running, but no DISPLAY USAGE response", change: stop(func(_ *zos.Group, m *zos.Member) { m.Status = zos.MemberActive }), kept: "QMA1 -, QMBK 9", findings: missing},
	} {
		test.rules = archives.Rules{Generations: 1}
		test.run(t)
	}
}

func TestStandalone(t *testing.T) {
	makeStandalone := func(g *zos.Group) {
		g.Name, g.Standalone, g.Members, g.Structures = "QMA1", true, g.Members[:1], nil
	}
	retentionCase{name: "needs no structure backup", change: makeStandalone, kept: "QMA1 5"}.run(t)
	retentionCase{name: "is really a member of a group", change: func(g *zos.Group) {
		makeStandalone(g)
		g.Members[0].Usage.Structures = zos.OldestLRSN{From: lrsnIn(10), Printed: true}
	}, kept: "QMA1 -", findings: string(finding.ArchivesFrozen)}.run(t)
}
