package store

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A lockManager (see lock.go) has two levels of locks. The directory lock excludes other
// processes and is shared by the goroutines of this process. Each goroutine also locks the name
// of one segment, such as "a" or "b". Tests inside synctest.Test run on a fake clock.

// fakeLock is a directory lock that counts its acquisitions.
type fakeLock struct {
	held         chan struct{} // holds one element while the lock is held
	acquisitions atomic.Int64
}

func newFakeLock() *fakeLock { return &fakeLock{held: make(chan struct{}, 1)} }

func (l *fakeLock) lock(ctx context.Context, _ string) (func() error, error) {
	select {
	case l.held <- struct{}{}:
		l.acquisitions.Add(1)
		return func() error { <-l.held; return nil }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func noop() error { return nil }

// mustAcquire locks the named segment and returns the function that unlocks it.
func mustAcquire(t *testing.T, locks *lockManager, name string) func() {
	t.Helper()
	unlock, err := locks.acquire(t.Context(), "ORDERS.qm", name, noop)
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := unlock(); err != nil {
			t.Error(err)
		}
	}
}

// Goroutines that lock different segments share one acquisition of the directory lock. A
// second goroutine for the same segment waits for the first.
func TestDirLockIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dirLock := newFakeLock()
		locks := newLockManager(dirLock.lock)
		unlockA, unlockB := mustAcquire(t, locks, "a"), mustAcquire(t, locks, "b")
		var unlockSecondA func()
		go func() { unlockSecondA = mustAcquire(t, locks, "a") }()
		synctest.Wait()
		if unlockSecondA != nil {
			t.Error("two goroutines locked the same segment")
		}
		unlockA()
		synctest.Wait()
		unlockB()
		if unlockSecondA == nil || len(dirLock.held) != 1 {
			t.Fatal("the waiting goroutine did not get the segment lock, or the directory lock was released too early")
		}
		unlockSecondA()
		if len(dirLock.held) != 0 || dirLock.acquisitions.Load() != 1 || len(locks.held) != 0 {
			t.Errorf("the directory lock has %d holders after %d acquisitions, and %d locks are tracked; want 0, 1 and 0", len(dirLock.held), dirLock.acquisitions.Load(), len(locks.held))
		}
	})
}

// acquire takes a function, prepare, that must run before any goroutine uses the
// directory. It runs once per acquisition of the directory lock, and all other goroutines
// wait until it has finished.
func TestPrepareRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		locks := newLockManager(newFakeLock().lock)
		ready := make(chan struct{})
		var prepared, entered atomic.Int64
		for _, name := range []string{"a", "b", "c"} {
			go func() {
				unlock, err := locks.acquire(t.Context(), "ORDERS.qm", name, func() error { prepared.Add(1); <-ready; return nil })
				if err != nil {
					t.Error(err)
					return
				}
				entered.Add(1)
				time.Sleep(time.Second) // fake clock
				if err := unlock(); err != nil {
					t.Error(err)
				}
			}()
			synctest.Wait()
		}
		if prepared.Load() != 1 || entered.Load() != 0 {
			t.Errorf("while prepare runs: %d calls of prepare, %d goroutines have the lock; want 1 and 0", prepared.Load(), entered.Load())
		}
		close(ready)
		synctest.Wait()
		if prepared.Load() != 1 || entered.Load() != 3 {
			t.Errorf("after prepare: %d calls of prepare, %d goroutines have the lock; want 1 and 3", prepared.Load(), entered.Load())
		}
		time.Sleep(2 * time.Second)
	})
}

// Goroutines of one process share the directory lock. Even if one of them is always
// active, another process must eventually get the lock.
func TestOtherProcessIsNotStarved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dirLock := newFakeLock()
		locks := newLockManager(dirLock.lock)
		ctx, cancel := context.WithCancel(t.Context())
		for _, name := range []string{"a", "b"} { // The two goroutines overlap, so that one of them always uses the lock.
			go func() {
				for ctx.Err() == nil {
					unlock, err := locks.acquire(ctx, "ORDERS.qm", name, noop)
					if err != nil {
						return
					}
					time.Sleep(7 * time.Second)
					if err := unlock(); err != nil {
						t.Error(err)
					}
				}
			}()
			time.Sleep(3 * time.Second)
		}
		start := time.Now()
		release, err := dirLock.lock(t.Context(), "") // as another process would
		if waited := time.Since(start); err != nil || waited > 2*maxShareTime {
			t.Errorf("the other process waited %s, error %v; want at most twice maxShareTime", waited, err)
		}
		if err := release(); err != nil {
			t.Error(err)
		}
		cancel()
		synctest.Wait()
		time.Sleep(time.Minute)
	})
}

// Two goroutines wait for a directory lock that another process holds. When the first is
// canceled, the second keeps waiting and gets the lock.
func TestFirstWaiterCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dirLock := newFakeLock()
		dirLock.held <- struct{}{} // another process holds the lock
		locks := newLockManager(dirLock.lock)
		ctx, cancel := context.WithCancel(t.Context())
		var firstErr, secondErr error
		done := false
		go func() { _, firstErr = locks.acquire(ctx, "ORDERS.qm", "a", noop) }()
		synctest.Wait()
		go func() {
			var unlock func() error
			unlock, secondErr = locks.acquire(t.Context(), "ORDERS.qm", "b", noop)
			if secondErr == nil {
				secondErr, done = unlock(), true
			}
		}()
		synctest.Wait()
		cancel()
		synctest.Wait()
		if !errors.Is(firstErr, context.Canceled) || secondErr != nil || done {
			t.Fatalf("after canceling: first error %v, second error %v, second done %t", firstErr, secondErr, done)
		}
		<-dirLock.held
		synctest.Wait()
		if !done || secondErr != nil || len(locks.held) != 0 {
			t.Errorf("after the release: second done %t, error %v, %d locks still tracked", done, secondErr, len(locks.held))
		}
	})
}

func TestPrepareFailureReleasesLock(t *testing.T) {
	dirLock := newFakeLock()
	locks := newLockManager(dirLock.lock)
	errInjected := errors.New("broken")
	_, err := locks.acquire(t.Context(), "ORDERS.qm", "a", func() error { return errInjected })
	if assertErrorIs(t, err, errInjected); len(dirLock.held) != 0 || len(locks.held) != 0 {
		t.Error("the lock is still held")
	}
	mustAcquire(t, locks, "a")()
}
