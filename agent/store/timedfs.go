package store

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/internal/fsys"
)

// DefaultTimeout is how long the file system of a store may take to look up a file.
const DefaultTimeout = 30 * time.Second

// Changes and content queue behind other data on a busy disk, so they get more time.
const (
	extraTimeouts = 3
	minSyncRate   = 1 << 20 // bytes per second
)

// timedFS gives each call a deadline. It takes no context, because a canceled write must
// still clean up.
type timedFS struct {
	files    fsys.FS
	watchdog *stall.Watchdog
	extra    time.Duration // see extraTimeouts
}

func (t timedFS) do(call func() error) error { return t.watchdog.Do(t.extra, call) }

func (t timedFS) open(open func(string) (fsys.File, error), name string) (fsys.File, error) {
	f, err := stall.Call(context.Background(), t.watchdog, t.extra, func() (fsys.File, error) { return open(name) })
	if err != nil {
		return nil, err
	}
	return &timedFile{fs: t, file: f}, nil
}

func (t timedFS) Create(name string) (fsys.File, error)    { return t.open(t.files.Create, name) }
func (t timedFS) Open(name string) (fsys.File, error)      { return t.open(t.files.Open, name) }
func (t timedFS) OpenWrite(name string) (fsys.File, error) { return t.open(t.files.OpenWrite, name) }

func (t timedFS) Rename(from, to string) error {
	return t.do(func() error { return t.files.Rename(from, to) })
}

func (t timedFS) Remove(name string) error {
	return t.do(func() error { return t.files.Remove(name) })
}

func (t timedFS) MkdirAll(dir string) error {
	return t.do(func() error { return t.files.MkdirAll(dir) })
}

func (t timedFS) SyncDir(dir string) error {
	return t.do(func() error { return t.files.SyncDir(dir) })
}

func (t timedFS) List(dir string) ([]string, error) {
	return stall.Call(context.Background(), t.watchdog, t.extra, func() ([]string, error) { return t.files.List(dir) })
}

// timedFile is a file of a [timedFS].
type timedFile struct {
	fs      timedFS
	file    fsys.File
	written atomic.Int64
}

// transferBuffers stand in for the callers' buffers. An abandoned read could otherwise overwrite
// one that by then has the data of another copy.
var transferBuffers = sync.Pool{New: func() any { return new([]byte) }}

func (f *timedFile) ReadAt(b []byte, off int64) (int, error) {
	return f.transfer(f.file.ReadAt, b, off, false /* isWrite */)
}

func (f *timedFile) WriteAt(b []byte, off int64) (int, error) {
	f.written.Add(int64(len(b)))
	return f.transfer(f.file.WriteAt, b, off, true /* isWrite */)
}

// transfer reads or writes b in blocks, at the priority of the caller.
func (f *timedFile) transfer(move func([]byte, int64) (int, error), b []byte, off int64, isWrite bool) (int, error) {
	buffer := transferBuffers.Get().(*[]byte) //nolint:forcetypeassert // see New
	lowPriority := hasLowPriority()
	size := blockSize
	if lowPriority { // each call then starts a thread, which can delay a commit
		size = maxCompressedFrame
	}
	total := 0
	for block := range slices.Chunk(b, size) {
		*buffer = slices.Grow(*buffer, len(block))
		private := (*buffer)[:len(block)]
		blockOff := off + int64(total)
		if isWrite {
			copy(private, block)
		}
		n, err := stall.Call(context.Background(), f.fs.watchdog, f.fs.extra, func() (n int, err error) {
			err = runWithPriority(lowPriority, func() (err error) {
				n, err = move(private, blockOff)
				return err
			})
			return n, err
		})
		if !isWrite {
			copy(block, private[:n])
		}
		total += n
		if err != nil {
			return total, err // the buffer may still be in use
		}
	}
	transferBuffers.Put(buffer)
	return total, nil
}

func (f *timedFile) Size() (int64, error) {
	return stall.Call(context.Background(), f.fs.watchdog, f.fs.extra, f.file.Size)
}

func (f *timedFile) Truncate(size int64) error {
	return f.fs.do(func() error { return f.file.Truncate(size) })
}

func (f *timedFile) Sync() error {
	lowPriority := hasLowPriority()
	extra := f.fs.extra + time.Duration(f.written.Load()/minSyncRate)*time.Second
	return f.fs.watchdog.Do(extra, func() error { return runWithPriority(lowPriority, f.file.Sync) })
}

func (f *timedFile) Close() error { return f.fs.watchdog.Close(f.file, time.Now(), f.fs.extra) }
