package run

import (
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins"
)

// drawing writes down a picture that a plugin gave.
func drawing(p plugins.Picture) record.Picture {
	picture := record.Picture{
		Kind: string(p.Kind), Title: p.Title, Points: []record.Dot{}, Marks: []record.Mark{},
		Cut: p.Cut, Hidden: p.Hidden, Unit: p.Unit, From: instant(p.From), To: instant(p.To),
	}
	for _, point := range p.Points {
		picture.Points = append(picture.Points, record.Dot(point))
	}
	for _, mark := range p.Marks {
		picture.Marks = append(picture.Marks, record.Mark(mark))
	}
	for _, v := range p.Values {
		value := record.Value{At: instant(v.At), Value: v.Value}
		if v.Forecast {
			value.Low, value.High = &v.Low, &v.High
		}
		picture.Values = append(picture.Values, value)
	}
	for _, limit := range p.Limits {
		picture.Limits = append(picture.Limits, record.Limit(limit))
	}
	for _, r := range p.Rows {
		row := record.Row{Kind: r.Kind, Name: r.Name, Text: r.Text, Spans: []record.Span{}}
		for _, s := range r.Spans {
			row.Spans = append(row.Spans, record.Span{From: instant(s.From), To: instant(s.To), State: string(s.State), Text: s.Text})
		}
		picture.Rows = append(picture.Rows, row)
	}
	return picture
}

// instant writes a time with its offset; nothing for one that is not known.
func instant(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(time.RFC3339)
}
