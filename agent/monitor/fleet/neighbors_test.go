package fleet

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/policies"
)

// A former target excuses only the queue manager of its own host, because names repeat.
func TestNeighborWithTheNameOfAFormerTarget(t *testing.T) {
	const noWarning = ""
	for name, test := range map[string]struct {
		former record.Watch
		want   string // how the remedy begins
	}{
		"missing, and listed itself": {record.Watch{Machine: "mq1", Managed: true}, noWarning},
		"missing on another host":    {record.Watch{Machine: "mq2", Managed: true}, "Add"},
		"lives on":                   {record.Watch{Machine: "mq1", Retired: &record.Retirement{KeepsCopies: true}}, noWarning},
		"lives on, on another host":  {record.Watch{Machine: "mq2", Retired: &record.Retirement{KeepsCopies: true}}, "A retired"},
		"retired as deleted":         {record.Watch{Machine: "mq1", Retired: &record.Retirement{}}, "A retired"},
	} {
		f := New(nil, Config{HowToAdd: func(policies.Target) (string, string) { return "Add it:", "mqhk init" }})
		f.watches = map[string]record.Watch{"QM1": {Machine: "mq1"}, "QM2": test.former}
		warning, isWanted := f.newNeighborReport().warning(observe.Neighbor{Name: "QM2", LogGrows: true}, policies.Target{Name: "QM1"})
		if isWanted != (test.want != noWarning) || !strings.HasPrefix(warning.Remedy, test.want) {
			t.Errorf("%s: got a warning: %t, with the remedy %q", name, isWanted, warning.Remedy)
		}
	}
}
