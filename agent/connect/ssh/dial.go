package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/textfile"
)

// hop is a server to log in to. Error messages tell the user to check settingNames.
type hop struct{ user, address, settingNames string }

// route returns the jump host, if there is one, and the host.
func (e Endpoint) route() ([]hop, error) {
	host := hop{e.User, net.JoinHostPort(strings.ToLower(e.Host), strconv.Itoa(e.Port)), `"host" and "port"`}
	if strings.ContainsAny(e.Host, "@/[ ") || strings.Count(e.Host, ":") == 1 || e.Host == "" {
		return nil, errors.New(`"host" must be only a host name or an IP address; set "user" and "port" separately`)
	}
	if e.JumpHost == "" {
		return []hop{host}, nil
	}
	u, err := url.Parse("ssh://" + e.JumpHost)
	if err != nil || u.Hostname() == "" || u.Path != "" || strings.Contains(u.Host, ",") || strings.Contains(u.User.String(), ":") {
		return nil, errors.New(`"jump_host" must have the form [user@]host[:port]`)
	}
	address := net.JoinHostPort(strings.ToLower(u.Hostname()), cmp.Or(u.Port(), "22"))
	return []hop{{cmp.Or(u.User.Username(), e.User), address, `"jump_host"`}, host}, nil
}

// Validate checks the form of the settings. It reads no file.
func (e Endpoint) Validate() error {
	if e.Passphrase != "" && e.KeyFile == "" {
		return errors.New(`"passphrase" needs "key_file"`)
	}
	_, err := e.route()
	return err
}

// dial connects and logs in. The connection is closed when ctx ends.
func (e Endpoint) dial(ctx context.Context) (*ssh.Client, error) {
	route, err := e.route()
	if err != nil {
		return nil, err
	}
	if err := acl.CheckWriters(e.KnownHosts); err != nil { // the configuration does not name the default file
		return nil, fmt.Errorf(`%w: "known_hosts": %w`, connect.ErrAuthentication, err)
	}
	signers, err := e.signers(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connect.ErrAuthentication, err)
	}
	signers, advice := e.withCertificates(signers)
	var client *ssh.Client
	dial := new(net.Dialer).DialContext
	for _, h := range route {
		config := &ssh.ClientConfig{User: h.user, Auth: []ssh.AuthMethod{ssh.PublicKeys(signers...)}}
		config.KeyExchanges = keyExchanges()
		if err := verifyHostKey(config, e.KnownHosts, h.address); err != nil {
			return nil, fmt.Errorf(`%w: reading "known_hosts": %w; the file must list the key of %s`, connect.ErrAuthentication, err, h.address)
		}
		conn, err := dial(ctx, "tcp", h.address)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			client, err = logIn(conn, h.address, config)
		}
		switch {
		case err == nil:
			dial = client.DialContext
		case errors.Is(err, connect.ErrAuthentication):
			if cause := errors.Unwrap(err); cause != nil { // without "ssh: handshake failed"
				return nil, cause
			}
			return nil, err
		// Package ssh has no error values for these. The second is sshd's MaxAuthTries.
		case strings.Contains(err.Error(), "unable to authenticate"), strings.Contains(err.Error(), "authentication failures"):
			return nil, fmt.Errorf(`%w: %s rejected user %s with %s; %s`,
				connect.ErrAuthentication, h.address, h.user, cmp.Or(e.KeyFile, "the keys of ssh-agent"), advice)
		case ctx.Err() != nil:
			return nil, stall.Timeout(fmt.Errorf(`%s did not respond within "timeout"; check the network, the state of the host and its sshd, and %s`,
				h.address, h.settingNames))
		case errors.As(err, new(*ssh.AlgorithmNegotiationError)):
			return nil, fmt.Errorf("connecting to %s: %w; allow one of mqhk's algorithms in the host's sshd_config", h.address, err)
		default:
			return nil, fmt.Errorf("connecting to %s: %w; check %s, and that sshd is running", h.address, err, h.settingNames)
		}
	}
	return client, nil
}

// keyExchanges adds the large Diffie-Hellman groups to the defaults of package ssh, because a
// hardened server may allow no others. The one default with SHA-1 stays last.
func keyExchanges() []string {
	return append(ssh.SupportedAlgorithms().KeyExchanges, ssh.InsecureKeyExchangeDH14SHA1)
}

func logIn(conn net.Conn, address string, config *ssh.ClientConfig) (*ssh.Client, error) {
	c, channels, requests, err := ssh.NewClientConn(conn, address, config)
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(c, channels, requests), nil
}

// signers returns the user's keys. Those of ssh-agent can be used until ctx ends.
func (e Endpoint) signers(ctx context.Context) ([]ssh.Signer, error) {
	if e.KeyFile == "" {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", os.Getenv("SSH_AUTH_SOCK"))
		if err != nil {
			return nil, fmt.Errorf(`cannot reach ssh-agent: %w; set "key_file", or SSH_AUTH_SOCK in the environment`, err)
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		signers, err := agent.NewClient(conn).Signers()
		if err != nil {
			return nil, err
		}
		if len(signers) == 0 {
			return nil, errors.New(`ssh-agent has no keys; run ssh-add, or set "key_file"`)
		}
		return signers, nil
	}
	pem, err := textfile.Read(e.KeyFile)
	if err != nil {
		return nil, fmt.Errorf(`reading "key_file": %w`, err)
	}
	if err := acl.CheckPrivate(e.KeyFile); err != nil {
		return nil, fmt.Errorf(`reading "key_file": %w`, err)
	}
	signer, err := ssh.ParsePrivateKey(pem)
	if errors.As(err, new(*ssh.PassphraseMissingError)) {
		signer, err = ssh.ParsePrivateKeyWithPassphrase(pem, []byte(e.Passphrase))
		if err != nil {
			return nil, fmt.Errorf(`cannot decrypt %s: "passphrase" is missing or wrong`, e.KeyFile)
		}
	}
	if err != nil {
		return nil, fmt.Errorf(`%s: %w; "key_file" must name a private key`, e.KeyFile, err)
	}
	return []ssh.Signer{signer}, nil
}
