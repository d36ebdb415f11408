// Package builtintest provides the built-in plugins to tests that run mqhk's commands in
// their own process.
package builtintest

import (
	"os"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

// Plugins is like [builtin.Plugins], but runs serve the plugins in memory, because starting
// a process costs more than most plans. Benchmarks and the nightly run start processes,
// so TestMain must call [ServeIfPlugin].
func Plugins(version string) service.Builtins {
	builtins := builtin.Plugins(version)
	for name, b := range builtins {
		b.InMemory = testrun.Shortcuts()
		builtins[name] = b
	}
	return builtins
}

// ServeIfPlugin serves a plugin and exits, if a run has started the test's program as that plugin.
func ServeIfPlugin(builtins service.Builtins) {
	if len(os.Args) > 2 && os.Args[1] == "plugin-serve" {
		serve.Plugin(builtins[os.Args[2]].Plugin)
		fastexit.Exit(0)
	}
}
