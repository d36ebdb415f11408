package service

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/connect/replay"
	"github.com/mqhk/mqhk/agent/connect/rest"
	"github.com/mqhk/mqhk/agent/connect/sim"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// The kinds of connection.
const (
	transcriptKind = "transcript"
	simKind        = "sim"
	localKind      = "local"
)

// connectionSchemas returns, for each kind of connection, the schema of its block in the
// configuration.
func connectionSchemas() map[string]schema.Schema {
	return map[string]schema.Schema{
		mqwebKind: mqwebSchema(),
		zosmfKind: zosmfSchema(),
		transcriptKind: {Doc: "Responses from a recorded transcript.", Fields: []schema.Field{
			{Name: "path", Kind: schema.String, Required: true, Doc: "Path of the transcript, relative to the configuration file."},
			{Name: "max_age", Kind: schema.Duration, Min: int64(time.Minute), Max: int64(366 * 24 * time.Hour), Doc: "Maximum age of the transcript, by its CLOCK line; every task fails on an older one (default any age)."},
		}},
		simKind: {Doc: "The queue manager or queue-sharing group of the same name in a simulated estate.", Fields: []schema.Field{
			{Name: "estate", Kind: schema.String, Required: true, Doc: "Directory of the estate, relative to the configuration file."},
			{Name: "user", Kind: schema.String, Doc: "IBM i: user profile for queries and commands (default QMQM, which has all authorities)."},
		}},
		sshKind: sshSchema(),
		localKind: {Doc: "A queue manager on this machine (Multiplatforms), accessed as the user who runs mqhk.", Fields: []schema.Field{
			{Name: "host", Kind: schema.String, Doc: "Name of the queue manager's machine, as `hostname` or `hostname -s` prints it. mqhk on other machines skips the target. Required with a [ledger](#ledger) block."},
			{Name: "prefix", Kind: schema.Strings, Doc: "Prefix of every command, for a container: `[\"docker\", \"exec\", \"-i\", \"NAME\"]`. Files are read and changed through it too."},
			{Name: "bin", Kind: schema.String, Doc: "Directory of runmqsc and the other commands; with a prefix, in the container (default from PATH, else /opt/mqm/bin; on AIX /usr/mqm/bin)."},
			{Name: "data", Kind: schema.String, Doc: "Directory of mqs.ini (default /var/mqm)."},
			{Name: "timeout", Kind: schema.Duration, Default: time.Minute, Min: int64(time.Second), Max: int64(time.Hour), Doc: "Timeout of a query."},
		}},
	}
}

// connection describes how a target is reached.
type connection struct {
	dialer        connect.Dialer
	estateDir     string // empty unless the target is simulated
	label         string // see [run.AgentState.Label]
	isLocal       bool   // the target's files are this machine's
	isTranscript  bool
	otherHost     error // not nil if the target is local to another host
	hasAgentState bool  // the transcript answers queries about stores and history itself

	remote []*policies.Connection     // the blocks, if the target is reached over a network
	reopen func() (connection, error) // set if the transcript is not kept in memory

	clock     func(context.Context) (time.Time, error) // set if the target is simulated
	checkSFTP func(context.Context) error              // set if segments are copied with SFTP
}

// labelled returns c with the target's label, if that differs from its name.
func (c connection) labelled(target mq.Target) connection {
	if target.Manager != "" {
		c.label = target.Name
	}
	return c
}

// reopeningDialer reads a transcript again for each reader.
type reopeningDialer func() (connection, error)

func (open reopeningDialer) Reader(ctx context.Context) (connect.Reader, error) {
	conn, err := open()
	if err != nil {
		return nil, err
	}
	return conn.dialer.Reader(ctx)
}

func (reopeningDialer) Writer(context.Context) (connect.Writer, error) {
	return nil, connect.ErrReadOnly
}

// transports holds the state that the connections of one loaded configuration share.
type transports struct {
	estates *sim.Estates
	logins  rest.Logins
	ssh     ssh.Pool
}

func (s *Service) newTransports() *transports {
	return &transports{estates: cmp.Or(s.Estates, sim.NewEstates())}
}

// newConnection sets up the connection of a configured target. It does not connect.
// policies.Load has already rejected unknown kinds.
func (s *Service) newConnection(configured policies.Target, shared *transports) (connection, error) {
	target, block := configured.Target, configured.Connection
	settings, err := policies.DecodeConfig(block.Settings, connectionSchemas()[block.Kind])
	if err != nil {
		return connection{}, err
	}
	switch block.Kind {
	case simKind:
		return estateConnection(shared.estates, target, resolvePath(block.Settings.Dir(), settings.String("estate")), settings.String("user"))
	case mqwebKind:
		return shared.mqwebConnection(configured, settings, s.Log)
	case sshKind:
		return shared.sshConnection(target, block, settings)
	case localKind:
		if reason := checkTargetHost(target, settings.String("host")); reason != nil {
			return connection{dialer: failingDialer{reason}, otherHost: reason}, nil //nolint:nilerr // the dialer reports it if the target is used
		}
		transport := localTransport(settings)
		return connection{dialer: drivers.DialHost(transport), isLocal: transport.IsLocal()}, nil
	default: // transcriptKind
		recorded, err := transcript.Open(resolvePath(block.Settings.Dir(), settings.String("path")))
		if err != nil {
			return connection{}, err
		}
		if target.Group { // other transcripts are small, and a fleet may have thousands
			callHook(s.Hooks.TranscriptLoaded)
		}
		conn := replayConnection(target, recorded)
		if maxAge := settings.Duration("max_age"); maxAge > 0 {
			recordedAt, _ := recorded.Clock(target.ManagerName())
			conn.dialer = replay.WithMaxAge(conn.dialer, recordedAt, maxAge)
		}
		return conn, nil
	}
}

func localTransport(settings schema.Value) connect.HostTransport {
	return local.New(local.Settings{
		Prefix: settings.Strings("prefix"), Bin: settings.String("bin"),
		DataRoot: settings.String("data"), Timeout: settings.Duration("timeout"),
	})
}

// replayConnection returns a connection that replays a transcript, which is a file of
// recorded queries and responses. Normally the transcript also answers queries about the
// agent's state (stores and earlier runs). On z/OS, where a job may collect a transcript
// for every run, the local ledger and stores answer those queries instead, unless the
// transcript contains responses to them.
func replayConnection(target mq.Target, recorded *transcript.Transcript) connection {
	usesLocalState := target.Platform == mq.ZOS && !recorded.HasAgentState()
	return connection{dialer: replay.Dial(recorded), isTranscript: true, hasAgentState: !usesLocalState}
}

// estateConnection returns the connection to a target in the estate in dir. user is
// an IBM i user profile, or empty for the default.
func estateConnection(estates *sim.Estates, target mq.Target, dir, user string) (connection, error) {
	if user != "" && target.Platform != mq.IBMi {
		return connection{}, fmt.Errorf("%s: user applies only to IBM i; other platforms use the user who runs mqhk", target)
	}
	transport := estates.Transport(dir, target.ManagerName())
	dialer, err := drivers.Dial(target, transport)
	if err != nil {
		return connection{}, err
	}
	return connection{dialer: connect.WithUser(dialer, user), estateDir: dir, isLocal: true, clock: transport.Now}, nil
}

// classifyEstateError gives an error from the simulator its [ErrorKind].
func classifyEstateError(err error) error {
	if sim.IsUsageError(err) {
		return InvalidError(err)
	}
	return failedError(err)
}

// resolvePath resolves a path that is relative to dir.
func resolvePath(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}
