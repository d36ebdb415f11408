// Package s3store implements stores of kind "s3". Such a store keeps the copies and their
// manifests in a bucket of Amazon S3 or a compatible server, under the same names as in a
// directory store. It needs nothing on the local machine.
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
	"strings"
	"time"
	"unicode"

	"github.com/minio/minio-go/v7"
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
	CAFile               string // PEM certificates that replace those of the system
	KMSKey               string // ID, ARN or alias of the key for SSE-KMS; may be empty
	// Timeout is the longest time without progress. Failed requests are repeated for half of that
	// time. Zero means DefaultTimeout.
	Timeout time.Duration

	patience time.Duration // replaces that half in tests
}

// DefaultTimeout is the default time after which a stalled connection fails.
const DefaultTimeout = 20 * time.Second

// Store is a store in a bucket.
type Store struct {
	*store.Repository
	bucket *bucket
}

var _ store.Remote = (*Store)(nil)

// New returns a store in the bucket that config describes, with the other settings of
// repository. It does not connect to the server.
func New(config Config, repository store.Config) (*Store, error) {
	bucket, err := newBucket(config)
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
func NewBucket(config Config) (store.Bucket, error) { return newBucket(config) }

func newBucket(config Config) (*bucket, error) {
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
	case strings.ContainsFunc(config.KMSKey, func(r rune) bool { return r <= ' ' || r >= unicode.MaxASCII }):
		return nil, fmt.Errorf(`"kms_key" %q is not the ID, ARN or alias of a key; it has a space or a special character`, config.KMSKey)
	}
	transport, err := newTransport(config)
	if err != nil {
		return nil, err
	}
	client, err := minio.NewCore(endpoint.Host, &minio.Options{
		Creds: newCredentials(config), Secure: endpoint.Scheme == "https", Region: config.Region, MaxRetries: maxAttempts,
		Transport: &retryTransport{next: limitTransport{transport, config.Timeout}, patience: cmp.Or(config.patience, config.Timeout/2)},
	})
	if err != nil {
		return nil, fmt.Errorf(`"endpoint" is invalid: %w`, err)
	}
	// By default, the client replaces Amazon's names by dual-stack names, which the private DNS of
	// a VPC endpoint and most allow lists lack.
	client.SetS3EnableDualstack(strings.Contains(endpoint.Host, "dualstack."))
	if config.Prefix != "" {
		config.Prefix += "/"
	}
	config.Endpoint = strings.TrimSuffix(config.Endpoint, "/")
	return &bucket{client: client, config: config}, nil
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
		MaxIdleConnsPerHost: 32, IdleConnTimeout: config.Timeout / 2,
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
