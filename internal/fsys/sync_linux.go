package fsys

import (
	"os"
	"syscall"
)

// syncData makes a file's data durable with fdatasync. On a preallocated file, fsync
// would cost a second disk write each time, only to update the modification time.
func syncData(f *os.File) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var syncErr error
	err = conn.Control(func(fd uintptr) {
		for syncErr = syscall.EINTR; syncErr == syscall.EINTR; {
			syncErr = syscall.Fdatasync(int(fd))
		}
	})
	if err != nil {
		syncErr = os.ErrClosed // Control fails only on a closed file
	}
	if syncErr != nil {
		return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: syncErr}
	}
	return nil
}
