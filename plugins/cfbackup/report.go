package cfbackup

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// Kinds of report object.
const (
	kindRecovery  = "recovery" // summary for the whole group
	kindStructure = "structure"
	kindMember    = "member" // a member configured to take backups
	kindSet       = "recovery-set"
)

// objects returns the group summary, followed by the structures, the backup members and
// the shipped recovery set.
func (pl planner) objects(sched schedule) []plugins.Object {
	overall, reason := pl.groupReadiness()
	all := []plugins.Object{{
		Kind: kindRecovery, Name: pl.group.Name, Verdict: overall.String(), Reason: "RECOVER would succeed now: " + overall.String() + "; " + reason,
		Attributes: map[string]string{
			"protects": "persistent messages only",
			"advice":   "name all failed structures in one RECOVER command, so that each log is read only once",
		},
	}}
	for _, p := range sched.structures {
		all = append(all, pl.structureObject(p))
	}
	for i, p := range sched.candidates {
		all = append(all, pl.memberObject(p, i == 0 && p.name == pl.dedicatedMember()))
	}
	if set, ok := pl.shippedSet(); ok {
		all = append(all, set.object(pl.group.Name))
	}
	return all
}

// factMap holds an object's facts. Empty values are omitted.
type factMap map[string]string

func (f factMap) add(name, value string) {
	if value != "" {
		f[name] = value
	}
}

func (f factMap) addNumber(name string, n zos.Number) {
	if n.Known {
		f[name] = strconv.FormatInt(n.Value, 10)
	}
}

func (pl planner) structureObject(p structurePlan) plugins.Object {
	s := p.structure
	f := factMap{}
	f.addNumber("cflevel", s.Defined.Level)
	f.add("recover", s.Defined.Recover.String())
	f.add("recauto", s.Defined.Recauto.String())
	f.add("cfconlos", s.Defined.Conlos)
	f.add("status", string(s.Status))
	f.addNumber("size_used", s.SizeUsed)
	f.addNumber("entries_used", s.EntriesUsed)
	planning := pl.request.Round <= 1 // a later round only reports the result of the backups
	if planning {
		f.add("this_run", string(p.disposition))
	}
	f.add("backed_up_on", p.member)
	object := plugins.Object{Kind: kindStructure, Name: s.Name, Attributes: f}
	r, ok := pl.readiness[s.Name]
	if !ok {
		object.Verdict, object.Reason = string(notRecoverable), p.reason
		return object
	}
	if planning {
		f.add("this_run_why", p.reason)
	}
	f.add("image_estimate", p.image.String())
	pl.addBackupFacts(f, s, r)
	object.Verdict, object.Reason = r.answer.String(), strings.Join(r.reasons, "; ")
	if object.Reason == "" {
		object.Reason = "all logs that RECOVER needs are available"
	}
	return object
}

// addBackupFacts adds the last backup and what a recovery from it would read.
func (pl planner) addBackupFacts(f factMap, s zos.Structure, r readiness) {
	f.add("recover_now", pl.describeRecover(s))
	b := s.Backup
	if !b.Taken() {
		return
	}
	f.add("backup_ended", b.EndedAt.String())
	if r.hasAge {
		f.add("backup_age", formatDuration(r.age))
	}
	f.add("backup_by", b.QueueManager)
	f.add("backup_start", b.Start.String())
	f.add("backup_end", b.End.String())
	f.addNumber("backup_size", b.SizeMB)
	f.add("image_in", imageLocation(r))
	f.add("logs_from", r.from.String())
	var names []string
	for _, read := range r.reads {
		names = append(names, read.member)
	}
	f.add("logs_of", strings.Join(names, ","))
	if r.hasBytes {
		f.add("log_to_read", recoverypoint.BytesRoundedUp(r.bytes))
		f.add("minutes", formatMinutes(r.duration))
	}
	f.add("risk", strings.Join(r.risks, "; "))
}

// formatMinutes rounds up, so that the recovery time is never understated.
func formatMinutes(d time.Duration) string {
	return strconv.FormatInt(int64((d+time.Minute-1)/time.Minute), 10)
}

// imageLocation returns the kinds of log that hold the image.
func imageLocation(r readiness) string {
	active, archived := false, false
	for _, place := range r.image {
		active = active || !place.Archived
		archived = archived || place.Archived
	}
	switch {
	case active && archived:
		return "active and archive logs"
	case active:
		return "active logs"
	case archived:
		return "archive logs"
	}
	return ""
}

// describeRecover describes what RECOVER would do if issued now. MQ refuses it unless the
// structure or one of its data sets has failed.
func (pl planner) describeRecover(s zos.Structure) string {
	failed := failedDataSetOwners(pl.group, s.Name)
	switch {
	case s.Status == zos.Failed:
		return "it has failed: " + pl.recoverCommand(s)
	case len(failed) > 0:
		return fmt.Sprintf("the data sets of %s have failed: %s first marks the whole "+
			"structure FAILED and discards its nonpersistent messages", strings.Join(failed, ", "), pl.recoverCommand(s))
	case s.Status == "" || s.Status == zos.Unknown:
		return ""
	}
	return "nothing to recover: RECOVER would be refused (CSQE102E)"
}

// failedDataSetOwners returns the owners of a structure's failed shared message data
// sets.
func failedDataSetOwners(g *zos.Group, structure string) []string {
	var owners []string
	for _, d := range g.DataSets {
		if d.Structure == structure && d.Status == zos.Failed {
			owners = append(owners, d.Owner)
		}
	}
	return owners
}

// recoverCommand returns the command for the operator to issue. It is never planned.
func (pl planner) recoverCommand(s zos.Structure) string {
	return fmt.Sprintf("RECOVER CFSTRUCT(%s) TYPE(NORMAL)", s.Name)
}

func (pl planner) memberObject(p candidate, dedicated bool) plugins.Object {
	f := factMap{}
	for _, c := range p.checks {
		f.add(strings.ReplaceAll(strings.ToLower(c.name), " ", "_"), c.detail)
	}
	f.add("role", map[bool]string{true: "takes the backups", false: "stand-in"}[dedicated])
	f.add("active_log_room", p.space.String())
	f.add("application_traffic", describeTraffic(pl.group, p.name))
	if m, ok := pl.group.Member(p.name); ok && p.name == pl.dedicatedMember() {
		f.add("applications", listApplications(m))
	}
	object := plugins.Object{Kind: kindMember, Name: p.name, Attributes: f, Verdict: "can take backups"}
	if !p.isEligible() {
		object.Verdict, object.Reason = "can't take backups", p.problems()
	}
	return object
}

func (s recoverySet) object(group string) plugins.Object {
	f := factMap{"copied": s.copied.Format(time.RFC3339)}
	f.add("logs_from", s.fromLRSN.String())
	for name, note := range s.shipped {
		f.add("from_"+name, note.Position)
	}
	object := plugins.Object{Kind: kindSet, Name: group, Attributes: f, Reason: s.reason}
	object.Verdict = map[answer]string{yes: "valid", no: "invalid", notKnown: "not known"}[s.valid]
	if object.Reason == "" {
		object.Reason = "the logs needed by the shipped backups are available"
	}
	return object
}

// maxSpans limits a member's chart row to its newest spans.
const maxSpans = 100

// charts returns a timeline of what a recovery would read: the time since each
// structure's backup, and each member's log data sets for that time.
func (pl planner) charts() []plugins.Chart {
	if pl.group.Observed.IsZero() {
		return nil
	}
	chart := plugins.Chart{Kind: plugins.ChartWindow, Title: "Logs needed to recover all structures", To: pl.group.Observed}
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
	return []plugins.Chart{chart}
}

// structureRow returns the chart row of a structure: its image and the log needed since.
func (pl planner) structureRow(s zos.Structure, r readiness) plugins.ChartRow {
	row := plugins.ChartRow{Kind: "structure", Name: s.Name, Text: r.answer.String()}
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
	row.Spans = []plugins.ChartSpan{
		{From: from.In(pl.clock.zone), To: pl.clock.now, State: plugins.SpanNeeded},
		{From: started, To: ended, State: plugins.SpanImage},
	}
	return row
}

// logRow returns the chart row of a member's needed log data sets. A range that is also
// in an active log is shown as active, because it is not overwritten before it is
// archived.
func (pl planner) logRow(read logRead) plugins.ChartRow {
	row := plugins.ChartRow{Kind: "log", Name: read.member, Text: read.state.String()}
	if read.reason != "" {
		row.Text += ": " + read.reason
	}
	spanIndex := map[bsds.RBA]int{} // by start RBA
	for _, place := range read.places {
		span := plugins.ChartSpan{From: place.Log.StartTime, To: place.Log.EndTime, State: pl.spanState(read, place), Text: place.Log.DataSet}
		if at, ok := spanIndex[place.Log.Start]; ok {
			row.Spans[at] = betterSpan(row.Spans[at], span)
			continue
		}
		spanIndex[place.Log.Start] = len(row.Spans)
		row.Spans = append(row.Spans, span)
	}
	slices.SortStableFunc(row.Spans, func(a, b plugins.ChartSpan) int {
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

func (pl planner) spanState(read logRead, place bsds.Entry) plugins.SpanState {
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
func betterSpan(a, b plugins.ChartSpan) plugins.ChartSpan {
	order := []plugins.SpanState{plugins.SpanMissing, plugins.SpanExpiring, plugins.SpanArchive, plugins.SpanActive}
	if slices.Index(order, b.State) > slices.Index(order, a.State) {
		return b
	}
	return a
}
