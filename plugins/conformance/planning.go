package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/plugins/sdk/wire"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// This file holds the helpers with which the checks build requests and call the plugin's
// Plan. Responses to the plugin's queries come from the transcript in [Options], a
// recording of a real or simulated system.

// buildRequests returns the requests that the checks plan with: one for each target and,
// if the plugin deletes or archives segments, for each strategy. If there are no
// requests, it returns the reason.
func (run *checkRun) buildRequests() (requests []sdk.Request, noRequestsReason string) {
	config, err := schema.New(run.description.Schema, run.options.Settings)
	if err != nil {
		return nil, fmt.Sprintf("the settings are invalid: %s. Supply the contents of a config "+
			"block with --settings FILE, or Options.Settings in a test",
			strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	rules := []recovery.RetentionRule{{Strategy: recovery.Conservative}}
	if slices.Contains(run.description.Actions, sdk.KindDelete) || slices.Contains(run.description.Actions, sdk.KindArchive) {
		rules = append(rules,
			recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved},
			recovery.RetentionRule{Strategy: recovery.Aggressive, Unsaved: recovery.SaveUnsaved})
	}
	targets := run.targets()
	for _, target := range targets {
		for _, rule := range rules {
			requests = append(requests, sdk.Request{
				Run: "check", Task: "check/" + run.description.Name, Round: 1, Target: target,
				Config: config, Retention: rule, Store: run.options.Store,
			})
		}
	}
	if len(requests) == 0 {
		return nil, "the transcript has no target on a platform that the plugin supports"
	}
	return requests, ""
}

// targets returns the transcript's targets that the plugin supports. Without a
// transcript, it returns one queue manager on the plugin's first platform.
func (run *checkRun) targets() (supported []mq.Target) {
	platforms := run.description.Platforms
	if run.options.Transcript == nil {
		if len(platforms) == 0 {
			return nil
		}
		return []mq.Target{{Name: "QM1", Platform: platforms[0]}}
	}
	for _, target := range run.options.Transcript.Targets() {
		if slices.Contains(platforms, target.Platform) {
			supported = append(supported, target)
		}
	}
	return supported
}

// requireRequests reports whether there are requests to plan with. If there are none, it
// marks the check as skipped.
func (run *checkRun) requireRequests() bool {
	if run.noRequestsReason != "" {
		run.skipf("%s", run.noRequestsReason)
	}
	return run.noRequestsReason == ""
}

// skipWithoutTranscript skips the check if the plugin sends queries and there is no
// transcript, because its behaviour with real responses was not exercised. Problems
// already found still fail the check.
func (run *checkRun) skipWithoutTranscript() {
	if run.options.Transcript != nil {
		return
	}
	if !run.queriesCounted {
		run.queriesCounted, run.sendsQueries = true, run.queryCount(run.requests[0]) > 0
	}
	if run.sendsQueries {
		run.skipf("there is no transcript, so no query got a response")
	}
}

// querier returns a querier that replays the transcript from its start. Without a
// transcript, it returns noResponses.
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

// noResponses is a querier that fails every query with a NoResponseError.
var noResponses = querierFunc(func(_ context.Context, q mq.Query) (mq.Response, error) {
	return mq.Response{}, &mq.NoResponseError{Query: q}
})

// plan calls the plugin's Plan, limited by Options.Timeout.
func (run *checkRun) plan(instance Instance, request sdk.Request, querier mq.Querier) (sdk.Plan, error) {
	ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
	defer cancel()
	return instance.Plan(ctx, request, querier, Events{})
}

// crashReason returns a description if the error of a call means that the plugin
// panicked, timed out or exited. It returns "" for success or an ordinary error.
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
func requestLabel(r sdk.Request) string {
	return fmt.Sprintf("%s, %s", r.Target, r.Retention.Strategy)
}

// forEachPlan plans each request and calls visit with the outcome.
func (run *checkRun) forEachPlan(visit func(sdk.Request, sdk.Plan, error)) {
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

// queryCount returns the number of queries that the plugin sends to plan request.
func (run *checkRun) queryCount(request sdk.Request) int {
	recorder := &queryRecorder{querier: run.querier()}
	run.withPlugin(StartOptions{}, func(instance Instance) { _, _ = run.plan(instance, request, recorder) })
	queries, _ := recorder.recorded()
	return len(queries)
}
