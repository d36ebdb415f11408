//go:build aix || sqlite3_dotlk

package sqlitedriver

import (
	"errors"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"
	"golang.org/x/sys/unix"
)

const vfsName = "kernel-lock"

func init() {
	vfs.Register(vfsName, lockingVFS{vfs.Find("os").(vfs.VFSFilename)})
}

// lockingVFS adds a lock of the kernel to the driver's own lock.
//
// The driver locks a database by creating the file NAME.lock, and then writing its process ID
// there. It removes the file of a process that has ended. But a process that is killed between
// the two steps, or a power failure, leaves a file without an ID, and the driver waits for that
// one for ever. The kernel's lock ends with its process. Whoever has it therefore knows that such
// a file is abandoned.
//
// The lock file stays in use, because mqhk 0.6.0 and earlier obey nothing else.
type lockingVFS struct{ vfs.VFSFilename }

// driverFile is a file as the driver opens it.
type driverFile interface {
	vfs.FileHasMoved
	vfs.FileLockState
	vfs.FileSharedMemory // for a ledger from another platform, which has a write-ahead log
	Fd() uintptr
}

func (v lockingVFS) OpenFilename(name *vfs.Filename, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	file, flags, err := v.VFSFilename.OpenFilename(name, flags)
	const writableDatabase = vfs.OPEN_MAIN_DB | vfs.OPEN_READWRITE // the kernel's lock needs write access
	if err != nil || flags&writableDatabase != writableDatabase {
		return file, flags, err
	}
	return &databaseFile{file.(driverFile), name.String()}, flags, nil
}

// databaseFile is one connection's file.
type databaseFile struct {
	driverFile
	path string
}

// kernelLock belongs to the process, and all its connections to one database share it.
type kernelLock struct {
	holders int
	// Closing any descriptor of a file ends the lock, so these are closed after the last holder.
	toClose []driverFile
}

var (
	kernelLocksMutex sync.Mutex
	kernelLocks      = map[string]*kernelLock{} // by the path of the database
)

func (f *databaseFile) Lock(level vfs.LockLevel) error {
	if f.LockState() != vfs.LOCK_NONE {
		return f.driverFile.Lock(level)
	}
	if err := f.takeKernelLock(); err != nil {
		return err
	}
	if err := f.driverFile.Lock(level); err != nil {
		f.releaseKernelLock()
		return err
	}
	return nil
}

func (f *databaseFile) Unlock(level vfs.LockLevel) error {
	if level == vfs.LOCK_NONE && f.LockState() != vfs.LOCK_NONE {
		defer f.releaseKernelLock()
	}
	return f.driverFile.Unlock(level)
}

func (f *databaseFile) Close() error {
	if err := f.Unlock(vfs.LOCK_NONE); err != nil {
		return errors.Join(err, f.Close()) // the driver counts the file as unlocked even so
	}
	kernelLocksMutex.Lock()
	defer kernelLocksMutex.Unlock()
	if lock := kernelLocks[f.path]; lock != nil {
		lock.toClose = append(lock.toClose, f.driverFile)
		return nil
	}
	return f.driverFile.Close()
}

func (f *databaseFile) takeKernelLock() error {
	kernelLocksMutex.Lock()
	defer kernelLocksMutex.Unlock()
	if lock := kernelLocks[f.path]; lock != nil {
		lock.holders++
		return nil
	}
	err := unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	switch {
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EACCES):
		return sqlite3.BUSY
	case err != nil:
		return vfs.SystemError(err, sqlite3.IOERR_LOCK)
	}
	kernelLocks[f.path] = &kernelLock{holders: 1}
	removeIfAbandoned(f.path + ".lock")
	return nil
}

func (f *databaseFile) releaseKernelLock() {
	kernelLocksMutex.Lock()
	defer kernelLocksMutex.Unlock()
	lock := kernelLocks[f.path]
	lock.holders--
	if lock.holders > 0 {
		return
	}
	delete(kernelLocks, f.path)
	_ = unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_UNLCK}) // it fails only for a closed file
	for _, file := range lock.toClose {
		_ = file.Close() // its last commit has synced it
	}
}

// timeToWriteID is how long a program that ignores the kernel's lock gets to complete its lock file.
const timeToWriteID = 2 * time.Second

// removeIfAbandoned removes a lock file that has no process ID. If that fails, the driver reports
// the database as locked.
func removeIfAbandoned(path string) {
	content, err := os.ReadFile(path)
	if err != nil {
		return
	}
	if _, err := strconv.Atoi(string(content)); err == nil {
		return
	}
	info, err := os.Stat(path)
	if err == nil && time.Since(info.ModTime()).Abs() > timeToWriteID {
		_ = os.Remove(path)
	}
}
