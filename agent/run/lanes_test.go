package run

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
)

// planStartMinutes plans with plugins that take a minute per task and then fail. It
// returns, by plugin, the minutes at which the calls started.
func planStartMinutes(t *testing.T, o Order, failure error, names ...string) map[string][]int {
	t.Helper()
	minutes := map[string][]int{}
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		k, start := newFakeStarter(), time.Now()
		slow := namedStarter{k, map[string]Plugin{}}
		for _, name := range names {
			slow.plugins[name] = failingPlugin{fakePlugin: k.fakePlugin, plan: func() error {
				mu.Lock()
				minutes[name] = append(minutes[name], int(time.Since(start).Minutes()))
				mu.Unlock()
				time.Sleep(time.Minute)
				return failure
			}}
		}
		o.Plugins = slow
		if _, err := Plan(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	})
	return minutes
}

// On one target, each plugin plans one task at a time and three plugins run in parallel.
func TestPluginsPlanInParallel(t *testing.T) {
	again := func(names ...string) string {
		return strings.Replace(policyWithPlugins(names...), `"many"`, `"more"`, 1)
	}
	errPlan := errors.New("no")
	for name, c := range map[string]struct {
		text       string
		sequential bool
		failure    error
		want       map[string][]int
	}{
		"one plugin":   {policyWithPlugins("a"), false, errPlan, map[string][]int{"a": {0, 1}}},
		"four":         {policyWithPlugins("a", "b", "c", "d"), false, errPlan, map[string][]int{"a": {0, 1}, "b": {0, 1}, "c": {0, 1}, "d": {2, 3}}},
		"two policies": {policyWithPlugins("a", "b") + again("a"), false, errPlan, map[string][]int{"a": {0, 1, 2, 3}, "b": {0, 1}}},
		"sequential":   {policyWithPlugins("a", "b") + again("a"), true, errPlan, map[string][]int{"a": {0, 1, 4, 5}, "b": {2, 3}}},
		"one that hangs": {
			policyWithPlugins("a") + again("a"), false, &pluginhost.DeadlineError{Plugin: "a", Call: "Plan", After: time.Minute},
			map[string][]int{"a": {0, 1}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := transcriptOptions(t, c.text, newFakeStarter())
			o.InTurn = c.sequential
			if got := planStartMinutes(t, o, c.failure, "a", "b", "c", "d"); !maps.EqualFunc(got, c.want, slices.Equal) {
				t.Errorf("calls began at minutes %v, want %v", got, c.want)
			}
		})
	}
}

// slowTarget takes a minute for each response.
type slowTarget struct{}

func (slowTarget) Ask(context.Context, mq.Question) (mq.Answer, error) {
	time.Sleep(time.Minute)
	return mq.Answer{}, nil
}

// A second query is sent when the first has been in flight for ten seconds.
func TestConcurrentQueries(t *testing.T) {
	for name, c := range map[string]struct {
		sameView    bool
		text        string
		limit, want time.Duration
		err         error
	}{
		"different query from another view": {false, "DISPLAY LOG", time.Hour, time.Minute, nil},
		"same query is sent once":           {false, "display group", time.Hour, 50 * time.Second, nil},
		"context expires while waiting":     {false, "DISPLAY GROUP", time.Second, time.Second, context.DeadlineExceeded},
		"one query at a time per view":      {true, "DISPLAY LOG", time.Hour, 110 * time.Second, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			cache := NewQueryCache(slowTarget{})
			first, second := cache.View(), cache.View()
			if c.sameView {
				second = first
			}
			var wait sync.WaitGroup
			defer wait.Wait()
			wait.Go(func() { _, _ = first.Ask(t.Context(), mq.Question{Language: mq.MQSC, Text: "DISPLAY GROUP"}) })
			time.Sleep(10 * time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), c.limit)
			defer cancel()
			began := time.Now()
			if _, err := second.Ask(ctx, mq.Question{Language: mq.MQSC, Text: c.text}); !errors.Is(err, c.err) || time.Since(began) != c.want {
				t.Errorf("%s: %v after %s, want %v after %s", name, err, time.Since(began), c.err, c.want)
			}
		})
	}
}

// journalStarter starts the journal plugin under any name.
type journalStarter struct{ inProcessStarter }

func (j journalStarter) Start(ctx context.Context, _ string) (Plugin, error) {
	return j.inProcessStarter.Start(ctx, "journal")
}

func TestParallelPlanningMatchesSequential(t *testing.T) {
	s := newReadySite(t)
	s.policyText += policyWithPlugins("a", "b", "c")
	s.run(connect.Plan, "unsaved") // gives both runs the same history
	var targets [2][]record.Target
	for i := range targets {
		o := s.options(connect.Plan, "many")
		o.ID, o.Plugins, o.InTurn = fmt.Sprint("lanes-", i), journalStarter{}, i == 0
		rec, err := Run(t.Context(), o)
		if err != nil || rec.Run.Outcome != Planned || len(rec.Targets) != 6 {
			t.Fatalf("%s, %v: %q", rec.Run.Outcome, err, resultsByPlugin(rec))
		}
		targets[i] = rec.Targets
	}
	if diff := cmp.Diff(targets[0], targets[1]); diff != "" {
		t.Error(diff)
	}
}
