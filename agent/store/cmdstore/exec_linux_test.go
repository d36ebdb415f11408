package cmdstore

import (
	"context"
	"fmt"
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/program"
)

// A child that survives the command must not keep a restore waiting for its output.
func TestEscapedChildDoesNotStallRestore(t *testing.T) {
	setsid := program.Require(t, "setsid")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	args := []string{setsid, "-f", "sh", "-c", "exec 2>&-; echo $$; exec sleep 3600"}
	output, err := backend{config: Config{Timeout: time.Hour}}.start(ctx, "restore", args, testManifest())
	if err != nil {
		t.Fatal(err)
	}
	var pid int
	if _, err := fmt.Fscanln(output, &pid); err != nil {
		t.Fatal(err)
	}
	kill := func() { _ = syscall.Kill(pid, syscall.SIGKILL) }
	guard := time.AfterFunc(time.Minute, kill)
	cancel()
	_, err = io.ReadAll(output)
	if !guard.Stop() {
		t.Fatal("the read waited for the child")
	}
	kill()
	assertErrorIs(t, err, context.Canceled)
}
