package fsys

import "golang.org/x/sys/unix"

// KindOf returns the kind of file system that has an existing path. It returns Local if it cannot tell.
func KindOf(path string) Kind {
	var stat unix.Statfs_t
	if unix.Statfs(path, &stat) != nil {
		return Local
	}
	switch int64(stat.Type) { //nolint:unconvert // its type differs between architectures
	case unix.NFS_SUPER_MAGIC:
		return NFS
	case unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC:
		return SMB
	case unix.FUSE_SUPER_MAGIC:
		return FUSE
	}
	return Local
}
