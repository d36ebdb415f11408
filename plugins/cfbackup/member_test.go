package cfbackup

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// The member that is configured for backups, QMBK, is not used if any of its health
// checks fails or has an unknown result. Backups then run on the fallback member QMA2
// (the fallback_queue_managers setting). In each case, problem is part of the expected explanation, or
// "" if QMBK is used.
func TestMemberSelection(t *testing.T) {
	tests := map[string]struct {
		change  func(*zos.Member)
		problem string
	}{
		"healthy":              {func(*zos.Member) {}, ""},
		"member has ended":     {func(m *zos.Member) { m.Status = zos.MemberInactive }, "state: INACTIVE"},
		"member state unknown": {func(m *zos.Member) { m.Status = zos.MemberUnknown }, "state: UNKNOWN"},
		"no command server":    {func(m *zos.Member) { m.CommandServer = zos.No }, "command server: not responding"},
		"command server state unknown, but the log was reported": {func(m *zos.Member) { m.CommandServer = zos.FlagUnknown }, ""},
		"Db2 disconnected":                      {func(m *zos.Member) { m.DB2Connection = "PENDING" }, "Db2: PENDING"},
		"Db2 is not known":                      {func(m *zos.Member) { m.DB2Connection = "" }, "Db2: not known"},
		"logging is suspended":                  {func(m *zos.Member) { m.Log.Suspended = zos.Yes }, "SUSPEND QMGR LOG"},
		"log status unknown":                    {func(m *zos.Member) { m.Log.Known = false }, "log: not known"},
		"no bootstrap data set (log inventory)": {func(m *zos.Member) { m.BSDS = nil }, "free active log space is unknown"},
		"full logs await offloading":            {func(m *zos.Member) { m.Log.ToOffload = zos.KnownNumber(3) }, "3 of 8 active logs"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := newGroup()
			m, _ := g.Member("QMBK")
			test.change(m)
			pl := plannerFor(t, &g, withBackupMember(map[string]any{"fallback_queue_managers": []string{"qma2", "QMBK"}}))
			member := pl.evaluateMember("QMBK")
			if member.isEligible() != (test.problem == "") || !strings.Contains(member.problems(), test.problem) {
				t.Errorf("eligible %v, problems %q", member.isEligible(), member.problems())
			}
			want := map[bool]string{true: "QMBK", false: "QMA2"}[test.problem == ""]
			for _, a := range pl.actions(pl.buildSchedule()) {
				if a.QueueManager != want || a.Command.QueueManager != want || !strings.Contains(a.Command.Text, "CMDSCOPE("+want+")") {
					t.Errorf("%s is for %s, want %s", a.Command.Text, a.QueueManager, want)
				}
			}
		})
	}
	g := newGroup()
	if member := plannerFor(t, &g, nil).evaluateMember("QMZ9"); member.isEligible() || !strings.Contains(member.problems(), "does not list QMZ9") {
		t.Errorf("unknown member: %+v", member)
	}
}

// Each member owns one shared message data set per structure. A member can back up a
// structure only if it can read all of them. Each case changes QMA1's data set or a
// connection to it, and gives the reason why QMBK cannot read it, or "" if it can.
func TestUnreadableDataSet(t *testing.T) {
	for name, test := range map[string]struct {
		change     func(*zos.DataSet)
		wantReason string
	}{
		"the connection is open":             {func(*zos.DataSet) {}, ""},
		"the connection is closed":           {func(ds *zos.DataSet) { connection(ds, "QMBK").Status = "CLOSED" }, ""},
		"no connection is reported":          {func(ds *zos.DataSet) { ds.Connections = nil }, ""},
		"the connection failed":              {func(ds *zos.DataSet) { connection(ds, "QMBK").Status = "OPENFAIL" }, "START SMDSCONN(QMA1) CFSTRUCT(APP1) CMDSCOPE(QMBK)"},
		"the connection is stopped":          {func(ds *zos.DataSet) { connection(ds, "QMBK").Available = "STOPPED" }, "AVAIL(STOPPED)"},
		"another member's connection failed": {func(ds *zos.DataSet) { connection(ds, "QMA2").Status = "OPENFAIL" }, ""},
		"the data set is suspended":          {func(ds *zos.DataSet) { ds.Access = "SUSPENDED" }, "ACCESS(SUSPENDED)"},
		"the data set is being recovered":    {func(ds *zos.DataSet) { ds.Status = zos.InRecover }, "STATUS(INRECOVER)"},
	} {
		g := newGroup()
		ds, _ := g.DataSet("APP1", "QMA1")
		test.change(ds)
		if got := plannerFor(t, &g, nil).evaluateMember("QMBK").whyUnreadable["APP1"]; (got == "") != (test.wantReason == "") || !strings.Contains(got, test.wantReason) {
			t.Errorf("%s: reason %q, want %q", name, got, test.wantReason)
		}
	}
}

// connection returns a member's connection to ds, or nil.
func connection(ds *zos.DataSet, member string) *zos.DataSetConnection {
	for i := range ds.Connections {
		if ds.Connections[i].Member == member {
			return &ds.Connections[i]
		}
	}
	return nil
}
