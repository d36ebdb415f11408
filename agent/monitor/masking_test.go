package monitor_test

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Whatever else a task reports, an action that went wrong is reported too.
func TestNoProblemHidesFailedAction(t *testing.T) {
	for name, task := range map[string]record.Target{
		"an error":           {Error: "connection lost"},
		"a blocking finding": {Findings: []finding.Finding{about(finding.OthersMayDelete, "").Blocking()}},
		"a missing store":    {Totals: record.Totals{Delete: 1, Waiting: 1}},
		"a missing response": {Unanswered: []string{"DISPLAY GROUP"}},
		"a skipped action":   {Actions: []record.Action{{Kind: sdk.KindDelete, Outcome: sdk.Skipped}}},
	} {
		others := task.Actions
		for _, kind := range []sdk.Kind{sdk.KindCommand, sdk.KindArchive, sdk.KindDelete, sdk.KindSaveDocument} {
			for _, outcome := range []sdk.State{sdk.Failed, sdk.Unknown} {
				task.Actions = slices.Concat(others, []record.Action{{Kind: kind, Outcome: outcome, Object: "A"}})
				got := monitor.OfTasks(false, task).Findings
				if !slices.ContainsFunc(got, func(f finding.Finding) bool { return f.Object == "A" && monitor.IsFailure(f) }) {
					t.Errorf("%s hides a %s action with the outcome %s: %v", name, kind, outcome, got)
				}
			}
		}
	}
}
