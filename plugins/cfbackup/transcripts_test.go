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

// The transcript contains a published DISPLAY CFSTATUS sample verbatim: 12-digit RBAs, a
// 3.449 MB backup shown as BKUPSIZE(3), and one name in LOGS.
func TestPublishedBackup(t *testing.T) {
	plan := planText(t, readSample(t), map[string]any{"backup_queue_manager": "M60A"})
	if summary := plan.Objects[0]; summary.Name != "QSG6" || summary.Verdict != "yes" {
		t.Errorf("%s: %s\n%s", summary.Verdict, summary.Reason, dumpPlan(plan))
	}
	s := findObject(t, plan, kindStructure, "APLC4")
	for fact, want := range map[string]string{
		"backup_by": "M60A", "backup_start": "000000529193", "backup_end": "00000089C1E1", "backup_size": "3", "backup_ended": "2005-06-01 15:56:15",
		"backup_age": "4 min", "logs_of": "M60A", "image_in": "active logs", "cflevel": "4", "recover": "YES", "status": "ACTIVE",
		"image_estimate": "4.0 MiB (from the last BKUPSIZE)", "recover_now": "nothing to recover: RECOVER would be refused (CSQE102E)",
	} {
		if s.Facts[fact] != want {
			t.Errorf("%s %q, want %q", fact, s.Facts[fact], want)
		}
	}
	if got := formatCommands(plan); got != "M60A: BACKUP CFSTRUCT(APLC4) CMDSCOPE(M60A) EXCLINT(30)" {
		t.Errorf("%s\n%s", got, dumpPlan(plan))
	}
	if got := findingText(plan, finding.BackupFailed) + findingText(plan, finding.RecoverWouldFail) + findingText(plan, finding.RecoverNotKnown); got != "" {
		t.Error(got)
	}
}

// Formatting differences between releases must not change the plan.
func TestPublishedBackupInOtherForms(t *testing.T) {
	want := planText(t, readSample(t), map[string]any{"backup_queue_manager": "M60A"})
	for name, changes := range map[string][]string{
		"no connect id":   {"DETAILS 284", "DETAILS"},
		"no blanks":       {"LOGS( M60A )", "LOGS(M60A)"},
		"two names":       {"LOGS( M60A )", "LOGS( M60A,M60A )"},
		"one line":        {"QMNAME(M60A)\nBKUPTIME(15.56.15)\n", "QMNAME(M60A) BKUPTIME(15.56.15) "},
		"mixed case":      {"QUEUE MANAGERS IN GROUP", "Queue managers in group", "LOG STATUS REPORT", "Log status report"},
		"carriage return": {"\n", "\r\n"},
	} {
		text := readSample(t)
		for i := 0; i < len(changes); i += 2 {
			if !strings.Contains(text, changes[i]) {
				t.Fatalf("%s: the sample has no %q", name, changes[i])
			}
			text = strings.ReplaceAll(text, changes[i], changes[i+1])
		}
		if got := planText(t, text, map[string]any{"backup_queue_manager": "M60A"}); dumpPlan(got) != dumpPlan(want) {
			t.Errorf("%s:\n got %s\nwant %s", name, dumpPlan(got), dumpPlan(want))
		}
	}
}
