// Package s3store implements stores of kind "s3". Such a store keeps the copies and their
// manifests in a bucket of Amazon S3 or a compatible server, under the same names as in a
// directory store. It keeps nothing on the local machine.
package s3store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/mqhk/mqhk/agent/internal/tlsconfig"
	"github.com/mqhk/mqhk/agent/store"
)

// Config says how to reach a bucket. Errors refer to its fields by their names in a store
// block.
type Config struct {
	Endpoint  string // URL of the server
	AllowHTTP bool   // Endpoint may begin with http://
	Bucket    string // must exist
	Prefix    string // directory of the store in the bucket; may be empty
	Region    string // if empty, the server is asked
	// AccessKey and SecretKey are the credentials. If both are empty, the credentials come
	// from the AWS environment variables, the AWS credentials file or the instance role.
	AccessKey, SecretKey string
	CAFile               string        // PEM certificates that replace those of the system
	Timeout              time.Duration // longest time without progress; zero means DefaultTimeout
}

// DefaultTimeout is the default time after which a stalled connection fails.
const DefaultTimeout = 20 * time.Second

const (
	maxAttempts    = 3                // per request
	outageDuration = 30 * time.Second // see outageTransport
	roleTimeout    = 5 * time.Second  // for the instance metadata service, which most machines lack
)

// Store is a store in a bucket.
type Store struct {
	*store.Repository
	bucket store.Bucket
}

var _ store.Remote = (*Store)(nil)

// New returns a store in the bucket that config describes, with the other settings of
// repository. It does not connect to the server.
func New(config Config, repository store.Config) (*Store, error) {
	bucket, err := NewBucket(config)
	if err != nil {
		return nil, fmt.Errorf("store %s: %w", repository.Name, err)
	}
	repository.Bucket = bucket
	repo, err := store.NewRepository(repository)
	if err != nil {
		return nil, err
	}
	return &Store{repo, bucket}, nil
}

// Location implements [store.Remote].
func (s *Store) Location() string { return s.bucket.Location() }

// Ping implements [store.Remote].
func (s *Store) Ping(ctx context.Context) error {
	for _, err := range s.bucket.List(ctx, "", "") {
		return err
	}
	return nil
}

// NewBucket validates config and returns a client. It does not connect to the server.
func NewBucket(config Config) (store.Bucket, error) {
	config.Timeout = cmp.Or(config.Timeout, DefaultTimeout)
	config.Prefix = strings.Trim(config.Prefix, "/")
	endpoint, err := url.Parse(config.Endpoint)
	switch {
	// The error does not quote the endpoint, which might contain a password.
	case err != nil || endpoint.Scheme != "https" && endpoint.Scheme != "http" || endpoint.Host == "" ||
		strings.TrimSuffix(config.Endpoint, "/") != endpoint.Scheme+"://"+endpoint.Host:
		return nil, errors.New(`"endpoint" must be https://HOST or https://HOST:PORT, such as "https://s3.eu-west-1.amazonaws.com"`)
	case endpoint.Scheme == "http" && !config.AllowHTTP:
		return nil, errors.New(`"endpoint" uses plain HTTP, which others can read and modify; use https:// or set allow_http = true`)
	case s3utils.CheckValidBucketName(config.Bucket) != nil:
		return nil, fmt.Errorf(`"bucket" %q is not a bucket name; put any path in "prefix"`, config.Bucket)
	case config.Prefix == "." || config.Prefix != "" && !fs.ValidPath(config.Prefix):
		return nil, fmt.Errorf(`"prefix" %q must not have an empty element, "." or ".."`, config.Prefix)
	case (config.AccessKey == "") != (config.SecretKey == ""):
		return nil, errors.New(`set both "access_key" and "secret_key", or neither to use the AWS environment or instance role`)
	}
	transport, err := newTransport(config)
	if err != nil {
		return nil, err
	}
	client, err := minio.NewCore(endpoint.Host, &minio.Options{
		Creds: newCredentials(config), Secure: endpoint.Scheme == "https", Region: config.Region, Transport: &outageTransport{next: limitTransport{transport, config.Timeout}},
		MaxRetries: maxAttempts,
	})
	if err != nil {
		return nil, fmt.Errorf(`"endpoint" is invalid: %w`, err)
	}
	if config.Prefix != "" {
		config.Prefix += "/"
	}
	config.Endpoint = strings.TrimSuffix(config.Endpoint, "/")
	return &bucket{client: client, config: config}, nil
}

func newCredentials(config Config) *credentials.Credentials {
	if config.AccessKey != "" {
		return credentials.NewStaticV4(config.AccessKey, config.SecretKey, "")
	}
	return credentials.New(&requiredChain{credentials.Chain{Providers: []credentials.Provider{
		&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}, &credentials.IAM{Client: &http.Client{Timeout: roleTimeout}},
	}}})
}

var errNoCredentials = errors.New(`no credentials: set "access_key" and "secret_key" in the store block, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`)

// requiredChain fails where a [credentials.Chain] falls back to anonymous access.
type requiredChain struct{ credentials.Chain }

func (c *requiredChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	value, err := c.Chain.RetrieveWithCredContext(cc)
	if err == nil && value.SignerType.IsAnonymous() {
		err = errNoCredentials
	}
	return value, err
}

// newTransport returns an HTTP/1.1 transport whose connections time out when they stall.
func newTransport(config Config) (*http.Transport, error) {
	tlsConfig, err := tlsconfig.New(config.CAFile)
	if err != nil {
		return nil, err
	}
	dialer := &net.Dialer{Timeout: config.Timeout}
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: tlsConfig, DisableCompression: true,
		MaxIdleConnsPerHost: 16, IdleConnTimeout: config.Timeout / 2,
		MaxResponseHeaderBytes: maxHeaderBytes, TLSHandshakeTimeout: 2 * config.Timeout, ResponseHeaderTimeout: 2 * config.Timeout,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return timeoutConn{conn, config.Timeout}, nil
		},
	}, nil
}

// outageTransport fails all requests for outageDuration after a GET has timed out without a
// response. A run lists the bucket several times, and would wait for each attempt.
type outageTransport struct {
	next  http.RoundTripper
	until atomic.Pointer[time.Time]
}

func (t *outageTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if until := t.until.Load(); until != nil && time.Now().Before(*until) {
		if request.Body != nil {
			_ = request.Body.Close() // required of a RoundTripper
		}
		return nil, os.ErrDeadlineExceeded
	}
	response, err := t.next.RoundTrip(request)
	if netErr, ok := errors.AsType[net.Error](err); ok && netErr.Timeout() && request.Method == http.MethodGet && request.Context().Err() == nil {
		t.until.Store(new(time.Now().Add(outageDuration)))
	}
	return response, err
}

// timeoutConn fails if no data moves in either direction. A write also extends the read
// deadline, because net/http waits for the response while it sends a request.
type timeoutConn struct {
	net.Conn
	timeout time.Duration
}

func (c timeoutConn) Read(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout)) // fails only if the connection is closed
	return c.Conn.Read(b)
}

func (c timeoutConn) Write(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout)) // as above
	return c.Conn.Write(b)
}
