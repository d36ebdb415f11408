package pluginhost

import (
	"errors"
	"os"
	"os/exec"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/internal/procgroup"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// These tests check how the host, the process that starts plugins, treats orphaned
// processes that do not belong to a plugin. See hostdeath_linux_test.go for the helpers.
// A sleeper is a sleep process with the argument sleepArg.

// The host adopts orphaned processes in order to kill those that plugins leave behind. A
// daemon that one of the agent's own commands started, such as a queue manager, is
// adopted too, but must survive.
func TestCommandDaemonSurvives(t *testing.T) {
	base := checkLeaks(t)
	host := exec.Command(os.Args[0])
	host.Env = append(os.Environ(), envSocketBase+"="+base,
		envCommand+"=(setsid env -i sleep "+sleepArg+" </dev/null >/dev/null 2>&1 &)")
	out, err := host.CombinedOutput()
	// The host prints the errors of the command and of Stop; see runHostWithCommand.
	if err != nil || string(out) != "<nil> <nil>\n" {
		t.Fatalf("the host failed: %v: %s", err, out)
	}
	waitUntil(t, "the sleeper runs", func() bool { return len(sleepers()) > 0 })
	pids := sleepers()
	if len(pids) != 1 {
		t.Errorf("surviving sleepers: %v, want one", pids)
	}
	for _, pid := range pids {
		_ = unix.Kill(pid, unix.SIGKILL)
	}
}

// Reaping adopted processes must not consume the exit status of a child that other code
// is waiting for.
func TestExitStatusIsNotStolen(t *testing.T) {
	if os.Getenv(envSocketBase) == "" { // re-run in a separate process, because running commands changes global state
		cmd := exec.Command(os.Args[0], "-test.run=^TestExitStatusIsNotStolen$")
		cmd.Env = append(os.Environ(), envSocketBase+"="+checkLeaks(t))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		return
	}
	base := checkLeaks(t)
	done := make(chan struct{})
	var workers sync.WaitGroup
	for range 4 {
		workers.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-done:
					return
				default:
				}
				// The orphans are adopted by this process and exit while it looks for leftover processes.
				command := exec.CommandContext(t.Context(), "/bin/sh", "-c", "(setsid true &) ; (true &) ; exit 7")
				procgroup.KillOnCancel(command)
				err := command.Run()
				if exit := new(exec.ExitError); !errors.As(err, &exit) || exit.ExitCode() != 7 {
					t.Errorf("command %d returned %v, want exit status 7", n, err)
					return
				}
			}
		})
	}
	for range testrun.Pick(3, 30) {
		p, err := Start(t.Context(), fakeSource(wellBehaved), Settings{SocketBase: base})
		if err != nil {
			t.Fatal(err)
		}
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	}
	close(done)
	workers.Wait()
	triggerSweep(t, base)
}
