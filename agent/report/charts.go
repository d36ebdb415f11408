package report

import (
	"cmp"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// addCharts draws the target's charts. If a chart cannot be drawn as text, its points are
// listed in a table instead.
func addCharts(d *document, target record.Target, options Options) {
	width := options.width() - len(indent)
	for _, spec := range target.Charts {
		title := cmp.Or(spec.Title, "Chart")
		var lines []string
		switch sdk.ChartKind(spec.Kind) {
		case sdk.ChartTimeline:
			if len(spec.Points) > 0 {
				title, lines = title+", oldest first", chart.Timeline(spec, target.Segments, width)
			}
		case sdk.ChartSeries:
			lines = chart.Series(spec, width)
		case sdk.ChartWindow:
			spec.Rows = slices.Clone(spec.Rows)
			for i := range spec.Rows {
				spec.Rows[i].Kind = label(spec.Rows[i].Kind)
			}
			lines = chart.Window(spec, width)
		}
		switch {
		case len(lines) > 0:
			d.addHeading(2, title)
			d.addFigure(lines)
		case len(spec.Points) > 0:
			d.addHeading(2, title+" ("+spec.Kind+")")
			d.addTable(chartPointsTable(spec))
		}
	}
}

// chartPointsTable lists a chart's Points, each of which is a log segment. The column
// "mark" shows the recovery points (Marks) that lie in the segment.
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
