package multi

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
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

func queryOnce(t *testing.T, d connect.Dialer, language mq.Language, text string) (mq.Response, error) {
	t.Helper()
	reader, err := d.Reader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	response, err := reader.Query(t.Context(), mq.Query{Language: language, QueueManager: "QM1", Text: text})
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	return response, err
}

// A reader opens the host read-only, uses its clock and closes it.
func TestReaderUsesHost(t *testing.T) {
	transport := &fakeTransport{root: t.TempDir(), result: runmqscResult("AMQ8408I: Display Queue Manager details.\n   QMNAME(QM1)")}
	d := Dial(transport)
	response, err := queryOnce(t, d, mq.MQSC, "DISPLAY QMGR QMID")
	if err != nil || !strings.Contains(string(response.Body), "QMNAME(QM1)") || response.At.Year() != 2026 {
		t.Errorf("got time %s, body %q, error %v; want runmqsc's output with the host's time", response.At, response.Body, err)
	}
	if transport.readOpens != 1 || transport.writeOpens != 0 || transport.closes != 1 || transport.calls[0] != "runmqsc QM1|DISPLAY QMGR QMID\nend\n" {
		t.Errorf("%d read opens, %d write opens, %d closes, calls %q; want 1, 0, 1 and one runmqsc call", transport.readOpens, transport.writeOpens, transport.closes, transport.calls)
	}
	transport.result = connect.ExecResult{Stdout: []byte("QMNAME(QM1)  STATUS(Running)\n")}
	if _, err := queryOnce(t, d, mq.CTL, "dspmq -m QM1 -o status -x"); err != nil || transport.calls[1] != "dspmq -m QM1 -o status -x|" {
		t.Errorf("calls %q, error %v; want dspmq as the second call", transport.calls, err)
	}
	transport.result = connect.ExecResult{Stderr: []byte("AMQ7048E: The queue manager name is either not valid or not known.\n"), ExitCode: 72}
	var queryErr *mq.QueryError
	if _, err := queryOnce(t, d, mq.CTL, "dspmqinf QM1"); !errors.As(err, &queryErr) || !strings.Contains(string(queryErr.Body), "AMQ7048E") {
		t.Errorf("failing dspmqinf: got %v, want a query error with its message", err)
	}
}

// mqs.ini is read from the host's data root.
func TestReaderUsesHostFiles(t *testing.T) {
	transport := &fakeTransport{root: t.TempDir()}
	if err := os.WriteFile(filepath.Join(transport.root, "mqs.ini"), []byte("QueueManager:\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d := Dial(transport)
	if response, err := queryOnce(t, d, mq.File, "/var/mqm/mqs.ini"); err != nil || string(response.Body) != "QueueManager:\n" {
		t.Errorf("reading mqs.ini: got %q, %v; want the file in the data root", response.Body, err)
	}
	if response, err := queryOnce(t, d, mq.Space, transport.root); err != nil || !strings.HasPrefix(string(response.Body), "size ") {
		t.Errorf("free space: %q: %v", response.Body, err)
	}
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

func TestOpenHostFails(t *testing.T) {
	d := Dial(&fakeTransport{openErr: os.ErrNotExist})
	if _, err := d.Reader(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("opening a reader: got %v, want the transport's error", err)
	}
	if _, err := d.Writer(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("opening a writer: got %v, want the transport's error", err)
	}
}
