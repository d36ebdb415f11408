package multidriver

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// fakeTransport is a [connect.HostTransport] that returns the same result for every
// command. It records the commands, and counts how often the host is opened and closed.
type fakeTransport struct {
	root                  string
	readOpens, writeOpens int
	closes                int
	calls                 []string // each is the command line, "|" and the standard input
	result                connect.ExecResult
	err                   error
	openErr               error
}

func (*fakeTransport) IsLocal() bool { return true }

func (f *fakeTransport) OpenHost(_ context.Context, mode connect.Mode) (connect.Host, error) {
	if mode == connect.Apply {
		f.writeOpens++
	} else {
		f.readOpens++
	}
	return connect.Host{
		Exec: f, Files: local.FS{}, DataRoot: f.root,
		Now:   func() time.Time { return time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC) },
		Close: func() error { f.closes++; return nil },
	}, f.openErr
}

func (f *fakeTransport) Run(_ context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	var input []byte
	if stdin != nil {
		input, _ = io.ReadAll(stdin)
	}
	f.calls = append(f.calls, strings.Join(argv, " ")+"|"+string(input))
	return f.result, f.err
}

// runmqscResult wraps text in runmqsc's banner and trailer.
func runmqscResult(text string) connect.ExecResult {
	return connect.ExecResult{Stdout: []byte("Starting MQSC for queue manager QM1.\n\n     1 : x\n" + text + "\nOne MQSC command read.\nNo commands have a syntax error.\nAll valid MQSC commands were processed.\n")}
}

// A writer opens the host for writing, and distinguishes a command that was not sent from
// one with an unknown outcome.
func TestWriterUsesHost(t *testing.T) {
	transport := &fakeTransport{root: t.TempDir()}
	d := Dial(transport)
	w, err := d.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c := sdk.Command{Language: mq.CTL, QueueManager: "QM1", Text: "rcdmqimg -m QM1 -t all '*'"}
	if _, state, err := w.Do(t.Context(), c); state != sdk.Done || err != nil || transport.calls[0] != "rcdmqimg -m QM1 -t all *|" {
		t.Errorf("rcdmqimg: state %s, calls %q, error %v; want done", state, transport.calls, err)
	}
	transport.result.ExitCode = 132
	if _, state, _ := w.Do(t.Context(), c); state != sdk.Failed {
		t.Errorf("nonzero exit code: state %s, want failed", state)
	}
	transport.result.ExitCode, transport.err = 0, connect.ErrNotSent
	if _, state, err := w.Do(t.Context(), c); state != sdk.Failed || !errors.Is(err, connect.ErrNotSent) {
		t.Errorf("command not sent: got %s, %v; want failed with ErrNotSent", state, err)
	}
	transport.err = io.ErrUnexpectedEOF
	if _, state, _ := w.Do(t.Context(), c); state != sdk.Unknown {
		t.Errorf("broken connection: state %s, want unknown", state)
	}
	for range 2 {
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	}
	if transport.readOpens != 0 || transport.writeOpens != 1 || transport.closes != 1 {
		t.Errorf("%d read opens, %d write opens, %d closes; want 0, 1, 1", transport.readOpens, transport.writeOpens, transport.closes)
	}
}
