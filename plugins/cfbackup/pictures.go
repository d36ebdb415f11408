package cfbackup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins"
)

// maxSpans limits a member's chart row to its newest spans.
const maxSpans = 100

// charts returns a timeline of what a recovery would read: the time since each
// structure's backup, and each member's log data sets for that time.
func (pl planner) charts() []plugins.Picture {
	if pl.group.Observed.IsZero() {
		return nil
	}
	chart := plugins.Picture{Kind: plugins.PictureWindow, Title: "Logs needed to recover all structures", To: pl.group.Observed}
	longest := map[string]logRead{} // by member
	for _, s := range pl.group.Structures {
		r, ok := pl.readiness[s.Name]
		if !ok {
			continue
		}
		chart.Rows = append(chart.Rows, pl.structureRow(s, r))
		for _, read := range r.reads {
			if known, ok := longest[read.member]; !ok || len(read.places) > len(known.places) {
				longest[read.member] = read
			}
		}
	}
	for _, m := range pl.group.Members {
		if read, ok := longest[m.Name]; ok {
			chart.Rows = append(chart.Rows, pl.logRow(read))
		}
	}
	if len(chart.Rows) == 0 {
		return nil
	}
	return []plugins.Picture{chart}
}

// structureRow returns the chart row of a structure: its image and the log needed since.
func (pl planner) structureRow(s zos.Structure, r readiness) plugins.PictureRow {
	row := plugins.PictureRow{Kind: "structure", Name: s.Name, Text: r.answer.String()}
	ended := pl.clock.toTime(s.Backup.EndedAt)
	if !s.Backup.Taken() || ended.IsZero() {
		return row
	}
	started := ended
	for _, e := range pl.group.EventsOf("CSQE120") {
		if at := pl.clock.toTime(e.At); e.Structure == s.Name && e.Member == s.Backup.QueueManager && e.Values["RBA"] == s.Backup.Start.String() && !at.After(ended) {
			started = at
		}
	}
	row.Text += fmt.Sprintf(", image on %s", s.Backup.QueueManager)
	from, known := r.from.Time()
	if !known || from.After(started) {
		from = started
	}
	row.Spans = []plugins.PictureSpan{
		{From: from.In(pl.clock.zone), To: pl.clock.now, State: plugins.SpanNeeded},
		{From: started, To: ended, State: plugins.SpanImage},
	}
	return row
}

// logRow returns the chart row of a member's needed log data sets. A range that is also
// in an active log is shown as active, because it is not overwritten before it is
// archived.
func (pl planner) logRow(read logRead) plugins.PictureRow {
	row := plugins.PictureRow{Kind: "log", Name: read.member, Text: read.state.String()}
	if read.reason != "" {
		row.Text += ": " + read.reason
	}
	spanIndex := map[bsds.RBA]int{} // by start RBA
	for _, place := range read.places {
		span := plugins.PictureSpan{From: place.Log.StartTime, To: place.Log.EndTime, State: pl.spanState(read, place), Text: place.Log.DataSet}
		if at, ok := spanIndex[place.Log.Start]; ok {
			row.Spans[at] = betterSpan(row.Spans[at], span)
			continue
		}
		spanIndex[place.Log.Start] = len(row.Spans)
		row.Spans = append(row.Spans, span)
	}
	slices.SortStableFunc(row.Spans, func(a, b plugins.PictureSpan) int {
		return cmp.Or(a.From.Compare(b.From), strings.Compare(a.Text, b.Text))
	})
	row.Spans = row.Spans[max(0, len(row.Spans)-maxSpans):]
	for i := range row.Spans {
		row.Spans[i].From, row.Spans[i].To = pl.localTime(row.Spans[i].From), pl.localTime(row.Spans[i].To)
	}
	return row
}

// localTime converts a BSDS time, which is GMT, to the group's time zone.
func (pl planner) localTime(at time.Time) time.Time {
	if at.IsZero() {
		return at
	}
	return at.In(pl.clock.zone)
}

func (pl planner) spanState(read logRead, place bsds.Place) plugins.SpanState {
	if !place.Archived {
		return plugins.SpanActive
	}
	m, ok := pl.group.Member(read.member)
	if !ok {
		return plugins.SpanMissing
	}
	if slices.Contains(m.Archives.Missing, place.Log.DataSet) && place.Log.Catalogued != bsds.No {
		return plugins.SpanMissing
	}
	if _, expires := read.expires[place.Log.DataSet]; expires {
		return plugins.SpanExpiring
	}
	return plugins.SpanArchive
}

// betterSpan returns the more available of two spans; either copy is enough for recovery.
func betterSpan(a, b plugins.PictureSpan) plugins.PictureSpan {
	order := []plugins.SpanState{plugins.SpanMissing, plugins.SpanExpiring, plugins.SpanArchive, plugins.SpanActive}
	if slices.Index(order, b.State) > slices.Index(order, a.State) {
		return b
	}
	return a
}
