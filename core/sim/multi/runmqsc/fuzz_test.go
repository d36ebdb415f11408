package runmqsc

import (
	"os"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// For any script, Run does not panic, reports the right number of commands, returns an
// exit code that agrees with its summary, and prints output that package mqsc can parse.
func FuzzRun(f *testing.F) {
	for _, seed := range []string{
		"DISPLAY QMSTATUS ALL", "DIS QL(*) WHERE(CURDEPTH GT 0)", "DEFINE QLOCAL(A) DESCR('x')\nDIS QL(A) DESCR\nDELETE QLOCAL(A)", "end\nDISPLAY QMGR",
		"DEFINE QLOCAL(A) +\n* no\n MAXDEPTH(3) ; DIS QL(A)", "ALTER QMGR DESCR(')) ((')\nDISPLAY QMGR", "* x", "\xff\xfe", "DEFINE NAMELIST(N) NAMES(A,B,C)\nDIS NL(N)",
		"SET LOG ARCHIVED(S0000001.LOG)", "RESET QMGR TYPE(REDUCELOG) REDUCE(3)", "DIS CONN(*) ALL", "AMQ8409I: x", "DEFINE QL(B) DESCR('AMQ8409I: QUEUE(X) TYPE(QLOCAL)')\nDIS QL(B)",
	} {
		f.Add([]byte(seed))
	}
	if body, err := os.ReadFile("../../../format/mqsc/testdata/dmpmqcfg.mqsc"); err == nil {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		m := newFakeManager("9.4")
		m.define(engine.Queue, "A", nil).Depth = 3
		out, code := Options{}.Run(t.Context(), m, "QM1", script)
		// Text values are printed unquoted, so unbalanced parentheses can make the reply
		// look truncated, as with a real queue manager.
		if _, err := mqsc.ParseResponse(out); err != nil && !strings.Contains(string(script), "'") {
			t.Errorf("cannot parse the output: %v\n%s", err, out)
		}
		text := string(out)
		allProcessed := strings.Contains(text, "No commands have a syntax error.\nAll valid MQSC commands were processed.\n")
		if code != ExitOK && code != ExitSomeFailed || allProcessed != (code == ExitOK) {
			t.Errorf("exit code %d does not agree with the summary:\n%s", code, text)
		}
		commands := 0
		for _, err := range mqsc.Script(script) {
			if err != nil && strings.HasSuffix(err.Error(), mqsc.CommandAfterEnd) {
				break
			}
			commands++
		}
		if want := countLine(commands, "No MQSC commands read.", "One MQSC command read.", "%d MQSC commands read."); !strings.Contains(text, "\n"+want) {
			t.Errorf("the summary does not report %d commands:\n%s", commands, text)
		}
	})
}
