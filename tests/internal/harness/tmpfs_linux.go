package harness

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// MountTmpfs gives dir a file system of its own, or changes the size of the one that it has.
func MountTmpfs(dir string, kibibytes int64) (unmount func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	options := fmt.Sprintf("size=%dk,mode=0700", kibibytes)
	err = syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, options)
	if errors.Is(err, syscall.EINVAL) {
		err = syscall.Mount("tmpfs", dir, "tmpfs", 0, options)
	}
	return func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }, err
}
