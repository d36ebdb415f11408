package tolerancetest

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/archive"
	"github.com/mqhk/mqhk/plugins/cfbackup"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/plugins/smdsexpand"
)

const root = "../../../"

var builtins = []sdk.Plugin{journal.Plugin{}, archive.Plugin{}, cfbackup.Plugin{}, smdsexpand.Plugin{}}

// rewrite changes the body of the response to a query.
type rewrite func(q mq.Query, body string) string

// outcome is a plan without its prose.
type outcome struct {
	removals, commands, verdicts, findings []string

	sources   []mq.Query // the queries that the target answered
	rewritten bool       // a response was changed
}

func (o outcome) lines() []string {
	return slices.Concat(o.removals, o.commands, o.verdicts, o.findings)
}

type rewriter struct {
	source  mq.Querier
	rewrite rewrite
	outcome
}

func (r *rewriter) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	response, err := r.source.Query(ctx, q)
	if err != nil || q.Language.ServedByAgent() {
		return response, err
	}
	if !slices.Contains(r.sources, q) {
		r.sources = append(r.sources, q)
	}
	if r.rewrite != nil {
		body := r.rewrite(q, string(response.Body))
		r.rewritten = r.rewritten || body != string(response.Body)
		response.Body = []byte(body)
	}
	return response, nil
}

// plan plans on a transcript whose responses pass through change, unless that is nil.
func plan(t *testing.T, p sdk.Plugin, responses *transcript.Transcript, settings map[string]any, change rewrite) outcome {
	t.Helper()
	config, err := schema.New(p.Describe().Schema, settings)
	if err != nil {
		t.Fatal(err)
	}
	request := sdk.Request{
		Round: 1, Target: responses.Targets()[0], Config: config, Store: "vault",
		Retention: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved},
	}
	r := &rewriter{source: responses.Player(), rewrite: change}
	result, err := p.Plan(t.Context(), request, plantest.NewHost(r))
	if err != nil {
		t.Fatal(err)
	}
	for a := range sdk.Singles(result.Actions) {
		if a.Kind == sdk.KindCommand {
			r.commands = append(r.commands, a.Command.Text)
		} else {
			r.removals = append(r.removals, fmt.Sprint(a.Kind, " ", a.Segment))
		}
	}
	for _, m := range result.Decision.Managers {
		for i, v := range m.Verdicts {
			r.verdicts = append(r.verdicts, fmt.Sprint(m.Inventory.Segments[i].ID, " ", v.Kind))
		}
	}
	for _, f := range plantest.Findings(result) {
		r.findings = append(r.findings, fmt.Sprint(f.Severity, " ", f.Code))
	}
	return r.outcome
}

// without returns the elements of a that are not in b.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}
