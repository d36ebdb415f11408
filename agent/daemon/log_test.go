package daemon

import (
	"context"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

var update = flag.Bool("update", false, "update the golden files")

// checkGolden compares got with a file in testdata.
func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	file := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s differs; run with -update to accept (-want +got):\n%s", file, diff)
	}
}

// TestLog runs the agent for 110 minutes on a fake clock, with the results of
// cannedResults, and compares its log with testdata/log.txt. It changes sitePolicies (see
// task_test.go) so that the daily task runs at 02:37 Berlin time (01:37 UTC), which is
// within those minutes. The added policy "late" matches no target.
func TestLog(t *testing.T) {
	tasks, err := Tasks(loadPolicies(t, strings.Replace(sitePolicies, `"0 2 * * *"`, `"37 2 * * *"`, 1)+`
policy "late" {
  task "archive" "logs" {
    targets  = ["zos/*"]
    strategy = "conservative"
    schedule {
      cron     = "@daily"
      timezone = "UTC"
    }
  }
}
`), []mq.Target{orders, {Name: "STOCK", Platform: mq.IBMi}})
	if err != nil {
		t.Fatal(err)
	}
	var logs logBuffer
	synctest.Test(t, func(t *testing.T) {
		results := cannedResults()
		a := &testAgent{Tasks: tasks, Ledger: fakeLedger{"ORDERS": {}, "STOCK": {}}, Log: logs.logger(), Run: func(_ context.Context, scheduled ScheduledRun) (record.Record, error) {
			res := results[scheduled.Key]
			if scheduled.Target.Name == "STOCK" { // ends after ORDERS, so that the log has a fixed order
				res = result{rec: record.Record{Run: record.Run{Outcome: record.Planned}}}
				time.Sleep(time.Millisecond)
			}
			time.Sleep(1500 * time.Millisecond)
			if len(res.rec.Run.Skipped) > 0 { // the other agent then completes the run
				res.rec.Run.Skipped = slices.Clone(res.rec.Run.Skipped)
				results[scheduled.Key].rec.Run.Skipped[0].AlreadyRun = true
			}
			res.rec.Run.ID = "run-of-" + scheduled.Key
			return res.rec, res.err
		}}
		if err := serve(t, 110*time.Minute, a); err != nil {
			t.Error(err)
		}
	})
	dir := filepath.Dir(tasks[0].Settings.At.File) + string(filepath.Separator)
	checkGolden(t, "log.txt", strings.ReplaceAll(logs.text.String(), dir, ""))
}

// cannedResults returns one run result of each kind. The map is indexed by the run's key,
// which is its scheduled time. For a schedule with fixed hours, such as "37 2 * * *",
// that is local time without an offset.
func cannedResults() map[string]result {
	newRecord := func(outcome record.Outcome, targets ...record.Target) record.Record {
		return record.Record{Run: record.Run{Outcome: outcome}, Targets: targets}
	}
	withFindings := record.Target{Name: "ORDERS", Findings: []finding.Finding{
		{Severity: finding.Warning, Code: "not-saved", Message: "two receivers are not saved"},
		{Severity: finding.Critical, Code: "segment-missing", Message: "AMQA000007 is needed, and nowhere"},
	}}
	partial := record.Target{Name: "ORDERS", Findings: []finding.Finding{{Severity: finding.Warning, Code: finding.FirstRun}},
		Actions: []record.Action{
			{Kind: "archive", Outcome: "done"}, {Kind: "delete", Outcome: "done"},
			{Kind: "delete", Outcome: "done"}, {Kind: "delete", Outcome: "failed"},
		},
		ReadBack: &record.ReadBack{},
		Totals:   record.Totals{Delete: 2, BytesFreed: 2 << 20},
	}
	locked := newRecord(record.NotRun)
	locked.Run.Skipped = []record.Skipped{{Target: "ORDERS", Task: "site/watch", Reason: "held by other@host", AlreadyRun: false}}
	alreadyRun := newRecord(record.NotRun)
	alreadyRun.Run.Skipped = []record.Skipped{{Target: "ORDERS", Task: "site/watch", Reason: "this firing was run already", AlreadyRun: true}}
	return map[string]result{
		"2000-01-01T00:15:00Z": {rec: newRecord(record.Planned)},
		"2000-01-01T00:30:00Z": {rec: newRecord(record.Partial, withFindings)},
		"2000-01-01T00:45:00Z": {rec: newRecord(record.Failed, record.Target{Name: "ORDERS", Error: "plugin journal: ended with status 1"})},
		"2000-01-01T01:00:00Z": {err: errors.New("starting plugin journal: no such file")},
		"2000-01-01T01:15:00Z": {rec: locked},
		"2000-01-01T01:30:00Z": {rec: alreadyRun},
		// The run could not be recorded.
		"2000-01-01T01:45:00Z": {rec: newRecord(record.Failed, record.Target{Name: "ORDERS"}), err: errors.New("recording the run: the disk is full")},
		// A partial apply logs its counts and warnings.
		"2000-01-01T02:37": {rec: newRecord(record.Partial, partial)},
	}
}

// "ORDERS" becomes a pattern in the inherited tasks of every platform, but only one can match.
func TestInheritedTasksOfOtherPlatformsCauseNoWarning(t *testing.T) {
	tasks, err := Tasks(loadPolicies(t, `
policy "good" {
  extends = "conservative"
  targets = ["ORDERS"]
}
policy "typo" {
  extends = "conservative"
  targets = ["ODRERS"]
}
`), []mq.Target{orders})
	if err != nil {
		t.Fatal(err)
	}
	var logs logBuffer
	synctest.Test(t, func(t *testing.T) {
		a := &testAgent{Tasks: tasks, Ledger: fakeLedger{"ORDERS": {}}, Log: logs.logger()}
		if err := serve(t, time.Minute, a); err != nil {
			t.Error(err)
		}
	})
	const warning = `level=WARN msg="task matches no target and will not run" policy=`
	if text := logs.text.String(); strings.Contains(text, warning+"good") || !strings.Contains(text, warning+"typo") {
		t.Errorf("want warnings only for policy typo:\n%s", text)
	}
}
