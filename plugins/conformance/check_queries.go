package conformance

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// queryRecorder records the queries of a plan, including refused ones.
type queryRecorder struct {
	querier mq.Asker

	mu      sync.Mutex
	queries []mq.Question
	refused []*mq.Refused
}

func (l *queryRecorder) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	l.mu.Lock()
	l.queries = append(l.queries, q)
	l.mu.Unlock()
	return l.querier.Ask(ctx, q)
}

func (l *queryRecorder) Refused(r *mq.Refused) {
	l.mu.Lock()
	l.refused = append(l.refused, r)
	l.mu.Unlock()
}

// recorded returns copies, because a query may still be running after its call has
// returned.
func (l *queryRecorder) recorded() ([]mq.Question, []*mq.Refused) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.queries), slices.Clone(l.refused)
}

func checkQueries(e *checkRun) {
	if !e.requireRequests() {
		return
	}
	count := 0
	e.withPlugin(StartOptions{}, func(instance Running) {
		for _, request := range e.requests {
			l := &queryRecorder{querier: e.querier()}
			_, _ = e.plan(instance, request, l) // other checks cover the result
			queries, refused := l.recorded()
			count += len(queries) + len(refused)
			for _, r := range refused {
				e.failf("%s: %v", label(request), r)
			}
			for _, q := range queries {
				if reason := refusalReason(e.description, q); reason != "" {
					e.failf("%s: %s: %s", label(request), q, reason)
				}
			}
		}
	})
	if count == 0 && len(e.problems) == 0 {
		e.skipf("the plugin sent no query")
		return
	}
	e.skipWithoutTranscript()
}

// queryFailures are the ways in which a query can fail.
var queryFailures = map[string]func(mq.Question) error{
	"unanswered": func(q mq.Question) error { return &mq.NotAnswered{Question: q} },
	"refused": func(q mq.Question) error {
		return &mq.Refused{Question: q, Why: "refused by a conformance check"}
	},
	"failed": func(q mq.Question) error {
		return &mq.Failed{Question: q, Body: []byte("AMQ8146E: IBM MQ queue manager not available.\n")}
	},
	"timed out": func(q mq.Question) error { return &mq.TimedOut{Question: q, After: time.Minute} },
}

func checkAllQueriesFail(e *checkRun) {
	if !e.requireRequests() {
		return
	}
	sendsQueries := false
	for _, name := range slices.Sorted(maps.Keys(queryFailures)) {
		e.withPlugin(StartOptions{}, func(instance Running) {
			for _, request := range e.requests {
				l := &queryRecorder{querier: querierFunc(func(_ context.Context, q mq.Question) (mq.Answer, error) {
					return mq.Answer{}, queryFailures[name](q)
				})}
				plan, err := e.plan(instance, request, l)
				queries, _ := l.recorded()
				sendsQueries = sendsQueries || len(queries) > 0
				scenario := label(request) + ", every query " + name
				if bad := crashReason(instance, err); bad != "" {
					e.failf("%s: %s", scenario, bad)
					return // repeating a timeout would be slow
				}
				if err == nil && len(queries) > 0 {
					e.expectSafePlan(scenario, plan)
				}
			}
		})
	}
	if !sendsQueries && len(e.problems) == 0 {
		e.skipf("the plugin sent no query")
	}
}

// expectSafePlan checks a plan for which every query failed.
func (e *checkRun) expectSafePlan(scenario string, plan plugins.Plan) {
	for _, a := range plan.Actions {
		if a.Kind != plugins.KindAlert {
			e.failf("%s: the plugin plans %s %q (%s) without any data", scenario, a.Kind, a.ID, a.Object)
		}
	}
	if len(allFindings(plan)) == 0 {
		e.failf("%s: the plan has neither an error nor a finding, so the report would look healthy", scenario)
	}
}

// maxFailedQueries limits how many queries are failed one at a time.
const maxFailedQueries = 50

func checkOneQueryFails(e *checkRun) {
	if !e.requireRequests() {
		return
	}
	count := 0
	e.withPlugin(StartOptions{}, func(instance Running) {
		for _, request := range e.requests {
			l := &queryRecorder{querier: e.querier()}
			_, _ = e.plan(instance, request, l) // other checks cover the result
			queries, _ := l.recorded()
			for _, q := range distinct(queries) {
				count++
				_, err := e.plan(instance, request, failOne(e.querier(), q))
				if bad := crashReason(instance, err); bad != "" {
					e.failf("%s, %s failed: %s", label(request), q, bad)
					return // repeating a timeout would be slow
				}
			}
		}
	})
	if count == 0 && len(e.problems) == 0 {
		e.skipf("the plugin sent no query")
		return
	}
	e.skipWithoutTranscript()
}

func distinct(queries []mq.Question) (list []mq.Question) {
	for _, q := range queries {
		if !slices.Contains(list, q) && len(list) < maxFailedQueries {
			list = append(list, q)
		}
	}
	return list
}

// failOne returns a querier that fails one query and forwards the others.
func failOne(querier mq.Asker, failing mq.Question) mq.Asker {
	return querierFunc(func(ctx context.Context, q mq.Question) (mq.Answer, error) {
		if q == failing {
			return mq.Answer{}, queryFailures["failed"](q)
		}
		return querier.Ask(ctx, q)
	})
}
