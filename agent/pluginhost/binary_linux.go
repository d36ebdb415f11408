package pluginhost

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// sealedCopy returns an anonymous, immutable copy of a plugin's executable, so that a
// user with write access to the original cannot change it between hashing and execution.
// The copy is a memfd (a file in memory; see memfd_create(2)) that is sealed against
// writes. Where the kernel forbids executing a memfd (vm.memfd_noexec), the copy is an
// unnamed file in tempDir.
func sealedCopy(file *os.File, tempDir string) (*os.File, error) {
	// The copy is always executable, so check here that the original is: its mode must
	// allow execution, and its file system must not be mounted noexec.
	path := descriptorPath(int(file.Fd()))
	if err := unix.Faccessat(unix.AT_FDCWD, path, unix.X_OK, unix.AT_EACCESS); err != nil {
		return nil, fmt.Errorf("not executable: %w", err)
	}
	memory, err := newMemfd()
	if err != nil {
		disk, diskErr := copyToTmpfile(file, tempDir)
		if diskErr != nil {
			return nil, errors.Join(fmt.Errorf("cannot create an executable copy in memory: %w", err), diskErr)
		}
		return disk, nil
	}
	if err := copyContents(memory, file); err != nil {
		_ = memory.Close()
		return nil, err
	}
	const seals = unix.F_SEAL_WRITE | unix.F_SEAL_GROW | unix.F_SEAL_SHRINK | unix.F_SEAL_SEAL
	if _, err := unix.FcntlInt(memory.Fd(), unix.F_ADD_SEALS, seals); err != nil {
		_ = memory.Close()
		return nil, fmt.Errorf("sealing the copy: %w", err)
	}
	return memory, nil
}

// newMemfd creates a sealable, executable file in memory (memfd_create(2)). Tests replace
// it.
var newMemfd = func() (*os.File, error) {
	const name, flags = "mqhk-plugin", unix.MFD_CLOEXEC | unix.MFD_ALLOW_SEALING
	fd, err := unix.MemfdCreate(name, flags|unix.MFD_EXEC)
	if errors.Is(err, unix.EINVAL) { // before Linux 6.3, every memfd is executable
		fd, err = unix.MemfdCreate(name, flags)
	}
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// copyToTmpfile copies file to an unnamed file in dir (O_TMPFILE in open(2)). It holds
// ForkLock because a child forked meanwhile would inherit the writable descriptor, and a
// file that is open for writing cannot be executed.
func copyToTmpfile(file *os.File, dir string) (*os.File, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_EXCL|unix.O_RDWR|unix.O_CLOEXEC, 0o500)
	if err != nil {
		return nil, &os.PathError{Op: "creating a temporary copy in", Path: dir, Err: err}
	}
	writer := os.NewFile(uintptr(fd), "mqhk-plugin")
	defer writer.Close()
	if err := copyContents(writer, file); err != nil {
		return nil, err
	}
	// Reopen the file read-only, so that it can be executed once writer is closed.
	return os.Open(descriptorPath(fd))
}

func descriptorPath(fd int) string { return fmt.Sprintf("/proc/self/fd/%d", fd) }

// bind makes cmd run the open file, because the path may refer to another file by now. The
// descriptor stays open in the child, so that a script's interpreter can reopen it.
func (b binary) bind(cmd *exec.Cmd) error {
	if _, err := os.Stat("/proc/self/fd"); err != nil {
		if !b.shared {
			return fmt.Errorf("running a verified plugin requires /proc: %w", err)
		}
		return b.verifyPath()
	}
	cmd.ExtraFiles = []*os.File{b.file}
	cmd.Path = descriptorPath(3)
	return nil
}
