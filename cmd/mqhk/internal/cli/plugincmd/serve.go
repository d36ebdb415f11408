package plugincmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

// noopName names a hidden plugin that does nothing. Policies cannot use it; it exists to
// measure the cost of starting a plugin.
const noopName = "nothing"

type noopPlugin struct{ version string }

func (n noopPlugin) Describe() sdk.Description {
	return sdk.Description{Name: noopName, Version: n.version, Doc: "Does nothing."}
}

func (noopPlugin) Plan(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error) {
	return sdk.Plan{}, nil
}

// NewServeCommand returns the hidden command through which mqhk starts its built-in
// plugins.
func NewServeCommand(a *cliutil.App) *cobra.Command {
	return &cobra.Command{
		Use:    "plugin-serve NAME",
		Short:  "Serve a built-in plugin to the parent mqhk process",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			entry, ok := a.Builtins[args[0]]
			plugin := entry.Plugin
			if args[0] == noopName {
				plugin = noopPlugin{cliutil.Version(a.Release)}
				ok = true
			}
			if !ok {
				return cliutil.Usagef("unknown built-in plugin %q", args[0])
			}
			serve.Plugin(plugin)
			return nil
		},
	}
}
