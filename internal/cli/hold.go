package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

func (a *app) holdCommand() *cobra.Command {
	var h service.HoldRequest
	cmd := &cobra.Command{
		Use:   "hold TARGET",
		Short: "Keep everything of a target, or its log from one segment on",
		Long: `Hold keeps all segments of a target, whatever a policy says, until it is lifted
or its time is over: a support case, a migration, a recovery under way. With
--segment it keeps the log from that segment on. Times are those of the target's
own clock.`,
		Example: `  mqhk hold ORDERS --reason 'case 4711'
  mqhk hold ORDERS --segment QMORDERS/AMQA000007 --until 7d --reason 'migration'
  mqhk hold QM1 --segment S0000123.LOG --reason 'case 4712'
  mqhk hold lift 12`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.hold(cmd.Context(), h, args[0]) },
	}
	addSourceFlags(cmd, &h.Source, "look up the target in the transcript `FILE`")
	cmd.Flags().StringVar(&h.Segment, "segment", "", "hold the log from this segment on, `NAME` or LIBRARY/NAME (default all of it)")
	cmd.Flags().StringVar(&h.Until, "until", "", "`TIME` at which it ends, as 7d or 2026-06-04T12:00:00+02:00 (default when it is lifted)")
	cmd.Flags().StringVar(&h.Reason, "reason", "", "why, in a few words; reports show it")
	_ = cmd.MarkFlagRequired("reason") // the flag is there
	cmd.AddCommand(a.holdListCommand(), a.holdLiftCommand())
	return cmd
}

func (a *app) hold(ctx context.Context, request service.HoldRequest, target string) error {
	request.Target = target
	added, err := a.Service().AddHold(ctx, request)
	if err != nil {
		return err
	}
	return a.PrintResult(added, func() string { return "held: " + holdText(added.Hold) + receiptText(added.Receipt) })
}

func (a *app) holdListCommand() *cobra.Command {
	return a.listCommand("List holds that were not lifted", a.holdList)
}

// listCommand returns the list subcommand of hold and note.
func (a *app) listCommand(short string, list func(ctx context.Context, source service.Source, patterns []string) error) *cobra.Command {
	var source service.Source
	cmd := &cobra.Command{
		Use:   "list [TARGET]",
		Short: short,
		Args:  cobra.MaximumNArgs(1),
		RunE:  func(cmd *cobra.Command, patterns []string) error { return list(cmd.Context(), source, patterns) },
	}
	addSourceFlags(cmd, &source, "look up the targets in the transcript `FILE`")
	return cmd
}

func (a *app) holdList(ctx context.Context, source service.Source, patterns []string) error {
	holds, err := a.Service().Holds(ctx, source, patterns)
	if err != nil {
		return err
	}
	return a.PrintResult(holds, func() string {
		if len(holds) == 0 {
			return "nothing is held\n"
		}
		var b strings.Builder
		for _, h := range holds {
			b.WriteString(holdText(h))
		}
		return b.String()
	})
}

func (a *app) holdLiftCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "lift ID",
		Short: "End a hold",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 64)
			if err != nil {
				return cliutil.Usagef("%q is not the number of a hold: mqhk hold list shows them", args[0])
			}
			lifted, err := a.Service().LiftHold(cmd.Context(), id)
			if err != nil {
				return err
			}
			return a.PrintResult(lifted, func() string {
				return fmt.Sprintf("hold %d is lifted\n", id) + receiptText(service.Receipt{Ledger: lifted.Ledger})
			})
		},
	}
}

func holdText(h service.Hold) string {
	what := "all"
	if h.Segment != "" {
		what = "from " + segmentName(h.Library, h.Segment) + " on"
	}
	until := "until it is lifted"
	switch {
	case !h.Active:
		until = "over since " + h.Until.Format(time.RFC3339)
	case !h.Until.IsZero():
		until = "until " + h.Until.Format(time.RFC3339)
	}
	if h.Active && h.UntilStart {
		until += " or the next clean start"
	}
	return fmt.Sprintf("%d  %s  %s, %s: %s (%s, %s)\n", h.ID, report.Printable(h.Target), report.Printable(what), until,
		report.Printable(h.Reason), report.Printable(h.By), h.Since.Format(time.RFC3339))
}

// segmentName writes LIBRARY/NAME, or NAME where there is no library.
func segmentName(library, name string) string {
	if library == "" {
		return name
	}
	return library + "/" + name
}

// receiptText formats the lines that follow a recorded hold or note.
func receiptText(e service.Receipt) string {
	var b strings.Builder
	fmt.Fprintf(&b, "  in the ledger in %s\n", report.Printable(e.Ledger))
	for _, w := range e.Warnings {
		fmt.Fprintf(&b, "  warning: %s\n", report.Printable(w))
	}
	return b.String()
}
