package serve

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// windowSize is the gRPC flow-control window of one stream, in bytes. It holds four
// messages of wire.PartSize, so that encoding, sending and decoding can overlap.
const windowSize = 4 * wire.PartSize

// Option configures [Plugin].
type Option func(*options)

type options struct{ level slog.Leveler }

// LogLevel sets the minimum level for records that the plugin logs while it is not
// serving a call from the host (mqhk). The default is info. During a call, the host
// chooses the level.
func LogLevel(level slog.Leveler) Option { return func(o *options) { o.level = level } }

// Plugin serves p until the host asks it to stop. It then cancels the running calls,
// waits for them and returns. The program must not write to standard output before
// calling Plugin, because the handshake goes there.
//
// Plugin exits with status 1 if the process was not started by mqhk or if the host dies.
// It also sets slog's default logger to write JSON lines to standard error, which the
// host logs at their level.
func Plugin(p sdk.Plugin, opts ...Option) {
	o := options{level: slog.LevelInfo}
	for _, option := range opts {
		option(&o)
	}
	handshake := Handshake()
	if os.Getenv(handshake.MagicCookieKey) != handshake.MagicCookieValue {
		fmt.Fprintf(os.Stderr, "%s is an mqhk plugin and cannot be run directly\n", os.Args[0])
		os.Exit(1)
	}
	stderr := os.Stderr // go-plugin replaces os.Stderr with a pipe
	if err := watchLifeline(os.Getenv(EnvLifeline), os.Exit); err != nil {
		fmt.Fprintf(stderr, "serving the plugin: %v\n", err)
		os.Exit(1)
	}
	outsideCalls := slog.NewJSONHandler(stderr, &slog.HandlerOptions{Level: o.level})
	slog.SetDefault(slog.New(outsideCalls))
	handler := &server{plugin: p, ownsProcess: true, stderr: stderr, fallback: outsideCalls, restoreStderr: func() { os.Stderr = stderr }}
	goplugin.Serve(&goplugin.ServeConfig{
		HandshakeConfig:  handshake,
		VersionedPlugins: Versions(handler),
		Logger:           hclog.New(&hclog.LoggerOptions{Level: hclog.Error, Output: io.Writer(stderr), JSONFormat: true}),
		GRPCServer: func(opts []grpc.ServerOption) *grpc.Server {
			return grpc.NewServer(append(opts, serverOptions()...)...)
		},
	})
	handler.wait()
}

func serverOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.MaxRecvMsgSize(MaxMessage),
		grpc.InitialWindowSize(windowSize),
		grpc.InitialConnWindowSize(4 * windowSize),
	}
}

// ProtocolVersion is the version of the plugin protocol. It increases only when an older
// program would misread the messages of a newer one, not when fields are added.
const ProtocolVersion = 1

// ServiceName is the name under which the host requests the plugin's service from
// go-plugin.
const ServiceName = "mqhk"

// EnvLifeline is the environment variable that identifies the lifeline: a file descriptor
// number, or "stdin". The lifeline is the read end of a pipe that the host never writes
// to, so EOF means that the host has exited.
const EnvLifeline = "MQHK_PLUGIN_LIFELINE"

// MaxMessage is the size in bytes of the largest message that a plugin accepts. The host
// splits responses and previous results into much smaller parts.
const MaxMessage = 4 << 20

// Handshake returns the go-plugin handshake configuration. The cookie is not a secret. It
// only prevents a user from running a plugin directly, and a host from starting itself
// recursively.
func Handshake() goplugin.HandshakeConfig {
	return goplugin.HandshakeConfig{
		ProtocolVersion:  ProtocolVersion,
		MagicCookieKey:   "MQHK_PLUGIN",
		MagicCookieValue: "b1e6d1a0-mqhk-housekeeping-plugin",
	}
}

// Versions returns the go-plugin services for each supported protocol version. A plugin
// passes its server; the host, which is only a client, passes nil.
func Versions(server wire.PluginServer) map[int]goplugin.PluginSet {
	return map[int]goplugin.PluginSet{
		ProtocolVersion: {ServiceName: &service{server: server}},
	}
}

// service connects the generated gRPC code to go-plugin. go-plugin's GRPCBroker, which
// opens extra connections, is not needed, because each call has its own bidirectional
// stream.
type service struct {
	goplugin.NetRPCUnsupportedPlugin
	server wire.PluginServer
}

// GRPCServer is called in the plugin.
func (s *service) GRPCServer(_ *goplugin.GRPCBroker, registrar *grpc.Server) error {
	wire.RegisterPluginServer(registrar, s.server)
	return nil
}

// GRPCClient is called in the host; the result is a wire.PluginClient.
func (s *service) GRPCClient(_ context.Context, _ *goplugin.GRPCBroker, conn *grpc.ClientConn) (any, error) {
	return wire.NewPluginClient(conn), nil
}
