//go:build unix

package fsys

import (
	"errors"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// CheckWritable returns an error if this user can create no files in a directory, or cannot create
// the directory if it is missing. It writes nothing.
func CheckWritable(dir string) error {
	err := unix.Access(dir, unix.W_OK)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return CheckWritable(parent)
	}
	if err != nil {
		return &fs.PathError{Op: "write to", Path: dir, Err: err}
	}
	return nil
}
