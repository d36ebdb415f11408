// Package localdisk measures the file systems of this machine.
package localdisk

import (
	"fmt"
	"math"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Measure returns the file system of a file or directory, without a role. An error is also in the result.
func Measure(path string) (disk.Disk, error) {
	size, free, err := fsys.DiskSpace(path)
	if err != nil {
		return disk.Disk{Name: path, Error: err.Error()}, err
	}
	device, err := fsys.Device(path)
	if err != nil {
		return disk.Disk{Name: path, Error: err.Error()}, err
	}
	space := disk.Space{Size: int64(min(size, math.MaxInt64)), Free: int64(min(free, size, math.MaxInt64))}
	return disk.Disk{Name: path, Space: space, FileSystem: fmt.Sprint("device ", device)}, nil
}
