package cfbackup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

func readSample(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "qsg6.mqt"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// testdata/qsg6.mqt contains a publicly available sample of DISPLAY CFSTATUS output,
// unchanged. It has 12-digit log positions (RBAs), a 3.449 MB backup shown as
// BKUPSIZE(3), and one member in LOGS, the list of members whose logs a recovery needs.
// The plan must report these values, with the verdict "yes": the structures can be
// recovered.
func TestPublishedBackup(t *testing.T) {
	plan := planText(t, readSample(t), map[string]any{"backup_queue_manager": "M60A"})
	if summary := plan.Objects[0]; summary.Name != "QSG6" || summary.Verdict != "yes" {
		t.Errorf("group verdict %s (%s), want yes\n%s", summary.Verdict, summary.Reason, dumpPlan(plan))
	}
	s := findObject(t, plan, kindStructure, "APLC4")
	for name, want := range map[string]string{
		"backup_by": "M60A", "backup_start": "000000529193", "backup_end": "00000089C1E1", "backup_size": "3", "backup_ended": "2005-06-01 15:56:15",
		"backup_age_seconds": "225", "required_logs": "M60A", "cflevel": "4", "recover": "YES", "status": "ACTIVE", "recover_command": "",
	} {
		if s.Attributes[name] != want {
			t.Errorf("attribute %s = %q, want %q", name, s.Attributes[name], want)
		}
	}
	if got := formatCommands(plan); got != "M60A: BACKUP CFSTRUCT(APLC4) CMDSCOPE(M60A) EXCLINT(30)" {
		t.Errorf("planned commands: %s, want one backup on M60A\n%s", got, dumpPlan(plan))
	}
	if got := findingText(plan, finding.BackupFailed) + findingText(plan, finding.RecoverWouldFail) + findingText(plan, finding.RecoverabilityUnknown); got != "" {
		t.Errorf("unexpected findings: %q", got)
	}
}

// minimalTranscript contains the output of only one command, DISPLAY CFSTATUS, as an
// administrator might paste it.
const minimalTranscript = `>>> CLOCK 2026-05-28T02:00:00+02:00
>>> QSG QSG1 zos
>>> ZONE QSG1 Europe/Berlin
>>> MEMBER QMA1 QSG1 active
>>> MEMBER QMBK QSG1 active
>>> MQSC QSG1: DIS CFSTATUS(*) TYPE(BACKUP)
CFSTATUS(APPSTR1) TYPE(BACKUP) STATUS(ACTIVE) QMNAME(QMBK) BKUPTIME(20.00.00) BKUPDATE(2026-05-26)
BKUPSIZE(3) BKUPSRBA(000000529193) BKUPERBA(00000089C1E1) LOGS( QMBK,QMA1 )
`

// A failed backup must also be found in a queue manager's job log. Its lines have only a
// time; the date comes from a preceding date line, if there is one. An empty want means
// that no failure is reported.
func TestFailedBackupInJobLog(t *testing.T) {
	const (
		failed = "01.30.01 STC00123  CSQE106E +QMBK CSQELBK1 Unable to backup structure APPSTR1, reason=00C50D00\n"
		done   = "01.40.00 STC00123  CSQE121I +QMBK CSQELBK1 Backup of structure APPSTR1 completed at RBA=00000089C1E1, size 3 MB\n"
	)
	for name, test := range map[string]struct{ log, want string }{
		"failure without a date": {failed, "at an unknown time"},
		// START SMDSCONN is the finding's advice for reason 00C50D00.
		"failure after a successful backup":    {done + failed, "START SMDSCONN"},
		"failure before a successful backup":   {failed + done, ""},
		"failure after a date line":            {"00.00.00 STC00123 ---- THURSDAY,  28 MAY 2026 ----\n" + failed, "failed at 2026-05-28 01:30:01"},
		"failure dated before the last backup": {"00.00.00 STC00123 ---- MONDAY,    25 MAY 2026 ----\n" + failed, ""},
	} {
		got := findingText(planText(t, minimalTranscript+">>> SYSLOG QMBK\n"+test.log, withBackupMember(nil)), finding.BackupFailed)
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

// Archive logs that are retained for one day (ARCRETN(1)) expire too soon for a
// 30-hour-old backup. This must be reported even without the member's log inventory
// (BSDS).
func TestShortRetentionWithoutBSDS(t *testing.T) {
	plan := planText(t, minimalTranscript+`>>> MQSC QMA1: DISPLAY ARCHIVE
CSQJ322I +QMA1 DISPLAY ARCHIVE report ...
Parameter   Initial value          SET value
----------- ---------------------- ----------
ARCRETN     1
End of ARCHIVE report
`, withBackupMember(nil))
	if got := findingText(plan, finding.SegmentAtRisk); !strings.Contains(got, "QMA1: ARCRETN(1) keeps its archive logs for 24 h, but APPSTR1 needs them for 31 h") {
		t.Error(dumpPlan(plan))
	}
}

// Truncated or contradictory output must never give the verdict that the structures can
// be recovered. Each case is an old and a new text, which exampleText replaces in the
// example transcript.
func TestCorruptOutputIsNeverYes(t *testing.T) {
	const entry = "NONVSAM ------- MQP.QMA2.ARC2.A0000001\n"
	for name, change := range map[string][]string{
		"a data set is both listed and not found":     {entry, "IDC3012I ENTRY MQP.QMA2.ARC2.A0000001 NOT FOUND\n" + entry},
		"the heading of the archive logs is missing":  {"ARCHIVE LOG COPY 2 DATA SETS", ""},
		"the status of the active logs is missing":    {"STATUS=NOT REUSABLE", ""},
		"active log is both STOPPED and NOT REUSABLE": {"STATUS=NOT REUSABLE", "STATUS=STOPPED, NOT REUSABLE"},
		"no status of CSQ_ADMIN":                      {"CFTYPE(ADMIN)\nSTATUS(ACTIVE)", "CFTYPE(ADMIN)"},
		"RBAs of different widths":                    {"Latest RBA=0000", "Latest RBA="},
	} {
		if summary := planText(t, exampleText(t, change...), withBackupMember(nil)).Objects[0]; summary.Verdict == yes.String() {
			t.Errorf("%s: the verdict is yes (%s), want another verdict", name, summary.Reason)
		}
	}
}
