package serve

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// InMemory serves a plugin within the current process. It uses the real protocol, so
// panics, log records and cancellation behave as with a host. Tests use it through
// package plugintest.
type InMemory struct {
	Client wire.PluginClient

	handler *server
	server  *grpc.Server
	conn    *grpc.ClientConn
}

// NewInMemory serves p in memory. Panic stacks, and records that the plugin logs outside
// a call, are written to stderr.
func NewInMemory(p sdk.Plugin, stderr io.Writer) (*InMemory, error) {
	listener := bufconn.Listen(windowSize)
	conn, err := grpc.NewClient("passthrough:///memory",
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MaxMessage), grpc.MaxCallSendMsgSize(MaxMessage)))
	if err != nil {
		return nil, fmt.Errorf("connecting to the in-memory plugin: %w", err)
	}
	m := &InMemory{
		Client:  wire.NewPluginClient(conn),
		handler: &server{plugin: p, stderr: stderr, fallback: slog.NewJSONHandler(stderr, nil)},
		server:  grpc.NewServer(serverOptions()...),
		conn:    conn,
	}
	wire.RegisterPluginServer(m.server, m.handler)
	go func() { _ = m.server.Serve(listener) }() // returns after Stop
	return m, nil
}

// Stop closes the connection and waits up to timeout for running calls. It returns an
// error if a call is still running then; a real host would kill the plugin's process in
// that case.
func (m *InMemory) Stop(timeout time.Duration) error {
	_ = m.conn.Close()
	m.server.Stop()
	done := make(chan struct{})
	go func() {
		defer close(done)
		m.handler.wait()
	}()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-done:
		return nil
	case <-timer.C:
		return fmt.Errorf("a plugin call did not return within %s", timeout)
	}
}

// IsDeadlineExceeded reports whether a call on InMemory.Client timed out. The stream can
// detect this before the call's context does.
func IsDeadlineExceeded(err error) bool { return status.Code(err) == codes.DeadlineExceeded }
