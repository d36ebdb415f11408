package local

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
	"github.com/mqhk/mqhk/internal/procgroup"
)

// markScript runs its arguments after $1, and marks the start and the end of both outputs. The
// marks begin with $1. They, and never the prefix's exit code or messages, show what has become
// of the command. The command starts only when a line with $1 arrives on standard input.
//
// The marks on standard error enclose the others, because a prefix may merge the outputs. The
// trap lets the script report a command that [shellfs.Wrap] has ended.
const markScript = `mark=$1; shift
if test -t 0 || test -t 1; then echo "$mark:terminal"; exit 1; fi
echo "$mark:messages" >&2; echo "$mark:output"
if read -r line && test "$line" = "$mark"
then trap : TERM; (exec "$@"); code=$?; echo "$mark:exit $code"
else code=1; echo "$mark:exit no-input"
fi
echo "$mark:done" >&2; exit $code`

// startDelay is how long a change waits for the start mark before it lets the command start all
// the same. A prefix may pass on no output until the command has ended.
const startDelay = 2 * time.Second

// signalCodes are what sh reports after SIGHUP, SIGINT, SIGABRT, SIGSEGV and SIGPIPE. Other codes
// above 128 are also those of rcdmqimg.
var signalCodes = []int{129, 130, 134, 139, 141}

// prefixShell implements [shellfs.Shell] with the Prefix setting.
type prefixShell struct {
	*Transport
	// startDelay is zero for queries, because it does not matter whether a failed one has run.
	startDelay time.Duration
	// isStream is set if the reader of the output may pause, as a slow store makes it do.
	isStream bool
}

// Run implements [connect.Executor]. If the prefix fails, the error wraps [connect.ErrUnreachable].
func (p prefixShell) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stdout := connect.NewOutput(ctx, cancel)
	result, err := p.execute(ctx, argv, stdin, stdout)
	result.Stdout = stdout.Bytes()
	return result, err
}

// Start implements [shellfs.Shell].
func (p prefixShell) Start(ctx context.Context, argv []string) (io.ReadCloser, error) {
	p.isStream = true
	ctx, cancel := context.WithCancel(ctx)
	reader, writer := io.Pipe()
	output := &prefixOutput{PipeReader: reader, cancel: cancel, ended: make(chan struct{})}
	stop := context.AfterFunc(ctx, func() { writer.CloseWithError(context.Cause(ctx)) }) // the reader may have ended
	go func() {
		defer close(output.ended)
		defer stop()
		result, err := p.execute(ctx, argv, nil, writer)
		if err == nil && result.ExitCode != 0 {
			err = connect.NewExitError(result)
		}
		writer.CloseWithError(err)
	}()
	return output, nil
}

// prefixOutput is the standard output of a running command.
type prefixOutput struct {
	*io.PipeReader
	cancel context.CancelFunc
	ended  chan struct{}
}

// Close stops the command if its output was not read to the end.
func (o *prefixOutput) Close() error {
	o.cancel()
	err := o.PipeReader.Close()
	<-o.ended
	return err
}

// commandLine applies the Prefix setting to argv. A signal to docker exec does not reach
// the command in the container, so that command gets its own time limit, which expires
// shortly before ctx does.
func (p prefixShell) commandLine(ctx context.Context, mark string, argv []string) []string {
	marked := slices.Concat([]string{"sh", "-c", markScript, "sh", mark}, shellfs.DetachDaemon(argv))
	return slices.Concat(p.settings.Prefix, shellfs.Wrap(ctx, p.settings.Timeout, marked, p.dataVariables()...))
}

// prefixCall is what is known about one command after the prefix has exited.
type prefixCall struct {
	mark           string
	stdout, stderr *markedOutput
	stream         io.ReadCloser // the standard output of a stream, which execute copies itself
	password       string        // set if the input has it
	mayHaveStarted bool          // the line that starts the command was sent
	took           time.Duration
	exitErr        error
}

// execute runs a command and waits for it. The result lacks Stdout.
func (p prefixShell) execute(ctx context.Context, argv []string, stdin io.Reader, stdout io.Writer) (connect.ExecResult, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if _, ok := ctx.Deadline(); !ok { // the prefix itself may hang
		var stop context.CancelFunc
		ctx, stop = context.WithTimeout(ctx, p.settings.Timeout)
		defer stop()
	}
	mark := rand.Text()
	messages := connect.NewStderr(ctx, cancel)
	call := prefixCall{
		mark:   mark,
		stdout: newMarkedOutput(stdout, mark+":output\n", mark+":exit ", cancel),
		stderr: newMarkedOutput(messages, mark+":messages\n", mark+":done", cancel),
	}
	if _, isSecret := stdin.(connect.SecretInput); isSecret {
		call.password = p.settings.Login.Password
	}
	cmd, input, err := p.startPrefix(ctx, &call, argv)
	if ctx.Err() != nil && err != nil {
		return connect.ExecResult{}, connect.NotSent(context.Cause(ctx))
	}
	if err != nil { // not wrapped, because fs.ErrNotExist would seem to be about a file of the target
		return connect.ExecResult{}, connect.NotSent(unreachablef(`the prefix failed: %v; check "prefix"`, err))
	}

	start := time.Now()
	exited := make(chan struct{})
	wasSent := make(chan bool)
	go func() { wasSent <- p.sendInput(&call, input, stdin, exited) }()
	if call.stream != nil { // Wait would drop what is left of it shortly after the prefix has exited
		// A child of the prefix may keep the pipe open after the prefix has been stopped.
		stop := context.AfterFunc(ctx, func() { _ = call.stream.Close() })
		defer stop()
		_, _ = io.Copy(call.stdout, call.stream) // the marks show whether it is complete
	}
	call.exitErr = cmd.Wait()
	close(exited)
	call.took = time.Since(start)
	if ctx.Err() != nil || errors.Is(call.exitErr, exec.ErrWaitDelay) && filepath.Base(argv[0]) != "strmqm" {
		procgroup.Kill(cmd)
	}
	call.mayHaveStarted = <-wasSent

	code, err := p.outcome(ctx, call)
	result := connect.ExecResult{Stderr: messages.Bytes(), ExitCode: code}
	if !call.stderr.hasStarted() {
		result.Stderr = call.stderr.recent
	}
	return result, err
}

func (p prefixShell) startPrefix(ctx context.Context, call *prefixCall, argv []string) (*exec.Cmd, io.WriteCloser, error) {
	cmd, err := p.newCommand(ctx, p.commandLine(ctx, call.mark, argv))
	if err != nil {
		return nil, nil, err
	}
	if p.isStream {
		call.stream, err = cmd.StdoutPipe()
		if err != nil {
			return nil, nil, err
		}
	} else {
		cmd.Stdout = call.stdout
	}
	cmd.Stderr = call.stderr
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	return cmd, input, cmd.Start()
}

// sendInput sends the line that starts the command, and then stdin, which may be nil. It waits for
// the start mark first: a prefix that has exited by then has certainly not run the command, even
// if it has lost output.
func (p prefixShell) sendInput(call *prefixCall, input io.WriteCloser, stdin io.Reader, exited <-chan struct{}) (wasSent bool) {
	defer input.Close()
	select {
	case <-exited:
		return false
	case <-call.stdout.started:
	case <-time.After(p.startDelay):
	}
	// A command need not read all its input, and one that writes a file checks the size.
	if _, err := io.WriteString(input, call.mark+"\n"); err == nil && stdin != nil {
		_, _ = io.Copy(input, stdin)
	}
	return true
}

// outcome returns the exit code of the command, or else why there is none.
func (p prefixShell) outcome(ctx context.Context, call prefixCall) (int, error) {
	status, hasStatus := call.stdout.restOfEndLine()
	code, parseErr := strconv.Atoi(status)
	hasEnded := hasStatus && parseErr == nil
	isComplete := hasEnded && (call.stderr.hasEnded || !call.stderr.hasStarted()) // a prefix may discard all messages
	cause := context.Cause(ctx)
	isLate := errors.Is(cause, context.DeadlineExceeded)
	switch {
	case hasEnded && cause != nil && (!isLate || !isComplete || call.stdout.err != nil):
		return -1, cause
	case hasEnded && shellfs.IsTimeout(code):
		return code, context.DeadlineExceeded
	case hasEnded && slices.Contains(signalCodes, code): // it has not rejected a change
		return -1, fmt.Errorf("the command was ended by a signal: %v", syscall.Signal(code-128))
	case isComplete:
		return code, call.stdout.err
	case hasStatus && status == "no-input":
		return -1, connect.NotSent(unreachablef(`commands do not receive their standard input; add -i to docker, podman or kubectl in "prefix"`))
	case bytes.Contains(call.stdout.recent, []byte(call.mark+":terminal")):
		return -1, connect.NotSent(unreachablef(`the prefix allocates a terminal, which alters the output; remove -t from "prefix"`))
	// If earlier calls have used up nearly all the time of ctx, the prefix is not to blame.
	case isLate && !call.stdout.hasStarted() && call.took >= p.settings.Timeout/4:
		err := unreachablef(`the prefix did not respond within %s%s; check it, or increase "timeout"`, call.took.Round(time.Second), call.quoteMessages())
		return -1, call.withOutcome(hiddenCause{err, cause})
	case cause != nil:
		return -1, call.withOutcome(cause)
	}
	exit := "exit status 0"
	if call.exitErr != nil {
		exit = call.exitErr.Error()
	}
	if !call.stdout.hasStarted() {
		return -1, call.withOutcome(unreachablef(`the prefix cannot run commands (%v)%s; check "prefix", the container and the login`, exit, call.quoteMessages()))
	}
	return -1, call.withOutcome(unreachablef("the prefix ended during a command (%v), so the output is incomplete%s", exit, call.quoteMessages()))
}

func unreachablef(format string, args ...any) error {
	return connect.Unreachable(fmt.Errorf(format, args...))
}

// hiddenCause is an error that also wraps a cause, without its text.
type hiddenCause struct {
	error
	cause error
}

func (e hiddenCause) Unwrap() []error { return []error{e.error, e.cause} }

// withOutcome adds to err whether the command, whose end was not seen, may have started.
func (c prefixCall) withOutcome(err error) error {
	if !c.mayHaveStarted {
		return connect.NotSent(err)
	}
	return hiddenCause{err, connect.ErrStillRunning}
}

// quoteMessages returns a colon and the last lines of the messages, or "" if there are none.
func (c prefixCall) quoteMessages() string {
	const maxBytes = 300
	text := string(c.stderr.recent)
	if strings.TrimSpace(text) == "" && !c.stdout.hasStarted() { // docker reports some errors there
		text = string(c.stdout.recent)
	}
	if c.password != "" {
		text = strings.ReplaceAll(text, c.password, "***")
	}
	var quoted string
	for _, line := range slices.Backward(strings.Split(text, "\n")) {
		if strings.Contains(line, c.mark+":") {
			continue
		}
		if quoted != "" && len(quoted)+len(line) > maxBytes {
			break
		}
		quoted = strings.TrimSpace(strings.TrimSpace(line) + " " + quoted)
	}
	if quoted == "" {
		return ""
	}
	return fmt.Sprintf(": %.*q", maxBytes, quoted)
}

// markedOutput passes on what lies between a start mark and an end mark. The rest comes from
// the prefix.
type markedOutput struct {
	w          io.Writer
	start, end []byte
	started    chan struct{} // closed at the start mark
	hasEnded   bool
	err        error // from w

	pending []byte                // may be the beginning of the next mark
	after   connect.LimitedBuffer // what follows the end mark
	before  connect.LimitedBuffer // ends a prefix that prints without end
	recent  []byte                // the last bytes, wherever they belong
}

func newMarkedOutput(w io.Writer, start, end string, stop func(error)) *markedOutput {
	return &markedOutput{
		w: w, start: []byte(start), end: []byte(end), started: make(chan struct{}),
		before: connect.LimitedBuffer{Stop: stop}, after: connect.LimitedBuffer{Limit: 32, Stop: stop},
	}
}

func (m *markedOutput) hasStarted() bool {
	select {
	case <-m.started:
		return true
	default:
		return false
	}
}

// restOfEndLine returns what follows the end mark, if its line is complete.
func (m *markedOutput) restOfEndLine() (string, bool) {
	rest, _, isComplete := strings.Cut(string(m.after.Bytes()), "\n")
	return rest, isComplete
}

func (m *markedOutput) Write(b []byte) (int, error) {
	const maxRecent = 4 << 10
	m.recent = append(m.recent, lastBytes(b, maxRecent)...)
	m.recent = lastBytes(m.recent, maxRecent)
	if m.hasEnded {
		return m.after.Write(b)
	}
	m.pending = append(m.pending, b...)
	if !m.hasStarted() {
		if !m.passUntil(m.start, &m.before) {
			return len(b), nil
		}
		close(m.started)
	}
	m.hasEnded = m.passUntil(m.end, m.w)
	if m.hasEnded {
		_, _ = m.after.Write(m.pending) // cannot fail
	}
	return len(b), m.err
}

// passUntil moves the pending bytes that precede mark to w, and reports whether it has found mark.
func (m *markedOutput) passUntil(mark []byte, w io.Writer) bool {
	passed, rest, isFound := bytes.Cut(m.pending, mark)
	if !isFound {
		rest = lastBytes(m.pending, len(mark)-1)
		passed = m.pending[:len(m.pending)-len(rest)]
	}
	if len(passed) > 0 && m.err == nil {
		_, m.err = w.Write(passed)
	}
	m.pending = append(m.pending[:0], rest...)
	return isFound
}

func lastBytes(b []byte, n int) []byte { return b[max(0, len(b)-n):] }
