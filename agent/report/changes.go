package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// changedTargets returns the targets on which something changes. Those that would have the same
// section share one, as when a run only saves the configuration of each.
func (o overview) changedTargets() [][]target {
	sections := map[string]string{} // by target
	for _, t := range o.targets {
		sections[t.name] = renderMarkdown(o.changesOf(t))
	}
	changed := slices.DeleteFunc(slices.Clone(o.targets), func(t target) bool { return sections[t.name] == "" })
	return repeat.Group(changed, func(t target) [4]string {
		if slices.ContainsFunc(t.plans, changesLog) { // it has a chart of its own
			return [4]string{t.name}
		}
		return [4]string{"", t.platformName(), t.stateCell().Text, sections[t.name]}
	})
}

func joinNames(targets []target) string {
	return strings.Join(repeat.Distinct(targets, func(t target) string { return t.name }), ", ")
}

// addChanges adds the sections of the targets that Markdown has without Verbose.
func (o overview) addChanges(d *document) {
	for _, alike := range o.changedTargets() {
		d.addHeading(fmt.Sprintf("%s (%s)", joinNames(alike), alike[0].platformName()))
		*d = append(*d, o.changesOf(alike[0])...)
	}
}

func (o overview) changesOf(t target) (d document) {
	for _, g := range o.tasks(t) {
		o.addTaskChanges(&d, g)
	}
	return d
}

// addTaskChanges adds all that the plans of a task change, and nothing about what they keep.
func (o overview) addTaskChanges(d *document, g planGroup) {
	if g.hasAlternatives() && !g.Plans[0].HasNoLog() {
		d.addTableSection(fmt.Sprintf("Comparison of %d policies", len(g.Plans)), effectTable(g))
	}
	for _, plan := range g.Plans {
		var tables document
		if o.hasCounts() {
			tables.addTable(changedSegmentTable(plan, o.IsDryRun(plan)))
		}
		tables.addTable(actionTable(plan))
		if o.hasCounts() {
			addCopyWarning(&tables, plan)
		}
		withDeletions := plan
		withDeletions.Actions = slices.DeleteFunc(slices.Clone(plan.Actions), func(a record.Action) bool { return a.Kind != sdk.KindDeleteFile })
		tables.addTable(fileTable(withDeletions))
		if len(tables) > 0 {
			d.addSubheading(joinTexts(", policy ", "Task "+plan.Task, plan.Policy))
			*d = append(*d, tables...)
		}
		o.addReclaim(d, plan)
	}
}

// changedSegmentTable has the ranges of the segments that a plan removes, copies or marks. Their
// names are complete.
func changedSegmentTable(plan record.Target, isDryRun bool) table {
	segments, heading := segmentResults(plan, isDryRun)
	ranges := slices.DeleteFunc(shortRanges(plan.Platform, segments), func(r []record.Segment) bool { return !slices.ContainsFunc(r, isChanged) })
	t := table{Header: []string{humanize.Plural(segmentNoun(plan.Platform)), "count", "size", heading, "reason"}, Numeric: numeric(1, 2)}
	for _, alike := range ranges {
		r := segmentRange(alike)
		name := joinTexts("/", r[0].Library, r.name())
		t.Rows = append(t.Rows, append(row(name, r.count(), r.size()), verdictCell(r[0].Verdict), plain(cmp.Or(r[0].Explanation, r[0].Reason))))
	}
	addRemovalColumn(&t, ranges)
	return t
}

func changesLog(plan record.Target) bool { return slices.ContainsFunc(plan.Segments, isChanged) }

// isChanged reports whether a run removes or copies s, may do so, or has done so.
func isChanged(s record.Segment) bool {
	kind := recovery.ParseVerdictKind(s.Verdict)
	_, hasResult := resultTexts[s.Result]
	return kind.Deletes() || kind == recovery.Archive || s.Afterwards != "" || hasResult
}

// addShortRunInfo is like addRunInfo, without the plugins.
func addShortRunInfo(d *document, rec record.Record) {
	run := rec.Run
	d.addTable(pairs("run", run.ID, "started", run.Started, "host", run.Host, "user", run.User, "policies", strings.Join(policyNames(rec.Targets), ", ")))
	addSandboxes(d, run)
	d.addParagraph(styled(toneDim, "With --verbose, the report also has the recovery points, the log that is kept, and all notices."))
}
