package report

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file builds the beginning of every report: the outcome in one line, a table of
// the targets, and the problems that need action.

// addSummary adds the outcome, the table of targets and the problems.
func addSummary(d *document, rec record.Record, o overview) {
	mode, result := outcome(rec, o)
	d.addLine(styled(result.tone, mode+": "+result.text))
	if len(o.rows) == 0 {
		d.addParagraph(styled(toneWarning, "No targets: no policy task matched a target, so nothing was inspected or planned."))
		return
	}
	if !isUnfinished(rec.Run) { // its counts are unknown
		d.addBreak()
		d.addTable(overviewTable(rec, o))
	}
	addProblems(d, o.problems)
}

// outcome returns the mode of a run, such as "DRY RUN", and its result in one line, such
// as "would delete 5 extents (80.0 MiB). 25 targets: 1 critical, 24 ok."
func outcome(rec record.Record, o overview) (mode string, result cell) {
	mode, changed := describeChanges(rec)
	if changed.tone == toneError {
		return mode, changed // the record is incomplete or contradicts itself
	}
	if len(rec.Run.Simulated) > 0 {
		mode += " (simulated)"
	}
	worst, counts, total := o.targetsByStatus()
	text := describeTotal(rec, o.total())
	switch {
	case total == 0:
		return mode, styled(toneWarning, "no targets.")
	case o.alternatives:
		text = "comparison of policies"
	case isFirstRun(rec):
		text = "no changes; the first run is always a dry run"
	}
	if rec.Run.Outcome == "interrupted" {
		text = "INTERRUPTED; " + text
	}
	statuses := humanize.Count(total, "target") + ": " + describeCounts(counts, statusOK)
	if total == 1 {
		statuses = o.rows[0].name + [...]string{statusOK: " is ok", statusWarning: " has warnings", statusCritical: " is CRITICAL", statusFailed: " FAILED"}[worst]
	}
	return mode, styled(worst.cell().tone, text+". "+statuses+".")
}

// describeCounts lists the numbers of targets whose status is least or worse, as in "1
// critical, 24 ok".
func describeCounts(counts statusCounts, least status) string {
	var parts []string
	for s, label := range slices.Backward([]string{statusOK: "ok", statusWarning: "with warnings", statusCritical: "critical", statusFailed: "failed"}) {
		if counts[s] > 0 && status(s) >= least {
			parts = append(parts, humanize.Comma(counts[s])+" "+label)
		}
	}
	return strings.Join(parts, ", ")
}

// isFirstRun reports whether an apply changed nothing because it was the first run on each
// of its targets.
func isFirstRun(rec record.Record) bool {
	return !rec.DryRun && len(rec.Targets) > 0 &&
		!slices.ContainsFunc(rec.Targets, func(t record.Target) bool { return !hasFinding(t, finding.FirstRun) })
}

// describeTotal describes what a run would change, or changed.
func describeTotal(rec record.Record, c changes) string {
	archive, remove, run, nothing := "archived", "deleted", "ran", "no changes completed"
	prefix := ""
	if rec.DryRun {
		prefix, archive, remove, run, nothing = "would ", "archive", "delete", "run", "nothing would change"
	}
	var parts []string
	if c.other > 0 {
		noun := "command"
		if slices.ContainsFunc(rec.Targets, hasCustomAction) {
			noun = "action"
		}
		parts = append(parts, run+" "+humanize.Count(c.other, noun))
	}
	switch {
	case c.archived > 0 && c.deleted > 0:
		parts = append(parts, fmt.Sprintf("%s %d", archive, c.archived))
	case c.archived > 0:
		parts = append(parts, archive+" "+humanize.Count(c.archived, commonNoun(rec.Targets)))
	}
	if c.deleted > 0 {
		parts = append(parts, remove+" "+humanize.Count(c.deleted, commonNoun(rec.Targets)))
		if c.freed > 0 { // 0 means unknown
			parts[len(parts)-1] += " (" + humanize.Bytes(c.freed) + ")"
		}
	}
	switch {
	case len(parts) > 0:
	case !rec.DryRun && slices.ContainsFunc(rec.Targets, hasStartedCustomAction):
		return "no action succeeded, but a failed custom action may have made changes"
	case c.waiting > 0:
		return humanize.Count(c.waiting, commonNoun(rec.Targets)) + " cannot be deleted yet"
	default:
		return nothing
	}
	return prefix + humanize.List(parts)
}

// overviewTable returns the table of targets, worst first.
func overviewTable(rec record.Record, o overview) table {
	t := table{header: []string{"target", "status", "to delete", "to archive", "frees", "recoverable"}, rightAligned: []int{2, 3, 4}, noWrap: true, compact: true}
	if !rec.DryRun {
		copy(t.header[2:], []string{"deleted", "archived", "freed"})
	}
	// A single target's problems follow directly below the table.
	showProblem := !o.isSingleTarget() && slices.ContainsFunc(o.rows, func(r overviewRow) bool { return r.status() > statusOK })
	if showProblem {
		t.header = append(t.header, "main problem")
	}
	for _, r := range o.rows {
		deleted := strconv.Itoa(r.changes.deleted)
		if r.changes.waiting > 0 {
			deleted += " of " + strconv.Itoa(r.changes.deleted+r.changes.waiting)
		}
		cells := []cell{plain(r.label()), r.status().cell(), plain(deleted), plain(strconv.Itoa(r.changes.archived)),
			plain(segmentSize(r.changes.freed)), r.recoverable.cell()}
		if showProblem {
			cells = append(cells, plain(r.worstProblem().label()))
		}
		t.rows = append(t.rows, cells)
	}
	return t
}

// maxListed limits the texts per problem code, and the names per list, in a summary.
const maxListed = 3

// addProblems lists the problems. To keep the list short, a warning has its remedy only if
// it is the worst problem; the detailed report has all remedies.
func addProblems(d *document, groups []problemGroup) {
	var items [][]cell
	for i, g := range groups {
		title := g.status.title()
		title.text += " " + g.code + ":"
		var item []cell
		for _, o := range g.occurrences[:min(len(g.occurrences), maxListed)] {
			item = append(item, plain(abbreviateList(o.targets)+": "+o.text))
		}
		item[0] = styled(toneIf(g.status == statusOK, toneNormal, title.tone), title.text+" "+item[0].text)
		if more := len(g.occurrences) - maxListed; more > 0 {
			item = append(item, plain(fmt.Sprintf("and %d more", more)))
		}
		if g.remedy != "" && (i == 0 && g.status == statusWarning || g.status >= statusCritical) {
			item = append(item, plain("Remedy: "+g.remedy))
		}
		items = append(items, item)
	}
	if len(items) > 0 {
		d.addBreak()
		d.addList(items)
	}
}

// abbreviateList joins names, replacing the end of a long list with a count.
func abbreviateList(names []string) string {
	if len(names) <= maxListed+1 {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
}

// addFooter adds the time of the oldest observation and, if there is only one, the policy.
func addFooter(d *document, rec record.Record) {
	policies := policyNames(rec.Targets)
	observed := ""
	for _, plan := range rec.Targets {
		if observed == "" || plan.Observed != "" && plan.Observed < observed {
			observed = plan.Observed
		}
	}
	var facts []string
	if observed != "" {
		facts = append(facts, "Observed "+observed+".")
	}
	if len(policies) == 1 {
		facts = append(facts, "Policy "+policies[0]+".")
	}
	if len(facts) > 0 {
		d.addParagraph(styled(toneDim, strings.Join(facts, " ")+" Add --verbose for details."))
	}
}

func policyNames(plans []record.Target) []string {
	return repeat.Distinct(plans, func(p record.Target) string { return p.Policy })
}

// isSegmentAction reports whether an action handles one segment, so that the table of
// segments already describes it.
func isSegmentAction(action record.Action) bool {
	kind := action.Kind
	return kind == sdk.KindArchive || kind == sdk.KindMarkArchived || kind == sdk.KindDelete
}
