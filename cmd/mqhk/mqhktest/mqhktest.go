// Package mqhktest gives the system tests in the folder tests the mqhk command, whose own
// packages they cannot import. It is not a stable interface.
package mqhktest

import (
	"context"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin/builtintest"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/demo"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
)

var build = cliutil.Build{Builtins: builtintest.Plugins(cliutil.Version(""))}

// Execute runs a command line with [Builtins] in this process, and returns its exit code.
func Execute(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return cli.Execute(build, args, stdin, stdout, stderr)
}

// ExecuteContext is like [Execute], but the cancellation of ctx takes the place of a signal.
func ExecuteContext(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return cli.ExecuteContext(ctx, build, args, stdout, stderr)
}

// Main runs this process's command line with [ProcessBuiltins], and returns its exit code.
func Main() int {
	return cli.Execute(cliutil.Build{Builtins: ProcessBuiltins()}, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
}

// Builtins returns the built-in plugins. Except in benchmarks and the nightly run, they
// are served in memory.
func Builtins() service.Builtins { return build.Builtins }

// ProcessBuiltins returns the built-in plugins as the program has them: each is a process.
func ProcessBuiltins() service.Builtins { return builtin.Plugins(cliutil.Version("")) }

// Commands returns the root of the command tree.
func Commands() *cobra.Command { return cli.Commands() }

// App is the global flags and the service of a command line.
type App = cliutil.App

// NewApp returns the global flags and the service of a command line, for a test that must
// control the agent's clock or act between two of its steps. Output is discarded.
func NewApp() *cliutil.App { return cliutil.NewApp(build, io.Discard, io.Discard) }

// The simulations of "mqhk sim advance --agent" and "mqhk demo".
type (
	// AgentSimulation runs the agent on the simulator's clock.
	AgentSimulation = simcmd.AgentSimulation
	// ExternalJob is work outside mqhk during an [AgentSimulation].
	ExternalJob = simcmd.ExternalJob
	// Failure breaks a simulated system and recovers it.
	Failure = simcmd.Failure
)

// The functions that belong to the simulations.
var (
	Crash         = simcmd.Crash
	Damage        = simcmd.Damage
	FailStructure = simcmd.FailStructure
	Differences   = simcmd.Differences
	UpdateEstate  = simcmd.Update
	CheckRun      = demo.CheckRun
)
