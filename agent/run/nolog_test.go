package run

import (
	"context"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// noLogPlugin returns plans that cover no log.
type noLogPlugin struct{ fakePlugin }

func (noLogPlugin) Plan(_ context.Context, request plugins.Request, _ mq.Asker, _ func(string)) (plugins.Plan, error) {
	return plugins.Plan{Decision: recovery.Decision{Promise: request.Promise}}, nil
}

func TestRecordSetsNoLog(t *testing.T) {
	k := newFakeStarter()
	o := transcriptOptions(t, policyWithPlugins("a", "b"), k)
	o.Plugins = namedStarter{k, map[string]Plugin{"b": noLogPlugin{k.fakePlugin}}}
	rec, err := Plan(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range rec.Targets {
		if target.NoLog != (target.Plugin == "b") {
			t.Errorf("task %s: %v", target.Task, target.NoLog)
		}
	}
}
