package report

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/internal/humanize"
)

// If several policies are planned for one target, their plans are alternatives. This
// file builds the section that compares them side by side.

// policiesPerTable limits the columns of a comparison table so that they stay readable.
// Further policies go into another table.
const policiesPerTable = 4

// addComparison compares the plans of several policies for one target: the space each
// frees and its effect on recovery.
func addComparison(d *document, g summary.Group) {
	first := g.Plans[0]
	d.addHeading(1, fmt.Sprintf("%s (%s): comparison of %d policies", first.Name, first.Platform, len(g.Plans)))
	for from := 0; from < len(g.Plans); from += policiesPerTable {
		d.addTable(comparisonTable(g, g.Plans[from:min(from+policiesPerTable, len(g.Plans))]))
	}
	if !noneManagesLog(g.Plans) { // plans without a log have no recovery rows to explain
		d.addParagraph(plain(recoveryKindsNote))
	}
	d.addParagraph(plain("All plans use the same snapshot. They are alternatives, not consecutive steps."))
}

// comparisonTable returns a table with one column for each of plans, which are some or
// all of the plans in g.
func comparisonTable(g summary.Group, plans []record.Target) table {
	t := table{header: []string{"after the plan"}}
	for i, plan := range plans {
		t.header = append(t.header, g.Label(plan))
		t.flexible = append(t.flexible, i+1)
	}
	t.rows = append(t.rows, metricRows(plans, noneManagesLog(g.Plans))...)
	// Add a row for each kind of recovery: its outlook, that is, whether it could start
	// after the plan. The outlooks of an empty target supply only the names of the rows.
	for i, kind := range outlooks(record.Target{}) {
		if noneManagesLog(g.Plans) {
			break
		}
		cells := row(kind.name)
		for _, plan := range plans {
			cells = append(cells, outlookCell(plan, outlooks(plan)[i]))
		}
		t.rows = append(t.rows, cells)
	}
	cells := row("critical findings")
	for _, plan := range plans {
		n := summary.CountCritical(plan)
		cells = append(cells, styled(toneIf(n > 0, toneError, toneNormal), strconv.Itoa(n)))
	}
	t.rows = append(t.rows, cells)
	return t
}

// metric is a row of the comparison table: its name, and a function that returns its
// value for one plan.
type metric struct {
	name  string
	value func(record.Target) string
}

// metricRows returns the rows with the observation time, segment counts and sizes of each
// plan. If timeOnly is set, it returns only the row with the observation time.
func metricRows(plans []record.Target, timeOnly bool) [][]cell {
	metrics := []metric{
		{"observed", func(p record.Target) string { return p.Observed }},
		{"eligible for deletion", func(p record.Target) string { return humanize.Count(p.Totals.Delete, segmentNoun(p.Platform)) }},
		{"space freed", func(p record.Target) string { return humanize.Bytes(p.Totals.BytesFreed) }},
		{"to archive first", func(p record.Target) string { return strconv.Itoa(p.Totals.Archive) }},
		{"deferred", func(p record.Target) string { return strconv.Itoa(p.Totals.Defer) }},
		{"kept", func(p record.Target) string { return humanize.Count(p.Totals.Keep, segmentNoun(p.Platform)) }},
		{"space still in use", func(p record.Target) string { return humanize.Bytes(p.Totals.BytesKept) }},
	}
	if timeOnly {
		metrics = metrics[:1]
	}
	var rows [][]cell
	if slices.ContainsFunc(plans, func(p record.Target) bool { return p.Totals.Waiting > 0 }) {
		metrics = slices.Insert(metrics, 2, metric{"of these, waiting for a store", formatWaiting})
	}
	for _, m := range metrics {
		cells := row(m.name)
		for _, plan := range plans {
			if plan.Error != "" {
				cells = append(cells, styled(toneError, "no plan"))
				continue
			}
			cells = append(cells, plain(m.value(plan)))
		}
		rows = append(rows, cells)
	}
	return rows
}

// formatWaiting formats the number and size of the segments that cannot be deleted until
// a store is available.
func formatWaiting(plan record.Target) string {
	if plan.Totals.Waiting == 0 {
		return "0"
	}
	return fmt.Sprintf("%d, %s", plan.Totals.Waiting, humanize.Bytes(plan.Totals.BytesWaiting))
}

// outlookCell returns the expected readiness of one kind of recovery under a plan, such
// as "restore first: 1 on the system, 2 in the store".
func outlookCell(plan record.Target, o outlook) cell {
	if plan.Error != "" {
		return styled(toneError, "no plan")
	}
	c := readinessCell(o.expected.Ready)
	if c.text != "unknown" {
		c.text += ": " + o.locations()
	}
	if o.isViolated() {
		c.text += " (guarantee NOT MET)"
	}
	return c
}
