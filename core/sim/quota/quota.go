// Package quota simulates a file system that can fill up, or on IBM i the system's disk
// pool (ASP). It refuses no write itself: a platform asks before it makes its log grow.
package quota

import (
	"io/fs"
	"path/filepath"
	"syscall"
)

// Disk limits the total size of the files in a directory tree.
type Disk struct {
	Dir  string // a path on the real machine
	Size int64  // in bytes; 0 means unlimited

	used    int64 // the last count, plus what was taken since
	counted bool
}

// Used returns the total size of the files in bytes. It is safe for concurrent use.
func (d *Disk) Used() int64 {
	var used int64
	_ = filepath.WalkDir(d.Dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil {
				used += info.Size()
			}
		}
		return nil // what cannot be read is not counted
	})
	return used
}

// Free returns the number of free bytes, or 0 if there is no limit. It is safe for
// concurrent use.
func (d *Disk) Free() int64 {
	if d.Size == 0 {
		return 0
	}
	return max(0, d.Size-d.Used())
}

// Take accounts for n more bytes, or returns an error that wraps [syscall.ENOSPC]. It
// counts the files only once, and again after [Disk.Recount].
func (d *Disk) Take(n int64) error {
	if d.Size == 0 {
		return nil
	}
	if !d.counted {
		d.used = d.Used()
		d.counted = true
	}
	if d.used+n > d.Size {
		return &fs.PathError{Op: "write", Path: d.Dir, Err: syscall.ENOSPC}
	}
	d.used += n
	return nil
}

// Recount makes the next [Disk.Take] count the files. Call it when files may have been
// added or removed by other means.
func (d *Disk) Recount() { d.counted = false }
