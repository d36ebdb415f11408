// Package quota limits the total size of the files in a directory tree. It
// simulates a file system that can fill up, or on IBM i the system's disk pool (ASP).
//
// A write that does not fit writes nothing and fails with an error that wraps
// [syscall.ENOSPC]. Files outside the directory are not limited, so one [Disk]
// can wrap another to simulate several file systems.
package quota

import (
	"errors"
	"io/fs"
	"path"
	"strings"
	"sync"
	"syscall"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Disk is an [fsys.FS] with a size limit on one directory tree.
type Disk struct {
	*usage
	isPrivileged bool // writes are counted but never refused
}

var _ fsys.FS = (*Disk)(nil)

// usage is the accounting state that a Disk shares with the Disk that [Disk.Privileged]
// returns.
type usage struct {
	// the underlying disk
	base       fsys.FS
	root       string
	isExcluded func(name string) bool // may be nil

	mu             sync.Mutex
	limit          int64           // in bytes; 0 means unlimited
	used           int64           // running total of the file sizes, in bytes
	isUsedValid    bool            // if false, used is recounted before it is next needed
	dirs           map[string]bool // directories to count; needed because List on some disks returns only files
	activeBypasses int             // number of WithoutLimit calls in progress
}

// New returns a Disk that limits the files under root to size bytes, including
// the files that already exist. A size of 0 means unlimited.
func New(base fsys.FS, root string, size int64) *Disk {
	root = path.Clean(root)
	return &Disk{usage: &usage{base: base, root: root, limit: size, dirs: map[string]bool{root: true}}}
}

// Exclude exempts the matching files from the quota: they are neither counted
// nor refused. It must be called before the disk is used.
func (d *Disk) Exclude(match func(name string) bool) { d.isExcluded = match }

// Privileged returns a view of d whose writes are counted but never refused.
func (d *Disk) Privileged() *Disk { return &Disk{usage: d.usage, isPrivileged: true} }

// WithoutLimit calls fn. Until fn returns, writes from all goroutines are
// counted but not refused.
func (d *Disk) WithoutLimit(fn func() error) error {
	d.addBypasses(1)
	defer d.addBypasses(-1)
	return fn()
}

func (d *Disk) addBypasses(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.activeBypasses += n
}

// Resize sets the limit in bytes; 0 means unlimited. If the limit is below the current
// usage, no file can grow.
func (d *Disk) Resize(size int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.limit, d.isUsedValid = size, false
}

// Size returns the limit in bytes, or 0 if there is none.
func (d *Disk) Size() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.limit
}

// Used recounts the files and returns their total size in bytes.
func (d *Disk) Used() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.recount()
	return d.used
}

// Free returns the number of free bytes, or 0 if there is no limit.
func (d *Disk) Free() int64 { return max(0, d.Size()-d.Used()) }

// Space returns the size and usage of the file system that contains name, and
// reports whether that file system has a limit.
func (d *Disk) Space(name string) (size, used int64, isLimited bool) {
	if !d.covers(name) {
		if base, ok := d.base.(*Disk); ok {
			return base.Space(name)
		}
		return 0, 0, false
	}
	if size = d.Size(); size == 0 {
		return 0, 0, false
	}
	return size, d.Used(), true
}

// CachedSpace is like [Disk.Space], but cheaper, because it uses the running total. That
// total misses changes made directly in the underlying disk.
func (d *Disk) CachedSpace(name string) (size, used int64, isLimited bool) {
	if !d.covers(name) {
		if base, ok := d.base.(*Disk); ok {
			return base.CachedSpace(name)
		}
		return 0, 0, false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.limit == 0 {
		return 0, 0, false
	}
	if !d.isUsedValid {
		d.recount()
	}
	return d.limit, d.used, true
}

// CachedFree returns the free bytes according to [Disk.CachedSpace].
func (d *Disk) CachedFree(name string) (free int64, isLimited bool) {
	size, used, isLimited := d.CachedSpace(name)
	return max(0, size-used), isLimited
}

// CheckFree returns the error, if any, that growing the named file by n bytes would
// cause. It reserves no space.
func (d *Disk) CheckFree(name string, n int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.checkFree(name, n)
}

// checkFree implements CheckFree. It requires d.mu to be held.
func (d *Disk) checkFree(name string, n int64) error {
	if d.limit == 0 || n <= 0 || d.isPrivileged || d.activeBypasses > 0 {
		return nil
	}
	// Recount before refusing: files may have been removed directly from the underlying
	// disk.
	if !d.isUsedValid || d.used+n > d.limit {
		d.recount()
	}
	if d.used+n > d.limit {
		return &fs.PathError{Op: "write", Path: name, Err: syscall.ENOSPC}
	}
	return nil
}

// TrackDir includes an existing directory and its parents in the count. This is
// needed on disks whose List does not return subdirectories.
func (d *Disk) TrackDir(dir string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for dir = path.Clean(dir); d.covers(dir) && !d.dirs[dir]; dir = path.Dir(dir) {
		d.dirs[dir] = true
		d.isUsedValid = false
	}
}

// FileSize returns the size of a file, or 0 if it is not a readable file.
func (d *Disk) FileSize(name string) int64 {
	f, err := d.base.Open(name)
	if err != nil {
		return 0
	}
	size, err := f.Size()
	if errors.Join(err, f.Close()) != nil {
		return 0
	}
	return size
}

// covers reports whether name counts towards the quota.
func (d *Disk) covers(name string) bool {
	name = path.Clean(name)
	isInside := d.root == "." || name == d.root || strings.HasPrefix(name, d.root+"/")
	return isInside && (d.isExcluded == nil || !d.isExcluded(name))
}

// recount recomputes d.used. It requires d.mu to be held.
func (d *Disk) recount() {
	d.used, d.isUsedValid = 0, true
	seen := map[string]bool{}
	for dir := range d.dirs {
		d.countDir(dir, seen)
	}
}

func (d *Disk) countDir(dir string, seen map[string]bool) {
	if seen[dir] {
		return
	}
	seen[dir] = true
	names, err := d.base.List(dir)
	if err != nil {
		return // not a directory, or not created yet
	}
	for _, name := range names {
		if name = path.Join(dir, name); d.covers(name) {
			d.used += d.FileSize(name)
			d.countDir(name, seen)
		}
	}
}
