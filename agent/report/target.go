package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins"
)

// addTarget adds the section for one task of one policy on one target.
func addTarget(d *document, target record.Target, options Options) {
	d.addHeading(1, fmt.Sprintf("%s (%s): policy %s", target.Name, target.Platform, target.Policy))
	d.addTable(table{rows: [][]cell{
		row("task", fmt.Sprintf("%s, plugin %s", target.Task, target.Plugin)),
		row("strategy", cmp.Or(target.Strategy, "(none)")),
		row("observed", summary.ObservedAt(target)),
		row("policy digest", target.PolicyDigest),
	}})
	if len(target.Allow) > 0 {
		d.addParagraph(plain("This task allows its plugin to plan only: " + strings.Join(target.Allow, ", ") + "."))
	}
	if target.Error != "" {
		d.addParagraph(styled(toneError, summary.FailureLabel(target)+": "+target.Error))
	}
	if target.Error != "" && len(target.Actions) == 0 {
		d.addParagraph(plain("Nothing was planned or changed on this target."))
		addFindings(d, target)
		addMissingData(d, target)
		return
	}
	addCriticalNotice(d, target)
	if summary.IsNonLog(target) {
		addObjects(d, target)
		addAttributes(d, target)
		addCharts(d, target, options)
	} else {
		addRecoveryPoints(d, target)
		addOutlook(d, target)
		addCharts(d, target, options)
		addSegments(d, target, options)
		addObjects(d, target)
		addAttributes(d, target)
	}
	addActions(d, target, options)
	addVerification(d, target)
	addReclaim(d, target)
	addFindings(d, target)
	addMissingData(d, target)
	if summary.IsNonLog(target) {
		return
	}
	d.addHeading(2, "Totals")
	addReplanNote(d, []record.Target{target})
	d.addTable(totalsTable(target.Totals, segmentNoun(target.Platform), lacksStore(target)))
	d.addParagraph(styled(toneDim, sizesNote))
}

// addCriticalNotice explains the effect of critical findings. Those of a non-log plan do
// not block deletion: another task on the same target may still delete segments.
func addCriticalNotice(d *document, target record.Target) {
	switch {
	case summary.CountCritical(target) == 0:
	case summary.IsNonLog(target):
		d.addParagraph(styled(toneError, "CRITICAL: read the findings below first."))
	default:
		d.addParagraph(styled(toneError, "CRITICAL: deletion is blocked on this target until the critical findings below are resolved."))
	}
}

// allNonLog reports whether there is a non-log plan and every other plan is also one or
// has failed.
func allNonLog(plans []record.Target) bool {
	return slices.ContainsFunc(plans, summary.IsNonLog) &&
		!slices.ContainsFunc(plans, func(p record.Target) bool { return p.Error == "" && !summary.IsNonLog(p) })
}

// addFindings lists the findings, most severe first, with their remedies from the
// catalogue.
func addFindings(d *document, target record.Target) {
	if len(target.Findings) == 0 {
		return
	}
	d.addHeading(2, "Findings")
	sorted := slices.Clone(target.Findings)
	slices.SortStableFunc(sorted, func(a, b finding.Finding) int { return int(b.Severity) - int(a.Severity) })
	var items [][]cell
	var unlisted []string
	for _, f := range sorted {
		severity := []tone{toneDim, toneWarning, toneError}[min(f.Severity, finding.Critical)]
		item := []cell{styled(severity, fmt.Sprintf("%s %s: %s", strings.ToUpper(f.Severity.String()), f.Code, f.Text))}
		if entry, ok := finding.Lookup(f.Code); ok {
			item = append(item, plain("Remedy: "+entry.Remedy))
		} else if code := string(f.Code); !slices.Contains(unlisted, code) {
			unlisted = append(unlisted, code)
		}
		items = append(items, item)
	}
	d.addList(items)
	if len(unlisted) > 0 {
		d.addParagraph(plain("For these codes see the documentation of plugin " + target.Plugin + ": " + strings.Join(unlisted, ", ") + "."))
	}
}

func addMissingData(d *document, target record.Target) {
	if len(target.Unanswered) == 0 {
		return
	}
	d.addHeading(2, "Missing data")
	var items [][]cell
	for _, query := range target.Unanswered {
		items = append(items, row(query))
	}
	d.addList(items)
}

// addObjects lists the plugin's verdict on each object it inspected.
func addObjects(d *document, target record.Target) {
	if len(target.Objects) == 0 {
		return
	}
	t := table{header: []string{"kind", "name", "owner", "verdict", "reason"}}
	for _, o := range target.Objects {
		t.rows = append(t.rows, row(o.Kind, o.Name, o.Owner, label(o.Verdict), o.Reason))
	}
	d.addHeading(2, "Objects")
	d.addTable(t)
}

// addAttributes lists the attributes of each object, under their JSON names.
func addAttributes(d *document, target record.Target) {
	if !slices.ContainsFunc(target.Objects, func(o record.Object) bool { return len(o.Attributes) > 0 }) {
		return
	}
	d.addHeading(2, "Attributes")
	for _, o := range target.Objects {
		s := propertyList{title: o.Kind + " " + o.Name}
		if o.Owner != "" {
			s.title += " of " + o.Owner
		}
		for _, name := range slices.Sorted(maps.Keys(o.Attributes)) {
			s.properties = append(s.properties, property{name, label(o.Attributes[name])})
		}
		d.addProperties(s)
	}
}

// addCharts draws the target's charts. A chart that cannot be drawn as text is shown as a
// table of its points.
func addCharts(d *document, target record.Target, options Options) {
	width := options.width() - len(indent)
	for _, ch := range target.Charts {
		title := cmp.Or(ch.Title, "Chart")
		var lines []string
		switch plugins.ChartKind(ch.Kind) {
		case plugins.ChartTimeline:
			if len(ch.Points) > 0 {
				title, lines = title+", oldest first", chart.Timeline(ch, target.Segments, width)
			}
		case plugins.ChartSeries:
			lines = chart.Series(ch, width)
		case plugins.ChartWindow:
			ch.Rows = slices.Clone(ch.Rows)
			for i := range ch.Rows {
				ch.Rows[i].Kind = label(ch.Rows[i].Kind)
			}
			lines = chart.Window(ch, width)
		}
		switch {
		case len(lines) > 0:
			d.addHeading(2, title)
			d.addFigure(lines)
		case len(ch.Points) > 0:
			d.addHeading(2, title+" ("+ch.Kind+")")
			d.addTable(chartPointsTable(ch))
		}
	}
}

func chartPointsTable(ch record.Chart) table {
	t := table{header: []string{"at", "name", "verdict", "state", "mark"}}
	for i, point := range ch.Points {
		marks := ""
		for _, mark := range slices.Backward(ch.Marks) {
			if mark.Point == i {
				marks = mark.Kind + " " + mark.At + " " + marks
			}
		}
		t.rows = append(t.rows, row(point.At, point.Name, point.Verdict, point.State, marks))
	}
	return t
}

// addVerification shows the state of the target as observed after the apply.
func addVerification(d *document, target record.Target) {
	final := target.ReadBack
	if final == nil {
		return
	}
	d.addHeading(2, "Verification after apply")
	rows := [][]cell{
		row("observed", final.Observed),
		row("confirmed deleted", fmt.Sprintf("%d, freeing %s", final.Deleted, exactSize(final.BytesFreed))),
		row("on the system", fmt.Sprintf("%s, %s", humanize.Count(final.Segments, segmentNoun(target.Platform)), exactSize(final.Bytes))),
	}
	found := target
	found.Recovery.Outlook = final.Outlook
	for _, o := range outlooks(found) {
		rows = append(rows, []cell{plain(o.name), readinessCell(o.expected.Ready)})
	}
	d.addTable(table{rows: rows})
}
