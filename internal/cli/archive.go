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
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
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
