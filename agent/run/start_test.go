package run

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/pluginhost"
)

// barrierStarter completes a start only when n starts are in progress.
type barrierStarter struct {
	fakePlugin
	wait    *sync.WaitGroup
	fails   map[string]error
	started *sync.Map // by name
	running *atomic.Int64
}

func newBarrierStarter(n int, fails map[string]error) barrierStarter {
	k := barrierStarter{fakePlugin: newFakeStarter().fakePlugin, wait: new(sync.WaitGroup), fails: fails, started: new(sync.Map), running: new(atomic.Int64)}
	k.wait.Add(n)
	return k
}

func (k barrierStarter) Start(ctx context.Context, name string) (Plugin, error) {
	k.wait.Done()
	all := make(chan struct{})
	go func() { k.wait.Wait(); close(all) }()
	select {
	case <-all:
	case <-time.After(time.Minute):
		return nil, errors.New("the others were not started meanwhile")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if _, twice := k.started.LoadOrStore(name, true); twice {
		return nil, errors.New("it was started twice")
	}
	if err := k.fails[name]; err != nil {
		return nil, err
	}
	k.running.Add(1)
	return countedPlugin{k.fakePlugin, k.running}, nil
}

// countedPlugin decrements a counter when it is stopped.
type countedPlugin struct {
	fakePlugin
	running *atomic.Int64
}

func (c countedPlugin) Stop() error { c.running.Add(-1); return nil }

// policyWithPlugins returns a policy with two tasks for each plugin.
func policyWithPlugins(names ...string) string {
	var b strings.Builder
	b.WriteString("policy \"many\" {\n")
	for _, name := range names {
		for n := range 2 {
			fmt.Fprintf(&b, "task %q \"%s-%d\" {\n targets = [\"ibmi/*\"]\n strategy = \"conservative\"\n}\n", name, name, n)
		}
	}
	return b.String() + "}\n"
}

func TestPluginsStartInParallel(t *testing.T) {
	k := newBarrierStarter(3, nil)
	o := transcriptOptions(t, policyWithPlugins("a", "b", "c"), newFakeStarter())
	o.Plugins = k
	rec, err := Plan(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if len(rec.Targets) != 6 || len(rec.Run.Plugins) != 3 || k.running.Load() != 0 {
		t.Errorf("%d targets, plugins %v, %d left running", len(rec.Targets), rec.Run.Plugins, k.running.Load())
	}
}

func TestPluginDied(t *testing.T) {
	limit := &pluginhost.LimitError{Plugin: "x", What: "bytes"}
	for _, test := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{&pluginhost.CrashError{Plugin: "x"}, true},
		{&PluginError{"x", &pluginhost.CrashError{Plugin: "x"}}, true},
		{fmt.Errorf("plugin x: Plan: %w", pluginhost.ErrStopped), true},
		{limit, true}, // the host killed it at its memory limit
		{&pluginhost.PluginError{Plugin: "x", Call: "Plan", Err: limit}, false},
		{&pluginhost.PluginError{Plugin: "x", Call: "Plan", Err: errors.New("no")}, false},
		{&pluginhost.DeadlineError{Plugin: "x", Call: "Plan"}, false},
		{context.Canceled, false},
	} {
		if got := pluginDied(test.err); got != test.want {
			t.Errorf("%v: %v", test.err, got)
		}
	}
}
