//go:build !unix

package multi

import (
	"io/fs"
	"os"
)

// copyPermissions applies the mode in info to a file.
func copyPermissions(name string, info fs.FileInfo) error { return os.Chmod(name, info.Mode().Perm()) }
