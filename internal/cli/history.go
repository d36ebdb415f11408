package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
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
