package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/repeat"
)

// segmentRange is one or more segments of a queue manager, oldest first, that have the
// same verdict for the same reason, and the same mark.
type segmentRange []record.Segment

// contiguousRanges cuts segments into the fewest ranges, preserving their order.
func contiguousRanges(segments []record.Segment) [][]record.Segment {
	return repeat.Split(segments, func(a, b record.Segment) bool { return rangeKey(a) == rangeKey(b) })
}

// shortRanges is like contiguousRanges. On z/OS, where the two copies of each archive log
// alternate and often have different verdicts, a range need not be contiguous.
func shortRanges(platform string, segments []record.Segment) [][]record.Segment {
	if mq.Platform(platform) == mq.ZOS {
		return repeat.Group(segments, rangeKey)
	}
	return contiguousRanges(segments)
}

func rangeKey(s record.Segment) [6]string {
	return [6]string{s.QueueManager, s.Library, s.Verdict, s.Reason, s.Explanation, string(s.Afterwards)}
}

func (r segmentRange) name() string { return formatRange(r[0].Name, r[len(r)-1].Name) }

// timestampQualifiers matches the date and time in an archive log's name (TSTAMP).
var timestampQualifiers = lazyregexp.New(`\.[DE]\d{5,7}\.T\d{7}\.`)

// shortName is like name, but shortens data set names: it masks their date and time, and
// does not repeat their leading qualifiers.
func (r segmentRange) shortName() string {
	first := timestampQualifiers.ReplaceAllString(r[0].Name, ".**.")
	last := timestampQualifiers.ReplaceAllString(r[len(r)-1].Name, ".**.")
	shared := 0
	for i := 0; first != last && i < min(len(first), len(last)) && first[i] == last[i]; i++ {
		if first[i] == '.' {
			shared = i + 1
		}
	}
	return formatRange(first, last[shared:])
}

// count formats the number of segments. For missing ones it is a lower bound, because mqhk
// may not know all of them.
func (r segmentRange) count() string {
	if len(r) > 1 && (r[0].Verdict == recovery.Lost.String() || r[0].Verdict == record.VerdictAbsent) {
		return "at least " + strconv.Itoa(len(r))
	}
	return strconv.Itoa(len(r))
}

func (r segmentRange) size() string {
	var bytes int64
	for _, s := range r {
		bytes += s.Bytes
	}
	return formatSize(bytes)
}

func formatRange(first, last string) string {
	if first == last {
		return first
	}
	return first + " .. " + last
}

// formatSize formats the size of segments. They are never empty, so 0 means that the size
// is unknown or that they are not on the system.
func formatSize(bytes int64) string {
	if bytes == 0 {
		return "-"
	}
	return humanize.Bytes(bytes)
}

// Results for a segment that an apply did not delete as planned.
const (
	notDeleted    = "NOT deleted"
	resultUnknown = "UNKNOWN"
)

func verdictCell(verdict string) cell {
	switch kind := recovery.ParseVerdictKind(verdict); {
	case strings.HasSuffix(verdict, notDeleted) || strings.HasSuffix(verdict, resultUnknown) || kind.Deletes() || kind == recovery.Defer:
		return styled(toneWarning, verdict)
	case kind == recovery.Lost:
		return styled(toneError, verdict)
	case kind == recovery.Archived || kind == recovery.Archive || verdict == record.VerdictAbsent:
		return styled(toneDim, verdict)
	}
	return styled(toneGood, verdict)
}

// resultTexts has the results that a table shows in place of the verdict. For the others, the verdict says more.
var resultTexts = map[record.Result]string{
	record.Deleted:            "deleted",
	record.ArchivedAndDeleted: "archived, deleted",
	record.Archived:           "archived",
	record.Migrated:           "migrated",
	record.RemovedByMQ:        "removed by MQ",
	record.ArchivedAndRemoved: "archived, removed by MQ",
	record.NotDeleted:         notDeleted,
	record.ArchivedNotDeleted: "archived, " + notDeleted,
	record.ResultUnknown:      resultUnknown,
	record.ArchivedAndUnknown: "archived, " + resultUnknown,
}

// segmentResults returns a copy of the plan's segments, and the heading for their verdicts.
// After an apply, a verdict is replaced with what became of the segment.
func segmentResults(plan record.Target, isDryRun bool) (segments []record.Segment, heading string) {
	segments = slices.Clone(plan.Segments)
	if isDryRun {
		return segments, "verdict"
	}
	for i, s := range segments {
		segments[i].Verdict = cmp.Or(resultTexts[s.Result], s.Verdict)
		switch {
		case s.Result == record.Absent && s.Verdict == recovery.Archived.String(): // "archived" would mean by this apply
			segments[i].Verdict = "in store only"
		case s.Result.IsRemovedByMQ(): // the plan's reason for keeping the segment no longer applies
			segments[i].Reason = ""
			segments[i].Explanation = "the queue manager no longer needed it"
		case s.Result.IsDeleted() && record.IsReasonToNeedCopy(s.Reason) && !s.CopyIsNeeded:
			segments[i].Explanation = "needed for recovery at that time, so archived before deletion"
		}
	}
	return segments, "result"
}

// isBlocked reports whether a finding of the plan prevents the deletion of s. The reason
// of such a segment is the finding's code.
func isBlocked(plan record.Target, s record.Segment) bool {
	return slices.ContainsFunc(plan.Findings, func(f finding.Finding) bool { return f.BlocksDeletion && string(f.Code) == s.Reason }) &&
		s.Verdict == recovery.Defer.String()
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

// segmentSummary has one short row for each range. If there are too many to show, missing
// segments that are needed come first, and kept and absent ones last.
func segmentSummary(plan record.Target, isDryRun bool) table {
	segments, heading := segmentResults(plan, isDryRun)
	for i, s := range plan.Segments {
		switch {
		case s.Result.IsRemoval():
		case isBlocked(plan, s):
			segments[i].Explanation = "deletion blocked; see above"
		case s.Verdict == recovery.ArchiveDelete.String() && lacksStore(plan):
			segments[i].Explanation = "waiting for a store"
		case s.Verdict == recovery.Keep.String():
			segments[i].Explanation = cmp.Or(shortReasons[s.Reason], s.Explanation)
		}
	}
	ranges := shortRanges(plan.Platform, segments)
	if len(ranges) > maxSummaryRows {
		slices.SortStableFunc(ranges, func(a, b []record.Segment) int { return rank(a[0]) - rank(b[0]) })
	}
	t := table{Header: []string{humanize.Plural(segmentNoun(plan.Platform)), "count", "size", heading, "reason"}, Numeric: numeric(1, 2)}
	for _, alike := range ranges {
		r := segmentRange(alike)
		t.Rows = append(t.Rows, append(row(r.shortName(), r.count(), r.size()), verdictCell(r[0].Verdict), plain(cmp.Or(r[0].Explanation, r[0].Reason))))
	}
	addRemovalColumn(&t, ranges)
	return t
}

// rank orders the rows of a table that is cut short.
func rank(s record.Segment) int {
	switch {
	case s.Verdict == recovery.Lost.String() || strings.HasSuffix(s.Verdict, resultUnknown):
		return -1
	case s.Verdict == recovery.Keep.String() && s.Afterwards == "":
		return 1
	case s.Verdict == record.VerdictAbsent:
		return 2
	}
	return 0
}

// addSegments adds the table of all ranges, with full names and reasons.
func addSegments(d *document, plan record.Target, isDryRun bool) {
	segments, heading := segmentResults(plan, isDryRun)
	noun := segmentNoun(plan.Platform)
	for _, log := range repeat.Split(segments, func(a, b record.Segment) bool { return a.QueueManager == b.QueueManager && a.Library == b.Library }) {
		t := table{Header: []string{noun, "count", "size", "state", heading, "reason"}, Numeric: numeric(1, 2)}
		ranges := contiguousRanges(log)
		for _, alike := range ranges {
			r := segmentRange(alike)
			states := repeat.Distinct(alike, func(s record.Segment) string { return s.State })
			t.Rows = append(t.Rows, append(row(r.name(), r.count(), r.size(), strings.Join(states, ", ")), verdictCell(r[0].Verdict), plain(joinTexts(": ", r[0].Reason, r[0].Explanation))))
		}
		addRemovalColumn(&t, ranges)
		title := joinTexts(" in library ", capitalize(humanize.Plural(noun))+" of "+log[0].QueueManager, log[0].Library)
		d.addTableSection(title+", oldest first", t)
	}
}

// joinTexts joins the texts that are not empty.
func joinTexts(separator string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), separator)
}

// verdictComparison shows the verdicts of several policies side by side, with one row for
// each range of segments that every policy treats alike.
func verdictComparison(g planGroup) table {
	first := g.Plans[0]
	t := table{Header: []string{humanize.Plural(segmentNoun(first.Platform)), "count"}, Numeric: numeric(1)}
	id := func(s record.Segment) [3]string { return [3]string{s.QueueManager, s.Library, s.Name} }
	verdicts := map[[3]string][]cell{}
	for i, plan := range g.Plans {
		t.Header = append(t.Header, g.label(plan))
		t.flexible = append(t.flexible, i+2)
		for _, s := range plan.Segments {
			c := verdictCell(s.Verdict)
			switch {
			case s.Afterwards != "":
				c = styled(toneWarning, c.Text+", then "+removalTexts[s.Afterwards])
			case isBlocked(plan, s):
				c.Text += " (blocked)"
			case s.Verdict == recovery.Keep.String() || s.Verdict == recovery.Defer.String():
				c.Text += " (" + strings.TrimPrefix(s.Reason, "needed-") + ")"
			}
			if verdicts[id(s)] == nil {
				verdicts[id(s)] = slices.Repeat(row("-"), len(g.Plans))
			}
			verdicts[id(s)][i] = c
		}
	}
	// End a range wherever any policy's verdict changes.
	segments := slices.Clone(first.Segments)
	for i, s := range segments {
		segments[i].Reason = ""
		segments[i].Explanation = fmt.Sprint(verdicts[id(s)])
	}
	for _, r := range shortRanges(first.Platform, segments) {
		t.Rows = append(t.Rows, append(row(segmentRange(r).shortName(), segmentRange(r).count()), verdicts[id(r[0])]...))
	}
	return t
}
