package fileproxy

import "golang.org/x/sys/unix"

// isOnNetwork reports whether closing a file in a directory can wait for a server.
func isOnNetwork(dir string) bool {
	var stat unix.Statfs_t
	if unix.Statfs(dir, &stat) != nil { // opening a file fails too
		return false
	}
	switch int64(stat.Type) { //nolint:unconvert // its type differs between architectures
	case unix.NFS_SUPER_MAGIC, unix.FUSE_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC:
		return true
	}
	return false
}
