//go:build unix

package sqlite

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// checkOwner rejects a directory that belongs to another user. It does so even if mqhk
// runs as root, because the directory's owner could not write the files that root
// creates.
func checkOwner(info fs.FileInfo) error {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || int(stat.Uid) == os.Geteuid() {
		return nil
	}
	return fmt.Errorf("the directory belongs to user %d, but mqhk is running as user %d; run it as the owner (sudo -u)", stat.Uid, os.Geteuid())
}
