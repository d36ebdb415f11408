// Package plugintest provides helpers for testing plugins.
//
// [Plan] plans once against a transcript, which is a file of recorded queries and
// responses, and returns the plan. [Start]
// serves a plugin for a whole test, so that Plan and Confirm can be called
// separately. Both use the real protocol in memory, so panics and cancellation behave as
// in a run.
//
// [Conform] runs the checks of package conformance, which "mqhk plugin check" also runs.
// "mqhk plugin check --help" lists them.
package plugintest

import (
	"context"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/conformance"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// Outcome is the result of one call.
type Outcome struct {
	Plan   sdk.Plan
	Result sdk.Result // set by Confirm
	Err    error
}

// Open reads a transcript file. It fails the test on error.
func Open(tb testing.TB, path string) *transcript.Transcript {
	tb.Helper()
	parsed, err := transcript.Open(path)
	if err != nil {
		tb.Fatal(err)
	}
	return parsed
}

// Request returns a request for the transcript's only target, with the conservative
// strategy. settings is the config block, with the Go types of [schema.Kind]; nil selects
// the defaults. It fails the test if the settings are invalid or the transcript does not
// have exactly one target. A plugin that deletes files gets [conformance.Directories].
func Request(tb testing.TB, p sdk.Plugin, responses *transcript.Transcript, settings map[string]any) sdk.Request {
	tb.Helper()
	config, err := schema.New(p.Describe().Schema, settings)
	if err != nil {
		tb.Fatal(err)
	}
	targets := responses.Targets()
	if len(targets) != 1 {
		tb.Fatalf("the transcript has %d targets; build the request for one of them yourself", len(targets))
	}
	request := sdk.Request{
		Run: "test", Task: "test/" + p.Describe().Name, Round: 1, Target: targets[0], Config: config,
		Retention: recovery.RetentionRule{Strategy: recovery.Conservative},
	}
	if slices.Contains(p.Describe().Actions, sdk.KindDeleteFile) {
		request.Directories = conformance.Directories(tb.Context(), responses, targets[0])
	}
	return request
}

// Plan starts p and plans once for the transcript's only target. See [Request] for
// settings.
func Plan(tb testing.TB, p sdk.Plugin, responses *transcript.Transcript, settings map[string]any) Outcome {
	tb.Helper()
	return Start(tb, p).Plan(tb.Context(), Request(tb, p, responses, settings), responses.Player())
}

// Plugin is a plugin started by [Start].
type Plugin struct{ *wire.Client }

// Start serves p in memory until the test ends. Its log goes to the test's output.
func Start(tb testing.TB, p sdk.Plugin) Plugin {
	tb.Helper()
	client, stop, err := serve.InMemory(tb.Context(), p, tb.Output())
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(stop)
	return Plugin{client}
}

// Plan calls the plugin's Plan. Queries go to querier, typically a transcript's Player.
func (p Plugin) Plan(ctx context.Context, request sdk.Request, querier mq.Querier) Outcome {
	plan, err := p.Client.Plan(ctx, request, querier, nil)
	return Outcome{Plan: plan, Err: err}
}

// Confirm calls the plugin's Confirm.
func (p Plugin) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier) Outcome {
	result, err := p.Client.Confirm(ctx, action, querier, nil)
	return Outcome{Result: result, Err: err}
}

// Options configures [Conform].
type Options = conformance.Options

// Conform runs the conformance checks on p in memory and reports each as a subtest.
func Conform(t *testing.T, p sdk.Plugin, options Options) {
	t.Helper()
	for _, result := range conformance.Run(t.Context(), Start(t, p).Client, options) {
		t.Run(result.Name, func(t *testing.T) {
			switch result.State {
			case conformance.Failed:
				t.Error(result.Reason)
			case conformance.Skipped:
				t.Skip(result.Reason)
			}
		})
	}
}
