package cli

import (
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// If several exit codes apply to a run, the first of ExitPlugin, ExitFailed and
// ExitCritical is used.
func TestRunExitError(t *testing.T) {
	targetWithOutcomes := func(outcomes ...string) record.Target {
		var target record.Target
		for _, o := range outcomes {
			target.Actions = append(target.Actions, record.Action{Outcome: sdk.State(o)})
		}
		return target
	}
	criticalTarget := record.Target{Findings: []finding.Finding{{Severity: finding.Critical}}}
	tests := map[string]struct {
		record record.Record
		want   int
	}{
		"nothing to do":                                     {record.Record{Targets: []record.Target{{}}}, 0},
		"all actions are done":                              {record.Record{Targets: []record.Target{targetWithOutcomes("done", "done")}}, 0},
		"one action is done and one failed":                 {record.Record{Targets: []record.Target{targetWithOutcomes("done", "failed", "skipped")}}, cliutil.ExitCritical},
		"one action is done and one has an unknown outcome": {record.Record{Targets: []record.Target{targetWithOutcomes("done", "unknown")}}, cliutil.ExitCritical},
		"an action failed and none is done":                 {record.Record{Targets: []record.Target{targetWithOutcomes("failed", "skipped")}}, cliutil.ExitFailed},
		"the deletion guard blocked the action":             {record.Record{Targets: []record.Target{targetWithOutcomes("skipped")}}, cliutil.ExitCritical},
		"there is a critical finding":                       {record.Record{Targets: []record.Target{targetWithOutcomes("done"), criticalTarget}}, cliutil.ExitCritical},
		"a dry run planned an action":                       {record.Record{DryRun: true, Targets: []record.Target{targetWithOutcomes("planned")}}, 0},
		"a dry run has a critical finding":                  {record.Record{DryRun: true, Targets: []record.Target{criticalTarget}}, cliutil.ExitCritical},
		"a plugin failed":                                   {record.Record{Targets: []record.Target{criticalTarget, {Error: "it died", Failure: record.FailedPlugin}}}, cliutil.ExitPlugin},
		"the connection failed":                             {record.Record{Targets: []record.Target{{Error: "refused", Failure: "connection"}}}, cliutil.ExitFailed},
		"all tasks are locked by another agent":             {record.Record{Run: record.Run{Skipped: []record.Skipped{{Reason: "held"}}}}, cliutil.ExitFailed},
		"some tasks are locked by another agent": {record.Record{
			Run:     record.Run{Skipped: []record.Skipped{{}}},
			Targets: []record.Target{targetWithOutcomes("done")},
		}, cliutil.ExitCritical},
		"another agent has already run the task": {record.Record{Run: record.Run{Skipped: []record.Skipped{{AlreadyRun: true}}}}, 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if got := runExitCode(test.record, "critical"); got != test.want {
				t.Errorf("exit %d, want %d", got, test.want)
			}
		})
	}
	if got := runExitCode(record.Record{Targets: []record.Target{criticalTarget}}, "never"); got != 0 {
		t.Errorf("--fail-on never: exit %d, want 0", got)
	}
}
