package local

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

func TestEndlessDirectory(t *testing.T) {
	read := func(n int) ([]string, error) { return slices.Repeat([]string{"x"}, n), nil }
	if _, err := readBatches(t.Context(), read, strings.Clone); !errors.Is(err, connect.ErrOutputTooLong) {
		t.Error(err)
	}
}

func TestStreamEndsAlthoughChildKeepsPipe(t *testing.T) {
	testrun.Unix(t) // process groups
	if _, err := exec.LookPath("setsid"); err != nil {
		t.Skip(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	// The wrapper is killed, because it would print its end mark after the cancellation.
	script := `kill -9 $PPID; setsid sh -c 'printf %100s; while test -d "$0"; do sleep 1; done' "$0" 2>&- & wait`
	stream, err := New(Settings{}).Start(ctx, []string{"sh", "-c", script, t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	// The buffer takes all the output, so that mqhk waits for the pipe, and not for this test.
	if _, err := stream.Read(make([]byte, 1000)); err != nil {
		t.Fatal(err)
	}
	cancel()
	if _, err := io.ReadAll(stream); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
