package simcmd

import (
	"testing"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
)

func TestSkippedRunsAreCountedSeparately(t *testing.T) {
	task := &daemon.Task{Name: "nightly/extents"}
	var result agentResult
	for _, outcome := range []record.Outcome{record.NotRun, record.Done, record.NotRun} {
		result.add(daemon.ScheduledRun{Task: task}, record.Record{Run: record.Run{Outcome: outcome}})
	}
	if got := result.Tasks[0]; got.Runs != 1 || got.Skipped != 2 {
		t.Errorf("%d runs and %d skipped, want 1 and 2", got.Runs, got.Skipped)
	}
}
