package chart

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/record"
)

func describeLanes(l Lanes) (lines []string) {
	for _, lane := range l.Lanes {
		line := fmt.Sprintf("%s cutoff=%s", lane.Name, lane.Cutoff)
		for _, bar := range lane.Bars {
			line += fmt.Sprintf(" %s[%s+%s]", bar.Style, bar.X, bar.Width)
		}
		lines = append(lines, line)
	}
	return lines
}

// Omitted segments take up their share of the width, and a single lost segment is drawn
// last and wide enough to be seen.
func TestTimelineLanes(t *testing.T) {
	segments := make([]record.Segment, 1000)
	for i := range segments {
		segments[i] = record.Segment{Name: fmt.Sprint("S", i), Verdict: "keep"}
		if i < 250 {
			segments[i].Verdict = "archive+delete"
		}
	}
	segments[500].Verdict = "lost"
	ch := record.Chart{Cut: 2, Hidden: 994, Marks: []record.Mark{{Kind: "restart", Point: 5}, {Kind: "media", Point: 2}, {Kind: "hold", Point: 2}}}
	for _, i := range []int{0, 249, 250, 500, 501, 999} {
		ch.Points = append(ch.Points, record.TimelinePoint{Name: segments[i].Name, Verdict: segments[i].Verdict})
	}
	want := []string{
		"log cutoff=25% keep[50.1%+49.9%] archive-delete[0%+25%] keep[25%+25%] lost[50%+0.6%]",
		"media recovery, hold cutoff=0% [25.05%+74.95%]",
		"restart cutoff=0% [99.95%+0.05%]",
	}
	if diff := cmp.Diff(want, describeLanes(TimelineLanes("extent", Log{"log", ch, segments}))); diff != "" {
		t.Error(diff)
	}
}

func TestWindowLanes(t *testing.T) {
	l := WindowLanes(record.Chart{From: "2026-05-28T00:00:00+02:00", To: "2026-05-28T04:00:00+02:00", Rows: []record.Row{{
		Kind: "log", Name: "QMA1", Spans: []record.Span{
			{From: "2026-05-28T01:00:00+02:00", To: "2026-05-28T02:00:00+02:00", State: "missing"}, {State: "active"},
		},
	}}})
	if diff := cmp.Diff([]string{"log QMA1 cutoff=0% span-active[0%+100%] span-missing[25%+25%]"}, describeLanes(l)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]Tick{{25, "01:00"}, {50, "02:00"}, {75, "03:00"}}, l.Ticks); diff != "" {
		t.Error(diff)
	}
}

func TestSeriesGraph(t *testing.T) {
	g, _ := SeriesGraph(record.Chart{Limits: []record.Limit{{Name: "full", Value: 80}}, Values: []record.Value{
		{At: "2026-05-01T00:00:00Z", Value: 0},
		{At: "2026-05-02T00:00:00Z", Value: 45},
		{At: "2026-05-03T00:00:00Z", Value: 54, Low: new(36.0), High: new(72.0)},
	}})
	got := []string{g.Measured, g.Forecast, g.Band, fmt.Sprint(g.Limits)}
	want := []string{"0,1000 500,500", "500,500 1000,400", "500,500 1000,200 1000,600 500,500", "[{1% 11.11% full at 80 false}]"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
