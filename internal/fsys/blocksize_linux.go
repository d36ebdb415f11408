package fsys

import (
	"cmp"

	"golang.org/x/sys/unix"
)

// blockSize returns the unit of the block counts in stat. On some file systems
// Bsize is the preferred I/O size instead.
func blockSize(stat unix.Statfs_t) uint64 {
	return uint64(cmp.Or(stat.Frsize, stat.Bsize)) //nolint:gosec // sizes are not negative
}
