package ssh

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
)

// Client runs programs on a host. It is safe for concurrent use. It connects on demand,
// also after a connection broke, but never sends a command twice.
//
// A host allows only a few sessions at a time, so a call may wait for others. A caller may
// use Run while it has one stream from Start or SFTP open, but must not open a second one.
type Client struct {
	settings Settings
	server   *server
	// wrap, if set, changes argv just before it is sent.
	wrap func(ctx context.Context, argv []string) []string
	// skipsConfirm saves the round trip of [connection.confirm] after a successful program. The
	// caller checks that its output is complete, or ignores the output.
	skipsConfirm bool
}

// Connect logs in, and keeps the connection open until release is called. Readers and
// writers call it when they are opened, so that a login failure is the error of the run.
func (c *Client) Connect(ctx context.Context) (release func(), err error) {
	release = c.server.hold()
	if _, err := c.connect(ctx); err != nil {
		release()
		return nil, connect.NotSent(err)
	}
	return release, nil
}

func (c *Client) connect(ctx context.Context) (conn *connection, err error) {
	if ctx.Err() != nil { // that is no timeout of the host
		return nil, context.Cause(ctx)
	}
	err = stall.DoLong(ctx, connect.Connecting, func(ctx context.Context) (err error) {
		conn, err = c.server.connect(ctx, c.settings.Timeout)
		return err
	})
	if err != nil {
		return nil, connect.Unreachable(err)
	}
	return conn, nil
}

// session is an SSH session, which runs one program.
type session struct {
	*ssh.Session
	conn  *connection
	close func() // closes the session and lets the next caller open one
}

// open waits for room in each semaphore and opens a session.
func (c *Client) open(ctx context.Context, semaphores ...chan struct{}) (*session, error) {
	var acquired []chan struct{}
	unhold := c.server.hold()
	release := func() {
		for _, semaphore := range acquired {
			<-semaphore
		}
		unhold()
	}
	defer stall.Pause(ctx)() // the sessions may be busy with the copies of other targets
	for _, semaphore := range semaphores {
		select {
		case semaphore <- struct{}{}:
			acquired = append(acquired, semaphore)
		case <-ctx.Done():
			release()
			return nil, connect.NotSent(fmt.Errorf("waiting for a free SSH session: %w", context.Cause(ctx)))
		}
	}
	// No command has been sent yet, so it is safe to try again: once if the connection
	// turns out to be broken, and until the timeout if the server has no free session.
	start := time.Now()
	for isFirst := true; ; isFirst = false {
		conn, err := c.connect(ctx)
		if err == nil {
			err = context.Cause(ctx)
		}
		if err != nil {
			release()
			return nil, connect.NotSent(err)
		}
		s, err := conn.newSession()
		if err == nil {
			return &session{s, conn, sync.OnceFunc(func() { _ = s.Close(); release() })}, nil
		}
		if !isFirst && (!isRefused(err) || time.Since(start) > c.settings.Timeout) {
			release()
			return nil, connect.NotSent(fmt.Errorf("opening a session on %s: %w; check MaxSessions in sshd_config", c.settings.Host, err))
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// Run implements [connect.Executor]. A program that sh cannot start has exit code 126 or
// 127. If ctx ends or the connection breaks, the error wraps [connect.ErrStillRunning].
func (c *Client) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(c.settings.Timeout)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	stdout, err := c.start(ctx, argv, stdin, c.server.sessions)
	if err != nil {
		return connect.ExecResult{}, err
	}
	defer stdout.Close()
	output, err := connect.ReadAll(ctx, stdout)
	if errors.Is(err, connect.ErrOutputTooLong) && !errors.Is(err, connect.ErrStillRunning) {
		err = fmt.Errorf("%w; %w", err, connect.ErrStillRunning)
	}
	if err != nil && (!errors.As(err, new(*connect.ExitError)) || stdout.result.ExitCode == 0) { // stdin may fail with an ExitError
		return connect.ExecResult{}, err
	}
	return connect.ExecResult{Stdout: output, Stderr: stdout.result.Stderr, ExitCode: stdout.result.ExitCode}, nil
}

// Start starts a program and returns its standard output, which ends with io.EOF only if
// the program succeeded, and with a [*connect.ExitError] if it has another exit code.
func (c *Client) Start(ctx context.Context, argv []string) (io.ReadCloser, error) {
	stdout, err := c.start(ctx, argv, nil, c.server.streams, c.server.sessions)
	if err != nil {
		return nil, err
	}
	return stdout, nil
}

// output is the standard output of a running program.
type output struct {
	*io.PipeReader
	result connect.ExecResult // without Stdout; set before Read returns io.EOF or an ExitError
	input  sync.Mutex         // held while the caller's standard input is read
	cancel context.CancelCauseFunc
}

// Close abandons the program if it is still running. Its input is not read afterwards.
func (o *output) Close() error {
	o.cancel(nil)
	o.input.Lock()
	defer o.input.Unlock()
	return o.PipeReader.Close()
}

func (c *Client) start(ctx context.Context, argv []string, stdin io.Reader, semaphores ...chan struct{}) (*output, error) {
	s, err := c.open(ctx, semaphores...)
	if err != nil {
		return nil, err
	}
	if c.wrap != nil {
		argv = c.wrap(ctx, argv)
	}
	line, err := commandLine(c.settings.SudoUser, argv)
	if err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		s.close()
		return nil, connect.NotSent(err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	reader, writer := io.Pipe()
	o := &output{PipeReader: reader, cancel: cancel}
	stop := context.AfterFunc(ctx, func() {
		writer.CloseWithError(fmt.Errorf("%w; %w", context.Cause(ctx), connect.ErrStillRunning))
		_ = s.Signal(ssh.SIGTERM) // not every server delivers it
		s.close()
	})
	if stdin != nil {
		s.Stdin = readerFunc(func(b []byte) (int, error) {
			o.input.Lock()
			defer o.input.Unlock()
			return connect.ContextReader(ctx, stdin).Read(b)
		})
	}
	go func() {
		result, err := c.execute(s, line, writer, connect.NewStderr(ctx, cancel))
		o.result = result
		if err == nil && result.ExitCode != 0 {
			err = connect.NewExitError(result)
		}
		if stop() {
			s.close()
			writer.CloseWithError(err)
		}
	}()
	return o, nil
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// execute runs a line from [commandLine] and waits for it. A nonzero exit code is not an
// error.
func (c *Client) execute(s *session, line string, w io.Writer, messages *connect.LimitedBuffer) (connect.ExecResult, error) {
	stdout := &afterMarker{w: w, discarded: connect.LimitedBuffer{Stop: messages.Stop}}
	stderr := &afterMarker{w: messages, discarded: connect.LimitedBuffer{Stop: messages.Stop}}
	s.Stdout = stdout
	s.Stderr = stderr
	lost := fmt.Errorf("the SSH session to %s ended before the command's result arrived; %w", c.settings.Host, connect.ErrStillRunning)
	if c.skipsConfirm && len(s.conn.spare) == 0 {
		go s.conn.confirm() // opens the next command's session meanwhile
	}
	if s.Start(line) != nil {
		s.conn.confirm() // closes a broken connection, so that the next command reconnects
		return connect.ExecResult{}, lost
	}
	err := s.Wait()
	skipConfirm := c.skipsConfirm && err == nil && stdout.isFound
	if !skipConfirm && !s.conn.confirm() || errors.As(err, new(*ssh.ExitMissingError)) {
		return connect.ExecResult{}, lost
	}
	exit := new(ssh.ExitError)
	switch {
	case errors.As(err, &exit) && exit.Signal() != "":
		return connect.ExecResult{}, fmt.Errorf("the command was ended by a signal: %w", exit)
	case !stdout.isFound:
		advice := "check the login shell and its startup files"
		if c.settings.SudoUser != "" {
			advice = fmt.Sprintf(`"sudo_user" needs this line in sudoers: %s ALL=(%s) NOPASSWD: /bin/sh`, c.settings.User, c.settings.SudoUser)
		}
		reason := cmp.Or(lastLine(stderr.skipped), lastLine(stdout.skipped))
		return connect.ExecResult{}, connect.NotSent(fmt.Errorf("%s cannot run commands on %s: %q; %s", c.settings.User, c.settings.Host, reason, advice))
	case exit.ExitStatus() == 0 && err != nil && !errors.Is(err, io.EOF): // io.EOF: the program left input unread
		return connect.ExecResult{}, err
	}
	return connect.ExecResult{Stderr: messages.Bytes(), ExitCode: exit.ExitStatus()}, nil
}

// SFTP opens an SFTP session as the login user. It ends when release is called or ctx
// ends. Compare the length of a download with the file's size, because package sftp may
// report a lost connection as io.EOF.
func (c *Client) SFTP(ctx context.Context, options ...sftp.ClientOption) (client *sftp.Client, release func(), err error) {
	s, err := c.open(ctx, c.server.streams, c.server.sessions)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	release = func() { cancel(); s.close() }
	// A server need not confirm that a session is closed. Closing the pipe ends the client.
	packets, writer := io.Pipe()
	context.AfterFunc(ctx, func() {
		writer.CloseWithError(context.Cause(ctx))
		s.close()
	})
	stdin, stdout, err := s.requestSFTP(c.settings.Timeout)
	if err == nil {
		go func() { writer.CloseWithError(copyPackets(ctx, writer, stdout)) }()
		client, err = sftp.NewClientPipe(packets, stdin, options...)
	}
	if err != nil {
		release()
		return nil, nil, connect.NotSent(fmt.Errorf("starting SFTP on %s: %w; sshd needs the sftp subsystem, and login scripts must print nothing",
			c.settings.Host, err))
	}
	return client, release, nil
}

// requestSFTP starts the server's SFTP subsystem and returns its input and output. It closes
// the connection if the server does not respond within the timeout.
func (s *session) requestSFTP(timeout time.Duration) (io.WriteCloser, io.Reader, error) {
	stdin, err := s.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	stdout, err := s.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	watchdog := time.AfterFunc(timeout, s.conn.close)
	defer watchdog.Stop()
	if err := s.RequestSubsystem("sftp"); err != nil {
		return nil, nil, err
	}
	return stdin, stdout, nil
}

// copyPackets copies the packets of an SFTP server, and limits the file names in them. Package
// sftp would collect the entries of a directory without end.
func copyPackets(ctx context.Context, w io.Writer, r io.Reader) error {
	const (
		typeName = 104 // SSH_FXP_NAME
		// A packet begins with its length, type and request ID.
		typeOffset  = 4
		countOffset = 9
	)
	source := bufio.NewReader(r)
	buffer := make([]byte, 64<<10)
	var entries, size int
	for {
		header, err := source.Peek(typeOffset + 1)
		if err != nil {
			return err
		}
		length := typeOffset + int64(binary.BigEndian.Uint32(header))
		// Package sftp reports a packet that is too long, such as the text of a login script.
		if header[typeOffset] == typeName && length < connect.MaxOutput {
			header, err = source.Peek(countOffset + 4)
			if err != nil {
				return err
			}
			entries += int(binary.BigEndian.Uint32(header[countOffset:]))
			size += int(length)
			if err := connect.CheckListing(ctx, entries, size); err != nil {
				return err
			}
		}
		if _, err := io.CopyBuffer(w, io.LimitReader(source, length), buffer); err != nil {
			return err
		}
	}
}
