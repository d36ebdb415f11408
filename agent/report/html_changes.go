package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
)

// Previous holds the earlier runs with which an HTML report compares its run.
type Previous struct {
	Runs []record.Record // newest first; they need to contain only the relevant targets
	Err  error           // why the earlier runs could not be read
}

// runChanges is the section on what changed since the previous run.
type runChanges struct {
	Summary htmlCell
	Rows    folded[changeRow]
}

// changeRow lists the changes of one task on one target.
type changeRow struct {
	Target       *htmlTarget
	Task         string
	Run, Started string // of the earlier run
	Changes      folded[htmlCell]
	rank         int
}

// pastPlan is a plan with the run that made it.
type pastPlan struct {
	record.Target
	run    record.Run
	dryRun bool
}

// planKey identifies the plans that are compared with each other.
type planKey struct{ name, platform, task string }

// indexPlans returns the plans of the newest run for each target and task. There are
// several if that run compared policies.
func indexPlans(runs []record.Record) map[planKey][]pastPlan {
	index := map[planKey][]pastPlan{}
	for _, rec := range runs {
		for _, plan := range rec.Targets {
			key := planKey{plan.Name, plan.Platform, plan.Task}
			if found := index[key]; len(found) == 0 || found[0].run.ID == rec.Run.ID {
				index[key] = append(found, pastPlan{plan, rec.Run, rec.DryRun})
			}
		}
	}
	return index
}

func compareRuns(rec record.Record, targets []*htmlTarget, previous Previous) runChanges {
	if isUnfinished(rec.Run) {
		return runChanges{Summary: htmlCell{Text: "No comparison: this run has no recorded result."}}
	}
	if previous.Err != nil {
		return runChanges{Summary: newHTMLCell(styled(toneWarning, "No comparison: the earlier runs could not be read: "+previous.Err.Error()))}
	}
	runs, zone := slices.Clone(previous.Runs), reportZone(rec)
	for i := range runs {
		Normalize(&runs[i])
		convertTimes(&runs[i], zone)
	}
	index := indexPlans(runs)
	var rows []changeRow
	compared := 0
	for _, target := range targets {
		for _, plan := range target.plans {
			candidates := index[planKey{plan.Name, plan.Platform, plan.Task}]
			if len(candidates) == 0 {
				continue
			}
			compared++
			before := candidates[max(slices.IndexFunc(candidates, func(p pastPlan) bool { return p.Policy == plan.Policy }), 0)]
			if found := comparePlans(before, pastPlan{plan, rec.Run, rec.DryRun}); len(found) > 0 {
				rows = append(rows, changeRow{
					Target: target, Task: plan.Policy + "/" + plan.Task, Run: before.run.ID, Started: formatTime(before.run.Started),
					Changes: fold(newHTMLCells(found), 12, 12), rank: rankChanges(found),
				})
			}
		}
	}
	slices.SortStableFunc(rows, func(a, b changeRow) int { return b.rank - a.rank })
	text := fmt.Sprintf("%s of %s changed.", humanize.Comma(len(rows)), humanize.Count(compared, "task"))
	switch {
	case compared == 0:
		text = "No comparison: the ledger has no earlier run of these tasks. The commands run and agent record their runs; plan does not."
	case compared < len(rec.Targets):
		text += " The ledger has no earlier run of " + humanize.Count(len(rec.Targets)-compared, "other task") + "."
	}
	return runChanges{Summary: htmlCell{Text: text}, Rows: fold(rows, 5, 1000)}
}

// rankChanges returns a greater number for changes that are more important to read.
func rankChanges(found []cell) (rank int) {
	for _, c := range found {
		rank = max(rank, map[tone]int{toneGood: 1, toneWarning: 2, toneError: 3}[c.tone])
	}
	return rank
}

// comparePlans describes the differences between two plans, most important first.
func comparePlans(before, now pastPlan) (found []cell) {
	add := func(t tone, what, from, to string) {
		if from != to {
			found = append(found, styled(t, what+": "+from+" → "+to))
		}
	}
	// A dry run attempts no actions, so it cannot show that their problems are resolved.
	if now.dryRun && !before.dryRun && len(actionProblems(before.Target)) > 0 {
		found = append(found, styled(toneWarning, "The previous apply did not complete all its actions"))
	}
	oldProblems, newProblems := planProblems(before.Target, before.dryRun || now.dryRun), planProblems(now.Target, now.dryRun)
	oldStatus, newStatus := worstStatus(oldProblems).cell(), worstStatus(newProblems).cell()
	add(newStatus.tone, "Status", oldStatus.text, newStatus.text)
	recoverable := planRecoverability(now.Target).cell()
	add(recoverable.tone, "Recoverable", planRecoverability(before.Target).cell().text, recoverable.text)
	add(toneNormal, "Policy", before.Policy, now.Policy)
	for _, p := range problemsNotIn(newProblems, oldProblems) {
		found = append(found, styled(p.status.cell().tone, "New: "+p.code))
	}
	if now.Error != "" { // a failed task shows neither that a problem is resolved nor the log
		return found
	}
	for _, p := range problemsNotIn(oldProblems, newProblems) {
		found = append(found, plain("No longer reported: "+p.code))
	}
	if before.Error != "" {
		return found
	}
	add(toneNormal, "Restart point", pointName(before.Recovery.Restart), pointName(now.Recovery.Restart))
	add(toneNormal, "Media recovery point", pointName(before.Recovery.Media), pointName(now.Recovery.Media))
	if !summary.HasNoLog(now.Target) {
		if added, gone := countSegmentsNotIn(now.Target, before.Target), countSegmentsNotIn(before.Target, now.Target); added+gone > 0 {
			found = append(found, plain(fmt.Sprintf("%s: %d added, %d gone", capitalize(humanize.Plural(segmentNoun(now.Platform))), added, gone)))
		}
		size := func(p pastPlan) string { return humanize.Bytes(p.Totals.BytesKept + p.Totals.BytesFreed) }
		add(toneNormal, "Log size when planned", size(before), size(now))
	}
	oldObjects := map[[3]string]record.Object{}
	for _, o := range before.Objects {
		oldObjects[[3]string{o.Kind, o.Name, o.Owner}] = o
	}
	for _, o := range now.Objects {
		if old, ok := oldObjects[[3]string{o.Kind, o.Name, o.Owner}]; ok {
			name := strings.TrimSuffix(o.Kind+" "+o.Name+"/"+o.Owner, "/")
			add(toneNormal, name, label(old.Verdict), label(o.Verdict))
			add(toneNormal, name+", extents", cmp.Or(old.Attributes["extents"], "unknown"), cmp.Or(o.Attributes["extents"], "unknown"))
		}
	}
	return found
}

func worstStatus(problems []problem) (worst status) {
	for _, p := range problems {
		worst = max(worst, p.status)
	}
	return worst
}

// problemsNotIn returns one of problems for each code that does not occur in others. The
// texts are not compared, because they contain times and sizes.
func problemsNotIn(problems, others []problem) (result []problem) {
	for _, same := range repeat.Group(problems, func(p problem) string { return p.code }) {
		if !slices.ContainsFunc(others, func(other problem) bool { return other.code == same[0].code }) {
			result = append(result, slices.MinFunc(same, compareProblems))
		}
	}
	return result
}

func pointName(p *record.Point) string {
	if p == nil {
		return "unknown"
	}
	return cmp.Or(p.Segment, p.Position, "unknown")
}

// countSegmentsNotIn counts the segments that are on the system in plan but not in other.
func countSegmentsNotIn(plan, other record.Target) (n int) {
	onSystem := func(t record.Target) map[[3]string]bool {
		set := make(map[[3]string]bool, len(t.Segments))
		for _, s := range t.Segments {
			if s.State != recovery.Absent.String() {
				set[[3]string{s.QueueManager, s.Library, s.Name}] = true
			}
		}
		return set
	}
	others := onSystem(other)
	for key := range onSystem(plan) {
		if !others[key] {
			n++
		}
	}
	return n
}
