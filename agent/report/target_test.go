package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// These tests check the report section for one target (target.go). See golden_test.go
// for render, and package fixture for the records.

// longDir is the log directory of a queue manager with a very long name.
const longDir = "/var/mqm/log/A!QUEUE!MANAGER!WITH!A!NAME!OF!FORTY!EIGHT!CHARS/active"

// extentPlan returns a plan for ten 4 KiB extents: two to delete, four to archive and
// delete, and four to keep. All its actions have the given outcome.
func extentPlan(outcome string) record.Target {
	t := record.Target{Name: "QM1", Platform: "multiplatforms", Policy: "fast-startup", Task: "extents", Plugin: "archive", Strategy: "fast-startup"}
	t.Recovery.Guarantee = record.Guarantee{Restart: "immediate", MediaRecovery: "restore-first", StartupDamage: "restore-first"}
	// After the plan, media recovery needs eight extents, of which four are only in the
	// store.
	inStore := record.Scenario{Ready: "restore-first", Needs: 8, OnSystem: 4, InStore: 4, First: "S0000102.LOG", Last: "S0000105.LOG"}
	t.Recovery.Readiness = record.Readiness{Restart: fixture.OnSystem(4), MediaRecovery: inStore, StartupDamage: inStore}
	previousDelete := ""
	for n := 100; n < 110; n++ {
		name := fmt.Sprintf("S%07d.LOG", n)
		s := record.Segment{Name: name, QueueManager: "QM1", Bytes: 4096, State: "online"}
		addAction := func(kind, command string, after ...string) string {
			a := record.Action{ID: fmt.Sprintf("%s-%d", kind, n), Kind: sdk.Kind(kind), QueueManager: "QM1", Object: longDir + "/" + name, Command: command, After: after, Outcome: sdk.State(outcome)}
			if command != "" {
				a.Language = "CTL"
			}
			t.Actions = append(t.Actions, a)
			return a.ID
		}
		dependsOn := []string{previousDelete}
		if previousDelete == "" {
			dependsOn = nil
		}
		switch {
		case n < 102:
			s.Verdict, s.Reason = "delete", "not-needed"
		case n < 106:
			s.Verdict, s.Reason = "archive+delete", "needed-save-first"
			dependsOn = append(dependsOn, addAction("archive", ""))
			t.Totals.Archive++
		default:
			s.Verdict, s.Reason = "keep", "needed-restart"
			t.Totals.Keep++
		}
		t.Segments = append(t.Segments, s)
		if n < 106 {
			previousDelete = addAction("delete", "rm -- '"+longDir+"/"+name+"'", dependsOn...)
			t.Totals.Delete++
		}
	}
	t.Totals.Segments, t.Totals.BytesFreed, t.Totals.BytesKept = 10, 6*4096, 4*4096
	return t
}

// If all files are in one directory, the directory is printed once above the actions
// table, so that the table fits the line width.
func TestCommonDirPrintedOnce(t *testing.T) {
	for _, detail := range []Detail{Details, EverySegment} {
		text := render(t, fixture.NewRecord(extentPlan("planned")), Options{Detail: detail})
		if got := strings.Count(text, longDir); got != 1 || !strings.Contains(text, "All files are in "+longDir+"/") {
			t.Errorf("the directory appears %d times, want once:\n%s", got, text)
		}
		for _, l := range strings.Split(text, "\n") {
			if len(l) > DefaultWidth {
				t.Errorf("line has %d columns: %q", len(l), l)
			}
		}
	}
	twoDirs := extentPlan("planned")
	twoDirs.Actions[0].Object = "/elsewhere/S0000100.LOG"
	if text := render(t, fixture.NewRecord(twoDirs), Options{Detail: Details}); strings.Contains(text, "All files are in") {
		t.Error("a common directory is reported for files in two directories")
	}
}

// mqhk copies and deletes files directly. A plan shows rm as the manual equivalent, but
// the report of an apply must not show it, because that command was never run.
func TestUnsentCommandsHidden(t *testing.T) {
	planned := strings.Join(strings.Fields(render(t, fixture.NewRecord(extentPlan("planned")), Options{Detail: EverySegment, Width: 200})), " ")
	for _, want := range []string{"rm -- 'S0000100.LOG'", "no command: mqhk copies the file to the store and verifies the copy"} {
		if !strings.Contains(planned, want) {
			t.Errorf("%q is missing in\n%s", want, planned)
		}
	}
	for _, outcome := range []string{"done", "failed", "unknown", "skipped"} {
		r := fixture.NewRecord(extentPlan(outcome))
		r.DryRun = false
		for _, format := range []Format{Text, Markdown} {
			if text := render(t, r, Options{Format: format, Detail: EverySegment}); strings.Contains(text, "rm --") {
				t.Errorf("the report of outcome %s as %s shows an rm command:\n%s", outcome, format, text)
			}
		}
	}
}

// A run can plan more than once. If it deleted more segments (7) than its last plan lists
// (6), the report says that the totals cover only that plan.
func TestReplanNote(t *testing.T) {
	for deleted, want := range map[int]bool{6: false, 7: true} {
		target := extentPlan("done")
		target.ReadBack = &record.ReadBack{Deleted: deleted}
		r := fixture.NewRecord(target)
		r.DryRun = false
		if got := strings.Contains(strings.Join(strings.Fields(render(t, r, Options{Detail: Details})), " "), "These totals cover only the last plan of this run."); got != want {
			t.Errorf("%d segments deleted: note shown = %v, want %v", deleted, got, want)
		}
	}
}

// If no store is available, the segments that must be archived first cannot be deleted,
// and neither can any newer ones. Every affected section of the report must say so.
func TestNoStore(t *testing.T) {
	for name, change := range map[string]func(*record.Target){
		"extents":   func(*record.Target) {},
		"receivers": func(t *record.Target) { t.Platform = "ibmi" },
	} {
		target := extentPlan("planned")
		change(&target)
		withStore := strings.Join(strings.Fields(render(t, fixture.NewRecord(target), Options{Detail: Details})), " ")
		target.Totals.Waiting, target.Totals.BytesWaiting = 4, 4*4096
		target.Findings = []finding.Finding{finding.New(finding.StoreUnusable, "no store")}
		withoutStore := strings.Join(strings.Fields(render(t, fixture.NewRecord(target), Options{Detail: Details})), " ")
		for _, want := range []string{
			"WARNING 2 of 6 0 8.0 KiB",
			"media recovery reads 8 " + name + ": 4 on the system, 4 in the store once one is available,",
			"The plan cannot be completed until a store is available for archiving. Remaining on the system for recovery until then: 4 " + name + ".",
			"eligible for deletion 2, freeing 8.0 KiB (8192 bytes)",
			"waiting for a store 4, which would free 16.0 KiB (16384 bytes)",
			"to archive 4 (blocked: no store available)",
			"space still in use 32.0 KiB (32768 bytes)",
		} {
			if !strings.Contains(withoutStore, want) {
				t.Errorf("%q is missing in\n%s", want, withoutStore)
			}
			if strings.Contains(withStore, want) {
				t.Errorf("unexpected %q in the report with a store", want)
			}
		}
		// A report of two policies compares them in a table with one column each. In the
		// row for segments that wait for a store, the first has "4, 16.0 KiB" and the
		// second "0".
		other := extentPlan("planned")
		change(&other)
		other.Policy = "other"
		compared := strings.Join(strings.Fields(render(t, fixture.NewRecord(target, other), Options{Detail: Details})), " ")
		if want := "4, 16.0 KiB 0"; !strings.Contains(compared, want) {
			t.Errorf("%q is missing in\n%s", want, compared)
		}
	}
}

// queuePlan returns the plan of a third-party plugin that inspects queues, not logs.
func queuePlan(policy string) record.Target {
	return record.Target{
		Name: "QM1", Platform: "multiplatforms", Policy: policy, Task: "dead-letters", Plugin: "dlq", Strategy: "conservative",
		Observed: "2026-05-28T02:00:00+02:00", NoLog: true, Actions: []record.Action{},
		Findings: []finding.Finding{
			{Severity: finding.Warning, Code: "queue-filling", Message: "PAYMENTS has 900 of 1000 messages."},
			{Severity: finding.Warning, Code: "queue-filling", Message: "ORDERS has 950 of 1000 messages."},
			{Severity: finding.Info, Code: "dlq-oldest", Message: "The oldest dead letter is 3 days old."},
		},
	}
}

// If a task does not manage a log, its report has no log sections. Finding codes that are
// not in mqhk's catalogue are listed once per plan, with a pointer to the plugin's
// documentation.
func TestPlanWithoutLog(t *testing.T) {
	failed := queuePlan("third")
	failed.NoLog, failed.Error, failed.Failure, failed.Findings = false, "plugin dlq: it is not locked", "plugin", nil
	for name, targets := range map[string][]record.Target{
		"one plan": {queuePlan("first")}, "two plans": {queuePlan("first"), queuePlan("second")}, "one of two plans failed": {queuePlan("first"), failed},
	} {
		text := render(t, fixture.NewRecord(targets...), Options{Detail: Details})
		_, text, _ = strings.Cut(text, "\n====") // skip the summary
		for _, unwanted := range []string{"Recovery points", "unknown", "undetermined", "extent", "eligible for deletion", "media recovery", "Remedy", "Totals for all targets"} {
			if strings.Contains(text, unwanted) {
				t.Errorf("%s: unexpected %q in:\n%s", name, unwanted, text)
			}
		}
		const unknownCodesNote = "documentation of plugin dlq: queue-filling,"
		// The text "950 of 1000" occurs once in each plan that has findings.
		if oneLine := strings.Join(strings.Fields(text), " "); strings.Count(oneLine, unknownCodesNote) != strings.Count(oneLine, "950 of 1000") {
			t.Errorf("%s: want %q once per plan in:\n%s", name, unknownCodesNote, text)
		}
	}
	// A plan that manages a log keeps all its sections, even in the same report as a plan
	// that does not.
	logPlan := queuePlan("fourth")
	logPlan.NoLog = false
	text := render(t, fixture.NewRecord(logPlan, queuePlan("first")), Options{Detail: Details})
	if strings.Count(text, "Recovery points") != 1 || !strings.Contains(text, "eligible for deletion") {
		t.Errorf("wrong sections for one plan with a log and one without:\n%s", text)
	}
}

// A chart without data is omitted together with its heading.
func TestEmptyChartsOmitted(t *testing.T) {
	r := fixture.Figure1() // an IBM i plan with a chart of six receivers
	r.Targets[0].Charts = []record.Chart{{Kind: "series", Title: "No values"}, {Kind: "window", Title: "No rows"}, {Kind: "chart", Title: "Unknown kind"}}
	if text := render(t, r, Options{Detail: Details}); strings.Contains(text, "No values") || strings.Contains(text, "No rows") || strings.Contains(text, "Unknown kind") {
		t.Errorf("the title of an empty chart appears in:\n%s", text)
	}
}

// A chart that cannot be drawn, here a series that has timeline points but no values, is
// shown as a table of its points.
func TestUndrawableChartListed(t *testing.T) {
	r := fixture.Figure1()
	r.Targets[0].Charts[0].Kind = "series"
	if text := render(t, r, Options{Detail: Details}); !strings.Contains(text, "Receiver chain of ORDERS (series)") || !strings.Contains(text, "media 13:09:07") {
		t.Errorf("the table of the chart's points is missing in:\n%s", text)
	}
}
