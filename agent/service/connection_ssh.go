package service

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/pase"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

const sshKind = "ssh"

func sshSchema() schema.Schema {
	return schema.Schema{Doc: "A queue manager on another machine, accessed over SSH.", Fields: []schema.Field{
		{Name: "host", Kind: schema.String, Required: true, Doc: "Host name or IP address."},
		{Name: "port", Kind: schema.Int, Default: int64(22), Min: 1, Max: 65535, Doc: "Port of the SSH server."},
		{Name: "user", Kind: schema.String, Required: true, Doc: "User to log in as."},
		{Name: "key_file", Kind: schema.String, Doc: "File with the private key (default the keys of ssh-agent)."},
		{Name: "passphrase", Kind: schema.String, Secret: true, Doc: "Passphrase of the private key."},
		{Name: "known_hosts", Kind: schema.String, Doc: "File that lists the keys of the host and the jump host (default ~/.ssh/known_hosts)."},
		{Name: "jump_host", Kind: schema.String, Doc: "SSH server to connect through, as `[user@]host[:port]`. It gets the same key."},
		{Name: "sudo_user", Kind: schema.String, Doc: "Multiplatforms: run every command as this user, with `sudo -n -u`."},
		{Name: "bin", Kind: schema.String, Doc: "Multiplatforms: directory of runmqsc and the other commands (default from PATH, else /opt/mqm/bin or /usr/mqm/bin)."},
		{Name: "data", Kind: schema.String, Doc: "Multiplatforms: directory of mqs.ini (default /var/mqm)."},
		{Name: "timeout", Kind: schema.Duration, Default: time.Minute, Min: int64(time.Second), Max: int64(time.Hour), Doc: "Timeout of connecting, of a query and of a keep-alive request."},
	}}
}

// sshClient returns the client for a block whose decoded form is settings.
func (t *transports) sshClient(block *policies.Connection, settings schema.Value) (*ssh.Client, error) {
	file := func(path string) string {
		if rest, ok := strings.CutPrefix(path, "~/"); ok {
			if home, err := os.UserHomeDir(); err == nil {
				return filepath.Join(home, rest)
			}
		}
		if path == "" {
			return ""
		}
		return resolvePath(block.Settings.Dir(), path)
	}
	endpoint := ssh.Endpoint{
		Host: settings.String("host"), Port: int(settings.Int("port")), User: settings.String("user"),
		KeyFile: file(settings.String("key_file")), Passphrase: settings.String("passphrase"),
		KnownHosts: file(cmp.Or(settings.String("known_hosts"), "~/.ssh/known_hosts")), JumpHost: settings.String("jump_host"),
	}
	if err := endpoint.Validate(); err != nil {
		return nil, fmt.Errorf("%s: connection %q: %w", block.At, block.Kind, err)
	}
	return t.ssh.Client(ssh.Settings{Endpoint: endpoint, SudoUser: settings.String("sudo_user"), Timeout: settings.Duration("timeout")}), nil
}

// sshTransport returns the transport to a system of the given platform.
func sshTransport(client *ssh.Client, platform mq.Platform, block *policies.Connection, settings schema.Value) (connect.Transport, error) {
	if platform != mq.IBMi {
		return client.Host(settings.String("bin"), settings.String("data")), nil
	}
	if settings.String("sudo_user")+settings.String("bin")+settings.String("data") != "" {
		return nil, fmt.Errorf(`%s: "sudo_user", "bin" and "data" do not apply to IBM i; remove them`, block.At)
	}
	return pase.New(client, settings.Duration("timeout")), nil
}

func (t *transports) sshConnection(target mq.Target, block *policies.Connection, settings schema.Value) (connection, error) {
	client, err := t.sshClient(block, settings)
	if err != nil {
		return connection{}, err
	}
	transport, err := sshTransport(client, target.Platform, block, settings)
	if err != nil {
		return connection{}, err
	}
	dialer, err := drivers.Dial(target, transport)
	conn := connection{dialer: dialer}
	if target.Platform == mq.IBMi {
		conn.checkSFTP = func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, settings.Duration("timeout"))
			defer cancel()
			_, release, err := client.SFTP(ctx)
			if err == nil {
				release()
			}
			return err
		}
	}
	return conn, err
}
