package multi_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
)

// Only extents older than both recovery points are eligible for deletion. The arguments
// of linearLog are the directory listing and the current, restart and media recovery
// extents. Each case ends with the extents that are eligible for deletion and the finding
// codes, where "" means none. The fixtures are in fakehost_test.go; defaultDeleted is
// extents 100 to 103.
func TestReadExtents(t *testing.T) {
	runExtentCases(t, []extentCase{
		{"media recovery point at extent 0", linearLog(extentLines(0, 65), "S0000057.LOG", "S0000056.LOG", "S0000000.LOG"), "", ""},
		{"MEDIALOG missing", defaultLog().edit(t, qmstatus, "MEDIALOG(S0000104.LOG)", ""), "", "recovery-point-missing"},
		{"extent numbers wrap", linearLog(extentLines(9999995, 3), "S0000003.LOG", "S0000001.LOG", "S9999998.LOG"), "S9999995-S9999997", ""},
		{"restart older than media", linearLog(extentLines(100, 130), "S0000130.LOG", "S0000112.LOG", "S0000120.LOG"), "S0000100-S0000111", ""},
		{"modification times ignored", linearLog(strings.Replace(extentLines(100, 130), "S0000130.LOG 16785408 2026",
			"S0000130.LOG 16785408 2020", 1), "S0000130.LOG", "S0000112.LOG", "S0000104.LOG"), defaultDeleted, ""},
		{"log type not reported", defaultLog().edit(t, qmini, "   LogType=LINEAR\n", "").edit(t, qmstatus, "LOGTYPE(LINEAR)", ""), "", "log-not-identified"},
		{"replicated, with spaces in qm.ini", defaultLog().edit(t, qmini, "LogType=LINEAR",
			"LogType          = REPLICATED\r\n   LogManagement    = Automatic").edit(t, qmstatus, "LOGTYPE(LINEAR)", "LOGTYPE(REPLICATED)"), "", ""},
	})
}

// Besides log extents (Snnnnnnn.LOG), the log directory can contain extents kept for
// reuse (Rnnnnnnn.LOG), control files and foreign files. None of these may be mistaken
// for a log extent.
func TestNonExtentFiles(t *testing.T) {
	listing := extentLines(0, 9) + fileLine("amqhlctl.lfh") + fileLine("nativeha.ini")
	host := linearLog(listing, "S0000009.LOG", "S0000008.LOG", "S0000004.LOG")
	replicated := host.with(activeDir, listing+fileLine("R0000009.LOG")).edit(t, qmini, "LogType=LINEAR", "LogType=REPLICATED").edit(t, qmstatus, "LOGTYPE(LINEAR)", "LOGTYPE(REPLICATED)")
	for _, c := range []struct {
		log      fakeHost
		reuse    int    // number of extents kept for reuse
		deleted  string // extents eligible for deletion
		findings string
	}{
		{log: host, deleted: "S0000000-S0000003"},
		{log: host.with(activeDir, listing+fileLine("R0000009.LOG")), reuse: 1, deleted: "S0000000-S0000003", findings: "others-may-delete"},
		{log: replicated, reuse: 1},
	} {
		facts := c.log.read(t)
		if len(facts.Extents) != 10 || len(facts.Reuse) != c.reuse || len(facts.Foreign) != 0 || deletedExtents(facts) != c.deleted || findingCodes(facts) != c.findings {
			t.Errorf("%d S files, %d R files, %d foreign, deleted %s, findings %v", len(facts.Extents), len(facts.Reuse), len(facts.Foreign), deletedExtents(facts), facts.Inventory.Findings)
		}
	}
	foreignNames := []string{"s0000001.log", "S000001.LOG", "S00000001.LOG", "S0000001.LOG.gz", "xS0000001.LOG", "S000000A.LOG", "core", "R00000.LOG", "\"a b\""}
	for _, name := range foreignNames {
		facts := host.with(activeDir, listing+fileLine(name)).read(t)
		if len(facts.Foreign) != 1 || deletedExtents(facts) != "S0000000-S0000003" || findingCodes(facts) != "foreign-files" {
			t.Errorf("%s: foreign %v, deleted %s, findings %v", name, facts.Foreign, deletedExtents(facts), facts.Inventory.Findings)
		}
	}
}

// The attributes of the log are combined from the status, qm.ini and the file system.
func TestLogAttributes(t *testing.T) {
	log := defaultLog().with("SPACE QM1: /var/mqm/log/QM1/active", "size 1000\nfree 10\n").
		edit(t, qmini, "Service:", "QMErrorLog:\n   ExcludeMessage=7468,7234\nService:").read(t).Log
	want := multi.Log{
		Directory: "/var/mqm/log/QM1/active", Owner: "mqm:mqm", Mode: "drwxrws---", Type: multi.Linear, Management: multi.Manual, Host: multi.HostRunning,
		Current: "S0000130.LOG", Restart: "S0000112.LOG", Media: "S0000104.LOG",
		Primary: 3, Secondary: 2, InUse: 31, Utilised: 40, Size: 1000, Free: 10, Suppressed: []string{"AMQ7468"},
	}
	if fmt.Sprint(log) != fmt.Sprint(want) {
		t.Errorf("%+v\nwant %+v", log, want)
	}
	// The incarnation is the text that tells this log from other logs with the same
	// extent names.
	incarnation := defaultLog().read(t).Inventory.Incarnation
	if incarnation != "qmid=QM1_2024-01-01_12.00.00; log=/var/mqm/log/QM1; begun=2024-01-01 12.00.00 0:0:0:4820; started=2026-05-20 08.00.00" {
		t.Errorf("incarnation = %q", incarnation)
	}
	// Without a SPACE response, the size and free space come from the status: LOGFSSZ is
	// the size of the log file system in MB, and LOGFSUSE the percentage in use.
	log = defaultLog().edit(t, qmstatus, "STANDBY(NOPERMIT)", "LOGFSSZ(1000) LOGFSUSE(75)").read(t).Log
	if log.Size != 1000<<20 || log.Free != 1000<<20/4 {
		t.Errorf("size %d, free %d", log.Size, log.Free)
	}
}

// On Windows, paths and file names match regardless of case. The listing here has only
// names and sizes.
func TestExtentsOnWindows(t *testing.T) {
	host := defaultLog().without(activeDir, parentDir, qmini, mqsini).
		edit(t, qmstatus, "LOGPATH(/var/mqm/log/QM1/active/)", `LOGPATH(C:\ProgramData\IBM\MQ\log\QM1\active\)`).
		with(dspmqinf, "QueueManager:\n   Name=QM1\n   DataPath=C:\\ProgramData\\IBM\\MQ\\qmgrs\\QM1\n").
		with(`FILE QM1: C:\ProgramData\IBM\MQ\qmgrs\QM1\qm.ini`, "Log:\n   LogType=LINEAR\n   LogPath=c:\\programdata\\ibm\\mq\\log\\QM1\\\n").
		with(`LOGDIR QM1: C:\ProgramData\IBM\MQ\log\QM1\active`, strings.ToLower(strings.ReplaceAll(extentLines(100, 130), " 2026-05-27T20:00:00.123456789Z mqm:mqm -rw-rw----", ""))).
		with(`LOGDIR QM1: C:\ProgramData\IBM\MQ\log\QM1`, "AMQHLCTL.LFH 4096\n")
	facts := host.read(t)
	if deletedExtents(facts) != defaultDeleted || len(facts.Foreign) > 0 || facts.Extents[0].Name != "S0000100.LOG" {
		t.Errorf("deleted %s, foreign %v, findings %v", deletedExtents(facts), facts.Foreign, facts.Inventory.Findings)
	}
}

func TestReadPathSpace(t *testing.T) {
	target := mq.Target{Name: "QM1", Platform: mq.Multiplatforms}
	space, err := multi.ReadPathSpace(t.Context(), defaultLog().with("SPACE QM1: /log", "size 100\nfree 7\n").player(t), target, "/log")
	if err != nil || space.Size != 100 || space.Free != 7 {
		t.Errorf("ReadPathSpace = %+v, %v", space, err)
	}
	if _, err := multi.ReadPathSpace(t.Context(), defaultLog().player(t), target, "/log"); !errors.As(err, new(*mq.NoResponseError)) {
		t.Errorf("got %v, want a no-response error", err)
	}
	if _, err := multi.ReadPathSpace(t.Context(), defaultLog().with("SPACE QM1: /log", "full\n").player(t), target, "/log"); err == nil {
		t.Error("an invalid response was accepted")
	}
}

func TestPrimaryFilesOfCircularLog(t *testing.T) {
	circular := defaultLog().with(qmstatus, "QMNAME(QM1) STATUS(RUNNING) LOGTYPE(CIRCULAR) LOGPRIM(3)").edit(t, qmini, "LINEAR", "CIRCULAR")
	listed := func(listing string) fakeHost { return circular.with(activeDir, listing) }
	runExtentCases(t, []extentCase{
		{"complete", listed(extentLines(0, 2)), "", "circular-log"},
		{"the first is missing", listed(extentLines(1, 2) + fileLine("other") + fileLine("R0000000.LOG")), "", "circular-log segment-missing"},
		{"one is empty", listed(extentLines(0, 2)).edit(t, activeDir, "1.LOG 16785408", "1.LOG 0"), "", "circular-log segment-missing"},
		{"all are missing", listed(fileLine("other")), "", "circular-log segment-missing"},
		{"the last is missing", listed(extentLines(0, 1)), "", "circular-log log-gap"},
		{"unreadable", circular.failing(activeDir, "denied"), "", "circular-log not-checked"},
	})
}
