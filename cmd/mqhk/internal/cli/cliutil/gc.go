package cliutil

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By default (GOGC=100), the heap of a Go process grows to twice its live data. For a large
// z/OS queue-sharing group, both mqhk and its plugins hold a lot of data, so the default
// would take too much memory from other work on the machine.
const (
	defaultGCPercent = 100

	// memoryGoal is about what an apply of 100,000 extents needs at its peak. A lower goal
	// saves no memory then, and makes the collector run all the time.
	memoryGoal = 92 << 20

	// minGCPercent is the lowest GOGC that tuneGCForTranscript sets.
	minGCPercent = 10

	// pluginGCPercent is GOGC for built-in plugins. Lower values cost more time than
	// the memory is worth.
	pluginGCPercent = 40

	// maxGarbage is how many bytes the heap may grow beyond its live data after a large
	// transcript has been loaded.
	maxGarbage = 12 << 20
)

// LimitMemory keeps the memory of the process near memoryGoal. After each collection it
// adjusts the limit, because one below the live data would make the collector run all the time.
func LimitMemory() {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetMemoryLimit(max(memoryGoal, int64(live[0].Value.Uint64())*6/5))
	runtime.AddCleanup(new(*int), func(struct{}) { LimitMemory() }, struct{}{})
}

// TuneGCForPlugin lowers GOGC for a process that serves a built-in plugin.
func TuneGCForPlugin() { setGCPercent(pluginGCPercent) }

// tuneGCForTranscript is called after a transcript has been loaded. If the heap is large,
// it lowers GOGC so that the heap grows by only about maxGarbage between collections.
func tuneGCForTranscript() {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	if used := stats.HeapAlloc; used > maxGarbage {
		setGCPercent(max(minGCPercent, int(100*maxGarbage/used)))
	}
}

// setGCPercent sets the garbage collector's target, unless the user has set the
// environment variable GOGC.
func setGCPercent(percent int) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(percent)
	}
}
