package fsys

import (
	"path/filepath"

	"golang.org/x/sys/windows"
)

// KindOf returns SMB for an absolute path on any network drive or share, and otherwise Local.
func KindOf(path string) Kind {
	root, err := windows.UTF16PtrFromString(filepath.VolumeName(path) + `\`)
	if err == nil && windows.GetDriveType(root) == windows.DRIVE_REMOTE {
		return SMB
	}
	return Local
}
