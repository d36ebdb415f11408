package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
)

func (a *app) historyVerifyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "verify",
		Short: "Check that nobody changed the ledger",
		Long: `Verify reads the whole ledger and names the first record that is not as mqhk
wrote it. It prints the head: how many records there are, and the sum over all
of them. Keep it elsewhere, and compare it the next time.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			head, err := a.Service().VerifyLedger(cmd.Context())
			if err != nil {
				return err
			}
			return a.PrintResult(head, func() string {
				return fmt.Sprintf("the ledger is as it was written: %d records, head %s\n", head.Rows, head.Sum)
			})
		},
	}
}

func (a *app) historyAcceptCommand() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:   "accept",
		Short: "Take the ledger as it is now, after it was lost, moved or put back from a copy",
		Long: `Accept is a person's word that this ledger counts from now on, whatever was
noted as its end before (ledger-broken), and whoever saved what the stores hold
(ledger-empty). Look at holds and notes first: newer ones may be missing. Where
there is nothing to accept, nothing is written.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.historyAccept(cmd.Context(), reason) },
	}
	cmd.Flags().StringVar(&reason, "reason", "", "why, in a few words; it stays in the ledger")
	_ = cmd.MarkFlagRequired("reason") // the flag is there
	return cmd
}

func (a *app) historyAccept(ctx context.Context, reason string) error {
	result, err := a.Service().AcceptLedger(ctx, reason)
	if err != nil {
		return err
	}
	text := "there is nothing to accept: the ledger is as it was written"
	if result.Accepted {
		text = "the ledger is accepted as it is now"
	}
	return a.PrintResult(result, func() string { return text + "\n" + receiptText(service.Receipt{Ledger: result.Ledger}) })
}
