// Package fsys is the file system interface for data that must survive a crash. [Dir]
// implements it on the operating system's files.
//
// Callers may rely only on these guarantees:
//
//   - A write is durable once a later [File.Sync] has returned nil.
//   - A create, rename or remove is durable once a later [FS.SyncDir] of the directory
//     has returned nil. A rename is atomic.
//   - After a failed [File.Sync], a successful retry proves nothing: the kernel may have
//     discarded the data.
//
// Package crashtest provides a disk with exactly these guarantees, to test that callers
// rely on no others.
package fsys

import (
	"errors"
	"io"
)

// ErrNotRegular is returned for an attempt to open a directory, pipe, socket or device,
// or to write through a symbolic link.
var ErrNotRegular = errors.New("not a regular file")

// FS is a file system. Names are slash-separated and relative to its root, such as
// "active/S0000000.LOG". It is safe for concurrent use. Errors wrap fs.ErrNotExist,
// fs.ErrExist and syscall.ENOSPC where they apply.
type FS interface {
	// Create creates an empty file for reading and writing. It fails if the file exists.
	Create(name string) (File, error)
	// Open opens a regular file for reading. For any other file type it returns
	// [ErrNotRegular] without blocking.
	Open(name string) (File, error)
	// OpenWrite opens an existing file for reading and writing. It does not follow
	// symbolic links.
	OpenWrite(name string) (File, error)
	// Rename renames a file, replacing any file with the new name.
	Rename(from, to string) error
	// Remove removes a file.
	Remove(name string) error
	// List returns the sorted base names of a directory's entries.
	List(dir string) ([]string, error)
	// MkdirAll durably creates a directory and its parents.
	MkdirAll(dir string) error
	// SyncDir makes a directory's entries durable.
	SyncDir(dir string) error
}

// File is an open file. ReadAt, WriteAt and Sync may be called concurrently. Past the end
// of the file, ReadAt returns io.EOF and WriteAt fills the gap with zeros.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size returns the file's length in bytes.
	Size() (int64, error)
	// Truncate sets the length, adding zeros or dropping the rest.
	Truncate(size int64) error
	// Sync makes written data durable, with the metadata needed to read it back.
	Sync() error
}
