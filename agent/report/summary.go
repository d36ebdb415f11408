package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// buildDocument builds the content of the text and Markdown reports.
func buildDocument(o overview, options Options) (d document) {
	mode, result := o.headline()
	d.add(block{Kind: lineBlock, cell: styled(result.Tone, mode+": "+result.Text)})
	if len(o.targets) == 0 {
		d.addParagraph(styled(toneWarning, "No targets: no policy task matched a target, so nothing was inspected or planned."))
	} else if o.hasCounts() {
		d.addBreak()
		d.addTable(o.table())
	}
	switch {
	case options.Verbose || isOperation(o.Run):
		addProblems(&d, groupProblems(o.targets...), o.Run.Skipped, withAllRemedies)
		o.addUsableBackups(&d, o.targets...)
		o.addAnnouncements(&d)
		for _, t := range o.targets {
			o.addDetails(&d, t)
		}
		d.addHeading("About this run")
		addRunInfo(&d, o.Run)
		d.addBreak()
	case options.Format == Markdown: // a reviewer has only this file, so no problem or change is abbreviated
		addProblems(&d, o.summaryProblems(), o.Run.Skipped, withAllMessages)
		o.addUsableBackups(&d, o.targets...)
		o.addAnnouncements(&d)
		o.addChanges(&d)
		d.addHeading("About this run")
		addShortRunInfo(&d, o.Record)
	default:
		addProblems(&d, o.summaryProblems(), o.Run.Skipped, abbreviated)
		o.addUsableBackups(&d, o.targets...)
		o.addAnnouncements(&d)
		if options.Invocation.Command == "history" && o.Run.User != "" {
			d.addBreak()
			d.addParagraph(plain(fmt.Sprintf("This run was started at %s by %s on %s.", o.Run.Started, o.Run.User, o.Run.Host)))
		}
		if len(o.targets) == 1 && o.hasCounts() {
			o.addTargetSummary(&d)
		}
		for _, plan := range o.Targets {
			if isUnfinished(o.Run) {
				d.addTableSection(fmt.Sprintf("Actions of %s/%s on %s", plan.Policy, plan.Task, plan.Name), actionTable(plan))
			}
			o.addReclaim(&d, plan)
		}
		d.addBreak()
		addFooter(&d, o.Record)
		addSandboxes(&d, o.Run)
	}
	if d.citesManual() {
		d.addParagraph(styled(toneDim, ManualLocation))
	}
	d.addParagraph(banner(o.Record))
	addNextCommands(&d, o, options)
	return d
}

// hasCounts reports whether the record says how many segments each target loses.
func (o overview) hasCounts() bool { return !isUnfinished(o.Run) && !isOperation(o.Run) }

// headline returns the mode of a run, such as "DRY RUN", and its result in one line, such
// as "would delete 5 extents (80.0 MiB). 25 targets: 1 critical, 24 ok."
func (o overview) headline() (mode string, result cell) {
	if isOperation(o.Run) {
		return strings.ToUpper(o.Run.Mode), plain(describeOperation(o.Record))
	}
	mode, changed := describeChanges(o.Record)
	if changed.Tone == toneError {
		return mode, changed // the record is incomplete or contradicts itself
	}
	if len(o.Run.Simulated) > 0 {
		mode += " (simulated)"
	}
	text := o.describeTotal()
	switch {
	case len(o.targets) == 0:
		return mode, styled(toneWarning, "no targets.")
	case o.DryRun && o.IsInterrupted():
		text = "the plan is incomplete"
	case o.hasAlternatives:
		text = "comparison of policies"
	case o.IsFirstRun():
		text = "no changes; the first run is always a dry run"
	}
	if o.IsInterrupted() {
		text = "INTERRUPTED; " + text
	}
	worst := stateStyles[o.targets[0].health.State]
	states := o.targets[0].name + " " + worst.sentence
	if len(o.targets) > 1 {
		states = humanize.Count(len(o.targets), "target") + ": " + o.describeStates()
	}
	return mode, styled(worst.Tone, text+". "+states+".")
}

// describeStates counts the targets by state, as in "1 critical, 24 ok".
func (o overview) describeStates() string {
	var parts []string
	for _, alike := range repeat.Group(o.targets, func(t target) monitor.State { return t.health.State }) {
		parts = append(parts, humanize.Comma(len(alike))+" "+stateStyles[alike[0].health.State].counted)
	}
	return strings.Join(parts, ", ")
}

// total adds up the changes of all targets. It is meaningless if they have alternatives.
func (o overview) total() (total changes) {
	for _, t := range o.targets {
		total.add(t.changes)
	}
	return total
}

// leadsWithDeletions reports whether the first line has only the deletions. With several targets,
// a clause for each kind of action would make that line too long.
func (o overview) leadsWithDeletions() bool {
	return len(o.targets) > 1 && o.hasCounts() && !o.hasAlternatives && o.total().hasDeletions()
}

// describeOtherChanges returns a sentence with the changes that the first line leaves out, or "".
func (o overview) describeOtherChanges() string {
	c := o.total()
	others := changes{other: c.other, images: c.images, backups: c.backups, laterImages: c.laterImages, archived: c.archived}
	others.marked.Archive = c.marked.Archive
	noun := commonNoun(o.Targets)
	text := others.withAfterwards(o.DryRun, others.describeActions(o.DryRun, noun), noun)
	if text == "" || !o.leadsWithDeletions() {
		return ""
	}
	return "Besides the deletions, mqhk " + text + "."
}

// describeTotal describes what a run would change, or changed.
func (o overview) describeTotal() string {
	c := o.total()
	noun := commonNoun(o.Targets)
	if o.leadsWithDeletions() {
		return verb(o.DryRun, "would delete ", "deleted ") + c.describeDeleted(noun)
	}
	actions := c.describeActions(o.DryRun, noun)
	// A backup is routine, and must not hide that segments cannot be deleted.
	if c.documents > 0 && len(actions)+c.waiting == 0 {
		actions = append(actions, verb(o.DryRun, "save", "saved")+" "+humanize.Count(c.documents, "document")+" ("+abbreviateList(o.documentNames())+")")
	}
	if c.released > 0 && len(actions)+c.waiting == 0 {
		actions = append(actions, verb(o.DryRun, "release", "released")+" "+humanize.Count(c.released, noun)+" to MQ")
	}
	switch text := c.withAfterwards(o.DryRun, actions, noun); {
	case text != "":
		return text
	case c.waiting > 0:
		return humanize.Count(c.waiting, noun) + " cannot be deleted yet"
	case o.DryRun && wouldPrune(o.Record):
		return "nothing would change, but an apply also prunes the store"
	case o.DryRun:
		return "nothing would change"
	case hasPruned(o.Record):
		return "pruned the store"
	case slices.ContainsFunc(o.Targets, hasAttemptedAction):
		return "no change is known to have succeeded"
	case o.Run.Outcome == record.Done && len(o.Run.Skipped) == 0 && !slices.ContainsFunc(o.Targets, hasWorkLeft):
		return "there was nothing to do"
	}
	return "nothing was changed"
}

// verb chooses between the words for what a dry run would do, and those for what an apply did.
func verb(isDryRun bool, planned, done string) string {
	if isDryRun {
		return planned
	}
	return done
}

// hasDeletions reports whether mqhk itself deletes, or may delete, a segment or another file.
func (c changes) hasDeletions() bool { return c.deleted+c.files+c.marked.Delete > 0 }

// beginsRemoval reports whether an action archives or deletes something. Otherwise that can
// only happen afterwards.
func (c changes) beginsRemoval() bool { return c.archived+c.deleted+c.files > 0 }

// describeActions returns a clause for each kind of action, such as "record media images".
func (c changes) describeActions(isDryRun bool, noun string) []string {
	var clauses []string
	if c.images > 0 {
		clauses = append(clauses, verb(isDryRun, "record", "recorded")+" media images")
	}
	if c.backups > 0 {
		clauses = append(clauses, verb(isDryRun, "back up", "backed up")+" "+humanize.Count(c.backups, "structure"))
	}
	if commands := c.other - c.images - c.backups; commands > 0 {
		clauses = append(clauses, verb(isDryRun, "run", "ran")+" "+humanize.Count(commands, "command"))
	}
	if c.beginsRemoval() {
		clauses = append(clauses, c.describeRemoval(isDryRun, noun)...)
	}
	return clauses
}

// describeRemoval returns a clause for all that is archived, and one for all that is deleted.
// Both include the marked segments.
func (c changes) describeRemoval(isDryRun bool, noun string) []string {
	var clauses []string
	if c.archived+c.marked.Archive > 0 {
		count := func(n int) string { return humanize.Count(n, noun) }
		if c.deleted+c.marked.Delete > 0 && c.files == 0 { // the next clause has the noun
			count = humanize.Comma
		}
		clauses = append(clauses, verb(isDryRun, "archive", "archived")+" "+upTo(c.archived, c.marked.Archive, count))
	}
	if c.hasDeletions() {
		clauses = append(clauses, verb(isDryRun, "delete", "deleted")+" "+c.describeDeleted(noun))
	}
	return clauses
}

// describeDeleted returns one figure for all that is deleted, such as "up to 7 extents (3.5 MiB)".
// A sum of segments and other files would match no table, so together they have only a size.
func (c changes) describeDeleted(noun string) string {
	size := c.freed + c.fileBytes + c.marked.BytesFreed
	segments := c.deleted + c.marked.Removed()
	var text string
	switch {
	case segments == 0:
		text = humanize.Count(c.files, "file") + " (" + humanize.Bytes(size) + ")"
	case c.files > 0:
		text = humanize.Bytes(size) + " of " + humanize.Plural(noun) + " and other files"
	case size == 0: // it is unknown
		text = humanize.Count(segments, noun)
	default:
		text = humanize.Count(segments, noun) + " (" + humanize.Bytes(size) + ")"
	}
	if c.marked.Removed() > 0 {
		return "up to " + text
	}
	return text
}

// documentNames returns what the run saves, such as "configuration".
func (o overview) documentNames() []string {
	var names []string
	for _, plan := range o.Targets {
		for _, a := range plan.Actions {
			if a.Kind == sdk.KindSaveDocument && (o.DryRun || a.Outcome == sdk.Done) && !slices.Contains(names, a.Object) {
				names = append(names, a.Object)
			}
		}
	}
	return names
}

func hasAttemptedAction(plan record.Target) bool {
	return slices.ContainsFunc(plan.Actions, func(a record.Action) bool {
		return a.Kind != sdk.KindAlert && a.Outcome != sdk.Planned && a.Outcome != sdk.Skipped && a.Outcome != sdk.Retry
	})
}

func hasWorkLeft(plan record.Target) bool {
	isBlocked := slices.ContainsFunc(plan.Findings, func(f finding.Finding) bool { return f.BlocksDeletion })
	return isBlocked || len(plan.Actions) > 0 || plan.Totals.Defer > 0
}

// commonNoun returns the term for a log segment that all plans share, or "segment".
func commonNoun(plans []record.Target) string {
	if platforms := repeat.Distinct(plans, func(p record.Target) string { return p.Platform }); len(platforms) == 1 {
		return segmentNoun(platforms[0])
	}
	return segmentNoun("")
}

// table returns the table of targets, worst first.
func (o overview) table() table {
	const filesColumn = 4
	t := table{Header: []string{"target", "status", "to delete", "to archive", "frees", "recoverable"}, Numeric: numeric(2, 3, 4), noWrap: true}
	if !o.DryRun {
		copy(t.Header[2:], []string{"deleted", "archived", "freed"})
	}
	showFiles := o.total().files > 0
	if showFiles {
		t.Header = slices.Insert(t.Header, filesColumn, "other files")
		t.Numeric = numeric(2, 3, 4, 5)
	}
	// A single target's problems follow directly below the table.
	showProblem := len(o.targets) > 1 && o.targets[0].mainProblem() != ""
	if showProblem {
		t.Header = append(t.Header, "main problem")
	}
	for _, target := range o.targets {
		for _, r := range target.rows {
			c := r.changes
			cells := []cell{plain(r.label()), r.stateCell(), plain(c.formatDeleted(strconv.Itoa)), plain(upTo(c.archived, c.marked.Archive, strconv.Itoa)),
				plain(upTo(c.freed+c.fileBytes, c.marked.BytesFreed, formatSize)), recoverabilityCell(r.recoverable), plain(r.mainProblem())}
			if showFiles {
				cells = slices.Insert(cells, filesColumn, plain(strconv.Itoa(c.files)))
			}
			t.Rows = append(t.Rows, cells[:len(t.Header)])
		}
	}
	return t
}

// formatDeleted returns the cell of one target in the column of deletes.
func (c changes) formatDeleted(format func(int) string) string {
	text := upTo(c.deleted, c.marked.Removed(), format)
	switch {
	case c.waiting > 0:
		return text + " of " + format(c.deleted+c.waiting)
	case c.marked.RemoveByMQ > 0:
		return text + " by MQ"
	}
	return text
}

// maxListed limits the messages per problem, and the names per list, in a summary.
const maxListed = 3

// problemDetail says how much a list of problems has about each.
type problemDetail int

const (
	// abbreviated shortens long lists. A warning has its remedy only if it is the worst problem, or
	// says how to finish the run.
	abbreviated     problemDetail = iota
	withAllMessages               // and with the remedy for the first target
	withAllRemedies
)

// addProblems lists problems and skipped tasks.
func addProblems(d *document, problems []problem, skipped []record.Skipped, detail problemDetail) {
	inFull := detail != abbreviated
	var items [][]cell
	for i, p := range problems {
		var item []cell
		for n, o := range p.Occurrences {
			if inFull {
				item = append(item, plain(strings.Join(o.Targets, ", ")+": "+o.Text))
			} else if n < maxListed {
				item = append(item, plain(abbreviateList(o.Targets)+": "+o.Text))
			}
		}
		item[0] = styled(p.Title().Tone, fmt.Sprintf("%s %s: %s", p.Title().Text, p.Code, item[0].Text))
		if more := len(p.Occurrences) - len(item); more > 0 {
			item = append(item, plain(fmt.Sprintf("and %d more", more)))
		}
		if blocked := p.Blocked(); blocked != "" {
			item = append(item, plain("This blocks "+blocked+"."))
		}
		isOfOneTarget := len(p.Occurrences) == 1 && len(p.Occurrences[0].Targets) == 1 // then its tasks differ
		if len(p.remedies) > 1 && (detail == withAllRemedies || p.finishesRun && isOfOneTarget) {
			for _, r := range p.remedies {
				item = append(item, plain("Remedy: "+r.sentences))
				item = append(item, instructionCells(r.instructions)...)
			}
		} else if p.Remedy != "" && (inFull || p.Severity >= finding.Critical || p.finishesRun || i == 0 && p.Severity == finding.Warning) {
			item = append(item, plain("Remedy: "+p.Remedy))
			item = append(item, instructionCells(p.Instructions)...)
		}
		items = append(items, item)
	}
	for _, s := range skipped {
		items = append(items, []cell{styled(toneWarning, fmt.Sprintf("SKIPPED: %s: task %s: %s", s.Target, s.Task, s.Reason))})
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
	var oldest time.Time
	for _, plan := range rec.Targets {
		if at, err := time.Parse(time.RFC3339, plan.Observed); err == nil && (oldest.IsZero() || at.Before(oldest)) {
			oldest = at
		}
	}
	text := ""
	if !oldest.IsZero() {
		text = "Observed " + oldest.Format(time.RFC3339) + ". "
	}
	if policies := policyNames(rec.Targets); len(policies) == 1 {
		text += "Policy " + policies[0] + ". "
	}
	if text != "" {
		d.addParagraph(styled(toneDim, text+"Add --verbose for details."))
	}
}

func policyNames(plans []record.Target) []string {
	return repeat.Distinct(plans, func(p record.Target) string { return p.Policy })
}

// StaleAge is the age above which the data behind a plan causes a warning. A queue
// manager's log and recovery points change every day.
const StaleAge = 24 * time.Hour

// banner states whether the run changed anything, and whether its data is simulated or old.
func banner(rec record.Record) cell {
	mode, c := describeChanges(rec)
	c.Text = mode + ": " + c.Text
	if len(rec.Run.Simulated) > 0 {
		c.Text += " SIMULATED: " + abbreviateList(rec.Run.Simulated) + "."
	}
	started, _ := time.Parse(time.RFC3339, rec.Run.Started) // if it is invalid, no transcript counts as old
	if slices.ContainsFunc(rec.Targets, func(t record.Target) bool {
		observed, err := time.Parse(time.RFC3339, t.Observed)
		return err == nil && started.Sub(observed) > StaleAge && slices.Contains(rec.Run.Transcripts, t.Name)
	}) {
		c.Text += " OLD DATA: a transcript is more than a day old."
	}
	return c
}

// countOutcomes counts the actions of a run by outcome. changed is the number of those that
// are done and are not alerts, which change nothing.
func countOutcomes(rec record.Record) (outcomes map[sdk.State]int, total, changed int) {
	outcomes = map[sdk.State]int{}
	for _, plan := range rec.Targets {
		total += len(plan.Actions)
		for _, a := range plan.Actions {
			outcomes[outcomeOf(a)]++
			if a.Outcome == sdk.Done && a.Kind != sdk.KindAlert {
				changed++
			}
		}
	}
	return outcomes, total, changed
}

// describeChanges returns the mode of the run, and whether it changed anything. If the
// record is marked as a dry run although an action was attempted, it says so instead of
// trusting the mark.
func describeChanges(rec record.Record) (mode string, changes cell) {
	outcomes, total, changed := countOutcomes(rec)
	attempted := total - outcomes[sdk.Planned] - outcomes[sdk.Skipped]
	text := "this run was allowed to change systems; nothing was changed."
	switch unresolved := attempted - outcomes[sdk.Done] - outcomes[sdk.Failed] - outcomes[sdk.Retry]; {
	case isUnfinished(rec.Run) && !rec.DryRun:
		return "UNFINISHED", styled(toneError, "this run was killed or is still running, and may have changed systems. See mqhk status.")
	case rec.DryRun && attempted == 0:
		return "DRY RUN", styled(toneGood, "nothing was changed on any system.")
	case rec.DryRun:
		return "NOT A DRY RUN", styled(toneError, fmt.Sprintf("the record is marked as a dry run, but %s reached a system.", humanize.Count(attempted, "action")))
	case attempted == 0 && hasPruned(rec):
		return "APPLY", styled(toneWarning, "this run changed only the copies in a store.")
	case total == 0:
		return "APPLY", styled(toneWarning, "this run was allowed to change systems; no action was performed and nothing was changed.")
	case changed > 0:
		text = "this run changed systems."
	case unresolved > 0:
		text = fmt.Sprintf("this run may have changed systems: the outcome of %s is unknown.", humanize.Count(unresolved, "action"))
	case outcomes[sdk.Failed] > 0:
		text = "no known changes: all attempted changes failed."
	}
	labels := map[sdk.State]string{sdk.Unknown: "with unknown outcome", sdk.Planned: "not started", sdk.Retry: "to be retried"}
	parts := []string{fmt.Sprintf("%d done", outcomes[sdk.Done])}
	for _, state := range []sdk.State{sdk.Failed, sdk.Unknown, sdk.Pending, sdk.Retry, sdk.Skipped, sdk.Planned} {
		if n := outcomes[state]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, cmp.Or(labels[state], string(state))))
		}
	}
	return "APPLY", styled(toneWarning, fmt.Sprintf("%s Of %s: %s.", text, humanize.Count(total, "action"), strings.Join(parts, ", ")))
}

// isOperation reports whether a run worked on a store. Its record has actions, but no plan.
func isOperation(run record.Run) bool {
	return run.Mode == "restore" || run.Mode == "prune" || run.Mode == "verify"
}

// describeOperation returns the result of a restore, prune or verification.
func describeOperation(rec record.Record) string {
	outcomes, total, _ := countOutcomes(rec)
	var parts []string
	switch {
	case isUnfinished(rec.Run):
		return "The run was killed or is still running; its result is unknown."
	case rec.Run.Mode == "restore":
		return fmt.Sprintf("Restored %d of %s.", outcomes[sdk.Done], humanize.Count(total, commonNoun(rec.Targets)))
	case rec.Run.Mode == "prune" && rec.DryRun:
		parts = append(parts, fmt.Sprintf("Dry run: %s eligible for deletion from the store.", humanize.Count(total, "archived copy")))
	case rec.Run.Mode == "prune":
		parts = append(parts, fmt.Sprintf("Deleted %d of %s from the store.", outcomes[sdk.Done], humanize.Count(total, "archived copy")))
	}
	for _, plan := range rec.Targets {
		if rec.Run.Mode == "verify" {
			for _, store := range plan.Objects {
				parts = append(parts, fmt.Sprintf("Store %s has %s of %s.", store.Name, store.Reason, plan.Name))
			}
		} else if n := len(plan.Objects); n > 0 {
			parts = append(parts, fmt.Sprintf("Selected %s to be marked for later deletion.", humanize.Count(n, "copy")))
		}
		if outcome := rec.OutcomeOf(plan); outcome == record.Interrupted {
			parts = append(parts, "The task was interrupted.")
		} else if outcome == record.Failed {
			parts = append(parts, "The task failed.")
		}
	}
	return cmp.Or(strings.Join(parts, " "), "The stores have no copies of this target.")
}
