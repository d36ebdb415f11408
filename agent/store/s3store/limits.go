package s3store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
)

// Limits on what a server sends.
const (
	pageSize       = 1000 // objects; some servers send ten times as many unless they are asked
	maxHeaderBytes = 64 << 10
	maxReplyBytes  = 2 << 20 // of a body other than an object
	maxReplyTags   = 40_000  // the client decodes an empty XML element to a large struct
	maxPages       = 5000    // of one listing; pages of a versioned bucket can be empty
	minProgress    = 16 << 10
	maxPostTime    = 15 * time.Minute // S3 sends only spaces while it completes a multipart upload
)

var (
	errReplyTooLarge = errors.New("the response is too large")
	errTooManyPages  = errors.New("the listing does not end")
	errTooSlow       = errors.New("the response arrives too slowly")
)

// pagesKey is the context key of an *int that counts the requests of a listing. The client
// follows empty pages without returning to its caller.
type pagesKey struct{}

func countPages(ctx context.Context) context.Context {
	return context.WithValue(ctx, pagesKey{}, new(int))
}

// limitTransport applies the limits.
type limitTransport struct {
	next    http.RoundTripper
	timeout time.Duration
}

func (t limitTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.ContentLength > 0 { // on a slow network, one part of an upload can take minutes
		ctx := request.Context()
		request = request.Clone(ctx)
		request.Body = stall.Reader(ctx, "sending to "+request.URL.Host, request.Body)
	}
	if pages, isListing := request.Context().Value(pagesKey{}).(*int); isListing {
		*pages++
		if *pages > maxPages {
			return nil, errTooManyPages
		}
	}
	response, err := t.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	timeout := t.timeout
	if request.Method == http.MethodPost {
		timeout = max(timeout, maxPostTime)
	}
	body := stall.Reader(request.Context(), "receiving from "+request.URL.Host, response.Body)
	response.Body = &replyBody{ReadCloser: &progressBody{ReadCloser: body, timeout: timeout}}
	return response, nil
}

// progressBody fails if minProgress bytes take longer than the timeout. Only the time in Read
// counts, because the caller may be slow too.
type progressBody struct {
	io.ReadCloser
	timeout time.Duration
	waited  time.Duration
	bytes   int
}

func (b *progressBody) Read(p []byte) (int, error) {
	if b.waited > b.timeout {
		return 0, errTooSlow
	}
	start := time.Now()
	n, err := b.ReadCloser.Read(p)
	b.waited += time.Since(start)
	b.bytes += n
	if b.bytes >= minProgress {
		b.waited = 0
		b.bytes = 0
	}
	return n, err
}

// replyBody limits a body that the client decodes in memory or discards. [bucket.Get] removes it
// from an object.
type replyBody struct {
	io.ReadCloser
	bytes, tags int
}

func (b *replyBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes += n
	b.tags += bytes.Count(p[:n], []byte("<"))
	if b.bytes > maxReplyBytes || b.tags > maxReplyTags {
		return 0, errReplyTooLarge
	}
	return n, err
}
