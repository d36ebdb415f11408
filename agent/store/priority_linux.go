package store

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// At nice 10 a thread gets about a tenth of a normal thread's share of a busy CPU
// (setpriority(2)). In the idle I/O class it is served only when the disk is otherwise
// idle; schedulers without classes ignore this (ioprio_set(2)).
const (
	lowNice       = 10
	ioprioProcess = 1 // IOPRIO_WHO_PROCESS; ID 0 is the calling thread
	// IOPRIO_CLASS_IDLE << IOPRIO_CLASS_SHIFT
	ioprioIdle = 3 << 13
)

// lowerPriority locks the goroutine to its thread and lowers the thread's priority. It
// never unlocks, so the thread exits with the goroutine. Errors are ignored because
// priority does not affect correctness.
func lowerPriority() {
	runtime.LockOSThread()
	// getpriority returns 20-nice. Keep a priority that is already lower.
	if priority, err := unix.Getpriority(unix.PRIO_PROCESS, 0); err == nil && 20-priority < lowNice {
		_ = unix.Setpriority(unix.PRIO_PROCESS, 0, lowNice)
	}
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, ioprioProcess, 0, ioprioIdle)
}

// hasLowPriority reports whether lowerPriority was called on this goroutine.
func hasLowPriority() bool {
	priority, _, _ := unix.Syscall(unix.SYS_IOPRIO_GET, ioprioProcess, 0, 0)
	return priority == ioprioIdle
}
