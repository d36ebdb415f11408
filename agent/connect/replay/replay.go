// Package replay connects to a target through a transcript (a file of recorded queries
// and responses), and records transcripts from other connections. All its dialers are
// read-only.
package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
)

// Dial returns a dialer whose readers each replay t from the beginning.
func Dial(t *transcript.Transcript) connect.Dialer { return dialer{t} }

type dialer struct{ transcript *transcript.Transcript }

func (d dialer) Reader(context.Context) (connect.Reader, error) {
	return player{d.transcript.Player()}, nil
}

func (dialer) Writer(context.Context) (connect.Writer, error) { return nil, connect.ErrReadOnly }

type player struct{ mq.Querier }

func (player) Close() error { return nil }

// ErrStale means that a transcript is older than the max_age setting of its connection.
var ErrStale = errors.New("the transcript is stale")

// WithMaxAge returns a dialer that fails with [ErrStale] if the transcript was written
// more than maxAge ago, or at an unknown (zero) time. A plan takes the current time from
// the transcript. Without this check, a target would therefore look healthy forever after
// the job that writes its transcripts had stopped.
func WithMaxAge(d connect.Dialer, written time.Time, maxAge time.Duration) connect.Dialer {
	return maxAgeDialer{d, written, maxAge}
}

type maxAgeDialer struct {
	connect.Dialer
	written time.Time
	maxAge  time.Duration
}

func (d maxAgeDialer) Reader(ctx context.Context) (connect.Reader, error) {
	switch {
	case d.written.IsZero():
		return nil, fmt.Errorf("%w: it does not say when it was written (CLOCK)", ErrStale)
	case time.Since(d.written) > d.maxAge:
		return nil, fmt.Errorf("%w: it was written at %s, more than %s ago (max_age)", ErrStale, d.written.Format(time.RFC3339), d.maxAge)
	}
	return d.Dialer.Reader(ctx)
}

// Recording is a dialer that records the queries and responses of its most
// recently opened reader.
type Recording struct {
	dialer connect.Dialer
	target mq.Target
	first  []mq.Query

	mu       sync.Mutex
	recorder *transcript.Recorder
}

// Record returns a dialer that records the queries sent to target through d. Each
// recording starts with the queries in first.
func Record(d connect.Dialer, target mq.Target, first ...mq.Query) *Recording {
	return &Recording{dialer: d, target: target, first: first}
}

// Reader opens the connection and starts a new recording.
func (r *Recording) Reader(ctx context.Context) (connect.Reader, error) {
	reader, err := r.dialer.Reader(ctx)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recorder = transcript.NewRecorder(reader, []mq.Target{r.target})
	for _, q := range r.first {
		_, _ = r.recorder.Query(ctx, q) // the response or error is recorded
	}
	return recordingReader{r.recorder, reader}, nil
}

// Writer returns [connect.ErrReadOnly]: changes are never recorded.
func (*Recording) Writer(context.Context) (connect.Writer, error) { return nil, connect.ErrReadOnly }

// Transcript returns the recording so far, or nil if no reader was opened.
func (r *Recording) Transcript() *transcript.Transcript {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recorder == nil {
		return nil
	}
	return r.recorder.Transcript()
}

type recordingReader struct {
	mq.Querier
	io.Closer
}
