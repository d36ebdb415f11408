package rest

import (
	"context"
	"crypto/tls"
	"net/http/httptrace"
	"sync/atomic"
)

// progress says how far a request has got. A server sends the same TLS alert whether it lacks
// a common cipher suite or a client certificate, so only the moment tells them apart.
type progress struct {
	handshakeStarted, certificateRequested, connected atomic.Bool
}

type progressKey struct{}

// track returns the context for the request.
func (p *progress) track(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(context.WithValue(ctx, progressKey{}, p), &httptrace.ClientTrace{
		TLSHandshakeStart: func() { p.handshakeStarted.Store(true) },
		GotConn:           func(httptrace.GotConnInfo) { p.connected.Store(true) },
	})
}

// trackCertificateRequests makes config note that the server asks for a client certificate. It
// chooses the certificate as package tls does.
func trackCertificateRequests(config *tls.Config) {
	config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if p, ok := request.Context().Value(progressKey{}).(*progress); ok {
			p.certificateRequested.Store(true)
		}
		for _, certificate := range config.Certificates {
			if request.SupportsCertificate(&certificate) == nil {
				return &certificate, nil
			}
		}
		return new(tls.Certificate), nil
	}
}
