package web

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"
)

const (
	password      = "s3cr3t"
	tlsSection    = "tls_server_config:\n  cert_file: cert.pem\n  key_file: key.pem\n"
	clientSection = "  client_auth_type: RequireAndVerifyClientCert\n  client_ca_file: cert.pem\n"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func writeFile(tb testing.TB, path, content string) {
	tb.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		tb.Fatal(err)
	}
}

func usersSection(user string) string {
	return fmt.Sprintf("basic_auth_users:\n  %s: %s\n", user, must(bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)))
}

// writeConfig writes a web configuration and, next to it, a self-signed certificate that
// both the server and a client can use.
func writeConfig(t *testing.T, content string) (file string, cert tls.Certificate) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().AddDate(1, 0, 0), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))})
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "cert.pem"), string(certPEM))
	writeFile(t, filepath.Join(dir, "key.pem"), string(keyPEM))
	writeFile(t, filepath.Join(dir, "web.yml"), content)
	return filepath.Join(dir, "web.yml"), must(tls.X509KeyPair(certPEM, keyPEM))
}

// startServer serves empty pages on a free port. It returns the server and its log file.
func startServer(t *testing.T, configFile string) (*Server, string) {
	logFile := must(os.Create(filepath.Join(t.TempDir(), "log")))
	s := must(Listen(Options{"127.0.0.1:0", configFile}, slog.New(slog.NewTextHandler(logFile, nil))))
	s.Start(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(func() {
		s.Close()
		logFile.Close()
	})
	return s, logFile.Name()
}

func newClient(server tls.Certificate, own ...tls.Certificate) *http.Client {
	roots := x509.NewCertPool()
	roots.AddCert(server.Leaf)
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: own}}}
}

// expectStatus makes a request. A status of 0 means that there is no response.
func expectStatus(t *testing.T, client *http.Client, url string, want int, edits ...func(*http.Request)) {
	t.Helper()
	request := must(http.NewRequestWithContext(context.Background(), http.MethodGet, url, nil))
	for _, edit := range edits {
		edit(request)
	}
	got := 0
	response, err := client.Do(request)
	if err == nil {
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
		got = response.StatusCode
	}
	if got != want {
		t.Errorf("GET %s (Host %s): status %d, error %v; want status %d", url, request.Host, got, err, want)
	}
}

func login(user, password string) func(*http.Request) {
	return func(r *http.Request) { r.SetBasicAuth(user, password) }
}

func withHost(host string) func(*http.Request) { return func(r *http.Request) { r.Host = host } }

func TestListenErrors(t *testing.T) {
	busy := must(net.Listen("tcp", "127.0.0.1:0"))
	defer busy.Close()
	const local, remote = "127.0.0.1:0", "203.0.113.77:9464" // the second is reserved for documentation
	for _, test := range []struct{ address, config, want string }{
		{":9464", "", "--listen :9464: other hosts can reach this address; configure TLS and authentication"},
		{"0.0.0.0:9464", "", "configure TLS and authentication"},
		{"[::]:9464", "", "configure TLS and authentication"},
		{remote, tlsSection, "configure authentication"},
		{remote, usersSection("ops"), "configure TLS with"},
		{remote, tlsSection + "  client_auth_type: RequireAnyClientCert\n", "configure authentication"},
		{remote, tlsSection + "  client_auth_type: RequireAndVerifyClientCert\n", "configure authentication"},
		{remote, tlsSection + "  client_auth_type: VerifyClientCertIfGiven\n  client_ca_file: cert.pem\n", "configure authentication"},
		// These pass the check, and fail only because the host does not have the address.
		{remote, tlsSection + usersSection("ops"), ": bind: "},
		{remote, tlsSection + clientSection, ": bind: "},
		{busy.Addr().String(), "", "--listen " + busy.Addr().String() + ": bind: "},
		{"9464", "", "use HOST:PORT"},
		{local, "basic_auth_users:\n  ops: " + password, `web.yml: basic_auth_users: the password of "ops" is not a bcrypt hash`},
		{local, "basic_auth_users:\n  ops:" + password, `basic_auth_users: write each user as "NAME: HASH"`},
		{local, "tls_server_config: " + password, "line 1: cannot unmarshal"},
		{local, "users: {}\nport: 1", "field users not found"},
		{local, strings.Replace(tlsSection, "cert.pem", "key.pem", 1), "failed to load X509KeyPair"},
		{local, strings.Replace(tlsSection, "key.pem", `"-----BEGIN PRIVATE KEY-----\n`+password+`"`, 1), "(value hidden)"},
	} {
		options := Options{Address: test.address}
		if test.config != "" {
			options.ConfigFile, _ = writeConfig(t, test.config)
		}
		s, err := Listen(options, slog.New(slog.DiscardHandler))
		if err == nil {
			s.Close()
			if test.want != ": bind: " { // some hosts can bind any address
				t.Errorf("%s with %q was accepted", test.address, test.config)
			}
		} else if text := err.Error(); !strings.Contains(text, test.want) || !strings.HasPrefix(text, "--") || strings.Contains(text, "\n") || strings.Contains(text, password) {
			t.Errorf("%s with %q: got %q, want one line with a flag and %q, and no secret", test.address, test.config, text, test.want)
		}
	}
}

func TestForeignHostRefused(t *testing.T) {
	s, _ := startServer(t, "")
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for host, want := range map[string]int{
		"127.0.0.1:9464": 200, "LOCALHOST": 200, "[::1]:8080": 200,
		"evil.example:9464": 403, "localhost.evil.example": 403, "127.0.0.1.evil.example": 403, "192.0.2.1": 403,
	} {
		expectStatus(t, client, s.URL(), want, withHost(host))
	}
}

func TestPasswords(t *testing.T) {
	file, cert := writeConfig(t, tlsSection+usersSection("ops"))
	s, logFile := startServer(t, file)
	client := newClient(cert)
	expectStatus(t, client, s.URL(), 200, login("ops", password), withHost("mq1.example"))
	expectStatus(t, client, s.URL(), 401, login("ops", "wrong"))
	expectStatus(t, client, s.URL(), 401)

	// Users can be replaced without a restart.
	writeFile(t, file, tlsSection+usersSection("audit"))
	expectStatus(t, client, s.URL(), 401, login("ops", password))
	expectStatus(t, client, s.URL(), 200, login("audit", password))

	// The toolkit alone would now accept every request.
	writeFile(t, file, tlsSection)
	expectStatus(t, client, s.URL(), 403)
	expectStatus(t, client, s.URL(), 403, login("audit", password))

	writeFile(t, file, tlsSection+"basic_auth_users: "+password)
	expectStatus(t, client, s.URL(), 0)
	if log := string(must(os.ReadFile(logFile))); strings.Contains(log, password) || !strings.Contains(log, "authentication was removed") {
		t.Errorf("the log has the password, or does not explain the refusal:\n%s", log)
	}
}

// If the toolkit reads the file while an editor has truncated it, it passes on a request
// without credentials, although the file has users before and afterwards.
func TestRequestDuringRewriteRefused(t *testing.T) {
	file, _ := writeConfig(t, usersSection("ops"))
	s := must(Listen(Options{"127.0.0.1:0", file}, slog.New(slog.DiscardHandler)))
	defer s.Close()
	inner := httptest.NewServer(s.checkAccess(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	defer inner.Close()
	expectStatus(t, inner.Client(), inner.URL, 200, login("ops", password))
	expectStatus(t, inner.Client(), inner.URL, 403)
	expectStatus(t, inner.Client(), inner.URL, 403, login("ops", "wrong"))
	expectStatus(t, inner.Client(), inner.URL, 403, login("other", password))
}

func TestClientCertificates(t *testing.T) {
	file, cert := writeConfig(t, tlsSection+clientSection)
	_, other := writeConfig(t, "")
	s, _ := startServer(t, file)
	expectStatus(t, newClient(cert, cert), s.URL(), 200)
	expectStatus(t, newClient(cert, other), s.URL(), 0)
	expectStatus(t, newClient(cert), s.URL(), 0)

	writeFile(t, file, tlsSection)
	expectStatus(t, newClient(cert), s.URL(), 403)
}
