package cliutil

import (
	"os"
	"runtime"
	"runtime/debug"
)

// By default the heap of a Go process grows to twice its live data. For a large
// queue-sharing group that is too much on a machine with other work, because mqhk and
// each plugin hold a part of the group's data.
const (
	defaultGCPercent = 100

	// pluginGCPercent is GOGC for built-in plugins. Lower values cost more time than
	// the memory is worth.
	pluginGCPercent = 40

	// maxGarbage is the uncollected heap allowed in addition to a large transcript, in bytes.
	maxGarbage = 12 << 20
)

// TuneGCForPlugin lowers GOGC for a process that serves a built-in plugin.
func TuneGCForPlugin() { setGCPercent(pluginGCPercent) }

// tuneGCForTranscript lowers GOGC if the heap is large after loading a transcript.
func tuneGCForTranscript() {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	if used := stats.HeapAlloc; used > maxGarbage {
		setGCPercent(max(10, int(100*maxGarbage/used)))
	}
}

// setGCPercent sets GOGC unless the environment does.
func setGCPercent(percent int) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(percent)
	}
}
