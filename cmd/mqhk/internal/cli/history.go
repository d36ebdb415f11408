package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// This file implements "mqhk history", which reads the ledger: the database in which mqhk
// records every run.

// historyOptions holds the flags of mqhk history.
type historyOptions struct {
	target  string
	since   string
	outcome string
	limit   int
	verbose bool
}

func (a *app) historyCommand() *cobra.Command {
	var opts historyOptions
	cmd := &cobra.Command{
		Use:         "history [RUN]",
		Annotations: map[string]string{annotationReport: ""},
		Short:       "List recorded runs, or show the report of one run",
		Long: `List the runs in the ledger, newest first. With a run ID, show the recorded
report of that run, in any --format. A run ID begins with the start time in UTC.`,
		Example: `  mqhk history --target ORDERS --since 7d
  mqhk history --format json 20260528T000001.114Z-3fa2b1`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return a.historyShow(cmd.Context(), args[0], opts)
			}
			return a.historyList(cmd.Context(), opts)
		},
	}
	cmd.Flags().StringVar(&opts.target, "target", "", "list only runs on `TARGET`; with a run ID, show only that target")
	cmd.Flags().StringVar(&opts.since, "since", "", "list only runs started since `TIME`, such as 7d (ago) or 2026-05-28T00:00:00+02:00")
	cmd.Flags().StringVar(&opts.outcome, "outcome", "", "list only runs with this `OUTCOME`: planned, done, partial, failed, interrupted, skipped or unfinished")
	cmd.Flags().IntVar(&opts.limit, "limit", 20, "maximum `NUMBER` of runs to list, or 0 for all")
	addVerboseFlag(cmd, &opts.verbose)
	cmd.AddCommand(a.historyVerifyCommand(), a.historyAcceptCommand(), a.historyImportCommand())
	return cmd
}

// historyShow prints the report of one recorded run.
func (a *app) historyShow(ctx context.Context, id string, opts historyOptions) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	record, err := a.Service().RunRecord(ctx, id)
	if err != nil {
		return err
	}
	if record.Run.Mode == service.RestoreMode && format == report.Text {
		return a.PrintText(record, func(out *cliutil.Text) { writeRestoreRecord(out, record, opts.verbose) })
	}
	if opts.target != "" {
		if record = record.Only(opts.target); len(record.Targets) == 0 && len(record.Run.Skipped) == 0 {
			return cliutil.Usagef("run %s has no target %q; omit --target to see its targets", id, opts.target)
		}
	}
	return a.WriteReport(record, report.Options{Format: format, Verbose: opts.verbose, Invocation: report.Invocation{Command: "history"}})
}

func (a *app) historyList(ctx context.Context, opts historyOptions) error {
	filter, err := opts.filter(time.Now())
	if err != nil {
		return err
	}
	history, err := a.Service().History(ctx, filter)
	if err != nil {
		return err
	}
	return a.PrintText(history, func(out *cliutil.Text) {
		if history.NoLedger {
			out.Printf("no runs recorded: there is no ledger in %s\n", report.Printable(history.Ledger))
			return
		}
		writeHistory(out, history.Runs)
	})
}

// filter converts the flags to a ledger filter.
func (h historyOptions) filter(now time.Time) (ledger.Filter, error) {
	filter := ledger.Filter{Target: h.target, Outcome: h.outcome, Limit: h.limit}
	if h.limit < 0 {
		return filter, cliutil.Usagef("invalid --limit %d: must not be negative", h.limit)
	}
	if h.since == "" {
		return filter, nil
	}
	if d, err := policies.ParseDuration(h.since); err == nil {
		filter.Since = now.Add(-d)
		return filter, nil
	}
	var err error
	if filter.Since, err = time.Parse(time.RFC3339, h.since); err != nil {
		return filter, cliutil.Usagef("invalid --since %q: use a form such as 7d, 36h or 2026-05-28T00:00:00+02:00", h.since)
	}
	return filter, nil
}

// writeHistory writes a table with one row per run.
func writeHistory(out *cliutil.Text, runs []service.RunSummary) {
	if len(runs) == 0 {
		out.Printf("no matching runs\n")
		return
	}
	var table cliutil.Table
	table.Row("RUN", "MODE", "OUTCOME", "DURATION", "TARGETS", "POLICIES: RESULT")
	for _, r := range runs {
		duration := "-"
		if !r.Finished.IsZero() {
			duration = r.Finished.Sub(r.Started).Round(time.Second).String()
		}
		targets := r.Targets
		if shown := 3; len(targets) > shown+1 {
			targets = append(targets[:shown:shown], fmt.Sprintf("+%d", len(targets)-shown))
		}
		table.Row(r.ID, r.Mode, outcomeStatus(r.Outcome), duration, cmp.Or(strings.Join(targets, ","), "-"), formatRunResult(r))
		if r.Trigger != "" {
			table.Detailf("triggered: %s", report.Printable(r.Trigger))
		}
	}
	out.Table(&table)
}

// formatRunResult formats the last column of the history table.
func formatRunResult(r service.RunSummary) string {
	names := report.Printable(cmp.Or(strings.Join(r.Policies, ","), "-"))
	switch {
	case r.Restored != nil:
		return "restore: " + formatRestoreCounts(r.Restored)
	case r.Mode == service.RestoreMode:
		return "restore: -"
	case r.Finished.IsZero(), r.Mode == string(policies.VerifyStore), r.Mode == string(policies.PruneStore) && r.DryRun:
		return names + ": -"
	case r.Done != nil:
		return names + ": " + formatApplyCounts(*r.Done, r.Totals)
	}
	return names + ": " + formatPlanCounts(r.Totals)
}

func formatRestoreCounts(r *service.RestoreCounts) string {
	text := humanize.Count(r.Done, r.Noun)
	if r.Failed > 0 {
		text += fmt.Sprintf(", %d FAILED", r.Failed)
	}
	if r.Skipped > 0 {
		text += fmt.Sprintf(", %d skipped", r.Skipped)
	}
	return text
}

// formatApplyCounts summarizes what a run in mode "apply" did, compared with its plan.
func formatApplyCounts(summary service.ActionCounts, totals record.Totals) string {
	text := fmt.Sprintf("%d of %d deleted", summary.CompletedDeletes, summary.PlannedDeletes)
	if summary.Archived > 0 || totals.Archive > 0 {
		text += fmt.Sprintf(", %d archived", summary.Archived)
	}
	if summary.BytesFreed > 0 {
		text += fmt.Sprintf(", %s freed", humanize.Bytes(summary.BytesFreed))
	}
	if totals.Defer > 0 {
		text += fmt.Sprintf(", %d deferred", totals.Defer)
	}
	if totals.Lost > 0 {
		text += fmt.Sprintf(", %d LOST", totals.Lost)
	}
	return text
}

// formatPlanCounts summarizes the decisions of a plan.
func formatPlanCounts(totals record.Totals) string {
	text := fmt.Sprintf("%d of %d eligible for deletion, %d deferred", totals.Delete, totals.Segments, totals.Defer)
	if totals.Waiting > 0 {
		text += fmt.Sprintf(", %d WAITING FOR A STORE", totals.Waiting)
	}
	if totals.Archive > 0 {
		text += fmt.Sprintf(", %d to save", totals.Archive)
	}
	if totals.Lost > 0 {
		text += fmt.Sprintf(", %d LOST", totals.Lost)
	}
	return text
}

// writeRestoreRecord writes the record of a restore. A restore makes no retention
// decisions, so the usual report would show mostly unknown values.
func writeRestoreRecord(out *cliutil.Text, rec record.Record, verbose bool) {
	for _, t := range rec.Targets {
		result := formatRestoreCounts(service.CountRestored(t))
		if rec.Run.Outcome == ledger.Unfinished {
			result = "killed or still running"
		}
		out.Printf("RESTORE on %s: %s\n", report.Printable(t.Name), result)
		rows := make([]restoreRow, len(t.Actions))
		for i, action := range t.Actions {
			rows[i] = restoreRow{Store: action.Store, Outcome: string(action.Outcome), Evidence: action.Evidence, displayName: action.Object}
		}
		writeRestoreRows(out, rows, verbose)
		if t.Error != "" {
			out.Statusf(cliutil.Bad("aborted"), ": %s\n", report.Printable(t.Error))
		}
	}
	reason := ""
	if len(rec.Targets) > 0 && len(rec.Targets[0].Actions) > 0 {
		reason = ", " + report.Printable(rec.Targets[0].Actions[0].Reason)
	}
	out.Printf("run %s%s, %s\n  started %s, finished %s on %s\n", report.Printable(rec.Run.ID), reason, report.Printable(rec.Run.Outcome),
		report.Printable(inUTC(rec.Run.Started)), report.Printable(cmp.Or(inUTC(rec.Run.Finished), "-")), report.Printable(rec.Run.Host))
}

// historyVerifyCommand returns "mqhk history verify". The ledger's records form a hash
// chain, so its "head" (the record count and the last hash) identifies its whole content.
func (a *app) historyVerifyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "verify",
		Short: "Verify the integrity of the ledger",
		Long: `Read the whole ledger and report the first record that was modified or damaged.
On success, print the head: the number of records and the hash over all of them.
Store the head on another system and compare it next time. The exit status is 3
if the verification fails.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			head, err := a.Service().VerifyLedger(cmd.Context())
			if err != nil {
				return err
			}
			return a.PrintResult(head, func() string {
				return fmt.Sprintf("the ledger is intact: %d records, head %s\n", head.Rows, head.Sum)
			})
		},
	}
}

func (a *app) historyImportCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "import",
		Short: "Copy the holds and notes from the SQLite ledger to PostgreSQL",
		Long: `Copy the holds and notes from the SQLite ledger in the state directory to the
database of the ledger block. They keep their times and log positions, and
get new IDs. Runs are not copied, and the SQLite ledger is not changed. Repeating
the command adds no duplicates.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			result, err := a.Service().ImportLedger(cmd.Context())
			if err != nil {
				return err
			}
			return a.PrintResult(result, func() string {
				return fmt.Sprintf("holds and notes imported: %d\n", result.Entries) + formatReceipt(service.Receipt{Ledger: result.Ledger})
			})
		},
	}
}

func (a *app) historyAcceptCommand() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:   "accept",
		Short: "Accept the current ledger after it was lost, moved or restored",
		Long: `Confirm that the current ledger is the valid one from now on, even if it does
not end at the last recorded head (finding ledger-broken).

Check the holds and notes first: recent ones may be missing. Add each missing
note with its original --segment or --position. If there is nothing to accept,
the ledger is not changed. A ledger with modified or deleted records cannot be
accepted; restore it from a backup.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.historyAccept(cmd.Context(), reason) },
	}
	cmd.Flags().StringVar(&reason, "reason", "", "`TEXT` that explains why, recorded in the ledger (required)")
	_ = cmd.MarkFlagRequired("reason") // fails only for an unknown flag
	return cmd
}

func (a *app) historyAccept(ctx context.Context, reason string) error {
	result, err := a.Service().AcceptLedger(ctx, reason)
	if err != nil {
		return err
	}
	text := "nothing to accept: the ledger in " + report.Printable(result.Ledger) + " is intact\n"
	if result.Accepted {
		text = "the current ledger is accepted\n" + formatReceipt(service.Receipt{Ledger: result.Ledger})
	}
	return a.PrintResult(result, func() string { return text })
}
