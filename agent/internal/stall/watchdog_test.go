package stall

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type testLock struct{ isReleased atomic.Bool }

func (l *testLock) Close() error {
	l.isReleased.Store(true)
	return nil
}

func TestLockOutlastsAbandonedChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &Watchdog{Timeout: time.Second}
		var lock, lateLock testLock
		locked := time.Now()
		_, err := Call(t.Context(), w, 0, func() (*testLock, error) {
			time.Sleep(time.Hour)
			return &lateLock, nil
		})
		if !errors.Is(err, ErrHung) {
			t.Errorf("got %v, want a timeout", err)
		}
		time.Sleep(time.Minute) // calls are accepted again
		_ = w.Close(&lock, locked, 0)
		synctest.Wait()
		if lock.isReleased.Load() {
			t.Error("the lock was released before the call returned")
		}
		time.Sleep(time.Hour)
		if !lock.isReleased.Load() || !lateLock.isReleased.Load() {
			t.Error("a lock was never released")
		}
	})
}

func TestOnlySilenceCountsAsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, _ := Track(t.Context())
		var hasWaited atomic.Bool
		stop := AfterWaiting(ctx, func() { hasWaited.Store(true) })
		defer stop()
		_ = DoLong(ctx, "copying", func(ctx context.Context) error {
			for _, silence := range []time.Duration{Limit / 2, Limit / 2, Limit / 2, 2 * Limit} {
				time.Sleep(silence)
				if hasWaited.Load() != (silence > Limit) {
					t.Errorf("after %s of silence, waiting is %t", silence, hasWaited.Load())
				}
				Progress(ctx)
			}
			return nil
		})
	})
}
