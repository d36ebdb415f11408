// Package tlsconfig builds the TLS settings of connections, stores and notification channels.
package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/mqhk/mqhk/internal/textfile"
)

// New returns the settings of a client that trusts the certificates in caFile or, if caFile
// is empty, those of the operating system.
func New(caFile string) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if caFile == "" {
		return config, nil
	}
	pem, err := textfile.Read(caFile)
	if err != nil {
		return nil, fmt.Errorf(`"ca_file": %w`, err)
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf(`"ca_file": %s has no certificate in PEM format`, caFile)
	}
	return config, nil
}
