package ibmi

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
)

func TestCondition(t *testing.T) {
	answers := func(status string) *fakeSystem { return fullSystem().with("status", status) }
	for want, systems := range map[string][]*fakeSystem{
		"running": {fullSystem(), fullSystem().without("receivers")},
		"stopped": {answers("QMNAME(QM1) STATUS(QUIESCING)"), answers("QMNAME(QM1) STATUS(STARTING)"), fullSystem().failing("status", "AMQ8146E: not available")},
		"deleted": {answers("AMQ8118E: queue manager does not exist")},
		"standby": {answers("AMQ8478E: Standby queue manager.")},
		"unknown": {answers(""), answers("QMNAME(QM1) STATUS(RUN"), fullSystem().failing("status", "QMNAME(QM1) STATUS(RUNNING)")},
	} {
		for i, s := range systems {
			c, err := ReadCondition(t.Context(), s, testTarget, observe.JournalLocation{})
			got := "running"
			switch {
			case err != nil:
				got = "unknown"
			case c.Standby:
				got = "standby"
			case c.Disks.Of(disk.Log).Error == "" || c.Disks.Of(disk.Log).Name == "":
				got = "the missing ASP_INFO is not reported"
			case c.Deleted:
				got = "deleted"
			case finding.Has(c.Findings, finding.QueueManagerNotRunning):
				got = "stopped"
			}
			if got != want {
				t.Errorf("%s %d: got %s: %+v, %v", want, i, got, c, err)
			}
		}
	}
}

func TestConditionHasStart(t *testing.T) {
	system := fullSystem().with("status", "QMNAME("+testTarget.ManagerName()+") STATUS(RUNNING) STARTDA(2026-01-05) STARTTI(07.30.00)")
	c, err := ReadCondition(t.Context(), system, testTarget, observe.JournalLocation{})
	if err != nil || !strings.HasPrefix(c.Start, "2026-01-05") {
		t.Errorf("got the start %q and the error %v", c.Start, err)
	}
}

func TestConditionOfWaitingJournal(t *testing.T) {
	const header = "MESSAGE_ID,MESSAGE_TYPE,MESSAGE_TIMESTAMP,MESSAGE_TEXT,MESSAGE_KEY,ASSOCIATED_MESSAGE_KEY\n"
	inquiry := func(journal string) string {
		return "CPA7090,INQUIRY,2099-01-01-00.00.00,Entry not journaled to journal " + journal + ".,01,\n"
	}
	queue := func(rows string) *fakeSystem { return fullSystem().with("operator", header+rows) }
	earlier := []finding.Finding{{Code: finding.LogFull, Object: "AMQAJRN"}}
	for name, test := range map[string]struct {
		system          *fakeSystem
		begins, remains bool
	}{
		"waiting":         {queue(inquiry("AMQAJRN in LIBA")), true, true},
		"answered":        {queue(inquiry("AMQAJRN in LIBA") + ",REPLY,2099-01-01-00.00.01,C,02,01\n"), false, false},
		"another journal": {queue(inquiry("APPJRN in LIBA")), false, false},
		"no authority":    {fullSystem().failing("operator", "SQL0443"), false, true},
		"stopped":         {queue("").failing("status", "AMQ8146E: not available"), false, true},
	} {
		c, err := ReadCondition(t.Context(), test.system, testTarget, observe.JournalLocation{})
		if err != nil || finding.Has(c.Findings, finding.LogFull) != test.begins || finding.Has(c.OpenFindings(earlier), finding.LogFull) != test.remains {
			t.Errorf("%s: got %v, %v", name, c.OpenFindings(earlier), err)
		}
	}
}
