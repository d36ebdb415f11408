package cli

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/mqhk/mqhk/agent"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/humanize"
)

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
func deedsText(d agent.Deeds, t record.Totals) string {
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
