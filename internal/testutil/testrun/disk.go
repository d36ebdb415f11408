package testrun

import "github.com/mqhk/mqhk/internal/fsys"

// mqhk raises an alarm for a disk that is 90% full, as the disk of many laptops is. So that no test
// depends on that, every disk with at least 1 GiB free appears to have 99 of 100 GiB free. A test
// that needs a full disk mounts a small one, or limits that of the simulator.
func init() {
	measure := fsys.DiskSpace
	fsys.DiskSpace = func(path string) (size, free uint64, err error) {
		size, free, err = measure(path)
		if free >= 1<<30 {
			return 100 << 30, 99 << 30, err
		}
		return size, free, err
	}
}
