package multi_test

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// These tests edit the responses of a fake host (see fakehost_test.go). They start from
// defaultLog, which has the extents (log files) 100 to 132. Its response to DISPLAY
// QMSTATUS reports the media recovery point in 104 (MEDIALOG), the restart point in 112
// (RECLOG) and the current extent 130 (CURRLOG). So 100 to 103 may be deleted, which is
// defaultDeleted.
//
// qmstatus, qmini, dspmq and activeDir name the responses. Where with gets two bodies,
// they answer the first and the second query. An extentCase consists of a name, the host,
// the extents that may be deleted, and the expected finding codes. Some cases add an
// attribute by replacing STANDBY(NOPERMIT), which does not affect the result.

// A value of RECLOG, MEDIALOG or CURRLOG that is blank, missing, truncated or from
// another queue manager must block deletion.
func TestPointsFromStatus(t *testing.T) {
	base := defaultLog()
	editStatus := func(old, replacement string) fakeHost { return base.edit(t, qmstatus, old, replacement) }
	runExtentCases(t, []extentCase{
		{"complete", base, defaultDeleted, ""},
		{"only DISPLAY QMSTATUS LOG responds", base.without(qmstatus).with("MQSC QM1: DISPLAY QMSTATUS LOG", base.body(t, qmstatus)), defaultDeleted, ""},
		{"RECLOG blank", editStatus("RECLOG(S0000112.LOG)", "RECLOG( )"), "", "recovery-point-missing"},
		{"MEDIALOG blank", editStatus("MEDIALOG(S0000104.LOG)", "MEDIALOG( )"), "", "recovery-point-missing"},
		{"both blank", editStatus("MEDIALOG(S0000104.LOG)", "MEDIALOG( )").edit(t, qmstatus, "RECLOG(S0000112.LOG)", "RECLOG( )"), "", "recovery-point-missing recovery-point-missing"},
		{"CURRLOG blank", editStatus("CURRLOG(S0000130.LOG)", "CURRLOG( )"), "", "segment-order-unknown"},
		{"CURRLOG missing", editStatus("CURRLOG(S0000130.LOG)", ""), "", "segment-order-unknown"},
		{"RECLOG missing", editStatus("RECLOG(S0000112.LOG)", ""), "", "recovery-point-missing"},
		{"RECLOG names an R file, which is kept for reuse", editStatus("RECLOG(S0000112.LOG)", "RECLOG(R0000112.LOG)"), "", "recovery-point-invalid"},
		{"invalid extent name", editStatus("RECLOG(S0000112.LOG)", "RECLOG(S112.LOG)"), "", "recovery-point-invalid"},
		{"MEDIALOG names an IBM i receiver", editStatus("MEDIALOG(S0000104.LOG)", "MEDIALOG(AMQA000104)"), "", "recovery-point-invalid"},
		{"RECLOG is after the current extent", editStatus("RECLOG(S0000112.LOG)", "RECLOG(S0000131.LOG)"), "", "recovery-point-invalid"},
		{"RECLOG is 5 million extents away", editStatus("RECLOG(S0000112.LOG)", "RECLOG(S5000131.LOG)"), "", "recovery-point-invalid"},
		{"truncated", base.with(qmstatus, base.body(t, qmstatus)[:strings.Index(base.body(t, qmstatus), "0112.LOG")]), "", "response-invalid"},
		{"first reading truncated between attributes", base.with(qmstatus, strings.Split(base.body(t, qmstatus), "   MEDIALOG")[0], base.body(t, qmstatus)), "", "recovery-point-missing recovery-point-went-back recovery-point-went-back response-invalid response-invalid"},
		{"duplicate attribute", editStatus("STANDBY(NOPERMIT)", "RECLOG(S0000129.LOG)"), "", "response-invalid"},
		// [48:] skips the AMQ8705I heading of the copied response.
		{"two queue managers", base.with(qmstatus, base.body(t, qmstatus)+"AMQ8705I: Display Queue Manager Status Details.\n"+strings.ReplaceAll(base.body(t, qmstatus)[48:], "QM1", "QM2")), "", "response-invalid"},
		{"another queue manager", editStatus("QMNAME(QM1)", "QMNAME(QM2)"), "", "response-invalid"},
		{"name differs in case", editStatus("QMNAME(QM1)", "QMNAME(qm1)"), "", "response-invalid"},
		{"only an error message", base.with(qmstatus, "AMQ8135E: Not authorized.\n"), "", "response-invalid"},
		{"not available", base.with(qmstatus, "AMQ8146E: IBM MQ queue manager not available.\n"), "", "queue-manager-not-running"},
		{"not available, as an error", base.failing(qmstatus, "AMQ8146E: IBM MQ queue manager not available.\n"), "", "queue-manager-not-running"},
		{"unsupported command", base.with(qmstatus, "AMQ8405I: Syntax error detected at or near end of command segment below:-\nDISPLAY QMSTATUS ALL\n"), "", "recovery-point-missing"},
		{"no response", base.without(qmstatus), "", "recovery-point-missing"},
	})
}

// DISPLAY QMSTATUS is read before and after the log directory is listed. In between, the
// recovery points may move forward but not back, and the queue manager must not restart.
func TestSecondReading(t *testing.T) {
	base := defaultLog()
	wrapped := linearLog(extentLines(9999995, 3), "S0000003.LOG", "S9999999.LOG", "S9999998.LOG")
	runExtentCases(t, []extentCase{
		{"CURRLOG advanced", base.editSecondStatus(t, "CURRLOG(S0000130.LOG)", "CURRLOG(S0000133.LOG)"), defaultDeleted, ""},
		{"the points advanced", base.editSecondStatus(t, "MEDIALOG(S0000104.LOG)", "MEDIALOG(S0000110.LOG)"), defaultDeleted, "recovery-point-uncertain"},
		{"RECLOG advanced from 9999999 to 1", wrapped.editSecondStatus(t, "RECLOG(S9999999.LOG)", "RECLOG(S0000001.LOG)"), "S9999995-S9999997", "recovery-point-uncertain"},
		{"RECLOG went back", base.editSecondStatus(t, "RECLOG(S0000112.LOG)", "RECLOG(S0000111.LOG)"), "", "recovery-point-went-back"},
		{"MEDIALOG went back", base.editSecondStatus(t, "MEDIALOG(S0000104.LOG)", "MEDIALOG(S0000103.LOG)"), "", "recovery-point-went-back"},
		{"CURRLOG went back from 3 to 9999999", wrapped.editSecondStatus(t, "CURRLOG(S0000003.LOG)", "CURRLOG(S9999999.LOG)"), "", "recovery-point-went-back"},
		{"CURRLOG went back", base.editSecondStatus(t, "CURRLOG(S0000130.LOG)", "CURRLOG(S0000129.LOG)"), "", "recovery-point-went-back"},
		{"a point is blank", base.editSecondStatus(t, "RECLOG(S0000112.LOG)", "RECLOG( )"), "", "recovery-point-went-back"},
		{"a point is not shown", base.editSecondStatus(t, "RECLOG(S0000112.LOG)", ""), "", "response-invalid"},
		{"restarted", base.editSecondStatus(t, "STARTTI(08.00.00)", "STARTTI(08.00.01)"), "", "recovery-point-went-back"},
		{"the log start changed", base.editSecondStatus(t, "LOGSTRDA(2024-01-01)", "LOGSTRDA(2026-05-28)"), "", "recovery-point-went-back"},
		{"ending", base.editSecondStatus(t, "STATUS(RUNNING)", "STATUS(QUIESCING)"), "", "queue-manager-not-running"},
		{"another queue manager", base.editSecondStatus(t, "QMNAME(QM1)", "QMNAME(QM2)"), "", "response-invalid"},
		{"truncated", base.with(qmstatus, base.body(t, qmstatus), "QMNAME(QM1) CURRLOG(S0"), "", "response-invalid"},
		{"not available", base.with(qmstatus, base.body(t, qmstatus), "AMQ8146E: not available.\n"), "", "response-invalid"},
	})
}

// The log type and management mode are unknown if the sources disagree or are silent. R
// files (Rnnnnnnn.LOG) are extents that a queue manager keeps for reuse,
// and REUSESZ is their size.
func TestLogTypeAndManagement(t *testing.T) {
	base := defaultLog()
	editIni := func(old, replacement string) fakeHost { return base.edit(t, qmini, old, replacement) }
	withManagement := func(mode string) fakeHost {
		return editIni("   LogBufferPages", "   LogManagement="+mode+"\n   LogBufferPages")
	}
	runExtentCases(t, []extentCase{
		{"only in qm.ini", base.edit(t, qmstatus, "LOGTYPE(LINEAR)", ""), defaultDeleted, ""},
		{"only in QMSTATUS", editIni("   LogType=LINEAR\n", ""), defaultDeleted, ""},
		{"the sources differ", editIni("LogType=LINEAR", "LogType=REPLICATED"), "", "log-not-identified"},
		{"only qm.ini says circular", editIni("LogType=LINEAR", "LogType=CIRCULAR"), "", "log-not-identified"},
		{"circular, and extents are named", editIni("LogType=LINEAR", "LogType=CIRCULAR").edit(t, qmstatus, "LOGTYPE(LINEAR)", "LOGTYPE(CIRCULAR)"), "", "log-not-identified"},
		{"unknown type", base.edit(t, qmstatus, "LOGTYPE(LINEAR)", "LOGTYPE(SPIRAL)"), "", "log-not-identified"},
		{"unknown type in qm.ini", editIni("LogType=LINEAR", "LogType=SPIRAL"), "", "log-not-identified"},
		{"two types in qm.ini", editIni("LogType=LINEAR", "LogType=LINEAR\n   LogType=CIRCULAR"), "", "log-not-identified"},
		{"explicit Manual", withManagement("manual"), defaultDeleted, ""},
		{"Automatic", withManagement("Automatic"), "", ""},
		{"Archive", withManagement("Archive"), "", ""},
		{"unknown management mode", withManagement("Sometimes"), "", "log-not-identified"},
		{"Manual, and an extent is waiting to be archived", base.edit(t, qmstatus, "ARCHLOG( )", "ARCHLOG(S0000101.LOG)"), "", "log-not-identified"},
		{"Manual, and there are R files", base.with(activeDir, base.body(t, activeDir)+fileLine("R0000099.LOG")), defaultDeleted, "others-may-delete"},
		{"explicit Manual, and there are R files", withManagement("Manual").with(activeDir, base.body(t, activeDir)+fileLine("R0000099.LOG")), defaultDeleted, "others-may-delete"},
		{"Manual, and extents are held for reuse", base.edit(t, qmstatus, "STANDBY(NOPERMIT)", "REUSESZ(16)"), defaultDeleted, "others-may-delete"},
		{"Manual, with extents for reuse and extents to archive", base.edit(t, qmstatus, "STANDBY(NOPERMIT)", "REUSESZ(16) ARCHSZ(16)"), "", "log-not-identified"},
		{"Manual, with extents for reuse and none to archive", base.edit(t, qmstatus, "STANDBY(NOPERMIT)", "REUSESZ(16) ARCHSZ(0)"), defaultDeleted, "others-may-delete"},
		{"Manual, and R files are left over", base.edit(t, qmstatus, "STANDBY(NOPERMIT)", "REUSESZ(0)").with(activeDir, base.body(t, activeDir)+fileLine("R0000099.LOG")), defaultDeleted, ""},
		{"Manual, and none is held for reuse", base.edit(t, qmstatus, "STANDBY(NOPERMIT)", "REUSESZ(0)"), defaultDeleted, ""},
		{"Manual, and REUSESZ is blank", base.edit(t, qmstatus, "STANDBY(NOPERMIT)", "REUSESZ( )"), defaultDeleted, ""},
		{"Automatic, and there are R files", withManagement("Automatic").with(activeDir, base.body(t, activeDir)+fileLine("R0000099.LOG")), "", ""},
		{"Archive, and there are R files", withManagement("Archive").with(activeDir, base.body(t, activeDir)+fileLine("R0000099.LOG")), "", ""},
		{"no qm.ini", base.without(qmini), "", "log-not-identified"},
		{"no Log stanza", editIni("Log:", "Logs:"), "", "log-not-identified"},
		{"truncated stanza", base.with(qmini, "Log:\n   LogType=LINEAR\n   LogManag"), "", "log-not-identified"},
		{"an indented stanza and carriage returns", base.with(qmini, "   Log:\r\n      LogType = linear\r\n LogPath= /var/mqm/log/QM1\r\n"), defaultDeleted, ""},
	})
}

// A circular log has no segments, and recovery.Decide adds no findings. The queue manager
// manages its files itself.
func TestCircularLog(t *testing.T) {
	base := defaultLog().edit(t, qmini, "LogType=LINEAR", "LogType=CIRCULAR").edit(t, qmstatus, "LOGTYPE(LINEAR)", "LOGTYPE(CIRCULAR)").
		edit(t, qmstatus, "CURRLOG(S0000130.LOG)", "CURRLOG( )").edit(t, qmstatus, "RECLOG(S0000112.LOG)", "RECLOG( )").edit(t, qmstatus, "MEDIALOG(S0000104.LOG)", "MEDIALOG( )")
	base = base.with(activeDir, extentLines(0, 29))
	for name, s := range map[string]fakeHost{"QMSTATUS and qm.ini say circular": base, "without LOGTYPE": base.edit(t, qmstatus, "LOGTYPE(CIRCULAR)", ""), "without QMSTATUS": base.without(qmstatus)} {
		facts := s.read(t)
		if findingCodes(facts) != "circular-log" || len(facts.Inventory.Segments) > 0 || facts.Inventory.Remover != recovery.ByManager {
			t.Errorf("%s: got %+v, want no segments, ByManager and only circular-log", name, facts.Inventory)
		}
		if decision := recovery.Decide([]recovery.Inventory{facts.Inventory}, conservative); len(decision.Findings) > 0 {
			t.Errorf("%s: planning findings %v, want none", name, decision.Findings)
		}
	}
}

// The log management mode determines who removes extents: mqhk (ByHousekeeper) or the
// queue manager (ByManager). With LogManagement=Archive, the completed extents from
// ARCHLOG (the oldest one waiting to be archived) on must be archived first.
func TestRemoverAndArchiveLog(t *testing.T) {
	base := defaultLog()
	withManagement := func(mode string) fakeHost {
		return base.edit(t, qmini, "   LogBufferPages", "   LogManagement="+mode+"\n   LogBufferPages")
	}
	withArchLog := func(text string) fakeHost { return withManagement("Archive").edit(t, qmstatus, "ARCHLOG( )", text) }
	wrapped := linearLog(extentLines(9999995, 3), "S0000003.LOG", "S0000001.LOG", "S9999998.LOG").
		edit(t, qmini, "   LogBufferPages", "   LogManagement=Archive\n   LogBufferPages").edit(t, qmstatus, "ARCHLOG( )", "ARCHLOG(S9999999.LOG)")
	replicated := withManagement("Archive").edit(t, qmini, "LogType=LINEAR", "LogType=REPLICATED").edit(t, qmstatus, "LOGTYPE(LINEAR)", "LOGTYPE(REPLICATED)")
	for _, c := range []struct {
		name     string
		log      fakeHost
		remover  recovery.Remover
		archives string // the extents that must be archived
		findings string
	}{
		{"Manual", base, recovery.ByHousekeeper, "", ""},
		{"Automatic", withManagement("Automatic"), recovery.ByManager, "", ""},
		{"replicated, whatever LogManagement says", replicated, recovery.ByManager, "", ""},
		{"none waiting", withArchLog("ARCHLOG( )"), recovery.ByManagerOnceArchived, "", ""},
		{"some waiting, needed or not", withArchLog("ARCHLOG(S0000102.LOG)"), recovery.ByManagerOnceArchived, "S0000102-S0000129", ""},
		{"the waiting extents wrap from 9999999 to 0", wrapped, recovery.ByManagerOnceArchived, "S9999999-S0000002", ""},
		{"only the current extent waiting", withArchLog("ARCHLOG(S0000130.LOG)"), recovery.ByManagerOnceArchived, "", ""},
		{"ARCHLOG is not reported", withArchLog(""), recovery.ByManagerOnceArchived, "", "response-invalid"},
		{"not a log extent", withArchLog("ARCHLOG(R0000102.LOG)"), recovery.ByManagerOnceArchived, "", "response-invalid"},
		{"ARCHLOG is after the current extent", withArchLog("ARCHLOG(S0000131.LOG)"), recovery.ByManagerOnceArchived, "", "response-invalid"},
		{"the extent that ARCHLOG names is missing", withArchLog("ARCHLOG(S0000098.LOG)"), recovery.ByManagerOnceArchived, "S0000100-S0000129", "log-gap"},
	} {
		facts := c.log.read(t)
		if got := extentsWithVerdict(facts, conservative, recovery.Archive); got != c.archives || deletedExtents(facts) != "" && c.remover != recovery.ByHousekeeper {
			t.Errorf("%s: archives %q, want %q; deleted %q", c.name, got, c.archives, deletedExtents(facts))
		}
		if facts.Inventory.Remover != c.remover || findingCodes(facts) != c.findings {
			t.Errorf("%s: remover %d, findings %v", c.name, facts.Inventory.Remover, facts.Inventory.Findings)
		}
	}
}

// Deletion is allowed only on the host where the queue manager is running, as shown by
// the STATUS in DISPLAY QMSTATUS and in the output of the dspmq command. "Läuft" is
// German for "Running", and mqhk does not recognize it.
func TestDeleteOnlyOnActiveHost(t *testing.T) {
	base := defaultLog()
	withDspmq := func(state string) fakeHost { return base.edit(t, dspmq, "STATUS(Running)", "STATUS("+state+")") }
	cases := []extentCase{
		{"no dspmq", base.without(dspmq), defaultDeleted, ""},
		{"translated dspmq, QMSTATUS responds", withDspmq("Läuft"), defaultDeleted, ""},
		{"translated dspmq, no QMSTATUS", withDspmq("Läuft").without(qmstatus), "", "queue-manager-not-running"},
		{"no responses", base.without(qmstatus, dspmq), "", "queue-manager-not-running"},
		{"QMSTATUS without a state", base.edit(t, qmstatus, "STATUS(RUNNING)", "").without(dspmq), defaultDeleted, "not-checked"},
		{"QMSTATUS without a state, and dspmq has it", base.edit(t, qmstatus, "STATUS(RUNNING)", ""), defaultDeleted, ""},
		{"QMSTATUS without a state, and dspmq in another language", withDspmq("Läuft").edit(t, qmstatus, "STATUS(RUNNING)", ""), "", "queue-manager-not-running"},
		{"QMSTATUS without a state, and dspmq without one", base.with(dspmq, "QMNAME(QM1)\n").edit(t, qmstatus, "STATUS(RUNNING)", ""), "", "queue-manager-not-running"},
		{"QMSTATUS without a state, and dspmq fails", base.failing(dspmq, "killed").edit(t, qmstatus, "STATUS(RUNNING)", ""), "", "queue-manager-not-running"},
		{"dspmq shows another queue manager", base.with(dspmq, "QMNAME(QM2) STATUS(Running)\n"), "", "queue-manager-not-running"},
		{"dspmq shows no queue manager", base.with(dspmq, "AMQ7048E: The queue manager name is either not valid or not known.\n"), "", "queue-manager-not-running"},
		{"starting", base.edit(t, qmstatus, "STATUS(RUNNING)", "STATUS(STARTING)"), "", "queue-manager-not-running"},
		{"starting, and running a moment later", base.with(qmstatus, base.edit(t, qmstatus, "STATUS(RUNNING)", "STATUS(STARTING)").body(t, qmstatus), base.body(t, qmstatus)), "", "queue-manager-not-running"},
		{"standbys are permitted", base.edit(t, qmstatus, "STANDBY(NOPERMIT)", "STANDBY(PERMIT)"), defaultDeleted, ""},
	}
	for _, state := range []string{"Running as standby", "Running elsewhere", "Running as secondary", "Replica", "Starting", "Quiescing", "Ending immediately", "Ended normally", "Ended unexpectedly"} {
		cases = append(cases, extentCase{state, withDspmq(state), "", "queue-manager-not-running"})
	}
	runExtentCases(t, cases)
}

// For a stopped queue manager, the recovery points come from earlier runs, so that a
// restore can determine which extents are missing.
func TestStoppedQueueManager(t *testing.T) {
	host := defaultLog().with(qmstatus, "AMQ8146E: not available.\n").with(activeDir, extentLines(115, 132)).
		with(historyQuery, "AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-26T02:00:00Z,restart,,S0000109.LOG,\n2026-05-27T02:00:00Z,restart,,S0000112.LOG,\n2026-05-27T02:00:00Z,media,,S0000111.LOG,\n").
		with(manifests, manifestColumns+manifestOf(110)+manifestOf(111)+manifestOf(113)+manifestOf(114)+manifestOf(133))
	facts := host.read(t)
	if findingCodes(facts) != "queue-manager-not-running" || deletedExtents(facts) != "" {
		t.Errorf("deleted %s, findings %v", deletedExtents(facts), facts.Inventory.Findings)
	}
	if got := extentsWithVerdict(facts, conservative, recovery.Archived); got != "S0000111 S0000113-S0000114 S0000133" {
		t.Errorf("archived %s", got)
	}
	if got := extentsWithVerdict(facts, conservative, recovery.Lost); got != "S0000112" {
		t.Errorf("lost %s", got)
	}
	if required := facts.Inventory.Required; len(required) != 2 || required[0].Source != "seen 2026-05-27T02:00:00Z" ||
		required[0].Name != "S0000112.LOG" || required[1].Kind != recovery.Media {
		t.Errorf("required ranges: %+v", required)
	}
	empty := host.with(activeDir, "").read(t)
	if got := extentsWithVerdict(empty, conservative, recovery.Archived, recovery.Lost); got != "S0000111-S0000133" {
		t.Errorf("empty directory: archived or lost %s, segments %v", got, empty.Inventory.Segments)
	}
}

// If an earlier run saw a recovery point in a later extent than any on disk (here 100 to
// 110), the log was reverted to an older state. The earlier points must then not be used.
func TestHistoryAheadOfExtents(t *testing.T) {
	down := defaultLog().with(qmstatus, "AMQ8146E: not available.\n").with(activeDir, extentLines(100, 110))
	history := func(restart, media string) fakeHost {
		return down.with(historyQuery, "AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-27T02:00:00Z,restart,,"+restart+",\n2026-05-27T02:00:00Z,media,,"+media+",\n")
	}
	for _, c := range []struct {
		name     string
		log      fakeHost
		required int // number of recovery points that are used
		findings string
	}{
		{"both points within the extents", history("S0000105.LOG", "S0000104.LOG"), 2, "queue-manager-not-running"},
		{"restart point in the newest extent", history("S0000110.LOG", "S0000104.LOG"), 2, "queue-manager-not-running"},
		{"the restart point is after the newest extent", history("S0000111.LOG", "S0000104.LOG"), 0, "queue-manager-not-running recovery-point-went-back"},
		{"both points are after the newest extent", history("S0000130.LOG", "S0000125.LOG"), 0, "queue-manager-not-running recovery-point-went-back recovery-point-went-back"},
		{"both points are from before the numbers wrapped", history("S9999999.LOG", "S9999998.LOG"), 2, "queue-manager-not-running"},
		{"the restart point is after the newest extent, across the wrap", history("S0000001.LOG", "S9999998.LOG").with(activeDir, extentLines(9999990, 9999999)), 0, "queue-manager-not-running recovery-point-went-back"},
		{"the queue manager is running and reports the points itself", defaultLog().with(historyQuery, "AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-27T02:00:00Z,restart,,S0000110.LOG,\n"), 2, ""},
	} {
		facts := c.log.read(t)
		if len(facts.Inventory.Required) != c.required || findingCodes(facts) != c.findings {
			t.Errorf("%s: required ranges %+v, want %d; findings %v, want %q", c.name, facts.Inventory.Required, c.required, facts.Inventory.Findings, c.findings)
		}
	}
}

// ReadPins finds the pins: the units of work and queues that keep a recovery point from
// advancing. A connection's UOWLOG is the extent in which its unit of work began, and a
// queue's MEDIALOG is the extent with its last media image. Values that name no extent
// are ignored.
func TestReadPins(t *testing.T) {
	host := defaultLog().with("MQSC QM1: DISPLAY CONN(*) ALL", "CONN(A1) APPLTAG(amqsput) UOWLOG(S0000112.LOG) UOWLOGDA(2026-05-27) UOWLOGTI(12.30.00)\nCONN(A2) UOWLOG( )\n").
		with("MQSC QM1: DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", "QUEUE(DEEP.Q) CURDEPTH(500) MEDIALOG(S0000104.LOG)\nQUEUE(Q2) CURDEPTH(0) MEDIALOG( )\nQUEUE(Q3) CURDEPTH(0) MEDIALOG(AMQA000001)\n")
	pins := observe.ReadPins(t.Context(), host.player(t), mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
	if len(pins) != 2 || pins[0].Segment != "S0000112.LOG" || pins[0].Kind != recovery.Restart ||
		pins[1] != (observe.Pin{Kind: recovery.Media, Segment: "S0000104.LOG", Description: "queue DEEP.Q (depth 500)", Depth: 500}) {
		t.Errorf("pins: %+v", pins)
	}
}

// The host state combines DISPLAY QMSTATUS and dspmq. It is unknown if they contradict
// each other, or if the queue manager is starting or ending.
func TestHostState(t *testing.T) {
	base := defaultLog()
	withDspmq := func(s fakeHost, state string) fakeHost { return s.with(dspmq, "QMNAME(QM1) STATUS("+state+")\n") }
	down := base.with(qmstatus, "AMQ8146E: not available.\n")
	starting := base.edit(t, qmstatus, "STATUS(RUNNING)", "STATUS(STARTING)")
	tests := map[string]struct {
		fakeHost
		want multi.HostState
	}{
		"QMSTATUS and dspmq respond":     {base, multi.HostRunning},
		"QMSTATUS alone":                 {base.without(dspmq), multi.HostRunning},
		"dspmq alone":                    {withDspmq(base.without(qmstatus), "Running"), multi.HostRunning},
		"ended":                          {withDspmq(down, "Ended normally"), multi.HostEnded},
		"ended unexpectedly":             {withDspmq(down, "Ended unexpectedly"), multi.HostEnded},
		"ended, no QMSTATUS":             {withDspmq(base.without(qmstatus), "Ended immediately"), multi.HostEnded},
		"ended, but QMSTATUS responds":   {withDspmq(base, "Ended normally"), multi.HostUnknown},
		"elsewhere":                      {withDspmq(down, "Running elsewhere"), multi.HostElsewhere},
		"standby":                        {withDspmq(down, "Running as standby"), multi.HostElsewhere},
		"standby, but QMSTATUS responds": {withDspmq(base, "Running as standby"), multi.HostElsewhere},
		"secondary":                      {withDspmq(down, "Running as secondary"), multi.HostElsewhere},
		"replica":                        {withDspmq(down, "Replica"), multi.HostElsewhere},
		"starting":                       {withDspmq(down, "Starting"), multi.HostUnknown},
		"ending":                         {withDspmq(down, "Ending immediately"), multi.HostUnknown},
		"in German":                      {withDspmq(down, "Beendet"), multi.HostUnknown},
		"unavailable, no dspmq":          {down.without(dspmq), multi.HostUnknown},
		"no responses":                   {base.without(qmstatus, dspmq), multi.HostUnknown},
		"starting by QMSTATUS":           {starting, multi.HostUnknown},
		"starting, after the listing":    {base.with(qmstatus, base.body(t, qmstatus), starting.body(t, qmstatus)), multi.HostUnknown},
		"unavailable after the listing":  {base.with(qmstatus, base.body(t, qmstatus), "AMQ8146E: not available.\n"), multi.HostUnknown},
	}
	for name, test := range tests {
		log := test.read(t).Log
		if log.Host != test.want || (log.NotRunningReason == "") != (test.want == multi.HostRunning) {
			t.Errorf("%s: host state %d with reason %q, want state %d", name, log.Host, log.NotRunningReason, test.want)
		}
	}
}

// Only the role of this queue manager makes it a standby, and only if it does not respond.
func TestDisasterRecoveryRole(t *testing.T) {
	const all = "CTL QM1: dspmq -m QM1 -o all"
	base := defaultLog()
	hosts := map[string]fakeHost{"responds": base, "down": base.with(qmstatus, "AMQ8146E: not available.\n"), "silent": base.without(qmstatus)}
	for name, host := range hosts {
		for _, state := range []string{"Ended immediately", "Ended unexpectedly", "Status not available", "Running"} {
			for line, isSecondary := range map[string]bool{
				"QMNAME(QM1) HA() DRROLE(Secondary)":           true,
				"QMNAME(QM1) HA(REPLICATED) DRROLE(SECONDARY)": true,
				"QMNAME(QM2) HA() DRROLE(Secondary)":           false,
				"QMNAME(QM1) HA() DRROLE(Primary)":             false,
				"QMNAME(QM1) HA() DRROLE()":                    false,
				"QMNAME(QM1) DEFAULT(no)":                      false,
			} {
				facts := host.with(dspmq, "QMNAME(QM1) STATUS("+state+")\n").with(all, line+"\n").read(t)
				want := isSecondary && name != "responds" && state != "Running"
				if got := facts.Inventory.IsStandby(); got != want {
					t.Errorf("%s, %s, %s: standby is %t", name, state, line, got)
				}
			}
		}
	}
}
