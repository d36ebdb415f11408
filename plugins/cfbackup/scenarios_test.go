package cfbackup

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Most tests in this file plan a modified copy of the example transcript: exampleText(t,
// old, new) returns it with old replaced by new. In it, the member QMBK takes the
// backups, which withBackupMember configures, and the structures APPSTR1 and CSQSYSAPPL
// are recoverable. A BSDS is a member's inventory of logs, and ARCRETN is the retention
// period of its archive logs in days.

// The example transcript must give the results that its comments describe.
func TestExample(t *testing.T) {
	plan := planText(t, exampleText(t), withBackupMember(nil))
	summary := plan.Objects[0]
	if summary.Kind != kindRecovery || summary.Name != "QSG1" || summary.Verdict != "yes" || !strings.Contains(summary.Attributes["advice"], "in one RECOVER command, so that each log is read only once") {
		t.Errorf("summary %+v", summary)
	}
	want := "QMBK: BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMBK) EXCLINT(30); QMBK: BACKUP CFSTRUCT(CSQSYSAPPL) CMDSCOPE(QMBK) EXCLINT(30)"
	if got := formatCommands(plan); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	s := findObject(t, plan, kindStructure, "APPSTR1")
	for name, want := range map[string]string{
		"backup_age": "3 min", "backup_by": "QMBK", "backup_start": "0000001C03551EAC", "backup_end": "0000001C035A8504", "backup_size": "0",
		"image_in": "active logs", "logs_of": "QMA1,QMA2,QMBK", "recauto": "YES", "cfconlos": "ASQMGR", "size_used": "43", "entries_used": "78084",
		"image_estimate": "345.6 KiB (from the last backup's RBA range)", "backed_up_on": "QMBK", "recover_now": "not failed, so RECOVER does not apply (CSQE102E)",
	} {
		if s.Attributes[name] != want {
			t.Errorf("attribute %s = %q, want %q", name, s.Attributes[name], want)
		}
	}
	if len(plan.Charts) != 1 || len(plan.Charts[0].Rows) != 5 {
		t.Errorf("charts %+v", plan.Charts)
	}
}

// Without a backup member nothing is planned, and the eligible members are listed.
func TestNoBackupMemberConfigured(t *testing.T) {
	plan := planText(t, exampleText(t, "active backup", "active"), nil)
	if len(plan.Actions) > 0 || !strings.Contains(findingText(plan, finding.NoBackupMember), "eligible but not configured: QMA1, QMA2, QMBK") {
		t.Errorf("%s\n%s", formatCommands(plan), dumpPlan(plan))
	}
}

// If QMBK cannot open one of a structure's shared message data sets, that structure is
// skipped and the command that reconnects it (START SMDSCONN) is suggested. The other
// structure is still backed up. With a fallback member (the fallback_queue_managers setting), both are.
func TestDataSetUnavailable(t *testing.T) {
	healthy := "CSQM201I !QMBK CSQMDRTC DIS SMDSCONN DETAILS\nSMDSCONN(QMA1)\nCFSTRUCT(APPSTR1)\nOPENMODE(READONLY)\nSTATUS(OPEN)\nAVAIL(NORMAL)"
	broken := strings.NewReplacer("STATUS(OPEN)", "STATUS(ALLOCFAIL)", "AVAIL(NORMAL)", "AVAIL(ERROR)").Replace(healthy)
	plan := planText(t, exampleText(t, healthy, broken), withBackupMember(nil))
	if got := formatCommands(plan); got != "QMBK: BACKUP CFSTRUCT(CSQSYSAPPL) CMDSCOPE(QMBK) EXCLINT(30)" {
		t.Errorf("planned commands: %q", got)
	}
	if got := findingText(plan, finding.BackupBlocked); !strings.Contains(got, "START SMDSCONN(QMA1) CFSTRUCT(APPSTR1) CMDSCOPE(QMBK)") {
		t.Errorf("BackupBlocked findings: %q", got)
	}
	plan = planText(t, exampleText(t, healthy, broken), withBackupMember(map[string]any{"fallback_queue_managers": []string{"QMA2"}}))
	if got := formatCommands(plan); got != "QMA2: BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMA2) EXCLINT(30); QMBK: BACKUP CFSTRUCT(CSQSYSAPPL) CMDSCOPE(QMBK) EXCLINT(30)" {
		t.Errorf("with a fallback member: %s", got)
	}
	if !strings.Contains(findingText(plan, finding.FallbackMemberUsed), "QMA2 takes backups instead of QMBK") {
		t.Errorf("finding codes: %v", plantest.Codes(plan))
	}
}

// A failed backup leaves the old values in DISPLAY CFSTATUS, so the finding comes from
// the console message.
func TestFailedBackupIsReported(t *testing.T) {
	failed := "N 4000000 SYSA     2026148 01:59:00.00 STC00123 00000090  CSQE106E !QMBK CSQELBK1 Unable to backup structure APPSTR1, reason=00C50D00\n>>> HISTORY QSG1"
	plan := planText(t, exampleText(t, ">>> HISTORY QSG1", failed), withBackupMember(nil))
	got := findingText(plan, finding.BackupFailed)
	if !strings.Contains(got, "APPSTR1") || !strings.Contains(got, "START SMDSCONN(*) CFSTRUCT(APPSTR1) CMDSCOPE(QMBK)") || strings.Contains(got, "CSQSYSAPPL") {
		t.Errorf("BackupFailed findings: %q", got)
	}
	if findObject(t, plan, kindStructure, "APPSTR1").Attributes["backup_end"] != "0000001C035A8504" {
		t.Error("the last good backup changed")
	}
}

// Structures that are defined as not recoverable are listed, but are no error. The
// administration structure CSQ_ADMIN, which MQ rebuilds itself, is never mentioned.
func TestUnrecoverableStructures(t *testing.T) {
	plan := planText(t, exampleText(t), withBackupMember(nil))
	for _, name := range []string{"APPSTR2", "APPSTR3"} {
		if got := findObject(t, plan, kindStructure, name).Verdict; got != "not recoverable" {
			t.Errorf("verdict for %s = %q, want not recoverable", name, got)
		}
	}
	notRecoverableText := findingText(plan, finding.NotRecoverable)
	if !strings.Contains(notRecoverableText, "protect only persistent messages; not recoverable: APPSTR2 (RECOVER(NO)), APPSTR3 (RECOVER(NO))") {
		t.Errorf("NotRecoverable findings: %q", notRecoverableText)
	}
	if strings.Contains(formatCommands(plan), "CSQ_ADMIN") || strings.Contains(dumpPlan(plan), zos.AdminStructure) {
		t.Error("the plan mentions CSQ_ADMIN")
	}
	for _, f := range plan.Findings {
		if f.Severity == finding.Critical {
			t.Errorf("unexpected critical finding: %+v", f)
		}
	}
}

// The exclint setting is passed to BACKUP CFSTRUCT in seconds. Values outside MQ's range
// of 30 to 600 seconds are rejected.
func TestExclintRange(t *testing.T) {
	for value, want := range map[time.Duration]string{30 * time.Second: "EXCLINT(30)", 10 * time.Minute: "EXCLINT(600)"} {
		if got := formatCommands(planText(t, exampleText(t), withBackupMember(map[string]any{"exclint": value}))); strings.Count(got, want) != 2 {
			t.Errorf("exclint %s: planned commands %s, want two with %s", value, got, want)
		}
	}
	for _, value := range []time.Duration{10 * time.Second, 15 * time.Minute, 0} {
		if _, err := schema.New(Plugin{}.Describe().Schema, map[string]any{"exclint": value}); err == nil {
			t.Errorf("exclint %s was accepted", value)
		}
	}
}

// The backup is 30 hours old. QMA1 retains archive logs for a day. QMA2's BSDS has room
// for 1000 archive logs and gains 60 an hour, so an entry lasts 16.7 hours. The advised
// backup interval is half the shortest of these lifetimes.
func TestArchiveLogLifetimes(t *testing.T) {
	g := zos.Group{Members: []zos.Member{{Name: "QMA1", Archive: zos.Parameters{"ARCRETN": "1"}}, {Name: "QMA2"}, {Name: "QMBK", Archive: zos.Parameters{"ARCRETN": "14"}}}}
	g.Members[1].BSDS = bsdsWithRate(60)
	// The logs are needed for 31 hours: the age of the backup plus one hour.
	const age = 30 * time.Hour
	for i, want := range []string{"ARCRETN(1) keeps the archive logs of QMA1 for 24 h", "1000 archive logs, at 60.0 an hour, keeps the archive logs of QMA2 for 16.7 h", ""} {
		got := strings.Join(shortLifetimes(g.Members[i].Name, lifetimes(g.Members[i], g.Observed), age+time.Hour), "; ")
		if want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("risks for %s: %q, want %q", g.Members[i].Name, got, want)
		}
	}
	if interval, ok := maxBackupInterval(&g); !ok || formatDuration(interval) != "8.3 h" {
		t.Errorf("maxBackupInterval = %s, %v; want 8.3 h", interval, ok)
	}
}

// The retention of archive logs is checked on every member that used the structure, not
// only on the member that took the backup.
func TestRetentionCheckedOnAllMembers(t *testing.T) {
	text := exampleText(t, "BKUPTIME(01.57.00)\nBKUPDATE(2026-05-28)", "BKUPTIME(20.00.00)\nBKUPDATE(2026-05-26)",
		"MQP.QMA1.ARC2\nARCRETN     0", "MQP.QMA1.ARC2\nARCRETN     1")
	plan := planText(t, text, withBackupMember(nil))
	got := findingText(plan, finding.NeededLogsExpire)
	if !strings.Contains(got, "APPSTR1: ARCRETN(1) keeps the archive logs of QMA1 for 24 h; they are needed for 31 h") || strings.Contains(got, "CSQSYSAPPL") {
		t.Errorf("NeededLogsExpire findings: %q", got)
	}
	if !strings.Contains(findingText(plan, finding.BackupDayOld), "APPSTR1") || !strings.HasPrefix(formatCommands(plan), "QMBK: BACKUP CFSTRUCT(APPSTR1)") {
		t.Errorf("finding codes: %v", plantest.Codes(plan))
	}
}

// The plugin never plans RECOVER CFSTRUCT; it only explains the command's effect. Here
// one data set of APPSTR1 has failed, so RECOVER would discard nonpersistent messages
// from a working structure. CSQSYSAPPL has not failed, so MQ would refuse RECOVER.
func TestRecoverIsNeverPlanned(t *testing.T) {
	row := "CFSTATUS(APPSTR1)\nTYPE(SMDS)\nSMDS(QMA2)\nSTATUS(ACTIVE)"
	plan := planText(t, exampleText(t, row, strings.Replace(row, "ACTIVE", "FAILED", 1)), withBackupMember(nil))
	got := findingText(plan, finding.StructureFailed)
	for _, want := range []string{"APPSTR1 is ACTIVE", "data sets of QMA2 have failed", "marks the whole structure FAILED", "discards its nonpersistent messages", "RECAUTO(YES)", "minutes"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
	if strings.Contains(formatCommands(plan), "RECOVER") || strings.Contains(formatCommands(plan), "APPSTR1") {
		t.Errorf("planned commands %q, want no RECOVER and none for APPSTR1", formatCommands(plan))
	}
	other := findObject(t, plan, kindStructure, "CSQSYSAPPL").Attributes["recover_now"]
	if other != "not failed, so RECOVER does not apply (CSQE102E)" {
		t.Errorf("recover_now of CSQSYSAPPL = %q, want that RECOVER does not apply", other)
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
	if got := findObject(t, plan, kindRecoverySet, "QSG1"); got.Verdict != "invalid" || findingText(plan, finding.RecoverySetInvalid) == "" {
		t.Errorf("recovery set that needs missing logs: %+v", got)
	}
}

// A backup of APPSTR1 fails (CSQE106E) because QMBK cannot allocate a shared message data
// set (CSQE222E). Confirm must report the failure. The next plan must still show the last
// good backup and suggest START SMDSCONN without issuing it. The other structure is still
// backed up.
func TestBackupFailsOnAllocationError(t *testing.T) {
	const healthy = "CSQM201I !QMBK CSQMDRTC DIS SMDSCONN DETAILS\nSMDSCONN(QMBK)\nCFSTRUCT(APPSTR1)\nOPENMODE(UPDATE)\nSTATUS(OPEN)\nAVAIL(NORMAL)"
	broken := strings.NewReplacer("OPENMODE(UPDATE)", "OPENMODE(NONE)", "STATUS(OPEN)", "STATUS(ALLOCFAIL)", "AVAIL(NORMAL)", "AVAIL(ERROR)").Replace(healthy)
	messages := "N 4000000 SYSA     2026148 02:00:09.00 STC00123 00000090 *CSQE222E !QMBK CSQEDSA1 Dynamic allocation of SMDS(QMBK) CFSTRUCT(APPSTR1)\n" +
		"S                                                       data set MQP.QMBK.APPSTR1.SMDS failed with return code 00000004, reason code 02540000\n" +
		"N 4000000 SYSA     2026148 02:00:10.00 STC00123 00000090  CSQE106E !QMBK CSQELBK1 Unable to backup structure APPSTR1, reason=00C50D00\n" + syslogEnd
	before := exampleText(t)
	action := findAction(t, planText(t, before, withBackupMember(nil)), "BACKUP CFSTRUCT(APPSTR1)")
	after := exampleText(t, healthy, broken, syslogEnd, messages, "CLOCK 2026-05-28T02:00:00", "CLOCK 2026-05-28T02:30:00")

	result, err := Plugin{}.Confirm(t.Context(), action, plantest.NewHost(plantest.Parse(t, after).Player()))
	if err != nil || result.State != sdk.Failed || !strings.Contains(result.Evidence, "START SMDSCONN(*) CFSTRUCT(APPSTR1) CMDSCOPE(QMBK)") {
		t.Errorf("Confirm = %+v, %v; want failed", result, err)
	}
	plan := planText(t, after, withBackupMember(nil))
	if got := findingText(plan, finding.BackupFailed); !strings.Contains(got, "a backup on QMBK failed at 2026-05-28 02:00:10: 00C50D00") {
		t.Errorf("BackupFailed findings: %q", got)
	}
	s := findObject(t, plan, kindStructure, "APPSTR1")
	if s.Attributes["backup_end"] != "0000001C035A8504" || s.Attributes["backup_age"] != "33 min" { // the age was 3 min before the clock moved
		t.Errorf("attributes after the failed backup: %v", s.Attributes)
	}
	if got := formatCommands(plan); got != "QMBK: BACKUP CFSTRUCT(CSQSYSAPPL) CMDSCOPE(QMBK) EXCLINT(30)" {
		t.Errorf("planned commands: %q", got)
	}
	if got := findingText(plan, finding.BackupBlocked); !strings.Contains(got, "STATUS(ALLOCFAIL) AVAIL(ERROR); first issue START SMDSCONN(QMBK) CFSTRUCT(APPSTR1) CMDSCOPE(QMBK)") {
		t.Errorf("BackupBlocked findings: %q", got)
	}
}

// Structures with RECOVER(NO) or CFLEVEL(2) are skipped without an error.
func TestLowCFLevelIsNotRecoverable(t *testing.T) {
	plan := planText(t, exampleText(t, "CFLEVEL(2)\nRECOVER(NO)", "CFLEVEL(2)\nRECOVER(YES)"), withBackupMember(nil))
	want := "QMBK: BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMBK) EXCLINT(30); QMBK: BACKUP CFSTRUCT(CSQSYSAPPL) CMDSCOPE(QMBK) EXCLINT(30)"
	if got := formatCommands(plan); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	if got := findingText(plan, finding.NotRecoverable); !strings.Contains(got, "APPSTR2 (RECOVER(NO)), APPSTR3 (CFLEVEL(2))") {
		t.Errorf("NotRecoverable findings: %q", got)
	}
}

// setArchiveLogs replaces a member's archive logs, in both copies, with count logs that
// were written at the given hourly rate until now. The active logs are unchanged.
func setArchiveLogs(m *zos.Member, count, perHour int, now time.Time) {
	report := m.BSDS
	period := time.Hour / time.Duration(perHour)
	lastRBA := report.Archive[0][len(report.Archive[0])-1].End
	size := lastRBA.Value() / uint64(count)
	for c := range bsds.Copies {
		report.Archive[c] = nil
		for i := range count {
			offset := uint64(count-i) * size
			start, _ := lastRBA.Sub(offset - 1)
			end, _ := lastRBA.Sub(offset - size)
			to := now.Add(-time.Duration(count-i-1) * period).UTC()
			low, _ := bsds.LRSNAt(to.Add(-period))
			high, _ := bsds.LRSNAt(to)
			log := bsds.Log{
				DataSet: archiveName(m.Name, c, i), Start: start, End: end, StartTime: to.Add(-period), EndTime: to, StartLRSN: low, EndLRSN: high,
				Created: to.Truncate(time.Minute), Volume: "MQA001", Unit: "DASD", Catalogued: bsds.Yes,
			}
			report.Archive[c] = append(report.Archive[c], log)
		}
	}
	m.Archives.NonVSAM, m.Archives.Missing, m.Searched, m.HasArchives = nil, nil, nil, false
}

// archiveName returns a data set name such as MQ.QMA1.ARC1.A000B23, for copy index 0 and
// number 123. The letter stands for the hundreds.
func archiveName(member string, copyIndex, number int) string {
	return "MQ." + member + ".ARC" + string(rune('1'+copyIndex)) + ".A" + strings.Repeat("0", 3) + string(rune('A'+number/100)) + string(rune('0'+number/10%10)) + string(rune('0'+number%10))
}

// The backup is 30 hours old. QMA1 retains archive logs for a day. QMA2's BSDS has room
// for 1000 archive logs and gains 60 an hour, so an entry lasts 16.7 hours. Both members
// are at risk of losing needed logs; QMBK is not.
func TestLogsExpireBeforeNextBackup(t *testing.T) {
	g := newGroup()
	setBackupAge(&g, 0, 30*time.Hour)
	g.Members[0].Archive["ARCRETN"] = "1"
	setArchiveLogs(&g.Members[1], 300, 60, g.Observed)
	g.Members[1].Log.Parameters["MAXARCH"] = "1000"
	plan := planText(t, string(zostest.Transcript(g, zostest.CommandServer)), withBackupMember(nil))
	got := findingText(plan, finding.NeededLogsExpire)
	for _, want := range []string{
		"APP1: ARCRETN(1) keeps the archive logs of QMA1 for 24 h; they are needed for 31 h",
		"1000 archive logs, at 60.0 an hour, keeps the archive logs of QMA2 for 16.7 h",
		"back up at least every 8.3 h",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
	if strings.Contains(got, "archive logs of QMBK") {
		t.Errorf("NeededLogsExpire findings: %q", got)
	}
}

// MAXARCH limits how many archive logs a member's BSDS lists. With MAXARCH(10), even
// QMA2, which writes only one log an hour, loses logs that the 30-hour-old backup needs.
// Only that member is reported.
func TestSmallMaxArchOnQuietMember(t *testing.T) {
	g := newGroup()
	setBackupAge(&g, 0, 30*time.Hour)
	for i, perHour := range []int{6, 1, 6} {
		setArchiveLogs(&g.Members[i], 100, perHour, g.Observed)
		g.Members[i].Log.Parameters["MAXARCH"] = "1000"
	}
	if got := findingText(planText(t, string(zostest.Transcript(g, zostest.CommandServer)), withBackupMember(nil)), finding.NeededLogsExpire); got != "" {
		t.Fatalf("unexpected risk with MAXARCH(1000): %s", got)
	}
	g.Members[1].Log.Parameters["MAXARCH"] = "10"
	got := findingText(planText(t, string(zostest.Transcript(g, zostest.CommandServer)), withBackupMember(nil)), finding.NeededLogsExpire)
	if !strings.Contains(got, "10 archive logs") || !strings.Contains(got, "of QMA2") || strings.Contains(got, "QMA1 ") || strings.Contains(got, "QMBK ") {
		t.Errorf("NeededLogsExpire findings: %q", got)
	}
}

// Applications connected to the member dedicated to backups are listed, but do not block
// backups. A missing response is reported as "not known", not as "none".
func TestApplicationsOnBackupMember(t *testing.T) {
	example, header := exampleText(t), ">>> MQSC QMBK: DISPLAY CONN\n"
	before, rest, found := strings.Cut(example, ">>> MQSC QSG1: DISPLAY CONN")
	_, after, ends := strings.Cut(rest, ">>> MQSC QSG1: DISPLAY ARCHIVE")
	if !found || !ends {
		t.Fatal("the example has no DISPLAY CONN block")
	}
	connectionRow := func(n, kind, name, channel string) string {
		return "CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS\nCONN(C3E2D8D4C2D2404" + n + ")\nTYPE(CONN)\nAPPLTYPE(" + kind + ")\nAPPLTAG(" + name + ")\nCHANNEL(" + channel + ")\nEND CONN DETAILS\n"
	}
	done := "CSQ9022I !QMBK CSQMDRTC ' DIS CONN' NORMAL COMPLETION\n"
	for name, test := range map[string]struct{ block, applications, wantFinding string }{
		"no response":             {"", "not known", ""},
		"no connections":          {header + "CSQM297I !QMBK CSQMDRTC NO CONN FOUND MATCHING REQUEST CRITERIA\n" + done, "none", ""},
		"system connections only": {header + connectionRow("1", "SYSTEM", "QMBKMSTR", " ") + connectionRow("2", "CHINIT", "QMBKCHIN", " ") + done, "none", ""},
		"CICS and client connections": {header + connectionRow("1", "CICS", "CICSP01", " ") + connectionRow("2", "CHINIT", "QMBKCHIN", "APP.SVRCONN") + connectionRow("3", "CHINIT", "QMBKCHIN", "APP.SVRCONN") + done,
			"APP.SVRCONN (channel) 2 times, CICSP01 (CICS)", "connected to QMBK: APP.SVRCONN (channel) 2 times, CICSP01 (CICS)"},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planText(t, before+test.block+">>> MQSC QSG1: DISPLAY ARCHIVE"+after, withBackupMember(nil))
			if got := findObject(t, plan, kindMember, "QMBK").Attributes["applications"]; got != test.applications {
				t.Errorf("applications %q, want %q", got, test.applications)
			}
			if got := findingText(plan, finding.BackupMemberHasTraffic); test.wantFinding == "" && strings.Contains(got, "connected") || !strings.Contains(got, test.wantFinding) {
				t.Errorf("BackupMemberHasTraffic finding %q, want %q", got, test.wantFinding)
			}
			if !strings.HasPrefix(formatCommands(plan), "QMBK: BACKUP") {
				t.Errorf("connected applications blocked the backups: %s", formatCommands(plan))
			}
		})
	}
}
