package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/procgroup"
	"github.com/mqhk/mqhk/internal/sandbox"
)

// child implements go-plugin's runner.Runner. The library's own runner would share the
// agent's standard input, connect to any address, and leave the plugin's descendants running.
type child struct {
	cmd       *exec.Cmd
	kill      context.CancelFunc // kills the process group, or prevents the start
	box       *sandbox.Box       // nil without a sandbox
	socketDir string
	log       *outputLog
	handshake io.ReadCloser // the first line of standard output
	exited    chan struct{}
	exit      string // see exitStatus; valid once exited is closed
}

func newChild(ctx context.Context, path string, source Source, log *outputLog) (*child, error) {
	c := &child{log: log, exited: make(chan struct{})}
	if source.Sandbox == nil {
		dir, err := sandbox.MakeTempDir("mqhk-socket-", 10*time.Minute)
		if err != nil {
			return nil, fmt.Errorf("creating a socket directory: %w", err)
		}
		c.socketDir = dir
	} else {
		box, err := sandbox.New(source.Sandbox)
		if err != nil {
			return nil, err
		}
		box.Listens = true
		c.box = box
		c.socketDir = box.TempDir()
	}
	ctx, c.kill = context.WithCancel(ctx)
	c.cmd = exec.CommandContext(ctx, path, source.Args...)
	c.cmd.Args[0] = filepath.Base(path)
	return c, nil
}

// removeSocketDir is called after the launch. The connection outlives the socket's name, so a later
// crash leaves nothing. A running sandbox still needs its directory, and removes it in any case.
func (c *child) removeSocketDir() {
	switch {
	case c.box == nil:
		_ = os.RemoveAll(c.socketDir)
	case c.cmd.Process == nil:
		c.box.Close()
	}
}

func (c *child) Start(context.Context) error {
	reader, writer := io.Pipe()
	stdout := &lineWriter{emit: func(line string) { //nolint:contextcheck // output outlives the start
		if _, err := io.WriteString(writer, line+"\n"); err != nil { // closed after the handshake
			c.log.add(line)
		}
		_ = writer.Close()
	}}
	stderr := &lineWriter{emit: c.log.add}
	c.handshake = reader
	c.cmd.Stdout = stdout
	c.cmd.Stderr = stderr
	// cmd holds this pipe open, so the plugin reads EOF when the host dies.
	if _, err := c.cmd.StdinPipe(); err != nil {
		return err
	}
	if err := c.start(); err != nil {
		return err
	}
	go func() {
		c.exit = c.wait()
		stderr.flush()
		_ = writer.Close()
		close(c.exited)
	}()
	return nil
}

func (c *child) start() error {
	if c.box != nil {
		return c.box.Start(c.cmd)
	}
	c.cmd.WaitDelay = exitTimeout / 4 // a descendant may hold the output open
	procgroup.KillOnCancel(c.cmd)
	return c.cmd.Start()
}

// wait says how the process has ended, after it has killed the descendants.
func (c *child) wait() string {
	if c.box == nil {
		_ = c.cmd.Wait()
		procgroup.Kill(c.cmd)
		return c.cmd.ProcessState.String()
	}
	defer c.box.Close()
	switch err := c.box.Wait(); {
	case err == nil:
		return "exit status 0"
	case errors.As(err, new(*sandbox.ExitError)):
		return err.Error() + "; " + sandbox.Hint
	default:
		return sanitize(err.Error())
	}
}

// stop calls shutdown, which blocks while the process hangs, and kills what is left.
func (c *child) stop(shutdown func()) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		shutdown()
	}()
	waitForExit(done)
	c.kill()
	if !waitForExit(done) {
		return fmt.Errorf("plugin process %s did not exit after being killed", c.ID())
	}
	return nil
}

// exitStatus returns "" if the process was never started or does not exit soon.
func (c *child) exitStatus() string {
	if c == nil || c.cmd.Process == nil || !waitForExit(c.exited) {
		return ""
	}
	return c.exit
}

func waitForExit(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-time.After(exitTimeout):
		return false
	}
}

func (c *child) Wait(context.Context) error {
	<-c.exited
	return nil
}

func (c *child) Kill(context.Context) error {
	c.kill()
	return nil
}

func (c *child) ID() string {
	if c.cmd.Process == nil {
		return ""
	}
	return strconv.Itoa(c.cmd.Process.Pid)
}

func (c *child) Name() string                    { return c.cmd.Args[0] }
func (c *child) Stdout() io.ReadCloser           { return c.handshake }
func (c *child) Stderr() io.ReadCloser           { return io.NopCloser(strings.NewReader("")) }
func (c *child) Diagnose(context.Context) string { return "" }

// PluginToHost accepts the address in the handshake if it is in the plugin's socket
// directory or, on Windows, on the loopback interface.
func (c *child) PluginToHost(network, address string) (string, string, error) {
	allowed := network == "unix" && filepath.Dir(address) == c.socketDir
	if network == "tcp" && runtime.GOOS == "windows" {
		parsed, err := netip.ParseAddrPort(address)
		allowed = err == nil && parsed.Addr().IsLoopback()
	}
	if !allowed {
		return "", "", fmt.Errorf("the plugin listens on an address that is not allowed: %s %s", network, address)
	}
	return network, address, nil
}

func (c *child) HostToPlugin(network, address string) (string, string, error) {
	return network, address, nil
}
