//go:build unix

package script_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/plugins/script"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const banner = "5724-H72 (C) Copyright IBM Corp. 1994, 2024.\nStarting MQSC for queue manager QM1.\n\n\n"

const ping = "echo 'PING QMGR' | runmqsc > /dev/null\n"

const queueA = `AMQ8409I: Display Queue details.
   QUEUE(A)                                TYPE(QLOCAL)
   CURDEPTH(3)                          ` + "\n"

// host has the response to each query. One that begins with "!" is a rejection.
type host map[string]string

var multiplatforms = host{
	"DISPLAY QMSTATUS ALL": "AMQ8705I: Display Queue Manager Status Details.\n   QMNAME(QM1)   STATUS(RUNNING)\n",
	"DISPLAY QLOCAL(A) CURDEPTH": banner + "     1 : DISPLAY QLOCAL(A) CURDEPTH\n" + queueA +
		"     2 : end\nOne MQSC command read.\nNo commands have a syntax error.\nAll valid MQSC commands were processed.\n",
	"DISPLAY QLOCAL('a')":    "     1 : DISPLAY QLOCAL('a')\nAMQ8147E: IBM MQ object a not found.\nOne MQSC command read.\n",
	"DISPLAY TPSTATUS('#')":  "!AMQ8405I: Syntax error detected at or near end of command segment below:-\nDISPLAY TPSTATUS\n",
	"DISPLAY QLOCAL(SECRET)": "!AMQ8135E: Not authorized.\n",
	"DISPLAY QLOCAL(ENDING)": "!AMQ8146E: IBM MQ queue manager not available.\n",
	"DISPLAY QSTATUS(NONE)":  "!AMQ8565E: Queue Status not found. (exit code 10)\nAMQ8565E: Queue Status not found.\n",
	"DISPLAY TPSTATUS(NONE)": "!AMQ8472E: IBM MQ topic string not found.\n",
	"DISPLAY QLOCAL(FILTER)": "!AMQ8569E: Error in filter specification\n",
	"DISPLAY QLOCAL(SEVERE)": "!AMQ8101S: IBM MQ error (893) has occurred.\n",
	"DISPLAY QLOCAL(KILLED)": "!exit code 137\n" + queueA,
	"DISPLAY QLOCAL(BARE)":   "QUEUE(A) CURDEPTH(3) TYPE(QLOCAL)\n",
	"dspmq -m QM1 -o all -x": "QMNAME(QM1) INSTVER(9.4.2.0)\n",
	"DISPLAY CONN(*)":        "AMQ8276I: Display Connection details.\n   CONN(1)   APPLTAG(mqsc:Clear   QL('A'))\n",
}

const zosEnd = "CSQ9022I !QM1 CSQMDRTC ' DISPLAY' NORMAL COMPLETION\n"

var zos = host{
	"DISPLAY SYSTEM": "CSQJ322I !QM1 DISPLAY SYSTEM report ...\nEnd of SYSTEM report\n" + zosEnd,
	"DISPLAY QLOCAL(A) CURDEPTH": "CSQN205I COUNT= 3, RETURN=00000000, REASON=00000000\n" +
		"CSQM401I !QM1 QUEUE(A       ) TYPE(QLOCAL  ) QSGDISP(QMGR    ) CURDEPTH(         3)\n" + zosEnd,
	"DISPLAY CHSTATUS(C)": "CSQM201I !QM1 CSQMDRTC  DISPLAY CHSTATUS DETAILS\nCHSTATUS(C)\nCHLDISP(PRIVATE)\nXMITQ(X)\n" +
		"CONNAME(10.0.0.1(1414))\nCURRENT\nCHLTYPE(SDR)\nSTATUS(RUNNING)\nEND CHSTATUS DETAILS\n" + zosEnd,
	"DISPLAY CHSTATUS(D)": "CSQM297I !QM1 CSQMDRTC NO CHSTATUS FOUND MATCHING REQUEST CRITERIA\n" + zosEnd,
	"DISPLAY CHSTATUS(E)": "CSQM131I !QM1 CSQMDRTC CHANNEL INITIATOR NOT ACTIVE\nCSQ9023E !QM1 CSQMDRTC ' DISPLAY' ABNORMAL COMPLETION\n",
	"DISPLAY CHSTATUS(F)": "CSQM201I !QM1 CSQMDRTC  DISPLAY CHSTATUS DETAILS\nCHSTATUS(F)\n",
	"DISPLAY CHSTATUS(G)": "CSQ9016E !QM1 ' DISPLAY' command request not authorized\nCSQ9023E !QM1 CSQ9SCND 'DISPLAY CHSTATUS' ABNORMAL COMPLETION\n",
	"DISPLAY QMGR X":      "CSQ9001E !QM1 'X' is invalid\nCSQ9023E !QM1 CSQ9SCND 'DISPLAY QMGR' ABNORMAL COMPLETION\n",
}

func (h host) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	body, ok := h[q.Text]
	if !ok {
		return mq.Response{}, errors.New("connection lost")
	}
	if rejection, ok := strings.CutPrefix(body, "!"); ok {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(rejection)}
	}
	return mq.Response{Body: []byte(body)}, nil
}

func (host) Progress(string)   {}
func (host) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }

// newRequest returns the request for a shell script, whose argument is a file that it may write.
func newRequest(tb testing.TB, platform mq.Platform, text string, timeout time.Duration) sdk.Request {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "check")
	text = "#!/bin/sh\n" + text + "\n"
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		tb.Fatal(err)
	}
	config, err := schema.New(script.Plugin{}.Describe().Schema, map[string]any{"command": []string{"check", path + ".out"}, "timeout": timeout})
	if err != nil {
		tb.Fatal(err)
	}
	return sdk.Request{
		Task: "t", Target: mq.Target{Name: "QM1", Platform: platform}, Config: config,
		Program: sdk.Program{Path: path, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(text)))},
	}
}

// run returns one line for each finding, action and measurement of a plan, or its error.
func run(t *testing.T, request sdk.Request, h host) string {
	t.Helper()
	plan, err := script.Plugin{}.Plan(t.Context(), request, h)
	if err != nil {
		return "error: " + err.Error()
	}
	var lines []string
	for _, f := range plan.Findings {
		lines = append(lines, fmt.Sprint(f.Severity, " ", f.Code, ": ", strings.TrimPrefix(f.Text("QM1"), "check: ")))
		if f.BlocksDeletion && f.Code != "standby" {
			t.Errorf("%s blocks deletion", f.Code)
		}
	}
	for _, a := range plan.Actions {
		lines = append(lines, "action: "+a.Command.Text)
	}
	for _, o := range plan.Objects {
		if o.Kind == "measurement" {
			lines = append(lines, o.Name+"="+o.Reason+o.Attributes["critical"])
		}
	}
	return strings.Join(lines, "\n")
}

// printed returns the output of a script, with a last line for its exit status.
func printed(t *testing.T, platform mq.Platform, h host, text string) string {
	t.Helper()
	request := newRequest(t, platform, "exec > \"$1\" 2>&1\n"+text+"\necho \"exit $?\"", time.Minute)
	run(t, request, h)
	out, err := os.ReadFile(request.Program.Path + ".out")
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

func TestRunmqsc(t *testing.T) {
	got := printed(t, mq.Multiplatforms, multiplatforms, `runmqsc "$MQHK_QUEUE_MANAGER" <<EOF
* a comment
dis ql(a) +
   curdepth
dis ql('a'); ping qmgr
dis tps('#')
end
clear ql(a)
EOF`)
	want := banner + `       : * a comment
     1 : dis ql(a) +
       :    curdepth
` + queueA + `     2 : dis ql('a'); ping qmgr
AMQ8147E: IBM MQ object a not found.
AMQ8415I: Ping IBM MQ Queue Manager command complete.
     4 : dis tps('#')
AMQ8405I: Syntax error detected at or near end of command segment below:-
DISPLAY TPSTATUS
     5 : end
4 MQSC commands read.
One command has a syntax error.
One valid MQSC command could not be processed.
exit 10
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestPrograms(t *testing.T) {
	const depth = "printf 'DIS QL(A) CURDEPTH'"
	const success = "One MQSC command read.\nNo commands have a syntax error.\nAll valid MQSC commands were processed.\nexit 0\n"
	for _, c := range []struct {
		platform   mq.Platform
		text, want string
	}{
		{mq.Multiplatforms, depth + " | runmqsc -e", banner + queueA + success},
		{mq.Multiplatforms, "echo 'dis ql(bare)' | runmqsc -e", banner + queueA + success},
		{mq.Multiplatforms, depth + " > in; runmqsc QM1 -e -w 5 -f in", banner + queueA + success},
		{mq.Multiplatforms, "{ echo secret; " + depth + "; } | runmqsc -e -u me", banner + queueA + success},
		{mq.Multiplatforms, depth + " | runmqsc QM2 | grep AMQ; runmqsc QM2 > /dev/null", "AMQ8118E: IBM MQ queue manager does not exist.\nexit 20\n"},
		{mq.Multiplatforms, "echo 'dis ql(lost)' | runmqsc > /dev/null", "exit 20\n"},
		{mq.Multiplatforms, "echo rest | { dspmq; dspmq -n -m QM1; cat; }", fmt.Sprintf("%-58[1]sSTATUS(Running)\n%-58[1]sSTATUS(RUNNING)\nrest\nexit 0\n", "QMNAME(QM1)")},
		{mq.Multiplatforms, "dspmq -x -o all", "QMNAME(QM1) INSTVER(9.4.2.0)\nexit 0\n"},
		{mq.Multiplatforms, "dspmq -m QM2 2> /dev/null", "exit 72\n"},
		// The reply arrives while the input is still open.
		{mq.Multiplatforms, "mkfifo in out; runmqsc < in > out & exec 3> in 4< out; echo 'ping qmgr' >&3; grep -c -m 1 AMQ8415 <&4", "1\nexit 0\n"},

		{mq.ZOS, depth + " | runmqsc -e", banner + queueA + success},
		{mq.ZOS, "echo 'dis chs(c)' | runmqsc -e", banner + `AMQ8417I: Display Channel Status details.
   CHANNEL(C)                              CHLTYPE(SDR)
   CONNAME(10.0.0.1(1414))                 CURRENT
   STATUS(RUNNING)                         XMITQ(X)
` + success},
		{mq.ZOS, "echo 'dis chs(d); dis qmgr x; dis qmstatus' | runmqsc | grep -o '^AMQ[0-9]*'", "AMQ8420\nAMQ8405\nAMQ8705\nexit 0\n"},
	} {
		h := multiplatforms
		if c.platform == mq.ZOS {
			h = zos
		}
		if got := printed(t, c.platform, h, c.text); got != c.want {
			t.Errorf("%s: %s: got\n%s\nwant\n%s", c.platform, c.text, got, c.want)
		}
	}
}

func TestResults(t *testing.T) {
	const clearA = "echo 'mqsc: CLEAR QL(A)'; "
	name := func(length int) string { return strings.Repeat("A", length) }
	ask := func(command string) string { return "echo '" + command + "' | runmqsc > /dev/null; echo 'OK | n=0'" }
	for text, want := range map[string]string{
		"exit 0":                              "",
		`printf 'bad\033[2J\nmore\n'; exit 1`: `warning script-alarm: bad\\x1b\[2J; more`,
		"echo 'a|b'; exit 2":                  `critical script-alarm: a\|b`,
		clearA + "\nif then":                  "critical script-alarm: .*\nwarning script-unknown: .*standard error: .*yntax error.*",
		"echo >&2":                            `warning script-unknown: .*standard error: \(only white space\).*`,
		"{ echo first; seq 1000; echo last; } >&2": `warning script-unknown: .*standard error: first 1 2 .* \.\.\. .* 1000 last; it has exited with 0, and printed: nothing`,
		"echo what; exit 3":                        "warning script-unknown: what",
		"echo oops >&2; exit 127":                  "error: check: exit status 127.*standard error: oops",
		"kill -9 $$":                               "error: check: signal: killed.*",
		`echo '#' >> "$0"`:                         "error: check: the file has changed.*",
		"runmqsc QM2 > /dev/null; echo OK":         "warning script-unknown: .*QM2, which is not part of this target.*",
		"runmqsc -v; echo OK":                      "warning script-unknown: .*does not support the option -v.*",
		ask("dis ql(a) curdepth"):                  "n=0",
		ask("dis qs(none); dis tps(none)"):         "n=0",
		ask("nonsense"):                            "warning script-unknown: NONSENSE has failed: it has a syntax error.*",
		ask("dis ql("):                             "warning script-unknown: .*it has a syntax error.*",
		clearA + ask("dis ql(lost)"):               `warning script-unknown: DISPLAY QLOCAL\(LOST\) has failed: connection lost; it has exited with 0, and printed: OK`,
		ask("dis ql(filter)"):                      "warning script-unknown: .*AMQ8569E.*",
		ask("dis ql(severe)"):                      "warning script-unknown: .*AMQ8101S.*",
		ask("dis ql(killed)"):                      "warning script-unknown: .*incomplete.*",
		ask("dis ql(ending)"):                      "warning script-unknown: .*AMQ8146E.*",
		clearA + ask("ping channel(c)"):            "critical action-refused: it sent PING CHANNEL.*\nn=0",
		ask(`dis ql(a) curdepth; alt ql("a")`):     "critical action-refused: it sent alt.*\nn=0",

		// These run on z/OS.
		ask("dis chs(d)"):                        "n=0",
		ask("dis chs(e)"):                        "warning script-unknown: .*CSQM131I.*",
		ask("dis chs(f)"):                        "warning script-unknown: .*incomplete.*",
		ask("dis chs(g)"):                        "warning script-unknown: .*CSQ9016E.*",
		ask("dis qmstatus; dis qmstatus status"): "n=0",
		ask("dis qmstatus chinit"):               "warning script-unknown: .*can show only STATUS.*",
		ask("dis qmstatus status all"):           "warning script-unknown: .*can show only STATUS.*",

		// The limit applies to the line that mqhk sends, which has no abbreviations or continuations.
		ask("dis ql(" + name(2032) + ")"):                      "warning script-unknown: .*connection lost.*",
		ask("dis ql(" + name(2033) + ")"):                      "warning script-unknown: .*not sent, because it has 2049 bytes.*",
		ask("dis ql(" + name(1500) + "+\n" + name(1500) + ")"): "warning script-unknown: .*not sent.*",
		"echo 'mqsc: CLEAR QL(" + name(2038) + ")'":            "action: .*",
		"echo 'mqsc: CLEAR QL(" + name(2039) + ")'":            "critical action-refused: .*it has 2049 bytes.*",

		`printf "OK | 'it''s a=b'=0.25s;1;2.5;0 x=U y=-1,5, z=1e3\ntext | a=1KB;;~:3\nb=2c\nmore text\n"`: `it's a=b=0.25s2.5\ny=-1.5\nz=1000\na=1KB~:3\nb=2c`,

		clearA + "echo ' mqsc: CLEAR QL(B)'; exit 2":              `critical script-alarm: mqsc: CLEAR QL\(B\)\naction: CLEAR QL\(A\)`,
		clearA + "echo 'mqsc: CLEAR QL(B);'":                      "critical action-refused: .*one command.*",
		clearA + "echo 'mqsc: CLEAR +'; echo 'QL(B)'":             "critical action-refused: .*one command.*",
		clearA + "echo 'mqsc:'":                                   "critical action-refused: .*no command.*",
		clearA + "echo 'dis conn(*)' | runmqsc > /dev/null":       "critical action-refused: .*occurs in a reply.*",
		"yes 'mqsc: CLEAR QL(A)' | head -n 100":                   `(action: .*\n?){100}`,
		"yes 'mqsc: CLEAR QL(A)' | head -n 101":                   "critical action-refused: .*at most 100",
		"yes 'dis ql(a) curdepth' | runmqsc > /dev/null; echo OK": "warning script-unknown: .*at most 10000 commands.*",
		"yes + | runmqsc > /dev/null; echo OK":                    "warning script-unknown: .*longer than.*",
	} {
		platform := mq.Multiplatforms
		h := multiplatforms
		if strings.Contains(text, "chs(") || strings.Contains(text, "qmstatus") {
			platform = mq.ZOS
			h = zos
		}
		got := run(t, newRequest(t, platform, ping+text, time.Minute), h)
		if !regexp.MustCompile(`^` + want + `$`).MatchString(got) {
			t.Errorf("%s: got\n%s\nwant\n%s", text, got, want)
		}
	}
}

// Bash and Perl would complain on standard error of a locale that is not installed.
func TestLocaleIsNotInherited(t *testing.T) {
	for _, name := range []string{"LANG", "LC_ALL", "LC_CTYPE"} {
		t.Setenv(name, "xx_XX.UTF-8")
	}
	if got := printed(t, mq.Multiplatforms, multiplatforms, "env | grep xx_XX"); got != "exit 1\n" {
		t.Error(got)
	}
}

func TestTimeout(t *testing.T) {
	got := run(t, newRequest(t, mq.Multiplatforms, "echo 'mqsc: CLEAR QL(A)'; sleep 600 | runmqsc", time.Second), multiplatforms)
	if !strings.HasPrefix(got, "error: check: timed out after 1s") {
		t.Error(got)
	}
}

func TestQueueManagerThatIsNotRunning(t *testing.T) {
	for status, want := range map[string]string{
		"!AMQ8146E: IBM MQ queue manager not available.":  "warning queue-manager-not-running",
		"!AMQ8478E: Standby queue manager.":               "info standby",
		"!AMQ8118E: IBM MQ queue manager does not exist.": "error: cannot tell",
	} {
		for _, platform := range []mq.Platform{mq.Multiplatforms, mq.IBMi} {
			if got := run(t, newRequest(t, platform, "exit 2", time.Minute), host{"DISPLAY QMSTATUS ALL": status}); !strings.HasPrefix(got, want) {
				t.Errorf("%s, %s: %s", platform, status, got)
			}
		}
	}
}

// A script that speaks to the channel itself can neither stop the plugin nor keep it waiting.
func TestHostilePeer(t *testing.T) {
	program.Require(t, "perl")
	h := maps.Clone(multiplatforms)
	h["DISPLAY QLOCAL(*)"] = strings.Repeat(queueA, 10_000)
	got := run(t, newRequest(t, mq.Multiplatforms, `perl -MSocket -e '
	for $data ("a\xff\xff", "x\0\0", "a\0\0", "a\0\3\0-\0", ("a\0\7runm") x 40) {
		socket(my $s, AF_UNIX, SOCK_STREAM, 0);
		connect($s, pack_sockaddr_un($ENV{MQHK_CHANNEL})) or exit 4;
		syswrite($s, $data);
		push @open, $s;
	}' || exit 4
yes 'dis ql(*)' | runmqsc > /dev/null; exit 1`, 8*time.Minute), h)
	if !slices.ContainsFunc(strings.Split(got, "\n"), func(line string) bool { return strings.HasPrefix(line, "warning script-unknown") }) {
		t.Error(got)
	}
}

// BenchmarkScript measures one run of a script. The target responds from memory. A query costs the
// difference between two cases: one runmqsc for each query, or one for all.
func BenchmarkScript(b *testing.B) {
	const query = "echo 'DISPLAY QLOCAL(A) CURDEPTH'"
	for _, c := range []struct{ name, text string }{
		{"empty", ""}, // its result is unknown
		{"queries=1", query + " | runmqsc"},
		{"queries=100/one-runmqsc", "for i in $(seq 100); do " + query + "; done | runmqsc"},
		{"queries=100/own-runmqsc", "for i in $(seq 100); do " + query + " | runmqsc; done"},
	} {
		for _, box := range []*sdk.Sandbox{nil, {}} {
			b.Run(fmt.Sprintf("%s/sandbox=%t", c.name, box != nil), func(b *testing.B) {
				request := newRequest(b, mq.Multiplatforms, "exec > /dev/null\n"+c.text, time.Minute)
				request.Program.Sandbox = box
				for b.Loop() {
					if plan, err := (script.Plugin{}).Plan(b.Context(), request, multiplatforms); err != nil || len(plan.Findings) > 0 && c.text != "" {
						b.Fatal(err, plan.Findings)
					}
				}
			})
		}
	}
}
