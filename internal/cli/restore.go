package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/plugins"
)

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

func (a *app) showRestored(list []run.Restored) error {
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
func restoreStatus(list []run.Restored) error {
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
