package zos

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// maxSpans limits a member's chart row to its newest spans, so that 32 members fit in one
// chart.
const maxSpans = 60

// charts returns a timeline of every member's log and required range.
func (p *planner) charts() []plugins.Picture {
	if p.group.Observed.IsZero() {
		return nil
	}
	chart := plugins.Picture{Kind: plugins.PictureWindow, Title: "Member logs and the ranges needed for recovery", To: p.group.Observed}
	for i := range p.facts.Logs {
		log := &p.facts.Logs[i]
		if row := p.logRow(i); len(row.Spans) > 0 {
			chart.Rows = append(chart.Rows, row, p.requiredRow(log))
		}
	}
	if len(chart.Rows) == 0 {
		return nil
	}
	return []plugins.Picture{chart}
}

// logRow returns the chart row of a log. Adjacent data sets in the same state form one
// span. With dual logging, the better copy is shown.
func (p *planner) logRow(i int) plugins.PictureRow {
	log := &p.facts.Logs[i]
	acted, _ := p.tallies(i)
	row := plugins.PictureRow{Kind: kindLog, Name: log.Member, Text: p.verdict(acted)}
	if acted.count > 0 {
		row.Text += ": " + acted.String()
	}
	var last recovery.Position
	for k := range log.DataSets {
		d, s := &log.DataSets[k], &log.Inventory.Segments[k]
		span := plugins.PictureSpan{From: p.localTime(d.StartTime), To: p.localTime(d.EndTime), State: p.spanState(d, s)}
		n := len(row.Spans)
		switch {
		case span.From.IsZero():
		case n > 0 && s.From == last:
			row.Spans[n-1].State = betterState(row.Spans[n-1].State, span.State)
		default:
			row.Spans = append(mergeLastSpans(row.Spans), span)
		}
		last = s.From
	}
	row.Spans = mergeLastSpans(row.Spans)
	row.Spans = row.Spans[max(0, len(row.Spans)-maxSpans):]
	return row
}

// mergeLastSpans merges the last two spans if they have the same state.
func mergeLastSpans(spans []plugins.PictureSpan) []plugins.PictureSpan {
	n := len(spans)
	if n < 2 || spans[n-1].State != spans[n-2].State {
		return spans
	}
	spans[n-2].To = spans[n-1].To
	return spans[:n-1]
}

func (p *planner) spanState(d *archives.DataSet, s *recovery.Segment) plugins.SpanState {
	now := p.group.Now.Time
	switch on, expires := logmap.Expires(d.Entry); {
	case s.State == recovery.Absent:
		return plugins.SpanMissing
	case d.Copy < 1 || d.Status != "":
		return plugins.SpanActive
	case d.Needed && expires && !now.IsZero() && !on.After(now.Add(day)):
		return plugins.SpanExpiring
	}
	return plugins.SpanArchive
}

// betterState returns the more available of two states; either copy is enough for
// recovery.
func betterState(a, b plugins.SpanState) plugins.SpanState {
	order := []plugins.SpanState{plugins.SpanMissing, plugins.SpanExpiring, plugins.SpanArchive, plugins.SpanActive}
	return slices.MaxFunc([]plugins.SpanState{a, b}, func(x, y plugins.SpanState) int {
		return cmp.Compare(slices.Index(order, x), slices.Index(order, y))
	})
}

// requiredRow returns the chart row that shows the required range of a log.
func (p *planner) requiredRow(log *archives.Log) plugins.PictureRow {
	row := plugins.PictureRow{Kind: "needed of", Name: log.Member, Text: "start unknown"}
	if len(log.Inventory.Needs) == 0 {
		return row
	}
	oldest := slices.MinFunc(log.Inventory.Needs, func(a, b recovery.Need) int { return cmp.Compare(a.From, b.From) })
	row.Text = describeRange(oldest)
	for i := range log.DataSets {
		if s := &log.Inventory.Segments[i]; s.To >= oldest.From && !log.DataSets[i].StartTime.IsZero() {
			row.Spans = []plugins.PictureSpan{{From: p.localTime(log.DataSets[i].StartTime), To: p.group.Observed, State: plugins.SpanNeeded}}
			break
		}
	}
	return row
}

// localTime converts a BSDS time, which is GMT, to the group's time zone.
func (p *planner) localTime(at time.Time) time.Time {
	if at.IsZero() {
		return at
	}
	return at.In(p.group.Observed.Location())
}
