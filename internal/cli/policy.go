package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

func (a *app) policyCommand() *cobra.Command {
	cmd := cliutil.Group("policy", "What is kept, and what may go")
	var source bool
	show := &cobra.Command{
		Use:   "show NAME|FILE...",
		Short: "Print policies as sentences, or as they are written",
		Args:  cobra.MinimumNArgs(1),
		RunE:  func(_ *cobra.Command, args []string) error { return a.policyShow(args, source) },
	}
	show.Flags().BoolVar(&source, "source", false, "print a bundled policy as it is written: the start of one's own")
	cmd.AddCommand(
		&cobra.Command{Use: "list", Short: "List policies and where they come from", Args: cobra.NoArgs,
			RunE: func(*cobra.Command, []string) error { return a.policyList() }},
		show,
		&cobra.Command{Use: "validate [FILE|DIR]...", Short: "Find every mistake of policy files in one go",
			RunE: func(cmd *cobra.Command, args []string) error { return a.policyValidate(cmd.Context(), args) }},
		&cobra.Command{Use: "diff OLD NEW", Short: "Show how two policies differ in meaning", Args: cobra.ExactArgs(2),
			RunE: func(_ *cobra.Command, args []string) error { return a.policyDiff(args[0], args[1]) }},
	)
	return cmd
}

// listed is a policy in a list.
type listed struct {
	Name        string `json:"name"`
	Origin      string `json:"origin"` // bundled, or file:line:column
	Description string `json:"description"`
	Digest      string `json:"digest"`
}

// policyNames are offered by completion; a broken configuration offers none.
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
	list := make([]listed, 0, len(configuration.Policies))
	for _, p := range configuration.Policies {
		origin := "bundled"
		if !p.Bundled {
			origin = p.At.String()
		}
		list = append(list, listed{p.Name, origin, p.Description, policies.Digest(p)})
	}
	return a.PrintResult(list, func() string {
		var b strings.Builder
		for _, p := range list {
			fmt.Fprintf(&b, "%-20s %-24s %s\n", p.Name, p.Origin, p.Description)
		}
		return b.String()
	})
}

func (a *app) policyShow(wanted []string, source bool) error {
	configuration, err := a.Service().LoadConfig()
	if err != nil {
		return err
	}
	chosen, err := service.SelectPolicies(configuration, wanted)
	if err != nil {
		return err
	}
	var texts []string
	for _, p := range chosen {
		text := policies.Describe(p)
		if source {
			written, ok := policies.BundledSource(p.Name)
			if !ok || !p.Bundled {
				return cliutil.Usagef("policy %s is not bundled: it is written in %s", p.Name, p.At)
			}
			text = written
		}
		texts = append(texts, text)
	}
	return a.Print(strings.Join(texts, "\n"))
}

func (a *app) policyValidate(ctx context.Context, paths []string) error {
	svc := a.Service()
	if len(paths) == 0 {
		configuration, err := svc.ValidateConfig(ctx)
		if err != nil {
			return err
		}
		dir, found := svc.FindConfig()
		if !found {
			dir = "no configuration directory found; the bundled policies are all there is"
		}
		return a.sayValid(configuration, dir)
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
	return a.sayValid(configuration, strings.Join(paths, ", "))
}

func (a *app) sayValid(configuration *policies.Configuration, where string) error {
	return a.Print(fmt.Sprintf("valid: %s, %s, %s in %s\n", humanize.Count(len(service.SitePolicies(configuration)), "policy"),
		humanize.Count(len(configuration.Targets), "target"), humanize.Count(len(configuration.Stores), "store"), where))
}

func (a *app) policyDiff(older, newer string) error {
	configuration, err := a.Service().LoadConfig()
	if err != nil {
		return err
	}
	var two [2]policies.Policy
	for i, wanted := range []string{older, newer} {
		found, err := service.SelectPolicies(configuration, []string{wanted})
		if err != nil {
			return err
		}
		if len(found) != 1 {
			return cliutil.Usagef("%s holds %d policies: name one", wanted, len(found))
		}
		two[i] = found[0]
	}
	lines := policies.Diff(two[0], two[1])
	if len(lines) == 0 {
		return a.Print("no difference in meaning\n")
	}
	return a.Print(strings.Join(lines, "\n") + "\n")
}
