package sdk

import (
	"fmt"
	"math"
	"time"
)

// ChartKind is the type of a chart.
type ChartKind string

// Chart kinds. A report ignores any other kind. The log segments of Plan.Decision need no
// chart, because a report draws them itself.
const (
	// ChartSeries plots Values over time, with Limits as horizontal lines.
	ChartSeries ChartKind = "series"
	// ChartWindow shows the part of the log that a recovery would read, as Rows of time
	// spans between From and To.
	ChartWindow ChartKind = "window"
)

// Limits on the charts of one plan. The host rejects a plan that exceeds them, because
// the report must hold every chart.
const (
	MaxCharts     = 256
	MaxChartItems = 4096 // total of values, limits, rows and spans in one chart
)

// Chart is the data of a chart in a report. Kind determines which of the other fields are
// used. Reports may omit charts, so a chart must only illustrate the plan's objects and
// findings.
type Chart struct {
	Kind  ChartKind `json:"kind"`  // series or window
	Title string    `json:"title"` // heading of the chart

	Unit   string       `json:"unit,omitempty"`   // series: unit of the values, such as "blocks" or "MiB"
	Values []ChartValue `json:"values,omitempty"` // series: in time order, forecasts last
	Limits []ChartLimit `json:"limits,omitempty"` // series: horizontal lines

	From time.Time  `json:"from,omitzero"`  // window: start; if zero, the earliest time in the rows
	To   time.Time  `json:"to,omitzero"`    // window: end; if zero, the latest time in the rows
	Rows []ChartRow `json:"rows,omitempty"` // window: from top to bottom
}

// ChartValue is one measured or forecast value of a series.
type ChartValue struct {
	At       time.Time `json:"at"`                 // time of the measurement or forecast
	Value    float64   `json:"value"`              // in the unit of the chart
	Forecast bool      `json:"forecast,omitempty"` // the value is a forecast
	Low      float64   `json:"low,omitempty"`      // lower bound of a forecast
	High     float64   `json:"high,omitempty"`     // upper bound of a forecast
}

// ChartLimit is a horizontal line in a series, such as a threshold or a capacity.
type ChartLimit struct {
	Name  string  `json:"name"`  // label of the line
	Value float64 `json:"value"` // in the unit of the chart
}

// ChartRow is one row of a [ChartWindow]. It shows a coupling facility structure or the
// log of one member of a queue-sharing group. A row without spans shows only its Text.
type ChartRow struct {
	Kind  string      `json:"kind"`            // shown before the name, such as "structure" or "log"
	Name  string      `json:"name"`            // name of the structure or member
	Spans []ChartSpan `json:"spans,omitempty"` // in time order
	Text  string      `json:"text,omitempty"`  // summary, such as "QMBK, logs of QMA1 and QMA2"
}

// ChartSpan is a time range within a row. A zero time is unknown, and the span then
// extends to that edge of the window.
type ChartSpan struct {
	From  time.Time `json:"from,omitzero"`  // start
	To    time.Time `json:"to,omitzero"`    // end
	State SpanState `json:"state"`          // determines the colour and the legend
	Text  string    `json:"text,omitempty"` // label, such as a data set name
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
	items := len(c.Values) + len(c.Limits) + len(c.Rows)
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
