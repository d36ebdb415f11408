package pluginhost

import "io/fs"

// safeOpenFlags is empty, because each Windows user has a private temporary directory.
const safeOpenFlags = 0

// ownedWithMode returns true, because Windows file modes do not show ownership.
func ownedWithMode(fs.FileInfo, fs.FileMode) bool { return true }
