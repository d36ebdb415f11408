package multi_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// errorLogText formats error log records. Each argument is a UTC time, a space and a
// message.
func errorLogText(records ...string) string {
	var b strings.Builder
	for _, r := range records {
		at, text, _ := strings.Cut(r, " ")
		b.WriteString("05/28/2026 12:00:00 AM - Process(1.1) User(mqm) Program(amqzmuc0)\n                    Host(h) Installation(Installation1)\n                    VRMF(9.1.0.0) QMgr(QM1)\n                    Time(" + at + ")\n\n" +
			text + "\n\nEXPLANATION:\nx\nACTION:\nNone.\n----- amqzmuc0.c : 1 ----------------------------------------------------------\n")
	}
	return b.String()
}

const (
	startedRecord = "2026-05-27T10:00:00.000Z AMQ8003I: IBM MQ queue manager QM1 started using V9.1.0.0."
	restartRecord = "2026-05-27T22:00:00.000Z AMQ7467I: The oldest log file required to start queue manager QM1 is\nS0000112.LOG."
	mediaRecord   = "2026-05-27T22:00:00.000Z AMQ7468I: The oldest log file required to perform media recovery of queue\nmanager QM1 is S0000104.LOG."
)

// The error log is used only if DISPLAY QMSTATUS reports no recovery points, and only if
// it is complete and recent.
//
// Each extentCase lists a name, a host, the extents that are eligible for deletion and
// the finding codes. The hosts are variations of defaultLog (fakehost_test.go), which has
// the restart point S0000112.LOG and the media recovery point S0000104.LOG. Their methods
// with, without, failing and edit change the response to one query, such as qmstatus or
// errorLog. defaultDeleted lists the extents before both points.
func TestPointsFromErrorLog(t *testing.T) {
	withoutStatus := defaultLog().without(qmstatus)
	completeLog := errorLogText(startedRecord, restartRecord, mediaRecord)
	withLog := func(body string) fakeHost { return withoutStatus.with(errorLog, body) }
	const jsonFile = "FILE QM1: /var/mqm/qmgrs/QM1/errors/AMQERR01.json"
	secondFile := "FILE QM1: /var/mqm/qmgrs/QM1/errors/AMQERR02.LOG"
	thirdFile := "FILE QM1: /var/mqm/qmgrs/QM1/errors/AMQERR03.LOG"
	replace := func(record, old, replacement string) string { return strings.Replace(record, old, replacement, 1) }
	oneDayLater := fakeHost{clock: "2026-05-29T02:00:00+02:00", blocks: withLog(completeLog).blocks}
	statusWithoutPoints := defaultLog().with(qmstatus, "QMNAME(QM1) STATUS(RUNNING) CURRLOG(S0000130.LOG) STARTDA(2026-05-28) STARTTI(00.30.00)\n")
	usable := []extentCase{
		{"both points are in the newest file", withLog(completeLog), defaultDeleted, "recovery-point-uncertain"},
		{"a large file with both points is enough", withLog(strings.Repeat(strings.Repeat(" ", 1023)+"\n", 4096)+completeLog).with(thirdFile, completeLog), defaultDeleted, "recovery-point-uncertain"},
		{"both points are in the second file", withLog("").with(secondFile, completeLog), defaultDeleted, "recovery-point-uncertain"},
		{"older MQ version reports no points", statusWithoutPoints.with(errorLog, completeLog).edit(t, qmstatus, "00.30.00", "00.00.00"), defaultDeleted, "recovery-point-uncertain"},
		{"the points are only in the JSON log", withoutStatus.with(jsonFile, `{"ibm_messageId":"AMQ7467I","ibm_datetime":"2026-05-27T22:00:00.000Z","ibm_serverName":"QM1","ibm_commentInsert2":"S0000112.LOG","loglevel":"INFO","message":"AMQ7467I: x"}`+"\n"+
			`{"ibm_messageId":"AMQ7468I","ibm_datetime":"2026-05-27T22:00:00.000Z","ibm_serverName":"QM1","ibm_commentInsert2":"S0000104.LOG","loglevel":"INFO","message":"AMQ7468I: x"}`+"\n"), defaultDeleted, "recovery-point-uncertain"},
	}
	const rejected = "recovery-point-missing"
	unusable := []extentCase{
		{"there is no error log", withoutStatus, "", rejected},
		{"only the restart point is logged", withLog(errorLogText(startedRecord, restartRecord)), "", rejected},
		{"only the media recovery point is logged", withLog(errorLogText(startedRecord, mediaRecord)), "", rejected},
		{"the points precede a start message", withLog(errorLogText(restartRecord, mediaRecord, replace(startedRecord, "T10:", "T23:"))), "", rejected},
		{"the points precede an end message", withLog(completeLog + errorLogText("2026-05-27T23:00:00.000Z AMQ8004I: IBM MQ queue manager QM1 ended.")), "", rejected},
		{"the points precede the start time in QMSTATUS", statusWithoutPoints.with(errorLog, completeLog), "", rejected},
		{"the points are more than a day old", oneDayLater, "", rejected},
		{"the points are over a day older than the newest record", fakeHost{clock: "", blocks: withLog(completeLog + errorLogText("2026-05-28T22:30:00.000Z AMQ9999I: x")).blocks}, "", rejected},
		{"the points are in the future", fakeHost{clock: "2026-05-27T18:00:00+02:00", blocks: withLog(completeLog).blocks}, "", rejected},
		{"later record truncated", withLog(completeLog + "05/28/2026 12:00:00 AM - Process(1.1) User(mqm)\n" + errorLogText("2026-05-27T23:00:00.000Z AMQ9999I: x")), "", rejected},
		{"the newest record is incomplete", withLog(completeLog + errorLogText(startedRecord)[:200]), "", rejected},
		{"log of another queue manager", withLog(strings.ReplaceAll(completeLog, "QM1", "QM2")), "", rejected},
		{"the middle file is missing", withLog("").with(thirdFile, completeLog), "", rejected},
		{"the newest file is missing", withoutStatus.with(secondFile, completeLog), "", rejected},
		{"two extents in one message", withLog(errorLogText(startedRecord, restartRecord, replace(mediaRecord, "is S0000104.LOG", "is S0000104.LOG or S0000105.LOG"))), "", rejected},
		{"a newer message names no extent", withLog(completeLog + errorLogText(replace(replace(mediaRecord, "T22:", "T23:"), "S0000104.LOG", "unknown"))), "", rejected},
		{"the start time is unreadable", usable[3].log.edit(t, qmstatus, "00.00.00", "noon"), "", rejected},
		{"the start time cannot be compared", fakeHost{blocks: usable[3].log.edit(t, qmstatus, "05-28", "05-27").blocks}, "", rejected},
		{"the queue manager is not running", withLog(completeLog).with(dspmq, "QMNAME(QM1) STATUS(Ended normally)\n"), "", "queue-manager-not-running"},
		{"QMSTATUS reports a blank restart point (RECLOG)", defaultLog().with(errorLog, completeLog).edit(t, qmstatus, "RECLOG(S0000112.LOG)", "RECLOG( )"), "", rejected},
		{"invalid QMSTATUS", defaultLog().with(errorLog, completeLog).with(qmstatus, "QMNAME(QM1"), "", "response-invalid"},
	}
	rule := conservative
	rule.TrustErrorLog = true
	for _, c := range append(usable, unusable...) {
		facts := c.log.read(t)
		codes := strings.TrimSuffix(findingCodes(facts), " not-checked")
		if got := extentsWithVerdict(facts, rule, recovery.Delete); got != c.deleted || codes != c.findings {
			t.Errorf("%s: deleted %q, want %q; findings %v", c.name, got, c.deleted, facts.Inventory.Findings)
		}
		if got := deletedExtents(facts); got != "" {
			t.Errorf("%s: deleted %s although the error log is not trusted", c.name, got)
		}
	}
	required := usable[0].log.read(t).Inventory.Required[0]
	if !required.FromErrorLog || required.Source != "AMQ7467 2026-05-27T22:00:00Z" {
		t.Errorf("first required range: %+v", required)
	}
}

// Recovery points are also read if the error log is a container's console output. AMQ7374
// names an extent but is not a recovery point.
func TestPointsFromConsoleLog(t *testing.T) {
	line := func(text string) string { return "2026-05-28 00:00:00.542 | 2026-05-27T22:00:00.002Z " + text + "\n" }
	body := line("AMQ7374I: x [ArithInsert1(1), CommentInsert1(a, (b)), CommentInsert3(S0000001.LOG)]") +
		line("AMQ7467I: x QM1 [CommentInsert1(QM1), CommentInsert2(S0000112.LOG)]") + line("AMQ7468I: x QM1 [CommentInsert1(QM1), CommentInsert2(S0000104.LOG)]")
	facts := defaultLog().without(qmstatus).with(errorLog, body).read(t)
	rule := conservative
	rule.TrustErrorLog = true
	if got := extentsWithVerdict(facts, rule, recovery.Delete); got != defaultDeleted || facts.Log.Restart != "S0000112.LOG" || facts.Log.Media != "S0000104.LOG" {
		t.Errorf("deleted %s, log %+v, findings %v", got, facts.Log, facts.Inventory.Findings)
	}
}

// runErrorLogCases runs cases under a retention rule that trusts the error log.
func runErrorLogCases(t *testing.T, cases []extentCase) {
	t.Helper()
	rule := conservative
	rule.TrustErrorLog = true
	for _, c := range cases {
		facts := c.log.read(t)
		if got := extentsWithVerdict(facts, rule, recovery.Delete); got != c.deleted || findingCodes(facts) != c.findings {
			t.Errorf("%s: deleted %q, want %q; findings %q, want %q: %v", c.name, got, c.deleted, findingCodes(facts), c.findings, facts.Inventory.Findings)
		}
	}
}

// jsonRecord returns a record of AMQERR01.json.
func jsonRecord(at, id, extent string) string {
	return `{"ibm_messageId":"` + id + `","ibm_datetime":"` + at + `","ibm_serverName":"QM1","ibm_commentInsert2":"` + extent + `","loglevel":"INFO","message":"` + id + `: x"}` + "\n"
}

// jsonRecoveryPoints returns the JSON records of AMQ7467I and AMQ7468I, which name the restart and
// media recovery extents.
func jsonRecoveryPoints(at, restart, media string) string {
	return jsonRecord(at, "AMQ7467I", restart) + jsonRecord(at, "AMQ7468I", media)
}

const (
	jsonLog        = "FILE QM1: /var/mqm/qmgrs/QM1/errors/AMQERR01.json"
	secondLog      = "FILE QM1: /var/mqm/qmgrs/QM1/errors/AMQERR02.LOG"
	secondJSON     = "FILE QM1: /var/mqm/qmgrs/QM1/errors/AMQERR02.json"
	pointsLoggedAt = "2026-05-27T22:00:00.000Z"
)

// The recovery points are invalid if a later record says that the queue manager was
// started, ended or created. The order of the records counts, not their timestamps,
// because the clock may have been set back.
func TestLoggedPointsBeforeRestart(t *testing.T) {
	base := defaultLog().without(qmstatus)
	points := errorLogText(restartRecord, mediaRecord)
	eventWithEarlierTime := func(id string) string {
		return errorLogText("2026-05-27T21:00:00.000Z " + id + "I: queue manager QM1.")
	}
	runErrorLogCases(t, []extentCase{
		{"a start with an earlier timestamp", base.with(errorLog, points+eventWithEarlierTime("AMQ8003")), "", "recovery-point-missing"},
		{"a creation with an earlier timestamp", base.with(errorLog, points+eventWithEarlierTime("AMQ8001")), "", "recovery-point-missing"},
		{"an end with an earlier timestamp", base.with(errorLog, points+eventWithEarlierTime("AMQ8004")), "", "recovery-point-missing"},
		{"log replay at startup", base.with(errorLog, points+eventWithEarlierTime("AMQ7229")), "", "recovery-point-missing"},
		{"the start is in the newer file", base.with(secondLog, points).with(errorLog, eventWithEarlierTime("AMQ8003")), "", "recovery-point-missing"},
		{"the start is in the older file", base.with(secondLog, eventWithEarlierTime("AMQ8003")).with(errorLog, points), defaultDeleted, "recovery-point-uncertain"},
	})
}

// All existing error logs must be readable, and the text and JSON logs must agree.
func TestTextAndJSONErrorLogs(t *testing.T) {
	base := defaultLog().without(qmstatus)
	text := errorLogText(startedRecord, restartRecord, mediaRecord)
	matchingJSON, olderJSON := jsonRecoveryPoints(pointsLoggedAt, "S0000112.LOG", "S0000104.LOG"), jsonRecoveryPoints("2026-05-27T12:00:00.000Z", "S0000111.LOG", "S0000103.LOG")
	withBothLogs := func(json string) fakeHost { return base.with(errorLog, text).with(jsonLog, json) }
	const rejected, accepted = "recovery-point-missing", "recovery-point-uncertain"
	runErrorLogCases(t, []extentCase{
		{"the text is too long to be read", base.failing(errorLog, "the file is longer than 64MiB").with(jsonLog, matchingJSON), "", rejected},
		{"the older text log is unreadable", base.with(errorLog, text).failing(secondLog, "Permission denied"), "", rejected},
		{"the JSON is unreadable", base.with(errorLog, text).failing(jsonLog, "Permission denied"), "", rejected},
		{"the older JSON is unreadable", withBothLogs(matchingJSON).failing(secondJSON, "Permission denied"), "", rejected},
		{"both logs have the same points", withBothLogs(matchingJSON), defaultDeleted, accepted},
		{"the JSON is stale", withBothLogs(olderJSON), defaultDeleted, accepted},
		{"the JSON has another extent at the same time", withBothLogs(jsonRecoveryPoints(pointsLoggedAt, "S0000110.LOG", "S0000104.LOG")), "", rejected},
		{"the JSON has newer points", withBothLogs(matchingJSON + jsonRecoveryPoints("2026-05-27T23:00:00.000Z", "S0000115.LOG", "S0000110.LOG")), "", rejected},
		{"the JSON has a newer start", withBothLogs(matchingJSON + jsonRecord("2026-05-27T23:00:00.000Z", "AMQ8003I", "")), "", rejected},
		{"the newest text log is missing, and there is a JSON log", base.with(secondLog, text).with(jsonLog, matchingJSON), "", rejected},
	})
	facts := base.failing(errorLog, "the file is longer than 64MiB").with(jsonLog, matchingJSON).read(t)
	if !strings.Contains(facts.Inventory.Findings[0].Message, "longer than 64MiB") {
		t.Errorf("the finding lacks the reason why the log is unreadable: %v", facts.Inventory.Findings)
	}
}

// The error log replaces DISPLAY QMSTATUS only if that was not run, not authorized or not
// supported. Any other failure blocks deletion.
func TestErrorLogFallback(t *testing.T) {
	base := defaultLog().with(errorLog, errorLogText(startedRecord, restartRecord, mediaRecord))
	const qmstatusLog = "MQSC QM1: DISPLAY QMSTATUS LOG"
	banner := "Starting MQSC for queue manager QM1.\n"
	const accepted, rejected = "recovery-point-uncertain", "response-invalid"
	failing := func(body string) fakeHost { return base.failing(qmstatus, body) }
	runErrorLogCases(t, []extentCase{
		{"not run", base.without(qmstatus), defaultDeleted, accepted},
		{"not authorised", failing("AMQ8135E: Not authorized.\n"), defaultDeleted, accepted},
		{"not authorised, after the banner", failing(banner + "     1 : DISPLAY QMSTATUS ALL\nAMQ8135E: Not authorized.\n"), defaultDeleted, accepted},
		{"unsupported", failing(banner + "AMQ8405I: Syntax error detected at or near end of command segment below:-\n"), defaultDeleted, accepted},
		{"not authorised by another queue manager", failing("Starting MQSC for queue manager QM2.\nAMQ8135E: Not authorized.\n"), "", rejected},
		{"unsupported by another queue manager", failing("Starting MQSC for queue manager QM2.\nAMQ8405I: Syntax error detected at or near end of command segment below:-\n"), "", rejected},
		{"another queue manager answers", failing(`queue manager "QM2" answered, not QM1`), "", rejected},
		{"not in English", failing("cannot parse the response: it is not in English"), "", rejected},
		{"truncated", failing("the response is incomplete: the final command count is missing"), "", rejected},
		{"runmqsc was killed", failing("exit code 137"), "", rejected},
		{"program not found", failing("mqhk collector: no such command"), "", rejected},
		{"AMQ8135E inside another error", failing("exit code 71\nsee AMQ8135E\n"), "", rejected},
		{"QMSTATUS ALL fails, QMSTATUS LOG would succeed", failing("exit code 137").with(qmstatusLog, base.body(t, qmstatus)), "", rejected},
		{"QMSTATUS ALL is not run, QMSTATUS LOG fails", base.without(qmstatus).failing(qmstatusLog, "exit code 137"), "", rejected},
	})
}

// The error log is unusable if qm.ini suppresses the messages that show a restart.
func TestSuppressedLifecycleMessages(t *testing.T) {
	base := defaultLog().without(qmstatus).with(errorLog, errorLogText(restartRecord, mediaRecord))
	jsonOnly := base.without(errorLog).with(jsonLog, jsonRecoveryPoints(pointsLoggedAt, "S0000112.LOG", "S0000104.LOG"))
	withStanza := func(s fakeHost, stanza string) fakeHost { return s.edit(t, qmini, "Service:", stanza+"Service:") }
	const jsonLogStanza = "DiagnosticMessages:\n   Name=J\n   Service=File\n   Format=json\n"
	const accepted, rejected = "recovery-point-uncertain", "recovery-point-missing"
	runErrorLogCases(t, []extentCase{
		{"nothing suppressed", base, defaultDeleted, accepted},
		{"unrelated messages suppressed", withStanza(base, "QMErrorLog:\n   ExcludeMessage=7234,9001\n"), defaultDeleted, accepted},
		{"creation message suppressed", withStanza(base, "QMErrorLog:\n   ExcludeMessage=8001\n"), "", rejected},
		{"start message suppressed", withStanza(base, "QMErrorLog:\n   SuppressMessage=AMQ8003\n"), "", rejected},
		{"end message suppressed", withStanza(base, "QMErrorLog:\n   ExcludeMessage=9001,8004\n"), "", rejected},
		{"the JSON is unfiltered", withStanza(jsonOnly, jsonLogStanza), defaultDeleted, accepted},
		{"the JSON log has only errors", withStanza(jsonOnly, jsonLogStanza+"   Severities=E\n"), "", rejected},
		{"the JSON log omits start messages", withStanza(jsonOnly, jsonLogStanza+"   ExcludeMessage=8003\n"), "", rejected},
		{"the JSON log is filtered, but the text log is complete", withStanza(base, jsonLogStanza+"   Severities=E\n"), defaultDeleted, accepted},
	})
}

// The error log and the queue manager's state (dspmq) are read a second time after the
// log directory has been listed, as DISPLAY QMSTATUS normally is. Deletion is blocked if
// the second read fails or shows a restart or an older recovery point.
func TestErrorLogReadAgain(t *testing.T) {
	base := defaultLog().without(qmstatus)
	first := errorLogText(startedRecord, restartRecord, mediaRecord)
	withSecondRead := func(second string) fakeHost { return base.with(errorLog, first, second) }
	replace := func(record, old, replacement string) string { return strings.Replace(record, old, replacement, 1) }
	advancedPoints := errorLogText(replace(replace(restartRecord, "T22:", "T23:"), "112", "115"), replace(replace(mediaRecord, "T22:", "T23:"), "104", "110"))
	olderPoints := errorLogText(replace(replace(restartRecord, "T22:", "T23:"), "112", "111"), replace(mediaRecord, "T22:", "T23:"))
	start := errorLogText(replace(startedRecord, "T10:00", "T22:30"))
	const accepted = "recovery-point-uncertain"
	runErrorLogCases(t, []extentCase{
		{"unchanged", withSecondRead(first), defaultDeleted, accepted},
		{"points advanced", withSecondRead(first + advancedPoints), defaultDeleted, accepted + " recovery-point-uncertain recovery-point-uncertain"},
		{"restart point went back", withSecondRead(first + olderPoints), "", accepted + " recovery-point-went-back"},
		{"restarted", withSecondRead(first + start), "", accepted + " recovery-point-missing"},
		{"restarted, with new points", withSecondRead(first + start + advancedPoints), "", accepted + " recovery-point-went-back recovery-point-uncertain recovery-point-uncertain"},
		{"second read truncated", withSecondRead(first[:len(first)-150]), "", accepted + " recovery-point-missing"},
		{"dspmq says that it is ending", base.with(errorLog, first).with(dspmq, base.body(t, dspmq), "QMNAME(QM1) STATUS(Ending immediately)\n"), "", accepted + " queue-manager-not-running"},
		{"dspmq fails", fakeHost{base.clock, append(base.with(errorLog, first).blocks, [2]string{"ERROR " + dspmq, "killed"})}, "", accepted + " queue-manager-not-running"},
		{"QMSTATUS responds the second time", func() fakeHost {
			s := defaultLog().failing(qmstatus, "AMQ8135E: Not authorized.").with(errorLog, first)
			s.blocks = append(s.blocks, [2]string{qmstatus, defaultLog().body(t, qmstatus)})
			return s
		}(), "", accepted + " response-invalid"},
		{"the queue manager is down the second time", func() fakeHost {
			s := defaultLog().failing(qmstatus, "AMQ8135E: Not authorized.").with(errorLog, first)
			s.blocks = append(s.blocks, [2]string{"ERROR " + qmstatus, "AMQ8146E: not available."})
			return s
		}(), "", accepted + " response-invalid"},
	})
}

// Error log messages about a full or damaged log become findings. An old message is no
// longer reported once the queue manager works again.
func TestLoggingFailuresAreReported(t *testing.T) {
	const full, damage = "log-full", "log-error"
	const recent, old = "2026-05-27T23:00:00.000Z ", "2026-05-20T23:00:00.000Z "
	running := defaultLog().without(qmstatus)
	ended := defaultLog().with(qmstatus, "AMQ8146E: IBM MQ queue manager not available.\n").with(dspmq, "QMNAME(QM1) STATUS(Ended unexpectedly)\n")
	circular := defaultLog().with(qmstatus, "QMNAME(QM1) STATUS(RUNNING) LOGTYPE(CIRCULAR)\n").edit(t, qmini, "LINEAR", "CIRCULAR")
	trusting := conservative
	trusting.TrustErrorLog = true
	for id, code := range map[string]string{
		"AMQ6708E": full, "AMQ6709": full, "AMQ7463E": full, "AMQ7465E": full, "AMQ7466E": full, "AMQ7469W": full,
		"AMQ6762E": damage, "AMQ6767E": damage, "AMQ7017S": damage,
	} {
		message := id + ": failure."
		for name, test := range map[string]struct {
			system      fakeHost
			log         string
			wantFinding bool
			deleted     string
		}{
			"running":              {running, errorLogText(startedRecord, restartRecord, mediaRecord, recent+message), true, defaultDeleted},
			"no recovery points":   {running, errorLogText(recent + message), true, ""},
			"circular":             {circular, errorLogText(recent + message), true, ""},
			"old, running":         {circular, errorLogText(old + message), false, ""},
			"old, still ended":     {ended, errorLogText(old + message), true, ""},
			"old, restarted since": {ended, errorLogText(old+message, startedRecord), false, ""},
		} {
			facts := test.system.with(errorLog, test.log).read(t)
			deleted := extentsWithVerdict(facts, trusting, recovery.Delete)
			if strings.Contains(findingCodes(facts), code) != test.wantFinding || deleted != test.deleted {
				t.Errorf("%s, %s: deletes %q, findings %v", id, name, deleted, facts.Inventory.Findings)
			}
		}
	}
}

// MQ logs the recovery points while it starts, before the "started" message. They are
// usable only if they follow the message (AMQ7233I) with which that same start reports
// that it has replayed the log. The case "after replay" has the message order of a real
// start (docs/development/evidence.md).
func TestRecoveryPointsLoggedDuringStartup(t *testing.T) {
	replay := errorLogText("2026-05-27T22:00:00.000Z AMQ7233I: 0 out of 0 in-flight transactions resolved for queue manager 'QM1'.")
	started := errorLogText(strings.Replace(startedRecord, "T10:00:00", "T22:00:01", 1))
	points := errorLogText(restartRecord, mediaRecord)
	trusting := conservative
	trusting.TrustErrorLog = true
	for name, test := range map[string]struct{ log, want string }{
		"after replay":           {points + replay + points + started, defaultDeleted},
		"before replay":          {points + replay + started, ""},
		"restart without replay": {replay + points + started + started, ""},
	} {
		facts := defaultLog().without(qmstatus).with(errorLog, test.log).read(t)
		if got := extentsWithVerdict(facts, trusting, recovery.Delete); got != test.want {
			t.Errorf("%s: deletes %q, want %q; findings %v", name, got, test.want, facts.Inventory.Findings)
		}
	}
}

func TestLogFailureIsCriticalUntilNextStart(t *testing.T) {
	ended := defaultLog().failing(qmstatus, "AMQ8146E: not available").with(dspmq, "QMNAME(QM1) STATUS(Ended unexpectedly)")
	ended.clock = "2026-06-28T02:00:00+02:00"
	findings := ended.with(errorLog, errorLogText(startedRecord, "2026-05-27T11:00:00.000Z AMQ7463E: full.", "2026-05-27T12:00:00.000Z AMQ6767E: failed.")).read(t).Inventory.Findings
	for _, code := range []finding.Code{finding.LogFull, finding.LogError} {
		if !slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Code == code && f.Severity == finding.Critical }) {
			t.Errorf("no critical %s in %v", code, findings)
		}
	}
}
