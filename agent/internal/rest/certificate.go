package rest

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// trustByCommonName makes config also accept those certificates of ca_file that have the host only
// in their common name (CN), which Go ignores. z/OSMF's sample security job makes such a certificate.
// To have its CA in ca_file is not enough, because that CA may also sign for users, with any CN.
func trustByCommonName(config *tls.Config, host string, caFile []*x509.Certificate) {
	trusted := slices.DeleteFunc(slices.Clone(caFile), func(c *x509.Certificate) bool { return !isOnlyInCommonName(host, c) })
	if len(trusted) == 0 {
		return
	}
	config.InsecureSkipVerify = true // package tls would reject the certificate before it calls VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		chain := state.PeerCertificates // never empty
		options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
		for _, certificate := range chain[1:] {
			options.Intermediates.AddCert(certificate)
		}
		name := cmp.Or(state.ServerName, host) // ServerName may be that of a proxy, and is empty for an IP address
		if !slices.ContainsFunc(trusted, chain[0].Equal) || !isOnlyInCommonName(name, chain[0]) {
			options.DNSName = name
		}
		if _, err := chain[0].Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
		}
		return nil
	}
}

// isOnlyInCommonName reports whether a certificate has no subjectAltName, and the host as its CN.
func isOnlyInCommonName(host string, certificate *x509.Certificate) bool {
	return !hasAltName(certificate) && strings.EqualFold(certificate.Subject.CommonName, strings.TrimSuffix(host, "."))
}

// hasAltName looks at the extension itself, because package x509 parses only some kinds of names.
func hasAltName(certificate *x509.Certificate) bool {
	subjectAltName := asn1.ObjectIdentifier{2, 5, 29, 17}
	for _, extension := range certificate.Extensions {
		if extension.Id.Equal(subjectAltName) {
			return true
		}
	}
	return false
}

// describeCertificateError explains why the server's certificate was rejected.
func describeCertificateError(failure *tls.CertificateVerificationError) error {
	const newCertificate = "give the server a certificate with a subjectAltName (in RACF, RACDCERT GENCERT with ALTNAME)"
	leaf := failure.UnverifiedCertificates[0]
	mismatch, isMismatch := errors.AsType[x509.HostnameError](failure.Err)
	switch {
	case hasAltName(leaf):
		return authenticationError(`cannot verify the server's certificate (%v); check the host name in "url", and set "ca_file" to the certificate of its CA`, failure.Err)
	case isMismatch && !isOnlyInCommonName(mismatch.Host, leaf):
		return authenticationError(`the server's certificate has no subjectAltName, and its CN is %.100q, not %s; %s, or write its CN as the host in "url" and add the server's own certificate to "ca_file"`,
			leaf.Subject.CommonName, mismatch.Host, newCertificate)
	}
	reason := "" // Go's own words would only repeat ours
	if !isMismatch {
		reason = fmt.Sprintf(", and cannot be verified (%v)", failure.Err)
	}
	if errors.As(failure.Err, new(x509.CertificateInvalidError)) { // such as an expired one, for which ca_file is no help
		return authenticationError("the server's certificate has no subjectAltName%s; %s", reason, newCertificate)
	}
	return authenticationError(`the server's certificate has no subjectAltName%s; %s, or add the server's own certificate to "ca_file"; see docs/platforms/mqweb.md#tls`, reason, newCertificate)
}
