package cfbackup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// moveBackupToArchive makes it look as if the first structure's backup is old enough to
// be in the sixth-newest archive log, so that recovery needs archive logs. It returns
// that structure.
func moveBackupToArchive(g *zos.Group) *zos.Structure {
	s := &g.Structures[0]
	member, _ := g.Member(s.Backup.QueueManager)
	log := member.BSDS.Archive[0][len(member.BSDS.Archive[0])-6]
	s.Backup.Start, s.Backup.End = log.Start, log.Start
	for i := range g.Repository {
		if g.Repository[i].Structure == s.Name {
			g.Repository[i].Start, g.Repository[i].End = s.Backup.Start, s.Backup.End
		}
	}
	for i := range g.Members {
		g.Members[i].Usage.Structures = zos.OldestLRSN{From: log.StartLRSN, Printed: true}
	}
	return s
}

// uncatalogue makes a member's nth-newest archive log missing: it removes both copies of
// the log from the z/OS catalog, the index of existing data sets.
func uncatalogue(m *zos.Member, n int) {
	for c := range bsds.Copies {
		name := m.BSDS.Archive[c][len(m.BSDS.Archive[c])-n].DataSet
		m.Archives.Missing = append(m.Archives.Missing, name)
		var remaining []idcams.NonVSAM
		for _, e := range m.Archives.NonVSAM {
			if e.Name != name {
				remaining = append(remaining, e)
			}
		}
		m.Archives.NonVSAM = remaining
	}
}

// Each case changes a healthy group (see newGroup) and gives the expected answer to
// whether RECOVER CFSTRUCT would succeed for the first structure. In the group:
//
//   - Members holds QMA1, QMA2 and QMBK, in this order. QMBK took the backup.
//   - The backup is in QMBK's sixth-newest archive log, so the fifth-newest is needed and
//     the twelfth-newest is not.
//   - Repository holds the rows of the backup table, the Db2 table in which MQ records
//     backups.
//   - Backup.Logs (LOGS in MQ's output) names the members whose logs the recovery reads.
func TestReadiness(t *testing.T) {
	tests := map[string]struct {
		change func(*zos.Group, *zos.Structure)
		want   answer
		reason string // substring of the reasons
	}{
		"healthy":                                 {func(*zos.Group, *zos.Structure) {}, yes, ""},
		"never backed up":                         {func(_ *zos.Group, s *zos.Structure) { s.Backup = zos.Backup{Known: true, Status: zos.None} }, no, "never backed up"},
		"backup not reported":                     {func(_ *zos.Group, s *zos.Structure) { s.Backup = zos.Backup{} }, unknown, "last backup is unknown"},
		"being recovered":                         {func(_ *zos.Group, s *zos.Structure) { s.Status = zos.InRecover }, no, "CSQE101I"},
		"CFLEVEL not reported":                    {func(_ *zos.Group, s *zos.Structure) { s.Defined.Level = zos.Number{} }, unknown, "CFLEVEL"},
		"no row in the backup table":              {func(g *zos.Group, s *zos.Structure) { g.Repository = g.Repository[1:] }, no, "CSQE109E"},
		"backup table names another member":       {func(g *zos.Group, s *zos.Structure) { g.Repository[0].QueueManager = "QMA1" }, unknown, "a different backup"},
		"backup table not read":                   {func(g *zos.Group, s *zos.Structure) { g.Repository, g.HasRepository = nil, false }, unknown, "was not read"},
		"backup table has another start":          {func(g *zos.Group, _ *zos.Structure) { g.Repository[0].Start = g.Repository[1].Start }, unknown, "a different backup"},
		"backup table has another end":            {func(g *zos.Group, _ *zos.Structure) { g.Repository[0].End = g.Repository[1].End }, unknown, "a different backup"},
		"only the backup status shows a recovery": {func(_ *zos.Group, s *zos.Structure) { s.Backup.Status = zos.InRecover }, no, "CSQE101I"},
		"a member could not read the log": {func(g *zos.Group, s *zos.Structure) {
			g.Events = []zos.Event{{ID: "CSQE112E", Structure: s.Name}}
		}, unknown, "CSQE112E"},
		"only stopped members have Db2": {func(g *zos.Group, _ *zos.Structure) {
			forEachMember(g, func(m *zos.Member) { m.Status = zos.MemberInactive })
		}, no, "00C50006"},
		"a doubt does not hide a loss": {func(g *zos.Group, s *zos.Structure) {
			g.Members[0].BSDS = nil
			g.Structures[1].Status = zos.Unknown
			uncatalogue(&g.Members[2], 5)
		}, no, "not catalogued"},
		"a log is missing on a member whose connection failed": {func(g *zos.Group, s *zos.Structure) {
			s.Backup.Logs = []string{"QMBK"}
			s.Connections = []zos.StructureConnection{{Member: "QMBK"}, {Member: "QMA1", Status: zos.Failed}}
			uncatalogue(&g.Members[0], 4)
		}, unknown, "QMA1"},
		"Db2 has ended": {func(g *zos.Group, _ *zos.Structure) {
			forEachMember(g, func(m *zos.Member) { m.DB2Connection = "PENDING" })
		}, no, "00C50006"},
		"Db2 status not reported":                       {func(g *zos.Group, _ *zos.Structure) { forEachMember(g, func(m *zos.Member) { m.DB2Connection = "" }) }, unknown, "Db2"},
		"a BSDS is missing":                             {func(g *zos.Group, _ *zos.Structure) { g.Members[0].BSDS = nil }, unknown, "QMA1"},
		"backup member's BSDS missing":                  {func(g *zos.Group, _ *zos.Structure) { g.Members[2].BSDS = nil }, unknown, "QMBK"},
		"the recovery needs the log of a former member": {func(_ *zos.Group, s *zos.Structure) { s.Backup.Logs = append(s.Backup.Logs, "QMZ9") }, unknown, "no longer in the group"},
		"needed log missing in both copies":             {func(g *zos.Group, _ *zos.Structure) { uncatalogue(&g.Members[2], 5) }, no, "not catalogued"},
		"missing log is not needed":                     {func(g *zos.Group, _ *zos.Structure) { uncatalogue(&g.Members[2], 12) }, yes, ""},
		"being backed up":                               {func(_ *zos.Group, s *zos.Structure) { s.Status = zos.InBackup }, yes, ""},
		"a late backup may hang": {func(g *zos.Group, s *zos.Structure) {
			s.Status = zos.InBackup
			setBackupAge(g, slices.IndexFunc(g.Structures, zos.Structure.IsInBackup), 2*time.Hour)
		}, unknown, "CSQE101I"},
		"a backup hangs": {func(g *zos.Group, s *zos.Structure) {
			s.Status = zos.InBackup
			g.Events = []zos.Event{{Member: "QMBK", ID: "CSQE120I", Structure: s.Name, At: mq.Timestamp{Time: g.Now.Add(-2 * time.Hour)}}}
		}, unknown, "has been backing it up"},
		"a data set is disabled":                  {func(g *zos.Group, _ *zos.Structure) { g.DataSets[0].Access = "DISABLED" }, unknown, "ACCESS(ENABLED)"},
		"structure status unknown":                {func(_ *zos.Group, s *zos.Structure) { s.Status = zos.Unknown }, unknown, "UNKNOWN"},
		"the administration structure has failed": {func(g *zos.Group, _ *zos.Structure) { g.Admin.Status = zos.Failed }, unknown, "CSQ_ADMIN"},
		"unreadable response": {func(g *zos.Group, _ *zos.Structure) {
			g.Findings = append(g.Findings, finding.New(finding.ResponseInvalid, "it is shown twice"))
		}, unknown, "shown twice"},
		"the backup ends after the end of the log": {func(g *zos.Group, s *zos.Structure) {
			s.Backup.End, _ = g.Members[2].Log.Latest.Add(1 << 20)
			g.Repository[0].End = s.Backup.End
		}, unknown, "after the latest RBA"},
		"catalog entries are newer than the logs": {func(g *zos.Group, _ *zos.Structure) {
			for i := range g.Members[2].Archives.NonVSAM {
				g.Members[2].Archives.NonVSAM[i].Creation = g.Observed.Add(12 * day)
			}
		}, unknown, "catalog does not show"},
		"a member reports an older LRSN whose log is missing": {func(g *zos.Group, s *zos.Structure) {
			s.Backup.EndedAt.Time = s.Backup.EndedAt.Add(-time.Hour)
			logs := g.Members[2].BSDS.Archive[0]
			g.Members[0].Usage.Structures.From = logs[len(logs)-12].StartLRSN
			uncatalogue(&g.Members[2], 12)
		}, unknown, "not catalogued"},
		"a newer LRSN from one member does not hide a missing log": {func(g *zos.Group, _ *zos.Structure) {
			logs := g.Members[2].BSDS.Archive[0]
			g.Members[0].Usage.Structures.From = logs[len(logs)-6].EndLRSN
			uncatalogue(&g.Members[2], 7)
		}, unknown, "not catalogued"},
		"newer row in the backup table": {func(g *zos.Group, _ *zos.Structure) {
			row := g.Repository[0]
			row.QueueManager, row.At.Time = "QMA1", row.At.Add(time.Minute)
			g.Repository = append(g.Repository, row)
		}, unknown, "a different backup"},
		"archive log was never catalogued": {func(g *zos.Group, _ *zos.Structure) {
			uncatalogue(&g.Members[2], 5)
			for c := range bsds.Copies {
				logs := g.Members[2].BSDS.Archive[c]
				logs[len(logs)-5].Catalogued = bsds.No
			}
		}, unverified, "CATALOG(NO)"},
		"a log is missing on a member that is not listed in LOGS": {func(g *zos.Group, s *zos.Structure) {
			s.Backup.Logs = []string{"QMBK"}
			uncatalogue(&g.Members[0], 4)
		}, unknown, "QMA1"},
		"the BSDS no longer lists the needed logs": {func(g *zos.Group, _ *zos.Structure) {
			for c := range bsds.Copies {
				g.Members[2].BSDS.Archive[c] = g.Members[2].BSDS.Archive[c][22:] // drop the 22 oldest logs
			}
		}, no, "QMBK"},
		"the BSDS of QMBK has no LRSNs": {func(g *zos.Group, _ *zos.Structure) {
			for c := range bsds.Copies {
				for i := range g.Members[2].BSDS.Archive[c] {
					g.Members[2].BSDS.Archive[c][i].StartLRSN, g.Members[2].BSDS.Archive[c][i].EndLRSN = bsds.LRSN{}, bsds.LRSN{}
				}
			}
		}, unknown, "LRSN"},
		"the log has advanced past the last data set in the BSDS": {func(g *zos.Group, _ *zos.Structure) {
			end := currentLog(g.Members[0].BSDS).End
			g.Members[0].Log.Latest, _ = end.Add(1 << 20)
		}, unknown, "ends earlier"},
		"current time unknown": {func(g *zos.Group, _ *zos.Structure) { g.Observed = time.Time{} }, unknown, "age of its backup"},
		"a backup in the future": {func(g *zos.Group, s *zos.Structure) {
			s.Backup.EndedAt = mq.Timestamp{Time: s.Backup.EndedAt.Add(day)}
		}, unknown, "age of its backup"},
		"the backup has no start RBA": {func(g *zos.Group, s *zos.Structure) { s.Backup.Start = zos.Position{} }, unknown, ""},
		"a member never used the structure": {func(g *zos.Group, s *zos.Structure) {
			s.Connections[0].Status = zos.None
			s.Backup.Logs = []string{"QMBK"}
		}, yes, ""},
		"blank LOGS means all members":                 {func(g *zos.Group, s *zos.Structure) { s.Backup.Logs, s.Connections = nil, nil; g.Members[0].BSDS = nil }, unknown, "QMA1"},
		"a BSDS does not show the highest RBA written": {func(g *zos.Group, s *zos.Structure) { g.Members[1].BSDS.HighestWritten = zos.Position{} }, yes, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := newGroup()
			s := moveBackupToArchive(&g)
			test.change(&g, s)
			inBothOrders(&g, func() {
				pl := plannerFor(t, &g, nil)
				r := pl.readiness[s.Name]
				if r.answer != test.want || !strings.Contains(strings.Join(r.reasons, "; "), test.reason) {
					t.Errorf("answer %s with reasons %v, want %s with a reason that contains %q", r.answer, r.reasons, test.want, test.reason)
				}
				if overall, _ := pl.groupReadiness(); overall > r.answer {
					t.Errorf("the group's answer %s is better than the structure's", overall)
				}
			})
		})
	}
}

func forEachMember(g *zos.Group, fn func(*zos.Member)) {
	for i := range g.Members {
		fn(&g.Members[i])
	}
}

// Needed archive logs that expire before the next backup are reported as a risk, but the
// structure still counts as recoverable.
func TestExpiringLogsAreARisk(t *testing.T) {
	today := time.Date(2026, time.May, 28, 0, 0, 0, 0, time.UTC)
	setExpiration := func(g *zos.Group, day time.Time, never bool) {
		m := &g.Members[2]
		for i := range m.Archives.NonVSAM {
			m.Archives.NonVSAM[i].Expiration = idcams.Expiration{Known: true, Day: day, Never: never}
		}
	}
	for name, test := range map[string]struct {
		day      time.Time
		never    bool
		wantRisk bool
	}{
		"the logs expire today":            {day: today, wantRisk: true},
		"the logs expired a year ago":      {day: today.AddDate(-1, 0, 0), wantRisk: true},
		"the logs expire tomorrow":         {day: today.AddDate(0, 0, 1)},
		"the logs have no expiration date": {},
		"the logs never expire":            {day: today, never: true},
	} {
		g := newGroup()
		s := moveBackupToArchive(&g)
		setExpiration(&g, test.day, test.never)
		pl := plannerFor(t, &g, nil)
		r, risks := pl.readiness[s.Name], pl.retentionFindings()
		if r.answer != yes || strings.Contains(fmt.Sprint(risks), "expires on") != test.wantRisk {
			t.Errorf("%s: answer %s, risks %v; want yes, and a risk only if the logs expire by today", name, r.answer, risks)
		}
	}
	g := newGroup() // here the backups are in the active logs, so the expiring logs are not needed
	setExpiration(&g, today, false)
	if risks := plannerFor(t, &g, nil).retentionFindings(); len(risks) > 0 {
		t.Errorf("unexpected risks: %v", risks)
	}
}

// After a failed RECOVER (message CSQE158E) it is unknown whether the structure is
// recoverable, even if all logs are available (APAR PH63327). That lasts until the next
// successful recovery or backup. Each case adds messages to the system log of the example
// transcript, whose last backup ended at 01:57. The number 521 is an ID with which z/OS
// links the lines of a multiline message.
func TestRecoverFailed(t *testing.T) {
	syslogLine := func(at, text string) string {
		return fmt.Sprintf("N 4000000 SYSA     2026148 %s STC00123 00000090  %s\n", at, text)
	}
	const failed = "CSQE158E !QMA1 CSQERCFT Recovery of structure APPSTR1 failed, reason=00D10901"
	readError := syslogLine("01:59:01.00", "CSQJ077E !QMA1 LOG OR BSDS READ ERROR FOR QMGR QMA2, REASON CODE=00D10901")
	for name, test := range map[string]struct{ log, verdict, reason string }{
		"no failure":                            {"", "yes", ""},
		"failure after a log read error":        {readError + syslogLine("01:59:01.10", failed), "unknown", "RECOVER failed on QMA1 at 2026-05-28 01:59:01.100 (CSQE158E"},
		"failure without a log read error":      {syslogLine("01:59:01.10", failed), "unknown", "reason=00D10901"},
		"failure of another structure":          {readError + syslogLine("01:59:01.10", strings.Replace(failed, "APPSTR1", "APPSTR2", 1)), "yes", ""},
		"failure before the last backup":        {readError + syslogLine("01:50:00.00", failed), "yes", ""},
		"message wrapped in a job log":          {"00.00.01 STC00123 ---- THURSDAY,  28 MAY 2026 ----\n01.59.00 STC00123  " + strings.Replace(failed, " APPSTR1", "  521\n   521             APPSTR1", 1) + "\n", "unknown", "01:59:00 (CSQE158E"},
		"undated failure":                       {failed + "\n", "unknown", "at an unknown time"},
		"undated failure, then a success":       {failed + "\nCSQE131I !QMA1 Recovery of structure APPSTR1 completed\n", "yes", ""},
		"message cut before the structure name": {syslogLine("01:59:01.10", "CSQE158E !QMA1 CSQERCFT Recovery of structure 521"), "unknown", "CSQE158E"},
		"failure, then a success":               {syslogLine("01:59:01.10", failed) + syslogLine("01:59:30.00", "CSQE131I !QMA1 CSQERCF2 Recovery of structure APPSTR1 completed"), "yes", ""},
		"success, then a failure":               {syslogLine("01:58:01.10", "CSQE131I !QMA1 CSQERCF2 Recovery of structure APPSTR1 completed") + syslogLine("01:59:30.00", failed), "unknown", "CSQE158E"},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planText(t, exampleText(t, ">>> SYSLOG QMA1   # unsolicited messages\n", ">>> SYSLOG QMA1   # unsolicited messages\n"+test.log), withBackupMember(nil))
			s := findObject(t, plan, kindStructure, "APPSTR1")
			if s.Verdict != test.verdict || test.reason != "" && !strings.Contains(s.Reason, test.reason) {
				t.Errorf("verdict %s (%s), want %s (%s)", s.Verdict, s.Reason, test.verdict, test.reason)
			}
			if got := findingText(plan, finding.RecoverabilityUnknown); (got == "") != (test.verdict == "yes") {
				t.Errorf("RecoverabilityUnknown finding %q; want one exactly if the verdict is not yes", got)
			}
		})
	}
}

// If MQ has refused backups with CSQE101I (structure in use) for hours, with no backup or
// member restart in between, the structure is reported as stuck. It is then not backed up
// and does not count as recoverable.
func TestStructureStuckInUse(t *testing.T) {
	refusalAt := func(at string) string {
		return "2026-05-28 " + at + " CSQE101I !QMBK CSQELRBK Unable to back up or recover structure APPSTR1, structure in use\n"
	}
	// started is the members' start time in the example transcript. Its last backup ended
	// at 01:57, and the test moves its clock to 04:30.
	const header, started = ">>> SYSLOG QMBK\n", "2026-01-28 02:00:00"
	for name, test := range map[string]struct {
		log     string // messages added to the system log
		started string // replaces the members' start time
		stuck   bool
	}{
		"refused for hours":        {refusalAt("02:10:00") + refusalAt("04:29:00"), started, true},
		"refused once":             {refusalAt("02:10:00"), started, false},
		"refused for five minutes": {refusalAt("02:10:00") + refusalAt("02:15:00"), started, false},
		"backup in between":        {refusalAt("01:10:00") + refusalAt("04:29:00"), started, false},
		"member restarted":         {refusalAt("02:10:00") + refusalAt("04:10:00"), "2026-05-28 04:20:00", false},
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

func TestLastCopyOfLogExpires(t *testing.T) {
	g := newGroup()
	moveBackupToArchive(&g)
	m := &g.Members[2]
	expiring := m.BSDS.Archive[1][len(m.BSDS.Archive[1])-5].DataSet
	entry := m.Archives.NonVSAM[slices.IndexFunc(m.Archives.NonVSAM, func(e idcams.NonVSAM) bool { return e.Name == expiring })]
	entry.Expiration = idcams.Expiration{Known: true, Day: g.Now.Truncate(day)}
	uncatalogue(m, 5)
	m.Archives.Missing = m.Archives.Missing[:1]
	m.Archives.NonVSAM = append(m.Archives.NonVSAM, entry)
	inBothOrders(&g, func() {
		if got := fmt.Sprint(plannerFor(t, &g, nil).findings()); !strings.Contains(got, expiring+" expires") {
			t.Errorf("findings: %s", got)
		}
	})
}
