//go:build unix

package acl

import (
	"io/fs"
	"os"
)

// CheckPrivate returns nil. It checks the ACL on Windows, where a file has no mode.
func CheckPrivate(string) error { return nil }

// Mkdir creates a private directory.
func Mkdir(path string) error { return os.Mkdir(path, 0o700) }

// Create creates a new file for writing. It is private unless perm lets others read it.
func Create(path string, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
}
