package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// holdCommand returns "mqhk hold" and its subcommands. A hold blocks the deletion of a
// target's log segments until it expires or an operator lifts (removes) it.
func (a *app) holdCommand() *cobra.Command {
	var source service.Source
	var hold ledger.Hold
	var until string
	cmd := &cobra.Command{
		Use:   "hold TARGET",
		Short: "Block deletion of a target's log, or of part of it",
		Long: `Keep all segments of a target, regardless of policy, until the hold is lifted or
expires. Use a hold during a support case, a migration or a recovery. A hold stops
only mqhk: MQ itself, or another job, can still remove the log.

With --segment, mqhk keeps that segment and all later segments. If the target has
no segment of that name, mqhk keeps all segments. In a queue-sharing group,
--segment holds only the log of the member that wrote the segment.

The time in --until is compared with the clock of this machine. For a simulated
target, it is compared with the clock of the estate.

The hold is recorded in the ledger and, except on z/OS, in mqhk.json beside the log,
where runs with another state directory find it. If the hold reaches neither that
file nor a ledger that has a run on the target, the exit status is 1, unless you
give --transcript. The same is true for a note.`,
		Example: `  mqhk hold ORDERS --reason 'case 4711'
  mqhk hold ORDERS --segment QMORDERS/AMQA000007 --until 7d --reason 'migration'
  mqhk hold QM1 --segment S0000123.LOG --reason 'case 4712'
  mqhk hold lift 12`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			hold.Target = args[0]
			added, err := a.Service().AddHold(cmd.Context(), source, hold, until)
			if err != nil {
				return err
			}
			if err := a.printReceipt(added, "held: "+formatHold(added.Hold, added.Hold.Since.Location())); err != nil {
				return err
			}
			if added.Unreached != "" {
				return cliutil.Failed(fmt.Errorf("hold %d is recorded, but may protect nothing: %s", added.Hold.ID, added.Unreached))
			}
			return nil
		},
	}
	addSourceFlags(cmd, &source, "look up the target in the transcript `FILE`")
	cmd.Flags().StringVar(&hold.Segment, "segment", "", "hold the log from this segment onwards, as `NAME` or LIBRARY/NAME (default the whole log)")
	cmd.Flags().StringVar(&until, "until", "", "expiry `TIME`, such as 7d or 2026-06-04T12:00:00+02:00 (default until lifted)")
	cmd.Flags().StringVar(&hold.Reason, "reason", "", "`TEXT` that explains the hold, shown in reports (required)")
	_ = cmd.MarkFlagRequired("reason") // fails only for an unknown flag
	cmd.AddCommand(a.listCommand("List holds that have not been lifted", a.holdList), a.holdLiftCommand())
	return cmd
}

// listCommand returns a "list [TARGET]" subcommand that calls list. Both "mqhk hold" and
// "mqhk note" use it.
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
	return a.PrintText(holds, func(out *cliutil.Text) { writeHolds(out, holds) })
}

// writeHolds writes a table of holds. Times are in the targets' time zone, or in UTC if
// their zones differ.
func writeHolds(out *cliutil.Text, holds []service.Hold) {
	if len(holds) == 0 {
		out.Printf("no holds\n")
		return
	}
	var times []time.Time
	for _, h := range holds {
		times = append(times, h.Since)
	}
	zone := cliutil.CommonZone(times)
	var table cliutil.Table
	table.Row("ID", "TARGET", "STATE", "SEGMENTS", "SINCE", "END", "BY", "REASON")
	for _, h := range holds {
		state := cliutil.Neutral("expired")
		if h.Active {
			state = cliutil.Warning("active")
		}
		table.Row(h.ID, h.Target, state, holdScope(h), formatTime(h.Since, zone), holdEnd(h, zone), h.By, h.Reason)
	}
	out.Table(&table)
}

func (a *app) holdLiftCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "lift ID",
		Short: "Lift a hold",
		Long: `Lift a hold, so that it no longer keeps log. "mqhk hold list" shows the IDs.

If a queue manager has a target for each instance, one hold can have an ID for each
of them. Name any of these IDs. The hold is lifted on all targets with the same log,
and each ID is printed. A clone keeps its own hold.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 64)
			if err != nil {
				return cliutil.Usagef("invalid hold ID %q; see mqhk hold list", args[0])
			}
			receipt, err := a.Service().LiftHold(cmd.Context(), id)
			if err != nil {
				return err
			}
			var lines []string
			for _, h := range receipt.Lifted {
				lines = append(lines, plaintext.Escape(fmt.Sprintf("hold %d lifted on %s", h.ID, h.Target)))
			}
			return a.printReceipt(receipt, lines...)
		},
	}
}

// formatHold formats a hold as one line: ID, target, scope, expiry, reason and author.
func formatHold(h service.Hold, zone *time.Location) string {
	return plaintext.Escape(fmt.Sprintf("%d  %s  %s, %s: %s (%s, %s)", h.ID, h.Target, holdScope(h), holdEnd(h, zone), h.Reason, h.By, formatTime(h.Since, zone)))
}

func holdScope(h service.Hold) string {
	if h.Segment == "" {
		return "all"
	}
	return "from " + segmentName(h.Library, h.Segment) + " onwards"
}

func holdEnd(h service.Hold, zone *time.Location) string {
	end := "until lifted"
	switch {
	case !h.Active:
		return "expired " + formatTime(h.Until, zone)
	case !h.Until.IsZero():
		end = "until " + formatTime(h.Until, zone)
	}
	if h.UntilStart {
		end += " or the next clean start"
	}
	return end
}

// segmentName returns LIBRARY/NAME, or NAME if library is empty. Only IBM i journal
// receivers have a library.
func segmentName(library, name string) string {
	if library == "" {
		return name
	}
	return library + "/" + name
}

// printReceipt confirms a change to the ledger: what it was, where it is recorded, and any
// warnings.
func (a *app) printReceipt(receipt service.Receipt, changes ...string) error {
	if receipt.Ledger == "" {
		receipt.Ledger = a.Service().LedgerLocation()
	}
	return a.PrintText(receipt, func(out *cliutil.Text) {
		out.Printf("%s\n  recorded in the ledger in %s\n", strings.Join(changes, "\n"), plaintext.Escape(receipt.Ledger))
		for _, w := range receipt.Warnings {
			out.Printf("  warning: %s\n", plaintext.Escape(w))
		}
	})
}
