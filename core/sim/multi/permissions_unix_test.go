//go:build unix

package multi

import (
	"io/fs"
	"os"
	"syscall"
)

// copyPermissions applies the mode in info to a file, and also the owner when running as
// root.
func copyPermissions(name string, info fs.FileInfo) error {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 {
		if err := os.Chown(name, int(stat.Uid), int(stat.Gid)); err != nil {
			return err
		}
	}
	return os.Chmod(name, info.Mode().Perm())
}
