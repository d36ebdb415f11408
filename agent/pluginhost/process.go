package pluginhost

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gofrs/flock"
	goplugin "github.com/hashicorp/go-plugin"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

const (
	// startExitWait is how long to wait for the exit status of a plugin that failed to
	// start.
	startExitWait = 500 * time.Millisecond
	// killTimeout is how long a killed process may take to exit.
	killTimeout = time.Second
)

// crashExitWait is how long to wait for the exit status of a plugin whose connection broke
// during a call. Tests raise it, so that their results do not depend on the machine's load.
var crashExitWait = 500 * time.Millisecond

// Process is a running plugin. Its methods are safe for concurrent use. Each call is
// limited by its context and by Settings.CallTimeout.
type Process struct {
	source    Source
	settings  Settings
	binary    binary
	socketDir string
	dirLock   *flock.Flock // marks socketDir as in use
	log       *outputLog
	client    *goplugin.Client
	child     atomic.Pointer[child] // the operating system process; nil until the go-plugin library launches the plugin
	inMemory  *serve.InMemory       // replaces client and child; see StartInMemory

	launching sync.WaitGroup // goroutines that start the plugin
	service   wire.PluginClient

	description                      sdk.Description
	hasCheck, hasConfirm, hasPerform bool // the optional calls that the plugin implements

	lifetime    context.Context // cancelled when the host stops the process
	endLifetime context.CancelCauseFunc
	stopOnce    sync.Once
	stopErr     error
}

// Describe returns the description that the plugin gave at startup.
func (p *Process) Describe() sdk.Description { return p.description }

// Confirms reports whether the plugin implements Confirm.
func (p *Process) Confirms() bool { return p.hasConfirm }

// Performs reports whether the plugin implements Perform.
func (p *Process) Performs() bool { return p.hasPerform }

// SHA256 returns the hash of the plugin's executable in lower-case hex.
func (p *Process) SHA256() string { return p.binary.sha256 }

// Protocol returns the negotiated protocol version.
func (p *Process) Protocol() int { return p.client.NegotiatedVersion() }

// PID returns the process ID.
func (p *Process) PID() int {
	c := p.child.Load()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pid
}

// Exited returns a channel that is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.child.Load().exited }

// Stop asks the plugin to exit, and kills it and its process group if it has not done so
// within Settings.StopTimeout. Running calls return ErrStopped. Stop may be called more
// than once. Its error describes anything that could not be cleaned up.
func (p *Process) Stop() error {
	p.stopOnce.Do(func() { p.stopErr = p.stop(p.settings.StopTimeout) })
	return p.stopErr
}

// stop ends the plugin, killing it after the grace period, and releases its resources.
func (p *Process) stop(grace time.Duration) error {
	p.endLifetime(ErrStopped)
	var err error
	if p.client != nil {
		err = p.terminate(grace)
	}
	if p.inMemory != nil {
		err = p.inMemory.Stop(grace)
	}
	p.log.close()
	p.binary.close()
	if p.dirLock != nil {
		_ = p.dirLock.Unlock() // the directory is about to be removed
	}
	if p.socketDir != "" {
		if rmErr := os.RemoveAll(p.socketDir); rmErr != nil && err == nil {
			err = fmt.Errorf("removing the socket directory of plugin %s: %w", p.source.Name, rmErr)
		}
	}
	return err
}

// terminate asks the process to exit, and kills it and its process group after the grace
// period. go-plugin's Kill can block on a hung or suspended process, so it runs in a
// goroutine.
func (p *Process) terminate(grace time.Duration) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		p.launching.Wait()
		p.client.Kill()
	}()
	c := p.child.Load()
	if !waitFor(grace, done) && c != nil {
		c.killGroupIfUnreaped()
	}
	var err error
	if !waitFor(killTimeout, done) {
		err = fmt.Errorf("plugin %s: the process did not exit after being killed", p.source.Name)
	}
	if c != nil {
		// Wait briefly for the exit, then close the lifeline: the pipe whose closing
		// tells a surviving plugin to exit.
		c.waitExit(drainTimeout)
		c.closeLifeline()
	}
	return err
}

// waitFor reports whether done is closed within timeout.
func waitFor(timeout time.Duration, done <-chan struct{}) bool {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-done:
		return true
	case <-timer.C:
		return false
	}
}
