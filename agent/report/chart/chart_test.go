package chart

import (
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // fixes the random seed of property tests
)

// For any input, the series and window charts fit their width and are printable ASCII.
func TestChartsFitWidth(t *testing.T) {
	text := rapid.SampledFrom([]string{"", "QMA1", "x\x1b[31m", "\u202eGNP", strings.Repeat("long name ", 30), "two\nlines"})
	at := rapid.SampledFrom([]string{"", "yesterday", "2026-05-28T02:00:00+02:00", "2026-05-28T02:00:01+02:00", "2026-06-01T00:00:00Z", "0001-01-01T00:00:00Z", "9999-12-31T23:59:59Z"})
	number := rapid.OneOf(rapid.Float64(), rapid.SampledFrom([]float64{0, 1, -12, 3600, math.MaxFloat64, -math.MaxFloat64, math.SmallestNonzeroFloat64}))
	rapid.Check(t, func(t *rapid.T) {
		ch := record.Chart{Unit: text.Draw(t, "unit"), From: at.Draw(t, "from"), To: at.Draw(t, "to")}
		for range rapid.IntRange(0, 20).Draw(t, "values") {
			v := record.Value{At: at.Draw(t, "at"), Value: number.Draw(t, "value")}
			if rapid.Bool().Draw(t, "forecast") {
				low, high := number.Draw(t, "low"), number.Draw(t, "high")
				v.Low, v.High = &low, &high
			}
			ch.Values = append(ch.Values, v)
		}
		for range rapid.IntRange(0, 3).Draw(t, "limits") {
			ch.Limits = append(ch.Limits, record.Limit{Name: text.Draw(t, "name"), Value: number.Draw(t, "limit")})
		}
		for range rapid.IntRange(0, 10).Draw(t, "rows") {
			row := record.Row{Kind: text.Draw(t, "kind"), Name: text.Draw(t, "name"), Text: text.Draw(t, "text")}
			for range rapid.IntRange(0, 5).Draw(t, "spans") {
				state := rapid.SampledFrom([]string{"needed", "image", "active", "archive", "expiring", "missing", "odd", ""}).Draw(t, "state")
				row.Spans = append(row.Spans, record.Span{From: at.Draw(t, "from"), To: at.Draw(t, "to"), State: state})
			}
			ch.Rows = append(ch.Rows, row)
		}
		width := rapid.IntRange(60, 160).Draw(t, "width")
		for _, line := range append(Series(ch, width), Window(ch, width)...) {
			if len(line) > width || line != plaintext.ASCII(line) {
				t.Fatalf("line is too long or not printable ASCII (%d columns, limit %d): %q", len(line), width, line)
			}
		}
	})
}

// Spans are drawn in proportion to their duration. In the two hours of the chart, the log
// of QMA1 is archived (:) for 60 minutes, missing (!) for 6 and active (#) for the rest.
func TestWindowScale(t *testing.T) {
	ch := fixture.GroupWindow()
	ch.Rows = ch.Rows[2:3] // keep only the row for the log of QMA1
	line := ""
	for _, l := range Window(ch, 70) {
		if strings.HasPrefix(l, "log QMA1") {
			line = l
		}
	}
	bar := line[strings.IndexByte(line, '|')+1 : strings.LastIndexByte(line, '|')]
	archived, missing, active := strings.Count(bar, ":"), strings.Count(bar, "!"), strings.Count(bar, "#")
	if archived != len(bar)/2 || missing < 1 || missing > 4 || archived+missing+active != len(bar) {
		t.Errorf("bar %q should be half archive, a little missing and the rest active", bar)
	}
}

func TestFormatValue(t *testing.T) {
	for want, v := range map[string]float64{"0": 0, "3600": 3600, "12.5": 12.5, "9999999": 9999999, "12M": 12e6, "4300M": 4.3e9, "-12": -12, "16T": 16e12} {
		if got := formatValue(v); got != want {
			t.Errorf("formatValue(%v) = %s, want %s", v, got, want)
		}
	}
}
