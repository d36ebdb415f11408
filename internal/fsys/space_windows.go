package fsys

import "golang.org/x/sys/windows"

// DiskSpace returns the size and the free space, in bytes, of the volume that
// contains path, limited by the user's quota.
func DiskSpace(path string) (size, free uint64, err error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return 0, 0, err
	}
	err = windows.GetDiskFreeSpaceEx(name, &free, &size, nil)
	return size, free, err
}
