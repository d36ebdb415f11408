package plugincmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

func (a *app) pluginLockCommand() *cobra.Command {
	var replace bool
	cmd := &cobra.Command{
		Use:   "lock NAME",
		Short: "Allow a plugin to run by recording its hash",
		Long: `Record the version and SHA-256 of mqhk-plugin-NAME, a file in the plugin
directory, in plugins.lock.hcl in the configuration directory. A plugin that is not
listed there, or whose hash differs, is not started. Lock a plugin on each
operating system and architecture that runs it.

The plugin is executed once to read its version, so lock only plugins that you
trust as much as mqhk itself.`,
		Example: `  mqhk plugin lock fdc
  mqhk plugin lock --replace fdc`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.completeNames,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.pluginLock(cmd.Context(), args[0], replace) },
	}
	cmd.Flags().BoolVar(&replace, "replace", false, "replace an existing entry that differs")
	return cmd
}

func (a *app) pluginLock(ctx context.Context, name string, replace bool) error {
	reg, err := a.Service().Registry()
	if err != nil {
		return err
	}
	entry, err := reg.Lock(ctx, name, replace, a.Log.Handler())
	switch refused, ok := errors.AsType[*registry.RefusedError](err); {
	case ok && refused.State == registry.Missing:
		return cliutil.Usagef("plugin %s: %w", name, err)
	case ok && refused.State == registry.Mismatch, errors.Is(err, registry.ErrBusy):
		return cliutil.Failed(fmt.Errorf("plugin %s: %w", name, err))
	case err != nil:
		return pluginError(name, err)
	}
	return a.PrintText(entry, func(out *cliutil.Text) {
		out.Printf("locked %s %s for %s\n    %s  %s\n", name, entry.Version, registry.Platform(), entry.SHA256, entry.Path)
	})
}
