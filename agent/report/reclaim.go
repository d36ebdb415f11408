package report

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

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
	d.addSubheading(fmt.Sprintf("Options to free %s on %s (policy %s), those that give up least first", humanize.Bytes(reclaim.Bytes), plan.Name, plan.Policy))
	d.addParagraph(describeReclaim(*reclaim))
	steps := table{Header: []string{"option", "removes up to", "frees", "enough", "usable backups"}, Numeric: numeric(2)}
	for i, step := range reclaim.Steps {
		steps.Rows = append(steps.Rows, row(optionName(i, step), baseName(step.Last),
			humanize.Bytes(step.TotalBytes), describeEnough(step, reclaim.Bytes), describeUsable(step)))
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
		d.addParagraph(styled(toneDim, "Take only one option: each includes what it needs from those before it. The actions in this report follow the current policy."))
	}
	d.addTable(steps)
	for i, step := range reclaim.Steps {
		o.addOption(d, plan, optionName(i, step), step)
	}
	o.addReleases(d, reclaim.Releases, len(reclaim.Steps)+1)
	d.addBreak()
	retained := table{Header: []string{"retained", "count", "size", "reason"}, Numeric: numeric(1, 2)}
	for _, r := range reclaim.Retained {
		retained.Rows = append(retained.Rows, row(formatRange(baseName(r.First), baseName(r.Last)), strconv.Itoa(r.Segments), formatSize(r.Bytes),
			joinTexts(": ", r.Reason, r.Explanation)))
	}
	d.addTable(retained)
}

// addReleases adds the options that end notes and holds. number is that of the first.
func (o overview) addReleases(d *document, releases []record.Release, number int) {
	for i, release := range releases {
		if i == 0 || !releases[i-1].NeedsNext {
			d.addSubheading(fmt.Sprintf("Option %d. %s", number, release.Args[0]))
			number++
			if release.NeedsNext {
				d.addParagraph(plain("Several notes or holds keep the same log. This option frees nothing unless you end them all."))
			}
		}
		if len(release.NoteArgs) > 0 {
			d.addParagraph(plain("A hold keeps its log on the disk, but the log of a note can move to a store. If you still need the held log, " +
				"first add this note, and end it when you would have lifted the hold."))
			d.addCode(o.invocation.line(release.NoteArgs...))
			release.GivesUp += ", unless you have added that note"
		}
		if !release.NeedsNext {
			release.GivesUp += ", and then look at the options again"
		}
		d.addParagraph(plain("Give up " + release.GivesUp + "."))
		d.addCode(o.invocation.line(release.Args...))
	}
}

func optionName(index int, step record.ReclaimStep) string {
	if step.Cost == recovery.CostNothing.String() {
		return fmt.Sprintf("%d. delete", index+1)
	}
	return fmt.Sprintf("%d. %s", index+1, step.Cost)
}

func describeEnough(step record.ReclaimStep, goal int64) string {
	switch {
	case step.TotalBytes < goal:
		return "no"
	case len(step.Prerequisites) > 0:
		return "not yet"
	}
	return "yes"
}

func describeUsable(step record.ReclaimStep) string {
	since, err := time.Parse(time.RFC3339, step.UsableSince)
	switch {
	case err == nil:
		return "started after " + since.Format("2006-01-02 15:04 UTC")
	case step.KeepsBackups:
		return "the same as now"
	}
	return "only those with a note"
}

// addOption says what one step gives up, how to take it, and what to do afterwards.
func (o overview) addOption(d *document, plan record.Target, name string, step record.ReclaimStep) {
	d.addSubheading("Option " + name)
	d.addParagraph(plain(step.Explanation))
	if step.GivesUp != "" {
		d.addParagraph(plain(step.GivesUp))
	}
	for _, missing := range step.Prerequisites {
		sentence, example, hasExample := strings.Cut(missing, "\n")
		d.addParagraph(styled(toneError, "Prerequisite not met: "+sentence))
		if hasExample {
			d.addCode(strings.Split(example, "\n")...)
		}
	}
	if len(step.Prerequisites) > 0 {
		d.addParagraph(plain("Once that is corrected, look at the options again."))
		return
	}
	d.addInstructions(step.Instructions)
	if len(step.Instructions) == 0 && step.Edit != "" { // recorded by version 0.6.0 or earlier
		d.addCode(strings.Split(step.Edit, "\n")...)
	}
	d.addCode(o.optionCommands(plan, step)...)
	if step.Afterwards != "" {
		d.addParagraph(plain("Afterwards: " + step.Afterwards))
	}
}

// optionCommands returns the commands that take a step once its edit has been made.
func (o overview) optionCommands(plan record.Target, step record.ReclaimStep) []string {
	inv := o.invocation
	switch {
	case step.NewPolicy != "":
		inv.Policies = []string{step.NewPolicy}
	case len(inv.Policies) == 0 && len(step.OtherTasks) > 0: // each task may have to copy segments before another deletes them
	case len(inv.Policies) != 1: // one may be a file
		inv.Policies = []string{plan.Policy}
	}
	target := []string{plan.Name}
	isTranscript := slices.Contains(o.Run.Transcripts, plan.Name)

	var first []string
	var apply string
	if isTranscript && hasScript(plan) {
		apply = inv.line(append(inv.selection("plan", target), "--format", "script")...)
	} else {
		inv.Transcript = "" // a transcript cannot be applied
		if plan.NeedsFirstRun {
			first = append(first, inv.line(inv.selection("run", target)...)+"  # the first run never deletes")
		}
		apply = inv.line(append(inv.selection("run", target), "--apply")...)
		if isTranscript {
			apply += "  # needs a connection"
		}
	}
	var giveUp []string
	if len(step.GiveUpArgs) > 0 {
		giveUp = append(giveUp, inv.line(step.GiveUpArgs...))
	}
	// A give-up precedes any run, which could replace the backup point that it names.
	lines := slices.Concat(giveUp, first, []string{apply})
	if len(step.Commands) == 0 {
		return lines
	}

	afterImages := []string{apply}
	if step.GivesUpAll {
		afterImages = slices.Concat(giveUp, afterImages)
	}
	if isTranscript && (hasScript(plan) || step.GivesUpAll) {
		afterImages[0] += "  # with a new transcript"
	}
	switch {
	case step.AppliesFirst:
		return slices.Concat(lines, step.Commands, afterImages)
	case step.GivesUpAll:
		return slices.Concat(first, step.Commands, afterImages)
	}
	return slices.Concat(giveUp, first, step.Commands, afterImages)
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
		if steps := t.Reclaim.Steps; len(steps) > 0 && steps[0].Edit == "" && len(steps[0].Prerequisites)+len(steps[0].Commands)+len(steps[0].GiveUpArgs) == 0 && steps[0].Cost != recovery.CostStore.String() {
			return false
		}
	}
	return hasAnswer
}

// describeReclaim states which step, if any, frees enough space.
func describeReclaim(reclaim record.Reclaim) cell {
	if reclaim.Blocked != "" {
		return styled(toneError, "DELETION BLOCKED for every step: "+reclaim.Blocked)
	}
	isEnough := func(step record.ReclaimStep) bool { return step.TotalBytes >= reclaim.Bytes }
	first := slices.IndexFunc(reclaim.Steps, isEnough)
	if first < 0 {
		var most int64
		for _, step := range reclaim.Steps {
			most = max(most, step.TotalBytes)
		}
		return styled(toneError, "NOT ENOUGH: no option frees more than "+humanize.Bytes(most)+". Enlarge the disk, or see docs/disk-full.md.")
	}

	ready := slices.IndexFunc(reclaim.Steps, func(step record.ReclaimStep) bool { return isEnough(step) && len(step.Prerequisites) == 0 })
	if ready < 0 {
		return plain(fmt.Sprintf("Option %d would free enough space, but its prerequisite is not met.", first+1))
	}
	text := fmt.Sprintf("Option %d frees enough space", ready+1)
	if first < ready {
		text += fmt.Sprintf(". Option %d gives up less, so prefer it if you can meet its prerequisite", first+1)
	}
	return plain(text + ".")
}
