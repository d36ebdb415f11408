package testrun

import (
	"os"
	"runtime/debug"

	"golang.org/x/sys/unix"
)

// Tests spend much of their CPU time syncing small files and collecting garbage in small
// heaps. This function therefore puts temporary files in memory (TMPDIR) and makes
// garbage collection less frequent (GOGC), unless those variables are set. Benchmarks and
// the nightly run keep the system's defaults.
func init() {
	if !Shortcuts() {
		return
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
		_ = os.Setenv("GOGC", "400") // for child processes
	}
	// A file system in memory is good enough for tests that kill a process: as on a disk,
	// no written data is lost. Power loss is tested with internal/fsys/crashtest.
	if os.Getenv("TMPDIR") == "" && usableAsTempDir("/dev/shm") {
		_ = os.Setenv("TMPDIR", "/dev/shm")
	}
}

// usableAsTempDir reports whether tests can write 4 GiB to dir and run programs there.
func usableAsTempDir(dir string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(dir, &fs) == nil && unix.Access(dir, unix.W_OK) == nil &&
		fs.Flags&unix.ST_NOEXEC == 0 && fs.Bavail*uint64(fs.Bsize) >= 4<<30
}
