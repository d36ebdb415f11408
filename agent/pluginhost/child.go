package pluginhost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	goplugin "github.com/hashicorp/go-plugin"

	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

// drainTimeout limits reading the output of an exited plugin, because a surviving
// descendant may hold the pipe open indefinitely.
const drainTimeout = 200 * time.Millisecond

// child is the operating system process of one plugin. It implements the runner.Runner
// interface of the library hashicorp/go-plugin, but reads standard error itself. The host
// is mqhk, the parent process.
//
// The process is the leader of its own process group. Its first line of standard output
// is the handshake, which tells go-plugin where to connect. The lifeline is a pipe that
// the host holds open: when it closes, for example because the host died, the plugin
// exits. To reap the process is to collect its exit status; after that, the system may
// reuse its PID.
type child struct {
	cmd       *exec.Cmd
	binary    binary     // the plugin's executable
	socketDir string     // socket directory
	log       *outputLog // receives the plugin's output
	name      string

	stdout     *os.File      // the host's read end
	stderr     *os.File      // the host's read end
	lifeline   *os.File      // the host's write end; closing it tells the plugin to exit
	stderrDone chan struct{} // closed at EOF on standard error
	stdoutDone chan struct{} // closed at EOF on standard output
	// closes stdoutDone
	stdoutOnce    sync.Once
	pastHandshake bool        // used only by the reader of standard output
	stdoutLines   *lineWriter // receives the output after the handshake

	mu          sync.Mutex
	pid         int
	killPending bool // a kill was requested before the process started
	reaped      bool
	exited      chan struct{} // closed when the process has been reaped
	exitStatus  string        // exit status; valid once exited is closed
}

// newChild prepares a process, without starting it. The process inherits no environment
// variables other than env.
func newChild(source Source, b binary, env []string, dir string, log *outputLog) *child {
	return &child{
		cmd: &exec.Cmd{
			Path: b.path,
			Args: append([]string{filepath.Base(b.path)}, source.Args...),
			Env:  append(env, goplugin.EnvUnixSocketDir+"="+dir),
		},
		binary: b, socketDir: dir, log: log, name: source.Name,
		stdoutLines: &lineWriter{emit: log.addStdoutLine},
		stderrDone:  make(chan struct{}), stdoutDone: make(chan struct{}), exited: make(chan struct{}),
	}
}

// start launches the process.
func (c *child) start() (err error) {
	var parentEnds, childEnds []*os.File
	// After a failure, newPipe does nothing and err keeps the first error.
	newPipe := func() (r, w *os.File) {
		if err == nil {
			r, w, err = os.Pipe()
		}
		return r, w
	}
	var childStdout, childStderr, childLifeline *os.File
	c.stdout, childStdout = newPipe()
	c.stderr, childStderr = newPipe()
	childLifeline, c.lifeline = newPipe()
	parentEnds, childEnds = []*os.File{c.stdout, c.stderr, c.lifeline}, []*os.File{childStdout, childStderr, childLifeline}
	if err == nil {
		c.cmd.Stdout, c.cmd.Stderr = childStdout, childStderr
		err = c.prepare(childLifeline)
	}
	if err != nil {
		closeFiles(append(parentEnds, childEnds...))
		return fmt.Errorf("preparing the process: %w", err)
	}
	started := make(chan error)
	go c.run(started, childEnds)
	if err := <-started; err != nil {
		closeFiles(parentEnds)
		return fmt.Errorf("launching %s: %w", c.binary.path, err)
	}
	go func() {
		defer close(c.stderrDone)
		lines := &lineWriter{emit: c.log.addLine}
		_, _ = io.Copy(lines, c.stderr)
		_ = lines.Close()
	}()
	return nil
}

// run starts the process, sends the result to started, and waits for the process to exit.
// The goroutine stays locked to its thread, because Linux kills the plugin (with the
// parent-death signal) as soon as the thread that started it exits.
func (c *child) run(started chan<- error, childEnds []*os.File) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := c.cmd.Start()
	closeFiles(childEnds)
	if err == nil {
		c.markStarted()
	}
	started <- err
	if err != nil {
		return
	}
	// Kill the rest of the process group after the leader has exited but before it is
	// reaped, because until then no other process can get its PID, which is also the
	// group's ID. On platforms that cannot wait without reaping, kill the group
	// immediately after reaping.
	exitedUnreaped := waitWithoutReaping(c.pid)
	if exitedUnreaped {
		c.killGroupIfUnreaped()
	}
	err = c.cmd.Wait()
	if !exitedUnreaped {
		killGroup(c.cmd.Process)
	}
	c.mu.Lock()
	c.reaped, c.exitStatus = true, exitText(c.cmd.ProcessState, err)
	c.mu.Unlock()
	close(c.exited)
	c.drain()
}

// drain waits briefly for the remaining output and closes the pipes.
func (c *child) drain() {
	timer := time.NewTimer(drainTimeout)
	defer timer.Stop()
	for _, done := range []chan struct{}{c.stderrDone, c.stdoutDone} {
		select {
		case <-done:
			continue
		case <-timer.C:
		}
		break // timed out
	}
	closeFiles([]*os.File{c.stdout, c.stderr})
}

// markStarted records the PID and applies a kill requested before the start.
func (c *child) markStarted() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pid = c.cmd.Process.Pid
	if c.killPending {
		killGroup(c.cmd.Process)
	}
}

// killGroupIfUnreaped kills the process group, unless the leader has been reaped. If the
// process has not started yet, it is killed as soon as it starts.
func (c *child) killGroupIfUnreaped() {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.pid == 0:
		c.killPending = true
	case !c.reaped:
		killGroup(c.cmd.Process)
	}
}

// waitExit waits up to timeout for the process to exit and for its standard error to be
// read. It returns the exit status and whether the process exited.
func (c *child) waitExit(timeout time.Duration) (exit string, exited bool) {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-c.exited:
	case <-timer.C:
		return "", false
	}
	select {
	case <-c.stderrDone:
	case <-timer.C:
	}
	return c.exitStatus, true
}

// closeLifeline tells a well-behaved process that is still running to exit.
func (c *child) closeLifeline() { closeFiles([]*os.File{c.lifeline}) }

func exitText(state *os.ProcessState, err error) string {
	if state != nil {
		return state.String()
	}
	return fmt.Sprint(err)
}

func closeFiles(files []*os.File) {
	for _, file := range files {
		if file != nil {
			_ = file.Close()
		}
	}
}

// lifelineEnv returns the environment variable that tells the plugin where its lifeline
// is: a descriptor number or "stdin".
func lifelineEnv(location string) string { return serve.EnvLifeline + "=" + location }

// The methods below implement go-plugin's runner.Runner.

// Start launches the process.
func (c *child) Start(context.Context) error { return c.start() }

// Stdout returns the stream from which go-plugin reads the handshake.
func (c *child) Stdout() io.ReadCloser { return handshakeReader{c} }

// Stderr returns an empty stream, because the host reads standard error itself.
func (c *child) Stderr() io.ReadCloser { return io.NopCloser(strings.NewReader("")) }

func (c *child) Name() string { return c.name }

// Diagnose returns "", because errors include the last lines of standard error instead.
func (c *child) Diagnose(context.Context) string { return "" }

// Wait blocks until the process has exited.
func (c *child) Wait(context.Context) error {
	<-c.exited
	return nil
}

// Kill kills the process group.
func (c *child) Kill(context.Context) error {
	c.killGroupIfUnreaped()
	return nil
}

// ID returns the PID, or "" before the start.
func (c *child) ID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pid == 0 {
		return ""
	}
	return strconv.Itoa(c.pid)
}

var errForbiddenAddress = errors.New("the plugin listens on an address that is not allowed")

// PluginToHost is called by go-plugin with the address from the handshake. It returns the
// address unchanged if it is in the plugin's socket directory or, on Windows, a loopback
// address, and an error otherwise.
func (c *child) PluginToHost(network, address string) (string, string, error) {
	switch network {
	case "unix":
		if filepath.Dir(filepath.Clean(address)) == filepath.Clean(c.socketDir) {
			return network, address, nil
		}
	case "tcp":
		host, _, err := net.SplitHostPort(address)
		if runtime.GOOS == "windows" && err == nil && net.ParseIP(host).IsLoopback() {
			return network, address, nil
		}
	}
	return "", "", fmt.Errorf("%w: %s %s", errForbiddenAddress, sanitize(network, 20), sanitize(address, 200))
}

// HostToPlugin returns the address unchanged. go-plugin calls it only for additional
// connections (its "broker"), which mqhk does not use.
func (c *child) HostToPlugin(network, address string) (string, string, error) {
	return network, address, nil
}

// handshakeReader passes the plugin's standard output to go-plugin, and closes stdoutDone
// at EOF. It is used by a single goroutine.
type handshakeReader struct{ *child }

func (r handshakeReader) Read(buffer []byte) (int, error) {
	n, err := r.stdout.Read(buffer)
	r.logStdout(buffer[:n])
	if err != nil {
		r.stdoutOnce.Do(func() { close(r.stdoutDone) })
	}
	return n, err
}

func (r handshakeReader) Close() error { return nil }

// logStdout logs any output after the handshake line, which go-plugin would discard.
func (c *child) logStdout(data []byte) {
	if !c.pastHandshake {
		_, rest, found := bytes.Cut(data, []byte{'\n'})
		if !found {
			return
		}
		c.pastHandshake, data = true, rest
	}
	_, _ = c.stdoutLines.Write(data) // never fails
}
