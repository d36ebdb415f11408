package report

import (
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

// A report says that a finding blocks the deletion of log only if a task that deletes log has it.
func TestBlocksOnlyLogOfItsOwnTask(t *testing.T) {
	f := finding.New(finding.ResponseInvalid, "not understood")
	has := []finding.Finding{f}
	for name, test := range map[string]struct {
		plans []record.Target
		want  bool
	}{
		"a backup":         {[]record.Target{{Strategy: "conservative"}, {Findings: has}}, true},
		"a script":         {[]record.Target{{Strategy: "conservative"}, {Script: "check.sh", Findings: has}}, true},
		"the log":          {[]record.Target{{Strategy: "conservative", Findings: has}, {}}, false},
		"both":             {[]record.Target{{Findings: has}, {Strategy: "conservative", Findings: has}}, false},
		"only their watch": {[]record.Target{{Strategy: "conservative"}, {}}, false},
	} {
		if got := isOnlyOfOtherTasks(f, test.plans); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
