package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/history"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/policies"
)

func (a *app) historyCommand() *cobra.Command {
	var filter ledger.Filter
	var period periodFlags
	var verbose, all bool
	cmd := &cobra.Command{
		Use:         "history [RUN] [TARGET]...",
		Annotations: map[string]string{annotationReport: ""},
		Short:       "List recorded runs, or show the report of one run",
		Long: `List the runs in the ledger, newest first. With a run ID, show the recorded
report of that run, in any --format. A run ID begins with the start time in UTC.

The list leaves out the successful runs that changed nothing, and counts them in its
last line. A dry run is listed if it would change something, or has found a critical
problem. Runs that only took structure backups on z/OS, without any warning, share
one line, which has the ID of the newest. With --all, and in JSON, every run is listed.`,
		Example: `  mqhk history ORDERS --outcome failed
  mqhk history --since 7d
  mqhk history --format json 20260528T000001.114Z-3fa2b1`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := a.parseHistoryArgs(cmd.Context(), args, &filter)
			if err != nil {
				return err
			}
			if id != "" {
				return a.historyShow(cmd.Context(), id, filter.TargetNames(), verbose)
			}
			if err := period.limit(&filter); err != nil {
				return err
			}
			if (all || !filter.Since.IsZero()) && !cmd.Flags().Changed("limit") {
				filter.Limit = 0
			}
			return a.historyList(cmd.Context(), filter, all)
		},
	}
	cmd.Flags().StringVar(&filter.Target, "target", "", "list only runs on `TARGET`; with a run ID, show only that target")
	cmd.Flags().StringVar((*string)(&filter.Outcome), "outcome", "", "list only runs with this `OUTCOME`: planned, done, partial, failed, interrupted, skipped or unfinished")
	cmd.Flags().IntVar(&filter.Limit, "limit", 20, "maximum `NUMBER` of runs to list, or 0 for all; with --since or --all, there is no limit unless it is set")
	cmd.Flags().BoolVar(&all, "all", false, "list every run, also routine structure backups and the successful runs that changed nothing")
	period.add(cmd)
	addVerboseFlag(cmd, &verbose)
	cmd.AddCommand(a.historyDeletionsCommand(), a.historyVerifyCommand(), a.historyAcceptCommand(), a.historyImportCommand())
	return cmd
}

// parseHistoryArgs returns the run ID among args, if any, and adds the targets that the other
// arguments select to filter.
func (a *app) parseHistoryArgs(ctx context.Context, args []string, filter *ledger.Filter) (id string, err error) {
	var patterns []string
	for _, arg := range args {
		switch {
		case !service.IsRunID(arg):
			patterns = append(patterns, arg)
		case id != "":
			return "", cliutil.Usagef("unexpected argument %q: name only one run", arg)
		default:
			id = arg
		}
	}
	if len(patterns) > 0 {
		filter.MoreTargets, err = a.Service().HistoryTargets(ctx, patterns)
	}
	return id, err
}

// periodFlags are --since and --until.
type periodFlags struct{ since, until cliutil.When }

func (p *periodFlags) add(cmd *cobra.Command) {
	cmd.Flags().Var(&p.since, "since", "begin at `WHEN`: an age such as 30d, a date, or a time; UTC unless it has an offset")
	cmd.Flags().Var(&p.until, "until", "end at `WHEN`; a date includes that day")
}

// limit sets the period of filter.
func (p *periodFlags) limit(filter *ledger.Filter) error {
	now := time.Now()
	filter.Since = p.since.Start(now)
	filter.Until = p.until.End(now)
	if !filter.Until.IsZero() && !filter.Since.Before(filter.Until) {
		return cliutil.Usagef("--since %s is not before --until %s", &p.since, &p.until)
	}
	return nil
}

// historyShow prints the report of one recorded run.
func (a *app) historyShow(ctx context.Context, id string, targets []string, verbose bool) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	record, err := a.Service().RunRecord(ctx, id)
	if err != nil {
		return err
	}
	if record.Run.Mode == history.RestoreMode && format == report.Text {
		return a.PrintText(record, func(out *cliutil.Text) { writeRestoreRecord(out, record, verbose) })
	}
	if len(targets) > 0 {
		record = record.Only(targets...)
		if len(record.Targets) == 0 && len(record.Run.Skipped) == 0 {
			return cliutil.Usagef("run %s has no target %q; name only the run to see its targets", id, strings.Join(targets, ","))
		}
	}
	return a.WriteReport(record, report.Options{Format: format, Verbose: verbose, Invocation: report.Invocation{Command: "history"}})
}

func (a *app) historyList(ctx context.Context, filter ledger.Filter, all bool) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	location := a.Service().LedgerLocation()
	if format != report.Text {
		runs, err := a.Service().History(ctx, filter)
		if err != nil {
			return err
		}
		return a.PrintText(map[string]any{"schema": "mqhk.history/v1", "ledger": location, "runs": append([]history.Run{}, runs...)}, nil)
	}
	view := history.WithoutIdle
	if all {
		view = history.EveryRun
	}
	list, err := a.Service().HistoryListing(ctx, filter, view)
	if err != nil {
		return err
	}
	return a.PrintText(nil, func(out *cliutil.Text) {
		if list.Rows == nil {
			out.Printf("no runs recorded: there is no ledger in %s\n", plaintext.Escape(location))
			return
		}
		writeHistory(out, list)
		if list.Before != "" && len(list.Rows) < filter.Limit {
			out.Printf("The list ends early, because it has folded so many runs. To see older ones, add --since.\n")
		}
	})
}

// writeHistory writes a table of runs, and then counts those that have no row of their own.
func writeHistory(out *cliutil.Text, list history.Listing) {
	if len(list.Rows)+list.Idle == 0 {
		out.Printf("no matching runs\n")
		return
	}
	if len(list.Rows) > 0 {
		out.Table(historyTable(list.Rows))
	}
	const allHint = "Add --all to list every run."
	switch {
	case list.Idle > 0:
		out.Printf("Not shown: %s that changed nothing. %s\n", humanize.Count(list.Idle, "successful run"), allHint)
	case slices.ContainsFunc(list.Rows, history.Row.IsFolded):
		out.Printf("%s\n", allHint)
	}
}

func historyTable(rows []history.Row) *cliutil.Table {
	var table cliutil.Table
	table.Row("RUN", "MODE", "OUTCOME", "DURATION", "TARGETS", "POLICIES: RESULT")
	for _, r := range rows {
		duration := "-"
		if !r.Finished.IsZero() {
			duration = r.Finished.Sub(r.Started).Round(time.Second).String()
		}
		targets := r.Targets
		if shown := 3; len(targets) > shown+1 {
			targets = append(targets[:shown:shown], fmt.Sprintf("+%d", len(targets)-shown))
		}
		result := formatRunResult(r.Run)
		if r.IsFolded() {
			duration = "-"
			result = r.FoldedText() + ", since " + r.Since.UTC().Format("2006-01-02 15:04")
		}
		table.Row(r.ID, r.Mode, outcomeStatus(r.Outcome), duration, cmp.Or(strings.Join(targets, ","), "-"), result)
		if r.Trigger != "" {
			table.Detailf("triggered: %s", plaintext.Escape(r.Trigger))
		}
	}
	return &table
}

// formatRunResult formats the last column of the history table.
func formatRunResult(r history.Run) string {
	names := plaintext.Escape(cmp.Or(strings.Join(r.Policies, ","), "-"))
	if len(r.Tasks) == 1 && r.Scheduled { // an agent starts a run for each task
		names = plaintext.Escape(r.Tasks[0])
	}
	counts := r.Counts
	switch {
	case r.Finished.IsZero():
		return names + ": -"
	case r.Outcome == record.NotRun:
		return "left to another run"
	case r.Mode == history.RestoreMode:
		return names + ": " + humanize.Count(counts.Completed, "segment") + " restored"
	case r.Outcome == record.Failed && counts.Completed == 0:
		return names + ": -"
	case r.Mode == string(policies.VerifyStore):
		return names + ": copies checked"
	case r.Mode == prune.UnretireTask:
		return names + ": retirement ended"
	case r.Mode == prune.Task && r.DryRun:
		return fmt.Sprintf("%s: %s to delete, %d to mark", names, humanize.Count(counts.PlannedDeletes, "copy"), counts.Marked)
	case r.Mode == prune.Task, r.Mode == prune.RetireTask:
		return fmt.Sprintf("%s: %s deleted, %d marked", names, humanize.Count(counts.CompletedDeletes, "copy"), counts.Marked)
	case r.IsFirstRun:
		return names + ": no changes; the first run is always a dry run"
	case r.Done != nil && r.HasPlannedChanges && counts.Completed+counts.Incomplete == 0:
		return names + ": would make changes, but is in mode plan"
	case r.Done != nil:
		return names + ": " + formatApplyCounts(counts, r.Totals)
	case r.Totals.Segments+r.Totals.Lost > 0:
		return names + ": " + formatPlanCounts(r.Totals)
	case counts.PlannedDeletes > 0:
		return names + ": " + humanize.Count(counts.PlannedDeletes, "file") + " eligible for deletion"
	}
	return names + ": " + humanize.Count(counts.Incomplete, "action") + " planned"
}

// formatApplyCounts summarizes what a run in mode "apply" did, compared with its plan.
func formatApplyCounts(counts history.ActionCounts, totals record.Totals) string {
	var parts []string
	add := func(count int, text string) {
		if count > 0 {
			parts = append(parts, text)
		}
	}
	segments := counts.PlannedDeletes - counts.PlannedFiles
	add(segments, fmt.Sprintf("%d of %d deleted", counts.DeletedSegments(), segments))
	add(totals.RemovedByMQ, fmt.Sprintf("%d removed by MQ", totals.RemovedByMQ))
	add(counts.DeletedFiles, humanize.Count(counts.DeletedFiles, "other file")+" deleted")
	add(totals.Archive, fmt.Sprintf("%d archived", totals.Archive))
	savedFiles := counts.Archived - totals.Archive
	add(savedFiles, humanize.Count(savedFiles, "other file")+" saved")
	add(counts.Released, fmt.Sprintf("%d released to MQ", counts.Released))
	if counts.BytesFreed > 0 {
		parts = append(parts, humanize.Bytes(counts.BytesFreed)+" freed")
	}
	add(counts.Documents, humanize.Count(counts.Documents, "document")+" saved")
	for _, verb := range slices.Sorted(maps.Keys(counts.Commands)) {
		if text := formatCommands(verb, counts.Commands[verb]); !slices.Contains(parts, text) { // two verbs record images
			parts = append(parts, text)
		}
	}
	add(counts.Incomplete, humanize.Count(counts.Incomplete, "action")+" not done")
	deferred := totals.Defer - totals.NotDeleted
	add(deferred, fmt.Sprintf("%d deferred", deferred))
	add(totals.Lost, fmt.Sprintf("%d LOST", totals.Lost))
	return cmp.Or(strings.Join(parts, ", "), "no changes")
}

func formatCommands(verb string, count int) string {
	switch strings.ToUpper(verb) {
	case "BACKUP CFSTRUCT":
		return humanize.Count(count, "structure") + " backed up"
	case "RCDMQIMG", "RCDMQMIMG":
		return "media images recorded"
	}
	return humanize.Count(count, verb+" command")
}

// formatPlanCounts summarizes the decisions of a plan.
func formatPlanCounts(totals record.Totals) string {
	text := fmt.Sprintf("%d of %d eligible for deletion", totals.Delete, totals.Segments)
	if n := totals.Afterwards.Delete; n > 0 {
		text += fmt.Sprintf(", up to %d more afterwards", n)
	}
	if n := totals.Afterwards.RemoveByMQ; n > 0 {
		text += fmt.Sprintf(", MQ may remove up to %d afterwards", n)
	}
	text += fmt.Sprintf(", %d deferred", totals.Defer)
	if totals.Waiting > 0 {
		text += fmt.Sprintf(", %d WAITING FOR A STORE", totals.Waiting)
	}
	if n := totals.Afterwards.Archive; n > 0 {
		text += fmt.Sprintf(", up to %d to save", totals.Archive+n)
	} else if totals.Archive > 0 {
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
		result := plaintext.Escape(string(rec.Run.Outcome))
		if rec.Run.Outcome == record.Unfinished {
			result = "killed or still running"
		}
		out.Printf("RESTORE on %s: %s\n", plaintext.Escape(t.Name), result)
		rows := make([]restoreRow, len(t.Actions))
		for i, action := range t.Actions {
			rows[i] = restoreRow{Store: action.Store, Outcome: string(action.Outcome), Evidence: action.Evidence, displayName: action.Object}
		}
		writeRestoreRows(out, rows, verbose)
		if t.Error != "" {
			out.Statusf(cliutil.Bad("aborted"), ": %s\n", plaintext.Escape(t.Error))
		}
	}
	reason := ""
	if len(rec.Targets) > 0 && len(rec.Targets[0].Actions) > 0 {
		reason = ", " + plaintext.Escape(rec.Targets[0].Actions[0].Reason)
	}
	out.Printf("run %s%s, %s\n  started %s, finished %s on %s by %s\n", plaintext.Escape(rec.Run.ID), reason, plaintext.Escape(string(rec.Run.Outcome)),
		plaintext.Escape(inUTC(rec.Run.Started)), plaintext.Escape(cmp.Or(inUTC(rec.Run.Finished), "-")), plaintext.Escape(rec.Run.Host),
		plaintext.Escape(cmp.Or(rec.Run.User, "an unknown user")))
}

// historyVerifyCommand returns "mqhk history verify". The ledger's records form a hash
// chain, so its "head" (the record count and the last hash) identifies its whole content.
func (a *app) historyVerifyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "verify",
		Short: "Verify the integrity of the ledger",
		Long: `Read the whole ledger and report the first record that was modified or damaged.
The exit status is 3 if the verification fails.

On success, the command prints the head of the ledger: the number of records and a
hash over all of them. Keep the head on another system, and compare it next time.`,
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
			count, err := a.Service().ImportLedger(cmd.Context())
			if err != nil {
				return err
			}
			return a.printReceipt(service.Receipt{}, fmt.Sprint("holds and notes imported: ", count))
		},
	}
}

func (a *app) historyAcceptCommand() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:   "accept",
		Short: "Accept the current ledger after it was lost, moved or restored",
		Long: `Confirm that mqhk may use the current ledger, although it does not end with the
last record that mqhk has written. Use this command for the finding ledger-broken,
for example after you have restored the ledger from a backup.

Check the holds and notes first: recent ones may be missing. Add each missing
note with its original --segment or --position. If there is nothing to accept,
the ledger is not changed. A ledger with modified or deleted records cannot be
accepted; restore it from a backup.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			accepted, err := a.Service().AcceptLedger(cmd.Context(), reason)
			if err != nil {
				return err
			}
			location := a.Service().LedgerLocation()
			return a.PrintResult(map[string]any{"accepted": accepted, "ledger": location}, func() string {
				if !accepted {
					return "nothing to accept: the ledger in " + location + " is intact\n"
				}
				return "the current ledger is accepted\n  recorded in the ledger in " + location + "\n"
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "`TEXT` that explains why, recorded in the ledger (required)")
	_ = cmd.MarkFlagRequired("reason") // fails only for an unknown flag
	return cmd
}
