package cfbackup

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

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

// A recovery set is a set of backups and archive logs for recovery at another site. With
// the recovery_set setting, ARCHIVE LOG is issued on each active member after all
// backups, and only if every structure is backed up.
func TestRecoverySet(t *testing.T) {
	settings := withBackupMember(map[string]any{"recovery_set": true})
	settings["backup_window"] = "03:00-04:00" // does not postpone a recovery set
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
	if len(plan.Actions) != 4 || strings.Contains(formatCommands(plan), "CMDSCOPE(QMA2)") ||
		!strings.Contains(findingText(plan, "recovery-set-incomplete"), "QMA2: its log cannot be archived: its status is INACTIVE") {
		t.Errorf("with QMA2 inactive: commands %s, findings %s; want none on QMA2 and an incomplete set", formatCommands(plan), plantest.Codes(plan))
	}
}

// The task's backup member takes precedence over the target's, which is QMBK.
func TestBackupMemberSetting(t *testing.T) {
	late := []string{"BKUPTIME(01.57.00)\nBKUPDATE(2026-05-28)", "BKUPTIME(23.57.00)\nBKUPDATE(2026-05-27)"}
	settings := map[string]any{"backup_queue_manager": "qma1", "exceed_active_logs": true}
	if got := formatCommands(planText(t, exampleText(t, late...), settings)); !strings.HasPrefix(got, "QMA1: BACKUP") {
		t.Errorf("planned commands: %s", got)
	}
	plan := planText(t, exampleText(t, append(late, "active backup", "active")...), nil)
	if len(plan.Actions) > 0 || !strings.Contains(findingText(plan, finding.NoBackupMember), "could take backups: QMA1, QMA2, QMBK") {
		t.Errorf("without a backup member:\n%s", dumpPlan(plan))
	}
}

// A recovery set that was shipped to another site is valid while all logs after it exist.
// Notes 0, 2 and 4 are the members' page set backups, and 1, 3 and 5 record the shipment.
func TestShippedRecoverySet(t *testing.T) {
	for want, changes := range map[string][]func(*zos.Group){
		"valid": {func(*zos.Group) {}},
		"unknown": {
			func(g *zos.Group) { g.Notes = g.Notes[1:] },
			func(g *zos.Group) { g.Notes[0].At = g.Observed },
			func(g *zos.Group) { g.Notes[1].Position = "x" },
			func(g *zos.Group) { g.Notes[1].Text = "lrsn=x" },
			func(g *zos.Group) { g.Notes[1].Text, g.Notes[3].Text, g.Notes[5].Text = "", "", "" },
			func(g *zos.Group) { g.Members[0].BSDS = nil },
		},
		"invalid": {
			func(g *zos.Group) { g.Notes[3].Text = "lrsn=" + g.Members[1].BSDS.Archive[0][0].EndLRSN.String() },
			func(g *zos.Group) {
				newer := g.Notes[3]
				newer.At = g.Observed
				newer.Position = g.Members[1].BSDS.Archive[0][0].End.String()
				g.Notes = append(g.Notes, newer)
				g.Members[0].BSDS = nil
			},
		},
	} {
		for i, change := range changes {
			g := newGroup()
			uncatalogue(&g.Members[1], 12)
			for _, m := range g.Members {
				log := m.BSDS.Archive[0][18]
				for _, kind := range []string{agentstate.PageSetBackup, agentstate.Shipped} {
					g.Notes = append(g.Notes, agentstate.Note{On: m.Name, Kind: kind, At: g.Observed.Add(-time.Hour), Position: log.Start.String(), Text: "lrsn=" + log.StartLRSN.String()})
				}
			}
			change(&g)
			inBothOrders(&g, func() {
				pl := plannerFor(t, &g, nil)
				got := findObject(t, sdk.Plan{Objects: pl.objects()}, kindRecoverySet, "QSG1")
				alarms := finding.Select(pl.findings(), []finding.Subject{{Code: finding.RecoverySetIncomplete, Object: "shipped set"}})
				worst, _ := finding.MaxSeverity(alarms)
				if got.Verdict != want || (worst == finding.Critical) != (want == "invalid") {
					t.Errorf("case %d of %s: got %+v, %v", i, want, got, alarms)
				}
			})
		}
	}
}

func TestGroupWithoutRecoverableStructure(t *testing.T) {
	if got := planText(t, exampleText(t, "RECOVER(YES)", "RECOVER(NO)"), nil).Objects[0]; got.Verdict != "no" {
		t.Errorf("got %+v", got)
	}
}
