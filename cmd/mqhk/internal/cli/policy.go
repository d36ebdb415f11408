package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

func (a *app) policyCommand() *cobra.Command {
	cmd := cliutil.Group("policy", "List, show, validate and compare policies")
	var printSource bool
	show := &cobra.Command{
		Use:   "show NAME|FILE...",
		Short: "Describe policies in plain text, or print their source",
		Args:  cobra.MinimumNArgs(1),
		RunE:  func(_ *cobra.Command, args []string) error { return a.policyShow(args, printSource) },
	}
	show.Flags().BoolVar(&printSource, "source", false, "print the HCL source of a bundled policy, as a template for your own")
	cmd.AddCommand(
		&cobra.Command{Use: "list", Short: "List policies and where they are defined", Args: cobra.NoArgs,
			RunE: func(*cobra.Command, []string) error { return a.policyList() }},
		show,
		&cobra.Command{Use: "validate [FILE|DIR]...", Short: "Validate policy files and report all errors",
			Long: `Validate the given files and directories, or the whole configuration if there are
none. All errors are shown with file, line and column, and the exit status is 4.
No target is queried.`,
			RunE: func(cmd *cobra.Command, args []string) error { return a.policyValidate(cmd.Context(), args) }},
		&cobra.Command{Use: "diff OLD NEW", Short: "Compare the effective settings of two policies", Args: cobra.ExactArgs(2),
			Long: `Compare the effective settings of two policies. OLD and NEW are each the name of
a policy, or a file that contains one policy.`,
			Example: "  mqhk policy diff conservative fast-startup",
			RunE:    func(_ *cobra.Command, args []string) error { return a.policyDiff(args[0], args[1]) }},
	)
	return cmd
}

// policyEntry is one row of mqhk policy list.
type policyEntry struct {
	Name        string `json:"name"`
	Origin      string `json:"origin"` // "bundled" for a policy that ships with mqhk, otherwise file:line:column
	Description string `json:"description"`
	Digest      string `json:"digest"`
}

// policyNames returns the policy names for shell completion, or nil if the configuration
// is invalid.
func (a *app) policyNames() []string {
	configuration, err := a.Service().LoadConfig()
	if err != nil {
		return nil
	}
	var names []string
	for _, p := range configuration.Policies {
		names = append(names, p.Name)
	}
	return names
}

func (a *app) policyList() error {
	configuration, err := a.Service().LoadConfig()
	if err != nil {
		return err
	}
	list := make([]policyEntry, 0, len(configuration.Policies))
	for _, p := range configuration.Policies {
		origin := "bundled"
		if !p.Bundled {
			origin = p.At.String()
		}
		list = append(list, policyEntry{p.Name, origin, p.Description, policies.Digest(p)})
	}
	return a.PrintText(list, func(out *cliutil.Text) {
		var table cliutil.Table
		for _, p := range list {
			table.Row(p.Name, cliutil.Prose(p.Origin), cliutil.Prose(p.Description))
		}
		out.Table(&table)
	})
}

func (a *app) policyShow(names []string, printSource bool) error {
	if printSource {
		return a.policySource(names)
	}
	configuration, err := a.Service().LoadConfig()
	if err != nil {
		return err
	}
	selected, err := service.SelectPolicies(configuration, names)
	if err != nil {
		return err
	}
	var texts []string
	for _, p := range selected {
		texts = append(texts, policies.Describe(p))
	}
	return a.Print(strings.Join(texts, "\n"))
}

// policySource prints the source of bundled policies. It ignores errors in the
// configuration, because their messages recommend this command.
func (a *app) policySource(names []string) error {
	configuration, loadErr := a.Service().LoadConfig()
	var texts []string
	for _, name := range names {
		text, ok := policies.BundledSource(name)
		if !ok {
			return cliutil.Usagef("--source works only for bundled policies: conservative, fast-startup and aggressive; "+
				"mqhk policy list shows the file that defines %s", name)
		}
		texts = append(texts, text)
		if loadErr != nil {
			continue
		}
		if p, ok := configuration.Policy(name); ok && !p.Bundled {
			a.Log.Warn("this is the bundled source, but your configuration replaces the policy", "policy", name, "at", p.At.String())
		}
	}
	return a.Print(strings.Join(texts, "\n"))
}

// policyValidate validates the given files and directories, or the whole configuration if
// paths is empty.
func (a *app) policyValidate(ctx context.Context, paths []string) error {
	svc := a.Service()
	if len(paths) == 0 {
		configuration, err := svc.ValidateConfig(ctx)
		if err != nil {
			return err
		}
		dir, found := svc.FindConfig()
		if !found {
			dir = "the bundled policies (no configuration directory found)"
		}
		return a.printValidSummary(configuration, dir)
	}
	configuration, err := svc.ValidateFiles(ctx, paths)
	if configuration != nil {
		if err := configuration.Warnings.Write(a.Stderr, cliutil.UseColor(a.Stderr)); err != nil {
			return cliutil.Failed(err)
		}
	}
	if err != nil {
		return err
	}
	return a.printValidSummary(configuration, strings.Join(paths, ", "))
}

func (a *app) printValidSummary(configuration *policies.Configuration, location string) error {
	return a.Print(fmt.Sprintf("valid: %s, %s, %s in %s\n", humanize.Count(len(service.SitePolicies(configuration)), "policy"),
		humanize.Count(len(configuration.Targets), "target"), humanize.Count(len(configuration.Stores), "store"), location))
}

func (a *app) policyDiff(oldName, newName string) error {
	configuration, err := a.Service().LoadConfig()
	if err != nil {
		return err
	}
	var pair [2]policies.Policy
	for i, name := range []string{oldName, newName} {
		found, err := service.SelectPolicies(configuration, []string{name})
		if err != nil {
			return err
		}
		if len(found) != 1 {
			return cliutil.Usagef("%s contains %d policies; name exactly one", name, len(found))
		}
		pair[i] = found[0]
	}
	lines := policies.Diff(pair[0], pair[1])
	if len(lines) == 0 {
		return a.Print("the policies are equivalent\n")
	}
	return a.Print(strings.Join(lines, "\n") + "\n")
}
