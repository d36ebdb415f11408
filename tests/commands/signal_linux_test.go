package commands

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

// A signal ends a run that is blocked in a call that no context can cancel: reading a
// transcript from a pipe that has no data.
func TestSignalWhileReading(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			pipe := filepath.Join(t.TempDir(), "pipe")
			if err := syscall.Mkfifo(pipe, 0o600); err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(os.Args[0], "plan", "--transcript", pipe)
			cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() }) // in case it hangs
			writer, err := os.OpenFile(pipe, os.O_WRONLY, 0)               // blocks until mqhk opens the pipe
			if err != nil {
				t.Fatal(err)
			}
			defer writer.Close()
			if err := cmd.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
			var exit *exec.ExitError
			if err := cmd.Wait(); !errors.As(err, &exit) || exit.ExitCode() != harness.ExitInterrupted {
				t.Errorf("exited with %v, want exit status %d", err, harness.ExitInterrupted)
			}
		})
	}
}
