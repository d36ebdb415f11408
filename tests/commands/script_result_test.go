package commands

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// resultScript behaves as its arguments say; see [scriptCase.args].
const resultScript = `#!/bin/sh
echo "$2" | runmqsc > /dev/null
test "$3" = false || echo 'mailx: not found' >&2
test "$4" = false || echo 'mqsc: CLEAR QLOCAL(A)'
echo 'some text'
exit "$1"
`

const resultTranscript = `>>> CLOCK 2026-05-28T02:00:00+02:00
>>> QMGR QM1 multiplatforms
>>> MQSC QM1: DISPLAY QMSTATUS ALL
QMNAME(QM1) STATUS(RUNNING)
>>> MQSC QM1: DISPLAY QLOCAL(A)
QUEUE(A) CURDEPTH(5)
>>> MQSC QM1: DISPLAY QSTATUS(NONE)
AMQ8565E: Queue Status not found.
>>> MQSC QM1: DISPLAY QLOCAL(A) TYPO
AMQ8405I: Syntax error detected at or near end of command segment below:-
>>> MQSC QM1: DISPLAY QLOCAL(SECRET)
AMQ8135E: Not authorized.
`

const refusedCommand = "PING QMGR; CLEAR QLOCAL(A)"

// reasonsByCommands has the input for runmqsc, and a part of the reason why the result is then unknown.
var reasonsByCommands = []struct{ commands, reason string }{
	{"* only a comment", "no command"},
	{"PING QMGR", ""},
	{"DIS QL(A); DIS QS(NONE)", ""},
	{"DIS QL(A) TYPO; DIS QL(A)", "AMQ8405I"},
	{"DIS QL(A); DIS QL(SECRET)", "AMQ8135E"},
	{"DIS QL(A); DIS QL(UNRECORDED)", "the transcript does not have it"},
	{refusedCommand, ""},
}

// scriptCase is one behaviour of a script.
type scriptCase struct {
	exitCode            int
	commands, reason    string
	complains, proposes bool
}

func scriptCases() []scriptCase {
	var cases []scriptCase
	for exitCode := range 4 {
		for _, c := range reasonsByCommands {
			for _, complains := range []bool{false, true} {
				for _, proposes := range []bool{false, true} {
					cases = append(cases, scriptCase{exitCode, c.commands, c.reason, complains, proposes})
				}
			}
		}
	}
	return cases
}

func (c scriptCase) args() []string {
	return []string{fmt.Sprint(c.exitCode), c.commands, fmt.Sprint(c.complains), fmt.Sprint(c.proposes)}
}

func (c scriptCase) isUnknown() bool { return c.exitCode == 3 || c.reason != "" || c.complains }

// want returns the findings and actions of the case, sorted.
func (c scriptCase) want() []string {
	var want []string
	if c.commands == refusedCommand {
		want = append(want, "critical action-refused")
	} else if c.proposes && !c.isUnknown() {
		want = append(want, "action")
	}
	switch c.exitCode {
	case 1:
		want = append(want, "warning script-alarm")
	case 2:
		want = append(want, "critical script-alarm")
	}
	if c.isUnknown() {
		want = append(want, "warning script-unknown")
	}
	slices.Sort(want)
	return want
}

// writeScriptSite returns a directory with the script, the transcript, and a task for each case.
func writeScriptSite(t *testing.T, cases []scriptCase) string {
	t.Helper()
	testrun.Unix(t)
	testrun.Integration(t)
	dir := t.TempDir()
	config := harness.AllowPlugins("plugins { directory = \"../plugins\" }\npolicy \"own\" {\n")
	for i, c := range cases {
		config += fmt.Sprintf("task \"script\" \"case-%03d\" {\ntargets = [\"*/*\"]\nallow = [\"command:CLEAR QLOCAL\"]\n"+
			"config { command = [\"check\", \"%s\"] }\n}\n", i, strings.Join(c.args(), `", "`))
	}
	harness.WriteFile(t, filepath.Join(dir, "mqhk.d", "own.hcl"), config+"}\n")
	harness.WriteFile(t, filepath.Join(dir, "qm1.mqt"), resultTranscript)
	harness.WriteFile(t, filepath.Join(dir, "plugins", "check"), resultScript)
	if err := os.Chmod(filepath.Join(dir, "plugins", "check"), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

// The exit code 0, or a proposal, counts only if the script has sent a command, every command was
// answered and not rejected, and its standard error is empty.
func TestScriptResultInPlan(t *testing.T) {
	cases := scriptCases()
	dir := writeScriptSite(t, cases)
	output := harness.Run(t, "--config", dir+"/mqhk.d", "--state", dir+"/state",
		"plan", "--policy", "own", "--transcript", dir+"/qm1.mqt", "--format", "json", "--fail-on", "never")
	var report record.Record
	if err := json.Unmarshal([]byte(output), &report); err != nil || len(report.Targets) != len(cases) {
		t.Fatalf("got %d results for %d cases, and the error %v", len(report.Targets), len(cases), err)
	}
	for i, c := range cases {
		var got []string
		for range report.Targets[i].Actions {
			got = append(got, "action")
		}
		for _, f := range report.Targets[i].Findings {
			got = append(got, fmt.Sprint(f.Severity, " ", f.Code))
			hasReason := strings.Contains(f.Message, c.reason) && strings.Contains(f.Message, "mailx: not found") == c.complains
			if f.Code == "script-unknown" && (!hasReason || !strings.Contains(f.Message, "some text")) {
				t.Errorf("%+v: the message lacks the reason or the text: %s", c, f.Message)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, c.want()) {
			t.Errorf("%+v: got %q, want %q", c, got, c.want())
		}
	}
}

// mqhk plugin check applies the same rule. Each check runs the script many times, so only the nightly
// run has all cases.
func TestScriptResultInPluginCheck(t *testing.T) {
	cases := scriptCases()
	dir := writeScriptSite(t, cases[:1])
	for _, c := range cases {
		variesOnlyCommands := c.exitCode == 0 && !c.complains && !c.proposes
		variesTheRest := c.commands == "PING QMGR" && c.proposes && c.exitCode != 2
		if !variesOnlyCommands && !variesTheRest && !testrun.Nightly() {
			continue
		}
		args := []string{"--config", dir + "/mqhk.d", "plugin", "check", dir + "/plugins/check", "--transcript", dir + "/qm1.mqt", "--"}
		var output bytes.Buffer
		status := harness.Execute(append(args, c.args()...), &output, &output)
		want := 0
		if c.isUnknown() || c.commands == refusedCommand {
			want = 5
		}
		if status != want {
			t.Errorf("%+v: exit status %d, want %d:\n%s", c, status, want, &output)
		}
	}
}
