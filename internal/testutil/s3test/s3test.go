// Package s3test runs an S3 server for tests, behind a TCP proxy that can
// break connections.
package s3test

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The bucket and credentials of every server.
const (
	Bucket    = "mq-archive"
	AccessKey = "TESTACCESSKEY"
	SecretKey = "test-secret-key-value"
)

// Server is a running S3 server.
type Server struct {
	Endpoint string // URL of the proxy
	Dir      string // the bucket's directory, in which each object is a file

	mu       sync.Mutex
	fault    Fault
	down     bool
	requests []string
}

// Fault says how the proxy breaks connections. The zero value breaks none.
type Fault struct {
	// AfterSent and AfterReceived are the number of bytes, sent or received by the client
	// since the start of a request, after which the connection breaks.
	AfterSent, AfterReceived int
	// Stall keeps the connection open, without forwarding data, instead of closing it.
	Stall bool
	// StayDown also breaks all later requests.
	StayDown bool
}

// Start starts versitygw with one empty bucket, and stops it when the test ends.
func Start(tb testing.TB) *Server {
	tb.Helper()
	binary := program.Require(tb, "versitygw")
	root, err := os.MkdirTemp("", "s3") //nolint:usetesting // the path of a socket must be short
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(root) })
	s := &Server{Dir: filepath.Join(root, "data", Bucket)}
	socket := filepath.Join(root, "socket")
	metadata := filepath.Join(root, "metadata")
	versions := filepath.Join(root, "versions")
	for _, dir := range []string{s.Dir, metadata, versions} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			tb.Fatal(err)
		}
	}
	var output bytes.Buffer
	cmd := exec.CommandContext(tb.Context(), binary, "--quiet", "--keep-alive", "--port", socket, "--access", AccessKey, "--secret", SecretKey,
		"posix", "--sidecar", metadata, "--versioning-dir", versions, filepath.Dir(s.Dir))
	cmd.Stdout = &output
	cmd.Stderr = &output
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }()
	tb.Cleanup(func() { testrun.Receive(tb, exited) })
	testrun.Until(tb, "versitygw listens", func() bool {
		select {
		case <-exited:
			tb.Fatalf("versitygw exited: %s", &output)
		default:
		}
		conn, err := new(net.Dialer).DialContext(tb.Context(), "unix", socket)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	})
	s.startProxy(tb, "unix", socket)
	return s
}

func (s *Server) newClient() (*minio.Client, error) {
	return minio.New(strings.TrimPrefix(s.Endpoint, "http://"), &minio.Options{Creds: credentials.NewStaticV4(AccessKey, SecretKey, "")})
}

// Empty deletes all objects in [Bucket].
func (s *Server) Empty(ctx context.Context) error {
	client, err := s.newClient()
	if err != nil {
		return err
	}
	for object := range client.ListObjectsIter(ctx, Bucket, minio.ListObjectsOptions{Recursive: true}) {
		if object.Err != nil {
			return object.Err
		}
		if err := client.RemoveObject(ctx, Bucket, object.Key, minio.RemoveObjectOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// SetFault replaces the fault.
func (s *Server) SetFault(fault Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = fault
	s.down = false
}

// TakeRequests returns the method and URL of each request since the previous call.
func (s *Server) TakeRequests() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	requests := s.requests
	s.requests = nil
	return requests
}

func (s *Server) startProxy(tb testing.TB, network, address string) {
	tb.Helper()
	ctx := tb.Context()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	s.Endpoint = "http://" + listener.Addr().String()
	var wg sync.WaitGroup
	tb.Cleanup(func() {
		_ = listener.Close()
		testrun.Wait(tb, &wg)
	})
	wg.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := new(net.Dialer).DialContext(ctx, network, address)
			if err != nil {
				_ = client.Close()
				continue
			}
			c := &connection{Server: s}
			done := make(chan struct{}, 2)
			wg.Go(func() { c.forward(server, client, true); done <- struct{}{} })
			wg.Go(func() { c.forward(client, server, false); done <- struct{}{} })
			wg.Go(func() {
				select {
				case <-done:
				case <-ctx.Done():
				}
				_ = client.Close()
				_ = server.Close()
			})
		}
	})
}

// connection is the state of one proxied connection. Server.mu guards it.
type connection struct {
	*Server
	sent, received int // since the start of the current request
}

var requestLine = lazyregexp.New(`^((?:GET|HEAD|PUT|POST|DELETE) /\S*) HTTP/1.1\r\n`)

func (c *connection) forward(dst io.Writer, src io.Reader, fromClient bool) {
	buf := make([]byte, 32<<10)
	for {
		n, err := src.Read(buf)
		broken, stall := c.count(buf[:n], fromClient)
		if broken {
			if stall {
				_, _ = io.Copy(io.Discard, src)
			}
			return
		}
		if _, writeErr := dst.Write(buf[:n]); err != nil || writeErr != nil {
			return
		}
	}
}

// count records data and reports whether the connection breaks before it is forwarded.
func (c *connection) count(data []byte, fromClient bool) (broken, stall bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(data) == 0 {
		return false, false
	}
	if !fromClient {
		c.received += len(data)
	} else {
		if match := requestLine.FindSubmatch(data); match != nil {
			c.requests = append(c.requests, string(match[1]))
			c.sent = 0
			c.received = 0
		}
		c.sent += len(data)
	}
	broken = c.down || c.fault.AfterSent > 0 && c.sent > c.fault.AfterSent || c.fault.AfterReceived > 0 && c.received > c.fault.AfterReceived
	c.down = broken && c.fault.StayDown
	return broken, c.fault.Stall
}
