package s3store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

func serve(t *testing.T, handler http.HandlerFunc) *Store {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return newStore(t, Config{Endpoint: server.URL, AllowHTTP: true, Bucket: "bucket", Region: "r", AccessKey: "a", SecretKey: "s"})
}

// A response that begins with head and repeats filler for ever takes bounded memory.
func FuzzListing(f *testing.F) {
	for _, filler := range []string{"<Contents/>", "<a>", " ", "<Contents><Key>QM1.qm/a.json</Key></Contents>"} {
		f.Add("<ListBucketResult>", filler, false)
	}
	f.Add("<ListBucketResult><Contents><Key>", "x", false)
	const oneManifest = "<ListBucketResult><Contents><Key>QM1.qm/a.json</Key></Contents></ListBucketResult>"
	f.Add(oneManifest, "", false)
	f.Add(oneManifest, "x", false) // the client discards an object that has no Last-Modified
	f.Add("<Error><Code>", "x", true)
	f.Fuzz(func(t *testing.T, head, filler string, isError bool) {
		block := []byte(strings.Repeat(filler, 1+(32<<10)/(1+len(filler))))
		var requests atomic.Int32
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			if isError || requests.Add(1) > 2 { // the limit counts freed memory too
				w.WriteHeader(http.StatusForbidden)
			}
			_, err := io.WriteString(w, head)
			for err == nil && filler != "" {
				_, err = w.Write(block)
			}
		})
		testrun.LimitAllocation(t, 200<<20, func() {
			for c, err := range s.List(t.Context(), "QM1") {
				if err == nil || len(err.Error()) > 8<<10 {
					t.Errorf("got %v, %.200v; want a short error", c, err)
				}
			}
		})
	})
}

func TestEndlessEmptyPages(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken></ListBucketResult>")
	})
	if err := s.Ping(t.Context()); err == nil || !strings.Contains(err.Error(), errTooManyPages.Error()) {
		t.Errorf("got %v, want %v", err, errTooManyPages)
	}
}

// slowReader returns that many bytes per second.
type slowReader int

func (r slowReader) Read(p []byte) (int, error) {
	time.Sleep(time.Second)
	return min(len(p), int(r)), nil
}

func TestTrickleFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for rate, want := range map[slowReader]error{10: errTooSlow, 2000: nil} {
			_, err := io.CopyN(io.Discard, &progressBody{ReadCloser: io.NopCloser(rate), timeout: DefaultTimeout}, 200_000)
			if !errors.Is(err, want) {
				t.Errorf("%d bytes per second: got %v, want %v", rate, err, want)
			}
		}
	})
}

func TestVersioningResponses(t *testing.T) {
	for status, want := range map[int]store.Versioning{
		http.StatusOK: store.VersioningSuspended, http.StatusForbidden: store.VersioningUnknown, http.StatusNotImplemented: store.Unversioned,
	} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>")
		})
		if got := s.Versioning(t.Context()); got != want {
			t.Errorf("status %d: got %q, want %q", status, got, want)
		}
	}
}

// A refused request is neither a success nor a missing object, which would be replaced.
func TestRefusedRequests(t *testing.T) {
	ctx := t.Context()
	for code, status := range map[string]int{"AccessDenied": 403, "KMS.DisabledException": 400, "NoSuchBucket": 404, "ConditionalRequestConflict": 409, "PreconditionFailed": 412} {
		b := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		}).bucket
		_, getErr := b.Get(ctx, "a")
		if errors.Is(getErr, store.ErrRefused) != (code == "AccessDenied" || code == "KMS.DisabledException") {
			t.Errorf("%s: got %v, which is wrongly taken for a refusal or for none", code, getErr)
		}
		for i, err := range []error{getErr, b.Delete(ctx, "a"), b.PutIf(ctx, "a", "1", nil), b.Upload(ctx, "a", "a", 0, func(io.Writer) error { return nil })} {
			if err == nil || errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s, request %d: got %v", code, i, err)
			}
		}
	}
}

func TestCanceledListingIsNotComplete(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<ListBucketResult><Contents><Key>a</Key></Contents><IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken></ListBucketResult>")
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var last error
	for _, last = range s.bucket.List(ctx, "", "") {
		cancel()
	}
	if !errors.Is(last, context.Canceled) {
		t.Errorf("the listing ended with %v", last)
	}
}
