package cli

import (
	"testing"

	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

// Shell completion offers only the values of --format that a command supports. The table
// gives their number for each command.
func TestCompleteFormats(t *testing.T) {
	root := newTestApp().root()
	for command, want := range map[string]int{"plan": 4, "run": 4, "history": 4, "status": 2, "history verify": 2, "hold list": 2} {
		cmd, problem := findCommand(root, command)
		if problem != "" {
			t.Fatal(command, problem)
		}
		if offered, _ := completeFormats(cmd, nil, ""); len(offered) != want {
			t.Errorf("formats offered for %s: %v", command, offered)
		}
	}
}

func TestStatusRejectsInvalidLimits(t *testing.T) {
	for _, flags := range []statusOptions{{maxAge: "soon", failOn: "never"}, {maxAge: "0s", failOn: "never"}, {failOn: "info"}} {
		if _, err := flags.limits(); cliutil.ExitCode(err) != cliutil.ExitUsage {
			t.Errorf("flags %+v: got %v, want a usage error", flags, err)
		}
	}
}
