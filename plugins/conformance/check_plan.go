package conformance

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// checkPlan implements the check "plan": planning with the transcript's responses must
// succeed. See [Checks] for the requirements of all checks.
func checkPlan(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	if run.options.Transcript == nil {
		run.skipf("there is no transcript to plan on")
		return
	}
	run.forEachPlan(func(request sdk.Request, _ sdk.Plan, err error) {
		if err != nil {
			run.failf("%s: %v", requestLabel(request), err)
		}
	})
}

// The determinism check starts the plugin processCount times and, by default, runs
// totalRounds rounds in all. Each round computes concurrentPlans plans in parallel. That
// many plans are needed to catch a plugin that depends on map order: Go iterates over a
// map with two keys in a different order only about one time in eight.
const (
	totalRounds     = 20
	processCount    = 4
	concurrentPlans = 4
)

// checkDeterminism implements the check "determinism": the same responses must always
// give the same plan.
func checkDeterminism(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	firstPlans := make([]encodedPlan, len(run.requests))
	for range processCount {
		ok := run.withPlugin(StartOptions{}, func(instance Instance) {
			for range cmp.Or(run.options.Rounds, totalRounds/processCount) {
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
func canonicalJSON(plan sdk.Plan) ([]byte, error) { return json.MarshalIndent(plan, "", " ") }

// encodedPlan is a plan in canonical form, or its error.
type encodedPlan struct {
	text []byte
	err  error
}

// compareRound plans a request several times and compares each plan with first, the first
// plan for that request. If first is still empty, compareRound sets it. Error messages
// need not be deterministic and are not compared.
func (run *checkRun) compareRound(instance Instance, request sdk.Request, first *encodedPlan) {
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

func (run *checkRun) planConcurrently(instance Instance, request sdk.Request) []encodedPlan {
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

// findingCodePattern matches a valid finding code, such as "queue-filling". Alerts and
// tickets use the codes as keys.
var findingCodePattern = lazyregexp.New(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

// checkFindings implements the check "findings": the findings and objects of every plan
// must be well-formed.
func checkFindings(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	checkedCount := 0
	run.forEachPlan(func(request sdk.Request, plan sdk.Plan, _ error) {
		for _, f := range allFindings(plan) {
			checkedCount++
			if !findingCodePattern.MatchString(string(f.Code)) {
				run.failf("%s: finding code %q must be lower-case words joined by hyphens, such as queue-filling", requestLabel(request), f.Code)
			}
			if strings.TrimSpace(f.Message) == "" || strings.ContainsAny(f.Message, "\r\n") {
				run.failf("%s: finding %s has text %q; it must be one non-empty line", requestLabel(request), f.Code, f.Message)
			}
		}
		for _, o := range plan.Objects {
			checkedCount++
			if o.Kind == "" || o.Name == "" {
				run.failf("%s: an object needs a kind and a name, but has %q and %q", requestLabel(request), o.Kind, o.Name)
			}
		}
	})
	if checkedCount == 0 && len(run.problems) == 0 {
		run.skipf("no plan had a finding or an object")
		return
	}
	run.skipWithoutTranscript()
}

func allFindings(plan sdk.Plan) []finding.Finding {
	found := append(append([]finding.Finding(nil), plan.Findings...), plan.Decision.Findings...)
	for _, m := range plan.Decision.Managers {
		found = append(found, m.Inventory.Findings...)
	}
	return found
}
