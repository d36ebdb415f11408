package chart

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
)

// A series chart plots measured values, the forecast with its prediction interval
// and any limits over time:
//
//	4000 |--------------------------::::--
//	     |                      ::::oooo::
//	2000 |         ** ** ***::oooo::::
//	     |   *** **  *  *   :::
//	   0 +--------------------------------
//	     2026-05-14        2026-05-28

const (
	seriesRows     = 11 // height of the plot area
	minPlotColumns = 10 // minimum width of the plot area
	axisWidth      = 2  // the blank and the "|" between a label and the plot area
)

// sample is a series value with its parsed time.
type sample struct {
	at    time.Time
	value record.Value
}

// interval returns the prediction interval of a forecast. For a measured value, both
// bounds are the value itself and isForecast is false.
func (s sample) interval() (low, high float64, isForecast bool) {
	if s.value.Low == nil || s.value.High == nil {
		return s.value.Value, s.value.Value, false
	}
	return min(*s.value.Low, *s.value.High), max(*s.value.Low, *s.value.High), true
}

// parseSamples returns the values that have a valid time, oldest first.
func parseSamples(ch record.Chart) []sample {
	var samples []sample
	for _, v := range ch.Values {
		if at, err := time.Parse(time.RFC3339, v.At); err == nil {
			samples = append(samples, sample{at, v})
		}
	}
	slices.SortStableFunc(samples, func(a, b sample) int { return a.at.Compare(b.at) })
	return samples
}

// plot is the character grid of a series chart.
type plot struct {
	cells      [][]byte  // by row, top first
	low, high  float64   // range of the vertical axis
	first      time.Time // time of the first column
	span       float64   // seconds from the first column to the last
	columns    int
	labelWidth int
}

// Series draws a series chart in at most width columns. It returns nil if no value has a
// valid time.
func Series(ch record.Chart, width int) []string {
	samples := parseSamples(ch)
	if len(samples) == 0 {
		return nil
	}
	p := newPlot(ch, samples, width)
	for _, limit := range ch.Limits {
		for column := range p.columns {
			p.set(column, limit.Value, '-')
		}
	}
	p.fillInterval(samples)
	for _, s := range samples {
		if _, _, isForecast := s.interval(); isForecast {
			p.set(p.column(s.at), s.value.Value, 'o')
		}
	}
	for _, s := range samples {
		if _, _, isForecast := s.interval(); !isForecast {
			p.set(p.column(s.at), s.value.Value, '*')
		}
	}
	lines := append(p.lines(), p.timeLabels(samples)...)
	lines = append(lines, "")
	for _, note := range seriesNotes(ch, samples) {
		lines = append(lines, strings.Split(plaintext.Wrap(note, width), "\n")...)
	}
	return trimTrailingSpaces(lines)
}

func newPlot(ch record.Chart, samples []sample, width int) plot {
	p := plot{first: samples[0].at, low: samples[0].value.Value, high: samples[0].value.Value}
	p.span = max(float64(samples[len(samples)-1].at.Unix()-p.first.Unix()), 1)
	include := func(v float64) { p.low, p.high = min(p.low, v), max(p.high, v) }
	include(0)
	for _, s := range samples {
		low, high, _ := s.interval()
		include(low)
		include(high)
	}
	for _, limit := range ch.Limits {
		include(limit.Value)
	}
	// Replace a range that is empty, NaN or infinite with one that can be drawn.
	if !(p.high-p.low > 0) || math.IsInf(p.high-p.low, 0) {
		p.high = p.low + 1
	}
	p.labelWidth = max(len(formatValue(p.low)), len(formatValue(p.high)), len(formatValue(p.middle())))
	p.columns = max(width-p.labelWidth-axisWidth, minPlotColumns)
	for range seriesRows {
		p.cells = append(p.cells, []byte(strings.Repeat(" ", p.columns)))
	}
	return p
}

func (p *plot) middle() float64 { return p.low + (p.high-p.low)/2 }

// column returns the index of the column nearest to a time.
func (p *plot) column(at time.Time) int {
	fraction := float64(at.Unix()-p.first.Unix()) / p.span
	return min(max(int(fraction*float64(p.columns-1)+0.5), 0), p.columns-1)
}

// row returns the index of the row nearest to a value. Row 0 is the top one.
func (p *plot) row(value float64) int {
	fraction := (value - p.low) / (p.high - p.low)
	if !(fraction >= 0) { // also catches NaN
		fraction = 0
	}
	return seriesRows - 1 - int(min(fraction, 1)*(seriesRows-1)+0.5)
}

func (p *plot) set(column int, value float64, char byte) { p.cells[p.row(value)][column] = char }

// fillInterval shades the prediction interval with colons, starting at the last measured
// value and interpolating between samples.
func (p *plot) fillInterval(samples []sample) {
	for i := 1; i < len(samples); i++ {
		if _, _, isForecast := samples[i].interval(); !isForecast {
			continue
		}
		lowFrom, highFrom, _ := samples[i-1].interval()
		lowTo, highTo, _ := samples[i].interval()
		from, to := p.column(samples[i-1].at), p.column(samples[i].at)
		for column := from; column <= to; column++ {
			fraction := 1.0
			if to > from {
				fraction = float64(column-from) / float64(to-from)
			}
			bottom, top := p.row(lowFrom+fraction*(lowTo-lowFrom)), p.row(highFrom+fraction*(highTo-highFrom))
			for row := top; row <= bottom; row++ {
				p.cells[row][column] = ':'
			}
		}
	}
}

// lines returns the rows of the plot, with the labels of the vertical axis.
func (p *plot) lines() []string {
	var lines []string
	for row, cells := range p.cells {
		label, edge := "", "|"
		switch row {
		case 0:
			label = formatValue(p.high)
		case seriesRows / 2:
			label = formatValue(p.middle())
		case seriesRows - 1:
			label, edge = formatValue(p.low), "+"
		}
		lines = append(lines, fmt.Sprintf("%*s %s%s", p.labelWidth, label, edge, cells))
	}
	return lines
}

// timeLabels returns the lines below the plot: the start and end times and, if a forecast
// follows, a "^" at the last measurement.
func (p *plot) timeLabels(samples []sample) []string {
	left := strings.Repeat(" ", p.labelWidth+1)
	first, last := formatMinute(samples[0].at), formatMinute(samples[len(samples)-1].at)
	if len(first)+len(last)+2 > p.columns+1 { // no room for both times and a gap between them
		return []string{left + first}
	}
	ends := left + first + strings.Repeat(" ", p.columns+1-len(first)-len(last)) + last
	measured, ok := lastMeasured(samples)
	if !ok || measured.at.Equal(samples[len(samples)-1].at) {
		return []string{ends}
	}
	width := p.labelWidth + axisWidth + p.columns
	return []string{markerLine(p.labelWidth+axisWidth+p.column(measured.at), "^", "last measurement", width), ends}
}

func lastMeasured(samples []sample) (sample, bool) {
	for _, s := range slices.Backward(samples) {
		if _, _, isForecast := s.interval(); !isForecast {
			return s, true
		}
	}
	return sample{}, false
}

// seriesNotes returns the legend and the last measured and forecast values.
func seriesNotes(ch record.Chart, samples []sample) []string {
	unit := strings.TrimSpace(" " + plaintext.TruncateLeft(plaintext.ASCII(ch.Unit), nameWidth))
	withUnit := func(v float64) string { return strings.TrimSpace(formatValue(v) + " " + unit) }
	legendItems := []string{"* measured"}
	last := samples[len(samples)-1]
	low, high, isForecast := last.interval()
	if isForecast {
		legendItems = append(legendItems, "o forecast", ": prediction interval")
	}
	for _, limit := range ch.Limits {
		legendItems = append(legendItems, "- "+cmp.Or(plaintext.ASCII(limit.Name), "limit")+" at "+withUnit(limit.Value))
	}
	notes := []string{strings.Join(legendItems, ";  ")}
	if measured, ok := lastMeasured(samples); ok {
		notes = append(notes, fmt.Sprintf("Last measured: %s at %s.", withUnit(measured.value.Value), formatMinute(measured.at)))
	}
	if isForecast {
		notes = append(notes, fmt.Sprintf("Forecast for %s: %s, between %s and %s.", formatMinute(last.at), withUnit(last.value.Value), withUnit(low), withUnit(high)))
	}
	return notes
}

// formatValue formats a number compactly. From ten million on it uses the suffixes M, G,
// T, P and E.
func formatValue(v float64) string {
	suffix := ""
	if math.Abs(v) >= 1e7 {
		v, suffix = v/1e6, "M"
		for _, next := range []string{"G", "T", "P", "E"} {
			if math.Abs(v) < 1e4 {
				break
			}
			v, suffix = v/1e3, next
		}
	}
	switch size := math.Abs(v); {
	case size >= 1e7:
		return strconv.FormatFloat(v, 'e', 2, 64) + suffix
	case size >= 100:
		return strconv.FormatFloat(v, 'f', 0, 64) + suffix
	default:
		return strconv.FormatFloat(v, 'g', 4, 64) + suffix
	}
}
