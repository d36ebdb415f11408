package run

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// chartRecord converts each kind of plugin chart to its recorded form without losing a
// field.
func TestChartRecord(t *testing.T) {
	at := time.Date(2026, 5, 28, 2, 0, 0, 0, time.FixedZone("", 7200))
	low, high := 1.0, 3.0
	tests := map[string]struct {
		chart sdk.Chart
		want  record.Chart
	}{
		"series": {
			sdk.Chart{Kind: sdk.ChartSeries, Title: "used", Unit: "blocks",
				Values: []sdk.ChartValue{{At: at, Value: 1}, {At: at.Add(time.Hour), Value: 2, Forecast: true, Low: 1, High: 3}},
				Limits: []sdk.ChartLimit{{Name: "full", Value: 4}}},
			record.Chart{Kind: "series", Title: "used", Unit: "blocks",
				Values: []record.Value{{At: "2026-05-28T02:00:00+02:00", Value: 1}, {At: "2026-05-28T03:00:00+02:00", Value: 2, Low: &low, High: &high}},
				Limits: []record.Limit{{Name: "full", Value: 4}}},
		},
		"window": {
			sdk.Chart{Kind: sdk.ChartWindow, To: at, Rows: []sdk.ChartRow{{Kind: "log", Name: "QMA1", Text: "yes",
				Spans: []sdk.ChartSpan{{To: at, State: sdk.SpanArchive, Text: "A"}}}, {Kind: "log", Name: "QMA2"}}},
			record.Chart{Kind: "window", To: "2026-05-28T02:00:00+02:00", Rows: []record.Row{{Kind: "log", Name: "QMA1", Text: "yes",
				Spans: []record.Span{{To: "2026-05-28T02:00:00+02:00", State: "archive", Text: "A"}}}, {Kind: "log", Name: "QMA2", Spans: []record.Span{}}}},
		},
		"timeline": {
			sdk.Chart{Kind: sdk.ChartTimeline, Points: []sdk.ChartPoint{{Name: "A", At: "01", Verdict: "keep", State: "saved"}},
				Marks: []sdk.ChartMark{{Kind: "restart", Point: 0, At: "02"}}, FirstKept: 1, Omitted: 2},
			record.Chart{Kind: "timeline", Points: []record.TimelinePoint{{Name: "A", At: "01", Verdict: "keep", State: "saved"}},
				Marks: []record.Mark{{Kind: "restart", Point: 0, At: "02"}}, Cut: 1, Hidden: 2},
		},
	}
	for name, test := range tests {
		if test.want.Points == nil {
			test.want.Points, test.want.Marks = []record.TimelinePoint{}, []record.Mark{}
		}
		if diff := cmp.Diff(test.want, chartRecord(test.chart)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// The timeline chart of a long log has one point per segment, but at most
// maxChartSegments points; the other segments are counted as hidden. It still shows the
// segments with the recovery points (Marks) and the oldest retained segment (Cut).
func TestTimelineOfLongChain(t *testing.T) {
	const n = 1000
	inventory := recovery.Inventory{QueueManager: "QM", Required: []recovery.RequiredRange{{Kind: recovery.Media, From: 400}, {Kind: recovery.Restart, From: 900}}}
	for i := range n {
		state := recovery.Saved
		if i == n-1 {
			state = recovery.Current
		}
		// The segment named i is at position i+1, so the recovery points are in the
		// segments "399" and "899".
		inventory.Segments = append(inventory.Segments, recovery.Segment{ID: recovery.SegmentID{Name: fmt.Sprint(i)}, From: recovery.Position(i + 1), To: recovery.Position(i + 1), State: state})
	}
	chart, ok := timelineChart(recovery.Decide([]recovery.Inventory{inventory}, recovery.RetentionRule{Strategy: recovery.Conservative}).Managers[0], "QM")
	if !ok || len(chart.Points)+chart.Hidden != n || len(chart.Points) > maxChartSegments {
		t.Fatalf("%d points, %d hidden", len(chart.Points), chart.Hidden)
	}
	if got := chart.Points[chart.Cut].Name; got != "399" {
		t.Errorf("oldest retained segment is %s, want 399", got)
	}
	for i, want := range []string{"399", "899"} {
		if got := chart.Points[chart.Marks[i].Point].Name; got != want {
			t.Errorf("mark %d at %s, want %s", i, got, want)
		}
	}
}

// A chart's title is derived from the incarnation, the text that identifies a log. On
// Multiplatforms the title is the queue manager and its log directory; on IBM i it is the
// journal.
func TestChartTitle(t *testing.T) {
	for _, test := range []struct {
		platform          mq.Platform
		incarnation, want string
	}{
		{mq.Multiplatforms, "qmid=QM1_2026-01-01_00.00.00; log=/var/mqm/log/QM1; begun=2026-01-01 00.00.00 <0:0:0:4820>", "QM1, log in /var/mqm/log/QM1"},
		{mq.Multiplatforms, "qmid=QM1_2026-01-01_00.00.00", "QM1"},
		{mq.IBMi, "QMORDERS/AMQAJRN", "QMORDERS/AMQAJRN"},
		{mq.IBMi, "", ""},
	} {
		driver := drivers.For(mq.Target{Platform: test.platform})
		if got := driver.LogTitle(recovery.Inventory{QueueManager: "QM1", Incarnation: test.incarnation}); got != test.want {
			t.Errorf("title of %q is %q, want %q", test.incarnation, got, test.want)
		}
	}
	fixture := newExtentFixture(t, fakemq.Manager{Name: "QM1", First: 100, Current: 105, Restart: 104, Media: 103})
	charts := fixture.run(connect.Plan, "saved").Targets[0].Charts
	if len(charts) != 1 || charts[0].Title != fmt.Sprintf("QM1, log in %s", strings.TrimSuffix(fixture.logDir, "/active")) {
		t.Errorf("charts %+v, want one whose title names the log directory", charts)
	}
}
