//go:build !unix

package serve

// closeOnExec does nothing. On these systems the lifeline, the pipe that tells the plugin
// when its host exits, is standard input (see lifeline.go).
func closeOnExec(uintptr) {}
