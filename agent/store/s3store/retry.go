package s3store

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// The client waits half a second between attempts on average. retryTransport usually ends
	// the attempts before this limit does.
	maxAttempts    = 30
	outageDuration = 30 * time.Second // for which a server is remembered as failing
	regionPause    = 500 * time.Millisecond
)

// giveUpKey is the context key of the context's own [context.CancelCauseFunc]. The client repeats
// nearly any failed request, and only the end of the context stops it.
type giveUpKey struct{}

// gaveUpError is the cause of a context that [retryTransport] has ended.
type gaveUpError struct{ last error }

func (e gaveUpError) Error() string { return e.last.Error() }

// withRetryLimit returns the context for one operation of the client.
func withRetryLimit(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, giveUp := context.WithCancelCause(ctx)
	return context.WithValue(ctx, giveUpKey{}, giveUp), func() { giveUp(nil) }
}

// retryTransport lets the client repeat requests until the server has failed for a certain time.
// That time is spent once for each outage, because a run lists the bucket several times.
type retryTransport struct {
	next     http.RoundTripper
	patience time.Duration

	mu                        sync.Mutex
	firstFailure, lastFailure time.Time // since the last success
	silentUntil               time.Time // after a read has timed out, no request is sent until then
}

func (t *retryTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	for attempt := 1; ; attempt++ {
		sent := time.Now()
		response, err := t.send(request)
		failure := failureOf(response, err)
		if ctx.Err() != nil {
			return response, err
		}
		if !t.record(sent, failure) {
			if giveUp, ok := ctx.Value(giveUpKey{}).(context.CancelCauseFunc); ok {
				giveUp(gaveUpError{failure})
			}
			return response, err
		}
		// The first request asks for the bucket's region, and the client does not repeat that one.
		if failure == nil || attempt == maxAttempts || !request.URL.Query().Has("location") {
			return response, err
		}
		if response != nil {
			_ = response.Body.Close()
		}
		select {
		case <-time.After(regionPause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (t *retryTransport) send(request *http.Request) (*http.Response, error) {
	if t.isSilent() {
		if request.Body != nil {
			_ = request.Body.Close() // required of a RoundTripper
		}
		return nil, os.ErrDeadlineExceeded
	}
	response, err := t.next.RoundTrip(request)
	if isTimeout(err) && request.Method == http.MethodGet && request.Context().Err() == nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.silentUntil = time.Now().Add(outageDuration)
	}
	return response, err
}

func (t *retryTransport) isSilent() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Now().Before(t.silentUntil)
}

// record notes the result of a request, which is nil for a success. It returns false if the
// request has failed and must not be repeated.
func (t *retryTransport) record(sent time.Time, failure error) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if failure == nil {
		t.lastFailure = time.Time{}
		return true
	}
	now := time.Now()
	if sent.Sub(t.lastFailure) > outageDuration {
		t.firstFailure = now
	}
	t.lastFailure = now
	return !isPermanent(failure) && now.After(t.silentUntil) && now.Sub(t.firstFailure) < t.patience
}

// failureOf returns an error if the server was not reached, or was unable to handle the request.
func failureOf(response *http.Response, err error) error {
	if err != nil {
		return err
	}
	switch response.StatusCode {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusInternalServerError,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return minio.ErrorResponse{StatusCode: response.StatusCode, Code: http.StatusText(response.StatusCode)}
	}
	return nil
}

// isPermanent reports whether waiting cannot end a failure.
func isPermanent(err error) bool {
	if dnsErr, ok := errors.AsType[*net.DNSError](err); ok {
		return dnsErr.IsNotFound
	}
	return errors.Is(err, errTooManyPages) || errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, new(tls.RecordHeaderError))
}

func isTimeout(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}
