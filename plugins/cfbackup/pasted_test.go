package cfbackup

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// minimalTranscript has only the one display that an administrator would paste.
const minimalTranscript = `>>> CLOCK 2026-05-28T02:00:00+02:00
>>> QSG QSG1 zos
>>> ZONE QSG1 Europe/Berlin
>>> MEMBER QMA1 QSG1 active
>>> MEMBER QMBK QSG1 active
>>> MQSC QSG1: DIS CFSTATUS(*) TYPE(BACKUP)
CFSTATUS(APPSTR1) TYPE(BACKUP) STATUS(ACTIVE) QMNAME(QMBK) BKUPTIME(20.00.00) BKUPDATE(2026-05-26)
BKUPSIZE(3) BKUPSRBA(000000529193) BKUPERBA(00000089C1E1) LOGS( QMBK,QMA1 )
`

// Lines in a started task's job log have no date.
func TestFailedBackupInJobLog(t *testing.T) {
	const (
		failed = "01.30.01 STC00123  CSQE106E +QMBK CSQELBK1 Unable to backup structure APPSTR1, reason=00C50D00\n"
		done   = "01.40.00 STC00123  CSQE121I +QMBK CSQELBK1 Backup of structure APPSTR1 completed at RBA=00000089C1E1, size 3 MB\n"
	)
	for name, test := range map[string]struct{ log, want string }{
		"no day":                 {failed, "on an unknown date"},
		"after a good one":       {done + failed, "START SMDSCONN"},
		"before a good one":      {failed + done, ""},
		"after a date line":      {"00.00.00 STC00123 ---- THURSDAY,  28 MAY 2026 ----\n" + failed, "failed at 2026-05-28 01:30:01"},
		"before the last backup": {"00.00.00 STC00123 ---- MONDAY,    25 MAY 2026 ----\n" + failed, ""},
	} {
		got := findingText(planText(t, minimalTranscript+">>> SYSLOG QMBK\n"+test.log, withBackupMember(nil)), finding.BackupFailed)
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

// No BSDS is needed to see that ARCRETN(1) is too short for a 30-hour-old backup.
func TestShortRetentionWithoutBSDS(t *testing.T) {
	plan := planText(t, minimalTranscript+`>>> MQSC QMA1: DISPLAY ARCHIVE
CSQJ322I +QMA1 DISPLAY ARCHIVE report ...
Parameter   Initial value          SET value
----------- ---------------------- ----------
ARCRETN     1
End of ARCHIVE report
`, withBackupMember(nil))
	if got := findingText(plan, finding.LogsExpire); !strings.Contains(got, "ARCRETN(1) keeps the archive logs of QMA1 for 24 h") {
		t.Error(dumpPlan(plan))
	}
}

// Truncated or contradictory output must never give the verdict yes.
func TestCorruptOutputIsNeverYes(t *testing.T) {
	const entry = "NONVSAM ------- MQP.QMA2.ARC2.A0000001\n"
	for name, change := range map[string][]string{
		"listed and not found":     {entry, "IDC3012I ENTRY MQP.QMA2.ARC2.A0000001 NOT FOUND\n" + entry},
		"no heading of archives":   {"ARCHIVE LOG COPY 2 DATA SETS", ""},
		"no status of active logs": {"STATUS=NOT REUSABLE", ""},
		"stopped, and more":        {"STATUS=NOT REUSABLE", "STATUS=STOPPED, NOT REUSABLE"},
		"no status of CSQ_ADMIN":   {"CFTYPE(ADMIN)\nSTATUS(ACTIVE)", "CFTYPE(ADMIN)"},
		"two widths":               {"Latest RBA=0000", "Latest RBA="},
	} {
		if summary := planText(t, exampleText(t, change...), withBackupMember(nil)).Objects[0]; summary.Verdict == yes.String() {
			t.Errorf("%s: %s", name, summary.Reason)
		}
	}
}
