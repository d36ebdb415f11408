package testrun

import (
	"runtime"
	"testing"
)

// LimitAllocation calls f, and fails the test if more than limit bytes were allocated
// meanwhile. Memory that was freed again counts, and so does that of other goroutines, so
// the test must not be parallel.
func LimitAllocation(tb testing.TB, limit int, f func()) {
	tb.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > uint64(limit) {
		tb.Errorf("allocated %d bytes, want at most %d", allocated, limit)
	}
}
