package pluginhost

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/procgroup"
)

// child implements go-plugin's runner.Runner. The library's own runner would share the
// agent's standard input, connect to any address, and leave the plugin's descendants running.
type child struct {
	cmd       *exec.Cmd
	kill      context.CancelFunc // kills the process group, or prevents the start
	socketDir string
	log       *outputLog
	handshake io.ReadCloser // the first line of standard output
	exited    chan struct{}
}

func newChild(ctx context.Context, path string, args []string, socketDir string, log *outputLog) *child {
	ctx, kill := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Args[0] = filepath.Base(path)
	cmd.WaitDelay = exitTimeout / 4 // a descendant may hold the output open
	procgroup.KillOnCancel(cmd)
	return &child{cmd: cmd, kill: kill, socketDir: socketDir, log: log, exited: make(chan struct{})}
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
	if err := c.cmd.Start(); err != nil {
		return err
	}
	go func() {
		_ = c.cmd.Wait() // see exitStatus
		procgroup.Kill(c.cmd)
		stderr.flush()
		_ = writer.Close()
		close(c.exited)
	}()
	return nil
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
	return c.cmd.ProcessState.String()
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
