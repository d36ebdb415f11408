//go:build unix

package serve

import "syscall"

// closeOnExec prevents the plugin's child processes from inheriting the lifeline, the
// pipe that tells the plugin when its host exits (see lifeline.go).
func closeOnExec(fd uintptr) { syscall.CloseOnExec(int(fd)) }
