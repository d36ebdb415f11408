//go:build unix

package procgroup

import (
	"bufio"
	"context"
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Each script starts a background child and prints the child's process ID. The child must
// exit when the context is cancelled or, if it ignores SIGTERM, when Kill is called.
func TestCancelStopsDescendants(t *testing.T) {
	tests := map[string]struct {
		configure     func(*exec.Cmd)
		script        string
		stopsOnCancel bool
	}{
		"kill":                 {KillOnCancel, `trap '' TERM; sleep 3600 & echo $!; wait`, true},
		"terminate":            {TerminateOnCancel, `sleep 3600 & echo $!; wait`, true},
		"terminate is ignored": {TerminateOnCancel, `trap '' TERM; sleep 3600 & echo $!; wait; sleep 3600`, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			cmd := exec.CommandContext(ctx, "/bin/sh", "-c", test.script)
			test.configure(cmd)
			output, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			testrun.Start(t, cmd)
			line, err := bufio.NewReader(output).ReadString('\n')
			child, parseErr := strconv.Atoi(strings.TrimSpace(line))
			if err := errors.Join(err, parseErr); err != nil {
				t.Fatal(err)
			}
			cancel()
			if !test.stopsOnCancel {
				Kill(cmd)
			}
			if err := cmd.Wait(); err == nil {
				t.Error("the command exited successfully")
			}
			Kill(cmd) // Kill is harmless after the command has exited
			waitForExit(t, child)
		})
	}
	Kill(exec.Command("/bin/true")) // Kill is harmless for a command that never started
}

// waitForExit waits until a process no longer exists or is a zombie.
func waitForExit(t *testing.T, pid int) {
	t.Helper()
	testrun.Until(t, "the child exits", func() bool {
		state, err := exec.Command("ps", "-o", "stat=", "-p", strconv.Itoa(pid)).Output()
		return syscall.Kill(pid, 0) != nil || err != nil || strings.HasPrefix(strings.TrimSpace(string(state)), "Z")
	})
}
