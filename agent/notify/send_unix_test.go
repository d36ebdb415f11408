//go:build unix

package notify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/policies"
)

// shellChannel runs script with file as $0.
func shellChannel(t *testing.T, script, file string) policies.Channel {
	return loadChannel(t, `kind = "command"`, fmt.Sprintf(`command = ["/bin/sh", "-c", %q, %q]`, script, file), `env = ["PAGER_ID"]`, `timeout = "10m"`)
}

func TestCommand(t *testing.T) {
	t.Setenv("MQHK_LEDGER_URL", secret)
	t.Setenv("PAGER_ID", "4711")
	file := filepath.Join(t.TempDir(), "out")
	if err := testError(t.Context(), shellChannel(t, `{ cat; env; } > "$0"`, file)); err != nil {
		t.Fatal(err)
	}
	got := string(must(os.ReadFile(file)))
	wantText(t, got, `{"schema":"mqhk.notification/v1","type":"test"`, "PAGER_ID=4711")
	if strings.Contains(got, secret) {
		t.Error("the command inherited MQHK_LEDGER_URL")
	}
	wantError(t, testError(t.Context(), shellChannel(t, `echo no >&2; echo pager >&2; exit 3`, "")), "exit status 3: no; pager")
	wantError(t, testError(t.Context(), loadChannel(t, `kind = "command"`, fmt.Sprintf("command = [%q]", file+"-missing"))), `correct "command"`)
}

func TestCommandGroupIsKilled(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if out, err := exec.Command("mkfifo", fifo).CombinedOutput(); err != nil {
		t.Fatalf("mkfifo: %v: %s", err, out)
	}
	config := shellChannel(t, `sleep 3600 > "$0" & wait`, fifo)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- testError(ctx, config) }()
	steps := make(chan error, 2)
	go func() {
		pipe, err := os.Open(fifo)
		steps <- err
		defer pipe.Close()
		_, err = io.ReadAll(pipe)
		steps <- err
	}()
	openErr := testrun.Receive(t, steps) // the child has opened the pipe
	cancel()
	wantError(t, testrun.Receive(t, done), "stopped")
	readErr := testrun.Receive(t, steps) // the child has ended
	if err := errors.Join(openErr, readErr); err != nil {
		t.Error(err)
	}
}
