package os400

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/quota"
	"github.com/mqhk/mqhk/internal/fsys"
)

// System is a simulated IBM i system. It is safe for concurrent use.
//
// Queries read the current [state], which is never modified. A change modifies a copy,
// saves it and then makes it the current state. The methods of a journal's [Writer], and
// exit programs (hooks that run before a receiver is deleted), are called with no system
// lock held.
type System struct {
	opts   Options
	asp    *quota.Disk // the system's disk space, which IBM i calls the auxiliary storage pool (ASP)
	queues *queueStore // the message queues

	current  atomic.Pointer[state]
	security atomic.Pointer[security] // user profiles and their authorities

	mu    sync.Mutex  // serializes changes
	store *stateStore // persists the state
	logs  map[ID]*Log // journals that have a writer
}

// Create creates a system with the libraries QSYS and QGPL and the message queue
// QSYS/QSYSOPR. If the disk already has a system, the error wraps fs.ErrExist.
func Create(opts Options, settings Settings) (*System, error) {
	s, err := create(opts, settings)
	if err != nil {
		return nil, fmt.Errorf("creating system %s: %w", settings.Name, err)
	}
	return s, nil
}

func create(opts Options, settings Settings) (*System, error) {
	if err := CheckSystemName(settings.Name); err != nil {
		return nil, err
	}
	if settings.Capacity < 0 {
		return nil, fmt.Errorf("invalid ASP capacity %d", settings.Capacity)
	}
	if _, err := fsys.ReadAll(opts.Disk, snapshotFileName); !errors.Is(err, fs.ErrNotExist) {
		if err == nil {
			err = fmt.Errorf("the disk already has a system: %w", fs.ErrExist)
		}
		return nil, err
	}
	st := &state{Settings: settings, Libraries: []string{"QGPL", "QSYS"}, journals: map[ID]journal{}, locks: map[ID][]string{}}
	s := newSystem(opts, st)
	for _, library := range st.Libraries {
		if err := s.makeLibraryDir(library); err != nil {
			return nil, err
		}
	}
	if err := s.queues.create(operatorQueue); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err // ErrExist only means that an interrupted Create made the queue
	}
	var err error
	if s.store, err = createState(s.privilegedDisk(), st); err != nil {
		return nil, err
	}
	return s, s.Sync()
}

// Open opens a system without writing to the disk. If there is none, the error wraps
// fs.ErrNotExist.
func Open(opts Options) (*System, error) {
	st, store, err := readState(opts.Disk)
	if err != nil {
		return nil, fmt.Errorf("opening a system: %w", err)
	}
	sec, err := readSecurity(opts.Disk)
	if err != nil {
		return nil, fmt.Errorf("opening a system: %w", err)
	}
	s := newSystem(opts, st)
	s.store, store.disk = store, s.privilegedDisk()
	s.security.Store(sec)
	return s, nil
}

func newSystem(opts Options, st *state) *System {
	if opts.NoSync {
		opts.Disk = fsys.NoSync(opts.Disk)
	}
	s := &System{opts: opts, asp: quota.New(opts.Disk, ".", st.Settings.Capacity), logs: map[ID]*Log{}}
	s.queues = newQueueStore(s.privilegedDisk())
	s.current.Store(st)
	s.security.Store(emptySecurity())
	for _, library := range st.Libraries {
		s.asp.TrackDir(libraryDir(library))
	}
	return s
}

func (s *System) state() *state { return s.current.Load() }

// privilegedDisk returns the disk for the system's own files (state, message queues). Its
// writes are never refused: a full ASP must not prevent the system from notifying the
// operator, or the operator from freeing space.
func (s *System) privilegedDisk() fsys.FS { return s.asp.Privileged() }

// Disk returns the disk, subject to the ASP limit. A write that does not fit writes
// nothing and returns an error wrapping syscall.ENOSPC.
func (s *System) Disk() fsys.FS { return s.asp }

// Settings returns the settings of the system, with the current capacity.
func (s *System) Settings() Settings { return s.state().Settings }

// Now returns the system time in the system's zone. It can go backward.
func (s *System) Now() time.Time { return s.opts.Now() }

// nowTruncated returns the system time in whole seconds, as receivers record it.
func (s *System) nowTruncated() time.Time { return s.Now().Truncate(time.Second) }

// Storage returns the size and usage of the system ASP. Total and Free are zero if there
// is no limit.
func (s *System) Storage() Storage {
	total, used := s.asp.Size(), s.asp.Used()
	return Storage{Total: total, Used: used, Free: max(0, total-used)}
}

// WithoutStorageLimit calls fn with the ASP limit suspended, for files that only the simulator
// needs. The stored limit is not changed, so it still applies after a crash in fn.
func (s *System) WithoutStorageLimit(fn func() error) error {
	return s.asp.WithoutLimit(fn)
}

// SetCapacity sets the ASP size in bytes; zero removes the limit. A size below the
// current usage simulates a full ASP.
func (s *System) SetCapacity(bytes int64) error {
	if bytes < 0 {
		return fmt.Errorf("invalid ASP capacity %d", bytes)
	}
	err := s.update(func(st *state) error {
		st.Settings.Capacity = bytes
		return nil
	})
	if err != nil {
		return fmt.Errorf("setting the capacity of the ASP: %w", err)
	}
	s.asp.Resize(bytes)
	return nil
}

// update locks s.mu and calls updateLocked.
func (s *System) update(fn func(*state) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.updateLocked(fn)
}

// updateLocked applies fn to a clone of the state, saves it durably and makes it current.
// If fn or the write fails, the state is unchanged. The caller must hold s.mu.
func (s *System) updateLocked(fn func(*state) error) error {
	if err := s.syncLocked(); err != nil {
		return err
	}
	before := s.state()
	next, err := s.stageNext(fn)
	if err != nil {
		return err
	}
	if err := s.store.flush(); err != nil {
		s.store.rollback(before)
		return err
	}
	s.current.Store(next)
	return s.reclaim()
}

// updateNoSync is like updateLocked but does not write. The change becomes durable, and
// unused files are removed, with the next sync or update. A crash before that undoes it
// and all later changes.
func (s *System) updateNoSync(fn func(*state) error) error {
	next, err := s.stageNext(fn)
	if err != nil {
		return err
	}
	s.current.Store(next)
	return nil
}

// stageNext applies fn to a clone of the state and returns the clone. It buffers the
// changes in s.store, where the next flush makes them durable.
func (s *System) stageNext(fn func(*state) error) (*state, error) {
	next := s.state().clone()
	if err := fn(next); err != nil {
		return nil, err
	}
	return next, s.store.stage(next)
}

// Sync makes the deletions of [System.DeleteReceiverNoSync] durable and frees their
// storage. It can be retried after an error.
func (s *System) Sync() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.syncLocked(); err != nil {
		return fmt.Errorf("saving the state of system %s: %w", s.Settings().Name, err)
	}
	return nil
}

// syncLocked is Sync for callers that hold s.mu. Files are removed only after the state
// is durable, so that a crash cannot bring back a receiver without its entries.
func (s *System) syncLocked() error {
	if err := s.store.flush(); err != nil {
		return err
	}
	return s.reclaim()
}

// reclaim durably removes the files of deleted and freed receivers, which are listed in
// state.Reclaim. It clears the list only in memory. The list on disk is cleared with the
// next change; removing the files again before then is harmless.
func (s *System) reclaim() error {
	st := s.state()
	if len(st.Reclaim) == 0 {
		return nil
	}
	dirs := map[string]bool{}
	for _, name := range st.Reclaim {
		if err := s.privilegedDisk().Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("freeing the storage of %s: %w", name, err)
		}
		dirs[path.Dir(name)] = true
	}
	for dir := range dirs {
		if err := s.opts.Disk.SyncDir(dir); err != nil {
			return fmt.Errorf("freeing storage: %w", err)
		}
	}
	next := *st
	next.Reclaim = nil
	s.current.Store(&next)
	return nil
}

// appended is like append but never modifies list.
func appended[T any](list []T, more ...T) []T { return append(slices.Clone(list), more...) }

// without returns a copy of list with value removed.
func without[T comparable](list []T, value T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return v == value })
}
