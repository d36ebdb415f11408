package procgroup

import "sync/atomic"

var used atomic.Bool

// Used reports whether this process has configured any command. Until then, no orphaned
// process can belong to a command.
func Used() bool { return used.Load() }
