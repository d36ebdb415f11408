package report

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// totalsTable returns the segment counts and sizes of a plan. noun is the platform's term
// for a segment. noStore is set if no store is available for archiving. t.Delete includes
// the t.Waiting segments that cannot be deleted until a store is available; the table
// shows them separately.
func totalsTable(t record.Totals, noun string, noStore bool) table {
	toArchive := strconv.Itoa(t.Archive)
	if noStore && t.Archive > 0 {
		toArchive += " (blocked: no store available)"
	}
	rows := [][]cell{
		row("on the system", humanize.Count(t.Segments, noun)),
		row("eligible for deletion", fmt.Sprintf("%d, freeing %s", t.Delete-t.Waiting, exactSize(t.BytesFreed-t.BytesWaiting))),
	}
	if t.Waiting > 0 {
		rows = append(rows, []cell{plain("waiting for a store"), styled(toneWarning, fmt.Sprintf("%d, which would free %s", t.Waiting, exactSize(t.BytesWaiting)))})
	}
	rows = append(rows, [][]cell{
		row("to archive", toArchive),
		row("kept", strconv.Itoa(t.Keep)),
		row("deferred", strconv.Itoa(t.Defer)),
		row("space still in use", exactSize(t.BytesKept+t.BytesWaiting)),
	}...)
	if t.Archived > 0 {
		rows = append(rows, row("required, in store only", strconv.Itoa(t.Archived)))
	}
	if t.Lost > 0 {
		rows = append(rows, []cell{plain("required but missing"), styled(verdictTone(recovery.Lost.String()), "at least "+strconv.Itoa(t.Lost))})
	}
	return table{rows: rows}
}

// addReplanNote adds a paragraph saying that the totals cover only the last plan, if the
// run deleted more segments than that plan lists. This happens when a run deletes
// segments, records media images and then plans again. The totals would otherwise seem to
// contradict the verification section (Target.ReadBack), which counts all deletions of
// the run.
func addReplanNote(d *document, targets []record.Target) {
	if slices.ContainsFunc(targets, func(t record.Target) bool { return t.ReadBack != nil && t.ReadBack.Deleted > t.Totals.Delete }) {
		d.addParagraph(plain("These totals cover only the last plan of this run. Earlier deletions are counted in the verification section."))
	}
}

// addGrandTotals adds the totals over all targets, if there are several. groups holds the
// plans of rec, grouped by target. If several policies were planned for one target, it
// adds a note instead, because the totals would count the same space more than once.
func addGrandTotals(d *document, rec record.Record, groups []summary.Group) {
	if len(groups) < 2 || noneManagesLog(rec.Targets) {
		return
	}
	d.addHeading(1, "Totals for all targets")
	for _, g := range groups {
		if g.HasAlternatives() {
			d.addParagraph(plain("No totals: several policies were planned for one target, and their plans are alternatives."))
			return
		}
	}
	addReplanNote(d, rec.Targets)
	d.addTable(totalsTable(rec.Totals, commonNoun(rec.Targets), false /* noStore */))
}

// commonNoun returns the term for a log segment that all targets share, or "segment".
func commonNoun(targets []record.Target) string {
	for _, target := range targets {
		if segmentNoun(target.Platform) != segmentNoun(targets[0].Platform) {
			return segmentNoun("")
		}
	}
	return segmentNoun(targets[0].Platform)
}

// lacksStore reports whether the target has no usable store to archive to.
func lacksStore(target record.Target) bool {
	return hasFinding(target, finding.StoreUnusable)
}

func hasFinding(target record.Target, code finding.Code) bool {
	return slices.ContainsFunc(target.Findings, func(f finding.Finding) bool { return f.Code == code })
}

// sizesNote defines the units used in text and Markdown reports.
const sizesNote = "Sizes: 1 KiB is 1024 bytes, 1 MiB is 1024 KiB, 1 GiB is 1024 MiB, 1 TiB is 1024 GiB."

// exactSize formats a size followed by the exact number of bytes.
func exactSize(bytes int64) string {
	if bytes > -1<<10 && bytes < 1<<10 {
		return fmt.Sprintf("%d bytes", bytes)
	}
	return fmt.Sprintf("%s (%d bytes)", humanize.Bytes(bytes), bytes)
}
