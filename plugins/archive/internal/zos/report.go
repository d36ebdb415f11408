package zos

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// Kinds of report object.
const (
	kindArchives = "archives" // summary for the whole group
	kindLog      = "log"      // one member's log
)

var strategyDescriptions = map[recovery.Strategy]string{
	recovery.Conservative: "keeps all log needed for recovery and one more page set backup than " +
		"the site retains; older archive logs are eligible for deletion",
	recovery.FastStartup: "keeps all log needed for recovery and one more page set backup than the site " +
		"retains; older archive logs are migrated by DFSMShsm, not deleted",
	recovery.Aggressive: "keeps all log needed for recovery and only the page set backups that " +
		"the site retains; older archive logs are eligible for deletion",
}

// tally counts data sets and their size.
type tally struct {
	count int
	bytes int64
}

func (t *tally) add(bytes int64) { t.count, t.bytes = t.count+1, t.bytes+bytes }

func (t tally) String() string {
	return fmt.Sprintf("%s, %s", humanize.Count(t.count, "data set"), humanize.Bytes(t.bytes))
}

// tallies counts the data sets of a log that have an action, and those kept although
// recovery does not need them.
func (p *planner) tallies(log int) (pruned, unneeded tally) {
	m := &p.decision.Managers[log]
	for i, verdict := range m.Verdicts {
		s := &m.Inventory.Segments[i]
		switch {
		case verdict.Kind == recovery.Delete || verdict.Kind == recovery.Archive:
			pruned.add(s.Bytes)
		case s.State != recovery.Absent && p.facts.Logs[log].DataSets[i].Copy > 0 && !p.facts.Logs[log].DataSets[i].Needed:
			unneeded.add(s.Bytes)
		}
	}
	return pruned, unneeded
}

// objects returns the group summary followed by one object per member.
func (p *planner) objects() []plugins.Object {
	summary := plugins.Object{Kind: kindArchives, Name: p.group.Name, Attributes: attributeMap{}}
	all := []plugins.Object{summary}
	var pruned, unneeded tally
	for i := range p.facts.Logs {
		logPruned, logUnneeded := p.tallies(i)
		pruned.count, pruned.bytes = pruned.count+logPruned.count, pruned.bytes+logPruned.bytes
		unneeded.count, unneeded.bytes = unneeded.count+logUnneeded.count, unneeded.bytes+logUnneeded.bytes
		all = append(all, p.logObject(i, logPruned, logUnneeded))
	}
	summary.Verdict, summary.Reason = p.verdict(pruned), "mqhk runs the statements only if the task opts in (allow); --format script prints them as jobs"
	if i := slices.IndexFunc(p.findings, func(f finding.Finding) bool { return f.Severity == finding.Critical }); i >= 0 {
		summary.Reason = "deletion blocked: " + p.findings[i].Text
	}
	attrs := attributeMap(summary.Attributes)
	attrs.add("strategy", cmp.Or(p.request.Retention.Strategy.String(), "none"))
	attrs.add("means", strategyDescriptions[p.request.Retention.Strategy])
	if p.logCopy > 0 {
		attrs.add("this_run", fmt.Sprintf("copy %d", p.logCopy))
	}
	attrs.add("in_this_run", pruned.String())
	attrs.add("not_needed_and_stays", unneeded.String())
	all[0] = summary
	return all
}

// verdict returns the verdict of a report object. The values appear in JSON reports and
// must not change.
func (p *planner) verdict(pruned tally) string {
	switch {
	case pruned.count == 0:
		return "nothing goes"
	case p.migrates():
		return "may be moved"
	}
	return "may go"
}

// attributeMap holds the attributes of a report object. Empty values are omitted.
type attributeMap map[string]string

func (m attributeMap) add(name, value string) {
	if value != "" {
		m[name] = value
	}
}

func (p *planner) logObject(i int, pruned, unneeded tally) plugins.Object {
	log := &p.facts.Logs[i]
	attrs := attributeMap{}
	o := plugins.Object{Kind: kindLog, Name: log.Member, Attributes: attrs, Verdict: p.verdict(pruned)}
	attrs.add("in_this_run", pruned.String())
	attrs.add("not_needed_and_stays", unneeded.String())
	inventory := p.inventories[i]
	if inventory.Capacity.Known {
		attrs.add("room", strconv.FormatInt(inventory.Capacity.Value, 10))
	}
	if inventory.RateKnown {
		attrs.add("archives_a_day", perDay(inventory.PerHour))
	}
	attrs.add("lasts", inventory.formatLifetime())
	if inventory.hasBackup {
		attrs.add("oldest_backup", inventory.oldestBackup+", "+recoverypoint.FormatAge(inventory.backupAge)+" ago")
	}
	width := bsds.Width6
	if m, ok := p.group.Member(log.Member); ok {
		attrs.add("restart", m.Usage.Restart.String())
		if m.Usage.HasOffline {
			attrs.add("restart_offline", m.Usage.RestartOffline.String())
		}
		if m.BSDS != nil {
			width = addInventoryAttributes(attrs, m.BSDS)
		}
	}
	if len(p.expiries[i]) > 0 {
		oldest := p.expiries[i][0].required
		attrs.add("needed_from", formatRBA(oldest.From, width))
		attrs.add("needed_by", describeRange(oldest))
	} else {
		o.Reason = "the start of the required range is unknown"
	}
	return o
}

// addInventoryAttributes adds the BSDS archive inventory to attrs and returns the BSDS's
// RBA width.
func addInventoryAttributes(attrs attributeMap, report *bsds.Report) bsds.Width {
	width := cmp.Or(report.HighestWritten.Width(), bsds.Width6)
	for c := 1; c <= bsds.Copies; c++ {
		inventory := report.Inventory(c)
		attrs.add(fmt.Sprintf("archives_copy_%d", c), strconv.Itoa(inventory.Entries))
		if inventory.Entries == 0 || c > 1 {
			continue
		}
		width = inventory.Newest.Start.Width()
		attrs.add("oldest_archive", describeDataSet(inventory.Oldest))
		attrs.add("newest_archive", describeDataSet(inventory.Newest))
	}
	return width
}

// describeDataSet returns a log data set's name, start RBA and start time.
func describeDataSet(log bsds.Log) string {
	text := log.DataSet + " from " + log.Start.String()
	if !log.StartTime.IsZero() {
		text += " at " + log.StartTime.Format(time.RFC3339)
	}
	return text
}

func formatRBA(p recovery.Position, width bsds.Width) string {
	rba, err := bsds.NewRBA(uint64(p), width)
	if err != nil {
		rba, _ = bsds.NewRBA(uint64(p), bsds.Width8) // eight bytes hold any value
	}
	return rba.String()
}

// maxSpans limits a member's chart row to its newest spans, so that 32 members fit in one
// chart.
const maxSpans = 60

// charts returns a timeline of every member's log and required range.
func (p *planner) charts() []plugins.Chart {
	if p.group.Observed.IsZero() {
		return nil
	}
	chart := plugins.Chart{Kind: plugins.ChartWindow, Title: "Member logs and the ranges needed for recovery", To: p.group.Observed}
	for i := range p.facts.Logs {
		log := &p.facts.Logs[i]
		if row := p.logRow(i); len(row.Spans) > 0 {
			chart.Rows = append(chart.Rows, row, p.requiredRow(log))
		}
	}
	if len(chart.Rows) == 0 {
		return nil
	}
	return []plugins.Chart{chart}
}

// logCaption returns the text shown below the chart row of a log.
func (p *planner) logCaption(pruned tally) string {
	switch {
	case pruned.count == 0:
		return "nothing eligible"
	case p.migrates():
		return "eligible for migration: " + pruned.String()
	}
	return "eligible for deletion: " + pruned.String()
}

// logRow returns the chart row of a log. Adjacent data sets in the same state form one
// span. With dual logging, the better copy is shown.
func (p *planner) logRow(i int) plugins.ChartRow {
	log := &p.facts.Logs[i]
	pruned, _ := p.tallies(i)
	row := plugins.ChartRow{Kind: kindLog, Name: log.Member, Text: p.logCaption(pruned)}
	var last recovery.Position
	for k := range log.DataSets {
		d, s := &log.DataSets[k], &log.Inventory.Segments[k]
		span := plugins.ChartSpan{From: p.localTime(d.StartTime), To: p.localTime(d.EndTime), State: p.spanState(d, s)}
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
func mergeLastSpans(spans []plugins.ChartSpan) []plugins.ChartSpan {
	n := len(spans)
	if n < 2 || spans[n-1].State != spans[n-2].State {
		return spans
	}
	spans[n-2].To = spans[n-1].To
	return spans[:n-1]
}

func (p *planner) spanState(d *archives.DataSet, s *recovery.Segment) plugins.SpanState {
	now := p.group.Now.Time
	switch date, expires := logmap.Expires(d.Entry); {
	case s.State == recovery.Absent:
		return plugins.SpanMissing
	case d.Copy < 1 || d.Status != "":
		return plugins.SpanActive
	case d.Needed && expires && !now.IsZero() && !date.After(now.Add(day)):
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
func (p *planner) requiredRow(log *archives.Log) plugins.ChartRow {
	row := plugins.ChartRow{Kind: "needed of", Name: log.Member, Text: "start unknown"}
	if len(log.Inventory.Required) == 0 {
		return row
	}
	oldest := slices.MinFunc(log.Inventory.Required, func(a, b recovery.RequiredRange) int { return cmp.Compare(a.From, b.From) })
	row.Text = describeRange(oldest)
	for i := range log.DataSets {
		if s := &log.Inventory.Segments[i]; s.To >= oldest.From && !log.DataSets[i].StartTime.IsZero() {
			row.Spans = []plugins.ChartSpan{{From: p.localTime(log.DataSets[i].StartTime), To: p.group.Observed, State: plugins.SpanNeeded}}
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
