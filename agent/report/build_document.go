package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// buildDocument builds the content of the text and Markdown reports.
func buildDocument(rec record.Record, options Options) document {
	var d document
	if isOperation(rec.Run) {
		text, _ := operationSummary(rec)
		d.addParagraph(plain(strings.ToUpper(rec.Run.Mode) + ": " + text))
		if rec.Run.Key != "" { // a store task, which has no segments or recovery points
			for _, plan := range rec.Targets {
				d.addTable(operationTable(plan))
				if plan.Error != "" {
					d.addParagraph(plain("Failed: " + plan.Error))
				}
			}
			addRunInfo(&d, rec.Run, options)
			return d
		}
		addDetails(&d, rec, options)
		return d
	}
	o := newOverview(rec)
	addSummary(&d, rec, o)
	if options.Detail == Summary {
		if isUnfinished(rec.Run) {
			addStartedActions(&d, rec, options)
		} else if o.isSingleTarget() {
			addTargetSummary(&d, rec, o)
		}
		for _, plan := range rec.Targets {
			addReclaim(&d, plan)
		}
		d.addBreak()
		addFooter(&d, rec)
	} else {
		addDetails(&d, rec, options)
		d.addBreak()
	}
	d.addParagraph(banner(rec))
	addNextCommands(&d, rec, o, options)
	return d
}

// addStartedActions lists the actions of an unfinished run.
func addStartedActions(d *document, rec record.Record, options Options) {
	for _, plan := range rec.Targets {
		if len(plan.Actions) > 0 {
			addActions(d, fmt.Sprintf("Actions of %s/%s on %s", plan.Policy, plan.Task, plan.Name), plan, options)
		}
	}
}

// addDetails adds a section for each task on each target.
func addDetails(d *document, rec record.Record, options Options) {
	groups := summary.GroupTargets(rec.Targets)
	for _, g := range groups {
		if g.HasAlternatives() {
			addComparison(d, g)
		}
	}
	for _, g := range groups {
		for _, plan := range g.Plans {
			addTarget(d, plan, rec.DryRun, options)
		}
	}
	addGrandTotals(d, rec, groups)
	addRunInfo(d, rec.Run, options)
}

// banner states whether the run changed anything, and whether its data is simulated or old.
func banner(rec record.Record) cell {
	mode, c := describeChanges(rec)
	return styled(c.tone, mode+": "+c.text+sourceNotes(rec))
}

// sourceNotes returns the sentences that follow a banner if the data is simulated or old.
func sourceNotes(rec record.Record) (notes string) {
	if len(rec.Run.Simulated) > 0 {
		notes += " SIMULATED: " + abbreviateList(rec.Run.Simulated) + "."
	}
	started, _ := time.Parse(time.RFC3339, rec.Run.Started) // if it is invalid, no transcript counts as old
	if slices.ContainsFunc(rec.Targets, func(t record.Target) bool {
		observed, err := time.Parse(time.RFC3339, t.Observed)
		return err == nil && started.Sub(observed) > StaleAge && slices.Contains(rec.Run.Transcripts, t.Name)
	}) {
		notes += " OLD DATA: a transcript is more than a day old."
	}
	return notes
}

// StaleAge is the age above which the data behind a plan causes a warning. A queue
// manager's log and recovery points change every day.
const StaleAge = 24 * time.Hour

// isUnfinished reports whether the run was killed or is still running. The ledger then has
// only its targets and tasks, and the actions that it has announced.
func isUnfinished(run record.Run) bool { return run.Outcome == "unfinished" }

// describeChanges returns the mode of the run, and whether it changed anything. If the
// record is marked as a dry run although an action was attempted, it says so instead of
// trusting the mark.
func describeChanges(rec record.Record) (mode string, changes cell) {
	states, alertsSent := map[sdk.State]int{}, 0
	total := 0
	for _, target := range rec.Targets {
		for _, action := range target.Actions {
			states[summary.Outcome(action)]++
			total++
			if action.Kind == sdk.KindAlert && summary.Outcome(action) == sdk.Done {
				alertsSent++
			}
		}
	}
	attempted := total - states[sdk.Planned] - states[sdk.Skipped]
	switch {
	case isUnfinished(rec.Run) && !rec.DryRun:
		return "UNFINISHED", styled(toneError, "this run was killed or is still running, and may have changed systems. See mqhk status.")
	case rec.DryRun && attempted == 0:
		return "DRY RUN", styled(toneGood, "nothing was changed on any system.")
	case rec.DryRun:
		return "NOT A DRY RUN", styled(toneError, fmt.Sprintf("the record is marked as a dry run, but %s reached a system.", humanize.Count(attempted, "action")))
	case total == 0:
		return "APPLY", styled(toneWarning, "this run was allowed to change systems; no action was performed and nothing was changed.")
	}
	parts := []string{fmt.Sprintf("%d done", states[sdk.Done])}
	for _, state := range []sdk.State{sdk.Failed, sdk.Unknown, sdk.Pending, sdk.Retry, sdk.Skipped, sdk.Planned} {
		if n := states[state]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, outcomeLabel(state)))
		}
	}
	return "APPLY", styled(toneWarning, fmt.Sprintf("%s Of %s: %s.", describeApply(states, states[sdk.Done]-alertsSent), humanize.Count(total, "action"), strings.Join(parts, ", ")))
}

// describeApply states whether an apply changed any system. states counts the actions by
// outcome. completedChanges counts the completed actions except alerts, which change
// nothing. A failed action is assumed to have changed nothing, but an action with an
// unknown outcome may have changed a system.
func describeApply(states map[sdk.State]int, completedChanges int) string {
	unresolved := states[sdk.Unknown] + states[sdk.Pending] + states[sdk.Retry]
	switch {
	case completedChanges > 0:
		return "this run changed systems."
	case unresolved > 0:
		return fmt.Sprintf("this run may have changed systems: the outcome of %s is unknown.", humanize.Count(unresolved, "action"))
	case states[sdk.Failed] > 0:
		return "no known changes: all attempted changes failed."
	default:
		return "this run was allowed to change systems; nothing was changed."
	}
}

func outcomeLabel(state sdk.State) string {
	switch state {
	case sdk.Unknown:
		return "with unknown outcome"
	case sdk.Planned:
		return "not started"
	case sdk.Retry:
		return "to be retried"
	default:
		return string(state)
	}
}

// addRunInfo identifies the run and the plugins it used.
func addRunInfo(d *document, run record.Run, options Options) {
	d.addHeading(1, "About this run")
	d.addTable(table{rows: [][]cell{
		row("run", cmp.Or(run.ID, "(not recorded)")), row("mode", run.Mode), row("outcome", run.Outcome),
		row("started", run.Started), row("finished", run.Finished), row("host", run.Host),
	}})
	var triggerRows [][]cell
	if run.Key != "" { // the Key of a scheduled run is its due time
		due := run.Key
		if run.Late {
			due += ", late: catching up on a missed run"
		}
		triggerRows = append(triggerRows, row("due", due))
	}
	if run.Trigger != "" {
		triggerRows = append(triggerRows, row("triggered", run.Trigger))
	}
	if run.Plan != "" {
		triggerRows = append(triggerRows, row("saved plan", run.Plan))
	}
	d.addTable(table{rows: triggerRows})
	var rows [][]cell
	for _, p := range run.Plugins {
		hash := p.SHA256
		if options.Detail < EverySegment && len(hash) > 16 {
			hash = hash[:16] + ".."
		}
		rows = append(rows, row(p.Name, p.Version, hash))
	}
	d.addTable(table{header: []string{"plugin", "version", "SHA-256"}, rows: rows})
}
