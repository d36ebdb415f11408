package monitor_test

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// checkFindings matches a pattern against one line for each finding, which has the form
// "SEVERITY CODE: MESSAGE; REMEDY". The last line may be longer than its pattern.
func checkFindings(t *testing.T, findings []finding.Finding, pattern string) {
	t.Helper()
	var text []byte
	for _, f := range findings {
		text = fmt.Appendf(text, "%s %s: %s; %s\n", f.Severity, f.Code, f.Message, f.Remedy)
	}
	if pattern != "" {
		pattern += `.*\n`
	}
	if !regexp.MustCompile("^" + pattern + "$").Match(text) {
		t.Errorf("the findings do not match %s:\n%s", pattern, text)
	}
}

func list[T any](items ...T) []T { return items }

// mediaRecovery returns the recovery section of a task that guarantees it without a restore.
func mediaRecovery(state string) record.Recovery {
	ready := record.Scenario{State: "immediate"}
	return record.Recovery{
		Guarantee: record.Guarantee{MediaRecovery: "immediate"},
		Readiness: record.Readiness{Restart: ready, MediaRecovery: record.Scenario{State: state}, StartupDamage: ready},
	}
}

func TestHealthOfApply(t *testing.T) {
	actions := func(kind sdk.Kind, outcome sdk.State) []record.Action {
		return []record.Action{{Kind: kind, Outcome: outcome, Object: "A", Evidence: "refused"}, {Kind: kind, Outcome: outcome, Object: "B", Evidence: "refused"}}
	}
	info := func(code finding.Code) []finding.Finding { return list(about(code, "").WithSeverity(finding.Info)) }
	skipped := actions(sdk.KindDelete, sdk.Skipped)
	failedArchives := append(actions(sdk.KindArchive, sdk.Failed), record.Action{Kind: sdk.KindArchive, Outcome: sdk.Failed, Object: "C", QueueManager: "QMA2"})
	failedArchives[1].Evidence = "B is in use"
	waiting := record.Totals{Delete: 5, Waiting: 2}
	for name, test := range map[string]struct {
		task  record.Target
		state monitor.State
		want  string
	}{
		"healthy":                     {record.Target{Actions: actions(sdk.KindDelete, sdk.Done), Recovery: mediaRecovery("immediate")}, monitor.OK, ""},
		"mode plan":                   {record.Target{Mode: "plan", Actions: skipped}, monitor.OK, ""},
		"an error explains the rest":  {record.Target{Error: "x", Actions: skipped, Recovery: mediaRecovery("impossible")}, monitor.Critical, "critical task-failed"},
		"so does the first run":       {record.Target{Findings: info(finding.FirstRun), Actions: skipped}, monitor.OK, "info first-run"},
		"skipped":                     {record.Target{Actions: skipped}, monitor.Warning, "warning action-failed: 2 delete actions skipped, starting with A"},
		"unconfirmed":                 {record.Target{Actions: actions(sdk.KindDelete, sdk.Unknown)}, monitor.Critical, "critical .* 2 delete actions with unknown outcome.*; Correct"},
		"commands fail separately":    {record.Target{Actions: actions(sdk.KindCommand, sdk.Failed)}, monitor.Critical, `.*action failed: A.*\n.*action failed: B`},
		"segments fail together":      {record.Target{Actions: failedArchives}, monitor.Critical, `.*2 archive actions failed, starting with A.*\n.*1 archive action failed: C`},
		"a command may still run":     {record.Target{Actions: actions(sdk.KindCommand, sdk.Unknown)[:1]}, monitor.Critical, ".*; Do not repeat"},
		"needs a restore":             {record.Target{Recovery: mediaRecovery("restore-first")}, monitor.Critical, ".*media recovery would need a restore"},
		"cannot recover":              {record.Target{Recovery: mediaRecovery("impossible")}, monitor.Critical, ".*recover-would-fail.*\n.*media recovery would fail"},
		"deletes wait for a store":    {record.Target{Totals: waiting}, monitor.Critical, "critical store-unusable: only 3 of 5"},
		"they would wait":             {record.Target{Totals: waiting, Mode: "plan"}, monitor.Warning, "warning store-unusable"},
		"none waits":                  {record.Target{Findings: list(warning(finding.StoreUnusable, ""))}, monitor.Warning, "warning store-unusable"},
		"unanswered":                  {record.Target{Unanswered: list("Q"), Findings: info(finding.NotChecked)}, monitor.Warning, `warning not-checked: no response to 1 query.*\ninfo`},
		"unanswered, another warning": {record.Target{Unanswered: list("Q"), Findings: list(warning(finding.LogGap, ""))}, monitor.Warning, `warning log-gap.*\nwarning not-checked`},
		"waiting, another warning":    {record.Target{Totals: waiting, Findings: list(warning(finding.LogGap, ""))}, monitor.Critical, `critical store-unusable.*\nwarning log-gap`},
		"skipped, another warning":    {record.Target{Actions: skipped, Findings: list(warning(finding.LogGap, ""))}, monitor.Warning, `warning log-gap.*\nwarning action-failed`},
		"unanswered and reported":     {record.Target{Unanswered: list("Q"), Findings: list(warning(finding.NotChecked, ""))}, monitor.Warning, "warning not-checked"},
		"unanswered and blocked":      {record.Target{Unanswered: list("Q"), Findings: list(about(finding.NoResponse, ""))}, monitor.Critical, "critical no-response"},
		"unanswered on a standby":     {record.Target{Unanswered: list("Q"), Findings: info(finding.Standby)}, monitor.OK, "info standby"},
	} {
		t.Run(name, func(t *testing.T) {
			got := monitor.OfTasks(false, record.Target{Mode: "plan"}, test.task)
			if got.State != test.state {
				t.Errorf("state %s, want %s", got.State, test.state)
			}
			checkFindings(t, got.Findings, test.want)
		})
	}
	if got := monitor.OfTasks(false).State; got != monitor.Unknown || got.Compare(monitor.OK) >= 0 {
		t.Errorf("without a task: state %s, want unknown, which is worse than ok", got)
	}
}

func TestOrderOfFindings(t *testing.T) {
	want := list(about(finding.DiskFilling, "").WithUsage(99), critical(finding.TaskFailed, ""), critical(finding.ActionFailed, ""), warning(finding.ActionFailed, ""))
	got := slices.Clone(want)
	slices.Reverse(got)
	slices.SortStableFunc(got, monitor.CompareFindings)
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if others := slices.DeleteFunc(got, monitor.IsFailure); !slices.Equal(others, list(want[0], want[3])) {
		t.Errorf("these are not failures: %v", others)
	}
}

func TestRecoverabilityOf(t *testing.T) {
	ready := mediaRecovery("immediate")
	stored := mediaRecovery("restore-first")
	readBack := &record.ReadBack{Readiness: stored.Readiness}
	noStore := list(about(finding.StoreUnusable, ""))
	for name, tasks := range map[string][]record.Target{
		"not-assessed": {
			{NoLog: true, Error: "x"},
			{Plugin: "cfbackup", NoLog: true, Objects: []record.Object{{Kind: "recovery", Verdict: "no"}}}, // no structure is recoverable
			{NoLog: true, Findings: list(critical(finding.SegmentMissing, ""))},
			{Findings: list(about(finding.CircularLog, ""))},
		},
		"yes": {
			{Recovery: ready, Findings: list(about(finding.StructureFailed, ""), warning(finding.NoRoomToRestore, ""))},
			{Recovery: stored, Findings: noStore},
			{NoLog: true, Objects: []record.Object{{Recoverable: "yes"}, {Kind: "structure"}}},
		},
		"after-restore": {
			{Recovery: stored},
			{Recovery: stored, Findings: noStore, Totals: record.Totals{Archived: 1}},
			{Recovery: ready, Findings: noStore, Error: "x", ReadBack: readBack},
		},
		"unknown": {
			{Recovery: ready, Error: "x"},
			{NoLog: true, ReportsRecovery: true, Error: "x"},
			{Recovery: ready, Findings: list(about(finding.NoResponse, ""))},
			{Objects: []record.Object{{Recoverable: "yes"}, {Recoverable: "perhaps"}}},
			{Objects: []record.Object{{Recoverable: "yes"}}, NoLog: true, Error: "x"},
		},
		"no": {
			{Recovery: mediaRecovery("impossible"), Findings: noStore},
			{Recovery: mediaRecovery("impossible"), Findings: list(about(finding.NoResponse, ""))},
			{NoLog: true, Objects: []record.Object{{Kind: "structure"}, {Recoverable: "no"}, {Recoverable: "yes"}}},
			{Recovery: ready, Segments: []record.Segment{{}}, Objects: []record.Object{{Recoverable: "no"}}},
			{Recovery: mediaRecovery("impossible"), Segments: []record.Segment{{}}, Objects: []record.Object{{Recoverable: "yes"}}},
			{Recovery: ready, Findings: list(critical(finding.NoRoomToRestore, ""))},
			{Recovery: ready, Findings: list(critical(finding.SegmentMissing, ""))},
			{Recovery: ready, Findings: list(about(finding.SegmentDamaged, ""))},
		},
	} {
		var want monitor.Recoverability
		if err := want.UnmarshalText([]byte(name)); err != nil {
			t.Fatal(err)
		}
		for i, task := range tasks {
			if got := monitor.RecoverabilityOf(task); got != want {
				t.Errorf("case %d of %q: got %s", i, name, got)
			}
		}
	}
}

func TestEachKindOfRecoveryCounts(t *testing.T) {
	for i := range 3 {
		task := record.Target{Recovery: mediaRecovery("immediate")}
		r := &task.Recovery
		*list(&r.Guarantee.Restart, &r.Guarantee.MediaRecovery, &r.Guarantee.StartupDamage)[i] = "restore-first"
		list(&r.Readiness.Restart, &r.Readiness.MediaRecovery, &r.Readiness.StartupDamage)[i].State = "impossible"
		checkFindings(t, monitor.OfTasks(true, task).Findings, "critical recover-would-fail.*\ncritical guarantee-violated")
		if got := monitor.RecoverabilityOf(task); got != monitor.NotRecoverable {
			t.Errorf("kind %d: got %s", i, got)
		}
	}
}
