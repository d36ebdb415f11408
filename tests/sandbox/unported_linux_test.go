package sandbox

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// A check that finds nothing wrong in an empty reply is not ok if it has missed mqhk's runmqsc, with
// or without the sandbox. The text of the script plays no part.
func TestUnportedCheckIsNotOK(t *testing.T) {
	t.Parallel()
	const ping = "echo PING QMGR | runmqsc > /dev/null\n"
	checks := map[string]struct{ text, want string }{
		"directory":       {"echo DIS QMGR | /nowhere/runmqsc 2>&1 | grep -q DEEP", "script-unknown"},
		"su":              {"echo DIS QMGR | su - nosuchuser -c runmqsc 2>&1 | grep -q DEEP", "script-unknown"},
		"path":            {"echo DIS QMGR | env PATH=/nowhere runmqsc 2>&1 | grep -q DEEP", "script-unknown"},
		"no-command":      {"runmqsc < /dev/null", "script-unknown"},
		"only-dspmq":      {"dspmq", "script-unknown"},
		"partly-ported":   {ping + "su - nosuchuser -c qdepth", "script-unknown"},
		"missing-program": {ping + "echo DEEP | nosuchmailer", "script-unknown"},
		"missing-file":    {ping + "cat depth.mqsc | runmqsc", "script-unknown"},
		"reply-file":      {"echo DIS QMGR | runmqsc > $TMPDIR/runmqsc.out", ""},
		"unused-path":     {ping + "unused=/opt/mqm/bin/runmqsc", ""},
		"closed-pipe":     {"echo 'DIS QMGR ALL' | runmqsc | grep -q QMNAME", ""},
	}
	for _, sandbox := range []string{"required", "off"} {
		t.Run(sandbox, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, setup{newest.uid, newest.landlock, sandbox})
			var tasks strings.Builder
			for name, check := range checks {
				s.write("plugins/"+name, "#!/bin/sh\n"+check.text+"\necho OK", 0o755)
				fmt.Fprintf(&tasks, "task \"script\" %q {\ntargets = [\"*/*\"]\nconfig { command = [%[1]q] }\n}\n", name)
			}
			s.write("mqhk.d/own.hcl", fmt.Sprintf("plugins {\ndirectory = \"../plugins\"\nsandbox = %q\n}\npolicy \"own\" {\n%s}", sandbox, &tasks), 0o600)

			got := s.findingsByTask()
			for name, check := range checks {
				if codes, ok := got[name]; !ok || codes != check.want {
					t.Errorf("%s: got %q, want %q", name, codes, check.want)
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
