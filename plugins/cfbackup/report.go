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
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file builds the objects and the chart that describe a plan in the report. It uses
// these terms:
//   - An image is the copy of a structure that a backup writes to a member's log.
//   - The dedicated member is the one that normally takes the backups. A fallback member
//     takes them if it cannot.
//   - A recovery set is the page sets, archive logs and Db2 backup table that were
//     shipped to a disaster recovery site.
//   - The BSDS is a member's inventory of its log data sets, and an RBA is a byte
//     position in its log.

// Kinds of report object.
const (
	kindRecovery    = "recovery" // summary for the whole group
	kindStructure   = "structure"
	kindMember      = "member" // a member configured to take backups
	kindRecoverySet = "recovery-set"
)

// objects returns the group summary, followed by the structures, the backup members and
// the shipped recovery set.
func (pl planner) objects(sched schedule) []sdk.Object {
	overall, reason := pl.groupReadiness()
	all := []sdk.Object{{
		Kind: kindRecovery, Name: pl.group.Name, Verdict: overall.String(), Reason: "RECOVER would succeed now: " + overall.String() + "; " + reason,
		Attributes: map[string]string{
			"protects": "persistent messages only",
			"advice":   "name all failed structures in one RECOVER command, so that each log is read only once",
		},
	}}
	for _, plan := range sched.structures {
		all = append(all, pl.structureObject(plan))
	}
	for i, member := range sched.candidates {
		all = append(all, pl.memberObject(member, i == 0 && member.name == pl.dedicatedMember()))
	}
	if set, ok := pl.shippedSet(); ok {
		all = append(all, set.object(pl.group.Name))
	}
	return all
}

// attributeMap holds the attributes of a report object. Empty values are omitted.
type attributeMap map[string]string

func (m attributeMap) add(name, value string) {
	if value != "" {
		m[name] = value
	}
}

func (m attributeMap) addNumber(name string, n zos.Number) {
	if n.Known {
		m[name] = strconv.FormatInt(n.Value, 10)
	}
}

// structureObject returns the report object of a structure. Its verdict says whether a
// recovery would succeed now.
func (pl planner) structureObject(plan structurePlan) sdk.Object {
	s := plan.structure
	attrs := attributeMap{}
	attrs.addNumber("cflevel", s.Defined.Level)
	attrs.add("recover", s.Defined.Recover.String())
	attrs.add("recauto", s.Defined.Recauto.String())
	attrs.add("cfconlos", s.Defined.Conlos)
	attrs.add("status", string(s.Status))
	attrs.addNumber("size_used", s.SizeUsed)
	attrs.addNumber("entries_used", s.EntriesUsed)
	isFirstRound := pl.request.Round <= 1 // the plugin plans again after the backups, only to report their result
	if isFirstRound {
		attrs.add("this_run", string(plan.disposition))
	}
	attrs.add("backed_up_on", plan.member)
	object := sdk.Object{Kind: kindStructure, Name: s.Name, Attributes: attrs}
	r, ok := pl.readiness[s.Name]
	if !ok {
		object.Verdict, object.Reason = string(notRecoverable), plan.reason
		return object
	}
	if isFirstRound {
		attrs.add("this_run_why", plan.reason)
	}
	attrs.add("image_estimate", plan.image.String())
	pl.addBackupAttributes(attrs, s, r)
	object.Verdict, object.Reason = r.answer.String(), strings.Join(r.reasons, "; ")
	if object.Reason == "" {
		object.Reason = "all logs that RECOVER needs are available"
	}
	return object
}

// addBackupAttributes adds the last backup and what a recovery from it would read.
func (pl planner) addBackupAttributes(attrs attributeMap, s zos.Structure, r readiness) {
	attrs.add("recover_now", pl.describeRecover(s))
	if s.Status == zos.Failed || len(failedDataSetOwners(pl.group, s.Name)) > 0 {
		attrs.add("recover_command", pl.recoverCommand(s))
	}
	b := s.Backup
	if !b.Taken() {
		return
	}
	attrs.add("backup_ended", b.EndedAt.String())
	if r.hasAge {
		attrs.add("backup_age", formatDuration(r.age))
		attrs.addNumber("backup_age_seconds", zos.KnownNumber(int64(r.age.Seconds())))
	}
	attrs.add("backup_by", b.QueueManager)
	attrs.add("backup_start", b.Start.String())
	attrs.add("backup_end", b.End.String())
	attrs.addNumber("backup_size", b.SizeMB)
	attrs.add("image_in", imageLocation(r))
	attrs.add("logs_from", r.startLRSN.String())
	var names []string
	for _, memberLog := range r.requiredLogs {
		names = append(names, memberLog.member)
	}
	attrs.add("logs_of", strings.Join(names, ","))
	if r.hasBytes {
		attrs.add("log_to_read", recoverypoint.BytesRoundedUp(r.bytes))
		attrs.add("minutes", formatMinutes(r.duration))
		attrs.add("recovery_minutes", formatMinutes(r.duration))
	}
	attrs.add("risk", strings.Join(r.risks, "; "))
}

// formatMinutes returns d in whole minutes. It rounds up, so that the recovery time is
// never understated.
func formatMinutes(d time.Duration) string {
	return strconv.FormatInt(int64((d+time.Minute-1)/time.Minute), 10)
}

// imageLocation returns the kinds of log that hold the image.
func imageLocation(r readiness) string {
	active, archived := false, false
	for _, dataSet := range r.imageLogs {
		active = active || !dataSet.Archived
		archived = archived || dataSet.Archived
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
	return "not failed, so RECOVER does not apply (CSQE102E)"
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

// memberObject returns the report object of a member that is configured to take backups.
// isDedicated is false for a fallback member.
func (pl planner) memberObject(member candidate, isDedicated bool) sdk.Object {
	attrs := attributeMap{}
	for _, c := range member.checks {
		attrs.add(strings.ReplaceAll(strings.ToLower(c.name), " ", "_"), c.detail)
	}
	attrs.add("role", map[bool]string{true: "takes the backups", false: "stand-in"}[isDedicated])
	attrs.add("active_log_room", member.space.String())
	attrs.add("application_traffic", describeTraffic(pl.group, member.name))
	if m, ok := pl.group.Member(member.name); ok && member.name == pl.dedicatedMember() {
		attrs.add("applications", listApplications(m))
	}
	object := sdk.Object{Kind: kindMember, Name: member.name, Attributes: attrs, Verdict: "can take backups"}
	if !member.isEligible() {
		object.Verdict, object.Reason = "can't take backups", member.problems()
	}
	return object
}

// object returns the report object of a shipped recovery set.
func (s recoverySet) object(group string) sdk.Object {
	attrs := attributeMap{"copied": s.tableCopiedAt.Format(time.RFC3339)}
	attrs.add("logs_from", s.fromLRSN.String())
	for name, note := range s.shippedNotes {
		attrs.add("from_"+name, note.Position)
	}
	object := sdk.Object{Kind: kindRecoverySet, Name: group, Attributes: attrs, Reason: s.reason}
	object.Verdict = map[answer]string{yes: "valid", no: "invalid", notKnown: "not known"}[s.logsAvailable]
	if object.Reason == "" {
		object.Reason = "the logs needed by the shipped backups are available"
	}
	return object
}

// maxSpans limits a member's chart row to its newest spans. A span is the bar that shows
// one log data set.
const maxSpans = 100

// charts returns a timeline of what a recovery would read: the time since each
// structure's backup, and each member's log data sets for that time.
func (pl planner) charts() []sdk.Chart {
	if pl.group.Observed.IsZero() {
		return nil
	}
	chart := sdk.Chart{Kind: sdk.ChartWindow, Title: "Logs needed to recover all structures", To: pl.group.Observed}
	longest := map[string]requiredLog{} // by member, the longest part of its log that any structure requires
	for _, s := range pl.group.Structures {
		r, ok := pl.readiness[s.Name]
		if !ok {
			continue
		}
		chart.Rows = append(chart.Rows, pl.structureRow(s, r))
		for _, memberLog := range r.requiredLogs {
			if previous, ok := longest[memberLog.member]; !ok || len(memberLog.dataSets) > len(previous.dataSets) {
				longest[memberLog.member] = memberLog
			}
		}
	}
	for _, m := range pl.group.Members {
		if memberLog, ok := longest[m.Name]; ok {
			chart.Rows = append(chart.Rows, pl.logRow(memberLog))
		}
	}
	if len(chart.Rows) == 0 {
		return nil
	}
	return []sdk.Chart{chart}
}

// structureRow returns the chart row of a structure: its image and the log needed since.
func (pl planner) structureRow(s zos.Structure, r readiness) sdk.ChartRow {
	row := sdk.ChartRow{Kind: "structure", Name: s.Name, Text: r.answer.String()}
	ended := pl.clock.toTime(s.Backup.EndedAt)
	if !s.Backup.Taken() || ended.IsZero() {
		return row
	}
	started := ended
	// Message CSQE120 reports the start of a backup. Without it, the image is drawn at
	// the end time.
	for _, e := range pl.group.EventsOf("CSQE120") {
		if at := pl.clock.toTime(e.At); e.Structure == s.Name && e.Member == s.Backup.QueueManager && e.Values["RBA"] == s.Backup.Start.String() && !at.After(ended) {
			started = at
		}
	}
	row.Text += fmt.Sprintf(", image on %s", s.Backup.QueueManager)
	neededFrom, known := r.startLRSN.Time()
	if !known || neededFrom.After(started) {
		neededFrom = started
	}
	row.Spans = []sdk.ChartSpan{
		{From: neededFrom.In(pl.clock.zone), To: pl.clock.now, State: sdk.SpanNeeded},
		{From: started, To: ended, State: sdk.SpanImage},
	}
	return row
}

// logRow returns the chart row of a member's needed log data sets, with one span per
// range of the log. A range that is in both an active log and an archive log is shown as
// active: that copy is safe, because MQ does not overwrite an active log before archiving
// it.
func (pl planner) logRow(memberLog requiredLog) sdk.ChartRow {
	row := sdk.ChartRow{Kind: "log", Name: memberLog.member, Text: memberLog.state.String()}
	if memberLog.reason != "" {
		row.Text += ": " + memberLog.reason
	}
	spanIndex := map[bsds.RBA]int{} // by start RBA
	for _, entry := range memberLog.dataSets {
		span := sdk.ChartSpan{From: entry.Log.StartTime, To: entry.Log.EndTime, State: pl.spanState(memberLog, entry), Text: entry.Log.DataSet}
		if i, ok := spanIndex[entry.Log.Start]; ok {
			row.Spans[i] = moreAvailableSpan(row.Spans[i], span)
			continue
		}
		spanIndex[entry.Log.Start] = len(row.Spans)
		row.Spans = append(row.Spans, span)
	}
	slices.SortStableFunc(row.Spans, func(a, b sdk.ChartSpan) int {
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

// spanState returns how a log data set is shown in the chart.
func (pl planner) spanState(memberLog requiredLog, entry bsds.Entry) sdk.SpanState {
	if !entry.Archived {
		return sdk.SpanActive
	}
	m, ok := pl.group.Member(memberLog.member)
	if !ok {
		return sdk.SpanMissing
	}
	// Missing means not found in the catalog, which is normal for an uncatalogued data set.
	if slices.Contains(m.Archives.Missing, entry.Log.DataSet) && entry.Log.Catalogued != bsds.No {
		return sdk.SpanMissing
	}
	if _, expires := memberLog.expires[entry.Log.DataSet]; expires {
		return sdk.SpanExpiring
	}
	return sdk.SpanArchive
}

// moreAvailableSpan takes the spans of two copies of the same log range and returns the
// one whose state is better, because a recovery needs only one copy.
func moreAvailableSpan(a, b sdk.ChartSpan) sdk.ChartSpan {
	worstToBest := []sdk.SpanState{sdk.SpanMissing, sdk.SpanExpiring, sdk.SpanArchive, sdk.SpanActive}
	if slices.Index(worstToBest, b.State) > slices.Index(worstToBest, a.State) {
		return b
	}
	return a
}
