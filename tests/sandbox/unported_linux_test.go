package sandbox

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// A check that finds nothing wrong in an empty reply is never ok unless it has reached MQ. The cases
// combine ways to miss mqhk's runmqsc with ways to get from the task to that call.
func TestUnportedCheckIsNotOK(t *testing.T) {
	t.Parallel()
	calls := map[string]string{
		"ported":      `runmqsc "$1"`,
		"directory":   `/nowhere/mqm/bin/runmqsc "$1"`,
		"variable":    `"${RUNMQSC:-/nowhere}" "$1"`,
		"su":          `su - nosuchuser -c "runmqsc $1"`,
		"path":        `env PATH=/nowhere runmqsc "$1"`,
		"no-command":  `{ runmqsc < /dev/null; /nowhere/runmqsc "$1"; }`,
		"after-dspmq": `{ dspmq -o all > /dev/null; env PATH=/nowhere runmqsc "$1"; }`,
		"no-input":    `{ cat /nowhere/depth.mqsc | runmqsc "$1"; }`,
	}
	// NAME is the check, which is in the plugins directory, or else in opt or in mqhk's PATH.
	routes := map[string]struct{ dir, wrapper string }{
		"direct":     {"plugins", ""},
		"wrapper":    {"plugins", `exec "$(dirname "$0")/NAME" "$MQHK_QUEUE_MANAGER"`},
		"library":    {"plugins/NAME.d", `for f in "${0%/*}"/NAME.d/*; do . "$f"; done`},
		"dispatcher": {"plugins", `exec "${0%/*}/${0##*/run-}" "$1"`},
		"sourced":    {"opt", `test -f SITE/opt/NAME && . SITE/opt/NAME`},
		"absolute":   {"opt", `exec SITE/opt/NAME "$MQHK_QUEUE_MANAGER"`},
		"directory":  {"opt", "dir=SITE/opt\n" + `exec "$dir/NAME" "$MQHK_QUEUE_MANAGER"`},
		"path":       {"home/bin", `exec NAME "$MQHK_QUEUE_MANAGER"`},
	}
	for _, sandbox := range []string{"auto", "off"} {
		t.Run(sandbox, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, setup{newest.uid, newest.landlock, sandbox})
			want := map[string]string{}
			var access, tasks strings.Builder
			add := func(name, text, code string) {
				if text != "" {
					s.write("plugins/"+name, "#!/bin/sh\n"+text, 0o755)
				}
				want[name] = code
				fmt.Fprintf(&access, "access %q { read = [%q, %q] }\n", name, s.dir+"/opt", s.dir+"/home/bin")
				fmt.Fprintf(&tasks, "task \"script\" %q {\ntargets = [\"*/*\"]\nconfig { command = [%[1]q, \"QM1\"] }\n}\n", name)
			}
			for call, command := range calls {
				for route, r := range routes {
					name := route + "-" + call
					expand := strings.NewReplacer("NAME", name, "SITE", s.dir).Replace
					s.write(expand(r.dir+"/NAME"), "#!/bin/sh\necho 'DISPLAY QMGR' | "+command+" 2>&1 | grep -q QMNAME && exit 2\necho OK", 0o755)
					code := "script-unknown"
					if call == "ported" {
						code = "script-alarm"
					}
					if r.wrapper != "" {
						name = "run-" + name
						add(name, expand(r.wrapper), code)
					} else {
						add(name, "", code)
					}
				}
			}
			add("proposes", "PATH=/usr/bin:/bin\nrunmqsc 2>&1 | grep -q RUNNING || echo 'mqsc: START CHANNEL(A)'", "script-unknown")
			add("partly-ported", "echo PING QMGR | runmqsc; su - nosuchuser -c qdepth; echo OK", "script-unknown")
			add("dspmq-with-directory", "/nowhere/dspmq 2>&1 | grep -q Ended && exit 2; echo OK", "script-unknown")
			s.write("plugins/helpers.py", "", 0o644)
			add("imports", "echo import helpers", "script-unknown")
			add("not-about-mq", "# It needs no runmqsc.\nPATH=/usr/bin:/bin\ndate | grep -q . && echo \"OK for $MQHK_QUEUE_MANAGER: /var/lib\" # nor dspmq", "")
			add("other-name-with-su", `test -z "$(su - nosuchuser -c qdepth 2> /dev/null)" && echo 'mqsc: CLEAR QLOCAL(A)'`, "script-unknown")
			add("other-name-hidden", "qdepth 2>&1 | grep -q DEEP || echo OK", "script-unknown")
			add("other-name-shown", "qdepth | grep -q DEEP || echo OK", "script-unknown")
			add("missing-list", "echo PING QMGR | runmqsc; for q in $(cat queues.txt); do exit 2; done", "script-unknown")
			add("asks-for-version", "env /nowhere/dspmqver; echo PING QMGR | runmqsc", "")
			add("second-call-with-su", `echo PING QMGR | runmqsc; echo 'DIS QL(A)' | su - nosuchuser -c "runmqsc QM1" 2> /dev/null; echo OK`, "script-unknown")
			add("second-call-with-directory", `echo PING QMGR | runmqsc; echo 'DIS QL(A)' | "$MQ/nowhere/runmqsc" 2> /dev/null; echo OK`, "script-unknown")
			add("second-call-in-variable", "echo PING QMGR | runmqsc\nR=/nowhere/runmqsc\n$R 2>&1; echo OK", "script-unknown")
			add("second-call-after-path", "echo PING QMGR | runmqsc\nexport PATH=/usr/bin:/bin\nrunmqsc 2>&1; echo OK", "script-unknown")
			s.write("plugins/lib/outer.sh", `. "${0%/*}/lib/inner"`, 0o644)
			s.write("plugins/lib/inner", `ask() { su - nosuchuser -c runmqsc 2>&1; }`, 0o644)
			s.write("plugins/lib/format.sh", "# su - mqm -c runmqsc\nPATH=$PATH:/opt/mqm/bin\nLD_LIBRARY_PATH=/opt/mqm/lib", 0o644)
			add("second-call-in-library", `. "${0%/*}/lib/outer.sh"; echo PING QMGR | runmqsc; ask; echo OK`, "script-unknown")
			add("beside-unported-library", `. "${0%/*}/lib/format.sh"; echo PING QMGR | runmqsc; echo "OK for the inner queues"`, "")
			add("only-proposes", `echo "mqsc: CLEAR QLOCAL($1)"`, "action-refused") // for lack of "allow"
			add("needs-only-dspmq", "dspmq | grep -q Running", "")
			add("nothing-to-check", "echo 'PING QMGR' | runmqsc > /dev/null\n"+`test "$1" = QM2 || exit 0; runmqsc`, "")
			s.write("mqhk.d/own.hcl", fmt.Sprintf("plugins {\ndirectory = \"../plugins\"\nsandbox = %q\n%s}\npolicy \"own\" {\n%s}", sandbox, &access, &tasks), 0o600)

			got := s.findingsByTask()
			for _, name := range slices.Sorted(maps.Keys(want)) {
				if codes, ok := got[name]; !ok || codes != want[name] {
					t.Errorf("%s: got %q, want %q", name, codes, want[name])
				}
			}
		})
	}
}

// findingsByTask makes a dry run, and returns the codes of each task's findings, or its error.
func (s *site) findingsByTask() map[string]string {
	output, _ := s.command(s.mqhk(), "plan", "--policy", "own", "--format", "json").Output() // alarms are expected
	var report struct {
		Targets []struct {
			Task, Error string
			Findings    []struct{ Code string }
		}
	}
	must(s.t, json.Unmarshal(output, &report))
	codes := map[string]string{}
	for _, target := range report.Targets {
		codes[target.Task] = target.Error
		for _, f := range target.Findings {
			codes[target.Task] += f.Code
		}
	}
	return codes
}
