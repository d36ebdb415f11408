//go:build unix

package notify

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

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
	if err := Test(t.Context(), shellChannel(t, `{ cat; env; } > "$0"`, file)); err != nil {
		t.Fatal(err)
	}
	got := string(must(os.ReadFile(file)))
	wantText(t, got, `{"schema":"mqhk.notification/v1","type":"test"`, "PAGER_ID=4711")
	if strings.Contains(got, secret) {
		t.Error("the command inherited MQHK_LEDGER_URL")
	}
	wantError(t, Test(t.Context(), shellChannel(t, `echo no >&2; echo pager >&2; exit 3`, "")), "exit status 3: no; pager")
	wantError(t, Test(t.Context(), loadChannel(t, `kind = "command"`, fmt.Sprintf("command = [%q]", file+"-missing"))), `correct "command"`)
}

func TestCommandGroupIsKilled(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if out, err := exec.Command("mkfifo", fifo).CombinedOutput(); err != nil {
		t.Fatalf("mkfifo: %v: %s", err, out)
	}
	config := shellChannel(t, `sleep 600 > "$0" & wait`, fifo)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- Test(ctx, config) }()
	pipe := must(os.Open(fifo)) // returns when the child has opened it
	defer pipe.Close()
	cancel()
	wantError(t, <-done, "stopped")
	pipe.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(pipe); err != nil {
		t.Errorf("the command's child is still running: %v", err)
	}
}
