package rest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/tlsconfig"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// issue signs a certificate for a new key. It is self-signed if issuer is nil, and valid today unless it has dates.
func issue(t *testing.T, template x509.Certificate, issuer *tls.Certificate) *tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if template.NotAfter.IsZero() {
		template.NotBefore = time.Now().Add(-time.Hour)
		template.NotAfter = time.Now().Add(time.Hour)
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: &template, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, &template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: append([][]byte{der}, issuer.Certificate...), PrivateKey: key, Leaf: leaf}
}

func writeCAFile(t *testing.T, path string, certificates ...*tls.Certificate) {
	t.Helper()
	var content []byte
	for _, c := range certificates {
		content = append(content, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Leaf.Raw})...)
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func named(commonName string) x509.Certificate {
	return x509.Certificate{Subject: pkix.Name{CommonName: commonName}}
}

func authority(commonName string) x509.Certificate {
	return x509.Certificate{Subject: pkix.Name{CommonName: commonName}, IsCA: true, BasicConstraintsValid: true}
}

// Each kind of certificate meets each kind of ca_file. The outcome is that of package tls, except
// for a certificate that is valid, is in the file, and has the host only as its CN.
func TestServerCertificates(t *testing.T) {
	testrun.Integration(t)
	root := issue(t, authority("root"), nil)
	issuers := map[string]*tls.Certificate{"itself": nil, "root": root, "intermediate": issue(t, authority("intermediate"), root)}
	now := time.Now()
	kinds := []struct {
		name                 string
		change               func(*x509.Certificate)
		isException, hasName bool
	}{
		{"CN", func(*x509.Certificate) {}, true, false},
		{"CN in capitals", func(c *x509.Certificate) { c.Subject.CommonName = strings.ToUpper(c.Subject.CommonName) }, true, false},
		{"other CN", func(c *x509.Certificate) { c.Subject.CommonName += ".example.com" }, false, false},
		{"wildcard CN", func(c *x509.Certificate) { c.Subject.CommonName = "*" }, false, false},
		{"expired", func(c *x509.Certificate) { c.NotAfter = now.Add(-time.Hour) }, false, false},
		{"not yet valid", func(c *x509.Certificate) { c.NotBefore, c.NotAfter = now.Add(time.Hour), now.Add(2*time.Hour) }, false, false},
		{"for a client", func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }, false, false},
		{"other SAN", func(c *x509.Certificate) { c.DNSNames = []string{"other.example.com"} }, false, true},
		{"mail address as SAN", func(c *x509.Certificate) { c.EmailAddresses = []string{"zosmf@example.com"} }, false, true},
		{"SAN", func(c *x509.Certificate) {
			c.DNSNames = []string{"localhost"}
			c.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)}
		}, false, true},
	}
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	for _, host := range []string{"localhost", "127.0.0.1"} {
		twin := issue(t, named(host), root) // such as the server's previous certificate
		for _, kind := range kinds {
			for issuerName, issuer := range issuers {
				template := named(host)
				kind.change(&template)
				own := issue(t, template, issuer)
				server, settings := startServer(t, &tls.Config{Certificates: []tls.Certificate{*own}}, func(http.ResponseWriter, *http.Request) {})
				settings.URL = strings.Replace(server.URL, "127.0.0.1", host, 1)
				settings.CAFile = caFile
				for files, trusted := range map[string][]*tls.Certificate{
					"root": {root}, "twin": {twin}, "root and twin": {root, twin}, "own": {own}, "twin and own": {twin, own},
				} {
					writeCAFile(t, caFile, trusted...)
					want := isAcceptedByGo(t, caFile, host, server.Listener.Addr()) || kind.isException && strings.HasSuffix(files, "own")
					_, err := newClient(t, settings, new(Logins)).Do(t.Context(), post)
					name := fmt.Sprintf("%s, %s, signed by %s, ca_file with %s", host, kind.name, issuerName, files)
					switch {
					case (err == nil) != want:
						t.Errorf("%s: got %v, want success: %t", name, err, want)
					case err != nil && (!errors.Is(err, connect.ErrAuthentication) || strings.Contains(err.Error(), "ALTNAME") == kind.hasName):
						t.Errorf("%s: wrong advice: %v", name, err)
					}
				}
				server.Close()
			}
		}
	}
}

// isAcceptedByGo connects as stores and notification channels do.
func isAcceptedByGo(t *testing.T, caFile, host string, address net.Addr) bool {
	t.Helper()
	config, err := tlsconfig.New(caFile)
	if err != nil {
		t.Fatal(err)
	}
	config.ServerName = host
	conn, err := (&tls.Dialer{Config: config}).DialContext(t.Context(), "tcp", address.String())
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// Before TLS 1.3, the alert is "handshake failure" for either cause (RFC 5246, 7.4.1.3 and 7.4.6).
func TestRefusedHandshake(t *testing.T) {
	const suite, clientCertificate = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", `"cert_file"`
	onlyRSA := []uint16{tls.TLS_RSA_WITH_AES_256_GCM_SHA384}
	for name, test := range map[string]struct {
		config         *tls.Config
		want, unwanted string
	}{
		"RSA key exchange":   {&tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: onlyRSA}, suite, clientCertificate},
		"both":               {&tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: onlyRSA, ClientAuth: tls.RequireAnyClientCert}, suite, clientCertificate},
		"TLS 1.1":            {&tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}, suite, clientCertificate},
		"client certificate": {&tls.Config{MaxVersion: tls.VersionTLS12, ClientAuth: tls.RequireAnyClientCert}, clientCertificate, suite},
	} {
		_, settings := startServer(t, test.config, func(http.ResponseWriter, *http.Request) {})
		_, err := newClient(t, settings, new(Logins)).Do(t.Context(), post)
		if !errors.Is(err, connect.ErrNotSent) || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), test.unwanted) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
