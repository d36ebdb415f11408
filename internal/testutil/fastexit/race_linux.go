//go:build race

package fastexit

import "syscall"

// rawExit bypasses the race detector's exit hook.
func rawExit(status int) {
	_, _, _ = syscall.RawSyscall(syscall.SYS_EXIT_GROUP, uintptr(status), 0, 0)
}
