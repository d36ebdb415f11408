package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/store/internal/fileproxy"
)

// lockTimeout limits the wait for a directory lock if the context has no deadline. It is long
// because the holder must be a live process: the operating system releases the lock when a
// process exits.
const (
	lockTimeout       = 10 * time.Minute
	lockRetryInterval = 50 * time.Millisecond
)

// lockFunc locks a queue manager's directory against writers in other processes. Readers
// need no lock, because files are replaced atomically.
type lockFunc func(ctx context.Context, dir string) (release func() error, err error)

// fileLock returns a lockFunc that uses a lock file in the directory, which must exist.
func fileLock(root string, files timedFS) lockFunc {
	return func(ctx context.Context, dir string) (func() error, error) {
		path := filepath.Join(root, dir, lockFileName)
		if _, hasDeadline := ctx.Deadline(); !hasDeadline {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, lockTimeout)
			defer cancel()
		}
		for ctx.Err() == nil {
			lock, err := stall.Call(ctx, files.watchdog, files.extra, func() (io.Closer, error) { return tryLock(root, path) })
			if err == nil {
				locked := time.Now()
				return func() error { return files.watchdog.Close(lock, locked, files.extra) }, nil
			}
			if !errors.Is(err, ErrBusy) {
				return nil, fmt.Errorf("locking %s: %w", path, err)
			}
			_ = sleep(ctx, lockRetryInterval) // its error ends the loop
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return nil, fmt.Errorf("locking %s: %w: %w", path, ErrBusy, ctx.Err())
		}
		return nil, fmt.Errorf("locking %s: %w", path, ctx.Err())
	}
}

// tryLock locks a file, or returns ErrBusy.
func tryLock(root, path string) (io.Closer, error) {
	info, err := os.Lstat(path)
	if err == nil && !info.Mode().IsRegular() {
		return nil, ErrIrregularFile
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	lock, err := fileproxy.For(root).TryLock(path)
	if errors.Is(err, fileproxy.ErrLocked) {
		err = ErrBusy
	}
	return lock, err
}

// maxShareTime is how long after the acquisition of a directory lock further goroutines
// may start to share it. Goroutines that arrive later wait until the lock is released,
// and a little longer, so that another process has a chance to acquire it.
const maxShareTime = time.Minute

// lockManager shares each directory lock among the goroutines of this process and adds a
// lock per segment. Several segments of a queue manager can then be written at once, each
// by one goroutine.
type lockManager struct {
	lock      lockFunc
	shareTime time.Duration

	mu   sync.Mutex
	held map[string]*dirLock // by directory name
}

func newLockManager(lock lockFunc) *lockManager {
	return &lockManager{lock: lock, shareTime: maxShareTime, held: map[string]*dirLock{}}
}

// dirLock is a directory lock that this process holds or is acquiring.
type dirLock struct {
	users          int           // number of goroutines that share the lock
	joinDeadline   time.Time     // no goroutine may start to share the lock after this time
	ready          chan struct{} // closed when acquisition has succeeded or failed
	failed         bool          // set before ready is closed
	release        func() error
	released       chan struct{}            // closed on release
	lockedSegments map[string]chan struct{} // by segment name; each channel is closed on unlock
}

// acquire locks the segment with the given name in dir against all other goroutines and
// processes. The goroutine that acquires the directory lock calls prepare before any
// other goroutine can proceed.
func (m *lockManager) acquire(ctx context.Context, dir, name string, prepare func() error) (unlock func() error, err error) {
	lock, err := m.join(ctx, dir, prepare)
	if err != nil {
		return nil, err
	}
	if err := m.lockSegment(ctx, lock, name); err != nil {
		return nil, errors.Join(err, m.leave(dir, lock))
	}
	return func() error {
		m.mu.Lock()
		close(lock.lockedSegments[name])
		delete(lock.lockedSegments, name)
		m.mu.Unlock()
		return m.leave(dir, lock)
	}, nil
}

// join adds the caller to the users of a directory lock, acquiring it if necessary.
func (m *lockManager) join(ctx context.Context, dir string, prepare func() error) (*dirLock, error) {
	for {
		m.mu.Lock()
		lock := m.held[dir]
		isFirstUser := lock == nil
		if isFirstUser {
			lock = &dirLock{ready: make(chan struct{}), released: make(chan struct{}), lockedSegments: map[string]chan struct{}{}}
			m.held[dir] = lock
			lock.joinDeadline = time.Now().Add(m.shareTime)
		}
		// A lock with no users is being released, so it cannot be joined.
		joined := isFirstUser || lock.users > 0 && time.Now().Before(lock.joinDeadline)
		if joined {
			lock.users++
		}
		m.mu.Unlock()
		switch {
		case isFirstUser:
			return lock, m.lockDir(ctx, dir, lock, prepare)
		case !joined:
			if err := await(ctx, lock.released); err != nil {
				return nil, err
			}
			// Give other processes, which poll every lockRetryInterval, a chance to take
			// the lock.
			if err := sleep(ctx, 2*lockRetryInterval); err != nil {
				return nil, err
			}
		default:
			if err := await(ctx, lock.ready); err != nil {
				return nil, errors.Join(err, m.leave(dir, lock))
			}
			if !lock.failed {
				return lock, nil
			}
			// The goroutine that tried to acquire the lock failed, perhaps only because
			// its context was canceled. Try again.
		}
	}
}

// lockDir acquires the directory lock for this process and calls prepare.
func (m *lockManager) lockDir(ctx context.Context, dir string, lock *dirLock, prepare func() error) error {
	release, err := m.lock(ctx, dir)
	if err == nil {
		err = prepare()
		if err != nil {
			err = errors.Join(err, release())
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	lock.release = release
	lock.failed = err != nil
	if lock.failed {
		delete(m.held, dir)
		close(lock.released)
	}
	lock.joinDeadline = time.Now().Add(m.shareTime)
	close(lock.ready)
	return err
}

// leave removes the caller from the users of a directory lock, and releases the lock if
// no user remains.
func (m *lockManager) leave(dir string, lock *dirLock) error {
	m.mu.Lock()
	lock.users--
	last := lock.users == 0 && !lock.failed // users includes the goroutine that acquired the lock
	m.mu.Unlock()
	if !last {
		return nil
	}
	err := lock.release()
	m.mu.Lock()
	delete(m.held, dir)
	m.mu.Unlock()
	close(lock.released)
	return err
}

// lockSegment waits until no other goroutine has locked the named segment, and locks it.
func (m *lockManager) lockSegment(ctx context.Context, lock *dirLock, name string) error {
	for {
		m.mu.Lock()
		unlocked, isLocked := lock.lockedSegments[name]
		if !isLocked {
			lock.lockedSegments[name] = make(chan struct{})
		}
		m.mu.Unlock()
		if !isLocked {
			return nil
		}
		if err := await(ctx, unlocked); err != nil {
			return err
		}
	}
}

// await waits for a channel to be closed.
func await(ctx context.Context, closed <-chan struct{}) error {
	select {
	case <-closed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
