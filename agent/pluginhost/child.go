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

	"github.com/mqhk/mqhk/plugins/serve"
)

// drainTimeout limits reading the output of an exited plugin, because a surviving
// descendant may hold the pipe open indefinitely.
const drainTimeout = 200 * time.Millisecond

// child is the operating system process of one plugin. It implements the runner.Runner
// interface of the library hashicorp/go-plugin, but reads standard error itself.
//
// The process is the leader of its own process group. Its first line of standard output
// is the handshake, which tells go-plugin where to connect. The lifeline is a pipe that
// the host holds open: when it closes, for example because the host died, the plugin
// exits.
type child struct {
	cmd    *exec.Cmd
	binary binary
	dir    string // socket directory
	log    *outputLog
	name   string
	tree   *processTree

	stdout        *os.File      // the host's read end
	stderr        *os.File      // the host's read end
	lifeline      *os.File      // the host's write end; closing it tells the plugin to exit
	stderrDone    chan struct{} // closed at EOF on standard error
	stdoutDone    chan struct{} // closed at EOF on standard output
	stdoutOnce    sync.Once
	pastHandshake bool        // used only by the reader of standard output
	stdoutLines   *lineWriter // receives the output after the handshake

	mu          sync.Mutex
	pid         int
	killPending bool // a kill was requested before the process started
	reaped      bool
	exited      chan struct{} // closed when the process has been reaped
	exit        string        // exit status; valid once exited is closed
}

// newChild prepares a process, without starting it. The process inherits no environment
// variables other than env.
func newChild(source Source, b binary, env []string, dir string, log *outputLog, tree *processTree) *child {
	return &child{
		cmd: &exec.Cmd{
			Path: b.path,
			Args: append([]string{filepath.Base(b.path)}, source.Args...),
			Env:  append(env, goplugin.EnvUnixSocketDir+"="+dir),
		},
		binary: b, dir: dir, log: log, name: source.Name, tree: tree,
		stdoutLines: &lineWriter{emit: log.addStdoutLine},
		stderrDone:  make(chan struct{}), stdoutDone: make(chan struct{}), exited: make(chan struct{}),
	}
}

// start launches the process.
func (c *child) start() (err error) {
	var parentEnds, childEnds []*os.File
	newPipe := func() (r, w *os.File) {
		if err == nil {
			r, w, err = os.Pipe()
		}
		return r, w
	}
	var stdout, stderr, lifeline *os.File
	c.stdout, stdout = newPipe()
	c.stderr, stderr = newPipe()
	lifeline, c.lifeline = newPipe()
	parentEnds, childEnds = []*os.File{c.stdout, c.stderr, c.lifeline}, []*os.File{stdout, stderr, lifeline}
	if err == nil {
		c.cmd.Stdout, c.cmd.Stderr = stdout, stderr
		err = c.prepare(lifeline)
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

// run starts the process and waits for it to exit. The goroutine stays locked to its
// thread, because Linux sends the parent-death signal, which kills the plugin, when the
// starting thread exits.
func (c *child) run(started chan<- error, childEnds []*os.File) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := c.tree.launch([]*os.File{c.stdout, c.stderr, c.lifeline}, func() (int, error) {
		if err := c.cmd.Start(); err != nil {
			return 0, err
		}
		return c.cmd.Process.Pid, nil
	})
	closeFiles(childEnds)
	if err == nil {
		c.markStarted()
	}
	started <- err
	if err != nil {
		return
	}
	// Kill the rest of the process group before reaping the leader, while the leader's
	// PID cannot be reused. On platforms that cannot wait without reaping, kill the group
	// immediately after reaping.
	unreaped := waitWithoutReaping(c.pid)
	if unreaped {
		c.killGroup()
	}
	c.tree.leaderExited()
	err = c.cmd.Wait()
	if !unreaped {
		killGroup(c.cmd.Process)
	}
	c.mu.Lock()
	c.reaped, c.exit = true, exitText(c.cmd.ProcessState, err)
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
		break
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

// killGroup kills the process group, unless the leader has been reaped.
func (c *child) killGroup() {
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
	return c.exit, true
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
	c.killGroup()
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

// PluginToHost checks that the plugin listens in its socket directory or, on Windows, on
// a loopback address.
func (c *child) PluginToHost(network, address string) (string, string, error) {
	switch network {
	case "unix":
		if filepath.Dir(filepath.Clean(address)) == filepath.Clean(c.dir) {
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

// HostToPlugin is needed only by go-plugin's broker, which is unused.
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
