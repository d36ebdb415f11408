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

// copyOwner does nothing, because a new file inherits its directory's ACL.
func copyOwner(*os.File, fs.FileInfo) error { return nil }
