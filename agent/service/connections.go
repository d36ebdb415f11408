package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/connect/mqweb"
	"github.com/mqhk/mqhk/agent/connect/pase"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/agent/connect/zosmf"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/internal/rest"
	"github.com/mqhk/mqhk/core/collector"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// The labels of a connection block.
const (
	transcriptKind = "transcript"
	simKind        = "sim"
	localKind      = "local"
	sshKind        = "ssh"
	mqwebKind      = "mqweb"
	zosmfKind      = "zosmf"
)

// connectionSchemas returns, for each kind of connection, the schema of its block in the
// configuration.
func connectionSchemas() map[string]schema.Schema {
	return map[string]schema.Schema{
		mqwebKind: {
			Doc: "z/OS: MQSC commands through the administrative REST API. The target must set `zone`.",
			Fields: append(restFields("https://host:9443"), schema.Field{
				Name: "auth", Kind: schema.String, Default: "basic", OneOf: []string{"basic", "ltpa"},
				Doc: "`basic` sends the password with every request; `ltpa` logs in for a token.",
			}),
		},
		zosmfKind: {
			Doc: "z/OS, beside `mqweb`: jobs and console messages through z/OSMF. `timeout` also limits how long a job may wait to start.",
			Fields: append(restFields("https://host:443"),
				schema.Field{
					Name:    "job_card",
					Kind:    schema.String,
					Default: zosmf.DefaultJobCard,
					Doc:     "Parameters of the JOB statement. MSGCLASS must be a held output class.",
				},
				schema.Field{Name: "hlq", Kind: schema.String, Default: collector.DefaultLibraries, Doc: "Prefix of the libraries SCSQANLE and SCSQAUTH."},
				schema.Field{
					Name: "bsds",
					Kind: schema.Strings,
					Doc:  "Bootstrap data sets, each as `MEMBER=NAME` or a name with one `*` in place of the member. Needed to delete archive logs.",
				},
				schema.Field{
					Name: "member_systems",
					Kind: schema.Strings,
					Doc:  "The system on which each member runs, as `MEMBER=SYSTEM`. CSQJU004 runs there (default any system).",
				},
				schema.Field{
					Name:    "console_lookback",
					Kind:    schema.Duration,
					Default: 24 * time.Hour,
					Min:     int64(time.Minute),
					Max:     int64(30 * 24 * time.Hour),
					Doc:     "How far back console messages are read, and how long the ledger keeps those of MQ.",
				},
			),
		},
		transcriptKind: {Doc: "Responses from a recorded transcript.", Fields: []schema.Field{
			{Name: "path", Kind: schema.String, Required: true, Doc: "Path of the transcript, relative to the configuration file."},
			{Name: "max_age", Kind: schema.Duration, Min: int64(time.Minute), Max: int64(366 * 24 * time.Hour), Doc: "Maximum age of the transcript, by its CLOCK line; every task fails on an older one (default any age)."},
		}},
		simKind: {Doc: "The queue manager or queue-sharing group of the same name in a simulated estate.", Fields: []schema.Field{
			{Name: "estate", Kind: schema.String, Required: true, Doc: "Directory of the estate, relative to the configuration file."},
			{Name: "user", Kind: schema.String, Doc: "IBM i: user profile for queries and commands (default QMQM, which has all authorities)."},
		}},
		sshKind: {Doc: "A queue manager on another machine, accessed over SSH.", Fields: append([]schema.Field{
			{Name: "host", Kind: schema.String, Required: true, Doc: "Host name or IP address."},
			{Name: "port", Kind: schema.Int, Default: int64(22), Min: 1, Max: 65535, Doc: "Port of the SSH server."},
			{Name: "user", Kind: schema.String, Required: true, Doc: "User to log in as."},
			{Name: "key_file", Kind: schema.String, Doc: "File with the private key (default the keys of ssh-agent). A certificate is read from the same path plus -cert.pub."},
			{Name: "passphrase", Kind: schema.String, Secret: true, Doc: "Passphrase of the private key."},
			{Name: "known_hosts", Kind: schema.String, Doc: "File that lists the keys or certificate authorities of the host and the jump host (default ~/.ssh/known_hosts)."},
			{Name: "jump_host", Kind: schema.String, Doc: "SSH server to connect through, as `[user@]host[:port]`. It gets the same key."},
			{Name: "sudo_user", Kind: schema.String, Doc: "Multiplatforms: run every command as this user, with `sudo -n -u`."},
			timeoutField("Timeout of connecting, of a query and of a keep-alive request."),
		}, installationFields()...)},
		localKind: {Doc: "A queue manager on this machine (Multiplatforms), accessed as the user who runs mqhk.", Fields: append([]schema.Field{
			{Name: "host", Kind: schema.String, Doc: "Name of the queue manager's machine, as `hostname` or `hostname -s` prints it. mqhk on other machines skips the target. Required with a [ledger](#ledger) block."},
			{Name: "prefix", Kind: schema.Strings, Doc: "Prefix of every command, for a container: `[\"docker\", \"exec\", \"-i\", \"NAME\"]`. Files are read and changed through it too. It must pass on standard input; see docs/platforms/containers.md."},
			timeoutField("Timeout of a query."),
		}, installationFields()...)},
	}
}

// installationFields returns the settings that the connections local and ssh share.
func installationFields() []schema.Field {
	return []schema.Field{
		{Name: "bin", Kind: schema.String, Doc: "Multiplatforms: directory in which to try runmqsc and the other commands first (default from PATH). If they are missing or belong to another installation, those of the queue manager's installation are used."},
		{Name: "data", Kind: schema.String, Doc: "Multiplatforms: MQ's data directory (default MQ_OVERRIDE_DATA_PATH, else /var/mqm; on Windows, from the registry). On Linux and AIX, MQ's commands receive it as MQ_OVERRIDE_DATA_PATH."},
		{Name: "mqs_ini", Kind: schema.String, Doc: "Linux and AIX: location of mqs.ini (default AMQ_MQS_INI_LOCATION, else in the data directory). MQ's commands receive it as AMQ_MQS_INI_LOCATION."},
		{Name: "mq_user", Kind: schema.String, Doc: "Multiplatforms: user for `runmqsc -u` and `dmpmqcfg -u`, if CHCKLOCL is REQUIRED or REQDADM."},
		{Name: "mq_password", Kind: schema.String, Secret: true, Doc: "Password of `mq_user`. After runmqsc was refused, it is not sent again for 30 minutes, or until the configuration is reloaded."},
	}
}

// restFields returns the settings that the connections mqweb and zosmf share.
func restFields(exampleURL string) []schema.Field {
	return []schema.Field{
		{Name: "url", Kind: schema.String, Required: true, Doc: "Address of the server, such as `" + exampleURL + "`."},
		{Name: "user", Kind: schema.String, Doc: "User ID. Not needed with a client certificate."},
		{Name: "password", Kind: schema.String, Secret: true, Doc: "Password of the user. After the server has rejected it, it is not sent again until the configuration is reloaded."},
		{Name: "ca_file", Kind: schema.String, Doc: "PEM file with the certificate of the server's CA, or the server's own if that has no subjectAltName (default the operating system's CAs)."},
		{Name: "cert_file", Kind: schema.String, Doc: "PEM file with a client certificate."},
		{Name: "key_file", Kind: schema.String, Doc: "PEM file with the key of the client certificate."},
		timeoutField("Timeout of a request."),
	}
}

func timeoutField(doc string) schema.Field {
	return schema.Field{Name: "timeout", Kind: schema.Duration, Default: time.Minute, Min: int64(time.Second), Max: int64(time.Hour), Doc: doc}
}

// connection describes how a target is reached.
type connection struct {
	dialer        connect.Dialer
	estateDir     string // empty unless the target is simulated
	remoteHost    string // empty for a target on this machine
	isTranscript  bool
	hostSetting   string // of a local connection
	otherHost     error  // not nil if the target is local to another host
	hasAgentState bool   // the transcript answers queries about stores and history itself

	remote []*policies.Connection     // the blocks, if the target is reached over a network
	reopen func() (connection, error) // set if the transcript is not kept in memory

	clock     func(context.Context) (time.Time, error) // set if the target is simulated
	neighbors func(context.Context) ([]string, error)  // likewise
	ssh       *ssh.Client                              // set if the target is reached over SSH
	shell     connect.HostTransport                    // set if files are accessed through shell commands
}

// transports holds the state that the connections of one loaded configuration share.
type transports struct {
	estates  *simconn.Estates
	logins   rest.Logins
	ssh      ssh.Pool
	consoles zosmf.Consoles
}

// failingDialer is the dialer of a target that cannot be used, such as one on another host.
type failingDialer struct{ err error }

func (d failingDialer) Reader(context.Context) (connect.Reader, error) { return nil, d.err }

func (d failingDialer) Writer(context.Context) (connect.Writer, error) { return nil, d.err }

// connectionSettings are the decoded arguments of a connection block.
type connectionSettings struct {
	schema.Value
	block *policies.Connection
}

func decodeConnection(block *policies.Connection) (connectionSettings, error) {
	value, err := policies.DecodeConfig(block.Settings, connectionSchemas()[block.Kind])
	settings := connectionSettings{value, block}
	if err == nil && (block.Kind == localKind || block.Kind == sshKind) {
		err = settings.locate(settings.login().Validate())
	}
	return settings, err
}

func (c connectionSettings) login() connect.Login {
	return connect.Login{User: c.String("mq_user"), Password: c.String("mq_password")}
}

func (c connectionSettings) path(name string) string {
	return policies.ResolvePath(c.block.Settings.Dir(), c.String(name))
}

// locate adds the position of the block to err, unless that is nil.
func (c connectionSettings) locate(err error) error {
	if err == nil {
		return nil
	}
	return InvalidErrorf("%s: connection %q: %w", c.block.At, c.block.Kind, err)
}

// newConnection sets up the connection of a configured target. It does not connect.
// policies.Load has already rejected unknown kinds.
func (s *Service) newConnection(configured policies.Target, shared *transports) (conn connection, err error) {
	target := configured.Target
	settings, err := decodeConnection(configured.Connection)
	if err != nil {
		return conn, err
	}
	var transport connect.Transport
	switch configured.Connection.Kind {
	case simKind:
		return estateConnection(shared.estates, target, settings.path("estate"), settings.String("user"))
	case transcriptKind:
		return s.transcriptConnection(target, settings)
	case localKind:
		if reason := checkTargetHost(target, settings.String("host")); reason != nil {
			return connection{dialer: failingDialer{reason}, hostSetting: settings.String("host"), otherHost: reason}, nil //nolint:nilerr // the dialer reports it
		}
		conn.hostSetting = settings.String("host")
		host := s.Host
		if host == nil {
			host = localTransport(settings)
		}
		conn.dialer = responseBudget.Limit(drivers.DialHost(host), target)
		if !host.IsLocal() {
			conn.shell = host
		}
		return conn, nil
	case mqwebKind:
		transport, err = shared.zosTransport(configured, settings, s.Log)
	case sshKind:
		client, sshErr := shared.sshClient(settings)
		if sshErr != nil {
			return conn, sshErr
		}
		conn.ssh = client
		transport, err = sshTransport(client, target.Platform, settings)
		conn.shell, _ = transport.(connect.HostTransport)
	}
	if err != nil {
		return conn, err
	}
	dialer, err := drivers.Dial(target, transport)
	conn.dialer = responseBudget.Limit(dialer, target)
	return conn, err
}

// responseBudget belongs to the process, because runs can outlast their configuration.
var responseBudget connect.Budget

func localTransport(settings connectionSettings) connect.HostTransport {
	return local.New(local.Settings{
		Prefix: settings.Strings("prefix"), Bin: settings.String("bin"),
		DataRoot: settings.String("data"), MQSIni: settings.String("mqs_ini"), Login: settings.login(), Timeout: settings.Duration("timeout"),
	})
}

func sshHost(client *ssh.Client, settings connectionSettings) connect.HostTransport {
	return client.Host(ssh.HostSettings{
		Bin: settings.String("bin"), DataRoot: settings.String("data"), MQSIni: settings.String("mqs_ini"), Login: settings.login(),
	})
}

// HostTransport returns the transport of a connection of kind local or ssh to a
// Multiplatforms host. It does not connect.
func HostTransport(block *policies.Connection) (connect.HostTransport, error) {
	settings, err := decodeConnection(block)
	if err != nil {
		return nil, InvalidError(err)
	}
	if block.Kind == localKind {
		return localTransport(settings), nil
	}
	client, err := new(transports).sshClient(settings)
	if err != nil {
		return nil, err
	}
	return sshHost(client, settings), nil
}

// checkTargetHost returns an error unless host is empty or names this machine.
func checkTargetHost(target mq.Target, host string) error {
	if host == "" {
		return nil
	}
	own, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("%s is on host %q, and the name of this host is unknown: %w", target.Name, host, err)
	}
	if short, _, _ := strings.Cut(own, "."); strings.EqualFold(host, own) || strings.EqualFold(host, short) {
		return nil
	}
	return fmt.Errorf(`%s is on host %q, but this is host %q; run mqhk there, or correct "host" in its connection block`, target.Name, host, own)
}

func (s *Service) transcriptConnection(target mq.Target, settings connectionSettings) (connection, error) {
	recorded, err := transcript.Open(settings.path("path"))
	if err != nil {
		return connection{}, err
	}
	if target.Group { // other transcripts are small, and a fleet may have thousands
		callHook(s.Hooks.TranscriptLoaded)
	}
	conn := replayConnection(target, recorded)
	if maxAge := settings.Duration("max_age"); maxAge > 0 {
		recordedAt, _ := recorded.Clock(target.ManagerName())
		conn.dialer = connect.WithMaxAge(conn.dialer, recordedAt, maxAge)
	}
	return conn, nil
}

// replayConnection returns a connection that replays a transcript, which is a file of
// recorded queries and responses. Normally the transcript also answers queries about the
// agent's state (stores and earlier runs). On z/OS, where a job may collect a transcript
// for every run, the local ledger and stores answer those queries instead, unless the
// transcript contains responses to them.
func replayConnection(target mq.Target, recorded *transcript.Transcript) connection {
	usesLocalState := target.Platform == mq.ZOS && !recorded.HasAgentState()
	return connection{dialer: connect.Replay(recorded), isTranscript: true, hasAgentState: !usesLocalState}
}

// estateConnection returns the connection to a target in the estate in dir. user is
// an IBM i user profile, or empty for the default.
func estateConnection(estates *simconn.Estates, target mq.Target, dir, user string) (connection, error) {
	if user != "" && target.Platform != mq.IBMi {
		return connection{}, fmt.Errorf("%s: user applies only to IBM i; other platforms use the user who runs mqhk", target)
	}
	transport := estates.Transport(dir, target.ManagerName())
	dialer, err := drivers.Dial(target, transport)
	return connection{dialer: connect.WithUser(dialer, user), estateDir: dir, clock: transport.Now, neighbors: transport.Neighbors}, err
}

func (t *transports) sshClient(settings connectionSettings) (*ssh.Client, error) {
	knownHosts := settings.path("known_hosts")
	if knownHosts == "" {
		knownHosts = policies.ResolvePath(settings.block.Settings.Dir(), "~/.ssh/known_hosts")
	}
	endpoint := ssh.Endpoint{
		Host: settings.String("host"), Port: int(settings.Int("port")), User: settings.String("user"),
		KeyFile: settings.path("key_file"), Passphrase: settings.String("passphrase"), JumpHost: settings.String("jump_host"),
		KnownHosts: knownHosts,
	}
	if err := endpoint.Validate(); err != nil {
		return nil, settings.locate(err)
	}
	return t.ssh.Client(ssh.Settings{Endpoint: endpoint, SudoUser: settings.String("sudo_user"), Timeout: settings.Duration("timeout")}), nil
}

func sshTransport(client *ssh.Client, platform mq.Platform, settings connectionSettings) (connect.Transport, error) {
	if platform != mq.IBMi {
		return sshHost(client, settings), nil
	}
	for _, field := range append(installationFields(), schema.Field{Name: "sudo_user"}) {
		if settings.String(field.Name) != "" {
			return nil, settings.locate(fmt.Errorf("%q does not apply to IBM i; remove it", field.Name))
		}
	}
	return pase.New(client, settings.Duration("timeout")), nil
}

func (t *transports) restClient(settings connectionSettings) (*rest.Client, error) {
	client, err := rest.New(rest.Settings{
		URL: settings.String("url"), User: settings.String("user"), Password: settings.String("password"), Timeout: settings.Duration("timeout"),
		CAFile: settings.path("ca_file"), CertFile: settings.path("cert_file"), KeyFile: settings.path("key_file"),
	}, &t.logins)
	return client, settings.locate(err)
}

func (t *transports) mqwebServer(settings connectionSettings) (mqweb.Server, error) {
	client, err := t.restClient(settings)
	server := mqweb.Server{Client: client, LTPA: settings.String("auth") == "ltpa"}
	if server.LTPA && settings.String("user") == "" {
		err = settings.locate(errors.New(`auth = "ltpa" needs "user" and "password"`))
	}
	return server, err
}

// zosTransport combines a target's connections "mqweb" and, if it has one, "zosmf".
func (t *transports) zosTransport(target policies.Target, settings connectionSettings, log *slog.Logger) (connect.Transport, error) {
	server, err := t.mqwebServer(settings)
	mqsc := mqweb.Transport{Server: server, Target: target.Target}
	if err != nil || target.ZOSMF == nil {
		return mqsc, err
	}
	settings, err = decodeConnection(target.ZOSMF)
	if err != nil {
		return nil, err
	}
	client, err := t.restClient(settings)
	if err != nil {
		return nil, err
	}
	system, err := zosmf.New(client, target.Target, zosmf.Settings{
		JobCard: settings.String("job_card"), Libraries: settings.String("hlq"),
		BSDS: settings.Strings("bsds"), MemberSystems: settings.Strings("member_systems"), ConsoleLookback: settings.Duration("console_lookback"),
		Consoles: &t.consoles,
	}, log)
	return connect.Combine(mqsc, system), settings.locate(err)
}
