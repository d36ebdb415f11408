package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

func (a *app) policyCommand() *cobra.Command {
	cmd := cliutil.Group("policy", "Show, validate and compare policies")
	var printSource, all bool
	var target string
	show := &cobra.Command{
		Use:     "show [NAME|FILE]...",
		Short:   "Describe policies (default your own), or print their source",
		Example: "  mqhk policy show nightly --target QM1",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case printSource:
				return a.policySource(args)
			case cmd.Flags().Changed("target"):
				return a.policyShowFor(cmd.Context(), args, target)
			}
			return a.policyShow(cmd.Context(), args, all)
		},
	}
	show.Flags().BoolVar(&printSource, "source", false, "print the HCL source of a bundled policy, as a template for your own")
	show.Flags().BoolVar(&all, "all", false, "also describe the tasks that match no configured target")
	show.Flags().StringVar(&target, "target", "", "show only the settings that apply to the target `NAME`")
	show.MarkFlagsMutuallyExclusive("target", "all")
	show.MarkFlagsMutuallyExclusive("target", "source")
	cmd.AddCommand(
		show,
		&cobra.Command{Use: "validate [FILE|DIR]...", Short: "Validate policy files and report all errors",
			Long: `Validate the given files and directories, or the whole configuration if there are
none. All errors are shown with file, line and column, and the exit status is 4.
No target is queried.

A name in a policy that matches no target is an error. A file that looks like a
configuration but is not read, such as QM2.hcl.txt, causes a warning.

For each store, the command also says whether log is copied to it and whether it
is pruned, with the lines to add if not. It warns of a policy in mode apply that
deletes no log because recovery_window is missing, and gives the line to add.
Neither changes the exit status.`,
			RunE: func(cmd *cobra.Command, args []string) error { return a.policyValidate(cmd.Context(), args) }},
		&cobra.Command{Use: "diff OLD NEW", Short: "Compare the effective settings of two policies", Args: cobra.ExactArgs(2),
			Long: `Compare the effective settings of two policies. OLD and NEW are each the name of
a policy, or a file that contains one policy.`,
			Example: "  mqhk policy diff conservative fast-startup",
			RunE:    func(_ *cobra.Command, args []string) error { return a.policyDiff(args[0], args[1]) }},
	)
	return cmd
}

func (a *app) policyShow(ctx context.Context, names []string, all bool) error {
	configuration, err := a.Service().LoadConfig()
	if err != nil {
		return err
	}
	selected, err := service.SelectPolicies(configuration, names)
	if err != nil {
		return err
	}
	a.Service().WarnUnknownNames(ctx, configuration, selected)
	var targets []mq.Target
	if !all {
		targets = configuredTargets(configuration)
	}
	var texts []string
	for _, variants := range policies.Variants(selected) {
		texts = append(texts, policies.Describe(variants, targets...))
	}
	text := strings.Join(texts, "\n")
	if showsSite(names, selected) {
		text += a.Service().DescribeSite(ctx, configuration, nil)
	}
	return a.Print(text)
}

func (a *app) policyShowFor(ctx context.Context, names []string, targetName string) error {
	configuration, err := a.Service().LoadConfig()
	if err != nil {
		return err
	}
	selected, err := service.SelectPolicies(configuration, names)
	if err != nil {
		return err
	}
	a.Service().WarnUnknownNames(ctx, configuration, selected)
	target, err := service.FindTarget(configuration, targetName)
	if err != nil {
		return err
	}
	var texts []string
	for _, variants := range policies.Variants(selected) {
		texts = append(texts, policies.DescribeFor(variants, target))
	}
	text := strings.Join(texts, "\n")
	if showsSite(names, selected) {
		text += a.Service().DescribeSite(ctx, configuration, &target)
	}
	return a.Print(text)
}

// showsSite reports whether policy show is about the site's own configuration. After only a bundled
// policy or another file, the use of the site's stores would seem to be a part of that policy.
func showsSite(names []string, selected []policies.Policy) bool {
	return len(names) == 0 || slices.ContainsFunc(selected, func(p policies.Policy) bool { return !p.Bundled && !p.External })
}

func configuredTargets(configuration *policies.Configuration) []mq.Target {
	var targets []mq.Target
	for _, t := range configuration.Targets {
		targets = append(targets, t.Target)
	}
	return targets
}

// policySource prints the source of bundled policies. It ignores errors in the
// configuration, because their messages recommend this command.
func (a *app) policySource(names []string) error {
	if len(names) == 0 {
		return cliutil.Usagef("--source needs the name of a bundled policy, such as conservative")
	}
	configuration, loadErr := a.Service().LoadConfig()
	var texts []string
	for _, name := range names {
		text, ok := policies.BundledSource(name)
		if !ok {
			return cliutil.Usagef("--source works only for bundled policies: conservative, fast-startup and aggressive, not %s", name)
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

func (a *app) policyValidate(ctx context.Context, paths []string) error {
	config, err := a.Service().ValidateConfig(ctx, paths...)
	if err != nil {
		return err
	}
	dir, _ := a.Service().FindConfig()
	location := cmp.Or(strings.Join(paths, ", "), dir, "the bundled policies (no configuration directory found)")
	return a.Print(fmt.Sprintf("valid: %s, %s, %s in %s\n", humanize.Count(len(policies.Names(service.SitePolicies(config))), "policy"),
		humanize.Count(len(config.Targets), "target"), humanize.Count(len(config.Stores), "store"), location) + a.Service().DescribeSite(ctx, config, nil))
}

func (a *app) policyDiff(oldName, newName string) error {
	configuration, err := a.Service().LoadConfig()
	if err != nil {
		return err
	}
	var pair [2][]policies.Policy
	for i, name := range []string{oldName, newName} {
		found, err := service.SelectPolicies(configuration, []string{name})
		if err != nil {
			return err
		}
		if count := len(policies.Names(found)); count != 1 {
			return cliutil.Usagef("%s contains %d policies; name exactly one", name, count)
		}
		pair[i] = found
	}
	lines := policies.Diff(pair[0], pair[1], configuredTargets(configuration)...)
	if len(lines) == 0 {
		return a.Print("the policies are equivalent\n")
	}
	return a.Print(strings.Join(lines, "\n") + "\n")
}
