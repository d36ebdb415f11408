package pluginhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"github.com/hashicorp/go-plugin/runner"
	"google.golang.org/grpc"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// Protocol is the plugin protocol version that this host supports.
const Protocol = serve.ProtocolVersion

// windowSize is the gRPC flow-control window of one stream, in bytes.
const windowSize = 4 * wire.PartSize

// Start launches a plugin as a child process, connects to it with the library
// hashicorp/go-plugin, and reads its description. The caller must stop the process when
// the run is over.
//
// The error is ErrInsidePlugin, the context's error, or a *StartError that includes the
// plugin's output. A failed start leaves no process or directory behind.
func Start(ctx context.Context, source Source, settings Settings) (*Process, error) {
	settings = settings.withDefaults()
	if _, inside := os.LookupEnv(serve.Handshake().MagicCookieKey); inside {
		return nil, fmt.Errorf("starting plugin %s: %w", source.Name, ErrInsidePlugin)
	}
	p := &Process{source: source, settings: settings, log: newOutputLog(settings.Log, source.Name, settings.LogRate)}
	p.log.stdout = settings.Stdout
	p.lifetime, p.endLifetime = context.WithCancelCause(context.Background())
	err := p.prepare()
	if err == nil {
		err = p.launch(ctx)
	}
	if err == nil && p.binary.sha256 == "" {
		p.binary.sha256, err = SelfHash()
	}
	if err == nil {
		return p, nil
	}
	return nil, p.abortStart(ctx, err)
}

// StartInMemory is like [Start] for a built-in plugin, but serves it in this process, which
// saves tests about 60 ms of CPU time. Calls use the same protocol. The limits on
// message size and start time do not apply, and the methods PID, Protocol and Exited
// must not be called.
func StartInMemory(ctx context.Context, plugin sdk.Plugin, settings Settings) (*Process, error) {
	settings, name := settings.withDefaults(), plugin.Describe().Name
	p := &Process{source: SelfExec(name), settings: settings, log: newOutputLog(settings.Log, name, settings.LogRate)}
	p.lifetime, p.endLifetime = context.WithCancelCause(context.Background())
	var err error
	if p.binary.sha256, err = SelfHash(); err == nil {
		p.inMemory, err = serve.NewInMemory(plugin, &lineWriter{emit: p.log.addLine})
	}
	if err == nil {
		err = p.describe(ctx, p.inMemory.Client)
	}
	if err != nil {
		return nil, p.abortStart(ctx, err)
	}
	return p, nil
}

// prepare verifies the executable and creates the socket directory and the client.
func (p *Process) prepare() (err error) {
	if p.binary, err = openSource(p.source, cmp.Or(p.settings.SocketBase, os.TempDir())); err != nil {
		return err
	}
	if want := p.source.SHA256; want != "" && want != p.binary.sha256 {
		return &HashError{Path: p.binary.path, Got: p.binary.sha256, Want: want}
	}
	// openSource leaves the hash empty if the plugin is the running executable.
	if p.binary.sha256 == "" {
		p.launching.Go(func() { _, _ = SelfHash() }) // hash in the background; Start needs the result later
	}
	if p.socketDir, err = makeSocketDir(p.settings.SocketBase); err != nil {
		return err
	}
	if p.dirLock, err = lockSocketDir(p.socketDir); err != nil {
		return err
	}
	sweep(p.socketDir, time.Now())
	p.client = goplugin.NewClient(p.clientConfig())
	return nil
}

func (p *Process) clientConfig() *goplugin.ClientConfig {
	return &goplugin.ClientConfig{
		HandshakeConfig:  serve.Handshake(),
		VersionedPlugins: serve.Versions(nil),
		RunnerFunc: func(_ hclog.Logger, cmd *exec.Cmd, _ string) (runner.Runner, error) {
			env := pluginEnvironment(p.settings.Env, slices.Concat(p.source.Env, cmd.Env)...)
			c := newChild(p.source, p.binary, env, p.socketDir, p.log)
			p.child.Store(c)
			// If the plugin is already being stopped, stop may have missed this child. The error
			// keeps go-plugin from starting it.
			return c, context.Cause(p.lifetime)
		},
		UnixSocketConfig: &goplugin.UnixSocketConfig{TempDir: p.socketDir},
		StartTimeout:     p.settings.StartTimeout + time.Second, // longer than the timeout that launch enforces
		SyncStdout:       &lineWriter{emit: p.log.addStdoutLine},
		SyncStderr:       &lineWriter{emit: p.log.addLine},
		AllowedProtocols: []goplugin.Protocol{goplugin.ProtocolGRPC},
		// go-plugin's log parser panics on unexpected input unless logging is off.
		Logger:      hclog.New(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard}),
		AutoMTLS:    true,
		SkipHostEnv: true,
		GRPCDialOptions: []grpc.DialOption{
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(p.settings.MaxMessageSize), grpc.MaxCallSendMsgSize(serve.MaxMessage)),
			grpc.WithInitialWindowSize(windowSize),
			grpc.WithInitialConnWindowSize(4 * windowSize),
		},
	}
}

// launch starts the process, completes the handshake and reads the description within the
// start timeout. go-plugin's calls take no deadline, so they run in a goroutine, which
// ends when the process is killed.
func (p *Process) launch(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, p.settings.StartTimeout,
		fmt.Errorf("plugin handshake timed out after %s", p.settings.StartTimeout))
	defer cancel()
	done := make(chan error, 1)
	p.launching.Go(func() { done <- p.connect(ctx) })
	select {
	case err := <-done:
		if err != nil && pastDeadline(ctx) {
			awaitDeadline(ctx) // its timer has not fired yet; wait, so that ctx.Err is set below
		}
		if err != nil && ctx.Err() != nil { // prefer the timeout to the error it caused
			return context.Cause(ctx)
		}
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// connect starts the process through go-plugin, connects to it and stores its
// description.
func (p *Process) connect(ctx context.Context) error {
	protocol, err := p.client.Client()
	if err != nil {
		return errors.New(sanitize(err.Error(), maxLine))
	}
	service, err := protocol.Dispense(serve.ServiceName)
	if err != nil {
		return fmt.Errorf("connecting: %w", err)
	}
	client, ok := service.(wire.PluginClient)
	if !ok {
		return fmt.Errorf("unexpected service type %T", service)
	}
	return p.describe(ctx, client)
}

// describe stores the client and the description that the plugin gives through it.
func (p *Process) describe(ctx context.Context, client wire.PluginClient) error {
	reply, err := client.Describe(ctx, &wire.DescribeRequest{})
	if err != nil {
		return fmt.Errorf("requesting the description: %s", sanitize(err.Error(), maxLine))
	}
	description, err := wire.DecodeDescription(reply)
	if err != nil {
		return fmt.Errorf("decoding the description: %w", err)
	}
	if p.source.Name != "" && description.Name != p.source.Name {
		return fmt.Errorf("the plugin reports its name as %q", sanitize(description.Name, maxQuotedName))
	}
	p.service, p.description = client, description
	p.hasCheck, p.hasConfirm, p.hasPerform = reply.GetHasCheck(), reply.GetHasConfirm(), reply.GetHasPerform()
	return nil
}

// abortStart cleans up after a failed start and returns the error to report.
func (p *Process) abortStart(ctx context.Context, err error) error {
	failure := &StartError{Plugin: p.source.Name, Err: err}
	if c := p.child.Load(); c != nil && p.lifetime.Err() == nil {
		// If the process is exiting by itself, its status is the most useful detail.
		failure.Exit, _ = c.waitExit(startExitWait)
	}
	p.stopOnce.Do(func() { p.stopErr = p.stop(0 /* grace period */) }) //nolint:contextcheck // cleanup must run even if ctx is done
	if p.stopErr != nil {
		failure.Err = errors.Join(failure.Err, p.stopErr)
	}
	failure.Stderr = p.log.tail()
	if ctx.Err() != nil {
		return fmt.Errorf("starting plugin %s: %w", p.source.Name, context.Cause(ctx))
	}
	return failure
}

// Source identifies the plugin to start.
type Source struct {
	Name   string   // the plugin's description must have this name
	Path   string   // the executable; empty means the running executable
	Args   []string // arguments, without the program name
	Env    []string // NAME=VALUE, in addition to Settings.Env
	SHA256 string   // expected hash in lower-case hex; empty skips the check
}

// SelfExec returns the source of a built-in plugin, which the running executable serves
// itself.
func SelfExec(name string) Source {
	return Source{Name: name, Args: []string{"plugin-serve", name}}
}
