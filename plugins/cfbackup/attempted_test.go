package cfbackup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// After a failed RECOVER the verdict is unknown even if all logs are available (APAR
// PH63327), until the next successful recovery or backup.
func TestRecoverFailed(t *testing.T) {
	line := func(at, text string) string {
		return fmt.Sprintf("N 4000000 SYSA     2026148 %s STC00123 00000090  %s\n", at, text)
	}
	const failed = "CSQE158E !QMA1 CSQERCFT Recovery of structure APPSTR1 failed, reason=00D10901"
	unread := line("01:59:01.00", "CSQJ077E !QMA1 LOG OR BSDS READ ERROR FOR QMGR QMA2, REASON CODE=00D10901")
	for name, test := range map[string]struct{ log, verdict, reason string }{
		"none":                 {"", "yes", ""},
		"failed":               {unread + line("01:59:01.10", failed), "not known", "RECOVER failed on QMA1 at 2026-05-28 01:59:01.100 (CSQE158E, reason 00D10901): CSQJ077E !QMA1 LOG OR BSDS READ ERROR FOR QMGR QMA2"},
		"without CSQJ077E":     {line("01:59:01.10", failed), "not known", "(CSQE158E, reason 00D10901); it is unknown whether the cause has been fixed"},
		"another structure":    {unread + line("01:59:01.10", strings.Replace(failed, "APPSTR1", "APPSTR2", 1)), "yes", ""},
		"before the backup":    {unread + line("01:50:00.00", failed), "yes", ""},
		"wrapped in a job log": {"00.00.01 STC00123 ---- THURSDAY,  28 MAY 2026 ----\n01.59.00 STC00123  " + strings.Replace(failed, " APPSTR1", "  521\n   521             APPSTR1", 1) + "\n", "not known", "01:59:00 (CSQE158E, reason 00D10901)"},
		"no date":              {failed + "\n", "not known", "at an unknown time"},
		"no date, recovered":   {failed + "\nCSQE131I !QMA1 Recovery of structure APPSTR1 completed\n", "yes", ""},
		"continuation lost":    {line("01:59:01.10", "CSQE158E !QMA1 CSQERCFT Recovery of structure 521"), "not known", "CSQE158E"},
		"succeeded later":      {line("01:59:01.10", failed) + line("01:59:30.00", "CSQE131I !QMA1 CSQERCF2 Recovery of structure APPSTR1 completed"), "yes", ""},
		"succeeded earlier":    {line("01:58:01.10", "CSQE131I !QMA1 CSQERCF2 Recovery of structure APPSTR1 completed") + line("01:59:30.00", failed), "not known", "CSQE158E"},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planText(t, exampleText(t, ">>> SYSLOG QMA1   # messages that nobody asked for\n", ">>> SYSLOG QMA1   # messages that nobody asked for\n"+test.log), withBackupMember(nil))
			s := findObject(t, plan, kindStructure, "APPSTR1")
			if s.Verdict != test.verdict || test.reason != "" && !strings.Contains(s.Reason, test.reason) {
				t.Errorf("%s: %s", s.Verdict, s.Reason)
			}
			if got := findingText(plan, finding.RecoverNotKnown); (got == "") != (test.verdict == "yes") {
				t.Errorf("finding %q", got)
			}
		})
	}
}

func TestStructureStuckInUse(t *testing.T) {
	refused := func(at string) string {
		return "2026-05-28 " + at + " CSQE101I !QMBK CSQELRBK Unable to back up or recover structure APPSTR1, structure in use\n"
	}
	const header, started = ">>> SYSLOG QMBK\n", "2026-01-28 02:00:00"
	for name, test := range map[string]struct {
		log, started string
		stuck        bool
	}{
		"for hours":         {refused("02:10:00") + refused("04:29:00"), started, true},
		"once":              {refused("02:10:00"), started, false},
		"briefly":           {refused("02:10:00") + refused("02:15:00"), started, false},
		"backup in between": {refused("01:10:00") + refused("04:29:00"), started, false},
		"member restarted":  {refused("02:10:00") + refused("04:10:00"), "2026-05-28 04:20:00", false},
	} {
		plan := planText(t, exampleText(t, header, header+test.log, started, test.started, "CLOCK 2026-05-28T02:00", "CLOCK 2026-05-28T04:30"), withBackupMember(nil))
		alerted := findingText(plan, finding.BackupStuck) != ""
		planned := strings.Contains(formatCommands(plan), "CFSTRUCT(APPSTR1)")
		recoverable := findObject(t, plan, kindStructure, "APPSTR1").Verdict == "yes"
		if alerted != test.stuck || planned == test.stuck || recoverable == test.stuck {
			t.Errorf("%s: alerted %v, backup planned %v, recoverable %v", name, alerted, planned, recoverable)
		}
	}
}
