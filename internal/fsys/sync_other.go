//go:build !linux

package fsys

import "os"

// syncData uses a full sync: package syscall has no fdatasync on AIX, and macOS and
// Windows need F_FULLFSYNC and FlushFileBuffers.
func syncData(f *os.File) error { return f.Sync() }
