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

func (a *app) archiveCommand() *cobra.Command {
	cmd := cliutil.Group("archive", "The stores: what is saved, whether it is whole, and how it comes back")
	cmd.AddCommand(a.archiveListCommand(), a.archiveVerifyCommand(), a.archiveRestoreCommand(), a.archivePruneCommand())
	return cmd
}

func addCopyFilterFlags(cmd *cobra.Command, filter *service.CopyFilter) {
	addEstateFlag(cmd, &filter.Source)
	cmd.Flags().StringVar(&filter.Store, "store", "", "only store `NAME` of the configuration")
}

func (a *app) archiveListCommand() *cobra.Command {
	var f service.CopyFilter
	cmd := &cobra.Command{
		Use:   "list [TARGET]",
		Short: "List the copies in the stores, oldest first",
		Args:  cobra.MaximumNArgs(1),
		RunE:  func(cmd *cobra.Command, args []string) error { return a.archiveList(cmd.Context(), f, args) },
	}
	addCopyFilterFlags(cmd, &f)
	return cmd
}

func (a *app) archiveList(ctx context.Context, filter service.CopyFilter, patterns []string) error {
	filter.Targets = patterns
	list, err := a.Service().ListCopies(ctx, filter)
	if err != nil {
		return err
	}
	if err := a.PrintResult(list, func() string { return archiveText(list) }); err != nil {
		return err
	}
	if len(list.Problems) > 0 {
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return nil
}

func (a *app) archiveVerifyCommand() *cobra.Command {
	var f service.CopyFilter
	cmd := &cobra.Command{
		Use:   "verify [TARGET]",
		Short: "Read every copy whole and compare it with its manifest",
		Long: `Verify reads copies whole, whatever was found before. A copy that is not what
was saved is marked as damaged: it counts as none from then on, until a later
verify finds it whole or it is saved again. Exit status 3 means that a copy is
damaged or a store is missing. mqhk status reports a failure until a later verify
succeeds.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.archiveVerify(cmd.Context(), f, args) },
	}
	addCopyFilterFlags(cmd, &f)
	return cmd
}

func (a *app) archiveVerify(ctx context.Context, filter service.CopyFilter, patterns []string) error {
	filter.Targets = patterns
	list, err := a.Service().VerifyCopies(ctx, filter)
	if err != nil {
		return err
	}
	if err := a.PrintResult(list, func() string { return archiveText(list) }); err != nil {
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

// archiveText gives a line for each copy between a header and a sum. What is
// wrong stands first: of a thousand copies nobody reads every line.
func archiveText(result service.CopyList) string {
	if len(result.Copies)+len(result.Problems) == 0 {
		return "no store has a copy\n"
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
	timed := slices.ContainsFunc(result.Copies, func(c service.Copy) bool { return c.Opened != "" })
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "STORE\tQUEUE MANAGER\tSEGMENT\t"+times(timed, "OPENED", "CLOSED")+"MADE\tSIZE\tSTATE")
	var bytes int64
	whole := 0
	for _, c := range result.Copies {
		state := "NOT VERIFIED"
		if c.Verified {
			state = "verified"
			whole++
		}
		bytes += c.Bytes
		fmt.Fprintf(w, "%s\t%s\t%s\t%s%s\t%s\t%s\n", report.Printable(c.Store), report.Printable(c.QueueManager),
			report.Printable(segmentName(c.Library, c.Segment)), times(timed, cmp.Or(report.Printable(c.Opened), "-"), cmp.Or(report.Printable(c.Closed), "-")),
			report.Printable(c.Made), humanize.Bytes(c.Bytes), state)
	}
	_ = w.Flush() // into memory
	fmt.Fprintf(&b, "%s, %s, %d of them verified\n", humanize.Count(len(result.Copies), "copy"), humanize.Bytes(bytes), whole)
	return b.String()
}

// times gives the columns of when segments were opened and closed. Extents have
// neither: their files are made before they are used.
func times(timed bool, opened, closed string) string {
	if !timed {
		return ""
	}
	return opened + "\t" + closed + "\t"
}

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

func (a *app) archiveRestoreCommand() *cobra.Command {
	var r service.RestoreRequest
	cmd := &cobra.Command{
		Use:   "restore TARGET [SEGMENT]...",
		Short: "Bring segments back from the stores, and hold them",
		Long: `Restore brings segments back to the system that they were saved on: those that
are named, as NAME, LIBRARY/NAME or a range A..B; with --needed all that a
recovery reads and that is not on the system; or with --for exactly what one
recovery reads of that: a restart, or a rebuild from media images. It works on a
queue manager that does not start, too: what is needed is then what earlier runs
saw. Where another host runs it, or nothing tells that it runs or has ended here,
nothing is restored. The newest comes first, each from a copy that is verified while it is read.
What was restored is held until --until. Identical segments that are already on
the system are skipped. A damaged ledger or a full state disk does not stop a
restore, but it is then not recorded and no hold is placed.

Nothing restores by itself: this command is the consent, and needs no --apply.
With --dry-run it prints the statements and changes nothing.`,
		Example: `  mqhk archive restore ORDERS --needed --dry-run
  mqhk archive restore ORDERS AMQA000003..AMQA000007
  mqhk archive restore QM1 --for restart`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.archiveRestore(cmd.Context(), r, args[0], args[1:])
		},
	}
	addEstateFlag(cmd, &r.Source)
	cmd.Flags().StringVar(&r.Store, "store", "", "take copies from store `NAME` only")
	cmd.Flags().BoolVar(&r.Needed, "needed", false, "all that a restart or a rebuild reads and that is not on the system")
	cmd.Flags().StringVar(&r.For, "for", "", "what a `RECOVERY` reads and is not on the system: restart or media")
	cmd.Flags().StringVar(&r.Until, "until", "", "`TIME` until which they are held at most, as 7d or 2026-06-04T12:00:00+02:00 (default 7d)")
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "print what would be sent, and change nothing")
	return cmd
}

func (a *app) archiveRestore(ctx context.Context, request service.RestoreRequest, target string, segments []string) error {
	request.Target, request.Segments = target, segments
	list, err := a.Service().Restore(ctx, request)
	if len(list) == 0 && err == nil {
		return a.PrintResult([]restoredRow{}, func() string { return "all that a recovery reads is on the system\n" })
	}
	return cmp.Or(a.showRestored(list), err, restoreStatus(list))
}

// restoredRow is a segment as it is shown.
type restoredRow struct {
	Segment    string   `json:"segment"`
	Last       string   `json:"last,omitempty"` // of several extents that are nowhere
	Store      string   `json:"store,omitempty"`
	Opened     string   `json:"opened,omitempty"`
	SHA256     string   `json:"sha256,omitempty"` // of the copy
	Path       string   `json:"path,omitempty"`   // of the file that is written
	Outcome    string   `json:"outcome"`
	Evidence   string   `json:"evidence,omitempty"`
	Statements []string `json:"statements"`

	name string
}

func (a *app) showRestored(list []restore.Result) error {
	rows := make([]restoredRow, len(list))
	for i, one := range list {
		rows[i] = restoredRow{
			Segment: one.Segment.String(), Last: one.Last.Name, Store: one.Copy.Store, Opened: one.Copy.Opened, SHA256: one.Copy.SHA256, Path: one.Path,
			Outcome: string(one.State), Evidence: one.Evidence, Statements: append([]string{}, one.Statements...), name: one.Name(),
		}
	}
	if len(rows) == 0 {
		return nil
	}
	return a.PrintResult(rows, func() string { return restoredText(rows) })
}

func restoredText(rows []restoredRow) string {
	var b strings.Builder
	for _, r := range rows {
		fmt.Fprintf(&b, "%-8s %s", r.Outcome, report.Printable(r.name))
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
			if i == 0 {
				fmt.Fprintf(&b, "    (the copy in store %s goes into the save file)\n", report.Printable(r.Store))
			}
		}
	}
	return b.String()
}

// restoreStatus gives the exit status of a restore.
func restoreStatus(list []restore.Result) error {
	done, open := false, false
	for _, one := range list {
		done = done || one.State == plugins.Done
		open = open || one.State == plugins.Failed
	}
	switch {
	case open && done:
		return cliutil.Exit(cliutil.ExitCritical, nil)
	case open:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	}
	return nil
}
