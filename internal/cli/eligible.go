package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

func (a *app) eligibleCommand() *cobra.Command {
	var s service.EligibleRequest
	cmd := &cobra.Command{
		Use:   "eligible TARGET SEGMENT",
		Short: "May this one go? Exit 0 yes, 1 no or not known, with the reason",
		Long: `Eligible looks afresh and says whether one segment (NAME or LIBRARY/NAME) may
be deleted now under the policies that are named. Where none is they are the
configuration's own that have a task for the target, and the bundled conservative
where the configuration has none of its own. It is made for a delete journal
receiver exit program (docs/eligible.md), and for the script of a site that
removes log extents itself. Any doubt is a no.`,
		Example: `  mqhk eligible ORDERS QMORDERS/AMQA000031
  mqhk eligible QM1 S0000100.LOG`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.eligible(cmd.Context(), s, args[0], args[1])
		},
	}
	help := cmd.HelpFunc()
	cmd.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		a.noAnswer = true // who asks takes exit status 0 for a yes
		help(cmd, args)
	})
	cmd.Flags().StringArrayVar(&s.Policies, "policy", nil, "policy by `NAME|FILE` that must allow it; may be given several times (default the configuration's own, else conservative)")
	addSourceFlags(cmd, &s.Source, "look at the answers recorded in `FILE`")
	cmd.Flags().DurationVar(&s.MaxAge, "max-age", 0, "no, when the answers are older than this `DURATION` or their age is not known (default any age)")
	return cmd
}

func (a *app) eligible(ctx context.Context, request service.EligibleRequest, target, segment string) error {
	request.Target, request.Segment = target, segment
	result, err := a.Service().Eligible(ctx, request)
	if err != nil {
		return err
	}
	if err := a.PrintResult(result, func() string { return eligibilityText(result) }); err != nil {
		return err
	}
	if !result.Eligible {
		return cliutil.Exit(cliutil.ExitFailed, nil)
	}
	return nil
}

func eligibilityText(answer run.Eligibility) string {
	word := "no"
	if answer.Eligible {
		word = "yes"
	}
	return fmt.Sprintf("%s: %s of %s: %s\n", word, report.Printable(answer.Segment), report.Printable(answer.Target), report.Printable(answer.Why))
}
