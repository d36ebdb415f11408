package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file builds the part of the summary that is shown only if a run has a single
// target: its recovery points, segment ranges, other objects and commands.

// maxSummaryRows limits the length of each of these tables.
const maxSummaryRows = 15

func addTargetSummary(d *document, rec record.Record, o overview) {
	var objects []record.Object
	for _, g := range summary.GroupTargets(rec.Targets) {
		g.Plans = slices.DeleteFunc(g.Plans, func(p record.Target) bool { return p.Error != "" && len(p.Actions) == 0 })
		switch {
		case len(g.Plans) == 0:
		case summary.HasNoLog(g.Plans[0]):
			objects = append(objects, g.Plans[0].Objects...)
		case o.alternatives && g.HasAlternatives():
			addShortTable(d, pointSummary(g.Plans[0]))
			addShortTable(d, verdictComparison(g))
		default:
			for _, plan := range g.Plans {
				addShortTable(d, pointSummary(plan))
				addShortTable(d, rangeSummary(plan, rec.DryRun))
			}
		}
	}
	addShortTable(d, objectSummary(objects))
	if !o.alternatives {
		addShortTable(d, commandSummary(rec.Targets))
	}
}

// addShortTable adds at most maxSummaryRows rows of t.
func addShortTable(d *document, t table) {
	if len(t.rows) == 0 {
		return
	}
	total := len(t.rows)
	t.rows, t.compact = t.rows[:min(total, maxSummaryRows)], true
	d.addBreak()
	d.addTable(t)
	if total > len(t.rows) {
		d.addList([][]cell{{styled(toneDim, fmt.Sprintf("%s not shown; add --verbose", humanize.Count(total-len(t.rows), "more row")))}})
	}
}

// pointSummary has one row for each segment that contains recovery points.
func pointSummary(plan record.Target) table {
	switch {
	case len(plan.Segments) == 0 && len(plan.Recovery.Needs) == 0:
		return table{} // a finding says why
	case mq.Platform(plan.Platform) == mq.ZOS:
		return memberPointSummary(plan)
	}
	t := table{header: []string{"recovery point", segmentNoun(plan.Platform), "source"}}
	location := func(p summary.NamedPoint) string {
		if p.Point == nil {
			return ""
		}
		return cmp.Or(p.Point.Segment, p.Point.Position, "-")
	}
	for _, together := range repeat.Group(summary.RecoveryPoints(plan), location) {
		kinds := repeat.Distinct(together, func(p summary.NamedPoint) string { return p.Name })
		cells := []cell{plain(strings.Join(kinds, ", ")), styled(toneWarning, "unknown"), plain("")}
		if first := together[0]; first.Point != nil {
			cells[1], cells[2] = plain(location(first)), plain(first.Point.Source)
		}
		t.rows = append(t.rows, cells)
	}
	return t
}

// lastQualifiers matches the end of a log data set's name that identifies it within a
// member's log: the sequence number of an archive log, or else two qualifiers.
var lastQualifiers = lazyregexp.New(`A\d{7}$|[^.]+\.[^.]{1,7}$|[^.]+$`)

// memberPointSummary shows, for each z/OS queue manager, the log data set
// with its oldest recovery point of each kind.
func memberPointSummary(plan record.Target) table {
	age := map[string]int{} // 0 for a data set that is not listed, which counts as the oldest
	for i, s := range plan.Segments {
		age[s.Name] = i + 1
	}
	t := table{header: []string{"recovery points"}}
	kinds := repeat.Group(plan.Recovery.Needs, func(p record.Point) string { return p.Kind })
	for i, points := range kinds {
		t.header, t.flexible = append(t.header, points[0].Kind), append(t.flexible, i+1)
	}
	for _, segments := range repeat.Group(plan.Segments, func(s record.Segment) string { return s.QueueManager }) {
		member := segments[0].QueueManager
		cells := row(member)
		for _, points := range kinds {
			text := "-"
			if own := slices.DeleteFunc(slices.Clone(points), func(p record.Point) bool { return p.QueueManager != member }); len(own) > 0 {
				oldest := slices.MinFunc(own, func(a, b record.Point) int { return age[a.Segment] - age[b.Segment] })
				text = cmp.Or(lastQualifiers.FindString(oldest.Segment), "unknown")
			}
			cells = append(cells, plain(text))
		}
		t.rows = append(t.rows, cells)
	}
	if len(kinds) == 0 {
		return table{}
	}
	return t
}

// rangeSummary has one row for each range of segments with the same verdict and reason.
// If there are too many to show, missing segments come first and kept ones last.
func rangeSummary(plan record.Target, isDryRun bool) table {
	t := table{header: []string{humanize.Plural(segmentNoun(plan.Platform)), "count", "size", "verdict", "reason"}, rightAligned: []int{1, 2}}
	segments := slices.Clone(plan.Segments)
	for i, s := range segments {
		segments[i].Explanation = shortReason(s)
		if s.Verdict == recovery.ArchiveDelete.String() && lacksStore(plan) {
			segments[i].Explanation = "waiting for a store"
		}
	}
	if !isDryRun {
		t.header[3] = "result"
		replaceVerdictsWithResults(segments, plan.Actions)
	}
	ranges := summaryRanges(plan.Platform, segments)
	if len(ranges) > maxSummaryRows {
		rank := map[string]int{recovery.Lost.String(): -1, resultUnknown: -1, recovery.Keep.String(): 1}
		slices.SortStableFunc(ranges, func(a, b segmentRange) int { return rank[a.Verdict] - rank[b.Verdict] })
	}
	for _, r := range ranges {
		t.rows = append(t.rows, []cell{
			plain(shortRange(r.First, r.Last)), plain(formatRangeCount(r)), plain(segmentSize(r.Bytes)),
			styled(verdictTone(r.Verdict), r.Verdict), plain(r.Explanation),
		})
	}
	return t
}

// replaceVerdictsWithResults replaces each verdict that calls for an action with what an
// apply did.
func replaceVerdictsWithResults(segments []record.Segment, actions []record.Action) {
	type key struct {
		kind             sdk.Kind
		manager, segment string
	}
	outcomes := make(map[key]sdk.State, len(actions))
	for _, a := range actions {
		_, name := mq.SplitPath(a.Object)
		outcomes[key{a.Kind, a.QueueManager, name}] = summary.Outcome(a)
	}
	for i, s := range segments {
		deletion := outcomes[key{sdk.KindDelete, s.QueueManager, s.Name}]
		archived, deleted := outcomes[key{sdk.KindArchive, s.QueueManager, s.Name}] == sdk.Done, deletion == sdk.Done
		switch kind := recovery.ParseVerdictKind(s.Verdict); {
		case deletion == sdk.Unknown || deletion == sdk.Pending:
			segments[i].Verdict = resultUnknown
		case archived && deleted:
			segments[i].Verdict = "archived, deleted"
		case deleted:
			segments[i].Verdict = "deleted"
		case archived:
			segments[i].Verdict = "archived"
		case kind == recovery.Delete || kind == recovery.ArchiveDelete:
			segments[i].Verdict = notDeleted
		}
	}
}

// Results for a segment that an apply did not delete as planned.
const (
	notDeleted    = "NOT deleted"
	resultUnknown = "UNKNOWN"
)

// summaryRanges is like segmentRanges. On z/OS, where the two copies of each archive log
// alternate and often have different verdicts, a range need not be contiguous.
func summaryRanges(platform string, segments []record.Segment) []segmentRange {
	if mq.Platform(platform) == mq.ZOS {
		segments = slices.Concat(repeat.Group(segments, func(s record.Segment) [3]string { return [3]string{s.QueueManager, s.Verdict, s.Explanation} })...)
	}
	return segmentRanges(segments)
}

// shortReasons replaces explanations that are long, or that repeat the table of recovery
// points.
var shortReasons = map[string]string{
	"needed-restart":      "needed for a restart",
	"needed-media":        "needed for media recovery",
	"needed-page-set":     "needed to recover page sets",
	"needed-structure":    "needed to recover structures",
	"needed-unit-of-work": "needed by an open unit of work",
	"other-copy":          "other copy; in a later run",
}

// shortReason returns the reason for a segment's verdict, without the details that a
// summary shows elsewhere.
func shortReason(s record.Segment) string {
	if isBlocked(s) {
		return "deletion blocked; see above"
	}
	if s.Verdict == recovery.Keep.String() && shortReasons[s.Reason] != "" {
		return shortReasons[s.Reason]
	}
	return cmp.Or(s.Explanation, s.Reason)
}

// isBlocked reports whether a critical finding prevents the deletion of a segment.
func isBlocked(s record.Segment) bool {
	return strings.HasPrefix(s.Explanation, recovery.BlockedPrefix)
}

// timestampQualifiers matches the date and time in an archive log's name (TSTAMP).
var timestampQualifiers = lazyregexp.New(`\.[DE]\d{5,7}\.T\d{7}\.`)

// shortRange is like formatRange, but shortens data set names: it masks their date and
// time, and does not repeat their leading qualifiers.
func shortRange(first, last string) string {
	first, last = timestampQualifiers.ReplaceAllString(first, ".**."), timestampQualifiers.ReplaceAllString(last, ".**.")
	if first == last {
		return first
	}
	return first + " .. " + strings.TrimPrefix(last, sharedQualifiers(first, last))
}

// sharedQualifiers returns the longest common prefix of a and b that ends with a dot.
func sharedQualifiers(a, b string) string {
	end := 0
	for i := 0; i < min(len(a), len(b)) && a[i] == b[i]; i++ {
		if a[i] == '.' {
			end = i + 1
		}
	}
	return a[:end]
}

// verdictComparison shows the verdicts of several policies side by side, with one row for
// each range of segments that every policy treats alike.
func verdictComparison(g summary.Group) table {
	t := table{header: []string{humanize.Plural(segmentNoun(g.Plans[0].Platform)), "count"}, rightAligned: []int{1}}
	type name struct{ manager, library, segment string }
	verdicts := map[name][]cell{}
	for i, plan := range g.Plans {
		t.header, t.flexible = append(t.header, g.Label(plan)), append(t.flexible, i+2)
		for _, s := range plan.Segments {
			key := name{s.QueueManager, s.Library, s.Name}
			if verdicts[key] == nil {
				verdicts[key] = slices.Repeat(row("-"), len(g.Plans))
			}
			verdicts[key][i] = shortVerdict(s)
		}
	}
	// Make segmentRanges split wherever any policy's verdict changes.
	segments := slices.Clone(g.Plans[0].Segments)
	for i, s := range segments {
		segments[i].Explanation = fmt.Sprint(verdicts[name{s.QueueManager, s.Library, s.Name}])
	}
	for _, r := range summaryRanges(g.Plans[0].Platform, segments) {
		t.rows = append(t.rows, append(row(shortRange(r.First, r.Last), formatRangeCount(r)), verdicts[name{r.QueueManager, r.Library, r.First}]...))
	}
	return t
}

// shortVerdict returns a segment's verdict, with the reason code if the segment stays.
func shortVerdict(s record.Segment) cell {
	c := styled(verdictTone(s.Verdict), s.Verdict)
	switch kind := recovery.ParseVerdictKind(s.Verdict); {
	case isBlocked(s):
		c.text += " (blocked)"
	case kind == recovery.Keep || kind == recovery.Defer:
		c.text += " (" + strings.TrimPrefix(s.Reason, "needed-") + ")"
	}
	return c
}

// objectSummary has one row for each set of objects of the same kind, verdict and reason.
// It shortens the text in objects.
func objectSummary(objects []record.Object) table {
	t := table{header: []string{"objects", "verdict", "details"}}
	for i, o := range objects {
		switch {
		case o.Kind == "structure" && o.Verdict == "yes":
			objects[i].Verdict, objects[i].Reason = "recoverable", ""
		case o.Kind == "structure" && o.Attributes["recover"] == "NO":
			objects[i].Reason = "RECOVER(NO), so messages are lost in a failure"
		}
	}
	for _, alike := range repeat.Group(objects, func(o record.Object) [3]string { return [3]string{o.Kind, o.Verdict, o.Reason} }) {
		first := alike[0]
		if first.Kind == "recovery" && first.Verdict == "yes" {
			continue // the table of targets already says so
		}
		var names []string
		for _, object := range alike {
			names = append(names, describeObject(object))
		}
		kind, details := first.Kind, abbreviateList(names)
		if len(alike) > 1 {
			kind = humanize.Count(len(alike), kind)
		}
		if first.Reason != "" {
			details += ": " + first.Reason
		}
		t.rows = append(t.rows, row(kind, label(first.Verdict), details))
	}
	return t
}

// describeObject returns an object's name with its most important attribute.
func describeObject(object record.Object) string {
	name := object.Name
	if object.Kind == "data-set" && object.Owner != "" { // each member has one per structure
		name += "/" + object.Owner
	}
	if age := describeBackupAge(object); age != "" {
		return name + " (backup " + age + " old)"
	}
	if used := object.Attributes["used_percent"]; used != "" {
		return name + " (" + used + "% used)"
	}
	return name
}

// commandSummary lists the actions that do not handle a segment, such as backups and
// media images.
func commandSummary(plans []record.Target) table {
	t := table{header: []string{"action", "outcome", "details"}}
	for _, plan := range plans {
		for _, action := range plan.Actions {
			if state := summary.Outcome(action); !isSegmentAction(action) {
				details := cmp.Or(action.Command, strings.Trim(action.Object+": "+action.Reason, ": "))
				t.rows = append(t.rows, []cell{plain(string(action.Kind)), styled(outcomeTone(state), string(state)), plain(details)})
			}
		}
	}
	return t
}
