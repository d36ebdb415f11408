// Package serve runs a plugin. A plugin's main function calls [Plugin]:
//
//	func main() { serve.Plugin(myPlugin{}) }
//
// A panic in a call becomes that call's error, so other targets are not affected, but a
// panic in a goroutine that the plugin started ends the process.
//
// The process runs as the user of the host (mqhk) and inherits only the environment variables
// for the search path, home directory, user, locale, time zone and temporary directory.
// On Linux it runs from an in-memory copy of the locked file, so [os.Executable] does not
// lead to the installation directory; a plugin that starts itself uses /proc/self/exe.
//
// On Linux it also runs in a sandbox, without the network, and with no files but the system's, the
// plugins directory and [os.TempDir]; see docs/plugins.md. Child processes are killed when the plugin
// stops. Without a sandbox, that applies only to those in its process group.
package serve

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"sync"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// Plugin serves p until the host asks it to stop. It then cancels the running calls,
// waits for them and returns. The program must not write to standard output before
// calling Plugin, because the handshake goes there.
//
// Plugin exits with status 1 if the process was not started by mqhk or if the host dies.
// It makes slog's default logger write to the host's log.
func Plugin(p sdk.Plugin) {
	if os.Getenv(wire.Handshake.MagicCookieKey) != wire.Handshake.MagicCookieValue {
		fmt.Fprintf(os.Stderr, "%s is an mqhk plugin and cannot be run directly\n", os.Args[0])
		os.Exit(1)
	}
	go func() {
		// A host that is killed sends no signal, but its end of this pipe is closed.
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(1)
	}()
	stderr := os.Stderr
	s := newServer(p, stderr)
	slog.SetDefault(s.log)

	// go-plugin replaces os.Stderr with a pipe that loses what is written just before an exit.
	restoreStderr := sync.OnceFunc(func() { os.Stderr = stderr })
	var calls sync.RWMutex
	handler := func(_ any, stream grpc.ServerStream) error {
		calls.RLock()
		defer calls.RUnlock()
		defer releaseMemory()
		restoreStderr()
		return s.handle(nil, stream)
	}
	goplugin.Serve(&goplugin.ServeConfig{
		HandshakeConfig: wire.Handshake,
		Plugins:         goplugin.PluginSet{wire.Service: grpcPlugin{}},
		Logger:          hclog.New(&hclog.LoggerOptions{Level: hclog.Error, Output: stderr}),
		GRPCServer:      func(options []grpc.ServerOption) *grpc.Server { return newGRPCServer(handler, options...) },
	})
	calls.Lock() // waits for the running calls
}

// grpcPlugin only makes go-plugin choose gRPC. newGRPCServer registers the service.
type grpcPlugin struct {
	goplugin.NetRPCUnsupportedPlugin
	goplugin.GRPCPlugin
}

func (grpcPlugin) GRPCServer(*goplugin.GRPCBroker, *grpc.Server) error { return nil }

// InMemory serves p in this process, for tests, and writes its log to stderr. The function
// stop cancels the running calls and waits for them.
func InMemory(ctx context.Context, p sdk.Plugin, stderr io.Writer) (client *wire.Client, stop func(), err error) {
	listener := bufconn.Listen(64 << 10)
	conn, err := grpc.NewClient("passthrough:///memory", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	if err != nil {
		return nil, nil, err
	}
	s := newGRPCServer(newServer(p, stderr).handle, grpc.WaitForHandlers(true))
	go func() { _ = s.Serve(listener) }() // returns after Stop
	stop = func() {
		_ = conn.Close()
		s.Stop()
	}
	client, err = wire.NewClient(ctx, conn)
	if err != nil {
		stop()
		return nil, nil, err
	}
	return client, stop, nil
}

func newGRPCServer(handler grpc.StreamHandler, options ...grpc.ServerOption) *grpc.Server {
	s := grpc.NewServer(append(options, grpc.MaxRecvMsgSize(wire.MaxMessageSize))...)
	s.RegisterService(&grpc.ServiceDesc{
		ServiceName: wire.Service,
		Streams:     []grpc.StreamDesc{{StreamName: wire.Stream, Handler: handler, ClientStreams: true, ServerStreams: true}},
	}, nil)
	return s
}

// releaseMemory returns a large heap to the operating system. A run starts several plugins,
// and most of them are idle at any time.
func releaseMemory() {
	const maxIdleHeap = 16 << 20
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	if m.HeapSys-m.HeapReleased > maxIdleHeap {
		go func() {
			runtime.GC() // the buffers in a sync.Pool survive one collection
			debug.FreeOSMemory()
		}()
	}
}
