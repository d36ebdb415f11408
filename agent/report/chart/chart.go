// Package chart draws the charts of a run record as ASCII art. [Timeline], [Series] and
// [Window] each draw one kind of chart, and return lines that are already escaped.
// [TimelineLanes], [SeriesGraph] and [WindowLanes] lay out the same charts for the HTML
// report.
package chart

import (
	"strings"
	"time"
)

// nameWidth is the maximum width of a name in a chart. Longer names are truncated on the
// left.
const nameWidth = 19

// markerLine returns a line that has symbol at the given column and text to the right of
// it. If text does not fit there, it is placed to the left of the symbol or, failing
// that, omitted.
func markerLine(column int, symbol, text string, width int) string {
	if column+2+len(text) <= width {
		return strings.Repeat(" ", column) + symbol + " " + text
	}
	if start := column - 1 - len(text); start >= 0 {
		return strings.Repeat(" ", start) + text + " " + symbol
	}
	return strings.Repeat(" ", column) + symbol
}

func trimTrailingSpaces(lines []string) []string {
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return lines
}

func formatMinute(t time.Time) string { return t.Format("2006-01-02 15:04") }
