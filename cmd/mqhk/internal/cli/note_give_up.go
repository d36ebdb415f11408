package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

func (a *app) giveUpCommand() *cobra.Command {
	var request service.GiveUpRequest
	cmd := &cobra.Command{
		Use:   "give-up TARGET... --before TIME",
		Short: "Give up the backups from before a time, so that the next apply frees their log",
		Long: `Record that no backup from before TIME will be rolled forward. The next apply
then frees the log of those backups, although the recovery window would keep it.
No file is edited, and later backups keep their log for the whole window.

TIME is "now", or a past time with an offset. mqhk keeps the log from the recovery
points of the last run at or before TIME, or for "now" from the present ones.
After "now", you have no usable backup until you take a new one.

A give-up includes the last good backup ("mqhk note backup-done"), if that was
started before TIME. It never frees the log that a hold or any other note keeps,
or that a restart or a media recovery needs. It does not replace recovery_window
in the policy.

Until an apply has acted on it, "mqhk note list" shows the give-up, and
"mqhk note end" takes it back. Only this host's ledger has it. If a queue manager
has a target for each instance, name them all.
See docs/guides/backups.md#give-up-backups.`,
		Example: `  mqhk note give-up QM1 --before 2026-03-16T22:00:00+01:00
  mqhk note give-up QM1-a QM1-b --before now`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if request.Before == "" {
				return cliutil.Usagef("--before is missing; write now, or a past time with its offset, such as 2026-06-04T12:00:00+02:00")
			}
			request.Targets = args
			receipt, err := a.Service().GiveUp(cmd.Context(), request)
			if err != nil {
				return err
			}
			return a.printNotes("noted", receipt, giveUpRemarks(receipt)...)
		},
	}
	addEstateFlag(cmd, &request.Source)
	cmd.Flags().StringVar(&request.Transcript, "transcript", "", "read the log from the transcript `FILE`")
	cmd.MarkFlagsMutuallyExclusive("transcript", "estate")
	cmd.Flags().StringVar(&request.Before, "before", "", "give up the backups that were started before `TIME`")
	return cmd
}

func giveUpRemarks(receipt service.Receipt) []string {
	var remarks []string
	for _, n := range receipt.Notes {
		usable := "Later backups stay usable only if `mqhk status` says so, or if they have a note."
		if since, ok := receipt.UsableSince[n.Target]; ok {
			usable = fmt.Sprintf("Backups started after %s stay usable.", monitor.FormatTime(since.Add(time.Second-1)))
		}
		remarks = append(remarks, fmt.Sprintf("%s: %s The next apply frees the log of all earlier backups that have no note. "+
			"Until then, `mqhk note end %[1]s %[3]d` takes this back.", n.Target, usable, n.ID))
	}
	remarks = append(remarks, "If you have no later backup, take one now.")
	return remarks
}
