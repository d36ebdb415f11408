package stall

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
)

// ErrHung reports that a [Watchdog] has abandoned or refused a call.
var ErrHung = errors.New("does not respond")

const (
	// cancelDelay lets a call on a healthy file system end, even if its context has.
	cancelDelay = time.Second
	// maxBackoff is the number of timeouts after which a hung file system is tried again. It may
	// have been mounted anew, but each call that never returns costs a thread.
	maxBackoff = 20
	// mountCheckInterval is for how long the result of awaitMounts is trusted.
	mountCheckInterval = time.Second
)

// Watchdog gives deadlines to the system calls on one path. Those on a network file system can
// hang for ever, and cannot be interrupted. Once it has abandoned a call, it refuses others until
// no such call is left or a backoff ends. A nil Watchdog only makes the calls.
type Watchdog struct {
	Path    string
	Timeout time.Duration

	mu            sync.Mutex
	abandoned     map[<-chan struct{}]time.Time // the ends of the calls that still hang, and when they timed out
	retryAt       time.Time
	mountsChecked time.Time
}

// Call runs do on another goroutine, and waits for at most w.Timeout+extra. An abandoned do must
// share no memory with the caller. If it returns an [io.Closer] after all, that is closed.
func Call[T any](ctx context.Context, w *Watchdog, extra time.Duration, do func() (T, error)) (T, error) {
	var zero T
	if w == nil {
		return do()
	}
	if w.isRefusing() {
		return zero, w.hungError()
	}
	var result T
	var resultErr error
	done := make(chan struct{})
	waitCtx, stopWaiting := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stopWaiting(nil)
	deadline := time.AfterFunc(w.Timeout+extra, func() {
		w.abandon(done)
		stopWaiting(w.hungError())
	})
	stop := context.AfterFunc(ctx, func() {
		time.AfterFunc(cancelDelay, func() { stopWaiting(ctx.Err()) })
	})
	defer stop()
	go func() {
		defer close(done)
		defer deadline.Stop()
		w.checkMounts()
		result, resultErr = do()
	}()

	select {
	case <-done:
		return result, resultErr
	case <-waitCtx.Done():
	}
	go func() {
		<-done
		if closer, ok := any(result).(io.Closer); ok && resultErr == nil {
			_ = closer.Close()
		}
	}()
	return zero, context.Cause(waitCtx)
}

// Do is like [Call] for a call that has no result and is not canceled.
func (w *Watchdog) Do(extra time.Duration, do func() error) error {
	_, err := Call(context.Background(), w, extra, func() (struct{}, error) { return struct{}{}, do() })
	return err
}

// Close closes a file or releases a lock, in the background if necessary. That happens only after
// the calls that were abandoned since the given time: a late change must still be under its lock.
func (w *Watchdog) Close(c io.Closer, since time.Time, extra time.Duration) error {
	if w == nil {
		return c.Close()
	}
	closeOnce := sync.OnceValue(c.Close)
	hung := w.abandonedSince(since)
	if len(hung) == 0 {
		if err := w.Do(extra, closeOnce); !errors.Is(err, ErrHung) {
			return err
		}
	}
	go func() {
		for _, done := range hung {
			<-done
		}
		_ = closeOnce()
	}()
	return nil // the calls that matter report the hang
}

func (w *Watchdog) hungError() error {
	return Timeout(fmt.Errorf(`%s %w (timeout %s); check its mount and file server`, w.Path, ErrHung, w.Timeout))
}

func (w *Watchdog) isRefusing() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.abandoned) > 0 && time.Now().Before(w.retryAt)
}

func (w *Watchdog) abandonedSince(start time.Time) []<-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	var calls []<-chan struct{}
	for done, at := range w.abandoned {
		if at.After(start) {
			calls = append(calls, done)
		}
	}
	return calls
}

func (w *Watchdog) abandon(done <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.abandoned == nil {
		w.abandoned = map[<-chan struct{}]time.Time{}
	}
	w.abandoned[done] = time.Now()
	w.retryAt = time.Now().Add(w.Timeout * time.Duration(min(len(w.abandoned), maxBackoff)))
	go func() {
		<-done
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.abandoned, done)
	}()
}

func (w *Watchdog) checkMounts() {
	w.mu.Lock()
	isRecent := time.Since(w.mountsChecked) < mountCheckInterval
	w.mu.Unlock()
	if isRecent {
		return
	}
	awaitMounts(w.Path)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mountsChecked = time.Now()
}

// awaitMounts returns when each file system on a path has responded, from the root down. A process
// can exit during that wait. On Linux, it cannot while it looks up a name for which another
// process is already waiting.
func awaitMounts(path string) {
	if parent := filepath.Dir(path); parent != path {
		awaitMounts(parent)
	}
	_, _, _ = fsys.DiskSpace(path) // the call itself reports a missing directory
}
