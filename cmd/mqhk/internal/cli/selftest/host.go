package selftest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

const (
	commandTimeout = 2 * time.Minute
	// settleTimeout limits the wait for what a queue manager does in the background.
	settleTimeout = 20 * time.Second
	// checkpointTime is allowed for a checkpoint on an idle queue manager. It is shorter, because
	// under some variants no checkpoint comes.
	checkpointTime = 5 * time.Second
	pollInterval   = 250 * time.Millisecond
)

// host is a machine with IBM MQ. It is also the transport of the service, so that its log
// has the commands of the plugins too.
type host struct {
	connect.HostTransport
	session connect.Host

	version       string
	isWindows     bool
	bin, dataRoot string
	samples       string // the directory of amqsput and amqsbcg; empty for PATH
	samplesErr    error  // why they cannot be used

	mu  sync.Mutex
	log strings.Builder
}

// OpenHost implements [connect.HostTransport].
func (h *host) OpenHost(ctx context.Context, mode connect.Mode) (connect.Host, error) {
	session, err := h.HostTransport.OpenHost(ctx, mode)
	session.Exec = loggingExecutor{session.Exec, h}
	session.Bin = cmp.Or(session.Bin, h.bin)
	session.DataRoot = cmp.Or(session.DataRoot, h.dataRoot)
	return session, err
}

func (h *host) logf(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	fmt.Fprintf(&h.log, format+"\n", args...)
}

type loggingExecutor struct {
	connect.Executor
	host *host
}

func (e loggingExecutor) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	var input strings.Builder
	if stdin != nil {
		stdin = io.TeeReader(stdin, &input)
	}
	start := time.Now()
	result, err := e.Executor.Run(ctx, argv, stdin)
	status := fmt.Sprint("exit code ", result.ExitCode)
	if err != nil {
		status = err.Error()
	}
	_, program := mq.SplitPath(argv[0]) // a whole path would be anonymised
	e.host.logf("$ %s %s\n%.2000s[stdout]\n%s[stderr]\n%s[%s, after %d ms]\n",
		program, strings.Join(argv[1:], " "), &input, result.Stdout, result.Stderr, status, time.Since(start).Milliseconds())
	return result, err
}

// runFrom runs a program in dir, or from PATH if dir is empty. A nonzero exit code is a
// [*connect.ExitError]. The program is not interrupted when ctx ends, because a queue
// manager that is half created or half started may be impossible to delete.
func (h *host) runFrom(ctx context.Context, dir, input, program string, args ...string) (string, error) {
	if err := ctx.Err(); err != nil {
		return "", connect.NotSent(err)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandTimeout)
	defer cancel()
	result, err := h.session.Exec.Run(ctx, append([]string{programPath(dir, program)}, args...), strings.NewReader(input))
	if err == nil && result.ExitCode != 0 {
		err = connect.NewExitError(result)
	}
	if result.ExitCode == exitNotFound {
		err = connect.NotSent(err)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", program, err)
	}
	return string(result.CombinedOutput()), err
}

func programPath(dir, program string) string {
	if dir == "" {
		return program
	}
	return mq.JoinPath(dir, program)
}

// run runs a control command.
func (h *host) run(ctx context.Context, program string, args ...string) (string, error) {
	return h.runFrom(ctx, h.bin, "", program, args...)
}

// Exit codes of MQ's programs.
const (
	exitRunning          = 5   // strmqm, dltmqm
	exitExists           = 8   // crtmqm
	exitLogNotAvailable  = 23  // strmqm
	exitProcessesRemain  = 24  // strmqm, dltmqm
	exitNotRecoverable   = 28  // rcdmqimg
	exitInvalidArguments = 36  // rcdmqimg
	exitStopping         = 49  // strmqm, endmqm, dltmqm
	exitNoMediaImage     = 66  // rcrmqobj
	exitNameError        = 72  // dspmq
	exitSampleUsage      = 99  // amqsput
	exitNotFound         = 127 // a shell
	exitTemporaryObject  = 135 // rcdmqimg
)

// exitCode returns the exit code in err, or 0 if it has none.
func exitCode(err error) int {
	if exit, ok := errors.AsType[*connect.ExitError](err); ok {
		return exit.Code
	}
	return 0
}

// findInstallation finds the commands and the sample programs. It changes nothing.
func (h *host) findInstallation(ctx context.Context, where string) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	found, err := multidriver.FindInstallation(ctx, h.session)
	if errors.Is(err, platform.ErrNotInstalled) {
		return fmt.Errorf("IBM MQ is not installed %s (dspmqver cannot be started); use --bin DIR, ssh://USER@HOST, --container NAME or --simulator", where)
	}
	if err != nil {
		return err
	}
	h.bin = found.Bin
	h.version = found.Version
	h.dataRoot = found.DataPath
	h.isWindows = mq.IsWindowsPath(found.Path)

	samples := found.Path + "/samp/bin"
	if h.isWindows {
		samples = found.Path + `\Tools\c\Samples\Bin64`
	}
	for _, h.samples = range []string{samples, h.bin} {
		if _, err := h.runFrom(ctx, h.samples, "", "amqsput"); exitCode(err) == exitSampleUsage {
			return nil
		}
	}
	h.samplesErr = skipf("cannot run amqsput in %s; install MQ's sample programs", samples)
	return nil
}

func (h *host) list(ctx context.Context, dir string) ([]observe.ListedFile, error) {
	listing, err := h.session.Files.Directories().List(ctx, dir)
	if err != nil {
		return nil, err
	}
	h.logf("[files in %s]\n%s", dir, listing)
	return observe.ParseListing(listing)
}

// eventually repeats try until it succeeds or the timeout has passed, and returns its last result.
// It tries at least once.
func eventually(ctx context.Context, timeout time.Duration, try func() error) error {
	for deadline := time.Now().Add(timeout); ; time.Sleep(pollInterval) {
		if err := try(); err == nil || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
}
