// Package rest is the HTTPS client that the mqweb and z/OSMF transports share.
//
// It follows no redirects, repeats no request that may have changed something, and returns
// only complete responses. It never sends a rejected password again, because RACF and most
// other user registries lock an account after a few failures.
package rest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/tlsconfig"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/textfile"
)

// Settings configure a [Client]. Errors refer to them by their names in a connection block.
type Settings struct {
	URL               string // https://host[:port], optionally with the path of a reverse proxy
	User, Password    string // empty if the client certificate identifies the user
	CAFile            string // PEM file of trusted certificates; empty for those of the operating system
	CertFile, KeyFile string // PEM files of the client certificate and its key; optional
	// Timeout limits one request. The default is [connect.DefaultTimeout].
	Timeout time.Duration
}

// Client sends requests to one server. It is safe for concurrent use.
type Client struct {
	settings  Settings
	transport *http.Transport
	login     *login
}

// idleTimeout is shorter than the 30 seconds after which WebSphere Liberty closes an idle
// connection. A command sent just as the server closes it would have an unknown outcome.
const idleTimeout = 15 * time.Second

// New validates the settings and reads the certificate files. It does not connect.
func New(s Settings, logins *Logins) (*Client, error) {
	u, err := url.Parse(s.URL)
	switch {
	case err != nil || u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(s.URL, "@?#"):
		// An invalid URL may hold a password, so it is not shown.
		return nil, errors.New(`"url" must have the form https://host:port, without a user or password`)
	case (s.User == "") != (s.Password == ""):
		return nil, errors.New(`set both "user" and "password", or neither`)
	case (s.CertFile == "") != (s.KeyFile == ""):
		return nil, errors.New(`set both "cert_file" and "key_file", or neither`)
	case s.User == "" && s.CertFile == "":
		return nil, errors.New(`set "user" and "password", or "cert_file" and "key_file"`)
	}
	config, err := s.tlsConfig(u.Hostname())
	if err != nil {
		return nil, err
	}
	s.URL = strings.TrimRight(s.URL, "/")
	s.Timeout = cmp.Or(s.Timeout, connect.DefaultTimeout)
	return &Client{
		settings: s,
		transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, IdleConnTimeout: idleTimeout,
			DisableCompression: true, MaxResponseHeaderBytes: connect.MaxLine,
		},
		login: logins.get(loginKey{strings.ToLower(u.Hostname()), s.User, s.Password}),
	}, nil
}

func (s Settings) tlsConfig(host string) (*tls.Config, error) {
	trusted, err := tlsconfig.ReadCAFile(s.CAFile)
	if err != nil {
		return nil, err
	}
	config := tlsconfig.Trusting(trusted)
	trustByCommonName(config, host, trusted)
	trackCertificateRequests(config)
	if s.CertFile != "" {
		certificate, err := s.readKeyPair()
		if err != nil {
			return nil, fmt.Errorf(`"cert_file" and "key_file": %w`, err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return config, nil
}

func (s Settings) readKeyPair() (tls.Certificate, error) {
	certificate, err := textfile.Read(s.CertFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(s.KeyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%s and %s: %w", s.CertFile, s.KeyFile, err)
	}
	return pair, acl.CheckPrivate(s.KeyFile)
}

// Settings returns the client's settings, with defaults applied.
func (c *Client) Settings() Settings { return c.settings }

// CloseIdleConnections closes the connections that no request is using.
func (c *Client) CloseIdleConnections() { c.transport.CloseIdleConnections() }

// Auth says how a request identifies the user.
type Auth uint8

// The kinds of [Auth].
const (
	BasicAuth    Auth = iota // the client adds the user and password, if there are any
	PasswordBody             // the body holds the password, as in a login request
	Token                    // the header holds a token; status 401 is then not an error
)

// Request is an HTTP request.
type Request struct {
	Method string
	Path   string // escaped, with a leading slash and any query
	Header http.Header
	Body   []byte
	Auth   Auth
}

// Response is a complete HTTP response.
type Response struct {
	Status int
	Header http.Header
	Body   []byte    // at most [connect.MaxOutput] bytes
	At     time.Time // the server's clock if it sent a Date header, else this machine's
}

// Do sends a request. The error wraps [connect.ErrNotSent] if the server certainly did not
// process it, [connect.ErrAuthentication] if either side rejected the other's identity, and
// [context.DeadlineExceeded] after a timeout. Other HTTP status codes than 401 are not errors.
func (c *Client) Do(ctx context.Context, request Request) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, c.settings.Timeout)
	defer cancel()
	var response Response
	var err error
	if request.Auth == Token || c.settings.Password == "" {
		response, err = c.send(ctx, request)
	} else {
		response, err = c.login.send(ctx, func() (Response, error) { return c.send(ctx, request) })
	}
	switch {
	case errors.Is(err, errPasswordRejected):
		err = authenticationError(`the password of user %s was rejected, or it has expired; correct "password" or its file, then send SIGHUP to a running agent, which does not try again until then`, c.settings.User)
	case err == nil && response.Status == http.StatusUnauthorized && request.Auth != Token:
		err = authenticationError(`the server does not map the certificate in "cert_file" to a user`)
	}
	if err != nil {
		return Response{}, fmt.Errorf("%s: %w", c.settings.URL, err)
	}
	return response, nil
}

func (c *Client) send(ctx context.Context, request Request) (Response, error) {
	reached := new(progress)
	ctx = reached.track(ctx)
	r, err := http.NewRequestWithContext(ctx, request.Method, c.settings.URL+request.Path, bytes.NewReader(request.Body))
	if err != nil {
		return Response{}, connect.NotSent(err)
	}
	maps.Copy(r.Header, request.Header)
	if request.Auth == BasicAuth && c.settings.Password != "" {
		r.SetBasicAuth(c.settings.User, c.settings.Password)
	}
	reply, err := c.transport.RoundTrip(r)
	if err != nil {
		return Response{}, describeError(err, reached)
	}
	defer reply.Body.Close()
	at, err := http.ParseTime(reply.Header.Get("Date"))
	if err != nil {
		at = time.Now()
	}
	response := Response{Status: reply.StatusCode, Header: reply.Header, At: at}
	if reply.StatusCode == http.StatusUnauthorized {
		return response, nil // the rejection must count even if its body is cut off
	}
	response.Body, err = connect.ReadJSON(ctx, reply.Body)
	switch {
	case err != nil:
		return Response{}, fmt.Errorf("the response is incomplete: %w", err)
	case reply.ContentLength < 0 && len(reply.TransferEncoding) == 0:
		return Response{}, errors.New("the response may be incomplete: it has neither a length nor chunked encoding")
	case reply.StatusCode >= http.StatusBadRequest && c.settings.Password != "": // an error page may quote the request
		response.Body = bytes.ReplaceAll(response.Body, []byte(c.settings.Password), []byte("(removed)"))
	}
	return response, nil
}

// cipherAdvice names suites for an RSA key, because old z/OS systems offer only RSA key exchange.
const cipherAdvice = "the server must allow TLS 1.3, or TLS 1.2 with a cipher suite such as " +
	"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 or TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256; mqhk does not use RSA key exchange (TLS_RSA_WITH_...)"

// describeError explains a request that got no response.
func describeError(err error, reached *progress) error {
	var verification *tls.CertificateVerificationError
	var op *net.OpError
	connected := reached.connected.Load()
	isAlert := errors.As(err, &op) && op.Op == "remote error"
	isNegotiating := reached.handshakeStarted.Load() && !reached.certificateRequested.Load() && !connected
	switch {
	case errors.As(err, &verification):
		return describeCertificateError(verification)
	case isAlert && isNegotiating:
		return connect.NotSent(fmt.Errorf("the server refused the TLS handshake (%w); %s", op.Err, cipherAdvice))
	case isAlert && (!connected || strings.Contains(op.Err.Error(), "certificate")):
		// With TLS 1.3, the server's alert arrives after the client has finished its handshake.
		return authenticationError(`the server refused the TLS handshake (%v); if it requires a client certificate, check "cert_file"`, op.Err)
	case isNegotiating && errors.Is(err, io.EOF): // a proxy does the same while its server is down
		return connect.NotSent(connect.Unreachable(fmt.Errorf(`the connection was closed during the TLS handshake; check "url", and that the server is running; %s`, cipherAdvice)))
	case errors.As(err, new(tls.RecordHeaderError)):
		return connect.NotSent(errors.New(`the server does not use TLS on this port; correct "url"`))
	case !connected && errors.Is(err, context.DeadlineExceeded):
		return connect.NotSent(connect.Unreachable(fmt.Errorf(`cannot connect: %w; check "url" and the server, or increase "timeout"`, err)))
	case !connected:
		return connect.NotSent(connect.Unreachable(fmt.Errorf(`cannot connect: %w; check "url", and that the server is running`, err)))
	case errors.Is(err, context.DeadlineExceeded):
		return connect.Unreachable(fmt.Errorf(`no response: %w; check the server, or increase "timeout"`, err))
	}
	return connect.Unreachable(fmt.Errorf("no response: %w", err))
}

func authenticationError(format string, args ...any) error {
	return connect.NotSent(fmt.Errorf("%w: %s", connect.ErrAuthentication, fmt.Sprintf(format, args...)))
}
