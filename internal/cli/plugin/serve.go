package plugin

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/serve"
)

// nothingName is a plugin that does nothing. It is in no list and no policy
// can name it; serving it shows what a bare start costs on a machine.
const nothingName = "nothing"

type nothing struct{ version string }

func (n nothing) Describe() plugins.Description {
	return plugins.Description{Name: nothingName, Version: n.version, Doc: "Does nothing."}
}

func (nothing) Plan(context.Context, plugins.Request, plugins.Host) (plugins.Plan, error) {
	return plugins.Plan{}, nil
}

// NewServeCommand returns the hidden command through which mqhk starts its built-in
// plugins.
func NewServeCommand(a *cliutil.App) *cobra.Command {
	return &cobra.Command{
		Use:    "plugin-serve NAME",
		Short:  "Serve a built-in plugin to the mqhk that started it",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			entry, ok := a.Builtins[args[0]]
			plugin := entry.Plugin
			if args[0] == nothingName {
				plugin, ok = nothing{cliutil.Version(a.Release)}, true
			}
			if !ok {
				return cliutil.Usagef("there is no built-in plugin %q", args[0])
			}
			cliutil.TuneGCForPlugin()
			serve.Plugin(plugin)
			return nil
		},
	}
}
