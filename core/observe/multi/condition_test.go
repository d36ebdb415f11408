package multi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
)

func TestCondition(t *testing.T) {
	const logSpace = "SPACE QM1: /var/mqm/log/QM1/active"
	space := func(size, free int) string { return fmt.Sprintf("size %d\nfree %d\n", size, free) }
	base := defaultLog().with(logSpace, space(1000, 400))
	running := func(attributes string) fakeHost {
		return base.with(qmstatus, "QMNAME(QM1) STATUS(RUNNING) "+attributes)
	}
	down := base.failing(qmstatus, "AMQ8146E: IBM MQ queue manager not available.")
	shows := func(state string) fakeHost { return down.with(dspmq, "QMNAME(QM1) "+state) }
	replica := func(instances string) fakeHost {
		return shows("STATUS(Replica)").with("CTL QM1: dspmq -m QM1 -o nativeha -x", "QMNAME(QM1) ROLE(Replica) "+instances)
	}
	dataDisk := func(size, free int) fakeHost {
		return running("").with("SPACE QM1: /var/mqm/qmgrs/QM1/qm.ini", space(size, free))
	}
	for want, hosts := range map[string][]fakeHost{
		"log 60%": {
			base, running("QUORUM(3/3)"), running("LOGINUSE(120)"), dataDisk(1000, 405),
			running("LOGINUSE(160) RECLOG(S0000127.LOG) CURRLOG(S0000130.LOG)"),
			running("LOGFSSZ(100) LOGFSUSE(70)"), running("LOGFSSZ(100) LOGFSUSE(x)"), running("LOGFSSZ(100) LOGFSUSE(-1)"),
		},
		"log 10%":           {running("LOGFSSZ(100) LOGFSUSE(10)").without(logSpace), running("LOGFSSZ(SHARED) LOGFSUSE(SHARED) QMFSSZ(100) QMFSUSE(10)").without(logSpace)},
		"log 96%":           {running("LOGFSSZ(100) LOGFSUSE(96)").without(logSpace)},
		"log unknown":       {base.failing(logSpace, "denied"), running("LOGFSSZ(0) LOGFSUSE(0)").without(logSpace)},
		"log 60%, data 60%": {dataDisk(1010, 404), running("LOGFSSZ(100) LOGFSUSE(60) QMFSSZ(200) QMFSUSE(60)")},
		"log 60%, data 95%": {
			dataDisk(1000, 50),
			running("LOGFSSZ(100) LOGFSUSE(60) QMFSSZ(100) QMFSUSE(95) DATFSSZ(5) DATFSUSE(1)"),
			running("QMFSSZ(100) QMFSUSE(1) DATFSSZ(5) DATFSUSE(95)"),
		},
		"critical log-full, log 60%": {
			running("LOGINUSE(126)"), base.edit(t, qmstatus, "LOGINUSE(31)", "LOGINUSE(50)"),
			running("LOGINUSE(101) RECLOG(S9999998.LOG) CURRLOG(S0000002.LOG)"),
		},
		"warning quorum-reduced, log 60%":  {running("QUORUM(2/3)")},
		"critical quorum-reduced, log 60%": {running("QUORUM(1/3)"), running("QUORUM(1/2)")},
		"critical queue-manager-not-running, log 60%": {
			replica("QUORUM(1/3)"), replica("QUORUM(2/3)\n INSTANCE(a) ROLE(Replica)\n INSTANCE(b) ROLE(Unknown)"),
			down, down.without(dspmq), base.edit(t, qmstatus, "RUNNING", "QUIESCING"),
			shows("STATUS(Ended normally)").without(qmstatus), shows("STATUS(Status not available)").without(qmini),
			shows("STATUS(Ended normally)").failing(qmstatus, "AMQ8478E: Standby queue manager."),
		},
		"critical queue-manager-not-running, log unknown": {
			shows("STATUS(Running as standby)\n INSTANCE(a) MODE(Standby)"),
		},
		"standby": {
			shows("STATUS(Running as standby)\n INSTANCE(a) MODE(Standby)\n INSTANCE(b) MODE(Active)"),
		},
		"standby, log 60%": {
			replica("QUORUM(2/3)"), replica("QUORUM(3/3)\n INSTANCE(a) ROLE(Leader)"),
		},
		"error": {base.without(qmstatus, dspmq), base.without(dspmq).failing(qmstatus, "broken pipe"), base.without(dspmq).with(qmstatus, "QMNAME(QM")},
	} {
		for i, h := range hosts {
			if got := h.condition(t); got != want {
				t.Errorf("case %d of %q: got %q", i, want, got)
			}
		}
	}
}

func (h fakeHost) condition(t *testing.T) string {
	t.Helper()
	c, err := multi.ReadCondition(t.Context(), h.player(t), mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
	if err != nil {
		return "error"
	}
	var parts []string
	for _, f := range c.Findings {
		parts = append(parts, fmt.Sprint(f.Severity, " ", f.Code))
	}
	switch {
	case c.Standby:
		parts = append(parts, "standby")
	case c.Deleted:
		parts = append(parts, "deleted")
	}
	for _, d := range c.Disks.Merge() {
		if d.Size == 0 {
			parts = append(parts, d.RoleNames()+" unknown")
		} else {
			parts = append(parts, fmt.Sprintf("%s %d%%", d.Roles[0], d.Percent()))
		}
	}
	return strings.Join(parts, ", ")
}

// An instance that takes part in an election is running, so strmqm would not help.
func TestElectionOfNativeHA(t *testing.T) {
	host := defaultLog().with(dspmq, "QMNAME(QM1) STATUS(Negotiating)")
	for _, reply := range []string{"AMQ8146E: IBM MQ queue manager not available.", "AMQ8478E: Replica queue manager.", "AMQ9999E: Another failure."} {
		facts := host.failing(qmstatus, reply).read(t)
		found := finding.Select(facts.Inventory.Findings, []finding.Subject{{Code: finding.QueueManagerNotRunning}})
		if len(found) != 1 || !found[0].BlocksDeletion {
			t.Fatalf("with %s: got %v", reply, facts.Inventory.Findings)
		}
		remedy := found[0].CompleteRemedy(mq.Target{Name: "QM1", Platform: mq.Multiplatforms}).Remedy
		if !strings.Contains(remedy, "electing") || strings.Contains(remedy, "strmqm") {
			t.Errorf("with %s, the remedy is %q", reply, remedy)
		}
	}
}

// Only missing data makes a node of an HA cluster passive.
func TestClusterNodeWithUnreadableDataIsNotPassive(t *testing.T) {
	down := defaultLog().failing(qmstatus, "AMQ8146E: not available").with(dspmq, "QMNAME(QM1) STATUS(Status not available)")
	for i, h := range []fakeHost{
		down.failing(qmini, "No such file or directory"),
		down,
		down.failing(qmini, "Permission denied"),
		down.without(qmini).edit(t, mqsini, "Name=QM1", "Name=QM2"),
		down.without(qmini).failing(qmstatus, "broken pipe"),
		down.without(qmini).with(dspmq, "QMNAME(QM1) STATUS(Ended unexpectedly)"),
		down.without(qmini).with(dspmq, "QMNAME(QM1) STATUS(Ended normally)").with(strings.Replace(qmini, "qm.ini", "errors/AMQERR01.LOG", 1), "AMQ8004I"),
	} {
		got, _ := multi.ReadHost(t.Context(), h.player(t), mq.Target{Name: "QM1", HACluster: true})
		if (got == multi.HostElsewhere) != (i == 0) {
			t.Errorf("case %d: got %v", i, got)
		}
	}
}

// Versions before 9.0.2 reject the first form of the display.
func TestDamagedQueueOnOldVersion(t *testing.T) {
	const display = "MQSC QM1: DISPLAY QLOCAL(*) MAXMSGL"
	h := defaultLog().failing(display+" IMGRCOVQ USAGE", "AMQ8405: Syntax error").with(display, "AMQ8149: damaged\n [2016, A]")
	if got := findingCodes(h.read(t)); got != "object-damaged" {
		t.Errorf("got %q", got)
	}
}
