package testrun

import (
	"os"
	"runtime/debug"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Tests spend much of their CPU time syncing small files and collecting small
// heaps, so they get other defaults for TMPDIR and GOGC. Benchmarks and the
// nightly run keep the system's defaults.
func init() {
	isBench := func(arg string) bool { return strings.HasPrefix(arg, "-test.bench") }
	if Nightly() || slices.ContainsFunc(os.Args, isBench) {
		return
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
		_ = os.Setenv("GOGC", "400") // for child processes
	}
	// A killed process loses no written data on either kind of file system.
	// Power loss is tested with internal/fsys/crashtest.
	if os.Getenv("TMPDIR") == "" && usable("/dev/shm") {
		_ = os.Setenv("TMPDIR", "/dev/shm")
	}
}

// usable reports whether tests can write 4 GiB to dir and run programs there.
func usable(dir string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(dir, &fs) == nil && unix.Access(dir, unix.W_OK) == nil &&
		fs.Flags&unix.ST_NOEXEC == 0 && fs.Bavail*uint64(fs.Bsize) >= 4<<30
}
