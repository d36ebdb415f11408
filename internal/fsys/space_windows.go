package fsys

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"

	"github.com/mqhk/mqhk/internal/acl"
)

func diskSpace(path string) (size, free uint64, err error) {
	if info, err := os.Stat(path); err == nil && !info.IsDir() { // Windows measures only directories
		path = filepath.Dir(path)
	}
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return 0, 0, err
	}
	err = windows.GetDiskFreeSpaceEx(name, &free, &size, nil)
	return size, free, err
}

// Device returns a number that identifies the volume that contains path. Drive letters do
// not: a volume can be mounted in a folder, or be reached through a share.
func Device(path string) (uint64, error) {
	f, err := acl.Open(path, 0, acl.ShareAll, 0)
	if err != nil {
		return 0, err
	}
	var info windows.ByHandleFileInformation
	err = windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info)
	return uint64(info.VolumeSerialNumber), errors.Join(err, f.Close())
}

// Inodes returns zeros, because Windows reports no such limit.
func Inodes(string) (total, free uint64) { return 0, 0 }

// Options returns "ro" or "rw" for the volume that contains path, or "" if that is unknown.
func Options(path string) string {
	f, err := acl.Open(path, 0, acl.ShareAll, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	var flags uint32
	if err := windows.GetVolumeInformationByHandle(windows.Handle(f.Fd()), nil, 0, nil, nil, &flags, nil, 0); err != nil {
		return ""
	}
	if flags&windows.FILE_READ_ONLY_VOLUME != 0 {
		return "ro"
	}
	return "rw"
}
