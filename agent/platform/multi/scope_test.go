package multi

import (
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// A control command must name the target exactly once, as -m NAME.
func TestCheckScope(t *testing.T) {
	target := mq.Target{Name: "QM.1", Platform: mq.Multiplatforms}
	for text, inScope := range map[string]bool{
		"rcdmqimg -m QM.1 -t all '*'":          true,
		"rcdmqimg -z -l -m QM.1 -t qlocal A":   true,
		"rcdmqimg -t all '*'":                  false,
		"rcdmqimg -m PAY -t all '*'":           false,
		"rcdmqimg -m qm.1 -t all '*'":          false,
		"rcdmqimg -m QM.1 -m PAY -t all '*'":   false,
		"rcdmqimg -m QM.1 -mPAY -t all '*'":    false,
		"rcdmqimg -m QM.1 -m QM.1 -t all '*'":  false,
		"rcdmqimg -t all '*' -m":               false,
		"rcdmqimg -m QM.1 -t all '*'; rm -r /": false,
	} {
		err := Driver{}.CheckScope(target, "", plugins.Command{Language: mq.CTL, QueueManager: "QM.1", Text: text})
		if (err == nil) != inScope {
			t.Errorf("%s: %v", text, err)
		}
	}
	if err := (Driver{}).CheckScope(target, "", plugins.Command{Language: mq.MQSC, QueueManager: "QM.1", Text: "ALTER QMGR DESCR('x')"}); err != nil {
		t.Error(err)
	}
}
