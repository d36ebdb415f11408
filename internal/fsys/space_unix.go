//go:build unix

package fsys

import "golang.org/x/sys/unix"

func diskSpace(path string) (size, free uint64, err error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(path, &stat); err != nil {
		return 0, 0, err
	}
	size, free = UsableSpace(blockSize(stat), uint64(stat.Blocks), uint64(stat.Bfree), uint64(stat.Bavail)) //nolint:unconvert // the types differ between systems
	return size, free, nil
}

// Device returns a number that identifies, on this machine, the file system that contains path.
func Device(path string) (uint64, error) {
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil {
		return 0, err
	}
	return uint64(stat.Dev), nil //nolint:unconvert // its type differs between systems
}

// Inodes returns those of the file system that contains path, or zeros if they are unknown.
func Inodes(path string) (total, free uint64) {
	var stat unix.Statfs_t
	if err := unix.Statfs(path, &stat); err != nil {
		return 0, 0
	}
	return uint64(stat.Files), uint64(stat.Ffree) //nolint:unconvert // the types differ between systems
}
