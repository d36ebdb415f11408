package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/plaintext"
)

func (a *app) targetRetireCommand() *cobra.Command {
	var request service.RetireRequest
	var verbose bool
	cmd := &cobra.Command{
		Use:   "retire NAME",
		Short: "Retire a deleted queue manager, and start the grace period of its copies",
		Long: `Retire a target after its queue manager was deleted. The target's copies and
documents are marked for deletion. Once you have also removed the target from the
configuration, "mqhk status" stops listing it. Without --apply this is a dry run.

This command deletes nothing. After the store's grace_period (default 14 days),
"mqhk archive prune NAME --apply" deletes the copies, even if a new queue manager
has the same name. If a policy prunes that store, the agent or the nightly
"mqhk run --apply" deletes the copies without any further command. Until the copies
are deleted, --undo removes the marks. The history stays.

No connection is needed. If the target is still in the configuration, mqhk first
checks whether the queue manager exists. The command refuses a queue manager that
still exists, has a hold, or has a note of a backup. It marks only the copies that
this ledger records for this target.

To retire one instance of a queue manager, you need not end the holds and notes that
another instance obeys. They stay active, and the copies stay too.

If the queue manager lives on, under another label or on another agent, remove it
from the configuration and use --keep-copies.`,
		Example: `  mqhk target retire QM2
  mqhk target retire QM2 --apply
  mqhk target retire QM2 --undo`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			request.Target = args[0]
			result, err := a.Service().Retire(cmd.Context(), request)
			if result.Copies == nil {
				return err
			}
			printErr := a.PrintText(result, func(out *cliutil.Text) {
				writePruneDecisions(out, result.Copies, !result.DryRun, verbose)
				if err == nil {
					writeRetirement(out, request, result)
				}
			})
			if err != nil {
				return err
			}
			return printErr
		},
	}
	addPerSegmentFlag(cmd, &verbose)
	cmd.Flags().BoolVar(&request.Apply, "apply", false, "retire the target (default is a dry run)")
	cmd.Flags().BoolVar(&request.KeepCopies, "keep-copies", false, "only stop listing the target")
	cmd.Flags().BoolVar(&request.Undo, "undo", false, "end the retirement and keep the remaining copies; needs no --apply")
	cmd.MarkFlagsMutuallyExclusive("keep-copies", "undo")
	return cmd
}

// writeRetirement writes the state of the target, and the next steps.
func writeRetirement(out *cliutil.Text, request service.RetireRequest, result service.RetireResult) {
	name := plaintext.Escape(result.Target)
	if request.Undo {
		out.Printf("%s is not retired. To see what was already deleted: mqhk history deletions --target %[1]s\n", name)
		return
	}
	hasMarks := slices.ContainsFunc(result.Copies, func(d prune.Decision) bool { return !d.DeleteAfter.IsZero() })
	if hasMarks && result.Unconfirmed != "" {
		out.Statusf(cliutil.Warning("warning"), ": cannot confirm that %s was deleted: %s\n", name, plaintext.Escape(result.Unconfirmed))
		out.Printf("  If it still exists, it needs these copies: use --keep-copies.\n")
	}
	if result.DryRun {
		out.Printf("To retire %s, repeat this command with --apply.\n", name)
		return
	}
	out.Printf("%s is retired. To undo that: mqhk target retire %[1]s --undo\n", name)
	if hasMarks && result.HasScheduledPrune {
		out.Printf("After the grace period, the prune of your policy deletes the marked copies. If your scheduled runs leave it out with --target, run: mqhk archive prune %s --apply\n", name)
	} else if hasMarks {
		out.Printf("To delete the marked copies, run this after the grace period: mqhk archive prune %s --apply\n", name)
	}
	if result.ConfiguredAt != "" {
		out.Printf("Now remove it from the configuration, at %s.\n", plaintext.Escape(result.ConfiguredAt))
	}
}
