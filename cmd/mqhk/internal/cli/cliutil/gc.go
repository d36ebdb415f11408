package cliutil

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
)

// By default (GOGC=100), the heap of a Go process grows to twice its live data. For a large
// z/OS queue-sharing group, both mqhk and its plugins hold a lot of data, so the default
// would take too much memory from other work on the machine.
const (
	defaultGCPercent = 100

	// memoryGoal is about what an apply of 100,000 extents needs at its peak. A lower goal
	// saves no memory then, and makes the collector run all the time.
	memoryGoal = 92 << 20

	// bytesPerTarget is what an agent needs for each target, with room for garbage. See BenchmarkAgentFleet.
	bytesPerTarget = 10 << 10

	// largeHeap is the heap size from which tuneGCForTranscript sets GOGC to transcriptGCPercent.
	largeHeap           = 24 << 20
	transcriptGCPercent = 35
)

// The memory that loaded transcripts and an agent's targets take does not count against memoryGoal.
var transcriptBytes, targetBytes atomic.Int64

// LimitMemory keeps the memory of the process near memoryGoal. After each collection it
// adjusts the limit, because one below the live data would make the collector run all the time.
func LimitMemory() {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetMemoryLimit(memoryLimit(int64(live[0].Value.Uint64()), memoryGoal+transcriptBytes.Load()+targetBytes.Load()))
	runtime.AddCleanup(new(*int), func(struct{}) { LimitMemory() }, struct{}{})
}

// memoryLimit adds a fifth to the live data, and also half of what exceeds the goal. The runtime's own data
// takes much of that fifth, so a process far above the goal would have almost no room for garbage.
func memoryLimit(live, goal int64) int64 {
	excess := max(live-goal, 0)
	return max(goal, live+live/5+excess/2)
}

// ReserveMemory raises the memory limit for an agent with a number of targets. Thousands of them
// would otherwise fill memoryGoal, and make the collector run all the time.
func ReserveMemory(targets int) { targetBytes.Store(int64(targets) * bytesPerTarget) }

// tuneGCForTranscript is called after a transcript has been loaded. If the heap is large,
// it limits the garbage by GOGC, because memoryGoal alone would make the collector run all the time.
func tuneGCForTranscript() {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	if stats.HeapAlloc > largeHeap {
		transcriptBytes.Store(int64(min(stats.HeapAlloc, memoryGoal)))
		setGCPercent(transcriptGCPercent)
	}
}

// setGCPercent sets the garbage collector's target, unless the user has set the
// environment variable GOGC.
func setGCPercent(percent int) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(percent)
	}
}
