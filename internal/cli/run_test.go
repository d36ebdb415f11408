package cli

import (
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

// If several exit codes apply to a run, the first of ExitPlugin, ExitFailed and
// ExitCritical is used.
func TestRunExitError(t *testing.T) {
	actions := func(outcomes ...string) record.Target {
		var target record.Target
		for _, o := range outcomes {
			target.Actions = append(target.Actions, record.Action{Outcome: o})
		}
		return target
	}
	critical := record.Target{Findings: []finding.Finding{{Severity: finding.Critical}}}
	tests := map[string]struct {
		record record.Record
		want   int
	}{
		"nothing to do":        {record.Record{Targets: []record.Target{{}}}, 0},
		"all done":             {record.Record{Targets: []record.Target{actions("done", "done")}}, 0},
		"partly failed":        {record.Record{Targets: []record.Target{actions("done", "failed", "skipped")}}, cliutil.ExitCritical},
		"partly unknown":       {record.Record{Targets: []record.Target{actions("done", "unknown")}}, cliutil.ExitCritical},
		"failed":               {record.Record{Targets: []record.Target{actions("failed", "skipped")}}, cliutil.ExitFailed},
		"blocked by the guard": {record.Record{Targets: []record.Target{actions("skipped")}}, cliutil.ExitCritical},
		"critical":             {record.Record{Targets: []record.Target{actions("done"), critical}}, cliutil.ExitCritical},
		"dry run":              {record.Record{DryRun: true, Targets: []record.Target{actions("planned")}}, 0},
		"critical dry run":     {record.Record{DryRun: true, Targets: []record.Target{critical}}, cliutil.ExitCritical},
		"plugin failed":        {record.Record{Targets: []record.Target{critical, {Error: "it died", Failure: run.FailedPlugin}}}, cliutil.ExitPlugin},
		"no connection":        {record.Record{Targets: []record.Target{{Error: "refused", Failure: "connection"}}}, cliutil.ExitFailed},
		"all tasks locked":     {record.Record{Run: record.Run{Skipped: []record.Skipped{{Reason: "held"}}}}, cliutil.ExitFailed},
		"some tasks locked":    {record.Record{Run: record.Run{Skipped: []record.Skipped{{}}}, Targets: []record.Target{actions("done")}}, cliutil.ExitCritical},
		"run by another agent": {record.Record{Run: record.Run{Skipped: []record.Skipped{{AlreadyRun: true}}}}, 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if got := cliutil.ExitCode(runExitError(test.record, "critical")); got != test.want {
				t.Errorf("exit %d, want %d", got, test.want)
			}
		})
	}
	if got := cliutil.ExitCode(runExitError(record.Record{Targets: []record.Target{critical}}, "never")); got != 0 {
		t.Errorf("--fail-on never: exit %d", got)
	}
}
