package cfbackup

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
)

// CSQE222E 02540000 is followed by CSQE106E 00C50D00, and the data set shows
// STATUS(ALLOCFAIL) AVAIL(ERROR). The last good backup of APPSTR1 is unchanged. A new one
// needs START SMDSCONN, which is suggested but not issued. The other structure is still
// backed up.
func TestBackupFailsOnAllocationError(t *testing.T) {
	const own = "CSQM201I !QMBK CSQMDRTC DIS SMDSCONN DETAILS\nSMDSCONN(QMBK)\nCFSTRUCT(APPSTR1)\nOPENMODE(UPDATE)\nSTATUS(OPEN)\nAVAIL(NORMAL)"
	broken := strings.NewReplacer("OPENMODE(UPDATE)", "OPENMODE(NONE)", "STATUS(OPEN)", "STATUS(ALLOCFAIL)", "AVAIL(NORMAL)", "AVAIL(ERROR)").Replace(own)
	messages := "N 4000000 SYSA     2026148 02:00:09.00 STC00123 00000090 *CSQE222E !QMBK CSQEDSA1 Dynamic allocation of SMDS(QMBK) CFSTRUCT(APPSTR1)\n" +
		"S                                                       data set MQP.QMBK.APPSTR1.SMDS failed with return code 00000004, reason code 02540000\n" +
		"N 4000000 SYSA     2026148 02:00:10.00 STC00123 00000090  CSQE106E !QMBK CSQELBK1 Unable to backup structure APPSTR1, reason=00C50D00\n" + syslogEnd
	before := exampleText(t)
	action := findAction(t, planText(t, before, withBackupMember(nil)), "BACKUP CFSTRUCT(APPSTR1)")
	after := exampleText(t, own, broken, syslogEnd, messages, "CLOCK 2026-05-28T02:00:00", "CLOCK 2026-05-28T02:30:00")

	result, err := Plugin{}.Confirm(t.Context(), action, plantest.NewHost(plantest.Parse(t, after).Player()))
	if err != nil || result.State != plugins.Failed || !strings.Contains(result.Evidence, "START SMDSCONN(*) CFSTRUCT(APPSTR1) CMDSCOPE(QMBK)") {
		t.Errorf("%+v, %v", result, err)
	}
	plan := planText(t, after, withBackupMember(nil))
	if got := findingText(plan, finding.BackupFailed); !strings.Contains(got, "a backup on QMBK failed at 2026-05-28 02:00:10: 00C50D00") {
		t.Error(got)
	}
	s := findObject(t, plan, kindStructure, "APPSTR1")
	if s.Facts["backup_end"] != "0000001C035A8504" || s.Facts["backup_age"] != "33 min" { // it was 3 min
		t.Errorf("%v", s.Facts)
	}
	if got := formatCommands(plan); got != "QMBK: BACKUP CFSTRUCT(CSQSYSAPPL) CMDSCOPE(QMBK) EXCLINT(30)" {
		t.Error(got)
	}
	if got := findingText(plan, finding.BackupBlocked); !strings.Contains(got, "STATUS(ALLOCFAIL) AVAIL(ERROR); first issue START SMDSCONN(QMBK) CFSTRUCT(APPSTR1) CMDSCOPE(QMBK)") {
		t.Error(got)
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
		t.Error(got)
	}
}

// setArchiveLogs replaces a member's archive logs, in both copies, with a series that
// ends now. The active logs are unchanged.
func setArchiveLogs(m *zos.Member, logs, perHour int, now time.Time) {
	p := m.BSDS
	period := time.Hour / time.Duration(perHour)
	first := p.Archive[0][len(p.Archive[0])-1].End
	size := first.Value() / uint64(logs)
	for c := range bsds.Copies {
		p.Archive[c] = nil
		for i := range logs {
			back := uint64(logs-i) * size
			start, _ := first.Sub(back - 1)
			end, _ := first.Sub(back - size)
			to := now.Add(-time.Duration(logs-i-1) * period).UTC()
			low, _ := bsds.LRSNAt(to.Add(-period))
			high, _ := bsds.LRSNAt(to)
			log := bsds.Log{
				DataSet: archiveName(m.Name, c, i), Start: start, End: end, StartTime: to.Add(-period), EndTime: to, StartLRSN: low, EndLRSN: high,
				Created: to.Truncate(time.Minute), Volume: "MQA001", Unit: "DASD", Catalogued: bsds.Yes,
			}
			p.Archive[c] = append(p.Archive[c], log)
		}
	}
	m.Archives.NonVSAM, m.Archives.Missing, m.Searched, m.HasArchives = nil, nil, nil, false
}

func archiveName(member string, c, i int) string {
	return "MQ." + member + ".ARC" + string(rune('1'+c)) + ".A" + strings.Repeat("0", 3) + string(rune('A'+i/100)) + string(rune('0'+i/10%10)) + string(rune('0'+i%10))
}

// The backup is 30 hours old. QMA1 retains archive logs for a day, and QMA2's BSDS holds
// 1000 at 60 an hour, or 16.7 hours. Both are at risk; QMBK is not.
func TestLogsExpireBeforeNextBackup(t *testing.T) {
	g := newGroup()
	setBackupAge(&g, 0, 30*time.Hour)
	g.Members[0].Archive["ARCRETN"] = "1"
	setArchiveLogs(&g.Members[1], 300, 60, g.Observed)
	g.Members[1].Log.Parameters["MAXARCH"] = "1000"
	plan := planText(t, string(zostest.Transcript(g, zostest.CommandServer)), withBackupMember(nil))
	got := findingText(plan, finding.LogsExpire)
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
		t.Error(got)
	}
}

// With MAXARCH(10) on the quietest member, only that member is reported.
func TestSmallMaxArchOnQuietMember(t *testing.T) {
	g := newGroup()
	setBackupAge(&g, 0, 30*time.Hour)
	for i, perHour := range []int{6, 1, 6} {
		setArchiveLogs(&g.Members[i], 100, perHour, g.Observed)
		g.Members[i].Log.Parameters["MAXARCH"] = "1000"
	}
	if got := findingText(planText(t, string(zostest.Transcript(g, zostest.CommandServer)), withBackupMember(nil)), finding.LogsExpire); got != "" {
		t.Fatalf("a risk before: %s", got)
	}
	g.Members[1].Log.Parameters["MAXARCH"] = "10"
	got := findingText(planText(t, string(zostest.Transcript(g, zostest.CommandServer)), withBackupMember(nil)), finding.LogsExpire)
	if !strings.Contains(got, "10 archive logs") || !strings.Contains(got, "of QMA2") || strings.Contains(got, "QMA1 ") || strings.Contains(got, "QMBK ") {
		t.Error(got)
	}
}

// Applications connected to the dedicated member are listed. A missing response is
// reported as "not known", not as "none".
func TestApplications(t *testing.T) {
	example, header := exampleText(t), ">>> MQSC QMBK: DISPLAY CONN\n"
	before, rest, found := strings.Cut(example, ">>> MQSC QSG1: DISPLAY CONN")
	_, after, ends := strings.Cut(rest, ">>> MQSC QSG1: DISPLAY ARCHIVE")
	if !found || !ends {
		t.Fatal("the example has no DISPLAY CONN block")
	}
	row := func(n, kind, name, channel string) string {
		return "CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS\nCONN(C3E2D8D4C2D2404" + n + ")\nTYPE(CONN)\nAPPLTYPE(" + kind + ")\nAPPLTAG(" + name + ")\nCHANNEL(" + channel + ")\nEND CONN DETAILS\n"
	}
	done := "CSQ9022I !QMBK CSQMDRTC ' DIS CONN' NORMAL COMPLETION\n"
	for name, test := range map[string]struct{ block, fact, traffic string }{
		"not answered":            {"", "not known", ""},
		"none":                    {header + "CSQM297I !QMBK CSQMDRTC NO CONN FOUND MATCHING REQUEST CRITERIA\n" + done, "none", ""},
		"system connections only": {header + row("1", "SYSTEM", "QMBKMSTR", " ") + row("2", "CHINIT", "QMBKCHIN", " ") + done, "none", ""},
		"some": {header + row("1", "CICS", "CICSP01", " ") + row("2", "CHINIT", "QMBKCHIN", "APP.SVRCONN") + row("3", "CHINIT", "QMBKCHIN", "APP.SVRCONN") + done,
			"APP.SVRCONN (channel) 2 times, CICSP01 (CICS)", "connected to QMBK: APP.SVRCONN (channel) 2 times, CICSP01 (CICS)"},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planText(t, before+test.block+">>> MQSC QSG1: DISPLAY ARCHIVE"+after, withBackupMember(nil))
			if got := findObject(t, plan, kindMember, "QMBK").Facts["applications"]; got != test.fact {
				t.Errorf("applications %q, want %q", got, test.fact)
			}
			if got := findingText(plan, finding.BackupHasTraffic); test.traffic == "" && strings.Contains(got, "connected") || !strings.Contains(got, test.traffic) {
				t.Errorf("%q, want %q", got, test.traffic)
			}
			if !strings.HasPrefix(formatCommands(plan), "QMBK: BACKUP") {
				t.Errorf("connected applications blocked the backups: %s", formatCommands(plan))
			}
		})
	}
}
