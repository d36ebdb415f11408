package mqsc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// formatScript formats each statement as "first-last: command", where first and last are
// its line numbers. An invalid statement appears as "first-last: ! line:column: message".
func formatScript(body []byte) []string {
	var lines []string
	for statement, err := range Script(body) {
		if err != nil {
			lines = append(lines, fmt.Sprintf("%d-%d: ! %v", statement.Line, statement.Last, err))
			continue
		}
		lines = append(lines, fmt.Sprintf("%d-%d: %s", statement.Line, statement.Last, statement))
	}
	return lines
}

// The files in testdata imitate handwritten scripts and the output of dmpmqcfg, IBM's
// configuration dump tool. Each file is also parsed with CRLF line endings, and with the
// byte order mark and Ctrl-Z of Windows editors.
func TestScriptFiles(t *testing.T) {
	tests := map[string][]string{
		"dmpmqcfg.mqsc": {
			"9-26: ALTER QMGR CCSID(1208) CHLAUTH(ENABLED) CONNAUTH(SYSTEM.DEFAULT.AUTHINFO.IDPWOS) CUSTOM(' ') DEADQ(SYSTEM.DEAD.LETTER.QUEUE) DESCR('Orders (EU) - don''t purge; ask first') IMGINTVL(60) IMGLOGLN(OFF) IMGSCHED(AUTO) SSLKEYR('/var/mqm/qmgrs/ORDERS/ssl/key') FORCE",
			"28-44: DEFINE QLOCAL(ORDERS.IN) ACCTQ(QMGR) BOQNAME(' ') CUSTOM(' ') DEFPSIST(YES) DESCR('Auftr+äge; it''s +1 (or -1)') IMGRCOVQ(QMGR) MAXDEPTH(5000) NOTRIGGER SHARE USAGE(NORMAL) REPLACE",
			"45-51: DEFINE CHANNEL(TO.QM2) CHLTYPE(SDR) CONNAME('10.0.0.42(1414),qm2.example(1414)') XMITQ(QM2) SSLPEER(' ') REPLACE",
			"52-57: DEFINE NAMELIST(SPLIT) NAMES(A.B,C.D) DESCR('a long text that goes on in the next line, and in one more') REPLACE",
			"58-63: DEFINE SUB(ORDERS.AUDIT) TOPICSTR('orders/+/new/#') DEST(ORDERS.IN) SELECTOR('Country = ''DE'' AND (Amount > 100)') USERDATA(' ') REPLACE",
			"64-70: SET CHLAUTH(*) TYPE(BLOCKUSER) DESCR('Default rule to disallow privileged users') CUSTOM(' ') USERLIST(*MQADMIN) WARN(NO) ACTION(ADD)",
			"71-75: SET AUTHREC PROFILE(ORDERS.**) OBJTYPE(QUEUE) GROUP('pay admins') AUTHADD(BROWSE,GET,INQ,PUT)",
		},
		"dmpmqcfg_1line.mqsc": {
			"4-4: ALTER QMGR CCSID(1208) DESCR('Orders (EU) - don''t purge; ask first') IMGSCHED(AUTO) FORCE",
			"6-6: DEFINE QLOCAL(ORDERS.IN) DESCR('Aufträge') MAXDEPTH(5000) NOTRIGGER SHARE REPLACE",
			"7-7: SET CHLAUTH(*) TYPE(BLOCKUSER) USERLIST(*MQADMIN) WARN(NO) ACTION(ADD)",
			"8-8: SET AUTHREC PROFILE(ORDERS.**) OBJTYPE(QUEUE) GROUP('pay admins') AUTHADD(BROWSE,GET,INQ,PUT)",
		},
		"setmqaut.txt": {
			"4-4: ! 4:1: SETMQAUT is a control command, not MQSC; check the -o option of dmpmqcfg",
			"5-5: ! 5:1: SETMQAUT is a control command, not MQSC; check the -o option of dmpmqcfg",
		},
		"site.mqsc": {
			"3-3: DEFINE QL(ORDERS.IN) DESCR('first') REPLACE",
			"4-8: DEF QL('Orders.Out') DESCR('tab\tin it') MAXDEPTH(5000) PUT(ENABLED)",
			"10-10: ALTER QMGR CHLAUTH(DISABLED)",
			"10-10: REFRESH SECURITY(*) TYPE(AUTHSERV)",
			"11-11: DEF CHL(APP) CHLTYPE(SVRCONN) TRPTYPE(TCP) MCAUSER('app') DESCR('( unbalanced')",
			"12-12: DEF LISTENER(L1) TRPTYPE(TCP) CONTROL(QMGR) PORT(1414)",
			"13-13: START LISTENER(L1)",
		},
	}
	for name, want := range tests {
		t.Run(name, func(t *testing.T) {
			body, err := os.ReadFile(filepath.Join("testdata", name))
			if err != nil {
				t.Fatal(err)
			}
			for _, text := range []string{string(body), strings.ReplaceAll(string(body), "\n", "\r\n"), "\ufeff" + string(body) + "\x1a"} {
				if diff := cmp.Diff(want, formatScript([]byte(text))); diff != "" {
					t.Error(diff)
				}
			}
		})
	}
}

// Script reports each invalid statement, continues after it, and accepts the lenient
// syntax of runmqsc. See formatScript for the notation of want.
func TestScriptErrorsAndLenientSyntax(t *testing.T) {
	tests := map[string]struct {
		text string
		want []string
	}{
		"invalid line between valid lines":      {"DEF QL(A)\nDEF QL(\nDEF QL(B)", []string{"1-1: DEF QL(A)", "2-2: ! 2:7: missing closing parenthesis", "3-3: DEF QL(B)"}},
		"invalid and valid command on one line": {"DEF QL(A)) x ';' ; DEF QL(B)", []string{"1-1: ! 1:10: expected a keyword", "1-1: DEF QL(B)"}},
		"unterminated string":                   {"DEF QL(A) DESCR('x; DEF QL(B)\nDEF QL(C)", []string{"1-1: ! 1:17: unterminated string", "2-2: DEF QL(C)"}},
		"missing continuation character":        {"DEF QL(A)\n   DESCR('x') +\n   REPLACE\nDEF QL(B)", []string{"1-1: DEF QL(A)", "2-3: ! 2:9: missing blank after the verb", "4-4: DEF QL(B)"}},
		"runmqsc output in the script":          {"5724-H72 (C) Copyright IBM Corp.\nDEF QL(A)\nAMQ8006I: IBM MQ queue created.", []string{"1-1: ! 1:1: expected a keyword", "2-2: DEF QL(A)", "3-3: ! 3:9: missing blank after the verb"}},
		"password is not quoted in the error":   {"s3cret!\nDEF QL(A)", []string{"1-1: ! 1:7: missing blank after the verb", "2-2: DEF QL(A)"}},
		"duplicate keyword":                     {"DEF QL(A) DESCR('a') descr('b'); DEF QL(B)", []string{"1-1: ! 1:1: duplicate keyword DESCR", "1-1: DEF QL(B)"}},
		"control character":                     {"DEF QL(A) +\n DESCR('\x01') +\n REPLACE\n* \x02\nDEF QL(B)", []string{"1-3: ! 2:9: unexpected control character", "5-5: DEF QL(B)"}},
		"last line is continued":                {"DEF QL(A)\nDEF QL(B) +\n", []string{"1-1: DEF QL(A)", "2-2: ! 2:12: missing continuation line"}},
		"blank lines inside a command":          {"DEF QL(A) +\n\n  \t\n   REPLACE", []string{"1-4: DEF QL(A) REPLACE"}},
		"semicolon ends a continued command":    {"DEF QL(A) +\n;\nDEF QL(B)", []string{"1-2: DEF QL(A)", "3-3: DEF QL(B)"}},
		"commas count as blanks":                {",DEF, QL (A,) ,,NAMES(,B,,C ,)", []string{"1-1: DEF QL(A) NAMES(B,C)"}},
		"comment after END":                     {"DEF QL(A)\nend\n* note\n\n", []string{"1-1: DEF QL(A)"}},
		"command after END":                     {"END\nDEF QL(A)\nDEF QL(B)", []string{"2-2: ! 2:1: unexpected command after END"}},
		"Windows-1252":                          {"DEF QL(A) DESCR('Gr\xfc\x80')\nDEF QL(B) DESCR('ü')", []string{"1-1: DEF QL(A) DESCR('Grü€')", "2-2: DEF QL(B) DESCR('ü')"}},
		"unquoted non-ASCII letter":             {"DEF QL(A) DESCR(Grün)", []string{"1-1: DEF QL(A) DESCR('GRüN')"}},
		"long line":                             {"DEF QL(A) DESCR('" + strings.Repeat("x", 4000) + "')", []string{"1-1: DEF QL(A) DESCR('" + strings.Repeat("x", 4000) + "')"}},
		"IBM i control command":                 {"GRTMQMAUT OBJ(A)\n", []string{"1-1: ! 1:1: GRTMQMAUT is a control command, not MQSC; check the -o option of dmpmqcfg"}},
		"empty script":                          {"", nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(test.want, formatScript([]byte(test.text))); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestScriptStopsOnBreak(t *testing.T) {
	for statement := range Script([]byte("DEF QL(A); DEF QL(B)\nDEF QL(C)")) {
		if statement.Name() != "A" {
			t.Fatalf("first statement = %v, want the definition of A", statement)
		}
		break
	}
}

// formatLikeDump formats a command as dmpmqcfg does: one attribute per line, comments
// between them, and long values wrapped inside their quotes.
func formatLikeDump(t *rapid.T, command Command) string {
	var b strings.Builder
	b.WriteString(command.Verb)
	for i, param := range command.Params {
		if i > 0 {
			b.WriteString(rapid.SampledFrom([]string{" +\n   ", " +\n*  ALTDATE(2026-05-20) 'x +\n   ", " +\n\n   ", " -\n ", ",+\n ,", " "}).Draw(t, "between"))
		} else {
			b.WriteString(" ")
		}
		text := param.String()
		if cut := strings.IndexByte(text, '\''); cut >= 0 && rapid.Bool().Draw(t, "broken") {
			text = text[:cut+1] + "-\n" + text[cut+1:]
		}
		b.WriteString(text)
	}
	return b.String() + rapid.SampledFrom([]string{"\n", "\r\n", ";\n", "\n\n* x\n"}).Draw(t, "end")
}

// Random commands that are formatted like dmpmqcfg output are parsed unchanged. The verbs
// have more than four letters, so that none is END, EXIT or QUIT.
func TestScriptRoundTrip(t *testing.T) {
	keyword := rapid.StringMatching(`[A-Z][A-Z0-9]{0,11}`)
	value := rapid.OneOf(rapid.StringMatching(`[A-Z0-9._/%*]{1,20}`), rapid.StringMatching(`[ -~]{0,20}`), rapid.StringMatching(`[äöü '()*+;,-]{1,8}`))
	rapid.Check(t, func(t *rapid.T) {
		var text string
		var want []Command
		for range rapid.IntRange(0, 4).Draw(t, "commands") {
			command := Command{keyword.Filter(func(v string) bool { return len(v) > 4 }).Draw(t, "verb"), nil}
			for _, key := range rapid.SliceOfNDistinct(keyword, 0, 5, rapid.ID[string]).Draw(t, "keywords") {
				param := Param{Keyword: key}
				if rapid.Bool().Draw(t, "brackets") {
					param.Values = rapid.SliceOfN(value, 0, 3).Draw(t, "values")
				}
				command.Params = append(command.Params, param)
			}
			want = append(want, command)
			text += formatLikeDump(t, command)
		}
		got, err := parseCommands(text)
		if err != nil || !cmp.Equal(want, got) {
			t.Fatalf("%q: %v\n%s", text, err, cmp.Diff(want, got))
		}
	})
}

// Errors have a position, statements are in line order, and a valid statement is
// unchanged by formatting and parsing it again.
func FuzzScript(f *testing.F) {
	for _, name := range []string{"dmpmqcfg.mqsc", "dmpmqcfg_1line.mqsc", "setmqaut.txt", "site.mqsc"} {
		body, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
	}
	f.Add([]byte("DEF QL(\xfc) DESCR('a'; END\nA\x00 +"))
	f.Fuzz(func(t *testing.T, body []byte) {
		previousLine := 0
		for statement, err := range Script(body) {
			var syntaxErr *Error
			switch {
			case err != nil && (!errors.As(err, &syntaxErr) || syntaxErr.Line < 1 || syntaxErr.Column < 1):
				t.Fatalf("error has no position: %v", err)
			case statement.Line < previousLine || statement.Last < statement.Line:
				t.Fatalf("statement %+v has line numbers out of order; the previous statement is in line %d", statement, previousLine)
			case err == nil:
				again, err := ParseCommand(statement.String())
				if err != nil || !cmp.Equal(statement.Command, again) {
					t.Fatalf("%q reads back differently: %v\n%s", statement.Command, err, cmp.Diff(statement.Command, again))
				}
			}
			previousLine = statement.Line
		}
	})
}
