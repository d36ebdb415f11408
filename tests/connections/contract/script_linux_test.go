//go:build integration

package contract

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/service"
)

// This script reads an attribute by its column, as many do. Its exit codes add up to 0 + 10 + 10.
const raiseDepth = `#!/bin/sh
ask() { echo "$1" | runmqsc -e "$MQHK_QUEUE_MANAGER" >> replies; codes=$((codes + $?)); }
ask 'dis ql(reports) maxdepth'
ask 'dis ql(none)'
ask 'dis ql(*) nosuchattribute'
echo $codes $(grep -o '^AMQ[0-9]*' replies) $(awk -F'[()]' '/^ *MAXDEPTH/ { print $2 == 777 }' replies)
echo "mqsc: ALTER QLOCAL('REPORTS') MAXDEPTH(777)"
echo "mqsc: ALTER QLOCAL('NONE') MAXDEPTH(777)"
`

// A script gets the same replies, and its proposals have the same outcomes, on every platform and connection.
func TestScript(t *testing.T) {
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
			// The task ends the policy, so that the plugins block can follow.
			s.task = fmt.Sprintf("task \"script\" \"t\" {\ntargets = [\"*/*\"]\nallow = [\"command:ALTER QLOCAL\"]\n"+
				"config { command = [\"check\"] }\n}\n}\nplugins {\ndirectory = %q", dir)
			sys := newSystem(t, s)
			for _, kind := range s.connections {
				sys.reset(t)
				c := sys.connect(t, kind)
				applied := c.apply(t, nil).Targets[0]
				rec, err := c.Plan(t.Context(), service.PlanRequest{})
				must(t, err)
				got := []string{applied.Error}
				for _, a := range applied.Actions {
					got = append(got, string(a.Outcome))
				}
				for _, o := range rec.Targets[0].Objects {
					got = append(got, o.Verdict, o.Reason)
				}
				if want := " done failed ok 20 AMQ8409 AMQ8147 AMQ8405 1"; strings.Join(got, " ") != want {
					t.Errorf("%s: got %q, want %q; actions %+v", kind, got, want, applied.Actions)
				}
			}
		})
	}
}
