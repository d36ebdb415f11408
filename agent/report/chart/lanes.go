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
	"github.com/mqhk/mqhk/internal/humanize"
)

// Percent is a position or length as a percentage of a chart's width or height. An SVG
// image with such coordinates fits any page width without scaling its text.
type Percent float64

func (p Percent) String() string {
	return strconv.FormatFloat(math.Round(float64(p)*100)/100, 'f', -1, 64) + "%"
}

// InRightHalf reports whether a label at p has more room on its left than on its right.
func (p Percent) InRightHalf() bool { return p > 50 }

// PercentOf returns part as a percentage of whole, limited to the range from 0 to 100.
func PercentOf(part, whole float64) Percent {
	if fraction := part / whole; fraction > 0 { // false for NaN
		return Percent(100 * min(fraction, 1))
	}
	return 0
}

// Lanes is the layout of a timeline or window chart: horizontal lanes that share an axis.
// Its text is not escaped.
type Lanes struct {
	Title       string
	Lanes       []Lane
	First, Last string // labels for the ends of the axis
	Ticks       []Tick
	Legend      []LegendItem
	Notes       []string
}

// HasPoints reports whether any lane shows a recovery point.
func (l Lanes) HasPoints() bool {
	return slices.ContainsFunc(l.Lanes, func(lane Lane) bool { return lane.IsPoint })
}

// Lane is one row of [Lanes].
type Lane struct {
	Name, Note  string
	Bars        []Bar   // in drawing order
	Dividers    string  // SVG path of the lines between segments, in a box of 1000 by 1
	Cutoff      Percent // 0 if there is none
	CutoffLabel string  // default "cutoff"
	IsPoint     bool    // the only bar leads from a recovery point to the end of the log
}

// Bar is an interval in a [Lane].
type Bar struct {
	X, Width Percent
	Style    string // a verdict or span state as a CSS class, or "other"
	Text     string
}

// Tick is a labelled position on an axis.
type Tick struct {
	At    Percent
	Label string
}

// LegendItem explains a [Bar] style.
type LegendItem struct{ Style, Meaning string }

const (
	minBarWidth = 0.6 // keeps one missing segment among thousands visible
	maxDividers = 80  // more would hide the pattern of the bars
	otherStyle  = "other"
)

func newBar(from, to Percent, style, text string) Bar {
	width := max(to-from, minBarWidth)
	return Bar{X: min(from, 100-width), Width: width, Style: style, Text: text}
}

func (l *Lanes) addLegend(style, meaning string) {
	if item := (LegendItem{style, meaning}); !slices.Contains(l.Legend, item) {
		l.Legend = append(l.Legend, item)
	}
}

// Log is a timeline chart with all segments of its target, including those that the chart
// omits.
type Log struct {
	Name     string // labels the lane
	Chart    record.Chart
	Segments []record.Segment
}

// TimelineLanes lays out one or more plans for the same log: a lane for each plan, then a
// lane for each recovery point. Every segment has the same width. noun is the platform's
// term for a segment. Each chart must have at least one point.
func TimelineLanes(noun string, logs ...Log) Lanes {
	first := logs[0].Chart
	l := Lanes{Title: first.Title, First: pointLabel(first.Points[0]), Last: pointLabel(first.Points[len(first.Points)-1])}
	var points []Lane
	for _, log := range logs {
		slots := buildSlots(log.Chart, log.Segments)
		offsets := make([]int, len(slots)+1) // the number of segments before each slot
		for i, s := range slots {
			offsets[i+1] = offsets[i] + max(s.omitted, 1)
		}
		l.addLogLane(log, slots, offsets, noun)
		for _, lane := range pointLanes(log.Chart, slots, offsets) {
			if !slices.ContainsFunc(points, func(other Lane) bool { return other.Name == lane.Name && other.Note == lane.Note }) {
				points = append(points, lane)
			}
		}
	}
	l.Lanes = append(l.Lanes, points...)
	for _, mark := range first.Marks {
		if mark.Point < 0 || mark.Point >= len(first.Points) {
			l.Notes = append(l.Notes, "Not in this chain: "+markText(mark)+".")
		}
	}
	return l
}

// addLogLane adds a lane with one bar for each run of segments that have the same verdict.
func (l *Lanes) addLogLane(log Log, slots []slot, offsets []int, noun string) {
	total := offsets[len(slots)]
	position := func(i int) Percent { return PercentOf(float64(offsets[i]), float64(total)) }
	lane := Lane{Name: log.Name, Note: humanize.Count(total, noun) + ", no cutoff"}
	from := 0
	for i, s := range slots {
		if slotStartChar(s, log.Chart) == "#" {
			lane.Cutoff = position(i)
			lane.Note = humanize.Count(total, noun) + ", cutoff before " + s.point.Name
		}
		if i+1 < len(slots) && slots[i+1].point.Verdict == s.point.Verdict {
			continue
		}
		style, meaning := otherStyle, styleFor(s.point.Verdict).meaning
		if meaning != mixedStyle.meaning {
			style = strings.ReplaceAll(s.point.Verdict, "+", "-")
		}
		l.addLegend(style, meaning)
		lane.Bars = append(lane.Bars, newBar(position(from), position(i+1), style, humanize.Count(offsets[i+1]-offsets[from], noun)+": "+meaning))
		from = i + 1
	}
	// A bar that was widened to minBarWidth must not be covered by its neighbour.
	slices.SortStableFunc(lane.Bars, func(a, b Bar) int { return cmp.Compare(b.Width, a.Width) })
	if total <= maxDividers {
		var path strings.Builder
		for i := 1; i < total; i++ {
			fmt.Fprintf(&path, "M%d 0v1", (1000*i+total/2)/total)
		}
		lane.Dividers = path.String()
	}
	l.Lanes = append(l.Lanes, lane)
}

// pointLanes returns a lane for each segment that contains recovery points, oldest first.
func pointLanes(ch record.Chart, slots []slot, offsets []int) (lanes []Lane) {
	for i, s := range slots {
		var kinds []string
		var oldest record.Mark
		var within float64
		for _, mark := range ch.Marks {
			if s.omitted > 0 || mark.Point != s.index {
				continue
			}
			// A mark with a time is more precise than one without.
			if at := relativePosition(s, mark.At); oldest.At == "" || mark.At != "" && at < within {
				oldest, within = mark, at
			}
			kind := mark.Kind
			if kind == "media" {
				kind = "media recovery"
			}
			if !slices.Contains(kinds, kind) {
				kinds = append(kinds, kind)
			}
		}
		if len(kinds) > 1 { // on IBM i, the published point repeats the older of the other two
			kinds = slices.DeleteFunc(kinds, func(kind string) bool { return kind == "published" })
		}
		if len(kinds) > 0 {
			x := PercentOf(float64(offsets[i])+within, float64(offsets[len(slots)]))
			lanes = append(lanes, Lane{
				Name: strings.Join(kinds, ", "), Note: pointLabel(record.TimelinePoint{Name: s.point.Name, At: oldest.At}),
				IsPoint: true, Bars: []Bar{{X: x, Width: 100 - x}},
			})
		}
	}
	return lanes
}

// pointLabel returns the name of a segment and its time, if known.
func pointLabel(p record.TimelinePoint) string {
	if p.At == "" {
		return p.Name
	}
	date, clock := splitTimestamp(p.At)
	return p.Name + ", " + strings.TrimSpace(date+" "+clock)
}

// WindowLanes lays out a window chart. If its times are unknown, the lanes have no bars.
func WindowLanes(ch record.Chart) Lanes {
	l := Lanes{Title: ch.Title}
	const steps = 10000
	axis, hasTimes := newTimeAxis(ch, steps)
	if hasTimes {
		l.First, l.Last, l.Ticks = formatMinute(axis.from), formatMinute(axis.to), timeTicks(axis.from, axis.to)
	}
	for _, row := range ch.Rows[:min(len(ch.Rows), maxWindowRows)] {
		lane := Lane{Name: row.Kind + " " + row.Name, Note: row.Text}
		byPriority := func(a, b record.Span) int { return spanStyleIndex(a.State) - spanStyleIndex(b.State) }
		for _, span := range slices.SortedStableFunc(slices.Values(row.Spans), byPriority) {
			if !hasTimes {
				break
			}
			s := spanStyles[spanStyleIndex(span.State)]
			style := "span-" + cmp.Or(string(s.state), otherStyle)
			from, to := PercentOf(float64(axis.column(span.From, 0)), steps), PercentOf(float64(axis.column(span.To, steps)), steps)
			lane.Bars = append(lane.Bars, newBar(from, to, style, strings.TrimSuffix(s.meaning+": "+span.Text, ": ")))
			l.addLegend(style, s.meaning)
		}
		l.Lanes = append(l.Lanes, lane)
	}
	l.Notes = windowNotes(ch, make([]bool, len(spanStyles)), hasTimes)
	return l
}

// timeTicks returns at most five ticks at round times between from and to. It leaves out
// ticks so close to an end that their label would not fit.
func timeTicks(from, to time.Time) (ticks []Tick) {
	const day = 24 * time.Hour
	span := to.Sub(from)
	step := (span / 5).Truncate(day) + day
	for _, minutes := range []int{1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720} {
		if round := time.Duration(minutes) * time.Minute; span/5 < round {
			step = round
			break
		}
	}
	layout := "15:04"
	if step >= day {
		layout = "Jan 2"
	}
	midnight := time.Date(from.Year(), from.Month(), from.Day(), 0, 0, 0, 0, from.Location())
	for at := midnight.Add(from.Sub(midnight).Truncate(step)); at.Before(to) && len(ticks) < 5; at = at.Add(step) {
		if x := PercentOf(float64(at.Unix()-from.Unix()), float64(to.Unix()-from.Unix())); x > 5 && x < 95 {
			ticks = append(ticks, Tick{x, at.Format(layout)})
		}
	}
	return ticks
}
