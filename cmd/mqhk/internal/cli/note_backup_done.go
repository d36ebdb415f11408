package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

func (a *app) backupDoneCommand() *cobra.Command {
	var request service.BackupDoneRequest
	cmd := &cobra.Command{
		Use:   "backup-done TARGET --started TIME",
		Short: "Report a good backup, so that its log stays until there is a newer one",
		Long: `Report that a backup of the target's data, or on z/OS of all its page sets, has
succeeded. Call this at the end of your backup job, and only after a success.

mqhk then keeps the log of that backup, whatever its age, until a newer backup is
reported or "mqhk note give-up" passes it. "mqhk status" shows its age, and warns
when it is older than a recovery window that is not "0s". The note with the latest
start replaces the others, so you need not end them. "mqhk note end" returns the
target to its recovery window alone.

TIME is when the backup was started, with its offset or time zone. It can be the
output of "date", "date -u", "date -Iseconds", "date -R" or "date +%s".

The command fails if the backup's log is already gone, or if TIME is in the
future. The note before it then stays.
See docs/guides/backups.md#report-each-good-backup.`,
		Example: `  started=$(date -u +%Y-%m-%dT%H:%M:%SZ)
  backup-qm1 && mqhk note backup-done QM1 --started "$started"`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if request.Started == "" {
				return cliutil.Usagef("--started is missing; write when the backup was started, with its offset, such as 2026-06-04T22:00:00+02:00")
			}
			request.Target = args[0]
			receipt, err := a.Service().NoteBackupDone(cmd.Context(), request)
			if err != nil {
				return err
			}
			if receipt.IsUnchanged {
				return a.printNotes("unchanged", receipt, "This note stays, because your backup was started no later.")
			}
			if err := a.printNotes("noted", receipt); err != nil {
				return err
			}
			if receipt.Unreached != "" {
				return cliutil.Failed(fmt.Errorf("note %d is recorded, but may protect nothing: %s", receipt.Notes[0].ID, receipt.Unreached))
			}
			return nil
		},
	}
	addEstateFlag(cmd, &request.Source)
	cmd.Flags().StringVar(&request.Transcript, "transcript", "", "read the log from the transcript `FILE`")
	cmd.MarkFlagsMutuallyExclusive("transcript", "estate")
	cmd.Flags().StringVar(&request.Started, "started", "", "the `TIME` at which the backup was started")
	return cmd
}
