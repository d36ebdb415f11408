package fleet

import (
	"testing"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// Like a report, the status says that a finding blocks the deletion of log only if its task deletes log.
func TestMostBlocked(t *testing.T) {
	for name, test := range map[string]struct {
		task record.Target
		want string
	}{
		"the log":  {record.Target{Strategy: "conservative"}, "deletion of log"},
		"a backup": {record.Target{}, ""},
		"a script": {record.Target{Strategy: "conservative", Script: "check.sh"}, ""},
	} {
		test.task.Findings = []finding.Finding{finding.New(finding.ResponseInvalid, "not understood")}
		observation := monitor.TaskObservation(record.Record{DryRun: true}, test.task)
		open := monitor.Open([]*monitor.Observation{observation})
		if got := New(nil, Config{}).describe(mq.Target{Name: "QM1"}, open[0], nil).MostBlocked(); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
