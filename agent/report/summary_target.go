package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxSummaryRows limits the length of each table in the summary of a target.
const maxSummaryRows = 15

// addTargetSummary adds what a summary shows if a run has a single target: its recovery
// points, segment ranges, other objects and commands.
func (o overview) addTargetSummary(d *document) {
	var objects []record.Object
	for _, g := range groupPlans(o.Targets) {
		g.Plans = slices.DeleteFunc(g.Plans, hasNoPlan)
		switch {
		case len(g.Plans) == 0:
		case g.Plans[0].HasNoLog():
			objects = append(objects, g.Plans[0].Objects...)
		case o.DryRun && g.hasAlternatives():
			addShortTable(d, pointSummary(g.Plans[0]))
			addShortTable(d, verdictComparison(g))
		default:
			for _, plan := range g.Plans {
				addShortTable(d, pointSummary(plan))
				addShortTable(d, segmentSummary(plan, o.IsDryRun(plan)))
			}
		}
	}
	addShortTable(d, probeTable(objects))
	addShortTable(d, objectSummary(slices.DeleteFunc(objects, isProbe)))
	addShortTable(d, commandSummary(o.Targets, o.hasAlternatives))
}

// hasNoPlan reports whether a task failed before it had planned anything.
func hasNoPlan(plan record.Target) bool { return plan.Error != "" && len(plan.Actions) == 0 }

// addShortTable adds at most maxSummaryRows rows of t.
func addShortTable(d *document, t table) {
	total := len(t.Rows)
	if total == 0 {
		return
	}
	t.Rows = t.Rows[:min(total, maxSummaryRows)]
	d.addBreak()
	d.addTable(t)
	if total > len(t.Rows) {
		d.addList([][]cell{{styled(toneDim, humanize.Count(total-len(t.Rows), "more row")+" not shown; add --verbose")}})
	}
}

// pointSummary has one row for each segment that contains recovery points.
func pointSummary(plan record.Target) table {
	switch {
	case len(plan.Segments) == 0 && len(plan.Recovery.Points) == 0:
		return table{} // a finding says why
	case mq.Platform(plan.Platform) == mq.ZOS:
		return memberPointSummary(plan)
	}
	t := table{Header: []string{"recovery point", segmentNoun(plan.Platform), "source"}}
	location := func(p namedPoint) string {
		if p.Point == nil {
			return ""
		}
		return cmp.Or(p.Point.Segment, p.Point.Position, "-")
	}
	for _, together := range repeat.Group(recoveryPoints(plan), location) {
		kinds := repeat.Distinct(together, func(p namedPoint) string { return p.Name })
		cells := []cell{plain(strings.Join(kinds, ", ")), styled(toneWarning, "unknown"), plain("")}
		if first := together[0]; first.Point != nil {
			cells[1] = plain(location(first))
			cells[2] = plain(first.Point.Source)
		}
		t.Rows = append(t.Rows, cells)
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
	t := table{Header: []string{"recovery points"}}
	kinds := repeat.Group(plan.Recovery.Points, func(p record.Point) string { return p.Kind })
	for i, points := range kinds {
		t.Header = append(t.Header, points[0].Kind)
		t.flexible = append(t.flexible, i+1)
	}
	for _, segments := range repeat.Group(plan.Segments, func(s record.Segment) string { return s.QueueManager }) {
		member := segments[0].QueueManager
		cells := row(member)
		for _, points := range kinds {
			text := "-"
			if own := slices.DeleteFunc(slices.Clone(points), func(p record.Point) bool { return p.QueueManager != member }); len(own) > 0 {
				oldest := slices.MinFunc(own, func(a, b record.Point) int { return age[a.Segment] - age[b.Segment] })
				text = cmp.Or(lastQualifiers.FindString(oldest.Segment), "unknown")
				if oldest.Kind == recovery.Hold.String() && oldest.Segment == "" {
					text = "whole log"
				}
			}
			cells = append(cells, plain(text))
		}
		t.Rows = append(t.Rows, cells)
	}
	if len(kinds) == 0 {
		return table{}
	}
	return t
}

// objectSummary has one row for each set of objects of the same kind, verdict and reason.
// It shortens the text in objects.
func objectSummary(objects []record.Object) table {
	t := table{Header: []string{"objects", "verdict", "details"}}
	for i, o := range objects {
		switch {
		case o.Kind == sdk.ObjectStructure && o.Verdict == string(sdk.Recoverable):
			objects[i].Verdict = "recoverable"
			objects[i].Reason = ""
		case o.Kind == sdk.ObjectStructure && o.Attributes[sdk.AttributeRecover] == "NO":
			objects[i].Reason = "RECOVER(NO), so messages are lost in a failure"
		}
	}
	for _, alike := range repeat.Group(objects, func(o record.Object) [3]string { return [3]string{o.Kind, o.Verdict, o.Reason} }) {
		first := alike[0]
		if first.Kind == sdk.ObjectRecovery && (first.Verdict == string(sdk.Recoverable) || first.Verdict == string(sdk.RecoverabilityUnverified)) {
			continue // the table of targets already says so
		}
		var names []string
		for _, object := range alike {
			names = append(names, describeObject(object))
		}
		kind := first.Kind
		details := abbreviateList(names)
		if len(alike) > 1 {
			kind = humanize.Count(len(alike), kind)
		}
		if first.Reason != "" {
			details += ": " + first.Reason
		}
		t.Rows = append(t.Rows, row(kind, first.Verdict, details))
	}
	return t
}

// describeObject returns an object's name with its most important attribute.
func describeObject(object record.Object) string {
	name := object.Name
	if object.Kind == sdk.ObjectDataSet { // each member has one per structure
		name = joinTexts("/", name, object.Owner)
	}
	if seconds, err := strconv.Atoi(object.Attributes[sdk.AttributeBackupAge]); err == nil {
		age := time.Duration(seconds) * time.Second
		if age < time.Hour {
			return fmt.Sprintf("%s (backup %.0f min old)", name, age.Minutes())
		}
		return fmt.Sprintf("%s (backup %g h old)", name, age.Round(30*time.Minute).Hours())
	}
	if used := object.Attributes[sdk.AttributeUsedPercent]; used != "" {
		return name + " (" + used + "% used)"
	}
	return name
}

// commandSummary lists the actions that do not handle a segment, such as backups and
// media images. In a comparison, each is listed once, with its policies in place of its outcome.
func commandSummary(plans []record.Target, isComparison bool) table {
	t := table{Header: []string{"action", "outcome", "details"}}
	if isComparison {
		t.Header[1] = "policies"
	}
	rowOf := map[string]int{} // by details
	for _, plan := range plans {
		for _, a := range plan.Actions {
			if isSegmentAction(a) {
				continue
			}
			details := a.Command
			if details == "" {
				details = joinTexts(": ", a.Object, a.Reason, abbreviateList(fileNames(a)))
			}
			cells := []cell{plain(string(a.Kind)), outcomeCell(a), plain(details)}
			if i, isListed := rowOf[details]; isListed {
				t.Rows[i][1].Text += ", " + plan.Policy
				continue
			}
			if isComparison {
				cells[1] = plain(plan.Policy)
				rowOf[details] = len(t.Rows)
			}
			t.Rows = append(t.Rows, cells)
		}
	}
	return t
}
