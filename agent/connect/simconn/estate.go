package simconn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/sim"
)

// Estates tracks the estates (directories of simulated systems) that one run has open.
// Each reader or writer has a [session] with an estate. An estate is opened for writing
// when the first writer needs it, is shared by all its targets, and is closed with its
// last session.
type Estates struct {
	mu    sync.Mutex
	byDir map[string]*sharedEstate
}

// NewEstates returns an empty set of estates.
func NewEstates() *Estates { return &Estates{byDir: make(map[string]*sharedEstate)} }

// Open opens the estate in dir for writing until release is called. Meanwhile all readers
// and writers of e share it, which saves them from loading and saving its state. The
// caller may use the estate only while none of them is open.
func (e *Estates) Open(ctx context.Context, dir string) (estate *sim.Estate, release func() error, err error) {
	s, err := e.shared(dir).openWrite(ctx)
	if err != nil {
		return nil, nil, err
	}
	return s.estate, s.Close, nil
}

// shared returns the sharedEstate for dir. All paths that lead to the same directory get
// the same one.
func (e *Estates) shared(dir string) *sharedEstate {
	key := dir
	if absolute, err := filepath.Abs(dir); err == nil {
		key = absolute
	}
	if resolved, err := filepath.EvalSymlinks(key); err == nil {
		key = resolved
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byDir[key] == nil {
		e.byDir[key] = &sharedEstate{dir: dir, commandLock: semaphore.NewWeighted(1)}
	}
	return e.byDir[key]
}

// sharedEstate counts the sessions that this process has with one estate.
type sharedEstate struct {
	dir         string
	commandLock *semaphore.Weighted // an estate runs one command at a time

	// mu is locked to open or close writable, and read-locked to open a reader.
	mu               sync.RWMutex
	writable         *sim.Estate  // nil unless the estate is open for writing
	writableSessions atomic.Int64 // sessions that use writable
	readOnlySessions atomic.Int64 // sessions with their own read-only handle
}

// openRead opens the estate read-only. If this process already has it open for
// writing, the session shares that handle and sees the changes.
func (e *sharedEstate) openRead(ctx context.Context) (*session, error) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	if e.writable != nil {
		e.writableSessions.Add(1)
		return &session{estate: e.writable, commandLock: e.commandLock, release: e.releaseWritable}, nil
	}
	estate, err := sim.OpenReadOnly(ctx, e.dir)
	if err != nil {
		return nil, err
	}
	e.readOnlySessions.Add(1)
	return &session{estate: estate, commandLock: e.commandLock, release: func() error {
		defer e.readOnlySessions.Add(-1)
		return estate.Close(context.WithoutCancel(ctx))
	}}, nil
}

// openWrite opens the estate for writing, or shares the open handle. It waits a
// few seconds for other handles to close, including readers in this process, and
// then returns an error that wraps [sim.ErrLocked].
func (e *sharedEstate) openWrite(ctx context.Context) (*session, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if e.writable == nil {
		estate, err := sim.Open(ctx, e.dir)
		if n := e.readOnlySessions.Load(); n > 0 && errors.Is(err, sim.ErrLocked) {
			err = fmt.Errorf("%w: readers of this run that are still open: %d", err, n)
		}
		if err != nil {
			return nil, err
		}
		e.writable = estate
	}
	e.writableSessions.Add(1)
	return &session{estate: e.writable, commandLock: e.commandLock, release: e.releaseWritable}, nil
}

// releaseWritable drops a reference to the writable handle, and closes the handle when the last
// reference is dropped.
func (e *sharedEstate) releaseWritable() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.writableSessions.Add(-1) > 0 {
		return nil
	}
	estate := e.writable
	e.writable = nil
	return estate.Close(context.Background())
}

// session is one reference to an open estate.
type session struct {
	estate      *sim.Estate
	commandLock *semaphore.Weighted
	release     func() error
	closed      bool // guarded by commandLock
}

// lock waits for exclusive use of the estate. Its errors wrap [connect.ErrNotSent].
func (s *session) lock(ctx context.Context) error {
	if err := s.commandLock.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("%w: %w", connect.ErrNotSent, err)
	}
	if s.closed {
		s.unlock()
		return fmt.Errorf("%w: connection: %w", connect.ErrNotSent, fs.ErrClosed)
	}
	return nil
}

// lockAlways is like lock, but cannot be canceled and works on a closed session.
func (s *session) lockAlways() {
	_ = s.commandLock.Acquire(context.Background(), 1) // fails only if the context ends
}

func (s *session) unlock() { s.commandLock.Release(1) }

// Close releases the estate once no command is running. Later calls do nothing.
func (s *session) Close() error {
	s.lockAlways()
	wasClosed := s.closed
	s.closed = true
	s.unlock()
	if wasClosed {
		return nil
	}
	return s.release()
}
