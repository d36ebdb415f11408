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

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/queryscope"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// barrierStarter blocks each Start call until as many calls are in progress as
// newBarrierStarter was told to expect. It therefore succeeds only if the plugins are
// started in parallel.
type barrierStarter struct {
	fakePlugin
	pendingStarts *sync.WaitGroup
	startErrors   map[string]error // the error that Start returns, by plugin name
	started       *sync.Map        // the names of the plugins that were started
	running       *atomic.Int64    // the number of plugins that were started and not yet stopped
}

func newBarrierStarter(expectedStarts int, startErrors map[string]error) barrierStarter {
	starter := barrierStarter{fakePlugin: newFakeStarter().fakePlugin, pendingStarts: new(sync.WaitGroup), startErrors: startErrors, started: new(sync.Map), running: new(atomic.Int64)}
	starter.pendingStarts.Add(expectedStarts)
	return starter
}

func (starter barrierStarter) Start(ctx context.Context, name string) (Plugin, error) {
	starter.pendingStarts.Done()
	allStarting := make(chan struct{})
	go func() { starter.pendingStarts.Wait(); close(allStarting) }() // no deadline: the select has it
	select {
	case <-allStarting:
	case <-time.After(time.Minute):
		return nil, errors.New("the others were not started meanwhile")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if _, twice := starter.started.LoadOrStore(name, true); twice {
		return nil, errors.New("it was started twice")
	}
	if err := starter.startErrors[name]; err != nil {
		return nil, err
	}
	starter.running.Add(1)
	return countedPlugin{starter.fakePlugin, starter.running}, nil
}

// countedPlugin decrements a counter when it is stopped.
type countedPlugin struct {
	fakePlugin
	running *atomic.Int64
}

func (c countedPlugin) Stop() error { c.running.Add(-1); return nil }

// policyWithPlugins returns the text of a policy named "many" that has two tasks for each
// plugin.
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

// pluginDied is true only for errors which mean that the plugin's process has ended.
func TestPluginDied(t *testing.T) {
	for _, test := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{&pluginhost.CrashError{Plugin: "x"}, true},
		{&PluginError{"x", &pluginhost.CrashError{Plugin: "x"}}, true},
		{fmt.Errorf("plugin x: Plan: %w", pluginhost.ErrStopped), true},
		{&pluginhost.PluginError{Plugin: "x", Call: "Plan", Err: errors.New("no")}, false},
		{&pluginhost.DeadlineError{Plugin: "x", Call: "Plan"}, false},
		{context.Canceled, false},
	} {
		if got := pluginDied(test.err); got != test.want {
			t.Errorf("pluginDied(%v) = %v, want %v", test.err, got, test.want)
		}
	}
}

// resultsByPlugin returns the result of each task, by plugin name. A result is "planned",
// or the kind of failure and the error text. For example, "plugin: plugin b: no such
// file" is a failure of the kind "plugin" with the text "plugin b: no such file".
func resultsByPlugin(rec record.Record) map[string][]string {
	results := make(map[string][]string)
	for _, t := range rec.Targets {
		result := "planned"
		if t.Error != "" {
			result = string(t.Failure) + ": " + t.Error
		}
		results[t.Plugin] = append(results[t.Plugin], result)
	}
	return results
}

// A plugin that cannot be started fails only its own tasks.
func TestStartFailureAffectsOnlyOwnTasks(t *testing.T) {
	starter := newBarrierStarter(4, map[string]error{"b": errors.New("it printed \"loading\""), "d": errors.New("it is not locked")})
	opts := transcriptOptions(t, policyWithPlugins("a", "b", "c", "d"), newFakeStarter())
	opts.Plugins = starter
	rec, err := Plan(t.Context(), opts)
	if err != nil || starter.running.Load() != 0 || len(rec.Run.Plugins) != 2 || rec.Run.Outcome != record.Failed {
		t.Fatalf("error %v, %d left running, plugins %v, outcome %s", err, starter.running.Load(), rec.Run.Plugins, rec.Run.Outcome)
	}
	results := resultsByPlugin(rec)
	for name, want := range map[string]string{
		"a": "planned", "b": `plugin: plugin b: it printed "loading"`, "c": "planned", "d": "plugin: plugin d: it is not locked",
	} {
		if got := results[name]; len(got) != 2 || got[0] != want || got[1] != want {
			t.Errorf("plugin %s: %q, want twice %q", name, got, want)
		}
	}
}

// If no plugin can be started, the error lists them all and no target is queried.
func TestNoPluginCanBeStarted(t *testing.T) {
	starter := newBarrierStarter(2, map[string]error{"b": errors.New("no such file"), "d": errors.New("it is not locked")})
	opts := transcriptOptions(t, policyWithPlugins("b", "d"), newFakeStarter())
	opts.Plugins = starter
	rec, err := Plan(t.Context(), opts)
	if !errors.As(err, new(*PluginError)) || err.Error() != "plugin b: no such file\nplugin d: it is not locked" {
		t.Errorf("error %v, want a *PluginError for each plugin", err)
	}
	if len(rec.Targets) != 4 || starter.queries.Load() != 0 {
		t.Errorf("%d task records and %d queries, want 4 and 0", len(rec.Targets), starter.queries.Load())
	}
}

// failingPlugin fails Check or Plan with the errors of the given functions.
type failingPlugin struct {
	fakePlugin
	check, plan func() error
}

func (f failingPlugin) Check(ctx context.Context, request sdk.Request) ([]sdk.Diagnostic, error) {
	if f.check != nil {
		return nil, f.check()
	}
	return f.fakePlugin.Check(ctx, request)
}

func (f failingPlugin) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	if f.plan != nil {
		return sdk.Plan{}, f.plan()
	}
	return f.fakePlugin.PlanRanges(ctx, request, querier, progress)
}

// namedStarter returns the given plugins by name, and a fakePlugin for other names.
type namedStarter struct {
	fakeStarter
	plugins map[string]Plugin
}

func (n namedStarter) Start(ctx context.Context, name string) (Plugin, error) {
	if p, ok := n.plugins[name]; ok {
		return p, nil
	}
	return n.fakeStarter.Start(ctx, name)
}

// A plugin whose Check call fails, in whatever way, fails only its own tasks.
func TestCheckFailureAffectsOnlyOwnTasks(t *testing.T) {
	for name, failure := range map[string]error{
		"plugin returns an error": &pluginhost.PluginError{Plugin: "b", Call: "Check", Err: errors.New("no")},
		"plugin dies":             &pluginhost.CrashError{Plugin: "b", Call: "Check", Exit: "exit status 2"},
		"plugin times out":        &pluginhost.DeadlineError{Plugin: "b", Call: "Check", Elapsed: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			starter := newFakeStarter()
			opts := transcriptOptions(t, policyWithPlugins("a", "b"), starter)
			opts.Plugins = namedStarter{starter, map[string]Plugin{"b": failingPlugin{fakePlugin: starter.fakePlugin, check: func() error { return failure }}}}
			rec, err := Plan(t.Context(), opts)
			if err != nil {
				t.Fatal(err)
			}
			results := resultsByPlugin(rec)
			if want := "plugin: plugin b: " + strings.TrimPrefix(failure.Error(), "plugin b: "); results["a"][1] != "planned" || results["b"][0] != want || results["b"][1] != want {
				t.Errorf("%q, want %q", results, want)
			}
		})
	}
}

// After two timeouts a plugin's other tasks are skipped. Other plugins are not affected.
func TestPluginSkippedAfterTimeouts(t *testing.T) {
	for _, call := range []string{"Check", "Plan"} {
		t.Run(call, func(t *testing.T) {
			var calls atomic.Int64
			hang := func() error {
				calls.Add(1)
				return &pluginhost.DeadlineError{Plugin: "b", Call: call, Elapsed: time.Minute}
			}
			starter := newFakeStarter()
			slow := failingPlugin{fakePlugin: starter.fakePlugin, plan: hang}
			if call == "Check" {
				slow.check = hang
			}
			text := policyWithPlugins("a", "b") + strings.Replace(policyWithPlugins("b"), `"many"`, `"more"`, 1) // two tasks of plugin a and four of plugin b
			opts := transcriptOptions(t, text, starter)
			opts.Plugins = namedStarter{starter, map[string]Plugin{"b": slow}}
			rec, err := Plan(t.Context(), opts)
			if err != nil || calls.Load() != 2 {
				t.Fatalf("error %v, %d calls, want 2", err, calls.Load())
			}
			results := resultsByPlugin(rec)
			if len(results["a"]) != 2 || results["a"][1] != "planned" || len(results["b"]) != 4 {
				t.Fatalf("results %q, want 2 planned tasks of plugin a and 4 results of plugin b", results)
			}
			for i, got := range results["b"] {
				want := "plugin: plugin b: " + call + " timed out after 1m0s"
				if i > 1 {
					want = "plugin: plugin b: skipped on this target after 2 timeouts in this run"
				}
				if got != want {
					t.Errorf("task %d: %s, want %s", i, got, want)
				}
			}
		})
	}
}

// waitingPlugin times out after spending all its time in queries.
type waitingPlugin struct{ failingPlugin }

func (waitingPlugin) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, _ func(string)) (sdk.Plan, error) {
	view := querier.(*queryscope.Querier)
	for view.Waited() == 0 { // the clock may be coarse
		_, _ = view.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: request.Target.Name, Text: "DISPLAY QMSTATUS"})
	}
	return sdk.Plan{}, &pluginhost.DeadlineError{Plugin: "b", Call: "Plan", Elapsed: view.Waited()}
}

func TestSlowTargetDoesNotDisablePlugin(t *testing.T) {
	starter := newFakeStarter()
	opts := transcriptOptions(t, policyWithPlugins("b")+strings.Replace(policyWithPlugins("b"), `"many"`, `"more"`, 1), starter)
	opts.Plugins = namedStarter{starter, map[string]Plugin{"b": waitingPlugin{failingPlugin{fakePlugin: starter.fakePlugin}}}}
	rec, err := Plan(t.Context(), opts)
	if results := resultsByPlugin(rec)["b"]; err != nil || strings.Count(strings.Join(results, ""), "waiting for the target") != 4 {
		t.Errorf("error %v, results %q, want four that blame the target", err, results)
	}
}

// journalOnlyStarter fails to start any plugin but journal.
type journalOnlyStarter struct{ inProcessStarter }

func (s journalOnlyStarter) Start(ctx context.Context, name string) (Plugin, error) {
	if name != "journal" {
		return nil, errors.New("it is not locked")
	}
	return s.inProcessStarter.Start(ctx, name)
}

// If one plugin cannot be started, an apply still runs the tasks of the others. The tasks
// of that plugin are recorded with their error, and their scheduled run can be retried.
func TestApplyWithUnstartablePlugin(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.policyText += strings.ReplaceAll(policyWithPlugins("third-party"), `policy "many"`, `policy "others"`)
	opts := fixture.options(connect.Apply, "unsaved")
	opts.Policies = append(opts.Policies, fixture.options(connect.Apply, "others").Policies...)
	opts.Plugins, opts.Key = journalOnlyStarter{}, "2026-06-02T02:00:00+02:00"
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	results := resultsByPlugin(rec)
	if !strings.Contains(formatActions(rec.Targets[0]), " done\n") || results["journal"][0] != "planned" {
		t.Errorf("results of the journal plugin %q, want done actions:\n%s", results, formatActions(rec.Targets[0]))
	}
	recorded, err := fixture.ledger.Run(t.Context(), rec.Run.ID)
	fixture.must(err)
	if got := resultsByPlugin(recorded)["third-party"]; len(got) != 2 || got[1] != "plugin: plugin third-party: it is not locked" {
		t.Errorf("results in the ledger %q, want the start error for both tasks", got)
	}
	opts.ID, opts.Plugins = opts.ID+"-again", inProcessStarter{}
	rec, err = Run(t.Context(), opts)
	fixture.must(err)
	if len(rec.Run.Skipped) != 1 || !rec.Run.Skipped[0].AlreadyRun || len(rec.Targets) != 2 {
		t.Errorf("retry: skipped %+v, results %q; want only the two failed tasks run again", rec.Run.Skipped, resultsByPlugin(rec))
	}
}
