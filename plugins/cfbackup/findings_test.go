package cfbackup

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// Each case changes a healthy queue-sharing group (see newGroup) and names the finding
// that must result. The healthy group itself must give only the two findings in
// alwaysReported.
//
// Structures[0] is APP1. Members[0] to Members[2] are QMA1, QMA2 and QMBK; QMBK takes the
// backups. The BSDS is a member's list of its log data sets. Message CSQE120I reports the
// start of a backup, and CSQE106E its failure.
func TestFindings(t *testing.T) {
	addEvent := func(g *zos.Group, id string, age time.Duration, values map[string]string) {
		g.Events = append(g.Events, zos.Event{Member: "QMBK", ID: id, Structure: "APP1", At: mq.Timestamp{Time: g.Now.Add(-age)}, Values: values})
	}
	tests := map[string]struct {
		settings map[string]any // task settings
		change   func(*zos.Group)
		code     finding.Code // the expected finding; empty for the healthy group
		want     string       // substring of the finding's text
	}{
		"healthy":                            {nil, func(*zos.Group) {}, "", ""},
		"never backed up":                    {nil, func(g *zos.Group) { g.Structures[0].Backup = zos.Backup{Known: true, Status: zos.None} }, finding.NeverBackedUp, "APP1"},
		"first backup hangs":                 {nil, func(g *zos.Group) { g.Structures[0].Backup = zos.Backup{Known: true, Status: zos.InBackup} }, finding.NeverBackedUp, "APP1"},
		"needed log missing":                 {nil, func(g *zos.Group) { moveBackupToArchive(g); uncatalogue(&g.Members[2], 5) }, finding.RecoverWouldFail, "the log of QMBK"},
		"a BSDS not read":                    {nil, func(g *zos.Group) { g.Members[0].BSDS = nil }, finding.RecoverabilityUnknown, "QMA1"},
		"backup failed":                      {nil, func(g *zos.Group) { addEvent(g, "CSQE106E", 0, map[string]string{"REASON": "00C510AB"}) }, finding.BackupFailed, "enlarge the region of QMBK"},
		"backup running":                     {nil, func(g *zos.Group) { g.Structures[0].Status = zos.InBackup }, finding.BackupRunning, "APP1"},
		"backup stuck":                       {nil, func(g *zos.Group) { g.Structures[0].Status = zos.InBackup; addEvent(g, "CSQE120I", 2*time.Hour, nil) }, finding.BackupStuck, "QMBK has been backing it up"},
		"structure failed":                   {nil, func(g *zos.Group) { g.Structures[0].Status = zos.Failed }, finding.StructureFailed, "APP1 has failed. To recover it, issue RECOVER CFSTRUCT(APP1) TYPE(NORMAL)"},
		"logging suspended":                  {nil, func(g *zos.Group) { g.Members[1].Log.Suspended = zos.Yes }, finding.LogWriteSuspended, "QMA2"},
		"no eligible member":                 {nil, func(g *zos.Group) { g.Members[2].Status = zos.MemberFailed }, finding.NoBackupMember, "eligible but not configured: QMA1, QMA2"},
		"fallback member":                    {map[string]any{"fallback_queue_managers": []string{"QMA1"}}, func(g *zos.Group) { g.Members[2].Status = zos.MemberFailed }, finding.FallbackMemberUsed, "QMA1 takes backups instead of QMBK: state: FAILED"},
		"backup not archived":                {nil, func(g *zos.Group) { setBackupAge(g, 0, 3*time.Hour) }, finding.ImageNotArchived, "APP1 are only in the active logs of QMBK"},
		"MAXARCH keeps too few archive logs": {nil, func(g *zos.Group) { setBackupAge(g, 0, 50*time.Minute); g.Members[1].Log.Parameters["MAXARCH"] = "1" }, finding.NeededLogsExpire, "holds 1 archive logs"},
	}
	alwaysReported := map[finding.Code]bool{finding.NotRecoverable: true, finding.BackupMemberHasTraffic: true}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := newGroup()
			test.change(&g)
			pl := plannerFor(t, &g, withBackupMember(test.settings))
			var texts []string
			for _, f := range pl.findings(pl.buildSchedule()) {
				if f.Code == test.code {
					texts = append(texts, f.Message)
				}
				if test.code == "" && !alwaysReported[f.Code] {
					t.Errorf("unexpected finding: %+v", f)
				}
			}
			if test.code != "" && !strings.Contains(strings.Join(texts, "\n"), test.want) || test.code != "" && len(texts) == 0 {
				t.Errorf("%s findings: %q, want one that contains %q", test.code, texts, test.want)
			}
		})
	}
}

func TestFailureBeforeLastBackupIsIgnored(t *testing.T) {
	g := newGroup()
	setBackupAge(&g, 0, time.Minute)
	g.Events = []zos.Event{{Member: "QMBK", ID: "CSQE106E", Structure: "APP1", At: mq.Timestamp{Time: g.Now.Add(-2 * time.Minute)}}}
	pl := plannerFor(t, &g, withBackupMember(nil))
	if got := pl.backupFailureFindings(g.Structures[0]); len(got) > 0 {
		t.Errorf("unexpected findings: %+v", got)
	}
}

// The explanation of a failed backup's reason code must give the remedy, with the
// structure "A" and the member "Q" filled in and no placeholder left.
func TestExplainReason(t *testing.T) {
	for reason, want := range map[string]string{
		"00C50D00": "START SMDSCONN(*) CFSTRUCT(A) CMDSCOPE(Q)", "00c50006": "Db2", "00C510AB": "region of Q", "00C50050": "CSQE131I", "00C5005B": "SHAREOPTIONS", "": "not known",
	} {
		if got := explainReason(reason, "A", "Q"); !strings.Contains(got, want) || strings.ContainsAny(got, "{}%") {
			t.Errorf("explainReason(%q) = %q, want it to contain %q", reason, got, want)
		}
	}
}

// A member that has run out of active log space (CSQJ111A), with a full log still waiting
// to be archived, must give a critical finding.
func TestMemberFailureIsReported(t *testing.T) {
	const header = ">>> SYSLOG QMA2\n"
	// Add the message to the system log of QMA2 in the example transcript, and change the
	// number of full active logs from 0 to 1.
	plan := planText(t, exampleText(t, header, header+"CSQJ111A !QMA2 OUT OF SPACE\n", "0 of 4", "1 of 4"), withBackupMember(nil))
	for _, f := range plan.Findings {
		if f.Code == finding.LogError && f.Severity == finding.Critical {
			return
		}
	}
	t.Errorf("no critical log-error in %v", plan.Findings)
}
