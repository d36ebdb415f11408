//go:build unix && !linux

package cli

// closeInheritedOnExec marks inherited file descriptors as close-on-exec, so that plugins
// and IBM MQ commands do not receive them.
func closeInheritedOnExec() { closeEachOnExec() }
