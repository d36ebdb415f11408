//go:build unix && !linux

package fsys

import "golang.org/x/sys/unix"

// blockSize returns the unit of the block counts in stat.
func blockSize(stat unix.Statfs_t) uint64 {
	return uint64(stat.Bsize) //nolint:unconvert // the type differs between systems
}
