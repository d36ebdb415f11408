package chart

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// A window chart is for a z/OS queue-sharing group. For each coupling facility structure
// it shows the period of log that a recovery would read (=), from the backup (@) until
// now. The rows below show where each member's log for that period is, for example in
// the archive (:) or the active log (#):
//
//	                    2026-05-28 01:30       2026-05-28 02:00
//	structure APPSTR1   |        @@=====================|
//	log QMA1            |::::::::::::::#################|

// maxWindowRows limits the rows drawn. A queue-sharing group has at most 63 structures
// and 32 members.
const maxWindowRows = 128

// spanStyle is the character that draws one state of a span (a time interval in a row),
// with its legend text.
type spanStyle struct {
	state   sdk.SpanState
	char    byte
	meaning string
}

// spanStyles lists the styles by priority. Where spans overlap, the later entry is drawn.
var spanStyles = []spanStyle{
	{"", '-', "other"},
	{sdk.SpanArchive, ':', "archived log"},
	{sdk.SpanActive, '#', "active log"},
	{sdk.SpanNeeded, '=', "log required for recovery"},
	{sdk.SpanImage, '@', "backup"},
	{sdk.SpanExpiring, '?', "log expires while still required"},
	{sdk.SpanMissing, '!', "log not found"},
}

// spanStyleIndex returns the index of a state in spanStyles, or 0 if it is unknown.
func spanStyleIndex(state string) int {
	for i, s := range spanStyles {
		if i > 0 && string(s.state) == state {
			return i
		}
	}
	return 0
}

// timeAxis maps a period of time to columns.
type timeAxis struct {
	from, to time.Time
	columns  int
}

// Window draws a window chart in at most width columns. It returns nil if the chart has
// no rows.
func Window(ch record.Chart, width int) []string {
	rows := ch.Rows[:min(len(ch.Rows), maxWindowRows)]
	if len(rows) == 0 {
		return nil
	}
	names := make([]string, len(rows))
	widest := 0
	for i, row := range rows {
		names[i] = strings.TrimSpace(plaintext.TruncateLeft(plaintext.ASCII(row.Kind), 9) + " " + plaintext.TruncateLeft(plaintext.ASCII(row.Name), nameWidth))
		widest = max(widest, len(names[i]))
	}
	axis, hasTimes := newTimeAxis(ch, max(width-widest-3, 10))
	var lines []string
	if hasTimes {
		lines = append(lines, axis.header(widest)...)
	}
	used := make([]bool, len(spanStyles))
	for i, row := range rows {
		line := fmt.Sprintf("%-*s", widest, names[i])
		if hasTimes {
			line += " |" + axis.drawRow(row, used) + "|"
		}
		lines = append(lines, line)
		if row.Text != "" {
			for _, part := range strings.Split(plaintext.Wrap(plaintext.ASCII(row.Text), width-4), "\n") {
				lines = append(lines, "    "+part)
			}
		}
	}
	lines = append(lines, "")
	for _, note := range windowNotes(ch, used, hasTimes) {
		lines = append(lines, strings.Split(plaintext.Wrap(note, width), "\n")...)
	}
	return trimTrailingSpaces(lines)
}

// newTimeAxis returns the axis for the chart's period, and reports whether that period is
// valid. If the chart has no start or end time, the earliest or latest time of its spans
// is used.
func newTimeAxis(ch record.Chart, columns int) (timeAxis, bool) {
	var ends []time.Time
	for _, row := range ch.Rows {
		for _, span := range row.Spans {
			for _, text := range []string{span.From, span.To} {
				if at, err := time.Parse(time.RFC3339, text); err == nil {
					ends = append(ends, at)
				}
			}
		}
	}
	slices.SortFunc(ends, time.Time.Compare)
	axis := timeAxis{columns: columns}
	var errFrom, errTo error
	axis.from, errFrom = time.Parse(time.RFC3339, ch.From)
	axis.to, errTo = time.Parse(time.RFC3339, ch.To)
	if errFrom != nil && len(ends) > 0 {
		axis.from, errFrom = ends[0], nil
	}
	if errTo != nil && len(ends) > 0 {
		axis.to, errTo = ends[len(ends)-1], nil
	}
	return axis, errFrom == nil && errTo == nil && axis.to.After(axis.from)
}

// header returns the start and end times, to be printed above the rows.
func (a timeAxis) header(nameColumns int) []string {
	left := strings.Repeat(" ", nameColumns+1)
	from, to := formatMinute(a.from), formatMinute(a.to)
	if gap := a.columns + 2 - len(from) - len(to); gap > 0 {
		return []string{left + from + strings.Repeat(" ", gap) + to}
	}
	return []string{left + "from " + from, left + "to   " + to}
}

// drawRow draws the spans of a row, each at least one column wide. It sets used[i] if it
// draws spanStyles[i].
func (a timeAxis) drawRow(row record.Row, used []bool) string {
	// top holds for each column the index in spanStyles of the style to draw, or -1 for
	// none.
	top := make([]int, a.columns)
	for i := range top {
		top[i] = -1
	}
	for _, span := range row.Spans {
		from, to := a.column(span.From, 0), a.column(span.To, a.columns)
		from = min(from, a.columns-1)
		style := spanStyleIndex(span.State)
		for column := from; column < min(max(to, from+1), a.columns); column++ {
			top[column] = max(top[column], style)
		}
	}
	line := []byte(strings.Repeat(" ", a.columns))
	for i, style := range top {
		if style >= 0 {
			line[i] = spanStyles[style].char
			used[style] = true
		}
	}
	return string(line)
}

// column returns the column of a time, or fallback if it cannot be parsed.
func (a timeAxis) column(text string, fallback int) int {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return fallback
	}
	fraction := float64(at.Unix()-a.from.Unix()) / max(float64(a.to.Unix()-a.from.Unix()), 1)
	return int(min(max(fraction, 0), 1) * float64(a.columns))
}

// windowNotes returns the legend for the styles that were used, and notes on anything
// that could not be drawn.
func windowNotes(ch record.Chart, used []bool, hasTimes bool) []string {
	var legendItems, notes []string
	for i, style := range spanStyles {
		if used[i] {
			legendItems = append(legendItems, string(style.char)+" "+style.meaning)
		}
	}
	if len(legendItems) > 0 {
		notes = append(notes, strings.Join(legendItems, ";  "))
	}
	if !hasTimes {
		notes = append(notes, "No chart is shown because the times are unknown.")
	}
	if more := len(ch.Rows) - maxWindowRows; more > 0 {
		notes = append(notes, fmt.Sprintf("%d more rows are not drawn.", more))
	}
	return notes
}
