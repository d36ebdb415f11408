package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// "mqhk status" rejects a --max-age that is not a positive duration, and an unsupported
// --fail-on.
func TestStatusRejectsInvalidLimits(t *testing.T) {
	for _, flags := range []statusOptions{{maxAge: "soon", failOn: "never"}, {maxAge: "0s", failOn: "never"}, {failOn: "info"}} {
		if _, err := flags.limits(); cliutil.ExitCode(err) != cliutil.ExitUsage {
			t.Errorf("flags %+v: got %v, want a usage error", flags, err)
		}
	}
}

// The open intents of a crash and the missed runs of an outage take one line each.
func TestStatusGroupsRepeats(t *testing.T) {
	target := service.TargetStatus{Name: "QM1", Tasks: []service.TaskStatus{{Task: "night/extents"}}}
	for n := range 256 {
		name := fmt.Sprintf("S%07d.LOG", n)
		target.Open = append(target.Open, service.OpenAction{Run: "r1", Action: fmt.Sprint("delete-", n), Kind: "delete", Object: "/log/" + name, Name: name})
	}
	target.Open[255].State = "unknown"
	for day := 30; day > 0; day-- {
		target.Tasks[0].Missed = append(target.Tasks[0].Missed, service.MissedRun{At: time.Date(2026, 1, day, 2, 0, 0, 0, time.UTC), Why: "missed"})
	}
	status := service.Status{Targets: []service.TargetStatus{target}}
	const want = `TARGET  TASK           LAST SUCCESS  LAST APPLY  LAST RUN  MODE  OUTCOME  RUN
QM1     night/extents  never         never       never     -     -        -
    missed: 30 runs, 2026-01-01T02:00:00Z..2026-01-30T02:00:00Z, missed
    unresolved: 255 delete actions, S0000000.LOG..S0000254.LOG, outcome not yet known (run r1)
    unresolved: delete-255 /log/S0000255.LOG, unknown (run r1)
no agent is running
`
	var grouped, verbose cliutil.Text
	if writeStatus(&grouped, status, false); grouped.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &grouped, want)
	}
	if writeStatus(&verbose, status, true); strings.Count(verbose.String(), "\n") != 3+30+256 {
		t.Errorf("--verbose omits items:\n%s", &verbose)
	}
}
