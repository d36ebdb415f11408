package pluginhost

import "io/fs"

// safeOpenFlags are extra flags for opening the lock file in a socket directory. Windows
// needs none, because each user has a private temporary directory.
const safeOpenFlags = 0

// ownedWithMode returns true, because Windows file modes do not show ownership.
func ownedWithMode(fs.FileInfo, fs.FileMode) bool { return true }
