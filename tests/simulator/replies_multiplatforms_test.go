package simulator

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// multiQueries are the queries that mqhk sends to Multiplatforms.
var multiQueries = []string{
	"DISPLAY QMSTATUS ALL", "DISPLAY QMSTATUS LOG", "DISPLAY QMGR QMID", "DISPLAY CONN(*) ALL",
	"DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", "DISPLAY QSTATUS(*) TYPE(QUEUE) MEDIALOG CURDEPTH",
	"DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE", "DISPLAY QLOCAL(*) MAXMSGL", "DISPLAY QMGR IMGRCOVQ",
	"dspmq -m QM1 -o status -x", "dspmq -o all", "dspmqinf QM1",
}

// The simulator's replies keep their layouts, some of which were corrected from the output
// of real queue managers. Run with -update after a deliberate change.
func TestMultiplatformsReplies(t *testing.T) {
	const status, dspmq, images = "DISPLAY QMSTATUS ALL", "dspmq -m QM1 -o status -x", "rcdmqimg -m QM1 -t all *"
	for _, state := range []struct {
		name, initFlags string
		record          func(*multiReplies)
	}{
		{"running", "", func(r *multiReplies) {
			r.send(multiQueries...)
			r.send(images, "SET LOG ARCHIVED(S0000000.LOG)", "DISPLAY QLOCAL(NONE*) MAXMSGL", "dspmq -m QM2 -o status -x", "dspmqinf QM2")
			r.file("mqs.ini", "(?s).+")
			r.file("qmgrs/QM1/qm.ini", "(?s).+")
			// A query that mqhk starts to send must be added to multiQueries.
			for _, q := range regexp.MustCompile(`(?m)^>>> (?:MQSC|CTL) QM1: (.*)`).FindAllStringSubmatch(harness.Run(r.t, "target", "record", "--estate", r.dir), -1) {
				if !strings.Contains(r.text.String(), ">>> "+q[1]+" (") {
					r.t.Errorf("no reply is saved for %s", q[1])
				}
			}
		}},
		{"units", "", func(r *multiReplies) {
			r.must("fault", "QM1", "open-unit", "Q")
			r.must("fault", "QM1", "open-unit", "Q", "prepared")
			r.send("DISPLAY CONN(*) ALL", "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL")
			r.must("fault", "QM1", "crash")
			r.send(status, dspmq, "dspmq -o all")
			r.must("control", "--", "strmqm", "QM1")
			r.send("DISPLAY CONN(*) ALL")
		}},
		{"ended", "--json-log", func(r *multiReplies) {
			r.must("control", "--", "endmqm", "-w", "QM1")
			r.send(status, dspmq, "dspmq -o all", "dspmqinf QM1", images)
			r.logged("AMQ7467", "AMQ7468", "AMQ8003", "AMQ8004")
			r.file("qmgrs/QM1/errors/AMQERR01.json", `.*"AMQ7467I".*\n`)
			r.file("qmgrs/QM1/errors/AMQERR01.json", `.*"AMQ7468I".*\n`)
		}},
		{"damaged", "", func(r *multiReplies) {
			r.must("fault", "QM1", "damage", "Q")
			r.send("DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", "DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE", images)
			r.logged("AMQ7472")
		}},
		{"circular", "--log circular", func(r *multiReplies) {
			r.send(status, "DISPLAY QMSTATUS LOG", "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", images)
			r.file("qmgrs/QM1/qm.ini", `Log:\n(?: .*\n)+`)
		}},
		{"automatic", "--management automatic", func(r *multiReplies) {
			r.send(status, "DISPLAY QMSTATUS LOG")
			r.file("qmgrs/QM1/qm.ini", `Log:\n(?: .*\n)+`)
		}},
		{"archive", "--management archive", func(r *multiReplies) {
			r.send("DISPLAY QMSTATUS LOG", "SET LOG ARCHIVED(S0000000.LOG)")
			r.fill("90m")
			r.send(status, "SET LOG ARCHIVED(S0000000.LOG)", "SET LOG ARCHIVED(S0000000.LOG)", "SET LOG ARCHIVED(S0009999.LOG)")
			r.file("qmgrs/QM1/qm.ini", `Log:\n(?: .*\n)+`)
		}},
		{"version8", "--release 8.0.0.4", func(r *multiReplies) {
			r.send(status, "DISPLAY QMSTATUS LOG", "DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE", "DISPLAY QLOCAL(*) MAXMSGL", images)
			r.logged("AMQ7467", "AMQ7468")
		}},
	} {
		t.Run(state.name, func(t *testing.T) {
			t.Parallel()
			r := &multiReplies{multiEstate: newMultiEstate(t, strings.Fields(state.initFlags)...)}
			state.record(r)
			golden := filepath.Join("testdata", "replies", "multiplatforms", state.name+".txt")
			if *harness.Update {
				harness.WriteFile(t, golden, r.text.String())
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(r.text.String(), "\n")); diff != "" {
				t.Errorf("the replies differ from %s (-want +got):\n%s", golden, diff)
			}
		})
	}
}

// multiReplies collects the layouts of a queue manager's replies.
type multiReplies struct {
	multiEstate
	text strings.Builder
}

// send records the replies to MQSC commands (in upper case) and control commands.
func (r *multiReplies) send(commands ...string) {
	for _, command := range commands {
		args := append([]string{"control", "--"}, strings.Fields(command)...)
		if command == strings.ToUpper(command) {
			args = []string{"mqsc", "QM1", command}
		}
		stdout, stderr, status := r.run(args...)
		fmt.Fprintf(&r.text, ">>> %s (exit status %d)\n%s", command, status, r.layout(stdout))
		if stderr != "" {
			fmt.Fprintf(&r.text, ">>> standard error\n%s", r.layout(stderr))
		}
	}
}

// file records the first match of pattern in a file below /var/mqm.
func (r *multiReplies) file(name, pattern string) {
	content, err := os.ReadFile(r.path(name))
	if err != nil {
		r.t.Fatal(err)
	}
	fmt.Fprintf(&r.text, ">>> %s\n%s", name, r.layout(regexp.MustCompile(pattern).FindString(string(content))))
}

// logged records the first entry of the error log for each message ID, with the line of
// dashes that follows it.
func (r *multiReplies) logged(ids ...string) {
	for _, id := range ids {
		r.file("qmgrs/QM1/errors/AMQERR01.LOG", `(?m)^\d.*\n(?: .*\n|\n)+`+id+`(?s:.*?)^-----.*\n`)
	}
}

var (
	// The queue manager's own queues and connections are not part of a layout.
	multiObject    = lazyregexp.New(`(?m)^AMQ\d+I?: Display .*\n(?:   .*\n)+|^Media image for .*\n`)
	multiOwnObject = lazyregexp.New(`QUEUE\(SYSTEM\.|APPLTYPE\(SYSTEM\)|for object (?:SYSTEM\.|.*, type (?:[^q]|q[^lm]))`)
	// The explanations and the source locations in the error log are not IBM's.
	multiProse = lazyregexp.New(`(?s)(EXPLANATION:\n).*?(\nACTION:\n).*?(\n----- )\w+\.c : \d+ -+|("module":")[^"]*`)
	// Values of a fixed width: times, extent numbers and IDs.
	multiFixed = lazyregexp.New(`\d\d[.:]\d\d[.:]\d\d(?:\.\d+)?|\d{7}\.LOG|CONN\([0-9A-F]{16}\)`)
	// Values of any width: counts, sizes, LSNs and IDs, with the blanks after them.
	multiVariable = lazyregexp.New(`\b(?:CHKPT\w+|CONNS|\w+SZ|\w+USE|LOGUTIL|\w+LSN|LOGSTRL|CURFSIZE|PID|QMURID|Process)\([<\d][^)]*\) *|XA_GTRID\[\w+|"ibm_(?:processId|sequence)":"[^"]*`)
)

// layout replaces the values that depend on the implementation with #. Columns stay where
// they are.
func (r *multiReplies) layout(text string) string {
	text = strings.ReplaceAll(text, filepath.Join(r.dir, "systems", "SYS1"), "$ROOT")
	text = multiObject.ReplaceAllStringFunc(text, func(object string) string {
		if multiOwnObject.MatchString(object) {
			return ""
		}
		return object
	})
	text = multiProse.ReplaceAllString(text, "$1$2$3$4#")
	text = multiFixed.ReplaceAllStringFunc(text, func(value string) string {
		return regexp.MustCompile(`[0-9A-F]{16}|\d`).ReplaceAllStringFunc(value, func(digits string) string { return strings.Repeat("#", len(digits)) })
	})
	return multiVariable.ReplaceAllStringFunc(text, func(field string) string {
		masked := regexp.MustCompile(`\d[0-9A-F]*`).ReplaceAllString(strings.TrimRight(field, " "), "#")
		if strings.HasPrefix(field, "Process") { // followed by one blank, not by a column
			return masked + " "
		}
		if strings.HasSuffix(field, " ") {
			return fmt.Sprintf("%-*s", len(field), masked)
		}
		return masked
	})
}
