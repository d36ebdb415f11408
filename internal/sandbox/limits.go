//go:build linux && (amd64 || arm64 || ppc64le || s390x)

package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The limits of all processes in a sandbox together.
const (
	maxMemory    = 1 << 30 // bytes
	maxThreads   = 512     // each process has at least one
	maxOpenFiles = 4096    // pipes and sockets take the kernel's memory
	maxFiles     = 4096    // in the temporary directory

	// The temporary files may take a quarter of the free space, but within these bounds, in bytes.
	minDisk = 1 << 20
	maxDisk = 256 << 20

	measureInterval = 50 * time.Millisecond
)

// checkLimits returns an error that completes the sentence "The program ...".
func (sv *supervisor) checkLimits() error {
	// The threads are counted first and quickly, because a fork bomb leaves little time.
	pids := sv.session.processes()
	threads := len(pids)
	var dirs []string
	var closed []string // directories in /proc that the supervisor may not read
	for _, pid := range pids {
		if threads > maxThreads {
			break
		}
		// The first thread may have ended, and then shows neither memory nor files.
		tasks := "/proc/" + strconv.Itoa(pid) + "/task/"
		if names := readNames(tasks); len(names) > 0 {
			threads += len(names) - 1
			dirs = append(dirs, tasks+names[len(names)-1])
		} else {
			closed = append(closed, tasks)
		}
	}
	if threads > maxThreads {
		return fmt.Errorf("had more than %d processes and threads", maxThreads)
	}

	var memory uint64
	var openFiles []string
	for _, dir := range dirs {
		size := memoryOf(dir)
		memory += size
		if size > 0 && errors.Is(unix.Faccessat(unix.AT_FDCWD, dir+"/fd", unix.R_OK, unix.AT_EACCESS), unix.EACCES) {
			closed = append(closed, dir)
		}
		for _, fd := range readNames(dir + "/fd") {
			openFiles = append(openFiles, dir+"/fd/"+fd)
		}
		if len(openFiles) > maxOpenFiles {
			return fmt.Errorf("had more than %d open files", maxOpenFiles)
		}
	}
	if memory > maxMemory {
		return fmt.Errorf("used more than %d MiB of memory", maxMemory>>20)
	}
	// The directory of a process that is just ending is closed too, but not for two measurements.
	if slices.ContainsFunc(closed, func(dir string) bool { return slices.Contains(sv.closed, dir) }) {
		return errors.New("ran a program that mqhk's user may not read, such as sudo, which cannot be measured")
	}
	sv.closed = closed
	return sv.checkDisk(openFiles)
}

// memoryOf returns the bytes that the kernel cannot take back from a thread's process.
func memoryOf(dir string) uint64 {
	status, _ := os.ReadFile(dir + "/status") // the process may have ended
	var total uint64
	for line := range strings.Lines(string(status)) {
		switch name, value, _ := strings.Cut(line, ":"); name {
		case "RssAnon", "RssShmem", "VmSwap", "VmPTE":
			kibibytes, _ := strconv.ParseUint(strings.Trim(value, " \tkB\n"), 10, 64)
			total += kibibytes << 10
		}
	}
	return total
}

// checkDisk measures the files in the temporary directory, and the open ones that were deleted from it.
func (sv *supervisor) checkDisk(openFiles []string) error {
	dir := sv.box().TempDir()
	sizes := map[uint64]int64{} // by inode
	count := 0
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		var info syscall.Stat_t
		if err == nil {
			err = syscall.Lstat(path, &info)
		}
		count++
		switch {
		case count > maxFiles:
			return fmt.Errorf("had more than %d temporary files", maxFiles)
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.ENOTDIR):
			return nil
		case err != nil:
			return errors.New("made a temporary directory that cannot be measured")
		}
		sizes[info.Ino] = info.Blocks * 512
		return nil
	})
	if err != nil {
		return err
	}
	for _, link := range openFiles {
		var info syscall.Stat_t
		if path, _ := os.Readlink(link); strings.HasPrefix(path, dir+"/") && syscall.Stat(link, &info) == nil {
			sizes[info.Ino] = info.Blocks * 512
		}
	}
	var total uint64
	for _, size := range sizes {
		total += uint64(size)
	}
	if total > sv.MaxDisk {
		return fmt.Errorf("had more than %d MiB of temporary files", sv.MaxDisk>>20)
	}

	// A deleted file can also be held in ways that no measurement shows, such as a memory mapping.
	var now unix.Statfs_t
	if unix.Statfs(dir, &now) == nil && (now.Bfree < sv.disk.Bfree/2 || now.Ffree < sv.disk.Ffree/2) {
		return fmt.Errorf("may be filling the disk of %s, which has lost half of its free space", filepath.Dir(sv.Dir))
	}
	return nil
}
