package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/plaintext"
)

func (a *app) agentRetireCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "retire HOST",
		Short: "Stop expecting an agent on a host that is gone for good",
		Long: `Remove the stopped or lost agent of a host from "mqhk status", which ends its finding
agent-lost. Run it on any host that uses the same ledger. HOST is the name that
"mqhk status" shows.

The runs, holds, notes and copies stay. If an agent starts on that host again, it
is listed again.

Give the targets of that host to another agent first, or retire them with
"mqhk target retire". Otherwise nothing looks after them, and no agent sends
notifications about them. See docs/guides/postgresql.md#remove-a-host.`,
		Example: `  mqhk agent retire mq2`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			result, err := a.Service().RetireAgent(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return a.PrintText(result, func(out *cliutil.Text) {
				out.Printf("the agent on %s is retired\n", plaintext.Escape(result.Host))
				if len(result.Unattended) > 0 {
					out.Statusf(cliutil.Warning("warning"), ": no agent looks after %s\n", plaintext.Escape(strings.Join(result.Unattended, ", ")))
					out.Printf("  Unless cron runs mqhk there, give each target to another agent, or run mqhk target retire NAME.\n")
				}
			})
		},
	}
}
