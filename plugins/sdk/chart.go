package sdk

import (
	"fmt"
	"math"
	"time"
)

// ChartKind is the type of a chart.
type ChartKind string

// Chart kinds. A report cannot draw any other kind and shows the chart's Points as a
// list.
const (
	// ChartSeries plots Values over time, with Limits as horizontal lines.
	ChartSeries ChartKind = "series"
	// ChartWindow shows the part of the log that a recovery would read, as Rows of time
	// spans between From and To.
	ChartWindow ChartKind = "window"
	// ChartTimeline shows a sequence of log segments (Points) and the recovery points in
	// them (Marks). The host, which is the mqhk agent, adds a timeline for each queue
	// manager in Plan.Decision.
	ChartTimeline ChartKind = "timeline"
)

// Limits on the charts of one plan. The host rejects a plan that exceeds them, because
// the report must hold every chart.
const (
	MaxCharts     = 256
	MaxChartItems = 4096 // total of values, limits, rows, spans, points and marks in one chart
)

// Chart is the data of a chart in a report. Kind determines which of the other fields are
// used. Reports may omit charts, so a chart must only illustrate the plan's objects and
// findings.
type Chart struct {
	Kind  ChartKind
	Title string

	// Fields of a ChartSeries.
	Unit   string       // such as "blocks", "%" or "MB"
	Values []ChartValue // in time order, forecasts last
	Limits []ChartLimit

	// Fields of a ChartWindow.
	From, To time.Time // if zero, the time range of the rows is used
	Rows     []ChartRow

	// Fields of a ChartTimeline.
	Points    []ChartPoint // oldest first
	Marks     []ChartMark
	FirstKept int // index of the oldest point that is kept; 0 if none is deleted
	Omitted   int // number of segments that are left out of Points
}

// ChartValue is one value of a series. For a forecast, Value is the middle of the
// interval from Low to High.
type ChartValue struct {
	At        time.Time
	Value     float64
	Forecast  bool
	Low, High float64
}

// ChartLimit is a horizontal line in a series, such as a threshold or a capacity.
type ChartLimit struct {
	Name  string
	Value float64
}

// ChartRow is one row of a [ChartWindow]. It shows a coupling facility structure or the
// log of one member of a queue-sharing group. A row without spans shows only its Text.
type ChartRow struct {
	Kind  string // "structure" or "log"
	Name  string
	Spans []ChartSpan
	Text  string // summary, such as "QMBK, logs of QMA1 and QMA2"
}

// ChartSpan is a time range within a row. A zero time is unknown, and the span then
// extends to that edge of the window.
type ChartSpan struct {
	From, To time.Time
	State    SpanState
	Text     string // label, such as a data set name
}

// SpanState classifies a [ChartSpan].
type SpanState string

// Span states.
const (
	SpanNeeded   SpanState = "needed"   // a recovery reads this part of the log
	SpanImage    SpanState = "image"    // a backup was being written
	SpanActive   SpanState = "active"   // log in active data sets
	SpanArchive  SpanState = "archive"  // log in archive data sets
	SpanExpiring SpanState = "expiring" // log that expires while it is still needed
	SpanMissing  SpanState = "missing"  // log that was not found
)

// ChartPoint is a log segment in a timeline. At is the timestamp of its first entry as
// the system wrote it. Verdict and State have the same values as for segments in a
// report.
type ChartPoint struct{ Name, At, Verdict, State string }

// ChartMark is a recovery point in a timeline, at time At in the segment with index
// Point.
type ChartMark struct {
	Kind  string
	Point int
	At    string
}

// ValidateCharts returns an error if charts exceed [MaxCharts] or [MaxChartItems], or
// contain a value that is NaN or infinite.
func ValidateCharts(charts []Chart) error {
	if len(charts) > MaxCharts {
		return fmt.Errorf("%d charts exceed the limit of %d", len(charts), MaxCharts)
	}
	for i, chart := range charts {
		if err := chart.validate(); err != nil {
			return fmt.Errorf("chart %d: %w", i+1, err)
		}
	}
	return nil
}

func (c Chart) validate() error {
	items := len(c.Values) + len(c.Limits) + len(c.Rows) + len(c.Points) + len(c.Marks)
	for _, row := range c.Rows {
		items += len(row.Spans)
	}
	if items > MaxChartItems {
		return fmt.Errorf("%d items exceed the limit of %d", items, MaxChartItems)
	}
	for _, v := range c.Values {
		if !isFinite(v.Value) || !isFinite(v.Low) || !isFinite(v.High) {
			return fmt.Errorf("the value at %s is not a finite number", v.At.Format(time.RFC3339))
		}
	}
	for _, limit := range c.Limits {
		if !isFinite(limit.Value) {
			return fmt.Errorf("limit %q is not a finite number", limit.Name)
		}
	}
	return nil
}

func isFinite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }
