package run

import (
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins"
)

// chartRecord converts a plugin's chart to its recorded form.
func chartRecord(p plugins.Picture) record.Picture {
	chart := record.Picture{
		Kind: string(p.Kind), Title: p.Title, Points: []record.Dot{}, Marks: []record.Mark{},
		Cut: p.Cut, Hidden: p.Hidden, Unit: p.Unit, From: formatTime(p.From), To: formatTime(p.To),
	}
	for _, point := range p.Points {
		chart.Points = append(chart.Points, record.Dot(point))
	}
	for _, point := range p.Marks {
		chart.Marks = append(chart.Marks, record.Mark(point))
	}
	for _, v := range p.Values {
		value := record.Value{At: formatTime(v.At), Value: v.Value}
		if v.Forecast {
			value.Low, value.High = &v.Low, &v.High
		}
		chart.Values = append(chart.Values, value)
	}
	for _, limit := range p.Limits {
		chart.Limits = append(chart.Limits, record.Limit(limit))
	}
	for _, r := range p.Rows {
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
