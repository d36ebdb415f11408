package ssh

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
)

// pathScript runs its arguments with the default directories of MQ, and of sync
// on AIX, in PATH. It leaves the home directory, which the sudo user may be unable to read.
const pathScript = `cd / && export PATH="$PATH:/usr/sbin:/opt/mqm/bin:/usr/mqm/bin" && exec "$@"`

// queryScript runs its arguments after $2, with $1 as their standard input. If they succeed,
// it prints the end marker $2 on standard output and standard error.
const queryScript = `input=$1 end=$2; shift 2; printf %s "$input" | "$@" && printf %s "$end" && printf %s "$end" >&2`

// maxClockAge is how long a reading of the host's clock is used for new readers and writers.
const maxClockAge = time.Minute

// clock is a reading of the host's clock. MQ reports times in the host's zone.
type clock struct {
	readAt time.Time // on this machine
	skew   time.Duration
	zone   *time.Location
}

func (c *clock) now() time.Time { return time.Now().Add(c.skew).In(c.zone) }

// host is the transport to a Linux or AIX host.
type host struct {
	*Client
	mq         HostSettings
	clock      *atomic.Pointer[clock] // the latest reading
	isReadOnly bool
}

// HostSettings are passed on to the platform driver; see [connect.Host].
type HostSettings struct {
	Bin, DataRoot, MQSIni string
	Login                 connect.Login
}

// Host returns the transport to the queue managers of a Linux or AIX host.
func (c *Client) Host(s HostSettings) connect.HostTransport {
	variables := connect.DataVariables(s.DataRoot, s.MQSIni)
	wrapped := *c
	wrapped.wrap = func(ctx context.Context, argv []string) []string {
		return slices.Concat([]string{"sh", "-c", pathScript, "sh"}, shellfs.Wrap(ctx, c.settings.Timeout, argv, variables...))
	}
	return host{Client: &wrapped, mq: s, clock: new(atomic.Pointer[clock])}
}

func (host) IsLocal() bool { return false }

func (h host) OpenHost(ctx context.Context, mode connect.Mode) (connect.Host, error) {
	h.isReadOnly = mode != connect.Apply
	release, err := h.Connect(ctx)
	if err != nil {
		return connect.Host{}, err
	}
	clock, err := h.readClock(ctx)
	if err != nil {
		release()
		return connect.Host{}, err
	}
	reader := h
	reader.isReadOnly = true
	joining := &shellfs.JoiningShell{Shell: h, Reader: reader}
	return connect.Host{
		Exec: joining, Files: shellfs.New(joining), ReadAhead: joining.ReadAhead, Repeat: joining.Repeat,
		Bin: h.mq.Bin, DataRoot: h.mq.DataRoot, MQSIni: h.mq.MQSIni, Login: h.mq.Login, Timeout: h.settings.Timeout,
		Now: clock.now, Close: func() error { release(); return nil },
	}, nil
}

// readClock returns a recent reading of the host's clock. The check of logind shares its round trip.
func (h host) readClock(ctx context.Context) (*clock, error) {
	if c := h.clock.Load(); c != nil && time.Since(c.readAt) < maxClockAge {
		return c, nil
	}
	ctx, cancel := context.WithTimeout(ctx, h.settings.Timeout)
	defer cancel()
	// On AIX, %z prints the name of the zone instead of its offset.
	result, err := h.Client.Run(ctx, h.withLogindCheck(`echo "$(date "$1"),$(date -u "$1")"`, "+%Y-%m-%d %H:%M:%S"), nil)
	if err != nil {
		return nil, err
	}
	output := h.noteLogindCheck(string(result.Stdout))
	first, second, _ := strings.Cut(strings.TrimSpace(output), ",")
	local, localErr := time.Parse(time.DateTime, first)
	utc, err := time.Parse(time.DateTime, second)
	if localErr != nil || err != nil {
		return nil, fmt.Errorf("cannot read the clock of %s with date: %s", h.settings.Host, lastLine(result.CombinedOutput()))
	}
	// A difference of a few seconds is only the delay of the response.
	zone := time.FixedZone("", int(local.Sub(utc).Round(time.Minute).Seconds()))
	c := &clock{time.Now(), time.Until(utc).Truncate(5 * time.Second), zone}
	h.clock.Store(c)
	return c, nil
}

// Run interprets the exit codes of the commands that [shellfs.Wrap] adds.
func (h host) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if _, ok := ctx.Deadline(); !ok && stdin != nil { // a restore may take longer than a query
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Hour)
		defer cancel()
	}
	client := *h.Client
	client.skipsConfirm = shellfs.IgnoresOutput(ctx)
	run := client.Run
	if _, isSecret := stdin.(connect.SecretInput); h.isReadOnly && !isSecret { // ps and sudo's log show a query's input
		run = h.query
	}
	result, err := run(ctx, argv, stdin)
	var signal *ssh.ExitError
	switch {
	case shellfs.IsTimeout(result.ExitCode), errors.As(err, &signal) && shellfs.IsTimeout(signal.ExitStatus()):
		return result, context.DeadlineExceeded
	// A script may have changed something before one of its commands was not found.
	case argv[0] != "sh" && (result.ExitCode == 126 || result.ExitCode == 127):
		return result, connect.NotSent(fmt.Errorf(`cannot run %s on %s: %s; check "bin"`, argv[0], h.settings.Host, lastLine(result.Stderr)))
	}
	return result, err
}

// query is like [Client.Run], but needs one round trip instead of two or three. It is not
// used for changes: queryScript turns a signal into an exit code, so that a killed program
// would appear to have rejected the change.
func (h host) query(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	// sshd accepts input only after it has started the program, so send it as an argument.
	var input []byte
	if stdin != nil {
		var err error
		input, err = io.ReadAll(stdin)
		if err != nil {
			return connect.ExecResult{}, connect.NotSent(err)
		}
	}
	end := rand.Text()
	client := *h.Client
	client.skipsConfirm = true
	client.wrap = func(ctx context.Context, argv []string) []string {
		return append([]string{"sh", "-c", queryScript, "sh", string(input), end}, h.wrap(ctx, argv)...)
	}
	result, err := client.Run(ctx, argv, nil)
	if err != nil || result.ExitCode != 0 {
		return result, err
	}
	stdout, hasStdout := bytes.CutSuffix(result.Stdout, []byte(end))
	stderr, hasStderr := bytes.CutSuffix(result.Stderr, []byte(end))
	if !hasStdout || !hasStderr {
		return connect.ExecResult{}, fmt.Errorf("the output of %s on %s is incomplete; check the network", argv[0], h.settings.Host)
	}
	return connect.ExecResult{Stdout: stdout, Stderr: stderr}, nil
}
