package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
)

// pathScript runs its arguments with the default directories of MQ, and of GNU coreutils
// on AIX, in PATH. It leaves the home directory, which the sudo user may be unable to read.
const pathScript = `cd / && export PATH="/opt/freeware/bin:$PATH:/opt/mqm/bin:/usr/mqm/bin" && exec "$@"`

// host is the transport to a Linux or AIX host with GNU coreutils.
type host struct {
	*Client
	bin, dataRoot string
}

// Host returns the transport to the queue managers of a Linux or AIX host. See
// [connect.Host] for bin and dataRoot.
func (c *Client) Host(bin, dataRoot string) connect.HostTransport {
	wrapped := *c
	wrapped.wrap = func(ctx context.Context, argv []string) []string {
		return slices.Concat([]string{"sh", "-c", pathScript, "sh"}, shellfs.Wrap(ctx, c.settings.Timeout, argv))
	}
	return host{&wrapped, bin, dataRoot}
}

func (host) IsLocal() bool { return false }

func (h host) OpenHost(ctx context.Context, _ connect.Mode) (connect.Host, error) {
	release, err := h.Connect(ctx)
	if err != nil {
		return connect.Host{}, err
	}
	now, err := h.clock(ctx)
	if err != nil {
		release()
		return connect.Host{}, err
	}
	return connect.Host{
		Exec: h, Files: shellfs.New(h), Bin: h.bin, DataRoot: h.dataRoot, Timeout: h.settings.Timeout,
		Now: now, Close: func() error { release(); return nil },
	}, nil
}

// clock returns the host's clock and UTC offset, in which MQ reports times.
func (h host) clock(ctx context.Context) (func() time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, h.settings.Timeout)
	defer cancel()
	result, err := h.Client.Run(ctx, []string{"date", "+%Y-%m-%dT%H:%M:%S%z"}, nil)
	if err != nil {
		return nil, err
	}
	at, err := time.Parse("2006-01-02T15:04:05-0700", strings.TrimSpace(string(result.Stdout)))
	if err != nil {
		return nil, fmt.Errorf("%s needs GNU coreutils (timeout, env, date): %w", h.settings.Host, connect.NewExitError(result))
	}
	// A difference of a few seconds is only the delay of the response.
	skew := time.Until(at).Truncate(5 * time.Second)
	return func() time.Time { return time.Now().Add(skew).In(at.Location()) }, nil
}

// Run interprets the exit codes of the commands that [shellfs.Wrap] adds.
func (h host) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if _, ok := ctx.Deadline(); !ok && stdin != nil { // a restore may take longer than a query
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Hour)
		defer cancel()
	}
	result, err := h.Client.Run(ctx, argv, stdin)
	var signal *ssh.ExitError
	switch {
	case shellfs.IsTimeout(result.ExitCode), errors.As(err, &signal) && shellfs.IsTimeout(signal.ExitStatus()):
		return result, context.DeadlineExceeded
	// A script may have changed something before one of its commands was not found.
	case argv[0] != "sh" && (result.ExitCode == 126 || result.ExitCode == 127):
		return result, notSentError{fmt.Errorf(`cannot run %s on %s: %s; check "bin"`, argv[0], h.settings.Host, lastLine(result.Stderr))}
	}
	return result, err
}
