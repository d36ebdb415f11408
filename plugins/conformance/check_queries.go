package conformance

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// queryRecorder is a querier that forwards queries and records them. It also records the
// queries that the host refuses.
type queryRecorder struct {
	querier mq.Querier

	mu      sync.Mutex
	queries []mq.Query
	refused []*mq.RefusedError
}

func (r *queryRecorder) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	r.mu.Lock()
	r.queries = append(r.queries, q)
	r.mu.Unlock()
	return r.querier.Query(ctx, q)
}

func (r *queryRecorder) RecordRefusal(refused *mq.RefusedError) {
	r.mu.Lock()
	r.refused = append(r.refused, refused)
	r.mu.Unlock()
}

// recorded returns copies of the recorded lists, because a query may still be running
// after the plugin's call has returned.
func (r *queryRecorder) recorded() ([]mq.Query, []*mq.RefusedError) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.queries), slices.Clone(r.refused)
}

// checkQueries implements the check "questions": every query must be read-only and use a
// declared language. See [Checks] for the requirements of all checks.
func checkQueries(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	count := 0
	run.withPlugin(StartOptions{}, func(instance Instance) {
		for _, request := range run.requests {
			recorder := &queryRecorder{querier: run.querier()}
			_, _ = run.plan(instance, request, recorder) // other checks cover the result
			queries, refused := recorder.recorded()
			count += len(queries) + len(refused)
			for _, r := range refused {
				run.failf("%s: %v", requestLabel(request), r)
			}
			for _, q := range queries {
				if reason := refusalReason(run.description, q); reason != "" {
					run.failf("%s: %s: %s", requestLabel(request), q, reason)
				}
			}
		}
	})
	if count == 0 && len(run.problems) == 0 {
		run.skipf("the plugin sent no query")
		return
	}
	run.skipWithoutTranscript()
}

// queryFailures are the ways in which a query can fail.
var queryFailures = map[string]func(mq.Query) error{
	"unanswered": func(q mq.Query) error { return &mq.NoResponseError{Query: q} },
	"refused": func(q mq.Query) error {
		return &mq.RefusedError{Query: q, Reason: "refused by a conformance check"}
	},
	"failed": func(q mq.Query) error {
		return &mq.QueryError{Query: q, Body: []byte("AMQ8146E: IBM MQ queue manager not available.\n")}
	},
	"timed out": func(q mq.Query) error { return &mq.TimeoutError{Query: q, After: time.Minute} },
}

// checkAllQueriesFail implements the check "no-answers": if every query fails, in any of
// the ways in queryFailures, the plugin must neither crash nor plan changes.
func checkAllQueriesFail(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	sendsQueries := false
	for _, name := range slices.Sorted(maps.Keys(queryFailures)) {
		run.withPlugin(StartOptions{}, func(instance Instance) {
			for _, request := range run.requests {
				recorder := &queryRecorder{querier: querierFunc(func(_ context.Context, q mq.Query) (mq.Response, error) {
					return mq.Response{}, queryFailures[name](q)
				})}
				plan, err := run.plan(instance, request, recorder)
				queries, _ := recorder.recorded()
				sendsQueries = sendsQueries || len(queries) > 0
				scenario := requestLabel(request) + ", every query " + name
				if reason := crashReason(instance, err); reason != "" {
					run.failf("%s: %s", scenario, reason)
					return // repeating a timeout would be slow
				}
				if err == nil && len(queries) > 0 {
					run.expectSafePlan(scenario, plan)
				}
			}
		})
	}
	if !sendsQueries && len(run.problems) == 0 {
		run.skipf("the plugin sent no query")
	}
}

// expectSafePlan checks a plan that was made although every query failed. The plan may
// contain only alerts and must have a finding.
func (run *checkRun) expectSafePlan(scenario string, plan sdk.Plan) {
	for _, a := range plan.Actions {
		if a.Kind != sdk.KindAlert {
			run.failf("%s: the plugin plans %s %q (%s) without any data", scenario, a.Kind, a.ID, a.Object)
		}
	}
	if len(allFindings(plan)) == 0 {
		run.failf("%s: the plan has neither an error nor a finding, so the report would look healthy", scenario)
	}
}

// maxFailedQueries limits how many different queries checkOneQueryFails makes fail.
const maxFailedQueries = 50

// checkOneQueryFails implements the check "one-answer-missing": it plans once for each
// query, with only that query failing, and the plugin must not crash or hang.
func checkOneQueryFails(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	count := 0
	run.withPlugin(StartOptions{}, func(instance Instance) {
		for _, request := range run.requests {
			recorder := &queryRecorder{querier: run.querier()}
			_, _ = run.plan(instance, request, recorder) // other checks cover the result
			queries, _ := recorder.recorded()
			for _, q := range firstDistinct(queries) {
				count++
				_, err := run.plan(instance, request, failOne(run.querier(), q))
				if reason := crashReason(instance, err); reason != "" {
					run.failf("%s, %s failed: %s", requestLabel(request), q, reason)
					return // repeating a timeout would be slow
				}
			}
		}
	})
	if count == 0 && len(run.problems) == 0 {
		run.skipf("the plugin sent no query")
		return
	}
	run.skipWithoutTranscript()
}

// firstDistinct returns the first maxFailedQueries distinct queries.
func firstDistinct(queries []mq.Query) (list []mq.Query) {
	for _, q := range queries {
		if !slices.Contains(list, q) && len(list) < maxFailedQueries {
			list = append(list, q)
		}
	}
	return list
}

// failOne returns a querier that fails one query and forwards the others.
func failOne(querier mq.Querier, failing mq.Query) mq.Querier {
	return querierFunc(func(ctx context.Context, q mq.Query) (mq.Response, error) {
		if q == failing {
			return mq.Response{}, queryFailures["failed"](q)
		}
		return querier.Query(ctx, q)
	})
}
