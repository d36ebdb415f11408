//go:build !linux

package store

// lowerPriority does nothing on this platform. On AIX and macOS the nice value applies to
// the whole process, so it would also delay lease renewal. Instead, start mqhk with
// nice(1) or, on Windows, START /LOW, and set the store's rate.
func lowerPriority() {}
