package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// eligibleCommand returns "mqhk eligible", which scripts call to ask whether one log
// segment may be deleted. The answer is the exit code: 0 for yes and 1 for no.
func (a *app) eligibleCommand() *cobra.Command {
	var selection service.Selection
	var maxAge time.Duration
	cmd := &cobra.Command{
		Use:   "eligible TARGET SEGMENT",
		Short: "Check whether a segment is eligible for deletion",
		Long: `Query the target and report whether one segment (NAME or LIBRARY/NAME) may be
deleted now, with the reason. The exit status is 0 for yes, and 1 for no or
unknown.

Every policy named with --policy must allow the deletion. The default is the
configuration's policies that have a task for the target. If it defines no
policy, --policy is required.

This command is meant for a delete journal receiver exit program, and for
scripts that delete log extents themselves. See docs/guides/eligible.md.`,
		Example: `  mqhk eligible ORDERS QMORDERS/AMQA000031
  mqhk eligible QM1 S0000100.LOG`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			selection.Targets = args[:1]
			result, err := a.Service().Eligible(cmd.Context(), selection, args[1], maxAge)
			if err != nil {
				return err
			}
			verdict := "yes"
			if !result.Eligible {
				verdict = "no"
			}
			line := plaintext.Escape(fmt.Sprintf("%s: %s of %s: %s", verdict, result.Segment, result.Target, result.Reason))
			if err := a.PrintResult(result, func() string { return line + "\n" }); err != nil {
				return err
			}
			if !result.Eligible {
				return cliutil.Exit(cliutil.ExitFailed, nil)
			}
			return nil
		},
	}
	help := cmd.HelpFunc()
	cmd.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		a.printedEligibleHelp = true // help must not exit with 0, which callers treat as "yes"
		help(cmd, args)
	})
	cmd.Flags().StringArrayVar(&selection.Policies, "policy", nil, "policy `NAME|FILE` that must allow the deletion; repeatable "+
		"(default the configuration's policies)")
	addSourceFlags(cmd, &selection.Source, "read the target's state from the transcript `FILE`")
	cmd.Flags().DurationVar(&maxAge, "max-age", 0, "answer no if the data about the target is older than `DURATION` or its age is unknown (default no limit)")
	return cmd
}
