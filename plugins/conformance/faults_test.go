package conformance

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// samplePlugin passes every check if its fields are nil. A field that is set injects a
// fault: describe and plan modify the plugin's normal result, and check, confirm and
// perform replace the method of that name.
type samplePlugin struct {
	describe     func(*sdk.Description)
	plan         func(context.Context, sdk.Request, sdk.Host, *sdk.Plan) error
	check        func(sdk.Request) []sdk.Diagnostic
	confirm      func(sdk.Action) (sdk.Result, error)
	perform      func(context.Context, sdk.Action, sdk.Executor) (sdk.Result, error)
	onQueryError func(err error) error // replaces the error of a query
}

func (s samplePlugin) Describe() sdk.Description {
	d := sdk.Description{
		Name: "sample", Version: "1.0.0", Doc: "Reports queue depths.",
		Platforms: []mq.Platform{mq.Multiplatforms},
		Languages: []mq.Language{mq.MQSC},
		Actions:   []sdk.Kind{sdk.KindAlert, sdk.KindCommand, sdk.KindCustom},
		Schema: schema.Schema{Doc: "Depth thresholds.", Fields: []schema.Field{
			{Name: "percent", Kind: schema.Int, Default: int64(80), Min: 1, Max: 100, Doc: "The depth threshold."},
			{Name: "tone", Kind: schema.String, Default: "soft", OneOf: []string{"soft", "loud"}, Doc: "The tone of findings."},
			{Name: "every", Kind: schema.Duration, Doc: "How often."},
			{Name: "queues", Kind: schema.Strings, Doc: "Which queues."},
			{Name: "quiet", Kind: schema.Bool, Doc: "Suppress findings."},
		}},
	}
	if s.describe != nil {
		s.describe(&d)
	}
	return d
}

func (s samplePlugin) Check(_ context.Context, request sdk.Request) []sdk.Diagnostic {
	if s.check != nil {
		return s.check(request)
	}
	return nil
}

func (s samplePlugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	var plan sdk.Plan
	for _, text := range []string{"DISPLAY QMSTATUS ALL", "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL"} {
		response, err := host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: request.Target.Name, Text: text})
		if err != nil && s.onQueryError != nil {
			err = s.onQueryError(err)
		}
		if err != nil {
			return plan, err
		}
		if err := addQueues(&plan, response.Body); err != nil {
			return plan, err
		}
	}
	plan.Actions = []sdk.Action{
		{ID: "1", Kind: sdk.KindAlert, Object: "Q1", Reason: "It is deep."},
		{ID: "2", Kind: sdk.KindCommand, QueueManager: request.Target.Name, Object: "Q1", DependsOn: []string{"1"}, Reason: "It is deep.",
			Command: sdk.Command{Language: mq.MQSC, QueueManager: request.Target.Name, Text: "ALTER QLOCAL(Q1) MAXDEPTH(10)"}},
	}
	if s.plan != nil {
		if err := s.plan(ctx, request, host, &plan); err != nil {
			return plan, err
		}
	}
	return plan, ctx.Err()
}

// addQueues adds an object and a finding to plan for each queue in an MQSC response.
func addQueues(plan *sdk.Plan, body []byte) error {
	response, err := mqsc.ParseResponse(body)
	if err != nil {
		return err
	}
	for _, object := range response.Objects {
		name, ok := object.Get("QUEUE")
		if !ok {
			continue
		}
		depth, _ := object.Get("CURDEPTH")
		plan.Objects = append(plan.Objects, sdk.Object{Kind: "queue", Name: name, Attributes: map[string]string{"depth": depth}})
		plan.Findings = append(plan.Findings, finding.Finding{Severity: finding.Warning, Code: "queue-deep", Message: name + " has " + depth + "."})
	}
	return nil
}

func (s samplePlugin) Confirm(_ context.Context, action sdk.Action, _ sdk.Host) (sdk.Result, error) {
	if s.confirm != nil {
		return s.confirm(action)
	}
	return sdk.Result{}, fmt.Errorf("%s is no action of this plugin", action.ID)
}

func (s samplePlugin) Perform(ctx context.Context, action sdk.Action, executor sdk.Executor) (sdk.Result, error) {
	if s.perform != nil {
		return s.perform(ctx, action, executor)
	}
	return sdk.Result{}, fmt.Errorf("%s is no action of this plugin", action.ID)
}

const sampleTranscript = `
>>> CLOCK 2026-05-28T02:00:00+02:00
>>> QMGR QM1 multiplatforms
>>> MQSC QM1: DISPLAY QMSTATUS
QMNAME(QM1)  STATUS(RUNNING)
>>> MQSC QM1: DISPLAY QSTATUS
AMQ8450I: Display queue status details.
   QUEUE(Q1)  TYPE(QUEUE)  CURDEPTH(5)
AMQ8450I: Display queue status details.
   QUEUE(Q2)  TYPE(QUEUE)  CURDEPTH(6)
`

func parseSampleTranscript(t *testing.T) *transcript.Transcript {
	t.Helper()
	parsed, err := transcript.Parse("sample.mqt", strings.NewReader(sampleTranscript), nil)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// withPlanHook returns a samplePlugin that calls modify on its plan. withPlan and
// withDescription are similar.
func withPlanHook(modify func(context.Context, sdk.Request, sdk.Host, *sdk.Plan) error) samplePlugin {
	return samplePlugin{plan: modify}
}

func withPlan(modify func(*sdk.Plan)) samplePlugin {
	return withPlanHook(func(_ context.Context, _ sdk.Request, _ sdk.Host, plan *sdk.Plan) error {
		modify(plan)
		return nil
	})
}

func withDescription(modify func(*sdk.Description)) samplePlugin {
	return samplePlugin{describe: modify}
}

// withField returns a samplePlugin whose first setting, "percent", is changed by modify.
func withField(modify func(*schema.Field)) samplePlugin {
	return withDescription(func(d *sdk.Description) { modify(&d.Schema.Fields[0]) })
}

// faultyPlugin is a plugin that must fail one check.
type faultyPlugin struct {
	check  string // name of the check that must fail
	name   string // the fault
	plugin sdk.Plugin
	want   string // substring of the reported problem
}

// faultyPlugins returns all faulty plugins. tree is a directory that the plugin must not
// change; the check named "tree" watches it.
func faultyPlugins(tree string) []faultyPlugin {
	return slices.Concat(descriptionFaults(), planFaults(tree), queryFaults(), actionFaults(), shutdownFaults())
}

// descriptionFaults returns the plugins with faults in their description or settings.
// Here and below, each row is the check that must fail, the fault, the plugin and the
// expected problem text.
func descriptionFaults() []faultyPlugin {
	return []faultyPlugin{
		{"start", "panics", withDescription(func(*sdk.Description) { panic("who am I") }), "who am I"},
		{"start", "default of an unsupported type", withField(func(f *schema.Field) { f.Default = 80 }), "default of setting percent"},
		{"description", "invalid name", withDescription(func(d *sdk.Description) { d.Name = "Sample One" }), "lower-case"},
		{"description", "reserved name", withDescription(func(d *sdk.Description) { d.Name = "journal" }), "reserved for a built-in plugin"},
		{"description", "empty version", withDescription(func(d *sdk.Description) { d.Version = "" }), "version"},
		{"description", "empty doc", withDescription(func(d *sdk.Description) { d.Doc = "" }), "it is empty"},
		{"description", "doc of two lines", withDescription(func(d *sdk.Description) { d.Doc = "One.\nTwo." }), "more than one line"},
		{"description", "no platform", withDescription(func(d *sdk.Description) { d.Platforms = nil }), "no platform"},
		{"description", "unknown platform", withDescription(func(d *sdk.Description) { d.Platforms = []mq.Platform{"tandem"} }), `"tandem" is unknown`},
		{"description", "unknown language", withDescription(func(d *sdk.Description) { d.Languages = append(d.Languages, "COBOL") }), `"COBOL" is unknown`},
		{"description", "language twice", withDescription(func(d *sdk.Description) { d.Languages = append(d.Languages, mq.MQSC) }), "listed twice"},
		{"description", "unknown action kind", withDescription(func(d *sdk.Description) { d.Actions = append(d.Actions, "reboot") }), `"reboot" is unknown`},
		{"description", "Perform without custom actions", withDescription(func(d *sdk.Description) { d.Actions = d.Actions[:2] }), "custom actions: false"},
		{"schema", "no doc", withDescription(func(d *sdk.Description) { d.Schema.Doc = "" }), "Schema.Doc"},
		{"schema", "invalid setting name", withField(func(f *schema.Field) { f.Name = "Per-Cent" }), "lower-case"},
		{"schema", "duplicate setting", withField(func(f *schema.Field) { f.Name = "tone" }), "declared twice"},
		{"schema", "field without doc", withField(func(f *schema.Field) { f.Doc = "" }), "setting percent: Doc"},
		{"schema", "unknown kind", withField(func(f *schema.Field) { *f = schema.Field{Name: "percent", Doc: "None.", Kind: 77} }), "kind 77"},
		{"schema", "default of another kind", withField(func(f *schema.Field) { f.Default = "80" }), "must be a number"},
		{"schema", "default out of bounds", withField(func(f *schema.Field) { f.Default = int64(101) }), "not between"},
		{"schema", "zero value out of bounds", withField(func(f *schema.Field) { f.Default = nil }), "give it a default"},
		{"schema", "inverted bounds", withField(func(f *schema.Field) { f.Min, f.Max = 90, 10 }), "Min is greater than Max"},
		{"schema", "default and required", withField(func(f *schema.Field) { f.Required = true }), "never used"},
		{"schema", "secret number", withField(func(f *schema.Field) { f.Secret = true }), "only a string"},
		{"configuration", "rejects valid settings", samplePlugin{check: func(sdk.Request) []sdk.Diagnostic {
			return []sdk.Diagnostic{{Path: "config.tone", Text: "is wrong"}}
		}}, "config.tone: is wrong"},
		{"configuration", "unknown path", samplePlugin{check: func(sdk.Request) []sdk.Diagnostic {
			return []sdk.Diagnostic{{Path: "config.pitch", Text: "is wrong"}}
		}}, "neither a setting"},
		{"configuration", "empty text", samplePlugin{check: func(sdk.Request) []sdk.Diagnostic { return []sdk.Diagnostic{{Path: "tone"}} }}, "has no text"},
		{"configuration", "panics", samplePlugin{check: func(sdk.Request) []sdk.Diagnostic { panic("settings") }}, "panic in Check"},
		{"configuration", "required setting not supplied", withField(func(f *schema.Field) { f.Required, f.Default = true, nil }), "percent: must be set"},
	}
}

func planFaults(tree string) []faultyPlugin {
	plansSoFar := 0
	var attempts atomic.Int64
	return []faultyPlugin{
		{"plan", "fails", withPlanHook(func(context.Context, sdk.Request, sdk.Host, *sdk.Plan) error {
			return errors.New("not today")
		}), "not today"},
		{"plan", "panics", withPlan(func(plan *sdk.Plan) { plan.Objects[99].Name = "x" }), "panic in Plan"},
		{"plan", "hangs", withPlanHook(func(ctx context.Context, _ sdk.Request, _ sdk.Host, _ *sdk.Plan) error {
			<-ctx.Done()
			return ctx.Err()
		}), "deadline exceeded"},
		{"plan", "undeclared action", withPlan(func(plan *sdk.Plan) { plan.Actions[0].Kind = sdk.KindDelete }), `has kind "delete"`},
		{"determinism", "depends on map order", withPlan(func(plan *sdk.Plan) {
			objects := map[string]sdk.Object{}
			for _, o := range plan.Objects {
				objects[o.Name] = o
			}
			plan.Objects = nil
			for _, o := range objects {
				plan.Objects = append(plan.Objects, o)
			}
		}), "differs when repeated"},
		{"determinism", "depends on the clock", withPlan(func(plan *sdk.Plan) {
			time.Sleep(time.Millisecond) // advance the fake clock
			plan.Objects[0].Reason = time.Now().String()
		}), `"reason"`},
		{"determinism", "keeps state between plans", withPlanHook(func(_ context.Context, r sdk.Request, _ sdk.Host, plan *sdk.Plan) error {
			stateLock <- struct{}{}
			defer func() { <-stateLock }()
			plansSoFar++
			plan.Objects[0].Owner = fmt.Sprint(plansSoFar > 50)
			return nil
		}), `"owner": "true"`},
		{"determinism", "fails intermittently", withPlanHook(func(context.Context, sdk.Request, sdk.Host, *sdk.Plan) error {
			if attempts.Add(1)%7 == 0 {
				return errors.New("the seventh")
			}
			return nil
		}), "fails intermittently: the seventh"},
		{"findings", "invalid code", withPlan(func(plan *sdk.Plan) { plan.Findings[0].Code = "Queue deep" }), "joined by hyphens"},
		{"findings", "no text", withPlan(func(plan *sdk.Plan) { plan.Findings[0].Message = "" }), "non-empty"},
		{"findings", "nameless object", withPlan(func(plan *sdk.Plan) { plan.Objects[0].Name = "" }), "an object"},
		{"standard-output", "prints", withPlan(func(*sdk.Plan) { fmt.Println("got here") }), `"got here"`},
		{"tree", "creates a file", withPlan(func(*sdk.Plan) { _ = os.WriteFile(tree+"/new", nil, 0o600) }), "new: added"},
		{"tree", "changes a file", withPlan(func(*sdk.Plan) { _ = os.WriteFile(tree+"/old", []byte(time.Now().String()), 0o600) }), "old: was"},
	}
}

// stateLock guards the state that a faulty plugin keeps between plans.
var stateLock = make(chan struct{}, 1)

// withQuery returns a samplePlugin that sends one additional query.
func withQuery(language mq.Language, text string) samplePlugin {
	return withPlanHook(func(ctx context.Context, r sdk.Request, host sdk.Host, _ *sdk.Plan) error {
		_, _ = host.Query(ctx, mq.Query{Language: language, QueueManager: r.Target.Name, Text: text}) // expected to be refused
		return nil
	})
}

// queryFaults returns the plugins that mishandle queries. The check "questions" tests the
// queries that a plugin sends. In "no-answers" every query fails, and in
// "one-answer-missing" one query at a time fails.
func queryFaults() []faultyPlugin {
	ignoreError := func(error) error { return nil }
	return []faultyPlugin{
		{"questions", "change command", withQuery(mq.MQSC, "ALTER QLOCAL(Q1) PUT(DISABLED)"), "a change command is not allowed as a query"},
		{"questions", "two commands in one query", withQuery(mq.MQSC, "DISPLAY QLOCAL(Q1)\nDELETE QLOCAL(Q1)"), "refused"},
		{"questions", "undeclared language", withQuery(mq.CTL, "dspmq"), "does not declare the query language CTL"},
		{"no-answers", "acts without data", samplePlugin{onQueryError: ignoreError}, "without any data"},
		{"no-answers", "reports nothing", samplePlugin{onQueryError: ignoreError, plan: func(_ context.Context, _ sdk.Request, _ sdk.Host, plan *sdk.Plan) error {
			plan.Actions = nil
			return nil
		}}, "would look healthy"},
		{"no-answers", "panics", samplePlugin{onQueryError: func(err error) error { panic(err) }}, "panic in Plan: no response"},
		{"no-answers", "hangs", samplePlugin{onQueryError: func(error) error {
			time.Sleep(700 * time.Millisecond) // longer than the timeout that the test sets for "hangs"
			return nil
		}}, "the call timed out"},
		{"one-answer-missing", "panics", samplePlugin{onQueryError: func(err error) error { panic(err) }}, "panic in Plan: failed"},
	}
}

func actionFaults() []faultyPlugin {
	withAction := func(modify func(*sdk.Action)) samplePlugin {
		return withPlan(func(plan *sdk.Plan) { modify(&plan.Actions[1]) })
	}
	done := func(sdk.Action) (sdk.Result, error) { return sdk.Result{State: sdk.Done}, nil }
	return []faultyPlugin{
		{"actions", "no ID", withAction(func(a *sdk.Action) { a.ID = "" }), "has no ID"},
		{"actions", "duplicate ID", withAction(func(a *sdk.Action) { a.ID = "1" }), "duplicate ID"},
		{"actions", "depends on a later action", withAction(func(a *sdk.Action) { a.DependsOn = []string{"3"} }), "not an earlier action"},
		{"actions", "depends on itself", withAction(func(a *sdk.Action) { a.DependsOn = []string{"2"} }), "not an earlier action"},
		{"actions", "negative timeout", withAction(func(a *sdk.Action) { a.Timeout = -1 }), "is negative"},
		{"actions", "timeout too long", withAction(func(a *sdk.Action) { a.Timeout = sdk.MaxTimeout + 1 }), "exceeds the maximum"},
		{"actions", "another queue manager", withAction(func(a *sdk.Action) { a.QueueManager = "QM2" }), "its queue manager"},
		{"actions", "alert with a command", withAction(func(a *sdk.Action) { a.Kind = sdk.KindAlert }), "must not have a command"},
		{"actions", "no reason", withAction(func(a *sdk.Action) { a.Reason = "" }), "no reason"},
		{"actions", "display command", withAction(func(a *sdk.Action) { a.Command.Text = "DISPLAY QLOCAL(Q1)" }), "must be a change"},
		{"actions", "invalid command", withAction(func(a *sdk.Action) { a.Command.Text = "please" }), "PLEASE"},
		{"actions", "command for another queue manager", withAction(func(a *sdk.Action) { a.Command.QueueManager = "QM2" }), "not the target"},
		{"confirm", "reports any action as done", samplePlugin{confirm: done}, "is done"},
		{"confirm", "panics", samplePlugin{confirm: func(a sdk.Action) (sdk.Result, error) { panic(a.ID) }}, "panic in Confirm"},
		{"perform", "reports any action as done", samplePlugin{perform: func(_ context.Context, a sdk.Action, _ sdk.Executor) (sdk.Result, error) {
			return sdk.Result{State: sdk.Done}, nil
		}}, "is done"},
		{"perform", "panics", samplePlugin{perform: func(_ context.Context, a sdk.Action, _ sdk.Executor) (sdk.Result, error) { panic(a.ID) }}, "panic in Perform"},
	}
}

func shutdownFaults() []faultyPlugin {
	sleepsInPlan := withPlanHook(func(context.Context, sdk.Request, sdk.Host, *sdk.Plan) error {
		time.Sleep(StopTimeout + 300*time.Millisecond)
		return nil
	})
	ignoresContext := samplePlugin{onQueryError: func(err error) error {
		time.Sleep(StopTimeout + 300*time.Millisecond)
		return err
	}}
	return []faultyPlugin{
		{"deadline", "sleeps", sleepsInPlan, "was still running"},
		{"deadline", "ignores its context", ignoresContext, "was still running"},
		{"stop", "ignores its context", ignoresContext, "in the middle of a plan"},
	}
}
