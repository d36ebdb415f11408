package conformance

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/serve/wire"
)

// querier returns a new player of the transcript, or noResponses.
func (run *checkRun) querier() mq.Querier {
	if run.options.Transcript == nil {
		return noResponses
	}
	return run.options.Transcript.Player()
}

// querierFunc adapts a function to mq.Querier.
type querierFunc func(context.Context, mq.Query) (mq.Response, error)

func (f querierFunc) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	return f(ctx, q)
}

var noResponses = querierFunc(func(_ context.Context, q mq.Query) (mq.Response, error) {
	return mq.Response{}, &mq.NoResponseError{Query: q}
})

// plan calls Plan with the call timeout.
func (run *checkRun) plan(instance Instance, request plugins.Request, querier mq.Querier) (plugins.Plan, error) {
	ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
	defer cancel()
	return instance.Plan(ctx, request, querier, Events{})
}

// crashReason describes a panic, timeout or exit. It returns "" for success or an
// ordinary error.
func crashReason(instance Instance, err error) string {
	wireErr := new(wire.Error)
	switch {
	case err == nil:
		return ""
	case errors.As(err, &wireErr) && wireErr.Panic:
		return wireErr.Text
	case errors.Is(err, context.DeadlineExceeded):
		return "the call timed out"
	case instance.HasExited():
		return fmt.Sprintf("the process exited: %v", err)
	default:
		return ""
	}
}

// requestLabel identifies a request in messages.
func requestLabel(r plugins.Request) string {
	return fmt.Sprintf("%s, %s", r.Target, r.Retention.Strategy)
}

// forEachPlan plans each request and calls visit with the outcome.
func (run *checkRun) forEachPlan(visit func(plugins.Request, plugins.Plan, error)) {
	run.withPlugin(StartOptions{}, func(instance Instance) {
		for _, request := range run.requests {
			plan, err := run.plan(instance, request, run.querier())
			visit(request, plan, err)
			if crashReason(instance, err) != "" {
				return // repeating a timeout would be slow
			}
		}
	})
}

func checkPlan(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	if run.options.Transcript == nil {
		run.skipf("there is no transcript to plan on")
		return
	}
	run.forEachPlan(func(request plugins.Request, _ plugins.Plan, err error) {
		if err != nil {
			run.failf("%s: %v", requestLabel(request), err)
		}
	})
}

// The determinism check makes totalRounds rounds of concurrentPlans plans, spread over
// several processes. That many are needed because a map with two keys changes its order
// only one time in eight.
const (
	totalRounds     = 20
	processes       = 4
	concurrentPlans = 4
)

func checkDeterminism(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	firstPlans := make([]encodedPlan, len(run.requests))
	for range processes {
		ok := run.withPlugin(StartOptions{}, func(instance Instance) {
			for range cmp.Or(run.options.Rounds, totalRounds/processes) {
				for i, request := range run.requests {
					if run.compareRound(instance, request, &firstPlans[i]); len(run.problems) > 0 {
						return
					}
				}
			}
		})
		if !ok || len(run.problems) > 0 {
			return
		}
	}
	if i := slices.IndexFunc(firstPlans, func(plan encodedPlan) bool { return plan.err == nil }); i < 0 {
		run.skipf("no plan succeeded: %v", firstPlans[0].err)
		return
	}
	run.skipWithoutTranscript()
}

// canonicalJSON encodes a plan as JSON, which sorts map keys.
func canonicalJSON(plan plugins.Plan) ([]byte, error) { return json.MarshalIndent(plan, "", " ") }

// encodedPlan is a plan in canonical form, or its error.
type encodedPlan struct {
	text []byte
	err  error
}

// compareRound plans a request several times and compares each plan with the first. Error
// messages need not be deterministic and are not compared.
func (run *checkRun) compareRound(instance Instance, request plugins.Request, first *encodedPlan) {
	for _, plan := range run.planConcurrently(instance, request) {
		if first.text == nil && first.err == nil {
			*first = plan
		}
		switch {
		case (first.err == nil) != (plan.err == nil):
			run.failf("%s: planning fails intermittently: %v", requestLabel(request), cmp.Or(first.err, plan.err))
			return
		case !bytes.Equal(first.text, plan.text):
			run.failf("%s: the plan differs when repeated: %s", requestLabel(request), firstDifference(first.text, plan.text))
			return
		}
	}
}

func (run *checkRun) planConcurrently(instance Instance, request plugins.Request) []encodedPlan {
	plans := make([]encodedPlan, concurrentPlans)
	var group sync.WaitGroup
	for i := range plans {
		group.Go(func() {
			plan, err := run.plan(instance, request, run.querier())
			if err == nil {
				plans[i].text, err = canonicalJSON(plan)
			}
			plans[i].err = err
		})
	}
	group.Wait()
	return plans
}

// firstDifference describes the first line that differs.
func firstDifference(first, second []byte) string {
	firstLines, secondLines := strings.Split(string(first), "\n"), strings.Split(string(second), "\n")
	for i, line := range firstLines {
		if i < len(secondLines) && secondLines[i] != line {
			return fmt.Sprintf("%s was %s", strings.TrimSpace(secondLines[i]), strings.TrimSpace(line))
		}
	}
	return "the length differs"
}

// findingCodePattern matches finding codes, which alerts and tickets use as keys.
var findingCodePattern = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

func checkFindings(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	count := 0
	run.forEachPlan(func(request plugins.Request, plan plugins.Plan, _ error) {
		for _, f := range allFindings(plan) {
			count++
			if !findingCodePattern.MatchString(string(f.Code)) {
				run.failf("%s: finding code %q must be lower-case words joined by hyphens, such as queue-filling", requestLabel(request), f.Code)
			}
			if f.Severity > finding.Critical {
				run.failf("%s: finding %s has invalid severity %d", requestLabel(request), f.Code, f.Severity)
			}
			if strings.TrimSpace(f.Text) == "" || strings.ContainsAny(f.Text, "\r\n") {
				run.failf("%s: finding %s has text %q; it must be one non-empty line", requestLabel(request), f.Code, f.Text)
			}
		}
		for _, o := range plan.Objects {
			count++
			if o.Kind == "" || o.Name == "" {
				run.failf("%s: an object needs a kind and a name, but has %q and %q", requestLabel(request), o.Kind, o.Name)
			}
		}
	})
	if count == 0 && len(run.problems) == 0 {
		run.skipf("no plan had a finding or an object")
		return
	}
	run.skipWithoutTranscript()
}

func allFindings(plan plugins.Plan) []finding.Finding {
	found := append(append([]finding.Finding(nil), plan.Findings...), plan.Decision.Findings...)
	for _, m := range plan.Decision.Managers {
		found = append(found, m.Inventory.Findings...)
	}
	return found
}
