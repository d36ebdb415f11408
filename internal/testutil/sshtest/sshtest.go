// Package sshtest runs a real OpenSSH server on the loopback interface. It accepts the
// user who runs the test, who needs a login shell.
//
// The package listens itself and starts "sshd -i" for each connection, as inetd does, so
// that the port is certain to be free. To cut or delay connections, use package netproxy.
package sshtest

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Options configure a server. All are optional.
type Options struct {
	Path        string // a directory to put first in PATH
	SFTP        string // the command line of the SFTP subsystem; OpenSSH's sftp-server by default
	Shell       string // the login shell; /bin/sh by default
	LoginScript string // sh commands that run before every command
	Config      string // lines of sshd_config, which override the defaults
}

// Server is a running server. It is stopped when the test ends.
type Server struct {
	// Endpoint has the address and the credentials. Its known_hosts file is valid for all
	// ports of 127.0.0.1 that were passed to [Server.Via].
	ssh.Endpoint
	// HostKeys are an Ed25519 and an ECDSA key. Only the first is in known_hosts.
	HostKeys []gossh.PublicKey
	// Dir holds the server's files, such as authorized_keys, and is the home directory.
	Dir string

	tb             testing.TB
	accepted, open atomic.Int64
}

// Start starts a server for an integration test; see [program.Require].
func Start(tb testing.TB, o Options) *Server {
	tb.Helper()
	sshd := program.Require(tb, "sshd", "/usr/sbin")
	if o.SFTP == "" {
		o.SFTP = program.Require(tb, "sftp-server", "/usr/lib/openssh", "/usr/libexec/openssh", "/usr/libexec", "/usr/lib/ssh")
	}
	s := &Server{tb: tb, Dir: tb.TempDir()}
	if os.Geteuid() == 0 { // Debian's sshd needs this directory, which its service creates
		s.must(os.MkdirAll("/run/sshd", 0o755))
	}
	account, err := user.Current()
	s.must(err)
	listener, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", "127.0.0.1:0")
	s.must(err)
	s.Endpoint = ssh.Endpoint{Host: "127.0.0.1", User: account.Username, KeyFile: s.path("id"), KnownHosts: s.path("known_hosts")}
	_, key, err := ed25519.GenerateKey(nil)
	s.must(err)
	s.write("authorized_keys", string(gossh.MarshalAuthorizedKey(s.writeKey("id", key))))
	s.ChangeHostKeys()
	s.Endpoint = s.Via(listener.Addr().(*net.TCPAddr).Port)

	s.write("commands", "")
	s.write("login", fmt.Sprintf(`export HOME='%s' PATH='%s':"$PATH"
printf '%%s\0' "$SSH_ORIGINAL_COMMAND" >>"$HOME/commands"
%s
exec '%s' -c "$SSH_ORIGINAL_COMMAND"
`, s.Dir, cmp.Or(o.Path, s.Dir), o.LoginScript, cmp.Or(o.Shell, "/bin/sh")))
	s.write("sshd_config", o.Config+strings.ReplaceAll(`
HostKey "DIR/host_ed25519"
HostKey "DIR/host_ecdsa"
AuthorizedKeysFile "DIR/authorized_keys"
ForceCommand exec /bin/sh 'DIR/login'
SetEnv "HOME=DIR"
StrictModes no
PermitUserRC no
PasswordAuthentication no
KbdInteractiveAuthentication no
Subsystem sftp `, "DIR", s.Dir)+o.SFTP+"\n")

	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			s.accepted.Add(1)
			s.open.Add(1)
			running.Go(func() { s.serve(sshd, conn.(*net.TCPConn)) })
		}
	})
	tb.Cleanup(func() {
		_ = listener.Close()
		testrun.Wait(tb, &running)
		if log, _ := os.ReadFile(s.path("log")); tb.Failed() {
			tb.Logf("log of sshd:\n%s", log)
		}
	})
	return s
}

// serve runs sshd for one connection, until the connection or the test ends.
func (s *Server) serve(sshd string, conn *net.TCPConn) {
	defer s.open.Add(-1)
	defer conn.Close()
	socket, err := conn.File()
	if err != nil {
		s.tb.Error(err)
		return
	}
	defer socket.Close()
	cmd := exec.CommandContext(s.tb.Context(), sshd, "-i", "-f", s.path("sshd_config"), "-E", s.path("log"))
	cmd.Stdin = socket
	cmd.Stdout = socket
	// sshd and its children exit at the end of their input.
	cmd.Cancel = func() error { _ = conn.CloseWrite(); return conn.CloseRead() }
	_ = cmd.Run() // sshd has a nonzero exit code whenever the client disconnects
}

// Via returns the endpoint for a proxy on another port, and adds it to known_hosts.
func (s *Server) Via(port int) ssh.Endpoint {
	e := s.Endpoint
	e.Port = port
	known, _ := os.ReadFile(e.KnownHosts) // it does not exist at first
	s.write("known_hosts", string(known)+knownhosts.Line([]string{address(e)}, s.HostKeys[0])+"\n")
	return e
}

// Addr returns the server's address as host:port.
func (s *Server) Addr() string { return address(s.Endpoint) }

func address(e ssh.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(e.Port)) }

// Block returns the connection block for an endpoint, with further settings as lines of HCL.
func Block(e ssh.Endpoint, settings ...string) string {
	return fmt.Sprintf("connection \"ssh\" {\nhost = %q\nport = %d\nuser = %q\nkey_file = %q\nknown_hosts = %q\n%s\n}\n",
		e.Host, e.Port, e.User, e.KeyFile, e.KnownHosts, strings.Join(settings, "\n"))
}

// Connections returns the number of TCP connections so far, and how many are still open.
func (s *Server) Connections() (total, open int) { return int(s.accepted.Load()), int(s.open.Load()) }

// Commands returns the command lines that the server received, in order. An SFTP session
// appears as the command line of the subsystem.
func (s *Server) Commands() []string {
	log, err := os.ReadFile(s.path("commands"))
	s.must(err)
	return strings.FieldsFunc(string(log), func(r rune) bool { return r == 0 })
}

// ChangeHostKeys gives the server new keys for later connections. It does not update
// known_hosts.
func (s *Server) ChangeHostKeys() {
	_, first, err := ed25519.GenerateKey(nil)
	s.must(err)
	second, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	s.must(err)
	s.HostKeys = []gossh.PublicKey{s.writeKey("host_ed25519", first), s.writeKey("host_ecdsa", second)}
}

func (s *Server) writeKey(name string, key crypto.Signer) gossh.PublicKey {
	block, err := gossh.MarshalPrivateKey(key, "")
	s.must(err)
	s.write(name, string(pem.EncodeToMemory(block)))
	public, err := gossh.NewPublicKey(key.Public())
	s.must(err)
	return public
}

func (s *Server) path(name string) string { return filepath.Join(s.Dir, name) }

func (s *Server) write(name, content string) {
	s.must(os.WriteFile(s.path(name), []byte(content), 0o600))
}

func (s *Server) must(err error) {
	if err != nil {
		s.tb.Helper()
		s.tb.Fatal(err)
	}
}
