//go:build !unix

package sqlite

import "io/fs"

// checkOwner does nothing on systems without Unix user IDs.
func checkOwner(fs.FileInfo) error { return nil }
