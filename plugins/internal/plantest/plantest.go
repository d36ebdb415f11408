// Package plantest provides helpers for testing the plans of the built-in plugins.
package plantest

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Host is a [sdk.Host] that forwards queries and discards progress and logs.
type Host struct{ mq.Querier }

// NewHost returns a Host that forwards queries to querier.
func NewHost(querier mq.Querier) Host { return Host{querier} }

// Progress implements [sdk.Host].
func (Host) Progress(string) {}

// Log implements [sdk.Host].
func (Host) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }

// SilentHost returns a Host on which every query fails with [mq.NoResponseError].
func SilentHost() Host { return Host{silentQuerier{}} }

type silentQuerier struct{}

func (silentQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if err := ctx.Err(); err != nil {
		return mq.Response{}, err
	}
	return mq.Response{}, &mq.NoResponseError{Query: q}
}

// Bundled holds the retention rules and stores of the three bundled policies for
// Multiplatforms. Index 0 is conservative, 1 is fast-startup and 2 is aggressive.
var Bundled = [3]sdk.Request{
	{Retention: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved, MaxDeletes: 500, MaxPercent: 90}},
	{Retention: recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved, MaxDeletes: 500}, Store: "vault"},
	{Retention: recovery.RetentionRule{Strategy: recovery.Aggressive, Unsaved: recovery.SaveUnsaved, MaxDeletes: 500}, Store: "vault"},
}

// Parse parses a transcript that includes no other files.
func Parse(tb testing.TB, text string) *transcript.Transcript {
	tb.Helper()
	tr, err := transcript.Parse("text.mqt", strings.NewReader(text), nil)
	if err != nil {
		tb.Fatal(err)
	}
	return tr
}

// Expand returns the plan with an action for each delete.
func Expand(plan sdk.Plan) sdk.Plan {
	plan.Actions = sdk.Expand(plan.Actions)
	return plan
}

// Findings returns all findings of a plan, those of its decision first.
func Findings(plan sdk.Plan) []finding.Finding {
	return slices.Concat(plan.Decision.Findings, plan.Findings)
}

// Codes returns the codes of a plan's findings, separated by spaces.
func Codes(plan sdk.Plan) string {
	var codes []string
	for _, f := range Findings(plan) {
		codes = append(codes, string(f.Code))
	}
	return strings.Join(codes, " ")
}

// Text returns the text of the first finding with the given code, or "" if there is none.
func Text(plan sdk.Plan, code finding.Code) string {
	for _, f := range Findings(plan) {
		if f.Code == code {
			return f.Message
		}
	}
	return ""
}

// Severity returns the highest severity of the findings with the given code, or "" if
// there are none.
func Severity(plan sdk.Plan, code finding.Code) string {
	severity, ok := finding.MaxSeverity(slices.DeleteFunc(Findings(plan), func(f finding.Finding) bool { return f.Code != code }))
	if !ok {
		return ""
	}
	return severity.String()
}

// ShortName returns the last three digits of a receiver's or extent's name.
func ShortName(name string) string {
	name = strings.TrimSuffix(name, ".LOG")
	return name[len(name)-3:]
}

// Verdicts summarises the first queue manager's verdicts as ranges of short names:
// "995-997 delete, 998-003 keep".
func Verdicts(plan sdk.Plan) string { return formatVerdicts(plan, ShortName) }

// VerdictsByName is like [Verdicts] but uses full names.
func VerdictsByName(plan sdk.Plan) string {
	return formatVerdicts(plan, func(name string) string { return name })
}

// formatVerdicts joins consecutive segments with the same verdict into ranges.
func formatVerdicts(plan sdk.Plan, format func(name string) string) string {
	var ranges []string
	manager := plan.Decision.Managers[0]
	for i := 0; i < len(manager.Verdicts); {
		j := i
		for j+1 < len(manager.Verdicts) && manager.Verdicts[j+1].Kind == manager.Verdicts[i].Kind {
			j++
		}
		name := format(manager.Inventory.Segments[i].ID.Name)
		if j > i {
			name += "-" + format(manager.Inventory.Segments[j].ID.Name)
		}
		ranges = append(ranges, name+" "+manager.Verdicts[i].Kind.String())
		i = j + 1
	}
	return strings.Join(ranges, ", ")
}

// Actions lists a plan's actions in order, each with its ID, the short name of its
// segment and the actions that it waits for: "archive-1 104; delete-2 104 after
// archive-1".
func Actions(plan sdk.Plan) string {
	var list []string
	for _, a := range plan.Actions {
		text := a.ID
		if a.Segment.Name != "" {
			text += " " + ShortName(a.Segment.Name)
		}
		if len(a.DependsOn) > 0 {
			text += " after " + strings.Join(a.DependsOn, " ")
		}
		list = append(list, text)
	}
	return strings.Join(list, "; ")
}

// ArchiveLogs lists the z/OS archive logs of member QMA1 that have an action. Each is
// written as its log copy (1 or 2) and its sequence number: "2:1 2:2" means the first two
// archive logs of copy 2. The BSDS copies are left out.
func ArchiveLogs(plan sdk.Plan) string {
	var list []string
	for _, a := range plan.Actions {
		if a.QueueManager == "QMA1" && bsds.LogName(a.Segment.Name) == a.Segment.Name {
			// The name has the form PREFIX.ARC2.A0000001: the copy follows ".ARC", and
			// the last seven digits are the sequence number.
			_, name, _ := strings.Cut(a.Segment.Name, ".ARC")
			list = append(list, name[:1]+":"+strings.TrimLeft(name[len(name)-7:], "0"))
		}
	}
	return strings.Join(list, " ")
}
