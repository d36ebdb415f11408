package smdsexpand

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var now = time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)

// hourlySamples returns hourly samples of the used blocks in a shared message data set
// (SMDS) of the structure APPSTR1. owner is the queue manager that owns the data set. The
// last sample is taken at now.
func hourlySamples(owner string, hours int, value func(hour int) int64) []zos.Sample {
	all := make([]zos.Sample, 0, hours)
	for h := range hours {
		all = append(all, zos.Sample{At: now.Add(time.Duration(h-hours+1) * time.Hour), Kind: zos.UsedBlocks, Structure: "APPSTR1", Owner: owner, Value: zos.KnownNumber(value(h))})
	}
	return all
}

// QMA1's data set has grown by 10 blocks an hour for ten days, to 3390 blocks. The
// prediction interval must contain the value that continued growth gives. QMA2's data set
// has only one day of history and gets no forecast.
func TestForecastDataSet(t *testing.T) {
	g := &zos.Group{History: hourlySamples("QMA1", 10*24, func(h int) int64 { return 1000 + int64(h)*10 })}
	g.History = append(g.History, hourlySamples("QMA2", 24, func(int) int64 { return 5 })...)
	history := groupSamples(slices.Values(g.History))
	growing := zos.DataSet{Structure: "APPSTR1", Owner: "QMA1", Usage: zos.SpaceUsage{Known: true, Used: zos.KnownNumber(3390)}}
	got := history.forecastDataSet(growing, now, 2*day)
	last := got.forecast.Steps[len(got.forecast.Steps)-1]
	if actual := 3390.0 + 48*10; !got.hasForecast || actual < last.Low || actual > last.High || !last.At.Equal(now.Add(2*day)) {
		t.Errorf("forecast for steady growth: %s", got)
	}
	if !strings.Contains(got.String(), got.forecast.Method) || !strings.Contains(got.String(), " to ") {
		t.Errorf("no interval or no method: %s", got)
	}
	if short := history.forecastDataSet(zos.DataSet{Structure: "APPSTR1", Owner: "QMA2"}, now, day); short.hasForecast || !short.lacksHistory || !strings.Contains(short.String(), "too little history") {
		t.Errorf("forecast from one day of history: %s", short)
	}
	if none := history.forecastDataSet(zos.DataSet{Structure: "OTHER", Owner: "QMA1"}, now, day); none.hasForecast || none.upperBound() != 0 {
		t.Errorf("forecast without history: %s", none)
	}
}

// leadTimes returns how far ahead each forecast value lies. None is beyond the horizon.
func TestLeadTimes(t *testing.T) {
	for horizon, want := range map[time.Duration]string{
		6 * time.Hour: "[6h0m0s]", day: "[6h0m0s 24h0m0s]", 7 * day: "[6h0m0s 24h0m0s 48h0m0s 168h0m0s]",
	} {
		if got := fmt.Sprint(leadTimes(horizon)); got != want {
			t.Errorf("leadTimes(%s) = %s, want %s", horizon, got, want)
		}
	}
}

// exampleWithHistory returns the example transcript with its recorded samples replaced by
// a series of the given kind, one sample every four hours. The series covers the given
// number of days, grows by growthPerDay, and ends near the value current.
func exampleWithHistory(t *testing.T, kind, owner string, current, growthPerDay int64, days int) string {
	t.Helper()
	text := exampleText(t)
	from := strings.Index(text, ">>> HISTORY")
	to := from + strings.Index(text[from:], ">>> NOTE")
	var b strings.Builder
	b.WriteString(">>> HISTORY QSG1: segments\nAT,KIND,LIBRARY,SEGMENT,POSITION\n")
	for h := days * 24; h > 0; h -= 4 {
		fmt.Fprintf(&b, "%s,%s,APPSTR1,%s,%d\n", now.Add(-time.Duration(h+2)*time.Hour).Format(time.RFC3339), kind, owner, current-growthPerDay*int64(h)/24)
	}
	return text[:from] + b.String() + text[to:]
}

// Forecast growth is a warning if the data set cannot accommodate it, and otherwise
// informational.
func TestForecastGrowthFindings(t *testing.T) {
	growing := exampleWithHistory(t, zos.UsedBlocks, "QMA1", 6634, 300, 10)
	plan := planText(t, growing, nil)
	expected := findingTexts(plan, finding.ExpansionExpected)
	if len(expected) != 1 || !strings.HasPrefix(expected[0], "APPSTR1/QMA1: the forecast peaks at ") || !strings.Contains(expected[0], "which requires ") {
		t.Errorf("ExpansionExpected findings: %q", expected)
	}
	if o := findObject(t, plan, "data-set", "APPSTR1", "QMA1"); o.Verdict != "expands" {
		t.Errorf("verdict %s (%s), want expands", o.Verdict, o.Reason)
	}
	// A data set grows by adding disk extents. This one has 11, and one expansion can
	// take five. With a limit of 16 extents, only one more expansion is certain, which is
	// not enough.
	plan = planText(t, growing, map[string]any{"extents": int64(16)})
	if got := findingTexts(plan, finding.DataSetCapacityLow); len(got) != 1 || !strings.Contains(got[0], "its remaining extents allow 1 expansion (16 in total without extent constraint removal); copy it") {
		t.Errorf("DataSetCapacityLow findings: %q", got)
	}
	if o := findObject(t, plan, "data-set", "APPSTR1", "QMA1"); o.Verdict != "runs-out" {
		t.Errorf("verdict %s (%s), want runs-out", o.Verdict, o.Reason)
	}
	// Without extended addressability (EXT-ADDR), a data set is limited to 4 GB, and the
	// finding names that limit.
	plan = planText(t, edit(t, exampleText(t), "EXTENDED     EXT-ADDR", "EXTENDED"), map[string]any{"expect": int64(5 << 30)})
	if got := findingTexts(plan, finding.DataSetCapacityLow); len(got) != 6 || !strings.Contains(got[0], "its catalog entry does not show EXT-ADDR") {
		t.Errorf("DataSetCapacityLow findings: %q", got)
	}
}

// A structure that is 43% full and grows by 4 percentage points a day gets a finding that
// says when it will reach the threshold of its next offload rule. Such a rule moves
// messages above a size (OFFLD1SZ) to the data sets once the structure is a certain
// percentage full (OFFLD1TH).
func TestStructureForecast(t *testing.T) {
	plan := planText(t, exampleWithHistory(t, zos.StructureUsed, "", 43, 4, 8), nil)
	got := findingTexts(plan, finding.OffloadRules)
	if len(got) != 1 || !strings.HasPrefix(got[0], "APPSTR1: it is 43% full; next rule: OFFLD1SZ(32K) OFFLD1TH(70), 27 percentage points away; the forecast reaches that threshold by 2026-06-0") {
		t.Errorf("OffloadRules findings: %q", got)
	}
}

// Charts show history, forecast and limits. The data sets with the most severe findings
// come first, up to the number in the "pictures" setting.
func TestCharts(t *testing.T) {
	plan := planText(t, exampleText(t), map[string]any{"pictures": int64(1)})
	if len(plan.Charts) != 2 {
		t.Fatalf("%d charts, want 2", len(plan.Charts))
	}
	chart := plan.Charts[0]
	if chart.Kind != sdk.ChartSeries || !strings.HasPrefix(chart.Title, "APPSTR1/QMA1: blocks in use, forecast by ") || chart.Unit != "blocks" {
		t.Errorf("usage chart: %+v", chart)
	}
	forecasts := 0
	for i, v := range chart.Values {
		if i > 0 && v.At.Before(chart.Values[i-1].At) {
			t.Errorf("%s comes after %s", v.At, chart.Values[i-1].At)
		}
		if v.Forecast {
			forecasts++
			if v.Low > v.Value || v.Value > v.High {
				t.Errorf("forecast value outside its interval: %+v", v)
			}
		}
	}
	// The example's data set has 6634 of 7291 blocks in use and expands at 90%, or 6561.
	// The current value is followed by four forecast values.
	if forecasts != 4 || chart.Values[len(chart.Values)-5].Value != 6634 {
		t.Errorf("%d forecast values after the current value %+v", forecasts, chart.Values[len(chart.Values)-5])
	}
	if len(chart.Limits) != 2 || chart.Limits[0] != (sdk.ChartLimit{Name: "expands", Value: 6561}) || chart.Limits[1].Value != 7291 {
		t.Errorf("limits: %+v", chart.Limits)
	}
	// With a sample of the extent count in the history, the second chart shows extents.
	rows := "2026-05-27T02:00:00+02:00,smds-extents,APPSTR1,QMA1,10\n"
	plan = planText(t, edit(t, exampleText(t), "AT,KIND,LIBRARY,SEGMENT,POSITION\n", "AT,KIND,LIBRARY,SEGMENT,POSITION\n"+rows), map[string]any{"pictures": int64(1)})
	if len(plan.Charts) != 2 || plan.Charts[1].Unit != "extents" || len(plan.Charts[1].Values) != 6 || plan.Charts[1].Limits[0].Value != 123 {
		t.Errorf("extent chart: %+v", plan.Charts[1:])
	}
	// The forecast for a week ahead is 8284 to 9051 blocks. That takes 3 or 4 expansions
	// of one to five extents each, on top of the 11 current extents.
	if week := plan.Charts[1].Values[5]; !week.Forecast || week.Low != 14 || week.Value != 14 || week.High != 31 {
		t.Errorf("extent forecast for a week: %+v", week)
	}
	if plan = planText(t, exampleText(t), map[string]any{"pictures": int64(0)}); len(plan.Charts) != 0 {
		t.Error("got charts with pictures = 0")
	}
}
