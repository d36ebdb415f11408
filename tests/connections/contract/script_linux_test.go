package contract

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// This script reads an attribute by its column, as many do. The exit codes of runmqsc add up to
// 0 + 10 + 10 + 10. Its argument is a query that finds nothing, or one that is rejected.
const raiseDepth = `#!/bin/sh
ask() { echo "$1" | runmqsc -e "$MQHK_QUEUE_MANAGER"; codes=$((codes + $?)); }
ask 'dis ql(reports) maxdepth' >> replies
ask 'dis qs(none)' > /dev/null
ask 'dis ql(none)' >> replies
ask "$1" >> replies
echo $codes $(grep -o '^AMQ[0-9]*' replies) $(awk -F'[()]' '/^ *MAXDEPTH/ { print $2 == 777 }' replies)
echo "mqsc: ALTER QLOCAL('REPORTS') MAXDEPTH(777)"
echo "mqsc: ALTER QLOCAL('NONE') MAXDEPTH(777)"
`

// scriptTasks ends the policy, so that the plugins block can follow.
const scriptTasks = `
  task "script" "answered" {
    targets = ["*/*"]
    allow   = ["command:ALTER QLOCAL"]
    config { command = ["check", "dis ql(none*)"] }
  }
  task "script" "rejected" {
    targets = ["*/*"]
    allow   = ["command:ALTER QLOCAL"]
    config { command = ["check", "dis ql(*) nosuchattribute"] }
  }
}
plugins {
  directory = %q`

// A script gets the same replies, and its proposals have the same outcomes, on every platform and connection.
func TestScript(t *testing.T) {
	testrun.Integration(t)
	for _, s := range []scenario{
		{name: "multiplatforms", target: multiplatformsTarget, connections: []string{"ssh"},
			setup: []string{"sim|init|QM1|--platform=multiplatforms|--pages=64|--no-sync", "sim|mqsc|QM1|DEFINE QLOCAL(REPORTS)"}},
		{name: "ibmi", target: "queue_manager \"QM1\" {\nplatform = \"ibmi\"", connections: []string{"sim", "ssh"},
			setup: []string{"sim|init|QM1|--threshold=256KiB|--no-sync", "sim|workload|QM1|office", "sim|advance|10m"}},
		{name: "zos", target: "queue_manager \"QM1\" {\nplatform = \"zos\"", connections: []string{"mqweb"},
			setup: []string{"sim|init|QM1|--platform=zos|--log-size=256KiB|--no-sync", "sim|mqsc|QM1|DEFINE QLOCAL(REPORTS)"}},
	} {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			must(t, os.WriteFile(filepath.Join(dir, "check"), []byte(raiseDepth), 0o700))
			s.store = directoryStore
			s.task = fmt.Sprintf(scriptTasks, dir)
			sys := newSystem(t, s)
			for _, kind := range s.connections {
				sys.reset(t)
				c := sys.connect(t, kind)
				applied := c.apply(t, nil)
				rec, err := c.Plan(t.Context(), service.PlanRequest{})
				must(t, err)
				for i, want := range []string{" done failed ok 30 AMQ8409 AMQ8147 AMQ8147 1", " unknown 30 AMQ8409 AMQ8147 AMQ8405 1"} {
					task := applied.Targets[i]
					got := []string{task.Error}
					for _, a := range task.Actions {
						got = append(got, string(a.Outcome))
					}
					for _, o := range rec.Targets[i].Objects {
						got = append(got, o.Verdict, o.Reason)
					}
					if strings.Join(got, " ") != want {
						t.Errorf("%s, task %s: got %q, want %q; findings %+v", kind, task.Task, got, want, task.Findings)
					}
				}
			}
		})
	}
}
