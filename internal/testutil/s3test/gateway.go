package s3test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// Gateway is a proxy that gives a real server the rules of other S3 services.
type Gateway struct {
	Endpoint string

	mu    sync.Mutex
	rules Rules
}

// Rules are those that a [Gateway] adds. The zero value adds none.
type Rules struct {
	// RefusesQuotedETag answers a PUT whose If-Match has quotes with 412, as Ceph's gateway does
	// (github.com/block/buzz/issues/3002).
	RefusesQuotedETag bool
	// KMSKey makes the gateway deny a new object without the headers for that key, as a bucket
	// policy with s3:x-amz-server-side-encryption-aws-kms-key-id does (Amazon S3 User Guide).
	KMSKey string
	// Class is the storage class that listings show for the keys that match Moved. Unless
	// IsReadable is set, reading such an object fails with InvalidObjectState (GetObject in
	// the Amazon S3 API Reference).
	Class      string
	Moved      *regexp.Regexp
	IsReadable bool
}

// StartGateway starts a gateway to s, and stops it when the test ends.
func (s *Server) StartGateway(tb testing.TB) *Gateway {
	tb.Helper()
	target, err := url.Parse(s.Endpoint)
	if err != nil {
		tb.Fatal(err)
	}
	g := &Gateway{}
	transport := &http.Transport{DisableCompression: true}
	tb.Cleanup(transport.CloseIdleConnections)
	proxy := &httputil.ReverseProxy{
		Transport:      transport,
		ModifyResponse: g.setClasses,
		ErrorHandler:   func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = r.In.Host // it is signed
			withoutKMS(r.Out)
		},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status, code := g.currentRules().refusal(r); status != 0 {
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	tb.Cleanup(server.Close)
	g.Endpoint = server.URL
	return g
}

// withoutKMS removes the headers of SSE-KMS, which versitygw does not implement, and signs the request again.
func withoutKMS(r *http.Request) {
	if r.Header.Get(encrypt.SseGenericHeader) == "" {
		return
	}
	r.Header.Del(encrypt.SseGenericHeader)
	r.Header.Del(encrypt.SseKmsKeyID)
	r.Header = signer.SignV4(*r, AccessKey, SecretKey, "", "us-east-1").Header
}

// SetRules replaces the rules.
func (g *Gateway) SetRules(rules Rules) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.rules = rules
}

func (g *Gateway) currentRules() Rules {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.rules
}

// refusal returns the error for a request, or a status of 0.
func (rules Rules) refusal(r *http.Request) (status int, code string) {
	query := r.URL.Query()
	isNewObject := r.Method == http.MethodPut && !query.Has("partNumber") || r.Method == http.MethodPost && query.Has("uploads")
	hasKey := r.Header.Get(encrypt.SseGenericHeader) == "aws:kms" && r.Header.Get(encrypt.SseKmsKeyID) == rules.KMSKey
	switch {
	case rules.RefusesQuotedETag && r.Method == http.MethodPut && strings.HasPrefix(r.Header.Get("If-Match"), `"`):
		return http.StatusPreconditionFailed, "PreconditionFailed"
	case rules.KMSKey != "" && isNewObject && !hasKey:
		return http.StatusForbidden, "AccessDenied"
	case rules.Moved != nil && !rules.IsReadable && r.Method == http.MethodGet && rules.Moved.MatchString(r.URL.Path):
		return http.StatusForbidden, "InvalidObjectState"
	}
	return 0, ""
}

func (g *Gateway) setClasses(response *http.Response) error {
	rules := g.currentRules()
	if rules.Moved == nil || !response.Request.URL.Query().Has("list-type") {
		return nil
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	entries := bytes.SplitAfter(body, []byte("</Contents>"))
	for i, entry := range entries {
		_, key, _ := bytes.Cut(entry, []byte("<Key>"))
		key, _, _ = bytes.Cut(key, []byte("</Key>"))
		if rules.Moved.Match(key) {
			entries[i] = bytes.Replace(entry, []byte("<StorageClass>STANDARD<"), []byte("<StorageClass>"+rules.Class+"<"), 1)
		}
	}
	body = bytes.Join(entries, nil)
	response.Header.Set("Content-Length", strconv.Itoa(len(body)))
	defer response.Body.Close()
	response.Body = io.NopCloser(bytes.NewReader(body))
	return nil
}
