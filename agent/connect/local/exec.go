package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
	"github.com/mqhk/mqhk/internal/procgroup"
)

// killDelay is the time between SIGTERM and SIGKILL.
const killDelay = 2 * time.Second

var errPipeOpen = errors.New("output may be incomplete: a child process still holds the pipe open")

// Run implements [connect.Executor]. When ctx ends, the command's process group is
// terminated, and killed shortly afterwards.
func (t *Transport) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	cmd, err := t.newCommand(ctx, argv)
	if err != nil {
		return connect.ExecResult{}, err
	}
	stdout := connect.NewOutput(ctx, cancel)
	stderr := connect.NewStderr(ctx, cancel)
	cmd.Stdin = stdin
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	err = cmd.Run()
	result := connect.ExecResult{Stdout: stdout.Bytes(), Stderr: stderr.Bytes(), ExitCode: cmd.ProcessState.ExitCode()}
	// The processes that strmqm leaves are the queue manager.
	if ctx.Err() != nil || errors.Is(err, exec.ErrWaitDelay) && filepath.Base(argv[0]) != "strmqm" {
		procgroup.Kill(cmd)
	}
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return result, context.Cause(ctx)
	case cmd.ProcessState == nil:
		return result, connect.NotSent(err)
	case errors.Is(err, exec.ErrWaitDelay):
		return result, errPipeOpen
	case !t.IsLocal() && shellfs.IsTimeout(result.ExitCode):
		return result, context.DeadlineExceeded
	case err == nil, errors.As(err, &exit) && exit.Exited():
		return result, nil
	default: // killed by a signal, or its output could not be read
		return result, err
	}
}

// newCommand prepares the process for argv without starting it.
func (t *Transport) newCommand(ctx context.Context, argv []string) (*exec.Cmd, error) {
	argv = t.commandLine(ctx, argv)
	path, err := exec.LookPath(argv[0])
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		return nil, connect.NotSent(fmt.Errorf("cannot run %s: %w", argv[0], err))
	}
	cmd := exec.CommandContext(ctx, path, argv[1:]...) //nolint:gosec // allow-listed commands, run without a shell
	cmd.Env = t.environment()
	cmd.WaitDelay = killDelay
	procgroup.TerminateOnCancel(cmd)
	return cmd, nil
}

// Start implements [shellfs.Shell].
func (t *Transport) Start(ctx context.Context, argv []string) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	cmd, err := t.newCommand(ctx, argv)
	if err != nil {
		cancel(nil)
		return nil, err
	}
	stderr := connect.NewStderr(ctx, cancel)
	cmd.Stderr = stderr
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		cancel(nil)
		return nil, connect.NotSent(err)
	}
	// A child that has left the process group could keep the pipe open forever.
	context.AfterFunc(ctx, func() { _ = stdout.Close() })
	return &commandOutput{ctx: ctx, stdout: stdout, stderr: stderr, cmd: cmd, cancel: cancel}, nil
}

// commandOutput is the standard output of a running command.
type commandOutput struct {
	ctx    context.Context
	stdout io.Reader
	stderr *connect.LimitedBuffer
	cmd    *exec.Cmd
	cancel context.CancelCauseFunc
	err    error // returned by every later Read; nil while the command may be running
}

// Read returns io.EOF only if the command succeeded.
func (s *commandOutput) Read(b []byte) (int, error) {
	if s.err != nil {
		return 0, s.err
	}
	n, err := s.stdout.Read(b)
	if err != nil {
		if waitErr := s.wait(); waitErr != nil {
			err = waitErr
		}
		s.err = err
	}
	return n, s.err
}

func (s *commandOutput) wait() error {
	err := s.cmd.Wait()
	if s.ctx.Err() != nil {
		procgroup.Kill(s.cmd)
		return context.Cause(s.ctx)
	}
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.Exited() {
		return connect.NewExitError(connect.ExecResult{Stderr: s.stderr.Bytes(), ExitCode: exit.ExitCode()})
	}
	return err
}

// Close stops the command if its output was not read to the end.
func (s *commandOutput) Close() error {
	s.cancel(nil)
	if s.err == nil {
		s.err = errors.New("the output of the command was closed")
		_ = s.cmd.Wait() // its error only repeats the cancellation above
		procgroup.Kill(s.cmd)
	}
	return nil
}
