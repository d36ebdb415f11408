//go:build race

package fastexit

import "syscall"

// rawExit ends the process with a direct system call, which skips the race detector's
// delay at exit.
func rawExit(status int) {
	_, _, _ = syscall.RawSyscall(syscall.SYS_EXIT_GROUP, uintptr(status), 0, 0)
}
