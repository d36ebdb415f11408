//go:build unix

package serve

import "syscall"

// closeOnExec prevents the plugin's children from inheriting the lifeline.
func closeOnExec(fd uintptr) { syscall.CloseOnExec(int(fd)) }
