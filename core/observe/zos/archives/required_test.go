package archives_test

import (
	"testing"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// Each log position (RBA) that DISPLAY USAGE reports must keep the member's log from that
// RBA on. Each case changes the report of QMA1 in defaultGroup (see fixture_test.go).
//
// The log is divided into numbered ranges, one per data set, and rbaIn(2) is a position
// in range 2. The expected result "QMA1 2, QMBK -" means that QMA1's archive logs before
// range 2 are deleted, and none of QMBK's.
func TestUsageRanges(t *testing.T) {
	usage := func(change func(u *zos.LogUsage)) func(*zos.Group) {
		return func(g *zos.Group) { change(&g.Members[0].Usage) }
	}
	tests := []retentionCase{
		{name: "default group", kept: "QMA1 5, QMBK 5"},
		{name: "the restart point is the oldest", change: usage(func(u *zos.LogUsage) { u.Restart = rbaIn(2) }), kept: "QMA1 2, QMBK 5"},
		{name: "offline page sets are older", change: usage(func(u *zos.LogUsage) { u.RestartOffline, u.HasOffline = rbaIn(1), true }), kept: "QMA1 1, QMBK 5"},
		{name: "offline page sets are not older", change: usage(func(u *zos.LogUsage) { u.Restart, u.RestartOffline, u.HasOffline = rbaIn(2), rbaIn(7), true }), kept: "QMA1 2, QMBK 5"},
		{name: "invalid offline restart RBA", change: usage(func(u *zos.LogUsage) { u.HasOffline = true }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-missing"},
		{name: "offline restart RBA is zero", change: usage(func(u *zos.LogUsage) { u.RestartOffline, u.HasOffline = rba(0), true }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-missing"},
		{name: "several offline page sets", change: func(g *zos.Group) {
			g.Members[0].Offline = map[string]bsds.RBA{"1": rba(0), "2": rbaIn(4), "3": rbaIn(2)}
		}, kept: "QMA1 2, QMBK 5"},
		{name: "an offline page set without an RBA", change: func(g *zos.Group) {
			g.Members[0].Offline = map[string]bsds.RBA{"1": {}}
		}, kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
		{name: "a unit of work is the oldest", change: usage(func(u *zos.LogUsage) { u.Unit = zos.OldestRBA{From: rbaIn(3), Printed: true} }), kept: "QMA1 3, QMBK 5"},
		{name: "no unit of work", change: usage(func(u *zos.LogUsage) { u.Unit = zos.OldestRBA{From: rba(0), Printed: true} }), kept: "QMA1 5, QMBK 5"},
		{name: "invalid unit of work RBA", change: usage(func(u *zos.LogUsage) { u.Unit = zos.OldestRBA{Printed: true} }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
		{name: "the current page sets are the oldest", change: usage(func(u *zos.LogUsage) { u.PageSets.From = rbaIn(4) }), kept: "QMA1 4, QMBK 5"},
		{name: "no DISPLAY USAGE response", change: usage(func(u *zos.LogUsage) { *u = zos.LogUsage{} }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-missing"},
		{name: "no restart RBA", change: usage(func(u *zos.LogUsage) { u.Restart = bsds.RBA{} }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-missing"},
		{name: "restart before the oldest log", change: usage(func(u *zos.LogUsage) { u.Restart = rba(0x1000) }), kept: "QMA1 -, QMBK 5", findings: "segment-missing"},
		{name: "restart after the newest log", change: usage(func(u *zos.LogUsage) { u.Restart = rbaIn(20) }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
		{name: "an 8-byte restart RBA where the BSDS has 6-byte RBAs", change: usage(func(u *zos.LogUsage) { u.Restart = u.Restart.Wide() }), kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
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
			g.Holds = append(g.Holds, agentstate.Hold{On: on, ID: "7", Segment: segment, Reason: "case 4711"})
		}
	}
	tests := []retentionCase{
		{name: "hold on the group", change: hold("QSG1", ""), kept: "QMA1 -, QMBK -", findings: "on-hold"},
		{name: "hold on a member", change: hold("QMBK", ""), kept: "QMA1 5, QMBK -", findings: "on-hold"},
		{name: "hold on a data set covers both copies", change: hold("QMA1", archiveName("QMA1", 2, 3)), kept: "QMA1 3, QMBK 5", findings: "on-hold"},
		{name: "the second hold is older", change: func(g *zos.Group) {
			hold("QMA1", archiveName("QMA1", 1, 3))(g)
			hold("QMA1", archiveName("QMA1", 1, 1))(g)
		}, kept: "QMA1 1, QMBK 5", findings: "on-hold"},
		{name: "group hold on a data set", change: hold("QSG1", archiveName("QMA1", 1, 3)), kept: "QMA1 3, QMBK 5", findings: "on-hold"},
		{name: "hold on an unknown data set", change: hold("QMA1", "MQP.QMA1.ARC1.A0009999"), kept: "QMA1 -, QMBK 5", findings: "on-hold"},
		{name: "group hold on an unknown data set", change: hold("QSG1", "MQP.QMA1.ARC1.A0009999"), kept: "QMA1 -, QMBK -", findings: "on-hold"},
		{name: "hold on a queue manager that left the group", change: hold("QMX", ""), kept: "QMA1 5, QMBK 5"},
	}
	for _, test := range tests {
		test.run(t)
	}
}

// A stopped member cannot respond to DISPLAY USAGE. Its log is then kept from the older
// of two positions: its last checkpoint, and the restart RBA that was stored when an
// operator recorded ("noted") a page set backup. If either is missing, nothing is
// deleted.
func TestStoppedMember(t *testing.T) {
	// stop stops QMA1 and gives it two page set backup notes. The note in range 4 is too
	// old to be protected as a backup, but stores the restart RBA from DISPLAY USAGE. The
	// note in range 12 was entered by hand and has no restart RBA.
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
		{name: "the RBA in the note is older", change: stop(func(*zos.Group, *zos.Member) {}), kept: "QMA1 4, QMBK 9"},
		{name: "the last checkpoint is older", change: stop(func(_ *zos.Group, m *zos.Member) { m.BSDS.Checkpoints = m.BSDS.Checkpoints[1:] }), kept: "QMA1 1, QMBK 9"},
		{name: "a page set is offline", change: stop(func(_ *zos.Group, m *zos.Member) { m.Offline = map[string]bsds.RBA{"1": rbaIn(2)} }), kept: "QMA1 2, QMBK 9"},
		{name: "it answered before it stopped", change: stop(func(_ *zos.Group, m *zos.Member) { m.Usage = zos.LogUsage{Known: true, Restart: rbaIn(2)} }), kept: "QMA1 2, QMBK 9"},
		{name: "the note is from the future", change: stop(func(g *zos.Group, _ *zos.Member) { g.Notes[2].At = g.Observed.AddDate(1, 0, 0) }), kept: "QMA1 -, QMBK 9", findings: missing},
		{name: "a checkpoint ends after the log", change: stop(func(_ *zos.Group, m *zos.Member) { m.BSDS.Checkpoints[1].End = rbaIn(13) }), kept: "QMA1 -, QMBK -", findings: "recovery-point-invalid"},
		{name: "no checkpoint", change: stop(func(_ *zos.Group, m *zos.Member) { m.BSDS.Checkpoints = nil }), kept: "QMA1 -, QMBK 9", findings: missing},
		{name: "no note has a restart RBA", change: stop(func(g *zos.Group, _ *zos.Member) { g.Notes[2].Text = "" }), kept: "QMA1 -, QMBK 9", findings: missing},
		{name: "running, but no DISPLAY USAGE response", change: stop(func(_ *zos.Group, m *zos.Member) { m.Status = zos.MemberActive }), kept: "QMA1 -, QMBK 9", findings: missing},
	} {
		test.rules = archives.Rules{Generations: 1}
		test.run(t)
	}
}

// A queue manager outside any group needs no log for structures. If it reports a
// structure backup nevertheless, it is misconfigured and deletion is blocked.
func TestStandalone(t *testing.T) {
	makeStandalone := func(g *zos.Group) {
		g.Name, g.Standalone, g.Members, g.Structures = "QMA1", true, g.Members[:1], nil
	}
	retentionCase{name: "no structure backup is needed", change: makeStandalone, kept: "QMA1 5"}.run(t)
	retentionCase{name: "the queue manager is really in a group", change: func(g *zos.Group) {
		makeStandalone(g)
		g.Members[0].Usage.Structures = zos.OldestLRSN{From: lrsnIn(10), Printed: true}
	}, kept: "QMA1 -", findings: string(finding.BackupUnusable)}.run(t)
}
