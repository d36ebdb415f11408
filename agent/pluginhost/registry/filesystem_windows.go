package registry

import (
	"io/fs"
	"os"
)

// executableSuffix is the file name extension of executables.
const executableSuffix = ".exe"

// isExecutable returns true, because on Windows the file name extension makes a file
// executable.
func isExecutable(string) bool { return true }

// checkTrusted accepts every path: the empty results mean that it found no problem. On
// other systems it rejects a file that another user could replace. Windows keeps
// ownership and permissions in access control lists (ACLs), which the file mode does not
// show, so only a plugin's hash protects it.
func checkTrusted(string) (State, string) { return "", "" }

// copyOwner does nothing, because a new file inherits its directory's ACL.
func copyOwner(*os.File, fs.FileInfo) error { return nil }

// syncDir does nothing, because Windows cannot sync a directory.
func syncDir(string) error { return nil }
