package report

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/shell"
)

// addReclaim adds the answer to "mqhk plan --need", if the plan has one.
func (o overview) addReclaim(d *document, plan record.Target) {
	reclaim := plan.Reclaim
	if reclaim == nil {
		return
	}
	noun := segmentNoun(plan.Platform)
	d.addSubheading(fmt.Sprintf("Options to free %s on %s (policy %s), lowest recovery impact first", humanize.Bytes(reclaim.Bytes), plan.Name, plan.Policy))
	d.addParagraph(describeReclaim(*reclaim, noun))
	steps := table{Header: []string{"option", humanize.Plural(noun), "count", "to archive", "frees", "total", "recoverable"}, Numeric: numeric(2, 3, 4, 5)}
	for i, step := range reclaim.Steps {
		worst := max(monitor.ScenarioRecoverability(step.Readiness.Restart), monitor.ScenarioRecoverability(step.Readiness.MediaRecovery))
		steps.Rows = append(steps.Rows, append(row(optionName(i, step), formatRange(baseName(step.First), baseName(step.Last)), strconv.Itoa(step.Segments),
			strconv.Itoa(step.SegmentsToArchive), humanize.Bytes(step.Bytes), humanize.Bytes(step.TotalBytes)), recoverabilityCell(worst)))
	}
	for _, f := range plan.Findings {
		if f.Code == finding.RecoveryPointPinned {
			d.addList([][]cell{row("Pinned: "+f.Message, f.Remedy)})
		}
	}
	if reclaim.NoImages != "" {
		d.addParagraph(plain("Media images are not an option: " + reclaim.NoImages + "."))
	}
	if len(reclaim.Steps) > 1 {
		d.addParagraph(styled(toneDim, "Each option needs those before it. The actions in this report follow the current policy."))
	}
	d.addTable(steps)
	for i, step := range reclaim.Steps {
		o.addOption(d, plan, optionName(i, step), step)
	}
	for i, release := range reclaim.Releases {
		d.addSubheading(fmt.Sprintf("Option %d. %s", len(reclaim.Steps)+i+1, release.Args[0]))
		d.addParagraph(plain("Give up " + release.GivesUp + ", and then look at the options again."))
		d.addCode(o.invocation.line(release.Args...))
	}
	d.addBreak()
	retained := table{Header: []string{"retained", "count", "size", "reason"}, Numeric: numeric(1, 2)}
	for _, r := range reclaim.Retained {
		retained.Rows = append(retained.Rows, row(formatRange(baseName(r.First), baseName(r.Last)), strconv.Itoa(r.Segments), formatSize(r.Bytes),
			joinTexts(": ", r.Reason, r.Explanation)))
	}
	d.addTable(retained)
}

func optionName(index int, step record.ReclaimStep) string {
	if step.Cost == recovery.CostNothing.String() {
		return fmt.Sprintf("%d. delete", index+1)
	}
	return fmt.Sprintf("%d. %s", index+1, step.Cost)
}

// addOption says what one step gives up, and how to take it.
func (o overview) addOption(d *document, plan record.Target, name string, step record.ReclaimStep) {
	d.addSubheading("Option " + name)
	d.addParagraph(plain(joinTexts("; archived to store ", "These "+humanize.Plural(segmentNoun(plan.Platform))+" are "+step.Explanation, step.Store) + "."))
	for _, missing := range step.Prerequisites {
		d.addParagraph(styled(toneError, "Prerequisite not met: "+missing))
	}
	if len(step.Prerequisites) > 0 {
		d.addParagraph(plain("Once that is corrected, look at the options again. See docs/disk-full.md."))
		return
	}
	d.addInstructions(step.Edit)
	inv := o.invocation
	switch {
	case step.NewPolicy != "":
		inv.Policies = []string{step.NewPolicy}
	case len(inv.Policies) == 0 && len(step.OtherTasks) > 0: // each task may have to copy segments before another deletes them
	case len(inv.Policies) != 1: // one may be a file
		inv.Policies = []string{plan.Policy}
	}

	isTranscript := slices.Contains(o.Run.Transcripts, plan.Name)
	lines := slices.Clone(step.Commands)
	if isTranscript && hasScript(plan) {
		script := inv.line(append(inv.selection("plan", []string{plan.Name}), "--format", "script")...)
		if len(step.Commands) > 0 {
			script += "  # with a new transcript"
		}
		d.addCode(append(lines, script)...)
		return
	}

	inv.Transcript = "" // a transcript cannot be applied
	run := inv.selection("run", []string{plan.Name})
	if plan.NeedsFirstRun {
		lines = append(lines, inv.line(run...)+"  # the first run never deletes")
	}
	apply := inv.line(append(run, "--apply")...)
	if isTranscript {
		apply += "  # needs a connection"
	}
	d.addCode(append(lines, apply)...)
}

// line returns an mqhk command with the same configuration and state directory.
func (inv Invocation) line(args ...string) string {
	line, _ := shell.Line(slices.Concat([]string{"mqhk"}, args, inv.Global)...)
	return line
}

// applyFreesNothing reports whether "mqhk plan --need" has found that an apply alone frees no space.
func applyFreesNothing(rec record.Record) bool {
	hasAnswer := false
	for _, t := range rec.Targets {
		if t.Reclaim == nil {
			continue
		}
		hasAnswer = true
		if steps := t.Reclaim.Steps; len(steps) > 0 && steps[0].Edit == "" && len(steps[0].Prerequisites)+len(steps[0].Commands) == 0 && steps[0].Cost != recovery.CostStore.String() {
			return false
		}
	}
	return hasAnswer
}

// describeReclaim states which step, if any, frees enough space.
func describeReclaim(reclaim record.Reclaim, noun string) cell {
	if reclaim.Blocked != "" {
		return styled(toneError, "DELETION BLOCKED for every step: "+reclaim.Blocked)
	}
	var total int64
	for i, step := range reclaim.Steps {
		total = step.TotalBytes
		if step.SegmentsToDelete == 0 {
			continue
		}
		text := fmt.Sprintf("Option %d frees enough space", i+1)
		if len(step.Prerequisites) > 0 {
			text += " only once its prerequisites are met"
		}
		if step.SegmentsToDelete < step.Segments {
			text += fmt.Sprintf(": it covers %s, of which the oldest %d would suffice", humanize.Count(step.Segments, noun), step.SegmentsToDelete)
		}
		return plain(text + ".")
	}
	return styled(toneError, "NOT ENOUGH: all steps together free "+humanize.Bytes(total)+". Enlarge the disk, or see docs/disk-full.md.")
}
