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

// begins plans with plugins that take a minute for each task and then fail so. It
// gives, by plugin, the minutes at which their calls began.
func begins(t *testing.T, o Order, failure error, names ...string) map[string][]int {
	t.Helper()
	minutes := map[string][]int{}
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		k, start := newKeepers(), time.Now()
		slow := byName{k, map[string]Plugin{}}
		for _, name := range names {
			slow.plugins[name] = fickle{keeper: k.keeper, plan: func() error {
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

// On one target a plugin has one task at a time, and three plugins work side by side.
func TestLanes(t *testing.T) {
	again := func(names ...string) string { return strings.Replace(manyPlugins(names...), `"many"`, `"more"`, 1) }
	said := errors.New("no")
	for name, c := range map[string]struct {
		text    string
		inTurn  bool
		failure error
		want    map[string][]int
	}{
		"one plugin":   {manyPlugins("a"), false, said, map[string][]int{"a": {0, 1}}},
		"four":         {manyPlugins("a", "b", "c", "d"), false, said, map[string][]int{"a": {0, 1}, "b": {0, 1}, "c": {0, 1}, "d": {2, 3}}},
		"two policies": {manyPlugins("a", "b") + again("a"), false, said, map[string][]int{"a": {0, 1, 2, 3}, "b": {0, 1}}},
		"in turn":      {manyPlugins("a", "b") + again("a"), true, said, map[string][]int{"a": {0, 1, 4, 5}, "b": {2, 3}}},
		"one that hangs": {
			manyPlugins("a") + again("a"), false, &pluginhost.DeadlineError{Plugin: "a", Call: "Plan", After: time.Minute},
			map[string][]int{"a": {0, 1}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := order(t, c.text, newKeepers())
			o.InTurn = c.inTurn
			if got := begins(t, o, c.failure, "a", "b", "c", "d"); !maps.EqualFunc(got, c.want, slices.Equal) {
				t.Errorf("calls began at minutes %v, want %v", got, c.want)
			}
		})
	}
}

// slowTarget takes a minute for each answer.
type slowTarget struct{}

func (slowTarget) Ask(context.Context, mq.Question) (mq.Answer, error) {
	time.Sleep(time.Minute)
	return mq.Answer{}, nil
}

// A question has been on its way for ten seconds when a second one is put.
func TestWhoWaitsForAQuestion(t *testing.T) {
	for name, c := range map[string]struct {
		sameView    bool
		text        string
		limit, want time.Duration
		err         error
	}{
		"another plugin asks something else":  {false, "DISPLAY LOG", time.Hour, time.Minute, nil},
		"it asks the same, which is put once": {false, "display group", time.Hour, 50 * time.Second, nil},
		"its time is over before":             {false, "DISPLAY GROUP", time.Second, time.Second, context.DeadlineExceeded},
		"one plugin asks one at a time":       {true, "DISPLAY LOG", time.Hour, 110 * time.Second, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			seen := NewQueryCache(slowTarget{})
			first, second := seen.View(), seen.View()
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

// journals starts the journal plugin under any name.
type journals struct{ inProcess }

func (j journals) Start(ctx context.Context, _ string) (Plugin, error) {
	return j.inProcess.Start(ctx, "journal")
}

// Plugins that look at one simulated queue manager side by side, in a run that is
// recorded, come to what they come to in turn.
func TestSideBySideIsAsInTurn(t *testing.T) {
	s := ready(t)
	s.text += manyPlugins("a", "b", "c")
	s.run(connect.Plan, "unsaved") // both know the same of earlier runs
	var said [2][]record.Target
	for i := range said {
		o := s.order(connect.Plan, "many")
		o.ID, o.Plugins, o.InTurn = fmt.Sprint("lanes-", i), journals{}, i == 0
		record, err := Run(t.Context(), o)
		if err != nil || record.Run.Outcome != Planned || len(record.Targets) != 6 {
			t.Fatalf("%s, %v: %q", record.Run.Outcome, err, byPlugin(record))
		}
		said[i] = record.Targets
	}
	if diff := cmp.Diff(said[0], said[1]); diff != "" {
		t.Error(diff)
	}
}
