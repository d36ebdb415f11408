//go:build unix

package cli

import "syscall"

const (
	// firstInheritedFD is the first descriptor after standard error.
	firstInheritedFD = 3
	// maxInheritedFD is the descriptor at which closeEachOnExec stops. Higher descriptors
	// are not marked.
	maxInheritedFD = 4096
)

// closeEachOnExec marks descriptors as close-on-exec one by one, whether or not they are
// open.
func closeEachOnExec() {
	for fd := firstInheritedFD; fd < maxInheritedFD; fd++ {
		syscall.CloseOnExec(fd)
	}
}
