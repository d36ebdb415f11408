//go:build unix

package fsys

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// syncDir makes a directory's entries durable.
func syncDir(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	err = f.Sync()
	// Some systems cannot sync a directory: AIX, because it is not open for writing, and CIFS on
	// Linux. There is no alternative, so ignore these two errors, as PostgreSQL's fsync_fname does.
	if errors.Is(err, syscall.EBADF) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}

// These are the flags that openRegular adds when it opens a file.
const (
	noFollow = syscall.O_NOFOLLOW
	nonBlock = syscall.O_NONBLOCK // no effect on regular files
)

// The errors of a full disk and of a full quota.
const (
	ErrDiskFull  = syscall.ENOSPC
	ErrQuotaFull = syscall.EDQUOT
)

// RetryInUse calls do once, because open files can be renamed and deleted.
func RetryInUse(do func() error) error { return do() }

// RealPath resolves the links in a path.
func RealPath(path string) (string, error) { return filepath.EvalSymlinks(path) }
