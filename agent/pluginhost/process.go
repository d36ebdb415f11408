// Package pluginhost starts plugins as child processes, calls them and stops them. Built-in
// plugins run the same way; see [SelfExec].
//
// Plugins are untrusted. Each gets its own process group, filtered environment and TLS
// certificate, and a third-party plugin also a sandbox. Every call has a deadline, and output is sanitized before it is shown.
// [wire.Client] refuses queries that are not read-only.
package pluginhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"github.com/hashicorp/go-plugin/runner"
	"google.golang.org/grpc"

	"github.com/mqhk/mqhk/internal/procgroup"
	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

const (
	startTimeout = 10 * time.Second // for the launch, the handshake and Describe
	exitTimeout  = 2 * time.Second  // for a process that was asked to exit, was killed or is crashing
)

// Source identifies the plugin to start.
type Source struct {
	Name   string   // if set, the plugin's description must have this name
	Path   string   // the executable; empty means the running executable
	Args   []string // without the program name
	Env    []string // NAME=VALUE, in addition to [procgroup.Environ]
	SHA256 string   // expected hash of Path in lower-case hex; empty skips the check

	Sandbox *sandbox.Policy // nil runs the plugin without one
}

// SelfExec returns the source of a built-in plugin, which the running executable serves.
func SelfExec(name string) Source {
	return Source{Name: name, Args: []string{"plugin-serve", name}}
}

// Settings configures a plugin's process.
type Settings struct {
	CallTimeout time.Duration // default 10 minutes
	Log         slog.Handler  // receives the plugin's output; optional
}

// Process is a running plugin. Its methods are safe for concurrent use.
type Process struct {
	*wire.Client
	name, sha256 string
	callTimeout  time.Duration
	log          *outputLog
	child        *child // nil in memory

	running     context.Context // ends with Stop
	cancelCalls context.CancelFunc
	stop        func() error
}

func newProcess(ctx context.Context, name string, settings Settings) *Process {
	p := &Process{name: name, callTimeout: cmp.Or(settings.CallTimeout, 10*time.Minute), log: newOutputLog(settings.Log, name)}
	p.running, p.cancelCalls = context.WithCancel(context.WithoutCancel(ctx))
	p.stop = func() error { return nil }
	return p
}

// Start launches a plugin and reads its description. The caller must stop the process. The
// error is a [*StartError]; a failed start leaves no process or directory behind.
func Start(ctx context.Context, source Source, settings Settings) (*Process, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("plugin handshake timed out after %s", startTimeout))
	defer cancel()
	p := newProcess(ctx, source.Name, settings)
	err := p.launch(ctx, source)
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	if err != nil {
		err = errors.Join(err, p.Stop())
		return nil, &StartError{Plugin: source.Name, Err: err, Exit: p.child.exitStatus(), Stderr: p.log.tail()}
	}
	if p.name == "" {
		p.name = sanitize(p.Describe().Name)
	}
	return p, nil
}

// StartInMemory is like [Start] for a built-in plugin, but serves it in this process, which
// saves tests about 60 ms of CPU time.
func StartInMemory(ctx context.Context, plugin sdk.Plugin, settings Settings) (*Process, error) {
	p := newProcess(ctx, plugin.Describe().Name, settings)
	hash, err := SelfHash()
	if err != nil {
		return nil, err
	}
	p.sha256 = hash
	client, stop, err := serve.InMemory(ctx, plugin, &lineWriter{emit: p.log.add})
	if err != nil {
		return nil, err
	}
	p.Client = client
	p.stop = func() error {
		stop()
		return nil
	}
	return p, nil
}

func (p *Process) launch(ctx context.Context, source Source) error {
	if _, inside := os.LookupEnv(wire.Handshake.MagicCookieKey); inside {
		return errors.New("a plugin process cannot start plugins")
	}
	executable, err := openSource(source)
	if err != nil {
		return err
	}
	defer executable.close()
	p.sha256 = executable.sha256
	c, err := newChild(context.WithoutCancel(ctx), executable.path, source, p.log)
	if err != nil {
		return err
	}
	defer c.removeSocketDir()
	dir := c.socketDir
	defer context.AfterFunc(ctx, c.kill)() // go-plugin takes no context, but returns when the process ends
	client := goplugin.NewClient(&goplugin.ClientConfig{
		HandshakeConfig:  wire.Handshake,
		Plugins:          goplugin.PluginSet{},
		AllowedProtocols: []goplugin.Protocol{goplugin.ProtocolGRPC},
		AutoMTLS:         true,
		SkipHostEnv:      true,
		UnixSocketConfig: &goplugin.UnixSocketConfig{TempDir: dir},
		RunnerFunc: func(_ hclog.Logger, cmd *exec.Cmd, _ string) (runner.Runner, error) {
			c.cmd.Env = slices.Concat(procgroup.Environ(nil), source.Env, cmd.Env, []string{goplugin.EnvUnixSocketDir + "=" + dir})
			return c, executable.bind(c.cmd)
		},
		SyncStdout:      &lineWriter{emit: p.log.add},
		SyncStderr:      &lineWriter{emit: p.log.add},
		Logger:          hclog.New(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard}),
		GRPCDialOptions: []grpc.DialOption{grpc.WithIdleTimeout(0)}, // it could not connect again
	})
	p.child = c
	p.stop = sync.OnceValue(func() error { return c.stop(client.Kill) })
	protocol, err := client.Client()
	if err != nil {
		return err
	}
	wireClient, err := wire.NewClient(ctx, protocol.(*goplugin.GRPCClient).Conn)
	if err != nil {
		return err
	}
	p.Client = wireClient
	if name := p.Describe().Name; source.Name != "" && name != source.Name {
		return fmt.Errorf("the plugin reports its name as %.100q", name)
	}
	return nil
}

// SHA256 returns the hash of the plugin's executable in lower-case hex. For a built-in plugin it
// waits for [SelfHash], which takes longer than a small plan, and returns "" if that fails.
func (p *Process) SHA256() string {
	if p.sha256 != "" {
		return p.sha256
	}
	sum, _ := SelfHash() // the hash only identifies the program in records
	return sum
}

// Stop asks the plugin to exit, and kills its process group after at most two seconds.
// Running calls return ErrStopped. Stop may be called more than once.
func (p *Process) Stop() error {
	p.cancelCalls()
	return p.stop()
}
