package fsys

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// DiskSpace returns the size and the free space, in bytes, of the file system that contains path.
// Blocks that are reserved for root are excluded, and on Windows the user's quota is the limit.
// It is a variable so that tests can hide how full the developer's disk is.
var DiskSpace = diskSpace

// NearestExisting returns path or, if it does not exist yet, its nearest ancestor that does.
func NearestExisting(path string) string {
	for {
		_, err := os.Stat(path)
		if !errors.Is(err, fs.ErrNotExist) || path == filepath.Dir(path) {
			return path
		}
		path = filepath.Dir(path)
	}
}

// UsableSpace converts the block counts of statfs (f_blocks, f_bfree and f_bavail, in
// that order) to a size and free space in bytes. As in df, neither result includes the
// blocks that are reserved for root.
func UsableSpace(blockSize, total, unused, available uint64) (size, free uint64) {
	return (total - unused + available) * blockSize, available * blockSize
}
