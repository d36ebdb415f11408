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
	cmd := cliutil.Group("plugin", "The programs that do the tasks")
	cmd.AddCommand(
		&cobra.Command{Use: "list", Short: "List plugins, and how each stands with the lock file",
			Long: `List shows the built-in plugins, those of others in the directory that the
configuration names, and those that the lock file names and that are not there:
with version, hash, state, and what keeps one from being started. It starts the
built-in ones only.`,
			Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.pluginList(cmd.Context()) }},
		&cobra.Command{Use: "describe NAME", Short: "Show what a plugin does and what its config block may hold", Args: cobra.ExactArgs(1), ValidArgsFunction: a.pluginNames,
			RunE: func(cmd *cobra.Command, args []string) error { return a.pluginDescribe(cmd.Context(), args[0]) }},
		a.pluginLockCommand(),
	)
	cmd.AddCommand(a.pluginCheckCommand(), a.pluginNewCommand())
	return cmd
}

// pluginNames offers the names of plugins.
func (a *app) pluginNames(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	known, err := a.Service().Registry()
	if err != nil {
		return a.Builtins.Names(), cobra.ShellCompDirectiveNoFileComp
	}
	return known.Names(), cobra.ShellCompDirectiveNoFileComp
}

func (a *app) pluginList(ctx context.Context) error {
	known, err := a.Service().Registry()
	if err != nil {
		return err
	}
	var list []registry.Entry
	for _, name := range a.Builtins.Names() {
		description, hash, err := a.Service().DescribePlugin(ctx, known, name)
		if err != nil {
			return err
		}
		list = append(list, registry.Entry{Name: name, Version: description.Version, Origin: string(registry.BuiltIn), SHA256: hash, State: registry.BuiltIn})
	}
	others, unread := known.List()
	list = append(list, others...)
	if err := a.PrintResult(list, func() string { return listText(list) }); err != nil {
		return err
	}
	if unread != nil {
		return cliutil.Usage(unread)
	}
	return nil
}

// listText gives a line for each plugin, and below it what keeps it from being
// started.
func listText(list []registry.Entry) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.DiscardEmptyColumns)
	why := make(map[int]string)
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
			why[i] = "    " + p.Reason + "\n"
		}
		if p.Fix != "" {
			why[i] += "    to allow it: " + p.Fix + "\n"
		}
	}
	_ = w.Flush() // a strings.Builder takes everything
	var text strings.Builder
	for i, line := range strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n") {
		text.WriteString(strings.TrimRight(line, " ") + "\n" + why[i])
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
	known, err := a.Service().Registry()
	if err != nil {
		return err
	}
	description, hash, err := a.Service().DescribePlugin(ctx, known, name)
	if err != nil {
		return err
	}
	return a.PrintResult(description, func() string { return descriptionText(description, hash) })
}

func descriptionText(description plugins.Description, hash string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s\n%s\n\n", description.Name, description.Version, description.Doc)
	fmt.Fprintf(&b, "platforms  %s\n", join(description.Platforms))
	fmt.Fprintf(&b, "questions  %s\n", join(description.Languages))
	fmt.Fprintf(&b, "actions    %s\n", join(description.Actions))
	fmt.Fprintf(&b, "sha256     %s\n", hash)
	if len(description.Schema.Fields) > 0 {
		fmt.Fprintf(&b, "\nconfig {    # %s\n", description.Schema.Doc)
		w := tabwriter.NewWriter(&b, 0, 0, 1, ' ', 0)
		for _, f := range description.Schema.Fields {
			fmt.Fprintf(w, "  %s\t# %s%s: %s\n", f.Name, f.Kind, fieldNotes(f), f.Doc)
		}
		_ = w.Flush() // a strings.Builder takes everything
		b.WriteString("}\n")
	}
	return b.String()
}

func join[T ~string](list []T) string {
	words := make([]string, len(list))
	for i, w := range list {
		words[i] = string(w)
	}
	return strings.Join(words, ", ")
}

func fieldNotes(f schema.Field) string {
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
	var l registry.LockOptions
	cmd := &cobra.Command{
		Use:   "lock NAME|FILE...",
		Short: "Allow plugins to be started, by the hash of their files",
		Long: `Lock writes name, version, protocol and SHA-256 of plugins into the file
plugins.lock.hcl of the configuration directory. A plugin that is not in it, or
whose file differs, is not started. A NAME is that of a file mqhk-plugin-NAME in
the directory of plugins; what has a slash is the path of a FILE.

Each plugin is started once, to learn what it is: do this only with what you
trust as much as mqhk itself. An entry that says something else is shown beside
the new one and stays, unless --replace is given.

With --platform only the hash of a file for another system is taken, and added
to the entry that the plugin has. Nothing is started.`,
		Example: `  mqhk plugin lock fdc
  mqhk plugin lock --replace fdc
  mqhk plugin lock --platform aix/ppc64 dist/aix/mqhk-plugin-fdc`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: a.pluginNames,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.pluginLock(cmd.Context(), args, l) },
	}
	cmd.Flags().BoolVar(&l.Replace, "replace", false, "give up what an entry says, if it says something else")
	cmd.Flags().StringVar(&l.Platform, "platform", "", "the file is for another system, `GOOS/GOARCH`")
	return cmd
}

// pluginLock locks one plugin after the other. What goes wrong with one does
// not keep the others; the exit status is that of the first.
func (a *app) pluginLock(ctx context.Context, wanted []string, l registry.LockOptions) error {
	known, err := a.Service().Registry()
	if err != nil {
		return err
	}
	l.Log = a.Log.Handler()
	changes := make([]registry.Change, 0, len(wanted))
	var failures []error
	for _, l.Plugin = range wanted {
		change, err := known.Lock(ctx, l)
		if err != nil {
			failures = append(failures, notLocked(l.Plugin, err))
			continue
		}
		changes = append(changes, change)
	}
	if err := a.PrintResult(changes, func() string { return lockedText(changes) }); err != nil {
		return err
	}
	if len(failures) == 0 {
		return nil
	}
	return cliutil.Exit(cliutil.ExitCode(failures[0]), errors.Join(failures...))
}

// notLocked gives what went wrong its exit status.
func notLocked(what string, err error) error {
	var (
		refused  *registry.RefusedError
		conflict *registry.ConflictError
	)
	switch {
	case errors.As(err, &conflict), errors.Is(err, registry.ErrBusy):
		return cliutil.Failed(fmt.Errorf("not locked: %w", err))
	case errors.Is(err, registry.ErrNoConfiguration),
		errors.As(err, &refused) && refused.State == registry.Missing:
		return cliutil.Usagef("plugin %s: not locked: %w", what, err)
	default:
		return service.PluginError(what, fmt.Errorf("not locked: %w", err))
	}
}

// lockedText says what was locked.
func lockedText(changes []registry.Change) string {
	var b strings.Builder
	for _, c := range changes {
		done := "locked"
		if !c.Changed {
			done = "locked before, unchanged:"
		}
		fmt.Fprintf(&b, "%s %s %s, protocol %d, for %s in %s\n    %s  %s\n", done, c.Name, c.Version, c.Protocol, c.Platform, c.LockFile, c.SHA256, c.File)
		if len(c.Dropped) > 0 {
			fmt.Fprintf(&b, "    the hashes for %s were of another version and are gone: add those of this one with --platform\n", strings.Join(c.Dropped, ", "))
		}
		if c.Elsewhere {
			fmt.Fprintf(&b, "    it is not in the directory of plugins: before it can be started, copy it there as %s\n", registry.FileName(c.Name))
		}
	}
	return b.String()
}
