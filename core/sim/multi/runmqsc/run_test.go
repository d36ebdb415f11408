package runmqsc

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// The output of a session matches runmqsc 9.x: each command is echoed with its number,
// comments and continuation lines are echoed with only a colon, and END gets a number but
// is not counted in the summary.
func TestSessionOutput(t *testing.T) {
	fake := newFakeManager("9.4.0.0")
	out, code := Options{}.Run(t.Context(), fake, "QM1", []byte(strings.Join([]string{
		"* the queues of the day", "DEFINE QLOCAL(A) +", "   DESCR('it''s ours') +", "* no more", "   MAXDEPTH(10)", "",
		"DIS QL(A) MAXDEPTH; dis ql(B) descr", "DEFINE QLOCAL(B) COLOUR(RED)", "DISPLAY QMSTATUS CURRLOG", "end", "DISPLAY QMGR",
	}, "\n")))
	want := `5724-H72 (C) Copyright IBM Corp. 1994, 2024.
Starting MQSC for queue manager QM1.


       : * the queues of the day
     1 : DEFINE QLOCAL(A) +
       :    DESCR('it''s ours') +
       : * no more
       :    MAXDEPTH(10)
AMQ8006I: IBM MQ queue created.
       :
     2 : DIS QL(A) MAXDEPTH; dis ql(B) descr
AMQ8409I: Display Queue details.
   QUEUE(A)                                TYPE(QLOCAL)
   MAXDEPTH(10)
     3 : dis ql(B) descr
AMQ8147E: IBM MQ object B not found.
     4 : DEFINE QLOCAL(B) COLOUR(RED)
AMQ8405I: Syntax error detected at or near end of command segment below:-
DEFINE QLOCAL(B) COLOUR(RED)

     5 : DISPLAY QMSTATUS CURRLOG
AMQ8705I: Display Queue Manager Status Details.
   QMNAME(QM1)                             TYPE(QMGR)
   STATUS(RUNNING)                         CURRLOG(S0000130.LOG)
     6 : end
5 MQSC commands read.
One command has a syntax error.
One valid MQSC command could not be processed.
`
	var got []string
	for line := range strings.Lines(string(out)) {
		got = append(got, strings.TrimRight(line, " \n"))
	}
	if diff := cmp.Diff(want, strings.Join(got, "\n")+"\n"); diff != "" {
		t.Error(diff)
	}
	if code != ExitSomeFailed {
		t.Errorf("exit code = %d, want ExitSomeFailed", code)
	}
}

// The second column of DISPLAY output starts at position 44, and an attribute that is too
// wide for its column gets its own line.
func TestColumns(t *testing.T) {
	fake := newFakeManager("9.4")
	fake.define(engine.Queue, "A.VERY.LONG.NAME.OF.A.QUEUE.THAT.TAKES.A.LINE", nil)
	got := run(t, fake, "DISPLAY QLOCAL(A.VERY*) CURDEPTH DESCR PUT").body()
	want := "AMQ8409I: Display Queue details.\n   QUEUE(A.VERY.LONG.NAME.OF.A.QUEUE.THAT.TAKES.A.LINE)\n   TYPE(QLOCAL)                            CURDEPTH(0)\n   DESCR( )                                PUT(ENABLED)"
	if got != want {
		t.Error(cmp.Diff(want, got))
	}
}

func TestSummaryAndExitCode(t *testing.T) {
	for _, test := range []struct {
		script []string
		want   string
		code   int
	}{
		{nil, "No MQSC commands read.\nNo commands have a syntax error.\nAll valid MQSC commands were processed.\n", ExitOK},
		{[]string{"* nothing", "", "end"}, "No MQSC commands read.\nNo commands have a syntax error.\nAll valid MQSC commands were processed.\n", ExitOK},
		{[]string{"PING QMGR"}, "One MQSC command read.\nNo commands have a syntax error.\nAll valid MQSC commands were processed.\n", ExitOK},
		{[]string{"PING QMGR", "PING QMGR"}, "2 MQSC commands read.\nNo commands have a syntax error.\nAll valid MQSC commands were processed.\n", ExitOK},
		{[]string{"PING", "PONG"}, "2 MQSC commands read.\n2 commands have a syntax error.\nAll valid MQSC commands were processed.\n", ExitSomeFailed},
		{[]string{"DIS QL(A)", "DIS QL(B)"}, "2 MQSC commands read.\nNo commands have a syntax error.\n2 valid MQSC commands could not be processed.\n", ExitSomeFailed},
	} {
		got := run(t, newFakeManager("9.4"), test.script...)
		if !strings.HasSuffix(got.text, "\n"+test.want) || got.code != test.code {
			t.Errorf("%q: exit code %d, want %d and summary %q; output:\n%s", test.script, got.code, test.code, test.want, got.text)
		}
	}
}

// No command is run if the queue manager is stopped (AMQ8146) or does not exist
// (AMQ8118).
func TestNotAvailable(t *testing.T) {
	fake := newFakeManager("9.4")
	fake.status.State = qmgr.EndedNormally
	got := run(t, fake, "DISPLAY QMSTATUS ALL")
	if got.messageIDs() != "AMQ8146E" || got.code != ExitNotRun || len(got.response.Objects) > 0 || !strings.Contains(got.text, "Starting MQSC for queue manager QM1.\n") {
		t.Errorf("stopped queue manager: want AMQ8146E, got:\n%s", got.text)
	}
	if got := run(t, nil, "DISPLAY QMSTATUS ALL"); got.messageIDs() != "AMQ8118E" || got.code != ExitNotRun {
		t.Errorf("no queue manager: want AMQ8118E, got:\n%s", got.text)
	}
}

// If the queue manager stops, the rest of the script is not run.
func TestConnectionBroken(t *testing.T) {
	fake := newFakeManager("9.4")
	fake.err = qmgr.ErrNotRunning
	got := run(t, fake, "RESET QMGR TYPE(ADVANCELOG)", "PING QMGR")
	if got.messageIDs() != "AMQ8145E" || got.code != ExitNotRun || !strings.Contains(got.text, "One MQSC command read.") {
		t.Errorf("want a broken connection (AMQ8145E) after one command, got:\n%s", got.text)
	}
}

// Options.Verify (-v) reports syntax errors but runs nothing. Options.NoEcho (-e)
// suppresses the echo of the commands and nothing else.
func TestOptions(t *testing.T) {
	fake := newFakeManager("9.4")
	script := []byte("* x\nDEFINE QLOCAL(A)\nDEFINE QLOCAL(A) COLOUR(RED)\nRESET QMGR TYPE(ADVANCELOG)\nDISPLAY QLOCAL(A)\nend\n")
	out, code := Options{Verify: true}.Run(t.Context(), fake, "QM1", script)
	text := string(out)
	if _, err := fake.Object(engine.Ref{Kind: engine.Queue, Name: "A"}); err == nil || len(fake.calls) > 0 {
		t.Error("-v changed the queue manager")
	}
	if code != ExitSomeFailed || !strings.Contains(text, "AMQ8405I") || strings.Contains(text, "AMQ8006I") || strings.Contains(text, "AMQ8147E") || !strings.Contains(text, "One command has a syntax error.") {
		t.Errorf("-v: want only the syntax error, got exit code %d and: %s", code, text)
	}
	out, _ = Options{NoEcho: true}.Run(t.Context(), fake, "QM1", script)
	want := "AMQ8006I: IBM MQ queue created.\nAMQ8405I: Syntax error detected at or near end of command segment below:-\nDEFINE QLOCAL(A) COLOUR(RED)\n\nAMQ8005I"
	if text = string(out); !strings.Contains(text, want) || strings.Contains(text, " : ") {
		t.Errorf("-e: want the replies without the echo, got:\n%s", text)
	}
}

// MQ 7.5 has another banner and product name, no severity letters, and rejects newer
// attributes.
func TestOlderReleaseOutput(t *testing.T) {
	got := run(t, newFakeManager("7.5.0.9"), "DEFINE QLOCAL(A)", "DISPLAY QLOCAL(A) IMGRCOVQ").text
	for _, part := range []string{
		"1994, 2011.  ALL RIGHTS RESERVED.\n", "AMQ8006: WebSphere MQ queue created.\n", "AMQ8405: Syntax error", "DISPLAY QLOCAL(A) IMGRCOVQ\n\n",
	} {
		if !strings.Contains(got, part) {
			t.Errorf("%q is missing in\n%s", part, got)
		}
	}
}

// An invalid command causes the syntax error message AMQ8405, followed by the command up
// to the error.
func TestSyntax(t *testing.T) {
	fake := newFakeManager("9.4")
	fake.define(engine.Queue, "A", nil)
	for _, test := range []struct{ command, wantShown string }{
		{"DISPLAY LOG", "DISPLAY LOG"},
		{"DISPLAY QMGR LOGTYPE", "DISPLAY QMGR LOGTYPE"},
		{"DISPLAY QMSTATUS RESTARTSZ ALL", "DISPLAY QMSTATUS RESTARTSZ"},
		{"DISPLAY QMSTATUS(X)", "DISPLAY QMSTATUS(X)"},
		{"DISPLAY QLOCAL", "DISPLAY QLOCAL"},
		{"DISPLAY QLOCAL(A) CURDEPTH(3) ALL", "DISPLAY QLOCAL(A) CURDEPTH(3)"},
		{"DISPLAY QUEUE(A) TYPE(QX)", "DISPLAY QUEUE(A) TYPE(QX)"},
		{"DISPLAY QLOCAL(A) WHERE(CURDEPTH GT)", "DISPLAY QLOCAL(A) WHERE(CURDEPTH GT)"},
		{"DISPLAY QLOCAL(A) WHERE(COLOUR EQ RED)", "DISPLAY QLOCAL(A) WHERE(COLOUR EQ RED)"},
		{"DISPLAY QLOCAL(A) WHERE(CURDEPTH IS 3)", "DISPLAY QLOCAL(A) WHERE(CURDEPTH IS 3)"},
		{"DISPLAY QSTATUS(A) TYPE(HANDLE)", "DISPLAY QSTATUS(A) TYPE(HANDLE)"},
		{"DISPLAY CONN(*) TYPE(HANDLE)", "DISPLAY CONN(*) TYPE(HANDLE)"},
		{"DEFINE QLOCAL(A B)", "DEFINE QLOCAL(A,B)"},
		{"DEFINE QLOCAL('A B')", "DEFINE QLOCAL('A B')"},
		{"DEFINE QLOCAL(" + strings.Repeat("A", 49) + ")", "DEFINE QLOCAL(" + strings.Repeat("A", 49) + ")"},
		{"DEFINE CHANNEL(A.CHANNEL.WITH.A.LONG.NAME) CHLTYPE(SDR)", "DEFINE CHANNEL(A.CHANNEL.WITH.A.LONG.NAME)"},
		{"DEFINE CHANNEL(A)", "DEFINE CHANNEL(A)"},
		{"DEFINE CHANNEL(A) CHLTYPE(ROUND)", "DEFINE CHANNEL(A) CHLTYPE(ROUND)"},
		{"DEFINE CHANNEL(A) CHLTYPE(RCVR) XMITQ(Q)", "DEFINE CHANNEL(A) CHLTYPE(RCVR) XMITQ(Q)"},
		{"DEFINE QUEUE(A)", "DEFINE QUEUE(A)"},
		{"DEFINE CLNTCONN(A)", "DEFINE CLNTCONN(A)"},
		{"DEFINE QMGR(A)", "DEFINE QMGR(A)"},
		{"DELETE QMGR", "DELETE QMGR"},
		{"DISPLAY CLNTCONN(A)", "DISPLAY CLNTCONN(A)"},
		{"DISPLAY QMSTATUS ALL TYPE(NATIVEHA)", "DISPLAY QMSTATUS ALL TYPE(NATIVEHA)"},
		{"DEFINE QLOCAL(B) CURDEPTH(3)", "DEFINE QLOCAL(B) CURDEPTH(3)"},
		{"DEFINE QLOCAL(B) MAXDEPTH(-1) PUT(ENABLED)", "DEFINE QLOCAL(B) MAXDEPTH(-1)"},
		{"DEFINE QLOCAL(B) PUT", "DEFINE QLOCAL(B) PUT"},
		{"DEFINE QLOCAL(B) SHARE(YES)", "DEFINE QLOCAL(B) SHARE(YES)"},
		{"DEFINE QREMOTE(B) GET(ENABLED)", "DEFINE QREMOTE(B) GET(ENABLED)"},
		{"ALTER QLOCAL(A) REPLACE", "ALTER QLOCAL(A) REPLACE"},
		{"ALTER TOPIC(A) TOPICSTR(x)", "ALTER TOPIC(A) TOPICSTR(X)"},
		{"DELETE QALIAS(A) PURGE", "DELETE QALIAS(A) PURGE"},
		{"CLEAR QLOCAL(A) NOW", "CLEAR QLOCAL(A) NOW"},
		{"CLEAR QALIAS(A)", "CLEAR QALIAS(A)"},
		{"ALTER QMGR IMGSCHED(SOMETIMES)", "ALTER QMGR IMGSCHED(SOMETIMES)"},
		{"ALTER QMGR PLATFORM(MVS)", "ALTER QMGR PLATFORM(MVS)"},
		{"SET LOG", "SET LOG"},
		{"SET LOG ARCHIVED", "SET LOG ARCHIVED"},
		{"RESET QMGR", "RESET QMGR"},
		{"RESET QMGR TYPE(COLOUR)", "RESET QMGR TYPE(COLOUR)"},
		{"RESET QMGR TYPE(ARCHLOG)", "RESET QMGR TYPE(ARCHLOG)"},
		{"RESET QMGR TYPE(REDUCELOG) REDUCE(0)", "RESET QMGR TYPE(REDUCELOG) REDUCE(0)"},
		{"RESET QMGR TYPE(ADVANCELOG) REDUCE(1)", "RESET QMGR TYPE(ADVANCELOG) REDUCE(1)"},
		{"PING QMGR NOW", "PING QMGR NOW"},
		{"DEFINE QLOCAL(B", "DEFINE QLOCAL("},
		{"DEFINE QLOCAL(B) DESCR('x", "DEFINE QLOCAL(B) DESCR('"},
		{"DEFINE QLOCAL(B) PUT(ENABLED) PUT(ENABLED)", "DEFINE QLOCAL(B) PUT(ENABLED) PUT(ENABLED)"},
		{"123", "123"},
	} {
		got := run(t, fake, test.command)
		shown := strings.TrimSuffix(strings.TrimPrefix(got.body(), "AMQ8405I: Syntax error detected at or near end of command segment below:-\n"), "\n")
		if got.messageIDs() != "AMQ8405I" || got.code != ExitSomeFailed || shown != test.wantShown {
			t.Errorf("%s: the syntax error shows %q, want %q; output:\n%s", test.command, shown, test.wantShown, got.text)
		}
	}
}
