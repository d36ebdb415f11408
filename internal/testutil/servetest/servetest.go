// Package servetest runs the server of "mqhk sim serve" for tests.
package servetest

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/server"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Server is a running server. It stops when the test ends.
type Server struct {
	URL, CAFile                  string // the certificate is valid for localhost and 127.0.0.1
	User, Password, PasswordFile string
	CertFile, KeyFile            string // a client certificate of User
	Estate                       string // directory

	mu       sync.Mutex
	requests []Request
}

// Request is a line of the server's log. It is written before the response is sent.
type Request struct {
	User, Method, Path string
	Job                string
	Command            string // several commands are separated by "; "
	Status             int
	Changes            bool
}

// NewEstate creates an estate and returns its directory. Without specs, it has the
// queue-sharing group QSG1 with the members QM01 and QM02 and the backup member QMBK.
func NewEstate(tb testing.TB, specs ...sim.Spec) string {
	tb.Helper()
	if len(specs) == 0 {
		specs = []sim.Spec{sim.ZOS{Name: "QSG1", Members: []string{"QM01", "QM02"}, BackupMember: "QMBK"}}
	}
	dir := filepath.Join(tb.TempDir(), "estate")
	e, err := sim.Create(tb.Context(), dir, sim.Settings{Zone: "Europe/Berlin", Start: time.Date(2026, time.March, 2, 8, 0, 0, 0, time.UTC), NoSync: true})
	check(tb, err)
	for _, spec := range specs {
		check(tb, e.Add(tb.Context(), spec))
	}
	check(tb, e.Close(tb.Context()))
	return dir
}

// Start serves the estate on a free loopback port. The test must not keep the estate open
// during a request. The functions in configure may change the options, such as BackupDelay.
func Start(tb testing.TB, estate string, configure ...func(*server.Options)) *Server {
	tb.Helper()
	dir := tb.TempDir()
	s := &Server{
		Estate: estate, User: "MQHK", Password: "pw-" + rand.Text(), PasswordFile: filepath.Join(dir, "password"),
		CertFile: filepath.Join(dir, "client.pem"), KeyFile: filepath.Join(dir, "client.key"),
	}
	check(tb, os.WriteFile(s.PasswordFile, []byte(s.Password+"\n"), 0o600))
	opts := server.Options{
		Estate: estate, Listen: "127.0.0.1:0", User: s.User, Password: s.Password,
		ClientCAs: s.createClientCertificate(tb), Log: slog.New(slog.NewJSONHandler(logWriter{s}, nil)),
	}
	for _, fn := range configure {
		fn(&opts)
	}
	listening, err := server.Listen(tb.Context(), opts)
	check(tb, err)
	s.URL = listening.URL
	s.CAFile = listening.CAFile
	// Unlike tb.Context, ctx is still valid while the test's later cleanups close their clients.
	ctx, stop := context.WithCancel(context.WithoutCancel(tb.Context()))
	done := make(chan error, 1)
	go func() { done <- listening.Serve(ctx) }()
	tb.Cleanup(func() {
		stop()
		check(tb, testrun.Receive(tb, done))
	})
	return s
}

// Requests returns the requests so far.
func (s *Server) Requests() []Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

// Client returns a client that trusts the server and sends no credentials.
func (s *Server) Client(tb testing.TB) *http.Client {
	tb.Helper()
	ca, err := os.ReadFile(s.CAFile)
	check(tb, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}, Timeout: 2 * time.Minute}
	tb.Cleanup(client.CloseIdleConnections)
	return client
}

// Update opens the estate for changes, as another process would, and calls fn.
func (s *Server) Update(tb testing.TB, fn func(*sim.Estate) error) {
	tb.Helper()
	e, err := sim.Open(tb.Context(), s.Estate)
	check(tb, err)
	defer func() { check(tb, e.Close(tb.Context())) }()
	check(tb, fn(e))
}

// createClientCertificate writes a self-signed certificate and returns a pool with it.
func (s *Server) createClientCertificate(tb testing.TB) *x509.CertPool {
	tb.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(tb, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: s.User}, NotBefore: time.Now().AddDate(0, 0, -1), NotAfter: time.Now().AddDate(0, 0, 2)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(tb, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	check(tb, err)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	check(tb, os.WriteFile(s.CertFile, certificate, 0o600))
	check(tb, os.WriteFile(s.KeyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600))
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(certificate)
	return pool
}

// logWriter receives the server's log, one JSON record at a time.
type logWriter struct{ server *Server }

func (w logWriter) Write(line []byte) (int, error) {
	var request Request
	err := json.Unmarshal(line, &request)
	if request.Method != "" {
		w.server.mu.Lock()
		defer w.server.mu.Unlock()
		w.server.requests = append(w.server.requests, request)
	}
	return len(line), err
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
