package cfbackup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// findAction returns the first action whose command starts with prefix.
func findAction(t *testing.T, plan sdk.Plan, prefix string) sdk.Action {
	t.Helper()
	for _, a := range plan.Actions {
		if strings.HasPrefix(a.Command.Text, prefix) {
			return a
		}
	}
	t.Fatalf("no %s in %s", prefix, formatCommands(plan))
	return sdk.Action{}
}

const (
	// Fragments of the example transcript that the tests replace. backupRow and
	// summaryRow are the DISPLAY CFSTATUS output for the structure APPSTR1: its last
	// backup and its status. syslogEnd is the header of the block that follows the system
	// log.
	backupRow  = "QMNAME(QMBK)\nBKUPTIME(01.57.00)\nBKUPDATE(2026-05-28)\nBKUPSIZE(0)\nBKUPSRBA(0000001C03551EAC)\nBKUPERBA(0000001C035A8504)"
	syslogEnd  = ">>> HISTORY QSG1"
	summaryRow = "CFSTATUS(APPSTR1)\nTYPE(SUMMARY)\nCFTYPE(APPL)\nSTATUS(ACTIVE)"
)

// shiftRBAs moves the backup in row to later log positions (RBAs).
func shiftRBAs(row string) string { return strings.ReplaceAll(row, "0000001C03", "0000001C05") }

// syslogLine returns a SYSLOG line followed by syslogEnd. Replacing syslogEnd with the
// result appends the line to the example's system log.
func syslogLine(at, text string) string {
	return fmt.Sprintf("N 4000000 SYSA     2026148 %s.00 STC00123 00000090  %s\n%s", at, text, syslogEnd)
}

// A backup counts as done only if DISPLAY CFSTATUS shows a new member or RBA range
// (QMNAME, BKUPSRBA, BKUPERBA). Neither CSQ9022I, which only says that the command was
// accepted, nor a new BKUPTIME is enough. Failures are detected from console messages.
func TestConfirmBackup(t *testing.T) {
	action := findAction(t, planText(t, exampleText(t), withBackupMember(nil)), "BACKUP CFSTRUCT(APPSTR1)")
	newBackupRow := strings.NewReplacer("01.57.00", "02.00.40", "BKUPSRBA(0000001C03551EAC)",
		"BKUPSRBA(0000001C03900000)", "BKUPERBA(0000001C035A8504)", "BKUPERBA(0000001C03990000)").Replace(backupRow)
	failed := "CSQE106E !QMBK CSQELBK1 Unable to backup structure APPSTR1, reason=00C50D00"
	inUse := "CSQE101I !QMBK CSQERCFT Unable to backup or recover structure APPSTR1, structure in use"
	tests := map[string]struct {
		changes  []string // pairs of old and new text to replace in the example transcript
		state    sdk.State
		evidence string
	}{
		"the last backup is unchanged":         {nil, sdk.Pending, "is unchanged"},
		"the command was only accepted":        {[]string{syslogEnd, syslogLine("02:00:10", "CSQ9022I !QMBK CSQELRBK ' BACKUP CFSTRUCT' NORMAL COMPLETION")}, sdk.Pending, ""},
		"only the time changed":                {[]string{"BKUPTIME(01.57.00)", "BKUPTIME(02.00.40)"}, sdk.Pending, ""},
		"new backup":                           {[]string{backupRow, newBackupRow}, sdk.Done, "QMBK 0000001C03900000 to 0000001C03990000"},
		"new backup in the same second":        {[]string{backupRow, strings.Replace(newBackupRow, "02.00.40", "01.57.00", 1)}, sdk.Done, ""},
		"new backup by another member":         {[]string{backupRow, strings.Replace(newBackupRow, "QMBK", "QMA1", 1)}, sdk.Done, "taken by QMA1 instead of QMBK"},
		"older backup by another member":       {[]string{backupRow, strings.NewReplacer("QMBK", "QMA1", "01.57.00", "00.57.00").Replace(backupRow)}, sdk.Unknown, "reverted to an older one"},
		"undated backup by another member":     {[]string{backupRow, strings.NewReplacer("QMBK", "QMA1", "01.57.00", " ").Replace(shiftRBAs(backupRow))}, sdk.Unknown, "may have reverted"},
		"older backup":                         {[]string{backupRow, strings.NewReplacer("1C03551EAC", "1C03451EAC", "1C035A8504", "1C034A8504").Replace(backupRow)}, sdk.Unknown, "reverted to an older one"},
		"the backup is running":                {[]string{summaryRow, strings.Replace(summaryRow, "ACTIVE", "INBACKUP", 1), syslogEnd, syslogLine("02:00:10", "CSQE120I !QMBK CSQELBK1 Backup of structure APPSTR1 started at RBA=0000001C03900000")}, sdk.Pending, "QMBK has been backing it up since 2026-05-28 02:00:10"},
		"the backup failed":                    {[]string{syslogEnd, syslogLine("02:00:10", failed)}, sdk.Failed, "START SMDSCONN(*) CFSTRUCT(APPSTR1) CMDSCOPE(QMBK)"},
		"another structure failed":             {[]string{syslogEnd, syslogLine("02:00:10", strings.Replace(failed, "APPSTR1", "CSQSYSAPPL", 1))}, sdk.Pending, ""},
		"unknown reason code":                  {[]string{syslogEnd, syslogLine("02:00:10", strings.Replace(failed, "00C50D00", "00C5FFFF", 1))}, sdk.Failed, "00C5FFFF; Look up the reason code"},
		"structure was in use":                 {[]string{syslogEnd, syslogLine("02:00:10", inUse)}, sdk.Retry, "no longer in use"},
		"structure still in use":               {[]string{syslogEnd, syslogLine("02:00:10", inUse), summaryRow, strings.Replace(summaryRow, "ACTIVE", "INRECOVER", 1)}, sdk.Failed, "INRECOVER"},
		"the member was stopped":               {[]string{"QMBK   3 !QMBK    ACTIVE  ", "QMBK   3 !QMBK    INACTIVE"}, sdk.Failed, "INACTIVE"},
		"another member failed to back up":     {[]string{syslogEnd, syslogLine("02:00:10", strings.Replace(failed, "!QMBK", "!QMA1", 1))}, sdk.Pending, ""},
		"only the end moved":                   {[]string{"BKUPERBA(0000001C035A8504)", "BKUPERBA(0000001C035A9000)"}, sdk.Unknown, "may have reverted"},
		"new backup without an end":            {[]string{backupRow, strings.Replace(newBackupRow, "1C03990000", "0000000000", 1)}, sdk.Pending, ""},
		"the member failed":                    {[]string{"QMBK   3 !QMBK    ACTIVE", "QMBK   3 !QMBK    FAILED"}, sdk.Failed, "00C510AB"},
		"DISPLAY CFSTATUS fails":               {[]string{">>> MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(BACKUP)", ">>> ERROR MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(BACKUP)"}, sdk.Unknown, "did not report"},
		"new backup despite a failure message": {[]string{backupRow, newBackupRow, syslogEnd, syslogLine("02:00:10", failed)}, sdk.Done, ""},
		"different RBA width":                  {[]string{"BKUPSRBA(0000001C03551EAC)\nBKUPERBA(0000001C035A8504)", "BKUPSRBA(001C03551EAC)\nBKUPERBA(001C035A8504)"}, sdk.Pending, ""},
		"upper-case message":                   {[]string{syslogEnd, syslogLine("02:00:10", strings.ToUpper(failed))}, sdk.Failed, "00C50D00"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			tr := plantest.Parse(t, exampleText(t, test.changes...))
			got, err := Plugin{}.Confirm(t.Context(), action, plantest.NewHost(tr.Player()))
			if err != nil || got.State != test.state || !strings.Contains(got.Evidence, test.evidence) || got.Action != action.ID {
				t.Errorf("Confirm = %+v, %v; want state %s with evidence %q", got, err, test.state, test.evidence)
			}
			if got.State == sdk.Pending && got.PollAfter <= 0 {
				t.Error("pending result has no poll interval")
			}
		})
	}
}

// A failure message that was logged before the plan was made does not fail the action.
//
// The test also checks Action.Items. They must include the time of the last failure
// message, but not the time of planning. The agent resends an action whose outcome is
// unknown only if its Items have changed, so a new failure must change them, and the mere
// passing of time must not.
func TestConfirmIgnoresOldFailure(t *testing.T) {
	old := syslogLine("01:59:00", "CSQE106E !QMBK CSQELBK1 Unable to backup structure APPSTR1, reason=00C50006")
	before := exampleText(t, syslogEnd, old)
	action := findAction(t, planText(t, before, withBackupMember(nil)), "BACKUP CFSTRUCT(APPSTR1)")
	got, err := Plugin{}.Confirm(t.Context(), action, plantest.NewHost(plantest.Parse(t, before).Player()))
	if err != nil || got.State != sdk.Pending {
		t.Errorf("Confirm = %+v, %v; want pending", got, err)
	}
	withoutFailure := findAction(t, planText(t, exampleText(t), withBackupMember(nil)), "BACKUP CFSTRUCT(APPSTR1)")
	plannedLater := findAction(t, planText(t, exampleText(t, "CLOCK 2026-05-28T02:00:00", "CLOCK 2026-05-28T02:20:00"), withBackupMember(nil)), "BACKUP CFSTRUCT(APPSTR1)")
	if fmt.Sprint(withoutFailure.Items) != fmt.Sprint(plannedLater.Items) {
		t.Errorf("the items changed with the planning time:\n%v\n%v", withoutFailure.Items, plannedLater.Items)
	}
	if fmt.Sprint(withoutFailure.Items) == fmt.Sprint(action.Items) {
		t.Error("the failure does not show in the items")
	}
}

// ARCHIVE LOG is done when the member writes to the next active log (DS02 instead of
// DS01) and all full active logs have been archived (offloaded).
func TestConfirmArchiveLog(t *testing.T) {
	plan := planText(t, exampleText(t), withBackupMember(map[string]any{"recovery_set": true}))
	action := findAction(t, plan, "ARCHIVE LOG CMDSCOPE(QMA1)")
	copy1, copy2 := "MQP.QMA1.LOGCOPY1.DS01\n", "MQP.QMA1.LOGCOPY2.DS01\n"
	logSwitch := []string{"   " + copy1, "   " + strings.Replace(copy1, "DS01", "DS02", 1), "   " + copy2, "   " + strings.Replace(copy2, "DS01", "DS02", 1)}
	for name, test := range map[string]struct {
		changes []string
		state   sdk.State
	}{
		"the log has not switched":                     {nil, sdk.Pending},
		"the log has switched and is archived":         {logSwitch, sdk.Done},
		"the log has switched but is not archived yet": {append([]string{"Full logs to offload - 0 of 4", "Full logs to offload - 1 of 4"}, logSwitch...), sdk.Pending},
		"only one copy has switched":                   {logSwitch[:2], sdk.Pending},
		"DISPLAY LOG fails":                            {[]string{">>> MQSC QSG1: DISPLAY LOG CMDSCOPE(*)", ">>> ERROR MQSC QSG1: DISPLAY LOG CMDSCOPE(*)"}, sdk.Unknown},
	} {
		got, err := Plugin{}.Confirm(t.Context(), action, plantest.NewHost(plantest.Parse(t, exampleText(t, test.changes...)).Player()))
		if err != nil || got.State != test.state {
			t.Errorf("%s: Confirm = %+v, %v; want state %s", name, got, err, test.state)
		}
	}
}

func TestConfirmRejectsInvalidAction(t *testing.T) {
	valid := findAction(t, planText(t, exampleText(t), withBackupMember(nil)), "BACKUP")
	for name, change := range map[string]func(*sdk.Action){
		"another command": func(a *sdk.Action) { a.Command.Text = "ALTER SMDS(QMA1) CFSTRUCT(APPSTR1) DSBUFS(10)" },
		"no command":      func(a *sdk.Action) { a.Command.Text = "" },
		"another kind":    func(a *sdk.Action) { a.Kind = sdk.KindDelete },
		"the first item, which names the group, is missing": func(a *sdk.Action) { a.Items = a.Items[1:] },
		"truncated RBA": func(a *sdk.Action) {
			a.Items = []string{"group QSG1", "qmname QMBK", "bkupsrba 1C0", "bkuperba 1C1"}
		},
	} {
		a := valid
		change(&a)
		if got, err := (Plugin{}).Confirm(t.Context(), a, plantest.NewHost(plantest.Parse(t, exampleText(t)).Player())); err == nil {
			t.Errorf("%s: Confirm = %+v, want an error", name, got)
		}
	}
}

func TestConfirmNeedsCompleteData(t *testing.T) {
	g := newGroup()
	undated := baseline{backup: zos.Backup{QueueManager: "QMA1"}}
	switched := baseline{activeLogs: []string{"EARLIER"}}
	g.Members[0].Log.Copies = nil
	g.Members[1].Log.ToOffload = zos.Number{}
	g.Structures[1].Backup.Start = zos.Position{}
	for i, got := range []sdk.Result{
		undated.checkBackup(&g, sdk.Action{Object: "APP1"}),
		undated.checkBackup(&g, sdk.Action{Object: "GONE"}),
		baseline{backup: g.Structures[0].Backup}.checkBackup(&g, sdk.Action{Object: "APP2"}),
		switched.checkArchiveLog(&g, sdk.Action{QueueManager: "QMA1"}),
		switched.checkArchiveLog(&g, sdk.Action{QueueManager: "QMA2"}),
		undated.checkArchiveLog(&g, sdk.Action{QueueManager: "QMBK"}),
	} {
		if got.State == sdk.Done {
			t.Errorf("case %d: got %+v", i, got)
		}
	}
}
