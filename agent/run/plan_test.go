package run

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// fakePlugin is a plugin named "keeper" that needs no simulator. Its only setting is the
// integer "least", which has no effect.
//
// Its Plan method queries AMQJRNINF, an IBM i object (user space), twice. So that tests
// can see the two responses, it returns them in the Source field of the restart point, as
// in "first then second". It also sends one query that gets no response. The plan covers
// two invented receivers, of which the older one is not required.
type fakePlugin struct {
	queries     *atomic.Int64 // counts the queries of the user space
	crashesLeft *atomic.Int64 // the number of further Plan calls that fail as if the process had died
	diagnostic  string        // returned by Check
	barrier     func()        // if set, Plan calls it before querying
}

func (p fakePlugin) Describe() sdk.Description {
	return sdk.Description{Name: "keeper", Version: "1", Actions: []sdk.Kind{sdk.KindDelete}, Schema: schema.Schema{Fields: []schema.Field{{Name: "least", Kind: schema.Int}}}}
}

func (fakePlugin) SHA256() string { return "00" }

func (fakePlugin) Confirms() bool { return false }

func (fakePlugin) Confirm(context.Context, sdk.Action, mq.Querier, func(string)) (sdk.Result, error) {
	return sdk.Result{}, errors.New("not implemented")
}

func (fakePlugin) Stop() error { return nil }

func (p fakePlugin) Check(context.Context, sdk.Request) ([]sdk.Diagnostic, error) {
	if p.diagnostic == "" {
		return nil, nil
	}
	return []sdk.Diagnostic{{Path: "least", Text: p.diagnostic}}, nil
}

func (p fakePlugin) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	if p.crashesLeft.Add(-1) >= 0 {
		return sdk.Plan{}, &pluginhost.CrashError{Plugin: "keeper", Call: "Plan", Exit: "signal: killed"}
	}
	progress("asking")
	if p.barrier != nil {
		p.barrier()
	}
	userSpaceQuery := mq.Query{Language: mq.UsrSpc, QueueManager: request.Target.Name, Text: "LIB/AMQJRNINF"}
	var seen []string
	for range 2 {
		p.queries.Add(1)
		response, err := querier.Query(ctx, userSpaceQuery)
		if err != nil {
			return sdk.Plan{}, err
		}
		seen = append(seen, strings.TrimSpace(string(response.Body)))
	}
	if _, err := querier.Query(ctx, mq.Query{Language: mq.SQL, QueueManager: request.Target.Name, Text: "QSYS2.JOURNAL_INFO"}); !errors.As(err, new(*mq.NoResponseError)) {
		return sdk.Plan{}, fmt.Errorf("want an unanswered query, got %w", err)
	}
	inventory := recovery.Inventory{QueueManager: request.Target.Name, Segments: []recovery.Segment{
		{ID: recovery.SegmentID{QueueManager: request.Target.Name, Library: "LIB", Name: "AMQA000001"}, From: 1, To: 1, State: recovery.Online, Bytes: 10},
		{ID: recovery.SegmentID{QueueManager: request.Target.Name, Library: "LIB", Name: "AMQA000002"}, From: 2, To: 2, State: recovery.Current, Bytes: 20},
	}, Required: []recovery.RequiredRange{{Kind: recovery.Restart, From: 2, Source: strings.Join(seen, " then ")}, {Kind: recovery.Media, From: 2, Source: "a test"}}}
	decision := recovery.Decide([]recovery.Inventory{inventory}, request.Retention)
	plan := sdk.Plan{Decision: decision}
	for i, v := range decision.Managers[0].Verdicts {
		if v.Kind.Deletes() {
			s := inventory.Segments[i]
			plan.Actions = append(plan.Actions, sdk.Action{ID: "delete-1", Kind: sdk.KindDelete, QueueManager: request.Target.Name, Object: s.ID.String(), Segment: s.ID})
		}
	}
	return plan, nil
}

// fakeStarter starts fakePlugin values and counts the starts.
type fakeStarter struct {
	fakePlugin
	starts *atomic.Int64
	fails  bool
}

func (starter fakeStarter) Start(context.Context, string) (Plugin, error) {
	starter.starts.Add(1)
	if starter.fails {
		return nil, errors.New("no such file")
	}
	return starter.fakePlugin, nil
}

func newFakeStarter() fakeStarter {
	return fakeStarter{fakePlugin: fakePlugin{queries: new(atomic.Int64), crashesLeft: new(atomic.Int64)}, starts: new(atomic.Int64)}
}

// changingTranscript gives a different response each time the user space AMQJRNINF (an
// IBM i object) is queried. A test can thus tell whether a query reached the target or
// was answered from the cache.
const changingTranscript = `>>> CLOCK 2026-05-28T02:00:00+02:00
>>> QMGR QM1 ibmi
>>> USRSPC QM1: LIB/AMQJRNINF
first
>>> USRSPC QM1: LIB/AMQJRNINF
second
>>> USRSPC QM1: LIB/AMQJRNINF
third
`

// transcriptOptions returns the options to plan the policies in policyText against
// changingTranscript.
func transcriptOptions(t *testing.T, policyText string, starter fakeStarter) Options {
	t.Helper()
	file := filepath.Join(t.TempDir(), "site.hcl")
	if err := os.WriteFile(file, []byte(policyText), 0o600); err != nil {
		t.Fatal(err)
	}
	configuration, err := policies.Load(policies.Checks{Allow: defaultAllow}, file)
	if err != nil {
		t.Fatal(err)
	}
	selected, err := configuration.Find(file)
	if err != nil {
		t.Fatal(err)
	}
	recorded, err := transcript.Parse("moving", strings.NewReader(changingTranscript), nil)
	if err != nil {
		t.Fatal(err)
	}
	return Options{
		Env: operation.Env{
			ID:   "r1",
			Gate: connect.NewGate(connect.Plan, map[string]connect.Dialer{"QM1": connect.Replay(recorded)}),
			Log:  slog.New(slog.DiscardHandler),
			Now:  func() time.Time { return time.Unix(0, 0).UTC() },
		},
		Config: Config{
			Constraints: noConstraints,
			Policies:    selected,
			Targets:     recorded.Targets(),
			Plugins:     starter,
		},
	}
}

// twoPolicies has two policies for fakePlugin. The setting "least" is on line 15.
const twoPolicies = `
policy "one" {
  task "keeper" "all" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    unsaved  = "delete"
  }
}
policy "two" {
  task "keeper" "all" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    unsaved  = "defer"
    config {
      least = 3
    }
  }
}
`

// Several policies are planned from the same responses, and the target is queried once.
func TestPoliciesShareResponses(t *testing.T) {
	starter := newFakeStarter()
	rec, err := Plan(t.Context(), transcriptOptions(t, twoPolicies, starter))
	if err != nil {
		t.Fatal(err)
	}
	if len(rec.Targets) != 2 || starter.starts.Load() != 1 {
		t.Fatalf("%d task records and %d plugin starts, want 2 and 1", len(rec.Targets), starter.starts.Load())
	}
	for _, target := range rec.Targets {
		if got, want := target.Recovery.Restart.Source, "first then second"; got != want {
			t.Errorf("policy %s saw %q, want %q", target.Policy, got, want)
		}
		if diff := cmp.Diff([]string{"SQL QM1: QSYS2.JOURNAL_INFO"}, target.Unanswered); diff != "" {
			t.Errorf("policy %s, unanswered:\n%s", target.Policy, diff)
		}
	}
	one, two := rec.Targets[0], rec.Targets[1]
	// Policy "one" would delete the older receiver. But the plugin invented it, so the
	// deletion guard does not find it in the target's responses and refuses the delete.
	// Policy "two" holds the receiver because it was never saved.
	if one.Totals.Delete != 0 || one.Totals.Defer != 1 || two.Totals.Delete != 0 || two.Totals.Defer != 1 {
		t.Errorf("totals %+v and %+v", one.Totals, two.Totals)
	}
	if !slices.ContainsFunc(one.Findings, func(f finding.Finding) bool { return f.Code == finding.GuardRefused }) || one.Segments[0].Reason != "guard-refused" {
		t.Errorf("findings %v, segment %+v", one.Findings, one.Segments[0])
	}
	if want := "DLTJRNRCV JRNRCV(LIB/AMQA000001) DLTOPT(*IGNINQMSG)"; len(one.Actions) != 1 || one.Actions[0].Command != want || one.Actions[0].Outcome != "skipped" {
		t.Errorf("actions %+v, want %s", one.Actions, want)
	}
	if !rec.DryRun || rec.Run.Mode != "plan" {
		t.Errorf("the record is not marked as a dry run: %+v", rec.Run)
	}
}

// Plugins that plan in parallel also share responses. The first policy is given a second
// plugin, "other", and the barrier makes each plugin wait until both have begun to plan.
func TestParallelPluginsShareResponses(t *testing.T) {
	starter := newFakeStarter()
	var planning atomic.Int64
	both := make(chan struct{})
	starter.barrier = func() {
		if planning.Add(1) == 2 {
			close(both)
		}
		testrun.Receive(t, both)
	}
	rec, err := Plan(t.Context(), transcriptOptions(t, strings.Replace(twoPolicies, `"keeper"`, `"other"`, 1), starter))
	if err != nil {
		t.Fatal(err)
	}
	if len(rec.Targets) != 2 || rec.Targets[0].Policy != "one" || rec.Targets[1].Policy != "two" {
		t.Fatalf("%d task records, want 2 in the order of their policies", len(rec.Targets))
	}
	for _, target := range rec.Targets {
		if got, want := target.Recovery.Restart.Source, "first then second"; got != want {
			t.Errorf("policy %s saw %q, want %q", target.Policy, got, want)
		}
	}
}

// A plugin that dies is restarted only once in a run. A task that the plugin cannot plan
// fails, and the other tasks are still planned.
func TestPluginIsRestartedOnce(t *testing.T) {
	for _, test := range []struct{ crashCount, wantStarts, wantFailed int }{
		{crashCount: 0, wantStarts: 1, wantFailed: 0},
		{crashCount: 1, wantStarts: 2, wantFailed: 0},
		{crashCount: 2, wantStarts: 2, wantFailed: 1},
		{crashCount: 9, wantStarts: 2, wantFailed: 2},
	} {
		t.Run(fmt.Sprint(test.crashCount), func(t *testing.T) {
			starter := newFakeStarter()
			starter.crashesLeft.Store(int64(test.crashCount))
			rec, err := Plan(t.Context(), transcriptOptions(t, twoPolicies, starter))
			if err != nil {
				t.Fatal(err)
			}
			failed := 0
			for _, target := range rec.Targets {
				if target.Error != "" {
					failed++
					if len(target.Actions) > 0 || len(target.Segments) > 0 {
						t.Errorf("a failed plan has actions or segments: %+v", target)
					}
				}
			}
			if int(starter.starts.Load()) != test.wantStarts || failed != test.wantFailed {
				t.Errorf("%d starts, %d failed; want %d and %d", starter.starts.Load(), failed, test.wantStarts, test.wantFailed)
			}
			if want := map[bool]record.Outcome{true: "failed", false: "planned"}[failed > 0]; rec.Run.Outcome != want {
				t.Errorf("outcome %s, want %s", rec.Run.Outcome, want)
			}
		})
	}
}

func TestPlanErrors(t *testing.T) {
	t.Run("unknown setting", func(t *testing.T) {
		starter := newFakeStarter()
		_, err := Plan(t.Context(), transcriptOptions(t, strings.Replace(twoPolicies, "least = 3", "lest = 3", 1), starter))
		var config *ConfigError
		if !errors.As(err, &config) || !strings.Contains(err.Error(), "site.hcl:15") || starter.queries.Load() != 0 {
			t.Errorf("error %v after %d queries, want a *ConfigError that names site.hcl:15 before any", err, starter.queries.Load())
		}
	})
	t.Run("plugin diagnostic", func(t *testing.T) {
		starter := newFakeStarter()
		starter.diagnostic = "is odd"
		_, err := Plan(t.Context(), transcriptOptions(t, twoPolicies, starter))
		var config *ConfigError
		if !errors.As(err, &config) || len(config.Diagnostics) != 2 {
			t.Fatalf("error %v, want a *ConfigError with one diagnostic per policy", err)
		}
		if text := config.Diagnostics[1].String(); !strings.Contains(text, "site.hcl:15") || !strings.Contains(text, "is odd") {
			t.Errorf("diagnostic %s, want one at site.hcl:15", text)
		}
	})
	t.Run("no target", func(t *testing.T) {
		_, err := Plan(t.Context(), transcriptOptions(t, strings.ReplaceAll(twoPolicies, "ibmi/*", "zos/*"), newFakeStarter()))
		if !errors.Is(err, ErrNoTarget) {
			t.Errorf("error %v, want ErrNoTarget", err)
		}
	})
	t.Run("plugin cannot start", func(t *testing.T) {
		starter := newFakeStarter()
		starter.fails = true
		_, err := Plan(t.Context(), transcriptOptions(t, twoPolicies, starter))
		var plugin *PluginError
		if !errors.As(err, &plugin) || plugin.Plugin != "keeper" {
			t.Errorf("error %v, want a *PluginError", err)
		}
	})
	t.Run("no connection", func(t *testing.T) {
		opts := transcriptOptions(t, twoPolicies, newFakeStarter())
		opts.Gate = connect.Gate{}
		rec, err := Plan(t.Context(), opts)
		if err != nil || rec.Targets[0].Error == "" {
			t.Errorf("error %v, record %+v; want a target with its error", err, rec.Targets)
		}
	})
}

// noLogPlugin returns plans that contain no log segments, like a plugin that does not
// manage logs.
type noLogPlugin struct{ fakePlugin }

func (noLogPlugin) PlanRanges(_ context.Context, request sdk.Request, _ mq.Querier, _ func(string)) (sdk.Plan, error) {
	return sdk.Plan{Decision: recovery.Decision{Rule: request.Retention}}, nil
}

// The field NoLog of a task's record is true if, and only if, the plan contains no log
// segments.
func TestRecordSetsNoLog(t *testing.T) {
	starter := newFakeStarter()
	opts := transcriptOptions(t, policyWithPlugins("a", "b"), starter)
	opts.Plugins = namedStarter{starter, map[string]Plugin{"b": noLogPlugin{starter.fakePlugin}}}
	rec, err := Plan(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range rec.Targets {
		if target.NoLog != (target.Plugin == "b") {
			t.Errorf("task %s: NoLog = %v, want true only for plugin b", target.Task, target.NoLog)
		}
	}
}

func TestParallelPlanningMatchesSequential(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.policyText += policyWithPlugins("a", "b", "c")
	fixture.run(connect.Plan, "unsaved") // gives both runs the same history
	var targets [2][]record.Target
	for i := range targets {
		opts := fixture.options(connect.Plan, "many")
		opts.ID, opts.Plugins, opts.Sequential = fmt.Sprint("run-", i), inProcessStarter{}, i == 0
		rec, err := Run(t.Context(), opts)
		if err != nil || rec.Run.Outcome != record.Planned || len(rec.Targets) != 6 {
			t.Fatalf("outcome %s, error %v: %q", rec.Run.Outcome, err, resultsByPlugin(rec))
		}
		targets[i] = rec.Targets
	}
	if diff := cmp.Diff(targets[0], targets[1]); diff != "" {
		t.Error(diff)
	}
}

// planStartMinutes runs Plan with the named plugins. Each plugin takes one minute of fake
// time per task and then returns failure. The result maps each plugin to the minutes at
// which its Plan calls began: {"a": {0, 1}} means that plugin "a" was called at the start
// and one minute later.
func planStartMinutes(t *testing.T, opts Options, failure error, names ...string) map[string][]int {
	t.Helper()
	minutes := map[string][]int{}
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		starter, startTime := newFakeStarter(), time.Now()
		slow := namedStarter{starter, map[string]Plugin{}}
		for _, name := range names {
			slow.plugins[name] = failingPlugin{fakePlugin: starter.fakePlugin, plan: func() error {
				mu.Lock()
				minutes[name] = append(minutes[name], int(time.Since(startTime).Minutes()))
				mu.Unlock()
				time.Sleep(time.Minute)
				return failure
			}}
		}
		opts.Plugins = slow
		if _, err := Plan(t.Context(), opts); err != nil {
			t.Fatal(err)
		}
	})
	return minutes
}

// On one target, each plugin plans one task at a time, and at most three plugins run in
// parallel. policyWithPlugins, in plugins_test.go, gives each plugin two tasks.
func TestPluginsPlanInParallel(t *testing.T) {
	secondPolicy := func(names ...string) string {
		return strings.Replace(policyWithPlugins(names...), `"many"`, `"more"`, 1)
	}
	errPlan := errors.New("no")
	for name, test := range map[string]struct {
		policyText string
		sequential bool
		failure    error
		want       map[string][]int // the result of planStartMinutes
	}{
		"tasks of one plugin run in turn": {
			policyText: policyWithPlugins("a"), failure: errPlan,
			want: map[string][]int{"a": {0, 1}},
		},
		"fourth plugin waits for the others": {
			policyText: policyWithPlugins("a", "b", "c", "d"), failure: errPlan,
			want: map[string][]int{"a": {0, 1}, "b": {0, 1}, "c": {0, 1}, "d": {2, 3}},
		},
		"two policies share a plugin": {
			policyText: policyWithPlugins("a", "b") + secondPolicy("a"), failure: errPlan,
			want: map[string][]int{"a": {0, 1, 2, 3}, "b": {0, 1}},
		},
		"Sequential runs one task at a time": {
			policyText: policyWithPlugins("a", "b") + secondPolicy("a"), sequential: true, failure: errPlan,
			want: map[string][]int{"a": {0, 1, 4, 5}, "b": {2, 3}},
		},
		"plugin is not called after two timeouts": {
			policyText: policyWithPlugins("a") + secondPolicy("a"), failure: &pluginhost.DeadlineError{Plugin: "a", Call: "Plan", Elapsed: time.Minute},
			want: map[string][]int{"a": {0, 1}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			opts := transcriptOptions(t, test.policyText, newFakeStarter())
			opts.Sequential = test.sequential
			if got := planStartMinutes(t, opts, test.failure, "a", "b", "c", "d"); !maps.EqualFunc(got, test.want, slices.Equal) {
				t.Errorf("calls began at minutes %v, want %v", got, test.want)
			}
		})
	}
}
