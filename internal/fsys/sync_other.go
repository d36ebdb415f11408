//go:build !linux

package fsys

import "os"

// syncData makes a file's data durable with a full sync. Package syscall has no fdatasync
// on AIX. macOS needs F_FULLFSYNC and Windows needs FlushFileBuffers, which
// [os.File.Sync] uses.
func syncData(f *os.File) error { return f.Sync() }
