//go:build unix && !linux

package fsys

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Options returns "ro" or "rw" for the file system that contains path, or "" if that is unknown.
func Options(path string) string {
	const writable = 2 // W_OK
	switch err := unix.Access(path, writable); {
	case errors.Is(err, unix.EROFS):
		return "ro"
	case err == nil, errors.Is(err, unix.EACCES):
		return "rw"
	}
	return ""
}
