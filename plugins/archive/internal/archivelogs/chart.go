package archivelogs

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxSpans limits a member's chart row to its newest spans, so that the rows of 32
// members, the most that a queue-sharing group can have, stay within
// sdk.MaxChartItems. A span is a period in which the log has one state, such as
// archived or missing.
const maxSpans = 60

// spanGone is the state of log that is no longer there, and that nothing needs. The chart leaves it out.
const spanGone sdk.SpanState = "gone"

// charts returns one chart with two rows per member: the member's log over time, and the
// part of it that recovery needs.
func (p *planner) charts() []sdk.Chart {
	if p.group.Observed.IsZero() {
		return nil
	}
	chart := sdk.Chart{Kind: sdk.ChartWindow, Title: "Member logs and the ranges needed for recovery", To: p.group.Observed}
	for i := range p.facts.Logs {
		log := &p.facts.Logs[i]
		if row := p.logRow(i); len(row.Spans) > 0 {
			chart.Rows = append(chart.Rows, row, p.requiredRow(log))
		}
	}
	if len(chart.Rows) == 0 {
		return nil
	}
	return []sdk.Chart{chart}
}

// logCaption returns the text shown below the chart row of a log. pruned counts the data
// sets that this run deletes or migrates.
func (p *planner) logCaption(pruned dataSetCount) string {
	switch {
	case pruned.count == 0:
		return "nothing eligible"
	case p.migrates():
		return "eligible for migration: " + pruned.String()
	}
	return "eligible for deletion: " + pruned.String()
}

// logRow returns the chart row of a log. Adjacent data sets in the same state form one
// span. If an archive log has two copies, the span shows the state of the more available
// copy.
func (p *planner) logRow(logIndex int) sdk.ChartRow {
	log := &p.facts.Logs[logIndex]
	pruned, _ := p.countDataSets(logIndex)
	row := sdk.ChartRow{Kind: kindLog, Name: log.Member, Text: p.logCaption(pruned)}
	needed := neededFrom(&p.decision.Managers[logIndex])
	var previousStart recovery.Position
	for k := range log.DataSets {
		dataSet := &log.DataSets[k]
		segment := &log.Inventory.Segments[k]
		span := sdk.ChartSpan{From: p.localTime(dataSet.StartTime), To: p.localTime(dataSet.EndTime), State: p.spanState(dataSet, segment, needed)}
		n := len(row.Spans)
		switch {
		case span.From.IsZero(): // the data set cannot be placed on the time axis
		case n > 0 && segment.From == previousStart: // the second copy of the previous data set
			row.Spans[n-1].State = betterState(row.Spans[n-1].State, span.State)
		default:
			row.Spans = append(mergeLastSpans(row.Spans), span)
		}
		previousStart = segment.From
	}
	row.Spans = mergeLastSpans(row.Spans)
	row.Spans = slices.DeleteFunc(row.Spans, func(s sdk.ChartSpan) bool { return s.State == spanGone })
	row.Spans = row.Spans[max(0, len(row.Spans)-maxSpans):]
	return row
}

// neededFrom returns the position from which an absent log is a loss, because a recovery or a promised
// backup needs it. The BSDS also lists the older logs that earlier runs have deleted.
func neededFrom(m *recovery.ManagerDecision) recovery.Position {
	from := recovery.AfterLog
	for _, required := range m.Inventory.Required {
		if required.Kind != recovery.Hold {
			from = min(from, required.From)
		}
	}
	if _, _, isLost := m.Inventory.WindowGap(); isLost {
		from = min(from, m.Inventory.Backups.NeededFrom())
	}
	return from
}

// mergeLastSpans merges the last two spans if they have the same state.
func mergeLastSpans(spans []sdk.ChartSpan) []sdk.ChartSpan {
	n := len(spans)
	if n < 2 || spans[n-1].State != spans[n-2].State {
		return spans
	}
	spans[n-2].To = spans[n-1].To
	return spans[:n-1]
}

// spanState returns the state in which the chart shows a data set. SpanExpiring marks an
// archive log that recovery needs but that has expired or expires within a day.
func (p *planner) spanState(dataSet *archives.DataSet, segment *recovery.Segment, neededFrom recovery.Position) sdk.SpanState {
	now := p.group.Now.Time
	switch expiry, hasExpiry := logmap.Expires(dataSet.Entry); {
	case segment.State == recovery.Absent && segment.To < neededFrom:
		return spanGone
	case segment.State == recovery.Absent:
		return sdk.SpanMissing
	// An entry with Copy 0 stands for the active logs, and only active logs have a status.
	case dataSet.Copy < 1 || dataSet.Status != "":
		return sdk.SpanActive
	case dataSet.Needed && hasExpiry && !now.IsZero() && !expiry.After(now.Add(day)):
		return sdk.SpanExpiring
	}
	return sdk.SpanArchive
}

// betterState returns the more available of two states; either copy is enough for
// recovery.
func betterState(a, b sdk.SpanState) sdk.SpanState {
	order := []sdk.SpanState{spanGone, sdk.SpanMissing, sdk.SpanExpiring, sdk.SpanArchive, sdk.SpanActive}
	return slices.MaxFunc([]sdk.SpanState{a, b}, func(x, y sdk.SpanState) int {
		return cmp.Compare(slices.Index(order, x), slices.Index(order, y))
	})
}

// requiredRow returns the chart row that shows the part of a log that recovery needs:
// from the start of the first data set that reaches into the oldest required range, until
// the time of observation.
func (p *planner) requiredRow(log *archives.Log) sdk.ChartRow {
	row := sdk.ChartRow{Kind: "required log of", Name: log.Member, Text: "start unknown"}
	if len(log.Inventory.Required) == 0 {
		return row
	}
	oldest := slices.MinFunc(log.Inventory.Required, func(a, b recovery.RequiredRange) int { return cmp.Compare(a.From, b.From) })
	row.Text = describeRange(oldest)
	for i := range log.DataSets {
		if s := &log.Inventory.Segments[i]; s.To >= oldest.From && !log.DataSets[i].StartTime.IsZero() {
			row.Spans = []sdk.ChartSpan{{From: p.localTime(log.DataSets[i].StartTime), To: p.group.Observed, State: sdk.SpanNeeded}}
			break
		}
	}
	return row
}

// localTime converts a time from the bootstrap data set (BSDS), which is GMT, to the
// group's time zone.
func (p *planner) localTime(at time.Time) time.Time {
	if at.IsZero() {
		return at
	}
	return at.In(p.group.Observed.Location())
}
