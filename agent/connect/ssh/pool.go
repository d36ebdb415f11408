// Package ssh is the transport to a host with an SSH server.
//
// A [Client] runs programs and opens SFTP sessions, and needs only a POSIX sh on the
// host. [Client.Host] adds what Multiplatforms needs. The clients of a [Pool] share one
// connection for each [Endpoint].
package ssh

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/mqhk/mqhk/agent/connect"
)

const (
	// defaultIdleTime is how long an unused connection stays open. It bridges the gaps
	// between the readers of a run.
	defaultIdleTime = 30 * time.Second
	// rejectionTime is how long an authentication failure is reported without another
	// attempt, so that the other targets of a run do not get the account locked.
	rejectionTime = time.Minute
	// maxSessions stays below 10, the default of MaxSessions in sshd_config, to leave
	// room for the spare session and for one that the server has yet to free.
	maxSessions = 8
	// maxStreams limits the sessions that stay open while their user runs other commands.
	// If they could take all sessions, those commands would wait forever.
	maxStreams = 5
)

// Endpoint is a server and the credentials for it.
type Endpoint struct {
	Host       string
	Port       int
	User       string
	KeyFile    string // empty to use ssh-agent
	Passphrase string // of KeyFile
	KnownHosts string // path of the known_hosts file
	JumpHost   string // [user@]host[:port]; optional
}

// Settings configure a [Client].
type Settings struct {
	Endpoint
	// SudoUser, if set, is the user who runs all programs. It does not apply to SFTP.
	SudoUser string
	// Timeout limits connecting, the wait for the reply to a keep-alive request, and a
	// [Client.Run] whose context has no deadline. The default is [connect.DefaultTimeout].
	Timeout time.Duration
}

// Pool holds the open connections. The zero value is ready for use. It need not be
// closed: a connection is closed shortly after its last use.
type Pool struct {
	idleTime time.Duration // replaces defaultIdleTime in tests

	mu      sync.Mutex
	servers map[Endpoint]*server
}

// Client returns a client for one target. It does not connect.
func (p *Pool) Client(s Settings) *Client {
	s.Timeout = cmp.Or(s.Timeout, connect.DefaultTimeout)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.servers == nil {
		p.servers = map[Endpoint]*server{}
	}
	if p.servers[s.Endpoint] == nil {
		p.servers[s.Endpoint] = &server{
			endpoint: s.Endpoint, idleTime: cmp.Or(p.idleTime, defaultIdleTime),
			sessions: make(chan struct{}, maxSessions), streams: make(chan struct{}, maxStreams),
		}
	}
	return &Client{settings: s, server: p.servers[s.Endpoint]}
}

// server is the state that the clients of one endpoint share.
type server struct {
	endpoint          Endpoint
	idleTime          time.Duration
	sessions, streams chan struct{} // semaphores
	removesIPC        atomic.Bool   // see [Client.LogoutRemovesIPC]

	mu       sync.Mutex
	conn     *connection // the latest one, which may have failed; nil at first
	users    int
	releases int // identifies the latest idle timer
}

// connection is one attempt to connect, and the resulting connection.
type connection struct {
	close   context.CancelFunc
	closed  <-chan struct{}
	timeout time.Duration
	spare   chan *ssh.Session // an unused session; see [connection.confirm]

	dialed      chan struct{} // closed when the following fields are set
	client      *ssh.Client
	err         error
	dialedAt    time.Time
	certificate []byte // the content of the user's certificate file, if any
}

// hold keeps the connection open until release is called.
func (s *server) hold() (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.users++
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.releases++
		s.users--
		if s.users == 0 {
			latest := s.releases
			time.AfterFunc(s.idleTime, func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				if s.users == 0 && s.releases == latest && s.conn != nil {
					s.conn.close()
				}
			})
		}
	})
}

// connect returns the open connection, and dials if there is none. Concurrent callers
// share one attempt, which therefore does not end with the context of any of them.
func (s *server) connect(ctx context.Context, timeout time.Duration) (*connection, error) {
	s.mu.Lock()
	if s.conn == nil || s.conn.needsDial(s.endpoint) {
		lifetime, cancel := context.WithCancel(context.WithoutCancel(ctx))
		s.conn = &connection{close: cancel, closed: lifetime.Done(), timeout: timeout, spare: make(chan *ssh.Session, 1), dialed: make(chan struct{})}
		go s.conn.dialAndKeepAlive(lifetime, s.endpoint, timeout)
	}
	c := s.conn
	s.mu.Unlock()
	select {
	case <-c.dialed:
		return c, c.err
	case <-ctx.Done():
		return nil, fmt.Errorf("connecting to %s: %w", s.endpoint.Host, context.Cause(ctx))
	}
}

func (c *connection) needsDial(e Endpoint) bool {
	if isClosed(c.dialed) && c.err != nil {
		certificate, _ := os.ReadFile(e.certificateFile())
		isRenewed := !bytes.Equal(certificate, c.certificate)
		return isRenewed || !errors.Is(c.err, connect.ErrAuthentication) || time.Since(c.dialedAt) > rejectionTime
	}
	return isClosed(c.closed)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// dialAndKeepAlive sends keep-alive requests until the connection is closed. It closes a
// connection that does not reply, which ends everything that waits for it.
func (c *connection) dialAndKeepAlive(ctx context.Context, e Endpoint, timeout time.Duration) {
	defer c.close()
	watchdog := time.AfterFunc(timeout, c.close)
	defer watchdog.Stop()
	c.certificate, _ = os.ReadFile(e.certificateFile()) // dial reports an error
	c.client, c.err = e.dial(ctx)
	c.dialedAt = time.Now()
	close(c.dialed)
	if c.err != nil {
		return
	}
	go func() {
		_ = c.client.Wait() // the sessions report the failure
		c.close()
	}()
	for {
		watchdog.Stop()
		select {
		case <-ctx.Done():
			return
		case <-time.After(timeout / 4):
		}
		watchdog.Reset(timeout)
		if _, _, err := c.client.SendRequest("keepalive@openssh.com", true, nil); err != nil {
			return
		}
	}
}

// newSession returns an unused session. If the server refuses it, the error is an
// [*ssh.OpenChannelError]. After any other error the connection is closed.
func (c *connection) newSession() (*ssh.Session, error) {
	select {
	case session := <-c.spare:
		return session, nil
	default:
	}
	return c.openSession()
}

func (c *connection) openSession() (*ssh.Session, error) {
	watchdog := time.AfterFunc(c.timeout, c.close) // a server may answer only the keep-alive requests
	defer watchdog.Stop()
	session, err := c.client.NewSession()
	if err != nil && !isRefused(err) {
		c.close()
	}
	return session, err
}

func isRefused(err error) bool { return errors.As(err, new(*ssh.OpenChannelError)) }

// confirm reports whether the connection still works, and so whether a session that has
// just ended delivered all its output. The exit status does not prove that: sshd may send
// it before the last output, and package ssh reports a lost connection as end of file.
//
// The test is to open a session. The next command uses it, so no round trip is lost.
func (c *connection) confirm() bool {
	session, err := c.openSession()
	if err != nil {
		return isRefused(err)
	}
	select {
	case c.spare <- session:
	default:
		_ = session.Close() // it was never used
	}
	return true
}
