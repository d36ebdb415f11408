//go:build !unix

package fsys

import (
	"os"
)

// syncDir only checks that the directory exists. Windows cannot sync a directory, and
// NTFS journals directory changes itself.
func syncDir(path string) error {
	_, err := os.Stat(path)
	return err
}

// The open flags O_NOFOLLOW and O_NONBLOCK are not needed on Windows: pipes are outside
// the file system, and creating a symbolic link requires a privilege.
const noFollow, nonBlock = 0, 0
