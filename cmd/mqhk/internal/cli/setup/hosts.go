package setup

import (
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// host is a system on which to look for queue managers.
type host struct {
	address   string // as it was given; empty for this machine
	block     *policies.Connection
	localName string // the name of this machine, if a local connection must state it
}

// connectionFlags are the flags of mqhk init and mqhk target discover. Each sets one argument
// of the connection block.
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

func (a *app) addDiscoveryFlags(cmd *cobra.Command) {
	for _, flag := range connectionFlags {
		cmd.Flags().String(flag.name, "", flag.usage)
	}
	cmd.Flags().StringVar(&a.zone, "zone", "", "time zone of IBM i and z/OS, as `AREA/CITY`; for a single address, it also replaces a detected zone")
}

// AddHostFlags adds the flags of mqhk target discover that apply to this machine or to SSH,
// and returns their names.
func AddHostFlags(cmd *cobra.Command) []string {
	names := []string{"bin", "data", "mqs-ini", "key-file", "passphrase-file", "known-hosts", "jump-host", "sudo-user"}
	for _, flag := range connectionFlags {
		if slices.Contains(names, flag.name) {
			cmd.Flags().String(flag.name, "", flag.usage)
		}
	}
	return names
}

// parseHosts returns the hosts at some addresses or, if there is none, this machine.
func (a *app) parseHosts(cmd *cobra.Command, addresses []string) ([]host, error) {
	if a.zone != platform.ZoneName(a.zone) {
		return nil, cliutil.Usagef("--zone %q is not a time zone such as Europe/Berlin", a.zone)
	}
	if len(addresses) == 0 {
		block, err := ConnectionBlock(a.App, cmd, "")
		return []host{{block: block}}, err
	}
	addresses = repeat.Distinct(addresses, strings.TrimSpace) // a list from Windows has carriage returns
	var connections []connection
	for i, address := range addresses {
		c, err := parseAddress(address)
		if err != nil && len(addresses) > 1 {
			return nil, cliutil.Usagef("argument %d: %v", i+1, err)
		}
		if err != nil {
			return nil, err
		}
		connections = append(connections, c)
	}
	blocks, err := withFlags(a.App, cmd, connections)
	hosts := make([]host, len(blocks))
	for i, block := range blocks {
		hosts[i] = host{address: addresses[i], block: block}
	}
	return hosts, err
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
	blocks, err := withFlags(a, cmd, []connection{c})
	if err != nil {
		return nil, err
	}
	return blocks[0], nil
}

// withFlags returns the blocks of the connections, each with the flags of cmd that apply to it.
// A flag that applies to none is an error.
func withFlags(a *cliutil.App, cmd *cobra.Command, connections []connection) ([]*policies.Connection, error) {
	schemas := a.Service().Checks().Connections
	hasSSH := slices.ContainsFunc(connections, func(c connection) bool { return c.kind == "ssh" })
	for _, flag := range connectionFlags {
		value, _ := cmd.Flags().GetString(flag.name) // empty if cmd lacks the flag
		if value == "" {
			continue
		}
		isUsed := false
		for _, c := range connections {
			field, applies := schemas[c.kind].Field(flag.argument)
			isKeyForSSH := flag.argument == "key_file" && c.kind != "ssh" && hasSSH && !cmd.Flags().Changed("cert-file")
			if !applies || isKeyForSSH {
				continue
			}
			isUsed = true
			isLocalPath := c.kind == "local" && c.arguments["prefix"] == "" && flag.argument != "mq_user"
			if err := c.set(field, value, isLocalPath || strings.Contains(flag.usage, "`FILE`")); err != nil {
				return nil, err
			}
		}
		if !isUsed {
			return nil, cliutil.Usagef("--%s does not apply to a connection of kind %q", flag.name, connections[0].kind)
		}
	}
	var blocks []*policies.Connection
	for _, c := range connections {
		if c.kind == "ssh" && c.arguments["user"] == "" {
			return nil, cliutil.Usagef("missing user; write the address as ssh://USER@HOST")
		}
		block, err := c.parse()
		if err != nil {
			return nil, err
		}
		blocks = append(blocks, block)
	}
	return blocks, nil
}

// set gives an argument the value of a flag, unless the address has set it.
func (c connection) set(field schema.Field, value string, isPath bool) error {
	if c.arguments[field.Name] != "" {
		return nil
	}
	if isPath { // the block may be saved in any directory
		absolute, err := filepath.Abs(value)
		if err != nil {
			return cliutil.Failed(err)
		}
		value = absolute
	}
	c.arguments[field.Name] = quote(value)
	if field.Secret {
		c.arguments[field.Name] = "file(" + quote(value) + ")"
	}
	return nil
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
			c := connection{"ssh", map[string]string{"host": quote(u.Hostname()), "port": u.Port()}}
			if user := u.User.Username(); user != "" {
				c.arguments["user"] = quote(user)
			}
			return c, nil
		}
	}
	return connection{}, cliutil.Usagef("the address must have the form ssh://USER@HOST[:PORT] or https://HOST:PORT, without a password")
}
