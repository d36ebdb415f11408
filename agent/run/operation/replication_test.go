package operation

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
)

// After every short sequence of an agent's watches, a replica has an alarm exactly if two regular
// watches have found it out of sync with nothing else between them, and none has found it in sync since.
func TestOutOfSyncNeedsTwoWatches(t *testing.T) {
	checked := []finding.Subject{finding.Replication}
	behind := observe.Condition{Standby: true, Checked: checked,
		Findings: []finding.Finding{finding.New(finding.Replication.Code, "behind").About(finding.Replication.Object)}}
	regular := WatchRequest{Interval: time.Minute}
	steps := []struct {
		name      string
		request   WatchRequest
		condition observe.Condition
		err       error
	}{
		{"behind", regular, behind, nil},
		{"behind in a run", WatchRequest{Interval: time.Minute, InRun: true, EndsRun: true}, behind, nil},
		{"in sync", regular, observe.Condition{Standby: true, Checked: checked}, nil},
		{"not understood", regular, observe.Condition{Standby: true}, nil},
		{"unreachable", regular, observe.Condition{}, errors.New("timeout")},
	}
	var walk func(watch record.Watch, path []string, inRow int, hasAlarm bool)
	walk = func(watch record.Watch, path []string, inRow int, hasAlarm bool) {
		if got := len(watch.Alarms()) > 0; got != hasAlarm {
			t.Fatalf("after %q, the findings are %v", path, watch.Findings)
		}
		if len(path) == 5 {
			return
		}
		for _, step := range steps {
			count := 0
			switch step.name {
			case "behind":
				count = inRow + 1
			case "behind in a run":
				count = inRow
			}
			next := Env{}.nextWatch(watch, step.request, step.condition, watch.At.Add(time.Minute), step.err)
			walk(next, append(slices.Clone(path), step.name), count, count >= 2 || hasAlarm && step.name != "in sync")
		}
	}
	walk(record.Watch{}, nil, 0, false)
}
