package server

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
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/mqhk/mqhk/internal/acl"
)

// issueCertificate returns a server certificate for host, this machine's name and the
// loopback interface, and the file of the CA that signed it. Only the CA is kept in the
// estate, so clients need no new file when the listen address changes.
func issueCertificate(estate, host string) (_ tls.Certificate, caFile string, _ error) {
	caFile = filepath.Join(estate, "server-ca.pem")
	keyFile := filepath.Join(estate, "server-ca.key")
	ca, err := tls.LoadX509KeyPair(caFile, keyFile)
	if errors.Is(err, fs.ErrNotExist) {
		ca, err = createCA(caFile, keyFile)
	}
	if err != nil {
		return tls.Certificate{}, "", fmt.Errorf("%w; delete %s to create a new CA", err, caFile)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "mqhk sim serve"}, NotAfter: time.Now().AddDate(1, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	machine, _ := os.Hostname() // the name is optional
	for _, name := range []string{"localhost", "127.0.0.1", "::1", host, machine} {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else if name != "" {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	certificate, err := sign(template, &ca)
	return certificate, caFile, err
}

func createCA(caFile, keyFile string) (tls.Certificate, error) {
	ca, err := sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: "mqhk simulator CA"}, NotAfter: time.Now().AddDate(30, 0, 0),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true,
	}, nil)
	if err != nil {
		return ca, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(ca.PrivateKey)
	if err != nil {
		return ca, err
	}
	_ = os.Remove(keyFile) // of an earlier CA; Create reports a failure
	f, err := acl.Create(keyFile, 0o600)
	if err != nil {
		return ca, err
	}
	return ca, errors.Join(
		pem.Encode(f, &pem.Block{Type: "PRIVATE KEY", Bytes: key}), f.Close(),
		os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Leaf.Raw}), 0o644),
	)
}

// sign creates a certificate with a new key. It is self-signed if issuer is nil.
func sign(template *x509.Certificate, issuer *tls.Certificate) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	template.NotBefore = time.Now().AddDate(0, 0, -1) // a client's clock may be slow
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}
