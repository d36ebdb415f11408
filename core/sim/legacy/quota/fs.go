package quota

import (
	"path"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Create creates an empty file.
func (d *Disk) Create(name string) (fsys.File, error) {
	d.TrackDir(path.Dir(name))
	return d.openCounted(name, d.base.Create)
}

// Open opens a file for reading.
func (d *Disk) Open(name string) (fsys.File, error) { return d.base.Open(name) }

// OpenWrite opens a file for reading and writing.
func (d *Disk) OpenWrite(name string) (fsys.File, error) {
	return d.openCounted(name, d.base.OpenWrite)
}

// openCounted opens a file with open and, if the quota covers the file, wraps it so that
// its growth is counted.
func (d *Disk) openCounted(name string, open func(string) (fsys.File, error)) (fsys.File, error) {
	f, err := open(name)
	if err != nil || !d.covers(name) {
		return f, err
	}
	return &countedFile{File: f, disk: d, name: name}, nil
}

// Rename renames a file and frees the space of the file it replaces, if any.
func (d *Disk) Rename(from, to string) error {
	d.TrackDir(path.Dir(to))
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.covers(from) != d.covers(to) {
		d.isUsedValid = false // the file enters or leaves the quota, so recount
	}
	return d.freeSpaceOf(to, func() error { return d.base.Rename(from, to) })
}

// Remove removes a file and frees its space.
func (d *Disk) Remove(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.freeSpaceOf(name, func() error { return d.base.Remove(name) })
}

// freeSpaceOf calls remove and, if it succeeds, subtracts the former size of the named
// file from the usage. It requires d.mu to be held.
func (d *Disk) freeSpaceOf(name string, remove func() error) error {
	var freed int64
	if d.limit != 0 && d.isUsedValid && d.covers(name) {
		freed = d.FileSize(name)
	}
	if err := remove(); err != nil {
		return err
	}
	d.used -= freed
	return nil
}

// List returns the names in a directory.
func (d *Disk) List(dir string) ([]string, error) { return d.base.List(dir) }

// MkdirAll creates a directory and any missing parents.
func (d *Disk) MkdirAll(dir string) error {
	d.TrackDir(dir)
	return d.base.MkdirAll(dir)
}

// SyncDir makes the entries of a directory durable.
func (d *Disk) SyncDir(dir string) error { return d.base.SyncDir(dir) }

// countedFile is an open file whose size counts towards the quota.
type countedFile struct {
	fsys.File
	disk *Disk
	name string
}

// WriteAt fails if the write needs more space than is free. Writes that extend
// a file are serialized; overwrites run concurrently.
func (f *countedFile) WriteAt(b []byte, off int64) (n int, err error) {
	if f.disk.Size() == 0 { // the disk has no limit
		return f.File.WriteAt(b, off)
	}
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	end := off + int64(len(b))
	if end <= size {
		return f.File.WriteAt(b, off)
	}
	// Use max, because another write may extend the file further before resize takes the
	// lock.
	err = f.resize(func(size int64) int64 { return max(size, end) }, func() (err error) {
		n, err = f.File.WriteAt(b, off)
		return err
	})
	return n, err
}

// Truncate changes the size of the file. It fails if the file would grow by
// more than is free.
func (f *countedFile) Truncate(size int64) error {
	return f.resize(func(int64) int64 { return size }, func() error { return f.File.Truncate(size) })
}

// resize checks that the size returned by newSize fits in the quota, calls apply to
// change the file, and updates the usage.
func (f *countedFile) resize(newSize func(oldSize int64) int64, apply func() error) error {
	d := f.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	oldSize, err := f.Size()
	if err != nil {
		return err
	}
	growth := newSize(oldSize) - oldSize
	if err := d.checkFree(f.name, growth); err != nil {
		return err
	}
	if err := apply(); err != nil {
		d.isUsedValid = false // the change may have been partial, so recount
		return err
	}
	d.used += growth
	return nil
}
