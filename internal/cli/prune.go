package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/humanize"
)

func (a *app) archivePruneCommand() *cobra.Command {
	var s service.PruneRequest
	cmd := &cobra.Command{
		Use:   "prune TARGET",
		Short: "Show the copies that no recovery needs any more, and remove them with --apply",
		Long: `Prune looks at the target afresh, and at the copies that the stores have of it. A
copy may go when it lies before every range of need: the restart and the media
recovery point, each data backup that was noted and still counts, a backup queue
manager that has not replayed, and holds. Retention counts from the oldest of
these, never from today. Where anything is not known no copy goes.

Without --apply it is a dry run: nothing can change. Copies are removed from
directories of mqhk's own; what a site's archive keeps it removes itself.`,
		Example: `  mqhk archive prune QM1
  mqhk archive prune QM1 --store vault --apply`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.archivePrune(cmd.Context(), s, args[0]) },
	}
	addEstateFlag(cmd, &s.Source)
	cmd.Flags().StringVar(&s.Store, "store", "", "only store `NAME`")
	cmd.Flags().BoolVar(&s.Apply, "apply", false, "remove them; without it nothing changes")
	return cmd
}

func (a *app) archivePrune(ctx context.Context, request service.PruneRequest, target string) error {
	request.Target = target
	decisions, err := a.Service().Prune(ctx, request)
	if decisions == nil {
		return err
	}
	return cmp.Or(a.PrintResult(decisions, func() string { return prunedText(decisions, request.Apply) }), err)
}

// prunedText gives a line for each copy that goes, and one for each run of copies
// that stay for the same reason.
func prunedText(rows []service.PruneDecision, applied bool) string {
	var b strings.Builder
	if !applied {
		b.WriteString("dry run: nothing was changed\n")
	}
	going, stays := int64(0), 0
	for from := 0; from < len(rows); {
		r, to := rows[from], from+1
		if r.Outcome == service.PruneKept {
			for to < len(rows) && rows[to].Outcome == r.Outcome && rows[to].Store == r.Store && rows[to].Why == r.Why {
				to++
			}
			stays += to - from
		} else {
			going += r.Bytes
		}
		what := r.Segment
		if last := rows[to-1].Segment; to-from > 1 {
			what = fmt.Sprintf("%d copies, %s .. %s,", to-from, what, last)
		}
		fmt.Fprintf(&b, "%-9s %s in store %s: %s\n", r.Outcome, report.Printable(what), report.Printable(r.Store), report.Printable(r.Why))
		from = to
	}
	fmt.Fprintf(&b, "%s stay, %s go with %s\n", humanize.Count(stays, "copy"), humanize.Count(len(rows)-stays, "copy"), humanize.Bytes(going))
	return b.String()
}
