// Package plugincmd implements "mqhk plugin" and the hidden command that serves built-in
// plugins.
//
// To lock a plugin means to record its SHA-256 hash in plugins.lock.hcl. mqhk starts a
// third-party plugin only if it is locked and its hash matches.
package plugincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

type app struct{ *cliutil.App }

// NewCommand returns the command mqhk plugin.
func NewCommand(shared *cliutil.App) *cobra.Command {
	a := &app{shared}
	cmd := cliutil.Group("plugin", "List, lock, check and create plugins")
	cmd.AddCommand(
		&cobra.Command{Use: "list", Short: "List plugins and scripts, and their state",
			Long: `Show the built-in plugins, the third-party plugins in the configured
directory, locked plugins whose file is missing, and the scripts that tasks name.
For each it shows the version, hash and state, and its sandbox or the reason
why it cannot be started. No plugin or script is executed.`,
			Args: cobra.NoArgs,
			RunE: func(*cobra.Command, []string) error { return a.pluginList() }},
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

func (a *app) pluginList() error {
	reg, err := a.Service().Registry()
	if err != nil {
		return err
	}
	hash, err := pluginhost.SelfHash()
	if err != nil {
		return cliutil.Failed(err)
	}
	var list []registry.Entry
	for _, name := range a.Builtins.Names() {
		version := a.Builtins[name].Plugin.Describe().Version
		list = append(list, registry.Entry{Name: name, Version: version, SHA256: hash, State: registry.BuiltIn})
	}
	scripts, err := a.Service().Scripts()
	if err != nil {
		return err
	}
	thirdParty, listErr := reg.List()
	for _, entry := range slices.Concat(thirdParty, scripts) {
		list = append(list, reg.WithSandbox(entry))
	}
	if err := a.PrintText(list, func(out *cliutil.Text) { writeList(out, list) }); err != nil {
		return err
	}
	if listErr != nil {
		return cliutil.Usage(listErr)
	}
	return nil
}

// writeList writes a line for each plugin, followed by any reason why it cannot be
// started.
func writeList(out *cliutil.Text, list []registry.Entry) {
	var table cliutil.Table
	for _, p := range list {
		name := p.Name
		path := p.Path
		// Names and paths of third-party files are untrusted, so quote unusual ones.
		if !p.IsScript && sdk.CheckName(name) != "" || !shell.Printable(name) {
			name = strconv.Quote(name)
		}
		if !shell.Printable(path) {
			path = strconv.Quote(path)
		}
		state := cliutil.Bad(string(p.State))
		if p.State == registry.BuiltIn || p.State == registry.Locked || p.State == registry.Ready {
			state = cliutil.Good(string(p.State))
		}
		version := cmp.Or(p.Version, "-")
		if p.IsScript {
			version = "script"
		}
		table.Row(name, version, state, cmp.Or(p.SHA256, "-"), path)
		if p.Reason != "" {
			table.Detailf("%s", p.Reason)
		}
		if p.Fix != "" {
			table.Detailf("to trust it, run: %s", p.Fix)
		}
		if p.Sandbox != nil {
			table.Detailf("sandbox: %s", p.Sandbox)
		}
	}
	out.Table(&table)
}

func (a *app) pluginDescribe(ctx context.Context, name string) error {
	reg, err := a.Service().Registry()
	if err != nil {
		return err
	}
	if names := reg.Names(); !slices.Contains(names, name) {
		return cliutil.Usagef("unknown plugin %q; available plugins: %s", name, strings.Join(names, ", "))
	}
	process, err := reg.Start(ctx, name, a.Log.Handler())
	if err != nil {
		return pluginError(name, err)
	}
	_ = process.Stop() // only the description is needed
	return a.PrintText(process.Describe(), func(out *cliutil.Text) { writeDescription(out, process.Describe(), process.SHA256()) })
}

// pluginError adds the exit status to an error from starting or locking a plugin.
func pluginError(name string, err error) error {
	if errors.As(err, new(policies.Diagnostics)) || errors.Is(err, registry.ErrNoConfiguration) {
		return cliutil.Usage(err)
	}
	return cliutil.Exit(cliutil.ExitPlugin, fmt.Errorf("plugin %s: %w", name, err))
}

func writeDescription(out *cliutil.Text, description sdk.Description, hash string) {
	out.Printf("%s %s\n%s\n\n", description.Name, description.Version, description.Doc)
	out.Printf("platforms  %s\n", joinStrings(description.Platforms))
	out.Printf("queries    %s\n", joinStrings(description.Languages))
	out.Printf("actions    %s\n", joinStrings(description.Actions))
	out.Printf("sha256     %s\n", hash)
	if len(description.Schema.Fields) > 0 {
		out.Printf("\nconfig {    # %s\n", description.Schema.Doc)
		table := cliutil.Table{Indent: "  "}
		for _, f := range description.Schema.Fields {
			table.Row(f.Name, fmt.Sprintf("# %s%s: %s", f.Kind, formatFieldConstraints(f), f.Doc))
		}
		out.Table(&table)
		out.Printf("}\n")
	}
}

func joinStrings[T ~string](list []T) string {
	texts := make([]string, len(list))
	for i, item := range list {
		texts[i] = string(item)
	}
	return strings.Join(texts, ", ")
}

func formatFieldConstraints(f schema.Field) string {
	var constraints string
	if f.Required {
		constraints += ", required"
	}
	if f.Default != nil {
		constraints += ", default " + policies.FormatValue(f.Kind, f.Default)
	}
	if len(f.OneOf) > 0 {
		constraints += ", one of " + strings.Join(f.OneOf, " ")
	}
	return constraints
}
