package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins"
)

// This file implements "mqhk archive". A store is a place, such as a directory, where
// mqhk keeps copies of log segments (IBM i journal receivers or Multiplatforms extents).
// Each copy has a manifest with its size and checksum. To prune is to delete the copies
// that no recovery needs any more.

func (a *app) archiveCommand() *cobra.Command {
	cmd := cliutil.Group("archive", "List, verify, restore and prune the copies in the stores")
	cmd.AddCommand(a.archiveListCommand(), a.archiveVerifyCommand(), a.archiveRestoreCommand(), a.archivePruneCommand())
	return cmd
}

func addCopyFilterFlags(cmd *cobra.Command, filter *service.CopyFilter) {
	addEstateFlag(cmd, &filter.Source)
	cmd.Flags().StringVar(&filter.Store, "store", "", "use only the store `NAME`")
}

func (a *app) archiveListCommand() *cobra.Command {
	var filter service.CopyFilter
	cmd := &cobra.Command{
		Use:   "list [TARGET]",
		Short: "List the copies in the stores, oldest first",
		Args:  cobra.MaximumNArgs(1),
		RunE:  func(cmd *cobra.Command, args []string) error { return a.archiveList(cmd.Context(), filter, args) },
	}
	addCopyFilterFlags(cmd, &filter)
	return cmd
}

func (a *app) archiveList(ctx context.Context, filter service.CopyFilter, patterns []string) error {
	filter.Targets = patterns
	list, err := a.Service().ListCopies(ctx, filter)
	if err != nil {
		return err
	}
	if err := a.PrintResult(list, func() string { return formatCopies(list) }); err != nil {
		return err
	}
	if len(list.Problems) > 0 {
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return nil
}

func (a *app) archiveVerifyCommand() *cobra.Command {
	var filter service.CopyFilter
	cmd := &cobra.Command{
		Use:   "verify [TARGET]",
		Short: "Verify the content of every copy against its manifest",
		Long: `Read every copy in full and compare it with its manifest, regardless of earlier
results. A copy that does not match is marked as damaged. It no longer counts as
a copy until it passes a later verification or the segment is saved again.

The exit status is 3 if a copy is damaged or a store is missing. "mqhk status"
then reports a failure until a later verification succeeds.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.archiveVerify(cmd.Context(), filter, args) },
	}
	addCopyFilterFlags(cmd, &filter)
	return cmd
}

func (a *app) archiveVerify(ctx context.Context, filter service.CopyFilter, patterns []string) error {
	filter.Targets = patterns
	list, err := a.Service().VerifyCopies(ctx, filter)
	if err != nil {
		return err
	}
	if err := a.PrintResult(list, func() string { return formatCopies(list) }); err != nil {
		return err
	}
	switch {
	case list.Incomplete:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	case list.Damaged:
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return nil
}

// formatCopies formats a table of copies and a total. Problems come first, so that they
// are not overlooked in a long list.
func formatCopies(result service.CopyList) string {
	if len(result.Copies)+len(result.Problems) == 0 {
		return "no copies found\n"
	}
	var b strings.Builder
	for _, p := range result.Problems {
		fmt.Fprintf(&b, "PROBLEM: %s\n", report.Printable(p))
	}
	for _, c := range result.Copies {
		if !c.Verified {
			fmt.Fprintf(&b, "NOT VERIFIED: %s of %s in store %s: %s\n", report.Printable(segmentName(c.Library, c.Segment)),
				report.Printable(c.QueueManager), report.Printable(c.Store), report.Printable(c.Problem))
		}
	}
	if len(result.Copies) == 0 {
		return b.String()
	}
	hasTimes := slices.ContainsFunc(result.Copies, func(c service.Copy) bool { return c.Opened != "" })
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "STORE\tQUEUE MANAGER\tSEGMENT\t"+optionalTimeCells(hasTimes, "OPENED", "CLOSED")+"CREATED\tSIZE\tSTATE")
	var totalBytes int64
	verified := 0
	for _, c := range result.Copies {
		state := "NOT VERIFIED"
		if c.Verified {
			state = "verified"
			verified++
		}
		totalBytes += c.Bytes
		fmt.Fprintf(w, "%s\t%s\t%s\t%s%s\t%s\t%s\n", report.Printable(c.Store), report.Printable(c.QueueManager),
			report.Printable(segmentName(c.Library, c.Segment)), optionalTimeCells(hasTimes, cmp.Or(report.Printable(c.Opened), "-"), cmp.Or(report.Printable(c.Closed), "-")),
			report.Printable(c.Made), humanize.Bytes(c.Bytes), state)
	}
	_ = w.Flush() // writes to a strings.Builder cannot fail
	fmt.Fprintf(&b, "%s, %s, %d of them verified\n", humanize.Count(len(result.Copies), "copy"), humanize.Bytes(totalBytes), verified)
	return b.String()
}

// optionalTimeCells returns the OPENED and CLOSED cells of a row, or "" if the table has
// no such columns. Journal receivers have these times. Extents do not, because their
// files are created before they are used.
func optionalTimeCells(hasTimes bool, opened, closed string) string {
	if !hasTimes {
		return ""
	}
	return opened + "\t" + closed + "\t"
}

func (a *app) archivePruneCommand() *cobra.Command {
	var request service.PruneRequest
	cmd := &cobra.Command{
		Use:   "prune TARGET",
		Short: "Show copies that are no longer needed; delete them with --apply",
		Long: `Query the target and find the copies in the stores that no recovery needs. A
copy is eligible for deletion if it is older than all of the following:

  - the restart and media recovery points
  - every data backup with an active note
  - the log that a backup queue manager has not yet replayed
  - every hold

Retention is counted from the oldest of these, not from today. If any of them
is unknown, no copy is deleted.

Without --apply this is a dry run. Only copies in directories managed by mqhk
are deleted; an external archive must expire its own copies.`,
		Example: `  mqhk archive prune QM1
  mqhk archive prune QM1 --store vault --apply`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.archivePrune(cmd.Context(), request, args[0]) },
	}
	addEstateFlag(cmd, &request.Source)
	cmd.Flags().StringVar(&request.Store, "store", "", "prune only the store `NAME`")
	cmd.Flags().BoolVar(&request.Apply, "apply", false, "delete the copies (default is a dry run)")
	return cmd
}

func (a *app) archivePrune(ctx context.Context, request service.PruneRequest, target string) error {
	request.Target = target
	decisions, err := a.Service().Prune(ctx, request)
	if decisions == nil {
		return err
	}
	return cmp.Or(a.PrintResult(decisions, func() string { return formatPruneDecisions(decisions, request.Apply) }), err)
}

// pruneLabels maps the JSON values of PruneDecision.Outcome to their text labels.
var pruneLabels = map[string]string{
	service.PruneKept:     "keep",
	service.PruneEligible: "eligible",
	service.PruneRemoved:  "deleted",
}

// formatPruneDecisions formats one line for each eligible or deleted copy, and one for
// each range of copies that are kept for the same reason.
func formatPruneDecisions(rows []service.PruneDecision, applied bool) string {
	var b strings.Builder
	if !applied {
		b.WriteString("dry run: nothing was changed\n")
	}
	freedBytes, kept := int64(0), 0
	for start := 0; start < len(rows); {
		row, end := rows[start], start+1
		if row.Outcome == service.PruneKept {
			for end < len(rows) && rows[end].Outcome == row.Outcome && rows[end].Store == row.Store && rows[end].Why == row.Why {
				end++
			}
			kept += end - start
		} else {
			freedBytes += row.Bytes
		}
		label := row.Segment
		if last := rows[end-1].Segment; end-start > 1 {
			label = fmt.Sprintf("%d copies, %s .. %s,", end-start, label, last)
		}
		fmt.Fprintf(&b, "%-9s %s in store %s: %s\n", cmp.Or(pruneLabels[row.Outcome], row.Outcome), report.Printable(label), report.Printable(row.Store), report.Printable(row.Why))
		start = end
	}
	verdict := "eligible for deletion"
	if applied {
		verdict = "deleted"
	}
	fmt.Fprintf(&b, "%s kept, %s %s (%s)\n", humanize.Count(kept, "copy"), humanize.Count(len(rows)-kept, "copy"), verdict, humanize.Bytes(freedBytes))
	return b.String()
}

func (a *app) archiveRestoreCommand() *cobra.Command {
	var request service.RestoreRequest
	cmd := &cobra.Command{
		Use:   "restore TARGET [SEGMENT]...",
		Short: "Restore segments from the stores and place a hold on them",
		Long: `Restore segments (receivers or extents) to the system that they were saved
from. Select them in one of three ways:

  SEGMENT...      by NAME, LIBRARY/NAME or a range FIRST..LAST
  --needed        all missing segments that any recovery needs
  --for RECOVERY  the missing segments that a restart or a media recovery needs

This also works if the queue manager does not start: the needed segments are
then determined from earlier runs. Nothing is restored if the queue manager is
running on another host, or if its state on this host is unknown.

Segments are restored newest first, and each copy is verified as it is read.
Identical segments that are already on the system are skipped. Restored segments
are held until --until. A damaged ledger or a full state disk does not prevent a
restore, but it is then not recorded and no hold is placed.

mqhk never restores automatically, so this command needs no --apply. Use
--dry-run to print the commands without changing anything.`,
		Example: `  mqhk archive restore ORDERS --needed --dry-run
  mqhk archive restore ORDERS AMQA000003..AMQA000007
  mqhk archive restore QM1 --for restart`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.archiveRestore(cmd.Context(), request, args[0], args[1:])
		},
	}
	addEstateFlag(cmd, &request.Source)
	cmd.Flags().StringVar(&request.Store, "store", "", "restore only from the store `NAME`")
	cmd.Flags().BoolVar(&request.Needed, "needed", false, "restore all missing segments that a restart or a media recovery needs")
	cmd.Flags().StringVar(&request.For, "for", "", "restore the missing segments that this `RECOVERY` needs: restart or media")
	cmd.Flags().StringVar(&request.Until, "until", "", "hold the restored segments at most until `TIME`, such as 7d or 2026-06-04T12:00:00+02:00 (default 7d)")
	cmd.Flags().BoolVar(&request.DryRun, "dry-run", false, "print the commands without changing anything")
	return cmd
}

func (a *app) archiveRestore(ctx context.Context, request service.RestoreRequest, target string, segments []string) error {
	request.Target, request.Segments = target, segments
	list, err := a.Service().Restore(ctx, request)
	if len(list) == 0 && err == nil {
		return a.PrintResult([]restoreRow{}, func() string { return "nothing to restore: all segments needed for recovery are on the system\n" })
	}
	return cmp.Or(a.printRestoreResults(list), err, restoreExitError(list))
}

// restoreRow is the result of restoring one segment, as it is printed in text and JSON.
type restoreRow struct {
	Segment  string `json:"segment"`
	Last     string `json:"last,omitempty"` // if Segment is the first of several consecutive extents that have no copy, the last of them
	Store    string `json:"store,omitempty"`
	Opened   string `json:"opened,omitempty"` // time at which the segment was opened
	SHA256   string `json:"sha256,omitempty"` // checksum of the copy
	Path     string `json:"path,omitempty"`   // file that is written
	Outcome  string `json:"outcome"`
	Evidence string `json:"evidence,omitempty"` // explanation of the outcome
	// IBM i commands that restore the segment
	Statements []string `json:"statements"`

	displayName string // name of the segment or range in text output
}

func (a *app) printRestoreResults(list []restore.Result) error {
	rows := make([]restoreRow, len(list))
	for i, result := range list {
		rows[i] = restoreRow{
			Segment: result.Segment.String(), Last: result.Last.Name, Store: result.Copy.Store, Opened: result.Copy.Opened, SHA256: result.Copy.SHA256, Path: result.Path,
			Outcome: string(result.State), Evidence: result.Evidence, Statements: append([]string{}, result.Statements...), displayName: result.Name(),
		}
	}
	if len(rows) == 0 {
		return nil
	}
	return a.PrintResult(rows, func() string { return formatRestoreRows(rows) })
}

// formatRestoreRows formats one line per segment. In a dry run, the outcome is "planned"
// and the steps of the restore follow. On IBM i these steps go through a save file, which
// is IBM i's archive file format.
func formatRestoreRows(rows []restoreRow) string {
	var b strings.Builder
	for _, r := range rows {
		fmt.Fprintf(&b, "%-8s %s", r.Outcome, report.Printable(r.displayName))
		if r.Evidence != "" {
			fmt.Fprintf(&b, ": %s", report.Printable(r.Evidence))
		}
		b.WriteByte('\n')
		if r.Outcome != string(plugins.Planned) {
			continue
		}
		if r.Path != "" {
			fmt.Fprintf(&b, "  from store %s, SHA-256 %s\n  to %s\n", report.Printable(r.Store), report.Printable(r.SHA256), report.Printable(r.Path))
		}
		for i, statement := range r.Statements {
			fmt.Fprintf(&b, "  %s\n", report.Printable(statement))
			if i == 0 { // the first command creates the save file
				fmt.Fprintf(&b, "    (the copy from store %s is written to the save file)\n", report.Printable(r.Store))
			}
		}
	}
	return b.String()
}

// restoreExitError returns the error that sets the exit code of a restore: ExitCritical
// if some segments were restored and some failed, ExitFailed if there were only failures,
// and nil if no segment failed.
func restoreExitError(list []restore.Result) error {
	done, failed := false, false
	for _, result := range list {
		done = done || result.State == plugins.Done
		failed = failed || result.State == plugins.Failed
	}
	switch {
	case failed && done:
		return cliutil.Exit(cliutil.ExitCritical, nil)
	case failed:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	}
	return nil
}
