// Package plugintest provides helpers for testing plugins.
//
// [Plan] plans once against a transcript, which is a file of recorded queries and
// responses, and returns the plan with its queries, log records and progress. [Start]
// serves a plugin for a whole test, so that Plan, Confirm and Perform can be called
// separately. Both use the real protocol in memory, so panics and cancellation behave as
// in a run.
//
// [Conform] runs the checks of package conformance, which "mqhk plugin check" also runs.
// "mqhk plugin check --help" lists them.
package plugintest

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/conformance"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Outcome records the result of one call and everything the plugin sent during it.
type Outcome struct {
	Plan   sdk.Plan
	Result sdk.Result // set by Confirm and Perform
	Err    error

	Queries  []mq.Query         // in the order received
	Refused  []*mq.RefusedError // queries that the host refused
	Progress []Progress
	Records  []slog.Record
}

// Progress is one progress report.
type Progress struct {
	Done, Total int64
	Label       string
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
// have exactly one target.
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
	return sdk.Request{
		Run: "test", Task: "test/" + p.Describe().Name, Round: 1, Target: targets[0], Config: config,
		Retention: recovery.RetentionRule{Strategy: recovery.Conservative},
	}
}

// Plan starts p and plans once for the transcript's only target. See [Request] for
// settings.
func Plan(tb testing.TB, p sdk.Plugin, responses *transcript.Transcript, settings map[string]any) Outcome {
	tb.Helper()
	return Start(tb, p).Plan(tb.Context(), Request(tb, p, responses, settings), responses.Player())
}

// Plugin is a plugin started by [Start].
type Plugin struct{ conformance.Instance }

// Start serves p in memory until the test ends. A call that is still running then fails
// the test. Panic stacks go to the test's output.
func Start(tb testing.TB, p sdk.Plugin) Plugin {
	tb.Helper()
	instance, err := conformance.InMemory(p, newTestOutput(tb)).Start(tb.Context(), conformance.StartOptions{})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := instance.Stop(); err != nil {
			tb.Error(err)
		}
	})
	return Plugin{instance}
}

// Plan calls the plugin's Plan. Queries go to querier, typically a transcript's Player.
func (p Plugin) Plan(ctx context.Context, request sdk.Request, querier mq.Querier) Outcome {
	return record(querier, func(rec *recorder, o *Outcome) { o.Plan, o.Err = p.Instance.Plan(ctx, request, rec, rec.events()) })
}

// Confirm calls the plugin's Confirm.
func (p Plugin) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier) Outcome {
	return record(querier, func(rec *recorder, o *Outcome) { o.Result, o.Err = p.Instance.Confirm(ctx, action, rec, rec.events()) })
}

// Perform calls the plugin's Perform. The function do is called to run the action's
// command; it may be nil if the action has none.
func (p Plugin) Perform(ctx context.Context, action sdk.Action, querier mq.Querier, do conformance.CommandFunc) Outcome {
	return record(querier, func(rec *recorder, o *Outcome) {
		o.Result, o.Err = p.Instance.Perform(ctx, action, rec, do, rec.events())
	})
}

// recorder forwards queries and records everything that a call sends.
type recorder struct {
	querier mq.Querier

	mu      sync.Mutex
	outcome Outcome
}

// record runs call with a new recorder. It returns what the recorder collected, together
// with the plan, result and error that call stored in its Outcome.
func record(querier mq.Querier, call func(*recorder, *Outcome)) Outcome {
	rec := &recorder{querier: querier}
	var result Outcome
	call(rec, &result)
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.outcome.Plan, rec.outcome.Result, rec.outcome.Err = result.Plan, result.Result, result.Err
	return rec.outcome
}

func (rec *recorder) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	rec.update(func(o *Outcome) { o.Queries = append(o.Queries, q) })
	if rec.querier == nil {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return rec.querier.Query(ctx, q)
}

func (rec *recorder) RecordRefusal(refused *mq.RefusedError) {
	rec.update(func(o *Outcome) { o.Refused = append(o.Refused, refused) })
}

func (rec *recorder) update(add func(*Outcome)) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	add(&rec.outcome)
}

func (rec *recorder) events() conformance.Events {
	return conformance.Events{
		Progress: func(done, total int64, label string) {
			rec.update(func(o *Outcome) { o.Progress = append(o.Progress, Progress{done, total, label}) })
		},
		Log: recordHandler{func(r slog.Record) { rec.update(func(o *Outcome) { o.Records = append(o.Records, r) }) }},
	}
}

// recordHandler is a slog.Handler that passes records of every level to emit. Records
// received from a plugin already carry all their attributes, so WithAttrs and WithGroup
// do nothing.
type recordHandler struct{ emit func(slog.Record) }

func (recordHandler) Enabled(context.Context, slog.Level) bool { return true }

func (h recordHandler) Handle(_ context.Context, r slog.Record) error {
	h.emit(r)
	return nil
}

func (h recordHandler) WithAttrs([]slog.Attr) slog.Handler { return h }
func (h recordHandler) WithGroup(string) slog.Handler      { return h }

// FormatRecord formats a log record for comparison, as in "WARN late object=A".
func FormatRecord(r slog.Record) string {
	line := fmt.Sprintf("%s %s", r.Level, r.Message)
	r.Attrs(func(a slog.Attr) bool {
		line += fmt.Sprintf(" %s=%s", a.Key, a.Value)
		return true
	})
	return line
}

// Options configures [Conform].
type Options = conformance.Options

// Conform runs the conformance checks on p in memory and reports each as a subtest. It
// captures os.Stdout, so it must not run in parallel with tests that print.
func Conform(t *testing.T, p sdk.Plugin, options Options) {
	t.Helper()
	for _, verdict := range conformance.Run(t.Context(), conformance.InMemory(p, newTestOutput(t)), options) {
		t.Run(verdict.Check, func(t *testing.T) {
			for _, problem := range verdict.Problems {
				t.Error(problem)
			}
			if verdict.State == conformance.Skipped {
				t.Skip(verdict.SkipReason)
			}
		})
	}
}

// testOutput writes to a test's output and discards writes after the test has ended,
// which would panic. A plugin call that ignores cancellation can write that late.
type testOutput struct {
	mu  sync.Mutex
	out io.Writer
}

func newTestOutput(tb testing.TB) *testOutput {
	tb.Helper()
	o := &testOutput{out: tb.Output()}
	tb.Cleanup(func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.out = io.Discard
	})
	return o
}

func (o *testOutput) Write(text []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.out.Write(text)
}
