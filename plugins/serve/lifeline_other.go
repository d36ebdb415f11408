//go:build !unix

package serve

// closeOnExec does nothing, because the lifeline is standard input here.
func closeOnExec(uintptr) {}
