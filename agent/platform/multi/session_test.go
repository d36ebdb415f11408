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
	"github.com/mqhk/mqhk/plugins"
)

// answering is a machine whose commands the test answers.
type answering struct {
	root            string
	looked, changed int
	closed          int
	given           []string // command lines with their input
	ended           connect.ExecResult
	err             error
	refuse          error
}

func (*answering) IsLocal() bool { return true }

func (a *answering) OpenHost(_ context.Context, mode connect.Mode) (connect.Host, error) {
	if mode == connect.Apply {
		a.changed++
	} else {
		a.looked++
	}
	return connect.Host{
		Exec: a, Files: local.FS{}, DataRoot: a.root,
		Now:   func() time.Time { return time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC) },
		Close: func() error { a.closed++; return nil },
	}, a.refuse
}

func (a *answering) Run(_ context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	var input []byte
	if stdin != nil {
		input, _ = io.ReadAll(stdin)
	}
	a.given = append(a.given, strings.Join(argv, " ")+"|"+string(input))
	return a.ended, a.err
}

// said is what runmqsc prints around a text.
func said(text string) connect.ExecResult {
	return connect.ExecResult{Stdout: []byte("Starting MQSC for queue manager QM1.\n\n     1 : x\n" + text + "\nOne MQSC command read.\nNo commands have a syntax error.\nAll valid MQSC commands were processed.\n")}
}

func askOf(t *testing.T, d connect.Dialer, language mq.Language, text string) (mq.Answer, error) {
	t.Helper()
	reader, err := d.Reader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	answer, err := reader.Ask(t.Context(), mq.Question{Language: language, QueueManager: "QM1", Text: text})
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	return answer, err
}

// Questions go to what is looked at, with the machine's own time; nothing is
// opened to be changed for them, and all is closed again.
func TestQuestionsOfASimulatedMachine(t *testing.T) {
	a := &answering{root: t.TempDir(), ended: said("AMQ8408I: Display Queue Manager details.\n   QMNAME(QM1)")}
	d := Dial(a)
	answer, err := askOf(t, d, mq.MQSC, "DISPLAY QMGR QMID")
	if err != nil || !strings.Contains(string(answer.Body), "QMNAME(QM1)") || answer.At.Year() != 2026 {
		t.Errorf("%s %q: %v", answer.At, answer.Body, err)
	}
	if a.looked != 1 || a.changed != 0 || a.closed != 1 || a.given[0] != "runmqsc QM1|DISPLAY QMGR QMID\nend\n" {
		t.Errorf("looked %d times, changed %d, closed %d: %q", a.looked, a.changed, a.closed, a.given)
	}
	a.ended = connect.ExecResult{Stdout: []byte("QMNAME(QM1)  STATUS(Running)\n")}
	if _, err := askOf(t, d, mq.CTL, "dspmq -m QM1 -o status -x"); err != nil || a.given[1] != "dspmq -m QM1 -o status -x|" {
		t.Errorf("%q: %v", a.given, err)
	}
	a.ended = connect.ExecResult{Stderr: []byte("AMQ7048E: The queue manager name is either not valid or not known.\n"), ExitCode: 72}
	var failed *mq.Failed
	if _, err := askOf(t, d, mq.CTL, "dspmqinf QM1"); !errors.As(err, &failed) || !strings.Contains(string(failed.Body), "AMQ7048E") {
		t.Errorf("exit code 72: %v", err)
	}
}

// Files are those of this machine, below the data root of the simulated one.
func TestFilesOfASimulatedMachine(t *testing.T) {
	a := &answering{root: t.TempDir()}
	if err := os.WriteFile(filepath.Join(a.root, "mqs.ini"), []byte("QueueManager:\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d := Dial(a)
	if answer, err := askOf(t, d, mq.File, "/var/mqm/mqs.ini"); err != nil || string(answer.Body) != "QueueManager:\n" {
		t.Errorf("%q: %v", answer.Body, err)
	}
	if answer, err := askOf(t, d, mq.Space, a.root); err != nil || !strings.HasPrefix(string(answer.Body), "size ") {
		t.Errorf("the room of this machine: %q: %v", answer.Body, err)
	}
}

// Changes go to what may be changed, and what was never begun is told apart
// from what nobody knows.
func TestChangesOfASimulatedMachine(t *testing.T) {
	a := &answering{root: t.TempDir()}
	d := Dial(a)
	w, err := d.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c := plugins.Command{Language: mq.CTL, QueueManager: "QM1", Text: "rcdmqimg -m QM1 -t all '*'"}
	if _, state, err := w.Do(t.Context(), c); state != plugins.Done || err != nil || a.given[0] != "rcdmqimg -m QM1 -t all *|" {
		t.Errorf("%s %q: %v", state, a.given, err)
	}
	a.ended.ExitCode = 132
	if _, state, _ := w.Do(t.Context(), c); state != plugins.Failed {
		t.Errorf("exit code 132: %s", state)
	}
	a.ended.ExitCode, a.err = 0, connect.ErrNotSent
	if _, state, err := w.Do(t.Context(), c); state != plugins.Failed || !errors.Is(err, connect.ErrNotSent) {
		t.Errorf("not sent: %s, %v", state, err)
	}
	a.err = io.ErrUnexpectedEOF
	if _, state, _ := w.Do(t.Context(), c); state != plugins.Unknown {
		t.Errorf("an error in between: %s", state)
	}
	for range 2 {
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	}
	if a.looked != 0 || a.changed != 1 || a.closed != 1 {
		t.Errorf("looked %d times, changed %d, closed %d", a.looked, a.changed, a.closed)
	}
}

// What can't be opened is the error of the connection.
func TestASimulatedMachineThatIsNotThere(t *testing.T) {
	d := Dial(&answering{refuse: os.ErrNotExist})
	if _, err := d.Reader(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("reader: %v", err)
	}
	if _, err := d.Writer(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("writer: %v", err)
	}
}
