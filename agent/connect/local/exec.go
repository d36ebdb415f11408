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
	"github.com/mqhk/mqhk/internal/procgroup"
)

// killDelay is the time between SIGTERM and SIGKILL.
const killDelay = 2 * time.Second

var errPipeOpen = errors.New("output may be incomplete: a child process still keeps the pipe open")

// Run implements [connect.Executor]. When ctx ends, the command's process group is
// terminated, and killed shortly afterwards.
func (t *Transport) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if !t.IsLocal() {
		return prefixShell{Transport: t, startDelay: startDelay}.Run(ctx, argv, stdin)
	}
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
	wasKilled := errors.As(err, &exit) && !exit.Exited() && procgroup.HasEnded(cmd)
	switch {
	case ctx.Err() != nil && wasKilled:
		return result, connect.Killed(context.Cause(ctx))
	case wasKilled:
		return result, connect.Killed(err)
	case ctx.Err() != nil:
		return result, context.Cause(ctx)
	case cmd.ProcessState == nil:
		return result, connect.NotSent(err)
	case errors.Is(err, exec.ErrWaitDelay):
		return result, errPipeOpen
	case err == nil, errors.As(err, &exit) && exit.Exited():
		return result, nil
	default: // a wrapper was killed, but not its child, or the output could not be read
		return result, err
	}
}

// newCommand prepares the process for argv without starting it.
func (t *Transport) newCommand(ctx context.Context, argv []string) (*exec.Cmd, error) {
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

// Start implements [shellfs.Shell]. Without a prefix, it too needs sh.
func (t *Transport) Start(ctx context.Context, argv []string) (io.ReadCloser, error) {
	return prefixShell{Transport: t}.Start(ctx, argv)
}
