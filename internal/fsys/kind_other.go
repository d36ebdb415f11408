//go:build !linux && !windows

package fsys

// KindOf returns Local, because it cannot tell on this system.
func KindOf(string) Kind { return Local }
