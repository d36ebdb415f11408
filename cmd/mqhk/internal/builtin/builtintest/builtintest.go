// Package builtintest provides the built-in plugins to tests that run mqhk's commands in
// their own process.
package builtintest

import (
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Plugins is like [builtin.Plugins], but runs serve the plugins in memory, because starting
// a process costs more than most plans. Benchmarks and the nightly run start processes.
func Plugins(version string) service.Builtins {
	builtins := builtin.Plugins(version)
	for name, b := range builtins {
		b.InMemory = testrun.Shortcuts()
		builtins[name] = b
	}
	return builtins
}
