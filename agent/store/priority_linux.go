package store

import (
	"runtime"
	"time"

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

// lowSlice is the time slice that a thread of low priority requests. Despite a high nice value,
// Linux lets a running thread finish its slice, which delays a commit by milliseconds. From Linux
// 6.12, a thread with a shorter slice may interrupt it (kernel documentation, "EEVDF Scheduler").
// Unlike SCHED_IDLE, this keeps the thread's share of a busy processor.
const lowSlice = 50 * time.Millisecond

// lowerPriority locks the goroutine to its thread and lowers the thread's priority. It
// never unlocks, so the thread exits with the goroutine. Errors are ignored because
// priority does not affect correctness.
func lowerPriority() {
	runtime.LockOSThread()
	// getpriority returns 20-nice. Keep a priority that is already lower.
	if priority, err := unix.Getpriority(unix.PRIO_PROCESS, 0); err == nil && 20-priority < lowNice {
		_ = unix.Setpriority(unix.PRIO_PROCESS, 0, lowNice)
	}
	if attr, err := unix.SchedGetAttr(0, 0); err == nil && (attr.Policy == unix.SCHED_NORMAL || attr.Policy == unix.SCHED_BATCH) {
		attr.Policy = unix.SCHED_BATCH // it interrupts no other thread when it wakes up
		attr.Runtime = uint64(lowSlice)
		_ = unix.SchedSetAttr(0, attr, 0)
	}
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, ioprioProcess, 0, ioprioIdle)
}

// hasLowPriority reports whether lowerPriority was called on this goroutine.
func hasLowPriority() bool {
	priority, _, _ := unix.Syscall(unix.SYS_IOPRIO_GET, ioprioProcess, 0, 0)
	return priority == ioprioIdle
}
