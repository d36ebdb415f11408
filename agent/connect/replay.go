package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
)

// Replay returns a read-only dialer whose readers each replay t from the beginning.
func Replay(t *transcript.Transcript) Dialer { return replayDialer{t} }

type replayDialer struct{ transcript *transcript.Transcript }

func (d replayDialer) Reader(context.Context) (Reader, error) {
	return player{d.transcript.Player()}, nil
}

func (replayDialer) Writer(context.Context) (Writer, error) { return nil, ErrReadOnly }

type player struct{ mq.Querier }

func (player) Close() error { return nil }

// ErrStaleTranscript means that a transcript is older than the max_age setting of its connection.
var ErrStaleTranscript = errors.New("the transcript is stale")

// WithMaxAge returns a dialer that fails with [ErrStaleTranscript] if the transcript was written
// more than maxAge ago, or at an unknown (zero) time. A plan takes the current time from
// the transcript. Without this check, a target would therefore look healthy forever after
// the job that writes its transcripts had stopped.
func WithMaxAge(d Dialer, written time.Time, maxAge time.Duration) Dialer {
	return maxAgeDialer{d, written, maxAge}
}

type maxAgeDialer struct {
	Dialer
	written time.Time
	maxAge  time.Duration
}

func (d maxAgeDialer) Reader(ctx context.Context) (Reader, error) {
	switch {
	case d.written.IsZero():
		return nil, fmt.Errorf("%w: it does not say when it was written (CLOCK)", ErrStaleTranscript)
	case time.Since(d.written) > d.maxAge:
		return nil, fmt.Errorf("%w: it was written at %s, more than %s ago (max_age)", ErrStaleTranscript, d.written.Format(time.RFC3339), d.maxAge)
	}
	return d.Dialer.Reader(ctx)
}

// Recording is a dialer that records the queries and responses of its most
// recently opened reader.
type Recording struct {
	dialer Dialer
	target mq.Target
	first  []mq.Query

	mu       sync.Mutex
	recorder *transcript.Recorder
}

// Record returns a dialer that records the queries sent to target through d. Each
// recording starts with the queries in first.
func Record(d Dialer, target mq.Target, first ...mq.Query) *Recording {
	return &Recording{dialer: d, target: target, first: first}
}

// Reader opens the connection and starts a new recording.
func (r *Recording) Reader(ctx context.Context) (Reader, error) {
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

// Writer returns [ErrReadOnly]: changes are never recorded.
func (*Recording) Writer(context.Context) (Writer, error) { return nil, ErrReadOnly }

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
