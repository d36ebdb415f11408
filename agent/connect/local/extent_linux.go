package local

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// These functions run once for each extent of a log. They use descriptors, because an os.File
// would double the number of system calls.

// readStart reads the start of a file in dir into buffer.
func readStart(dir *os.File, name string, buffer []byte) (int, error) {
	for {
		n, err := tryReadStart(int(dir.Fd()), name, buffer)
		if !errors.Is(err, unix.EINTR) { // network file systems do not restart an interrupted call
			return n, err
		}
	}
}

func tryReadStart(dir int, name string, buffer []byte) (int, error) {
	fd, err := unix.Openat(dir, name, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	defer unix.Close(fd)
	return unix.Pread(fd, buffer, 0)
}

// openIfFreeingIsSlow opens the directory for [logDir.unlink] if it is on ext4, and otherwise
// returns nil. ext4 frees a file's blocks when the last reference ends, which takes far longer
// than removing the name. Other file systems are left alone: NFS would rename an open file
// instead of removing it.
func openIfFreeingIsSlow(root *os.Root) *os.File {
	dir, err := root.Open(".")
	if err != nil {
		return nil
	}
	var info unix.Statfs_t
	if unix.Fstatfs(int(dir.Fd()), &info) != nil || info.Type != unix.EXT4_SUPER_MAGIC {
		_ = dir.Close() // it was only read
		return nil
	}
	return dir
}

// unlink removes a name at once. On ext4, it frees the file's blocks in the background.
func (d *logDir) unlink(name string) error {
	if d.ext4 != nil {
		fd, err := unix.Openat(int(d.ext4.Fd()), name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if err == nil {
			defer d.freeing.add(func() error { return unix.Close(fd) })
		}
	}
	return d.root.Remove(name)
}

const (
	// maxFreeing limits the load that deleting puts on the disk of the log.
	maxFreeing = 8
	// maxQueued keeps the workers busy while the ledger records a batch. Each file in the
	// queue has a descriptor, so a process with a low limit on those queues fewer.
	maxQueued = 512
)

func queueLength() int {
	const share = 32 // a run deletes in up to eight directories at a time
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return int(min(limit.Cur/share, maxQueued))
}

func (q *freeingQueue) add(closeFile func() error) {
	if q.closers == nil {
		closers := make(chan func() error, queueLength())
		for range maxFreeing {
			q.workers.Go(func() (err error) {
				for closeFile := range closers {
					err = errors.Join(err, closeFile())
				}
				return err
			})
		}
		q.closers = closers
	}
	q.closers <- closeFile
}
