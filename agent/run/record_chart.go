package run

import (
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxChartSegments limits the number of segments in a chart. In a longer log,
// visibleSegments selects the segments to show.
const maxChartSegments = 60

// timelineChart charts one queue manager's log: a chart point for each segment, in order,
// a mark for each recovery point, and the cut, which is the boundary between deleted and
// retained segments. It returns false if the log has no segments.
func timelineChart(manager recovery.ManagerDecision, title string) (record.Chart, bool) {
	segments := manager.Inventory.Segments
	if len(segments) == 0 {
		return record.Chart{}, false
	}
	shown := visibleSegments(manager)
	chart := record.Chart{Kind: "timeline", Title: title, Points: []record.TimelinePoint{}, Marks: []record.Mark{}}
	pointIndex := make(map[int]int, len(segments)) // index in chart.Points, by segment index
	for i, s := range segments {
		if !shown[i] {
			chart.Hidden++
			continue
		}
		pointIndex[i] = len(chart.Points)
		chart.Points = append(chart.Points, record.TimelinePoint{Name: s.ID.Name, At: s.Opened, Verdict: manager.Verdicts[i].Kind.String(), State: s.State.String()})
	}
	for _, required := range manager.Inventory.Required {
		if i := segmentAt(segments, required.From); i >= 0 {
			chart.Marks = append(chart.Marks, record.Mark{Kind: required.Kind.String(), Point: pointIndex[i], At: required.Entry})
		}
	}
	if manager.Cut > 0 && manager.Cut < len(segments) {
		chart.Cut = pointIndex[manager.Cut]
	}
	return chart, true
}

// segmentAt returns the index of the segment that contains position p, or -1.
func segmentAt(segments []recovery.Segment, p recovery.Position) int {
	for i := len(segments) - 1; i >= 0; i-- {
		if segments[i].From <= p {
			return i
		}
	}
	return -1
}

// visibleSegments reports, for each segment, whether the chart shows it. The chart shows
// the first and the last segment, the two segments at the cut, the segments that contain
// a recovery point and the segments at which the verdict changes. Any remaining space is
// filled with the newest segments.
func visibleSegments(manager recovery.ManagerDecision) []bool {
	segments := manager.Inventory.Segments
	shown := make([]bool, len(segments))
	remaining := maxChartSegments
	show := func(i int) {
		if i >= 0 && i < len(shown) && !shown[i] {
			shown[i] = true
			remaining--
		}
	}
	show(0)
	show(len(segments) - 1)
	show(manager.Cut)
	show(manager.Cut - 1)
	for _, required := range manager.Inventory.Required {
		show(segmentAt(segments, required.From))
	}
	for i := 1; i < len(segments) && remaining > 0; i++ {
		if manager.Verdicts[i].Kind != manager.Verdicts[i-1].Kind {
			show(i - 1)
			show(i)
		}
	}
	for i := len(segments) - 1; i >= 0 && remaining > 0; i-- {
		show(i)
	}
	return shown
}

// chartRecord converts a plugin's chart to its recorded form.
func chartRecord(source sdk.Chart) record.Chart {
	chart := record.Chart{
		Kind: string(source.Kind), Title: source.Title, Points: []record.TimelinePoint{}, Marks: []record.Mark{},
		Cut: source.FirstKept, Hidden: source.Omitted, Unit: source.Unit, From: formatTime(source.From), To: formatTime(source.To),
	}
	for _, point := range source.Points {
		chart.Points = append(chart.Points, record.TimelinePoint(point))
	}
	for _, mark := range source.Marks {
		chart.Marks = append(chart.Marks, record.Mark(mark))
	}
	for _, v := range source.Values {
		value := record.Value{At: formatTime(v.At), Value: v.Value}
		if v.Forecast {
			value.Low, value.High = &v.Low, &v.High
		}
		chart.Values = append(chart.Values, value)
	}
	for _, limit := range source.Limits {
		chart.Limits = append(chart.Limits, record.Limit(limit))
	}
	for _, r := range source.Rows {
		row := record.Row{Kind: r.Kind, Name: r.Name, Text: r.Text, Spans: []record.Span{}}
		for _, s := range r.Spans {
			row.Spans = append(row.Spans, record.Span{From: formatTime(s.From), To: formatTime(s.To), State: string(s.State), Text: s.Text})
		}
		chart.Rows = append(chart.Rows, row)
	}
	return chart
}

// formatTime returns t in RFC 3339 format, or "" if t is zero.
func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(time.RFC3339)
}
