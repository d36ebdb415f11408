package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// looking is what the flags of history ask for.
type looking struct {
	target  string
	since   string
	outcome string
	limit   int
	verbose bool
}

func (a *app) historyCommand() *cobra.Command {
	var h looking
	cmd := &cobra.Command{
		Use:         "history [RUN]",
		Annotations: map[string]string{reported: ""},
		Short:       "The runs that were recorded, or one of them in full",
		Long: `History lists the runs that the ledger holds, newest first. With the ID of a run
it shows the report of that run as it was recorded, in any --format.`,
		Example: `  mqhk history --target ORDERS --since 7d
  mqhk history --format json 20260528T000001.114Z-3fa2b1`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return a.historyRun(cmd.Context(), args[0], h.verbose)
			}
			return a.historyList(cmd.Context(), h)
		},
	}
	cmd.Flags().StringVar(&h.target, "target", "", "runs on this `TARGET`")
	cmd.Flags().StringVar(&h.since, "since", "", "runs begun since this `TIME`: 7d ago, or 2026-05-28T00:00:00+02:00")
	cmd.Flags().StringVar(&h.outcome, "outcome", "", "runs that ended with this `OUTCOME`")
	cmd.Flags().IntVar(&h.limit, "limit", 20, "the newest `NUMBER` of runs; 0: all")
	cmd.Flags().BoolVarP(&h.verbose, "verbose", "v", false, "of one run: a line for each segment")
	cmd.AddCommand(a.historyVerifyCommand(), a.historyAcceptCommand())
	return cmd
}

// historyRun shows the record of one run.
func (a *app) historyRun(ctx context.Context, id string, verbose bool) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	record, err := a.Service().RunRecord(ctx, id)
	if err != nil {
		return err
	}
	if record.Run.Mode == service.RestoreMode && format == report.Text {
		return a.Print(restoredReport(record))
	}
	return a.WriteReport(record, format, verbose)
}

func (a *app) historyList(ctx context.Context, h looking) error {
	filter, err := h.filter(time.Now())
	if err != nil {
		return err
	}
	history, err := a.Service().History(ctx, filter)
	if err != nil {
		return err
	}
	return a.PrintResult(history, func() string {
		if history.NoLedger {
			return fmt.Sprintf("there is no ledger in %s: no run is recorded\n", report.Printable(history.Ledger))
		}
		return historyText(history.Runs)
	})
}

// filter says which runs the flags ask for.
func (h looking) filter(now time.Time) (ledger.Filter, error) {
	f := ledger.Filter{Target: h.target, Outcome: h.outcome, Limit: h.limit}
	if h.limit < 0 {
		return f, cliutil.Usagef("--limit %d is less than 0", h.limit)
	}
	if h.since == "" {
		return f, nil
	}
	if d, err := policies.ParseDuration(h.since); err == nil {
		f.Since = now.Add(-d)
		return f, nil
	}
	var err error
	if f.Since, err = time.Parse(time.RFC3339, h.since); err != nil {
		return f, cliutil.Usagef("--since %q: write it as 7d, 36h or 2026-05-28T00:00:00+02:00", h.since)
	}
	return f, nil
}

// historyText gives a line for each run, below a header.
func historyText(runs []service.RunSummary) string {
	if len(runs) == 0 {
		return "no run is recorded that fits\n"
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "RUN\tMODE\tOUTCOME\tTOOK\tTARGETS\tPOLICIES: WHAT CAME OF IT")
	for _, r := range runs {
		took := "-"
		if !r.Finished.IsZero() {
			took = r.Finished.Sub(r.Started).Round(time.Second).String()
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", report.Printable(r.ID), report.Printable(r.Mode), report.Printable(r.Outcome), took,
			report.Printable(cmp.Or(strings.Join(r.Targets, ","), "-")), historyWhat(r))
	}
	_ = w.Flush() // into memory
	return b.String()
}

// historyWhat says in short what a run decided, or did.
func historyWhat(r service.RunSummary) string {
	policies := report.Printable(cmp.Or(strings.Join(r.Policies, ","), "-"))
	switch {
	case r.Restored != nil:
		return "restore: " + restoreCountsText(r.Restored)
	case r.Mode == service.RestoreMode:
		return "restore: -"
	case r.Finished.IsZero():
		return policies + ": -"
	case r.Done != nil:
		return policies + ": " + deedsText(*r.Done, r.Totals)
	}
	return policies + ": " + historyCounts(r.Totals)
}

func restoreCountsText(r *service.RestoreCounts) string {
	text := humanize.Count(r.Done, r.Noun)
	if r.Failed > 0 {
		text += fmt.Sprintf(", %d FAILED", r.Failed)
	}
	if r.Skipped > 0 {
		text += fmt.Sprintf(", %d skipped", r.Skipped)
	}
	return text
}

// deedsText says what an apply did of what it planned.
func deedsText(d agent.RunSummary, t record.Totals) string {
	text := fmt.Sprintf("%d deleted of %d", d.Deleted, d.Deletes)
	if d.Saved > 0 || t.Archive > 0 {
		text += fmt.Sprintf(", %d saved", d.Saved)
	}
	if d.Freed > 0 {
		text += fmt.Sprintf(", %s freed", humanize.Bytes(d.Freed))
	}
	if t.Hold > 0 {
		text += fmt.Sprintf(", %d held", t.Hold)
	}
	if t.Lost > 0 {
		text += fmt.Sprintf(", %d LOST", t.Lost)
	}
	return text
}

// historyCounts says in short what a plan decided.
func historyCounts(t record.Totals) string {
	text := fmt.Sprintf("%d of %d may go, %d held", t.Delete, t.Segments, t.Hold)
	if t.Waiting > 0 {
		text += fmt.Sprintf(", %d WAIT FOR A STORE", t.Waiting)
	}
	if t.Archive > 0 {
		text += fmt.Sprintf(", %d to save", t.Archive)
	}
	if t.Lost > 0 {
		text += fmt.Sprintf(", %d LOST", t.Lost)
	}
	return text
}

// restoredReport shows the record of a restore. It decided nothing about what
// is kept, so a report of a plan would be a page of what is not known.
func restoredReport(rec record.Record) string {
	var b strings.Builder
	for _, t := range rec.Targets {
		fmt.Fprintf(&b, "RESTORE on %s: %s\n", report.Printable(t.Name), restoreCountsText(service.CountRestored(t)))
		for _, a := range t.Actions {
			fmt.Fprintf(&b, "  %-8s %s", report.Printable(a.Outcome), report.Printable(a.Object))
			if a.Evidence != "" {
				fmt.Fprintf(&b, ": %s", report.Printable(a.Evidence))
			}
			b.WriteByte('\n')
		}
		if t.Error != "" {
			fmt.Fprintf(&b, "  broken off: %s\n", report.Printable(t.Error))
		}
	}
	reason := ""
	if len(rec.Targets) > 0 && len(rec.Targets[0].Actions) > 0 {
		reason = ", " + report.Printable(rec.Targets[0].Actions[0].Reason)
	}
	fmt.Fprintf(&b, "run %s%s, %s\n  begun %s, ended %s on %s\n", report.Printable(rec.Run.ID), reason, report.Printable(rec.Run.Outcome),
		report.Printable(rec.Run.Started), report.Printable(cmp.Or(rec.Run.Finished, "-")), report.Printable(rec.Run.Host))
	return b.String()
}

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
