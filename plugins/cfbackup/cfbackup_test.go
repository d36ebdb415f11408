package cfbackup

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

func TestConformance(t *testing.T) {
	plugintest.Conform(t, Plugin{Version: "1"}, plugintest.Options{
		Rounds:     testrun.Pick(1, 5),
		Transcript: plantest.Parse(t, exampleText(t)), Settings: withBackupMember(map[string]any{"recovery_set": true}),
	})
}

// A backup window includes its start, excludes its end and may span midnight. Check must
// reject a malformed window.
func TestWindow(t *testing.T) {
	for text, want := range map[string][3]bool{ // whether the window contains 21:59, 22:00 and 04:59
		"22:00-05:00": {false, true, true}, "21:00-22:00": {true, false, false}, " 4:00 - 5:00 ": {false, false, true},
	} {
		w, err := parseWindow(text)
		got := [3]bool{w.contains(21*time.Hour + 59*time.Minute), w.contains(22 * time.Hour), w.contains(4*time.Hour + 59*time.Minute)}
		if err != nil || got != want {
			t.Errorf("window %q: contains = %v, error %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"22:00", "22-05", "22:00-22:00", "24:00-05:00", "night", "-"} {
		config, err := schema.New(Plugin{}.Describe().Schema, map[string]any{"backup_window": text})
		if err != nil {
			t.Fatal(err)
		}
		diagnostics := Plugin{}.Check(t.Context(), sdk.Request{Config: config})
		if len(diagnostics) != 1 || diagnostics[0].Path != "backup_window" {
			t.Errorf("window %q: diagnostics %v, want one for the window setting", text, diagnostics)
		}
	}
}

// If any query fails, the plan has a finding, and its verdict on whether the group's
// structures can be recovered (Objects[0]) is never "yes".
func TestFailedQuery(t *testing.T) {
	example := exampleText(t)
	for _, header := range []string{
		"MQSC QSG1: DISPLAY CFSTRUCT(*) ALL", "MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(BACKUP)", "JOB QMA1: CSQJU004", "JOB QMBK: CSQJU004",
		"DB2 QSG1: CSQ.ADMIN_B_STRBACKUP", "MQSC QSG1: DISPLAY GROUP",
	} {
		plan := planText(t, strings.Replace(example, ">>> "+header, ">>> ERROR "+header, 1), withBackupMember(nil))
		if plan.Objects[0].Verdict == "yes" || len(plan.Findings) == 0 {
			t.Errorf("with %s failing: verdict %s, want another verdict and a finding\n%s", header, plan.Objects[0].Verdict, dumpPlan(plan))
		}
	}
	plan := planText(t, ">>> CLOCK 2026-05-28T02:00:00+02:00\n>>> QSG QSG1 zos\n>>> MEMBER QMA1 QSG1 active\n", withBackupMember(nil))
	if len(plan.Actions) > 0 || plan.Objects[0].Verdict != "unknown" {
		t.Errorf("plan without any responses:\n%s", dumpPlan(plan))
	}
}

// The plan must be the same for every layout in which the simulated z/OS commands and
// utilities can print their output.
func TestPlanIsIndependentOfOutputLayout(t *testing.T) {
	g := zostest.Group(zostest.Size{Members: 3, Structures: 4, Archives: 8})
	want := ""
	for _, layout := range zostest.Layouts() {
		plan := planText(t, string(zostest.Transcript(g, layout)), withBackupMember(nil))
		got := plan.Objects[0].Verdict + " " + formatCommands(plan)
		if want == "" {
			want = got
		}
		if got != want || !strings.HasPrefix(got, "yes QMBK: BACKUP") {
			t.Errorf("%s\n got %s\nwant %s\n%s", layout, got, want, plantest.Codes(plan))
		}
	}
}

// Cancellation gives an error, never a partial plan. The plan for a stand-alone queue
// manager is empty, because it has no structures to back up.
func TestCancelledOrStandalone(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	tr := plantest.Parse(t, exampleText(t))
	request := newRequest(t, tr, withBackupMember(nil))
	if plan, err := (Plugin{}).Plan(ctx, request, plantest.NewHost(tr.Player())); err == nil {
		t.Errorf("cancelled Plan returned no error: %+v", plan)
	}
	request.Target = mq.Target{Name: "QM01", Platform: mq.ZOS}
	plan, err := Plugin{}.Plan(t.Context(), request, plantest.NewHost(tr.Player()))
	if err != nil || len(plan.Actions)+len(plan.Findings)+len(plan.Objects) > 0 {
		t.Errorf("plan for a stand-alone queue manager: %+v, %v", plan, err)
	}
}

// A recovery set is a consistent set of backups and archive logs for a disaster recovery
// site. The operator records that it was sent there with a note of kind "shipped" for
// each member. The set becomes invalid once archive logs that its backups need are
// missing.
func TestShippedRecoverySet(t *testing.T) {
	// shippedNotes returns one note per member as a CSV row, preceded by the member's
	// name. lrsn is the log position from which the shipped backups need the logs.
	shippedNotes := func(lrsn string) string {
		var b strings.Builder
		for _, memberAndRBA := range [][2]string{{"QMA1", "0000002FC0007000"}, {"QMA2", "0000001320007000"}, {"QMBK", "0000001BC0007000"}} {
			b.WriteString(memberAndRBA[0] + ",9,2026-05-27T22:00:00Z,shipped,,," + memberAndRBA[1] + ",restart=" + memberAndRBA[1] + " lrsn=" + lrsn + "\n")
		}
		return b.String()
	}
	exampleWithNotes := func(lrsn string) string {
		example := exampleText(t)
		for line := range strings.Lines(shippedNotes(lrsn)) {
			name, row, _ := strings.Cut(line, ",")
			header := ">>> NOTE " + name + ": notes\nID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT\n"
			example = strings.Replace(example, header, header+row, 1)
		}
		return example
	}
	valid := findObject(t, planText(t, exampleWithNotes("E2BE49E29650"), withBackupMember(nil)), kindRecoverySet, "QSG1")
	if valid.Verdict != "valid" {
		t.Errorf("recovery set with all logs: %+v", valid)
	}
	plan := planText(t, exampleWithNotes("E2BD00000000"), withBackupMember(nil)) // before the oldest archive log
	if got := findObject(t, plan, kindRecoverySet, "QSG1"); got.Verdict != "invalid" || findingText(plan, finding.RecoverySetIncomplete) == "" {
		t.Errorf("recovery set that needs missing logs: %+v", got)
	}
}

// A recovery set is a set of backups and archive logs for recovery at another site. With
// the recovery_set setting, ARCHIVE LOG is issued on each active member after all
// backups, and only if every structure is backed up.
func TestRecoverySet(t *testing.T) {
	settings := withBackupMember(map[string]any{"recovery_set": true})
	plan := planText(t, exampleText(t), settings)
	want := formatCommands(planText(t, exampleText(t), withBackupMember(nil)))
	for _, name := range []string{"QMA1", "QMA2", "QMBK"} {
		want += fmt.Sprintf("; %s: ARCHIVE LOG CMDSCOPE(%s) after backup-1 backup-2", name, name)
	}
	if got := formatCommands(plan); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	if !strings.Contains(plan.Actions[2].Reason, "CSQ.ADMIN_B_STRBACKUP") {
		t.Errorf("finding codes: %v", plantest.Codes(plan))
	}
	summary := "CFSTATUS(APPSTR1)\nTYPE(SUMMARY)\nCFTYPE(APPL)\nSTATUS(ACTIVE)"
	plan = planText(t, exampleText(t, summary, strings.Replace(summary, "ACTIVE", "INBACKUP", 1)), settings)
	if strings.Contains(formatCommands(plan), "ARCHIVE LOG") || !strings.Contains(findingText(plan, "recovery-set-incomplete"), "not every structure") {
		t.Errorf("with a busy structure: commands %s, findings %s; want no ARCHIVE LOG and an incomplete set", formatCommands(plan), plantest.Codes(plan))
	}
	plan = planText(t, exampleText(t, "QMA2   2 !QMA2    ACTIVE", "QMA2   2 !QMA2    INACTIVE"), settings)
	if strings.Contains(formatCommands(plan), "CMDSCOPE(QMA2)") || !strings.Contains(findingText(plan, "recovery-set-incomplete"), "QMA2: its log cannot be archived: its status is INACTIVE") {
		t.Errorf("with QMA2 inactive: commands %s, findings %s; want none on QMA2 and an incomplete set", formatCommands(plan), plantest.Codes(plan))
	}
}

// The task's backup member takes precedence over the target's, which is QMBK.
func TestBackupMemberSetting(t *testing.T) {
	if got := formatCommands(planText(t, exampleText(t), map[string]any{"backup_queue_manager": "qma1"})); !strings.HasPrefix(got, "QMA1: BACKUP") {
		t.Errorf("planned commands: %s", got)
	}
	plan := planText(t, exampleText(t, "active backup", "active"), nil)
	if len(plan.Actions) > 0 || !strings.Contains(findingText(plan, finding.NoBackupMember), "could take backups: QMA1, QMA2, QMBK") {
		t.Errorf("without a backup member:\n%s", dumpPlan(plan))
	}
}
