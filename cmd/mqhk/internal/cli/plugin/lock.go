package plugin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

func (a *app) pluginLockCommand() *cobra.Command {
	var opts registry.LockOptions
	cmd := &cobra.Command{
		Use:   "lock NAME|FILE...",
		Short: "Allow plugins to run by recording their hashes",
		Long: `Record the name, version, protocol and SHA-256 of plugins in
plugins.lock.hcl in the configuration directory. A plugin that is not listed there,
or whose hash differs, is not started. NAME refers to mqhk-plugin-NAME in the plugin
directory; an argument that contains a slash is the path of a FILE.

Each plugin is executed once to read its description, so lock only plugins that you
trust as much as mqhk itself. If a different entry exists, both are shown and the
existing one is kept unless --replace is given.

With --platform, the hash of a binary for another platform is added to the plugin's
existing entry. The binary is not executed.`,
		Example: `  mqhk plugin lock fdc
  mqhk plugin lock --replace fdc
  mqhk plugin lock --platform aix/ppc64 dist/aix/mqhk-plugin-fdc`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: a.completeNames,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.pluginLock(cmd.Context(), args, opts) },
	}
	cmd.Flags().BoolVar(&opts.Replace, "replace", false, "replace an existing entry that differs")
	cmd.Flags().StringVar(&opts.Platform, "platform", "", "`GOOS/GOARCH` of a binary for another platform")
	return cmd
}

// pluginLock records the hash of each named plugin in the lock file, and continues after
// errors. The exit status is that of the first error.
func (a *app) pluginLock(ctx context.Context, names []string, opts registry.LockOptions) error {
	reg, err := a.Service().Registry()
	if err != nil {
		return err
	}
	opts.Log = a.Log.Handler()
	changes := make([]registry.Change, 0, len(names))
	var failures []error
	for _, opts.Plugin = range names {
		change, err := reg.Lock(ctx, opts)
		if err != nil {
			failures = append(failures, lockError(opts.Plugin, err))
			continue
		}
		changes = append(changes, change)
	}
	if err := a.PrintResult(changes, func() string { return formatLockChanges(changes) }); err != nil {
		return err
	}
	if len(failures) == 0 {
		return nil
	}
	return cliutil.Exit(cliutil.ExitCode(failures[0]), errors.Join(failures...))
}

// lockError wraps an error with the appropriate exit status.
func lockError(name string, err error) error {
	var (
		refused  *registry.RefusedError
		conflict *registry.ConflictError
	)
	switch {
	case errors.As(err, &conflict), errors.Is(err, registry.ErrBusy):
		return cliutil.Failed(fmt.Errorf("cannot lock: %w", err))
	case errors.Is(err, registry.ErrNoConfiguration),
		errors.As(err, &refused) && refused.State == registry.Missing:
		return cliutil.Usagef("plugin %s: cannot lock: %w", name, err)
	default:
		return service.PluginError(name, fmt.Errorf("cannot lock: %w", err))
	}
}

func formatLockChanges(changes []registry.Change) string {
	var b strings.Builder
	for _, c := range changes {
		status := "locked"
		if !c.Changed {
			status = "already locked:"
		}
		fmt.Fprintf(&b, "%s %s %s, protocol %d, for %s in %s\n    %s  %s\n", status, c.Name, c.Version, c.Protocol, c.Platform, c.LockFile, c.SHA256, c.File)
		if len(c.Dropped) > 0 {
			fmt.Fprintf(&b, "    removed the hashes for %s, which belong to another version; add the new ones with --platform\n", strings.Join(c.Dropped, ", "))
		}
		if c.OutsidePluginDir {
			fmt.Fprintf(&b, "    the file is not in the plugin directory; copy it there as %s before use\n", registry.FileName(c.Name))
		}
	}
	return b.String()
}
