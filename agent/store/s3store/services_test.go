package s3store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/internal/testutil/s3test"
)

// conditionServer has one directory of objects. Its functions return the status for an If-Match
// that is right or wrong, where 200 means that the object is written.
type conditionServer struct {
	quoted, unquoted func(isRight bool) int

	mu      sync.Mutex
	objects map[string]string
}

func (s *conditionServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	key := strings.TrimPrefix(r.URL.Path, "/bucket/")
	etagOf := func(key string) string { return fmt.Sprintf("%.16x", s.objects[key]) }
	match := r.Header.Get("If-Match")
	switch {
	case key == "":
		key = r.URL.Query().Get("prefix")
		fmt.Fprintf(w, `<ListBucketResult><Contents><Key>%s</Key><ETag>"%s"</ETag></Contents></ListBucketResult>`, key, etagOf(key))
	case r.Method == http.MethodGet:
		w.Header().Set("Last-Modified", time.Unix(0, 0).UTC().Format(http.TimeFormat))
		fmt.Fprint(w, s.objects[key])
	case r.Method == http.MethodDelete:
		delete(s.objects, key)
		w.WriteHeader(http.StatusNoContent)
	default:
		status := http.StatusOK
		if strings.HasPrefix(match, `"`) {
			status = s.quoted(match == `"`+etagOf(key)+`"`)
		} else if match != "" {
			status = s.unquoted(match == etagOf(key))
		}
		if status == http.StatusOK {
			s.objects[key] = string(body)
		}
		w.WriteHeader(status)
	}
}

// Whatever a server does with each form of If-Match, a write that it has refused for a wrong ETag
// never succeeds in another form. A write with the right ETag works if any safe way exists.
func TestConditionalWrites(t *testing.T) {
	behaviours := map[string]func(bool) int{
		"ignores": func(bool) int { return http.StatusOK },
		"refuses": func(bool) int { return http.StatusPreconditionFailed },
		"lacks":   func(bool) int { return http.StatusNotImplemented },
		"compares": func(isRight bool) int {
			if isRight {
				return http.StatusOK
			}
			return http.StatusPreconditionFailed
		},
	}
	for quoted := range behaviours {
		for unquoted := range behaviours {
			t.Run(quoted+" quoted, "+unquoted+" unquoted", func(t *testing.T) {
				t.Parallel()
				server := &conditionServer{quoted: behaviours[quoted], unquoted: behaviours[unquoted], objects: map[string]string{"a": "old"}}
				s := serve(t, server.ServeHTTP)
				hasConditions := quoted == "compares" || quoted == "refuses" && unquoted == "compares"
				works := quoted != "refuses" || unquoted == "compares"

				if gotConditions, err := s.TestWrite(t.Context()); gotConditions != hasConditions || (err == nil) != works {
					t.Errorf("TestWrite = %t, %v", gotConditions, err)
				}
				if err := s.bucket.PutIf(t.Context(), "a", fmt.Sprintf("%x", "old"), []byte("new")); (err == nil) != works || errors.Is(err, store.ErrBusy) {
					t.Errorf("the write with the right ETag returned %v", err)
				}
				err := s.bucket.PutIf(t.Context(), "a", "0123", []byte("stale"))
				if errors.Is(err, store.ErrBusy) != hasConditions {
					t.Errorf("the write with a wrong ETag returned %v", err)
				}
				server.mu.Lock()
				defer server.mu.Unlock()
				if server.objects["a"] == "stale" && (hasConditions || !works) || len(server.objects) != 1 {
					t.Errorf("the bucket has %q", server.objects)
				}
			})
		}
	}
}

// Each kind of write names the key, and has a condition that Ceph accepts.
func TestCephWithKMS(t *testing.T) {
	t.Parallel()
	const key = "arn:aws:kms:eu-west-1:111122223333:key/1234abcd"
	server := s3test.Start(t)
	gateway := server.StartGateway(t)
	gateway.SetRules(s3test.Rules{RefusesQuotedETag: true, KMSKey: key})
	config := configOf(server)
	config.Endpoint = gateway.Endpoint
	_, err := newStore(t, config).TestWrite(t.Context())
	assertOneLine(t, err, `"kms_key"`)

	config.KMSKey = key
	s := newStore(t, config)
	content := incompressible(minPartSize + 1)
	put(t, s, 1, content)
	small := put(t, s, 2, []byte("small"))
	if err := s.Mark(t.Context(), small, time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := s.Prune(t.Context(), small, time.Now()); err != nil {
		t.Fatal(err)
	}
	assertOnlyCopy(t, server, s, content)
}

// Amazon S3 names the key in the response (GetObject in its API Reference).
func TestDownloadNamesKMSKey(t *testing.T) {
	t.Parallel()
	const key = "arn:aws:kms:eu-west-1:111122223333:key/1234abcd"
	b := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Last-Modified", "Wed, 28 Oct 2026 22:32:00 GMT")
		w.Header().Set("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", key)
		fmt.Fprint(w, "{}")
	}).bucket
	download, err := b.Get(t.Context(), "a")
	if err != nil {
		t.Fatal(err)
	}
	defer download.Close()
	if download.KMSKey != key {
		t.Errorf("got the key %q, want %q", download.KMSKey, key)
	}
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// bucketOn returns a bucket that uses no network, so that it can run with a fake clock.
func bucketOn(t *testing.T, region string, patience time.Duration, server roundTripFunc) *bucket {
	t.Helper()
	config := Config{Endpoint: "http://127.0.0.1", Bucket: "bucket", AccessKey: "a", SecretKey: "s"}
	client, err := minio.NewCore("127.0.0.1", &minio.Options{
		Creds: newCredentials(config), Region: region, MaxRetries: maxAttempts, Transport: &retryTransport{next: server, patience: patience},
	})
	if err != nil {
		t.Fatal(err)
	}
	return &bucket{client: client, config: config}
}

// An outage that is shorter than the patience is not noticed. A longer one costs that time once.
func TestOutages(t *testing.T) {
	const patience = DefaultTimeout / 2
	respond := func(r *http.Request, status int, body string) *http.Response {
		return &http.Response{Request: r, StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
	}
	failures := map[string]roundTripFunc{
		"SlowDown": func(r *http.Request) (*http.Response, error) {
			return respond(r, http.StatusServiceUnavailable, "<Error><Code>SlowDown</Code></Error>"), nil
		},
		"proxy":   func(r *http.Request) (*http.Response, error) { return respond(r, http.StatusBadGateway, "<html>"), nil },
		"refused": func(*http.Request) (*http.Response, error) { return nil, syscall.ECONNREFUSED },
	}
	for name, fail := range failures {
		for _, region := range []string{"", "eu-west-1"} {
			for _, outage := range []time.Duration{time.Second, 5 * time.Second, time.Minute} {
				t.Run(fmt.Sprintf("%s for %s, region %q", name, outage, region), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						start := time.Now()
						server := roundTripFunc(func(r *http.Request) (*http.Response, error) {
							if time.Since(start) < outage {
								return fail(r)
							}
							return respond(r, http.StatusOK, "<ListBucketResult/>"), nil
						})
						s := &Store{bucket: bucketOn(t, region, patience, server)}
						for range 5 {
							if err := s.Ping(t.Context()); (err == nil) != (outage < patience) {
								t.Errorf("after %s: got %v", time.Since(start), err)
							}
						}
						if waited := time.Since(start); waited > 2*patience {
							t.Errorf("waited %s", waited)
						}
						time.Sleep(outage)
						if err := s.Ping(t.Context()); err != nil {
							t.Errorf("after the outage: %v", err)
						}
					})
				})
			}
		}
	}
}

// A timeout that is longer than an outage is remembered must not renew the patience.
func TestStalledWriteIsRepeatedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 2 * time.Minute
		requests := 0
		b := bucketOn(t, "eu-west-1", timeout/2, func(*http.Request) (*http.Response, error) {
			requests++
			time.Sleep(timeout)
			return nil, os.ErrDeadlineExceeded
		})
		if err := b.Delete(t.Context(), "a"); err == nil || requests != 2 {
			t.Errorf("got %v after %d requests, want an error after 2", err, requests)
		}
	})
}

// Without max-keys, older releases of SeaweedFS send 10,000 objects (maxObjectListSizeLimit).
func TestListingAsksForPageSize(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("max-keys") != "1000" {
			_, _ = w.Write(bytes.Repeat([]byte(" "), maxReplyBytes+1))
		}
		fmt.Fprint(w, "<ListBucketResult/>")
	})
	if err := s.Ping(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAmazonEndpointIsKept(t *testing.T) {
	for _, host := range []string{"s3.eu-west-1.amazonaws.com", "s3.dualstack.eu-west-1.amazonaws.com"} {
		s := newStore(t, Config{Endpoint: "https://" + host, Bucket: "mq-archive", Region: "eu-west-1", AccessKey: "a", SecretKey: "s"})
		address, err := s.bucket.client.PresignedGetObject(t.Context(), "mq-archive", "a", time.Hour, nil) // it sends no request
		if err != nil || address.Host != "mq-archive."+host {
			t.Errorf("%s: got %v, %v", host, address, err)
		}
	}
}

func TestEachSourceOfCredentialsIsExplained(t *testing.T) {
	role := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer role.Close()
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	file := filepath.Join(t.TempDir(), "credentials")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_CONFIG_FILE", file+".missing")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", role.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	for content, want := range map[string]string{
		"[other]\n":                             `AWS credentials file: section "default" does not exist`,
		"[default]\n" + s3test.SecretKey + "\n": "AWS credentials file: it has an invalid line",
		"[default]\n=" + s3test.SecretKey:       "AWS credentials file: it has an invalid line",
		"[default\t" + s3test.SecretKey:         "AWS credentials file: it has an invalid line",
		"[default]\n\"" + s3test.SecretKey:      "AWS credentials file: it has an invalid line",
	} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		err := newStore(t, Config{Endpoint: role.URL, AllowHTTP: true, Bucket: "bucket"}).Ping(t.Context())
		assertOneLine(t, err, want)
		assertOneLine(t, err, "AWS_SECRET_ACCESS_KEY: only one of the two keys is set")
		assertOneLine(t, err, "AWS role: 403 Forbidden")
	}
}
