package cli

import (
	"os"
	"runtime"
	"runtime/debug"
)

// What a plan of a large group may need beside its facts. Go lets the garbage grow
// to the size of what is in use; on a system that carries other work the facts of
// a group, of which every process has its part, are not to be there twice.
const (
	// spareMemory is how much garbage may lie beside a large transcript, in bytes.
	spareMemory = 12 << 20
	// pluginGarbage is the garbage that a built-in plugin may have, in per cent of
	// what it uses. Less takes more time than it saves memory.
	pluginGarbage = 40
)

// boundGarbage bounds the garbage once all that stays for the whole run was read.
// A small heap is left to Go, and GOGC decides where it is set.
func boundGarbage() {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	if used := m.HeapAlloc; used > spareMemory {
		setGarbage(max(10, int(100*spareMemory/used)))
	}
}

// unboundGarbage leaves the garbage to Go again, once the plugins have ended and their
// memory is free for the report.
func unboundGarbage() { setGarbage(100) }

// setGarbage bounds the garbage, in per cent of the memory in use, unless whoever
// started the process did.
func setGarbage(percent int) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(percent)
	}
}
