package cli

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// limitFallback keeps a command from falling back to the package's configuration, if the command
// is a simulation or a test, or if it can do without a configuration that is for another user.
func (a *app) limitFallback(cmd *cobra.Command, args []string) {
	if isTrial(cmd) {
		a.Package.OnlyIfNamed = true
	}
	svc := a.Service()
	if !a.worksWithoutConfig(cmd, args) || !svc.FallsBackToPackage() {
		return
	}
	err := svc.CheckConfigUser()
	if err == nil && cmd.Flags().Changed("transcript") { // such a command also reads the ledger
		err = svc.CheckStateUser()
	}
	if err != nil {
		a.Log.Warn("continuing without this host's configuration, holds and notes", "err", err)
		a.Package.OnlyIfNamed = true
	}
}

// isTrial reports whether a command is a simulation or a test. It must not reach the real
// targets or their ledger by default.
func isTrial(cmd *cobra.Command) bool {
	isSimulator, _ := cmd.Flags().GetBool("simulator") // false if the command has no such flag
	return isSimulator || cmd.Flags().Changed("estate") || isUnder(cmd, "sim", "demo", "rehearse", "selftest")
}

// worksWithoutConfig reports whether a command that reads the configuration is also useful without one.
func (a *app) worksWithoutConfig(cmd *cobra.Command, args []string) bool {
	isSet := cmd.Flags().Changed
	namesState := a.StateDir != "" || os.Getenv(cliutil.EnvState) != ""
	switch {
	case isUnder(cmd, "plugin list", "plugin describe", "plugin check", "policy diff", "target discover"):
		return true
	case isUnder(cmd, "policy show", "policy validate"):
		return len(args) > 0 && !isSet("target")
	case isUnder(cmd, "next"):
		return isSet("policy")
	case isUnder(cmd, "history"):
		return namesState
	case isUnder(cmd, "hold", "note"): // the agent would never read the user's own ledger
		return isSet("transcript") && namesState
	case isUnder(cmd, "collector"): // it reads no configuration
		return false
	}
	return isSet("transcript")
}

// isUnder reports whether cmd is one of the named commands, or a subcommand of one.
func isUnder(cmd *cobra.Command, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return strings.HasPrefix(cmd.CommandPath()+" ", cmd.Root().Name()+" "+name+" ")
	})
}
