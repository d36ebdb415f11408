package multi_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
)

// failingQuerier returns the given errors for some queries, and passes the others on.
type failingQuerier struct {
	mq.Querier
	errors map[string]error
}

func (f failingQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if err, ok := f.errors[q.String()]; ok {
		return mq.Response{}, err
	}
	return f.Querier.Query(ctx, q)
}

// The reason why a query failed must appear in the resulting finding. Most cases make the
// query for the queue manager's status fail, which normally reports the recovery points
// RECLOG (restart) and MEDIALOG (media recovery). qmstatus, dspmq, qmini and the like are
// queries; see fakehost_test.go for them and for defaultLog.
func TestFindingsIncludeQueryErrors(t *testing.T) {
	// parseQuery converts a header such as "MQSC QM1: DISPLAY QMSTATUS ALL" to a query.
	parseQuery := func(header string) mq.Query {
		language, rest, _ := strings.Cut(header, " ")
		manager, text, _ := strings.Cut(rest, ": ")
		return mq.Query{Language: mq.Language(language), QueueManager: manager, Text: text}
	}
	const statusOfLog = "MQSC QM1: DISPLAY QMSTATUS LOG"
	// failBothStatusQueries makes DISPLAY QMSTATUS ALL and DISPLAY QMSTATUS LOG fail with
	// the errors that err returns.
	failBothStatusQueries := func(err func(mq.Query) error) map[string]error {
		return map[string]error{qmstatus: err(parseQuery(qmstatus)), statusOfLog: err(parseQuery(statusOfLog))}
	}
	wrappedError := func(reason string) func(mq.Query) error {
		return func(q mq.Query) error { return fmt.Errorf("%s: %w", q, errors.New(reason)) }
	}
	queryError := func(body string) func(mq.Query) error {
		return func(q mq.Query) error { return &mq.QueryError{Query: q, Body: []byte(body)} }
	}
	// runmqsc prints this before any response.
	banner := "5724-H72 (C) Copyright IBM Corp. 1994, 2024.\nStarting MQSC for queue manager QM1.\n\n"
	base := defaultLog()
	withManagement := func(mode string) fakeHost {
		return base.edit(t, qmini, "   LogBufferPages", "   LogManagement="+mode+"\n   LogBufferPages")
	}
	for _, c := range []struct {
		name      string
		host      fakeHost
		errors    map[string]error // errors to return instead of responses, by query
		code      string           // only the findings with this code are examined
		wantTexts []string         // texts that must occur in those findings
		wantOnce  string           // text that must occur exactly once in them
	}{
		{"the response is in another language", base, failBothStatusQueries(wrappedError("the response is not in English")), "response-invalid", []string{"DISPLAY QMSTATUS ALL: the response is not in English"}, "not in English"},
		{"timeout", base, failBothStatusQueries(func(q mq.Query) error { return &mq.TimeoutError{Query: q, After: 30 * time.Second} }), "response-invalid", []string{"timed out after 30s"}, "timed out"},
		{"the response is truncated", base, failBothStatusQueries(wrappedError("the response is incomplete")), "response-invalid", []string{"the response is incomplete"}, "incomplete"},
		{"another queue manager responds", base, failBothStatusQueries(wrappedError(`queue manager "QM2" answered, not QM1`)), "response-invalid", []string{`"QM2" answered`}, "QM2"},
		{"not authorised, after the banner", base, failBothStatusQueries(queryError(banner + "AMQ8135E: Not authorized.\n")), "recovery-point-missing", []string{"AMQ8135E: Not authorized.", "no response to /var/mqm/qmgrs/QM1/errors/AMQERR01.LOG"}, "AMQ8135E"},
		{"unsupported command", base.with(qmstatus, banner+"     1 : DISPLAY QMSTATUS ALL\nAMQ8405I: Syntax error detected at or near end of command segment below:-\nDISPLAY QMSTATUS ALL\n"), nil, "recovery-point-missing", []string{"does not support the command: AMQ8405I: Syntax error"}, "AMQ8405I"},
		{"no response", base.without(qmstatus), nil, "recovery-point-missing", []string{"no response to DISPLAY QMSTATUS ALL"}, "STATUS ALL"},
		{"the status lacks the recovery points", base.edit(t, qmstatus, "RECLOG(S0000112.LOG)", "").edit(t, qmstatus, "MEDIALOG(S0000104.LOG)", ""), nil, "recovery-point-missing", []string{"it shows neither RECLOG nor MEDIALOG"}, "neither"},
		{"fallback to the error log", base.with(errorLog, recentErrorLog), failBothStatusQueries(queryError(banner + "AMQ8135E: Not authorized.\n")), "recovery-point-uncertain", []string{"AMQ8135E: Not authorized."}, "AMQ8135E"},
		{"QMSTATUS and dspmq fail", base, map[string]error{qmstatus: wrappedError("Permission denied")(parseQuery(qmstatus)), statusOfLog: wrappedError("Permission denied")(parseQuery(statusOfLog)), dspmq: wrappedError("no such program")(parseQuery(dspmq))}, "queue-manager-not-running", []string{"Permission denied", "dspmq -m QM1 -o status -x: no such program"}, "Permission denied"},
		{"unknown dspmq state", base.edit(t, dspmq, "STATUS(Running)", "STATUS(Aktiv)"), failBothStatusQueries(wrappedError("the response is not in English")), "queue-manager-not-running", []string{"not in English", "STATUS(Aktiv)"}, "Aktiv"},
		{"qm.ini unreadable", base, map[string]error{qmini: wrappedError("permission denied")(parseQuery(qmini))}, "log-not-identified", []string{"LogManagement", "qm.ini: permission denied"}, "permission denied"},
		{"mqs.ini unreadable, guessed qm.ini missing", base.without(qmini), map[string]error{mqsini: wrappedError("permission denied")(parseQuery(mqsini))}, "log-not-identified", []string{"mqs.ini: permission denied", "no response to dspmqinf QM1", "no response to /var/mqm/qmgrs/QM1/qm.ini"}, "permission denied"},
		{"the queue manager is down when its status is queried again", base.with(qmstatus, base.body(t, qmstatus), banner+"AMQ8146E: IBM MQ queue manager not available.\n"), nil, "response-invalid", []string{"AMQ8146E: IBM MQ queue manager not available."}, "AMQ8146E"},
		{"no response with LogManagement=Archive", withManagement("Archive").without(qmstatus), nil, "recovery-point-missing", []string{"no response to DISPLAY QMSTATUS ALL"}, "STATUS ALL"},
	} {
		facts, err := multi.ReadExtents(t.Context(), failingQuerier{c.host.player(t), c.errors}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
		if err != nil {
			t.Fatal(err)
		}
		text := ""
		for _, f := range facts.Inventory.Findings {
			if string(f.Code) == c.code {
				text += f.Message + "\n"
			}
		}
		for _, want := range c.wantTexts {
			if !strings.Contains(text, want) {
				t.Errorf("%s: %q is not in\n%s", c.name, want, text)
			}
		}
		if strings.Count(text, c.wantOnce) != 1 {
			t.Errorf("%s: %q does not occur exactly once in\n%s", c.name, c.wantOnce, text)
		}
	}
}

// recentErrorLog is an error log that reports the recovery points of defaultLog. Its
// messages were written ten minutes before the time of defaultLog's responses.
const recentErrorLog = `05/28/2026 01:50:00 AM - Process(1.1) User(mqm) Program(amqzmuc0)
                    Host(h) Installation(Installation1)
                    VRMF(9.1.0.0) QMgr(QM1)
                    Time(2026-05-27T23:50:00.000Z)

AMQ7467I: The oldest log file required to start queue manager QM1 is
S0000112.LOG.

EXPLANATION:
x
ACTION:
None.
----- amqzmuc0.c : 1 ----------------------------------------------------------
05/28/2026 01:50:00 AM - Process(1.1) User(mqm) Program(amqzmuc0)
                    Host(h) Installation(Installation1)
                    VRMF(9.1.0.0) QMgr(QM1)
                    Time(2026-05-27T23:50:00.000Z)

AMQ7468I: The oldest log file required to perform media recovery of queue
manager QM1 is S0000104.LOG.

EXPLANATION:
x
ACTION:
None.
----- amqzmuc0.c : 1 ----------------------------------------------------------
`

// If the queue manager is not running on this host, the finding says what dspmq and
// DISPLAY QMSTATUS reported.
func TestNotRunningFindingText(t *testing.T) {
	const down = "AMQ8146E: IBM MQ queue manager not available.\n"
	base := defaultLog()
	withDspmq := func(state string) fakeHost {
		return base.edit(t, dspmq, "STATUS(Running)", "STATUS("+state+")").with(qmstatus, down)
	}
	const prefix = "QM1: the queue manager is not running on this host: "
	for _, c := range []struct {
		name string
		host fakeHost
		want string
	}{
		{"ended", withDspmq("Ended normally"), "dspmq reports STATUS(Ended normally): it has ended, and deletion is blocked " +
			"until it is restarted (AMQ8146E: IBM MQ queue manager not available.)"},
		{"ended unexpectedly", withDspmq("Ended unexpectedly"), "dspmq reports STATUS(Ended unexpectedly): it has ended, and deletion is blocked " +
			"until it is restarted (AMQ8146E: IBM MQ queue manager not available.)"},
		{"standby", base.edit(t, dspmq, "STATUS(Running)", "STATUS(Running as standby)"), "dspmq reports STATUS(Running as standby)"},
		{"dspmq state in German", withDspmq("Beendet"), "the queue manager is not available: AMQ8146E: IBM MQ queue manager not available., and dspmq reports STATUS(Beendet)"},
		{"no dspmq", base.without(dspmq).with(qmstatus, down), "the queue manager is not available: AMQ8146E: IBM MQ queue manager not available."},
	} {
		facts := c.host.read(t)
		if len(facts.Inventory.Findings) != 1 || facts.Inventory.Findings[0].Message != prefix+c.want {
			t.Errorf("%s: %+v\nwant %s", c.name, facts.Inventory.Findings, prefix+c.want)
		}
	}
}

// A re-created queue manager has a new log, which reuses extent numbers; an incarnation
// identifies one such log. Archived copies from another log cannot be used for recovery,
// and are reported if they have the name of a missing extent. Here, the required extents
// 104 to 106 are missing.
func TestCopiesOfAnotherLog(t *testing.T) {
	base := defaultLog().with(activeDir, extentLines(107, 130))
	otherIncarnation := strings.Replace(defaultIncarnation, "QM1_2024", "QM1_2020", 1)
	const extentBytes = 16785408
	// rows returns the manifest rows of verified copies of the given extents.
	rows := func(incarnation string, numbers ...int) (text string) {
		for _, n := range numbers {
			text += manifestWith(n, extentBytes, "YES", incarnation)
		}
		return text
	}
	for _, c := range []struct {
		name      string
		rows      string // the copies in the store
		findings  string // expected finding codes
		wantCount string // how many copies the first finding reports
	}{
		{"no copies", "", "", ""},
		{"the other log has copies of missing and existing extents", rows(otherIncarnation, 103, 104, 105, 106, 107, 120), "copy-ignored", "3 copies"},
		{"some missing extents also have usable copies", rows(otherIncarnation, 104, 105) + rows(defaultIncarnation, 104, 106), "copy-ignored", "1 copy"},
		{"all missing extents also have usable copies", rows(otherIncarnation, 104, 105, 106) + rows(defaultIncarnation, 104, 105, 106), "", ""},
		{"the other log has copies of unneeded extents only", rows(otherIncarnation, 100, 101), "", ""},
		{"the copy of the other log is damaged", manifestWith(104, extentBytes, "NO", otherIncarnation), "copy-damaged", ""},
	} {
		facts := base.with(manifests, manifestColumns+c.rows).read(t)
		if findingCodes(facts) != c.findings || c.wantCount != "" && !strings.Contains(facts.Inventory.Findings[0].Message, c.wantCount+" of another log") {
			t.Errorf("%s: findings %+v, want %q about %q", c.name, facts.Inventory.Findings, c.findings, c.wantCount)
		}
	}
}
