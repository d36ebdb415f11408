package chart

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Lanes is the layout of a chart of horizontal lanes that share an axis.
type Lanes struct {
	Title       string
	Lanes       []Lane
	First, Last string // labels for the ends of the axis
	Ticks       []Tick
	Legend      []Style
	HasPoints   bool // a lane shows a recovery point
	Notes       []string
}

// Lane is one row of [Lanes].
type Lane struct {
	Name, Note string
	Bars       []Bar  // in drawing order
	Dividers   string // SVG path of the lines between segments, in a box of 1000 by 1
	Marker     Tick   // a vertical line, if it has a label
	IsPoint    bool   // the only bar leads from a recovery point to the end of the log
}

// Bar is an interval in a [Lane].
type Bar struct {
	X, Width    Percent
	Class, Text string
}

// Style is the CSS class of a kind of [Bar], and its text in the legend.
type Style struct{ Class, Meaning string }

const (
	minBarWidth = 0.6 // keeps one missing segment among thousands visible
	maxDividers = 80  // more would hide the pattern of the bars
)

// addBar adds a bar to lane, and its style to the legend.
func (l *Lanes) addBar(lane *Lane, from, to Percent, style Style, detail string) {
	width := max(to-from, minBarWidth)
	lane.Bars = append(lane.Bars, Bar{min(from, 100-width), width, style.Class, strings.TrimSuffix(style.Meaning+": "+detail, ": ")})
	if !slices.Contains(l.Legend, style) {
		l.Legend = append(l.Legend, style)
	}
}

var (
	otherStyle  = Style{"other", "other"}
	absentStyle = Style{"absent", "not on the system"}
)

var verdictStyles = map[recovery.VerdictKind]Style{
	recovery.Keep:          {"keep", "keep"},
	recovery.Delete:        {"delete", "eligible for deletion"},
	recovery.ArchiveDelete: {"archive-delete", "archive, then delete"},
	recovery.Archive:       {"archive", "archive and keep"},
	recovery.Defer:         {"defer", "deletion deferred"},
	recovery.Archived:      {"archived", "required, in store only"},
	recovery.Lost:          {"lost", "required but missing"},
}

var removalStyles = map[record.Removal]Style{
	record.Delete:        {"afterwards", "may be deleted afterwards"},
	record.ArchiveDelete: {"afterwards", "may be deleted afterwards"},
	record.Migrate:       {"afterwards", "may be migrated afterwards"},
	record.RemoveByMQ:    {"afterwards", "MQ may remove it afterwards"},
}

var resultStyles = map[record.Result]Style{
	record.Deleted:            {"delete", "deleted"},
	record.ArchivedAndDeleted: {"archive-delete", "archived and deleted"},
	record.Archived:           {"archive", "archived and kept"},
	record.Migrated:           {"archive", "migrated"},
	record.RemovedByMQ:        {"delete", "removed by MQ"},
	record.ArchivedAndRemoved: {"archive-delete", "archived and removed by MQ"},
	record.NotDeleted:         {"defer", "not deleted"},
	record.ArchivedNotDeleted: {"defer", "archived, not deleted"},
	record.ArchivedAndUnknown: {"other", "archived, outcome unknown"},
	record.ResultUnknown:      {"other", "outcome unknown"},
}

// styleOf returns the style of a segment's result or mark, or else that of its verdict.
func styleOf(s record.Segment) Style {
	if s.Verdict == record.VerdictAbsent {
		return absentStyle
	}
	return cmp.Or(resultStyles[s.Result], removalStyles[s.Afterwards], verdictStyles[recovery.ParseVerdictKind(s.Verdict)], otherStyle)
}

// Log is the segments of one queue manager with the verdicts of one plan, oldest first.
type Log struct {
	Name     string // labels the lane
	Segments []record.Segment
}

// Timeline lays out one or more plans for the same log: a lane for each plan, then a lane
// for each segment that contains recovery points. Every segment has the same width. noun is
// the platform's term for a segment. The first log must not be empty.
func Timeline(title, noun string, logs []Log, points []record.Point) Lanes {
	logs = withoutAbsentStart(logs, points)
	segments := logs[0].Segments
	l := Lanes{Title: title, First: segments[0].Name, Last: segments[len(segments)-1].Name}
	for _, log := range logs {
		l.addLog(log, noun)
	}
	kinds := map[string][]string{} // by segment
	for _, p := range points {
		if !slices.Contains(kinds[p.Segment], p.Kind) {
			kinds[p.Segment] = append(kinds[p.Segment], p.Kind)
		}
	}
	for i, s := range segments {
		if len(kinds[s.Name]) > 0 {
			x := PercentOf(float64(i)+0.5, float64(len(segments)))
			l.Lanes = append(l.Lanes, Lane{Name: strings.Join(kinds[s.Name], ", "), Note: s.Name, IsPoint: true, Bars: []Bar{{X: x, Width: 100 - x}}})
			l.HasPoints = true
		}
	}
	return l
}

// withoutAbsentStart leaves out the oldest segments while they are absent in all logs, and have no
// recovery point. A BSDS lists up to 1,000 archive logs that are long gone, and they would fill the chart.
func withoutAbsentStart(logs []Log, points []record.Point) []Log {
	isShown := func(s record.Segment) bool {
		hasPoint := slices.ContainsFunc(points, func(p record.Point) bool { return p.Segment == s.Name })
		return s.Verdict != record.VerdictAbsent || hasPoint
	}
	first := len(logs[0].Segments)
	for _, log := range logs {
		first = min(first, max(slices.IndexFunc(log.Segments, isShown), 0))
	}
	var shortened []Log
	for _, log := range logs {
		shortened = append(shortened, Log{Name: log.Name, Segments: log.Segments[first:]})
	}
	return shortened
}

// describeLog counts the segments that were on the system when the run began.
func describeLog(segments []record.Segment, noun string) string {
	present := 0
	for _, s := range segments {
		if s.State != recovery.Absent.String() {
			present++
		}
	}
	return humanize.Count(present, noun)
}

// addLog adds a lane with one bar for each run of segments that have the same style.
func (l *Lanes) addLog(log Log, noun string) {
	total := len(log.Segments)
	position := func(i int) Percent { return PercentOf(float64(i), float64(total)) }
	lane := Lane{Name: log.Name, Note: describeLog(log.Segments, noun)}
	from := 0
	for i, s := range log.Segments {
		if i+1 < total && styleOf(log.Segments[i+1]) == styleOf(s) {
			continue
		}
		l.addBar(&lane, position(from), position(i+1), styleOf(s), humanize.Count(i+1-from, noun))
		from = i + 1
		if s.Afterwards != "" {
			lane.Marker = Tick{position(from), "latest cutoff"}
		} else if recovery.ParseVerdictKind(s.Verdict).Deletes() {
			lane.Marker = Tick{position(from), "cutoff"}
		}
	}
	// A bar that was widened to minBarWidth must not be covered by its neighbour.
	slices.SortStableFunc(lane.Bars, func(a, b Bar) int { return cmp.Compare(b.Width, a.Width) })
	for i := 1; i < total && total <= maxDividers; i++ {
		lane.Dividers += fmt.Sprintf("M%d 0v1", (1000*i+total/2)/total)
	}
	l.Lanes = append(l.Lanes, lane)
}

// spanOrder is the order in which overlapping spans are drawn.
var spanOrder = []sdk.SpanState{sdk.SpanArchive, sdk.SpanActive, sdk.SpanNeeded, sdk.SpanImage, sdk.SpanExpiring, sdk.SpanMissing}

var spanStyles = map[sdk.SpanState]Style{
	sdk.SpanArchive:  {"span-archive", "archived log"},
	sdk.SpanActive:   {"span-active", "active log"},
	sdk.SpanNeeded:   {"span-needed", "log required for recovery"},
	sdk.SpanImage:    {"span-image", "backup"},
	sdk.SpanExpiring: {"span-expiring", "log expires while still required"},
	sdk.SpanMissing:  {"span-missing", "log not found"},
}

// Window lays out a window chart. If its times are unknown, the lanes have no bars.
func Window(ch sdk.Chart) Lanes {
	var times []time.Time
	for _, row := range ch.Rows {
		for _, span := range row.Spans {
			times = append(times, span.From, span.To)
		}
	}
	axis := timeAxis{ch.From, ch.To}
	times = slices.DeleteFunc(times, time.Time.IsZero)
	if len(times) > 0 {
		earliest := slices.MinFunc(times, time.Time.Compare)
		latest := slices.MaxFunc(times, time.Time.Compare)
		axis = timeAxis{cmp.Or(ch.From, earliest), cmp.Or(ch.To, latest)}
	}
	l := Lanes{Title: ch.Title, Notes: []string{"No chart is shown because the times are unknown."}}
	hasTimes := !axis.from.IsZero() && axis.to.After(axis.from)
	if hasTimes {
		axis.from = axis.from.In(axis.to.Location()) // To is usually the target's clock
		l.First = axis.label(axis.from)
		l.Last = axis.label(axis.to)
		l.Ticks = axis.ticks()
		l.Notes = nil
	}
	byOrder := func(a, b sdk.ChartSpan) int {
		return slices.Index(spanOrder, a.State) - slices.Index(spanOrder, b.State)
	}
	for _, row := range ch.Rows {
		lane := Lane{Name: row.Kind + " " + row.Name, Note: row.Text}
		for _, span := range slices.SortedStableFunc(slices.Values(row.Spans), byOrder) {
			if hasTimes {
				end := cmp.Or(span.To, axis.to)
				style := cmp.Or(spanStyles[span.State], otherStyle)
				l.addBar(&lane, axis.position(span.From), axis.position(end), style, span.Text)
			}
		}
		l.Lanes = append(l.Lanes, lane)
	}
	return l
}

// RecoveryPeriod lays out the recovery period of a runbook, with a lane for each queue
// manager. The events are evenly spaced, because some are hours apart and others
// milliseconds. There are no lanes if the end of a log has no time.
func RecoveryPeriod(w runbook.Window) Lanes {
	last := func(events []runbook.Event) (at time.Time) {
		for _, e := range events {
			if e.At.After(at) {
				at = e.At
			}
		}
		return at
	}
	var times []time.Time
	for _, t := range w.Timelines {
		if t.End.IsZero() {
			return Lanes{}
		}
		times = append(times, last(t.PageSetBackups), last(t.StructureBackups), t.End)
	}
	times = slices.DeleteFunc(times, time.Time.IsZero)
	slices.SortFunc(times, time.Time.Compare)
	times = slices.CompactFunc(times, time.Time.Equal)
	position := func(at time.Time) Percent {
		i, _ := slices.BinarySearchFunc(times, at, time.Time.Compare)
		return PercentOf(float64(i+1), float64(len(times))+0.2)
	}
	l := Lanes{Title: "Logs and backups", Notes: []string{"Time runs from left to right, not to scale."}}
	point := position(w.To)
	var opens Percent
	for _, t := range w.Timelines {
		lane := Lane{Name: t.Member, Note: "end of log " + t.End.UTC().Format(time.DateTime)}
		l.addBar(&lane, 0, point, spanStyles[sdk.SpanArchive], "")
		if end := position(t.End); end > point {
			l.addBar(&lane, point, end, Style{"delete", "log that is discarded"}, "")
		}
		// The bars differ in width so that both are visible if the times are equal.
		if at := last(t.PageSetBackups); !at.IsZero() {
			l.addBar(&lane, position(at)-2, position(at), Style{"span-active", "last page set backup"}, "")
			opens = max(opens, position(at))
		}
		if at := last(t.StructureBackups); !at.IsZero() {
			l.addBar(&lane, position(at)-1, position(at), Style{"span-image", "last BACKUP CFSTRUCT"}, "")
			opens = max(opens, position(at))
		}
		l.Lanes = append(l.Lanes, lane)
	}
	if len(l.Lanes) > 0 {
		lane := Lane{Name: "period", Marker: Tick{point, "recovery point"}}
		l.addBar(&lane, min(opens, point), point, Style{"span-needed", "recovery period"}, "")
		l.Lanes = append(l.Lanes, lane)
	}
	return l
}
