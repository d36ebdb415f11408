package cmdstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/procgroup"
)

// These are the placeholders, such as {segment}, that may appear in the arguments of the
// configured commands (see [Config]). The size and digest are not yet known when the
// archive command starts.
var (
	archivePlaceholders = []string{"queue_manager", "library", "segment", "opened", "closed", "key"}
	allPlaceholders     = append(slices.Clone(archivePlaceholders), "bytes", "sha256")
)

var placeholderPattern = lazyregexp.New(`\{[^{}]*\}`)

// validateArgs checks the command line args, which may use only the allowed placeholders.
// name identifies the command in errors. The program must have an absolute path, so that
// PATH cannot decide which program receives message data.
func validateArgs(name string, args, allowed []string) error {
	if len(args) == 0 || !filepath.IsAbs(args[0]) {
		return fmt.Errorf("command %s: the first element must be the absolute path of a program", name)
	}
	var errs []error
	for _, arg := range args {
		for _, p := range placeholderPattern.FindAllString(arg, -1) {
			if !slices.Contains(allowed, strings.Trim(p, "{}")) {
				errs = append(errs, fmt.Errorf("command %s: unknown placeholder %s; use {%s}", name, p, strings.Join(allowed, "}, {")))
			}
		}
		if strings.ContainsRune(arg, 0) {
			errs = append(errs, fmt.Errorf("command %s: an argument contains a NUL byte", name))
		}
	}
	return errors.Join(errs...)
}

// expandArgs replaces placeholders with values from m. It rejects a value that would turn
// an argument into an option.
func expandArgs(args []string, m store.Manifest) ([]string, error) {
	values := map[string]string{
		"queue_manager": m.QueueManager, "library": m.Library, "segment": m.Segment, "opened": m.Opened, "closed": m.Closed,
		"key": m.Key(), "bytes": strconv.FormatInt(m.Bytes, 10), "sha256": m.SHA256,
	}
	expanded := make([]string, len(args))
	for i, arg := range args {
		expanded[i] = placeholderPattern.ReplaceAllStringFunc(arg, func(p string) string { return values[strings.Trim(p, "{}")] })
		if strings.HasPrefix(expanded[i], "-") && !strings.HasPrefix(arg, "-") {
			return nil, fmt.Errorf("%w: argument %q would expand to the option %q", store.ErrInvalidSegment, arg, expanded[i])
		}
	}
	return expanded, nil
}

const (
	// maxOutput is how many bytes of a command's output are kept for error messages.
	maxOutput = 4 << 10
	// waitDelay is how long to wait for the output pipes to close after a command exits.
	waitDelay = 5 * time.Second
)

// newCommand prepares a command with expanded arguments and a minimal environment. Its
// whole process group is killed when ctx is done.
func (b backend) newCommand(ctx context.Context, args []string, m store.Manifest) (*exec.Cmd, error) {
	expanded, err := expandArgs(args, m)
	if err != nil {
		return nil, err
	}
	// Starting a program from a file system that hangs would stop the whole agent.
	_, err = stall.Call(ctx, b.programs[args[0]], 0, func() (fs.FileInfo, error) { return os.Stat(expanded[0]) })
	if errors.Is(err, stall.ErrHung) { // Start reports the other errors
		return nil, err
	}
	cmd := exec.CommandContext(ctx, expanded[0], expanded[1:]...) //nolint:gosec // the operator's own program, without a shell
	cmd.Env = procgroup.Environ(b.config.Env)
	cmd.WaitDelay = waitDelay
	procgroup.KillOnCancel(cmd)
	return cmd, nil
}

// run runs a command to completion. If the exit status is not zero, the error wraps
// *exec.ExitError.
func (b backend) run(ctx context.Context, name string, args []string, m store.Manifest, input io.Reader) error {
	cmdCtx, cancel := context.WithTimeout(ctx, b.config.Timeout)
	defer cancel()
	cmd, err := b.newCommand(cmdCtx, args, m)
	if err != nil {
		return err
	}
	output := &prefixBuffer{ctx: ctx}
	cmd.Stdin = input
	cmd.Stdout = output
	cmd.Stderr = output
	err = cmd.Start()
	if err == nil {
		err = wait(cmdCtx, cmd)
	}
	return b.wrapError(cmdCtx, name, err, output)
}

// errSurvived reports a command that a file system or a device keeps from exiting.
var errSurvived = errors.New("it did not end when it was killed")

// wait is like cmd.Wait, but gives up on a command that outlives the end of its context.
func wait(ctx context.Context, cmd *exec.Cmd) error {
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(2 * waitDelay):
		return errSurvived
	}
}

// wrapError adds the command's name and output to err.
func (b backend) wrapError(ctx context.Context, name string, err error, output *prefixBuffer) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errSurvived): // it may still write to output
		return fmt.Errorf("command %s: %w; %w", name, ctx.Err(), err)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf(`command %s timed out: %w: %s; check the archive product, and "timeout" in the store block`, name, ctx.Err(), output)
	case ctx.Err() != nil:
		return fmt.Errorf("command %s: %w", name, ctx.Err())
	}
	return fmt.Errorf("command %s: %w: %s; check the archive product", name, err, output)
}

// start starts a command and returns a reader for its standard output.
func (b backend) start(ctx context.Context, name string, args []string, m store.Manifest) (*outputReader, error) {
	cmdCtx, cancel := context.WithTimeout(ctx, b.config.Timeout)
	cmd, err := b.newCommand(cmdCtx, args, m)
	if err != nil {
		cancel()
		return nil, err
	}
	p := &outputReader{stderr: &prefixBuffer{ctx: ctx}, cancel: cancel}
	cmd.Stderr = p.stderr
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		cancel()
		return nil, fmt.Errorf("command %s: %w", name, err)
	}
	// A child that has left the process group survives the kill, and could keep the pipe open.
	context.AfterFunc(cmdCtx, func() { _ = stdout.Close() })
	p.stdout = stdout
	p.wait = func() error {
		err := wait(cmdCtx, cmd)
		if err == nil {
			err = cmdCtx.Err()
		}
		return b.wrapError(cmdCtx, name, err, p.stderr)
	}
	return p, nil
}

// outputReader reads a command's standard output. It returns io.EOF only if the command
// succeeds.
type outputReader struct {
	stdout io.Reader
	stderr *prefixBuffer
	wait   func() error
	cancel context.CancelFunc
	err    error // final result of Read; nil while the command may be running
}

func (p *outputReader) Read(b []byte) (int, error) {
	if p.err != nil {
		return 0, p.err
	}
	n, err := p.stdout.Read(b)
	if err == nil {
		return n, nil
	}
	p.err = p.wait()
	if p.err == nil {
		p.err = err
	}
	return n, p.err
}

// Close kills the command if it is still running.
func (p *outputReader) Close() error {
	p.cancel()
	if p.err == nil {
		p.err = errors.New("the output of the command was closed")
		_ = p.wait() // the command was just killed, so an error is expected
	}
	return nil
}

// prefixBuffer keeps the first maxOutput bytes written to it. All output counts as progress.
type prefixBuffer struct {
	ctx context.Context
	buf bytes.Buffer
}

func (p *prefixBuffer) Write(b []byte) (int, error) {
	stall.Progress(p.ctx)
	p.buf.Write(b[:min(len(b), maxOutput-p.buf.Len())])
	return len(b), nil
}

// String returns the output as a quoted string, because it may contain control
// characters.
func (p *prefixBuffer) String() string {
	if text := strings.TrimSpace(p.buf.String()); text != "" {
		return fmt.Sprintf("%q", text)
	}
	return "no output"
}
