package ibmi

import (
	"testing"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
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
			c, err := ReadCondition(t.Context(), s, testTarget, 0)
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
