//go:build !linux

package store

// lowerPriority does nothing on this platform. On AIX and macOS the nice value applies to
// the whole process, so lowering it would also delay urgent work, such as renewing the
// lease on a target. Users can instead start mqhk with nice(1) or, on Windows, START
// /LOW, and set a rate limit for the store.
func lowerPriority() {}

func hasLowPriority() bool { return false }
