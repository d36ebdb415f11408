// Package stall notices when a run waits in vain for a host or a store.
//
// A call is stalled if it has made no progress for [Limit]. It is not interrupted, because it may
// only be slow; its own timeout ends it. After a timeout, all further calls of the same name fail
// at once, so a name stands for something that hangs as a whole, such as "writing to store vault".
//
// Without a [Tracker] in the context, the functions only make their calls.
//
// A [Watchdog] supplies the timeout that system calls on a file system lack.
package stall

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// Limit leaves time to show a stall within five minutes.
const Limit = 3 * time.Minute

// minRate is the speed, in bytes per second, that is expected of work that shows no progress, such
// as syncing a file.
const minRate = 4 << 20

// Tracker follows the calls of one run on one target. It is safe for concurrent use.
type Tracker struct {
	mu       sync.Mutex
	open     []*call // oldest first
	timedOut []*call
}

type call struct {
	name   string
	since  time.Time     // its start or last progress
	extra  time.Duration // see Expect
	pauses int
	err    error // the timeout
}

type (
	trackerKey struct{}
	callKey    struct{}
)

// Track returns a context with a new tracker.
func Track(ctx context.Context) (context.Context, *Tracker) {
	t := new(Tracker)
	return context.WithValue(ctx, trackerKey{}, t), t
}

// Do makes a call that must end or report [Progress] within Limit.
func Do(ctx context.Context, name string, do func(context.Context) error) error {
	t, ok := ctx.Value(trackerKey{}).(*Tracker)
	if !ok {
		return do(ctx)
	}
	c, err := t.begin(name)
	if err != nil {
		return err
	}
	err = do(context.WithValue(ctx, callKey{}, c))
	t.end(c, err)
	return err
}

// DoLong is like Do for a call that may be silent until its timeout.
func DoLong(ctx context.Context, name string, do func(context.Context) error) error {
	return Do(ctx, name, func(ctx context.Context) error {
		Pause(ctx)
		return do(ctx)
	})
}

func (t *Tracker) begin(name string) (*call, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.timedOut {
		if c.name == name && errors.Is(c.err, ErrHung) { // it is about no particular call
			return nil, c.err
		}
		if c.name == name {
			return nil, fmt.Errorf("not attempted after an earlier timeout: %w", c.err)
		}
	}
	c := &call{name: name, since: time.Now()}
	t.open = append(t.open, c)
	return c, nil
}

func (t *Tracker) end(c *call, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = slices.DeleteFunc(t.open, func(other *call) bool { return other == c })
	if errors.Is(err, context.DeadlineExceeded) || errors.As(err, new(timeoutError)) {
		c.err = err
		t.timedOut = append(t.timedOut, c)
	}
}

// Timeout marks an error as a timeout. One that wraps context.DeadlineExceeded needs no mark.
func Timeout(err error) error { return timeoutError{err} }

type timeoutError struct{ error }

func (e timeoutError) Unwrap() error { return e.error }

// update changes the open calls of the context's tracker.
func update(ctx context.Context, change func(*call)) {
	t, ok := ctx.Value(trackerKey{}).(*Tracker)
	if !ok {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.open {
		change(c)
	}
}

// Progress reports that data has moved. It counts for all open calls, which may wait for each other.
func Progress(ctx context.Context) {
	update(ctx, func(c *call) { c.since = time.Now() })
}

// Expect gives the open calls more time, to process that many bytes without reporting progress.
func Expect(ctx context.Context, bytes int64) {
	update(ctx, func(c *call) { c.extra = max(c.extra, time.Duration(bytes/minRate)*time.Second) })
}

// Pause keeps the context's call from counting as stalled, as while it waits for other targets.
func Pause(ctx context.Context) (resume func()) {
	add := func(pauses int) {
		update(ctx, func(c *call) {
			if c == ctx.Value(callKey{}) {
				c.pauses += pauses
				c.since = time.Now()
			}
		})
	}
	add(1)
	return func() { add(-1) }
}

// Reader makes each Read a call, and reports its data as progress.
func Reader(ctx context.Context, name string, source io.ReadCloser) io.ReadCloser {
	return reader{source, ctx, name}
}

type reader struct {
	io.ReadCloser
	ctx  context.Context
	name string
}

func (r reader) Read(b []byte) (n int, err error) {
	err = Do(r.ctx, r.name, func(context.Context) (err error) {
		n, err = r.ReadCloser.Read(b)
		return err
	})
	if n > 0 {
		Progress(r.ctx)
	}
	return n, err
}

// AfterWaiting runs f once a call has made no progress for Limit, even if that is no fault, as
// when it waits behind the stalled call of another target.
func AfterWaiting(ctx context.Context, f func()) (stop func()) {
	t, ok := ctx.Value(trackerKey{}).(*Tracker)
	if !ok {
		return func() {}
	}
	stopped := make(chan struct{})
	go func() {
		for !t.isWaiting() {
			select {
			case <-stopped:
				return
			case <-time.After(Limit / 10):
			}
		}
		f()
	}()
	return func() { close(stopped) }
}

func (t *Tracker) isWaiting() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.open, func(c *call) bool { return time.Since(c.since) >= Limit })
}

// HasTimedOut reports whether any call has timed out.
func (t *Tracker) HasTimedOut() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.timedOut) > 0
}

// Stalled describes a stalled call, or returns "". A call that has timed out still counts, because
// the run reports its error only at the end.
func (t *Tracker) Stalled() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range slices.Backward(t.open) { // an outer call waits for an inner one
		if c.pauses == 0 && time.Since(c.since) >= Limit+c.extra {
			return c.name + " makes no progress"
		}
	}
	if len(t.timedOut) > 0 && time.Since(t.timedOut[0].since) >= Limit {
		return t.timedOut[0].name + " has timed out"
	}
	return ""
}
