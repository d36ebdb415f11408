// Package plugin implements mqhk plugin and the command that serves built-in plugins.
package plugin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/schema"
	"github.com/mqhk/mqhk/policies"
)

type app struct{ *cliutil.App }

// NewCommand returns the command mqhk plugin.
func NewCommand(shared *cliutil.App) *cobra.Command {
	a := &app{shared}
	cmd := cliutil.Group("plugin", "List, lock, check and create plugins")
	cmd.AddCommand(
		&cobra.Command{Use: "list", Short: "List plugins and their lock state",
			Long: `Show the built-in plugins, the third-party plugins in the configured
directory, and locked plugins whose file is missing. For each it shows the version,
hash, state and any reason why it cannot be started. Only the built-in plugins
are executed.`,
			Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.pluginList(cmd.Context()) }},
		&cobra.Command{Use: "describe NAME", Short: "Show a plugin's description and settings", Args: cobra.ExactArgs(1), ValidArgsFunction: a.completeNames,
			RunE: func(cmd *cobra.Command, args []string) error { return a.pluginDescribe(cmd.Context(), args[0]) }},
		a.pluginLockCommand(),
	)
	cmd.AddCommand(a.pluginCheckCommand(), a.pluginNewCommand())
	return cmd
}

// completeNames provides shell completion of plugin names.
func (a *app) completeNames(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	reg, err := a.Service().Registry()
	if err != nil {
		return a.Builtins.Names(), cobra.ShellCompDirectiveNoFileComp
	}
	return reg.Names(), cobra.ShellCompDirectiveNoFileComp
}

func (a *app) pluginList(ctx context.Context) error {
	reg, err := a.Service().Registry()
	if err != nil {
		return err
	}
	var list []registry.Entry
	for _, name := range a.Builtins.Names() {
		description, hash, err := a.Service().DescribePlugin(ctx, reg, name)
		if err != nil {
			return err
		}
		list = append(list, registry.Entry{Name: name, Version: description.Version, Origin: string(registry.BuiltIn), SHA256: hash, State: registry.BuiltIn})
	}
	thirdParty, listErr := reg.List()
	list = append(list, thirdParty...)
	if err := a.PrintResult(list, func() string { return formatList(list) }); err != nil {
		return err
	}
	if listErr != nil {
		return cliutil.Usage(listErr)
	}
	return nil
}

// formatList returns a line for each plugin, followed by any reason why it cannot be
// started.
func formatList(list []registry.Entry) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.DiscardEmptyColumns)
	detailsByRow := make(map[int]string)
	for i, p := range list {
		name, origin := p.Name, p.Origin
		if plugins.CheckName(name) != "" {
			name = strconv.QuoteToASCII(name)
		}
		if !shell.Printable(origin) {
			origin = strconv.QuoteToASCII(origin)
		}
		if p.State == registry.BuiltIn {
			origin = ""
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", name, orDash(p.Version), p.State, orDash(p.SHA256), origin)
		if p.Reason != "" {
			detailsByRow[i] = "    " + p.Reason + "\n"
		}
		if p.Fix != "" {
			detailsByRow[i] += "    to trust it, run: " + p.Fix + "\n"
		}
	}
	_ = w.Flush() // cannot fail
	var text strings.Builder
	for i, line := range strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n") {
		text.WriteString(strings.TrimRight(line, " ") + "\n" + detailsByRow[i])
	}
	return text.String()
}

func orDash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

func (a *app) pluginDescribe(ctx context.Context, name string) error {
	reg, err := a.Service().Registry()
	if err != nil {
		return err
	}
	description, hash, err := a.Service().DescribePlugin(ctx, reg, name)
	if err != nil {
		return err
	}
	return a.PrintResult(description, func() string { return formatDescription(description, hash) })
}

func formatDescription(description plugins.Description, hash string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s\n%s\n\n", description.Name, description.Version, description.Doc)
	fmt.Fprintf(&b, "platforms  %s\n", joinStrings(description.Platforms))
	fmt.Fprintf(&b, "queries    %s\n", joinStrings(description.Languages))
	fmt.Fprintf(&b, "actions    %s\n", joinStrings(description.Actions))
	fmt.Fprintf(&b, "sha256     %s\n", hash)
	if len(description.Schema.Fields) > 0 {
		fmt.Fprintf(&b, "\nconfig {    # %s\n", description.Schema.Doc)
		w := tabwriter.NewWriter(&b, 0, 0, 1, ' ', 0)
		for _, f := range description.Schema.Fields {
			fmt.Fprintf(w, "  %s\t# %s%s: %s\n", f.Name, f.Kind, formatFieldConstraints(f), f.Doc)
		}
		_ = w.Flush() // cannot fail
		b.WriteString("}\n")
	}
	return b.String()
}

func joinStrings[T ~string](list []T) string {
	texts := make([]string, len(list))
	for i, item := range list {
		texts[i] = string(item)
	}
	return strings.Join(texts, ", ")
}

func formatFieldConstraints(f schema.Field) string {
	var notes string
	if f.Required {
		notes += ", required"
	}
	if f.Default != nil {
		notes += ", default " + policies.FormatValue(f.Kind, f.Default)
	}
	if len(f.OneOf) > 0 {
		notes += ", one of " + strings.Join(f.OneOf, " ")
	}
	return notes
}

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

// pluginLock locks each plugin and continues after errors. The exit status is that of the
// first error.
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
