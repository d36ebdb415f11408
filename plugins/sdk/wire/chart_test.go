package wire

import (
	"math"
	"testing"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// The plan decoder must reject charts that exceed the limits, contain non-finite numbers
// or refer to a missing string. Exactly MaxCharts charts are accepted.
func TestDecoderRejectsInvalidCharts(t *testing.T) {
	emptyCharts := func(n int) []*Chart {
		charts := make([]*Chart, n)
		for i := range charts {
			charts[i] = &Chart{}
		}
		return charts
	}
	tests := []struct {
		name  string
		parts []*PlanPart
	}{
		{"too many charts", []*PlanPart{{Charts: emptyCharts(sdk.MaxCharts + 1), Last: true}}},
		{"too many charts across two messages", []*PlanPart{{Charts: emptyCharts(sdk.MaxCharts)}, {Charts: emptyCharts(1), Last: true}}},
		{"too many values", []*PlanPart{{Charts: []*Chart{{Values: make([]*ChartValue, sdk.MaxChartItems+1)}}, Last: true}}},
		// The row counts as an item too, which exceeds the limit by one.
		{"too many spans", []*PlanPart{{Charts: []*Chart{{Rows: []*ChartRow{{Spans: make([]*ChartSpan, sdk.MaxChartItems)}}}}, Last: true}}},
		{"a value is NaN", []*PlanPart{{Charts: []*Chart{{Values: []*ChartValue{{Value: math.NaN()}}}}, Last: true}}},
		{"infinite upper bound", []*PlanPart{{Charts: []*Chart{{Values: []*ChartValue{{High: math.Inf(1)}}}}, Last: true}}},
		{"infinite limit", []*PlanPart{{Charts: []*Chart{{Limits: []*ChartLimit{{Value: math.Inf(-1)}}}}, Last: true}}},
		{"title reference out of range", []*PlanPart{{Charts: []*Chart{{Title: 1}}, Last: true}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if plan, err := decodeParts(test.parts); err == nil {
				t.Errorf("got a plan with %d charts, want an error", len(plan.Charts))
			}
		})
	}
	if _, err := decodeParts([]*PlanPart{{Charts: emptyCharts(sdk.MaxCharts), Last: true}}); err != nil {
		t.Error(err)
	}
}
