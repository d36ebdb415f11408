// Package tlsconfig builds the TLS settings of connections, stores and notification channels.
package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"

	"github.com/mqhk/mqhk/internal/textfile"
)

// New returns the settings of a client that trusts the certificates in caFile or, if caFile
// is empty, those of the operating system.
func New(caFile string) (*tls.Config, error) {
	certificates, err := ReadCAFile(caFile)
	if err != nil {
		return nil, err
	}
	return Trusting(certificates), nil
}

// Trusting is like [New], for the result of [ReadCAFile].
func Trusting(certificates []*x509.Certificate) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(certificates) > 0 {
		config.RootCAs = x509.NewCertPool()
	}
	for _, certificate := range certificates {
		config.RootCAs.AddCert(certificate)
	}
	return config
}

// ReadCAFile returns at least one certificate, unless caFile is empty. Like
// [x509.CertPool.AppendCertsFromPEM], it skips what it cannot parse.
func ReadCAFile(caFile string) ([]*x509.Certificate, error) {
	if caFile == "" {
		return nil, nil
	}
	content, err := textfile.Read(caFile)
	if err != nil {
		return nil, fmt.Errorf(`"ca_file": %w`, err)
	}
	var certificates []*x509.Certificate
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err == nil && block.Type == "CERTIFICATE" && len(block.Headers) == 0 {
			certificates = append(certificates, certificate)
		}
	}
	if len(certificates) == 0 {
		return nil, fmt.Errorf(`"ca_file": %s has no certificate in PEM format`, caFile)
	}
	return certificates, nil
}
