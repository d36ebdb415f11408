package setup

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// connectionFlags are the flags of mqhk target discover. Each sets one argument of the
// connection block.
var connectionFlags = []struct{ name, argument, usage string }{
	{"bin", "bin", "`DIR` of MQ's commands (default from PATH, else found with dspmqver)"},
	{"data", "data", "`DIR` of MQ's data (default MQ_OVERRIDE_DATA_PATH, else that of MQ)"},
	{"mqs-ini", "mqs_ini", "`PATH` of mqs.ini (default AMQ_MQS_INI_LOCATION, else in the data directory)"},
	{"mq-user", "mq_user", "`USER` for runmqsc -u, if CHCKLOCL is REQUIRED or REQDADM"},
	{"mq-password-file", "mq_password", "`FILE` with the password of --mq-user"},
	{"key-file", "key_file", "`FILE` with the private key (for SSH, default ssh-agent)"},
	{"passphrase-file", "passphrase", "ssh: `FILE` with the passphrase of the key"},
	{"known-hosts", "known_hosts", "ssh: `FILE` with the host keys (default ~/.ssh/known_hosts)"},
	{"jump-host", "jump_host", "ssh: connect through `[USER@]HOST[:PORT]`"},
	{"sudo-user", "sudo_user", "ssh: run commands with sudo as `USER`"},
	{"user", "user", "`USER` ID for mqweb or SSH"},
	{"password-file", "password", "mqweb: `FILE` with the password"},
	{"ca-file", "ca_file", "mqweb: `FILE` with the certificate of the server's CA"},
	{"cert-file", "cert_file", "mqweb: `FILE` with a client certificate"},
}

// NewDiscoverCommand returns the command mqhk target discover.
func NewDiscoverCommand(shared *cliutil.App) *cobra.Command {
	a := &app{App: shared}
	cmd := &cobra.Command{
		Use:   "discover [ssh://USER@HOST[:PORT] | https://HOST:PORT]",
		Short: "Print configuration blocks for the queue managers behind a connection",
		Long: `Find the queue managers on this machine, on a Linux, AIX or IBM i host (ssh://), or
behind an mqweb server on z/OS (https://), and print a block for each. Save the
output as a .hcl file in the configuration directory. Only display commands are run.

Queue managers that are already configured get only a comment. The blocks of those
that cannot be queried, or that have the name of another target, are commented out.

Each flag sets the corresponding argument of the block. Passwords
are printed only as references to their files.`,
		Example: `  mqhk target discover ssh://mqhk@mq1.example.com --sudo-user mqm > mqhk.d/mq1.hcl
  mqhk target discover https://zos1.example.com:9443 --user MQHK --password-file mqweb.txt --zone Europe/Berlin`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if a.zone != platform.ZoneName(a.zone) {
				return cliutil.Usagef("--zone %q is not a time zone such as Europe/Berlin", a.zone)
			}
			block, err := ConnectionBlock(shared, cmd, strings.Join(args, ""))
			if err != nil {
				return err
			}
			return a.printDiscovered(cmd.Context(), block)
		},
	}
	for _, flag := range connectionFlags {
		cmd.Flags().String(flag.name, "", flag.usage)
	}
	cmd.Flags().StringVar(&a.zone, "zone", "", "time zone of the system, as `AREA/CITY`; only that of Linux and AIX can be detected")
	return cmd
}

// AddHostFlags adds the flags of mqhk target discover that apply to this machine or to SSH,
// and returns their names.
func AddHostFlags(cmd *cobra.Command) []string {
	names := []string{"bin", "data", "mqs-ini", "key-file", "passphrase-file", "known-hosts", "jump-host", "sudo-user"}
	addConnectionFlags(cmd, names)
	return names
}

func addConnectionFlags(cmd *cobra.Command, names []string) {
	for _, flag := range connectionFlags {
		if slices.Contains(names, flag.name) {
			cmd.Flags().String(flag.name, "", flag.usage)
		}
	}
}

// ConnectionBlock returns the block for the flags of cmd and an address. If that is empty,
// the block is for this machine, or for the container that prefix enters.
func ConnectionBlock(a *cliutil.App, cmd *cobra.Command, address string, prefix ...string) (*policies.Connection, error) {
	c := connection{"local", map[string]string{}}
	if len(prefix) > 0 {
		c.arguments["prefix"] = quoteList(prefix)
	}
	if address != "" {
		remote, err := parseAddress(address)
		if err != nil {
			return nil, err
		}
		c = remote
	}
	fields := a.Service().Checks().Connections[c.kind].Fields
	for _, flag := range connectionFlags {
		value, _ := cmd.Flags().GetString(flag.name) // empty if cmd lacks the flag
		i := slices.IndexFunc(fields, func(f schema.Field) bool { return f.Name == flag.argument })
		switch {
		case value == "":
			continue
		case i < 0:
			return nil, cliutil.Usagef("--%s does not apply to a connection of kind %q", flag.name, c.kind)
		case flag.argument == "mq_user": // the only argument of a local connection that is not a path
		case c.kind == "local" && len(prefix) == 0 || strings.Contains(flag.usage, "`FILE`"):
			// The output may be saved in any directory.
			absolute, err := filepath.Abs(value)
			if err != nil {
				return nil, cliutil.Failed(err)
			}
			value = absolute
		}
		argument := quote(value)
		if fields[i].Secret {
			argument = "file(" + argument + ")"
		}
		c.arguments[flag.argument] = argument
	}
	if c.kind == "ssh" && c.arguments["user"] == quote("") {
		return nil, cliutil.Usagef("missing user; write the address as ssh://USER@HOST")
	}
	return c.parse()
}

// parseAddress returns the connection for an ssh or https URL. Its error does not quote the
// URL, which may hold a password.
func parseAddress(address string) (connection, error) {
	u, err := url.Parse(address)
	if err == nil && u.Hostname() != "" {
		_, hasPassword := u.User.Password()
		switch {
		case u.Scheme == "https" && u.User == nil:
			return connection{"mqweb", map[string]string{"url": quote(address)}}, nil
		case u.Scheme == "ssh" && !hasPassword && strings.Trim(u.Path, "/") == "":
			return connection{"ssh", map[string]string{"host": quote(u.Hostname()), "port": u.Port(), "user": quote(u.User.Username())}}, nil
		}
	}
	return connection{}, cliutil.Usagef("the address must have the form ssh://USER@HOST[:PORT] or https://HOST:PORT, without a password")
}

// discover returns the targets behind a connection, with their blocks. With --all, it
// also enables those that cannot be queried now.
func (a *app) discover(ctx context.Context, block *policies.Connection, config *policies.Configuration) ([]target, error) {
	found, err := service.Discover(ctx, block)
	var host string
	if config.Ledger.IsShared() && block.Kind == "local" {
		host, _ = os.Hostname() // if it is unknown, validation asks for it
	}
	targets := []target{}
	for _, manager := range found {
		if a.zone != "" {
			manager.Zone = a.zone
		}
		t := target{QueueManager: manager, Enabled: manager.Problem == "" || a.all}
		label := policies.LabelFor(t.Name)
		if label != t.Name {
			t.Label = label
		}
		hasName := func(c policies.Target) bool { return c.Name == label || c.Owns(t.Name) }
		isSame := func(c policies.Target) bool {
			hasDetectedAddress := c.Connection != nil && c.Connection.Address() == block.AddressWithData(t.Data)
			return c.Owns(t.Name) && (t.Platform == mq.ZOS || c.Connection.SameSystem(block) || hasDetectedAddress)
		}
		same := slices.IndexFunc(config.Targets, isSame)
		namesake := slices.IndexFunc(config.Targets, hasName)
		switch {
		case same >= 0:
			t.Enabled = false
			t.Configured = true
			t.Problem = "already configured at " + config.Targets[same].At.String()
		case !t.hasValidNames():
			t.Enabled = false
			t.Problem = "a configuration cannot contain this name"
			if t.Platform != mq.Multiplatforms {
				t.Problem += "; use mqhk collector and plan from its transcript"
			}
		case namesake >= 0: // it may be the same queue manager at another address
			t.Enabled = false
			t.Label = unusedLabel(label, config.Targets)
			t.Problem = "the target at " + config.Targets[namesake].At.String() + " has this name; include it only if it is a different queue manager"
		}
		t.HCL = a.block(t, block, host)
		targets = append(targets, t)
	}
	return targets, err
}

// unusedLabel returns a label such as QM1-2. No queue manager's name has a hyphen.
func unusedLabel(name string, configured []policies.Target) string {
	for n := 2; ; n++ {
		label := fmt.Sprintf("%s-%d", name, n)
		if !slices.ContainsFunc(configured, func(c policies.Target) bool { return c.Name == label }) {
			return label
		}
	}
}

func (a *app) printDiscovered(ctx context.Context, block *policies.Connection) error {
	targets, err := a.discover(ctx, block, a.Service().LoadEmergencyConfig())
	switch {
	case errors.Is(err, platform.ErrNotInstalled):
		return cliutil.Failed(fmt.Errorf("%w; name its directories with --bin and --data, or specify another host", err))
	case err != nil:
		return err
	case len(targets) == 0:
		return cliutil.Failed(errors.New("the connection works, but no queue manager was found"))
	}
	if slices.ContainsFunc(targets, func(t target) bool { return t.Enabled && t.Zone == "" && t.Platform != mq.Multiplatforms }) {
		a.Log.Warn(`the system's time zone is unknown; set "zone" in the blocks, or specify --zone`)
	}
	return a.PrintResult(map[string]any{"targets": targets}, func() string { return blocks(targets) })
}

// blocks returns the text of a configuration file for the targets.
func blocks(targets []target) string {
	texts := make([]string, len(targets))
	for i, t := range targets {
		texts[i] = t.HCL
	}
	return strings.Join(texts, "\n")
}
