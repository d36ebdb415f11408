package commands

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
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
			testrun.Start(t, cmd)
			var writer *os.File
			testrun.Until(t, "mqhk opens the pipe", func() bool {
				writer, _ = os.OpenFile(pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0)
				return writer != nil
			})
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
