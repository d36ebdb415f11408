package report

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// htmlPage is the data of the template "page".
type htmlPage struct {
	Title, Mode, Started, Zone string
	Run                        record.Run
	DryRun                     bool
	// IsOperation is set for a restore or prune. Its record has actions, but no plan.
	IsOperation     bool
	Outcome         string
	Banner          htmlCell
	HasAlternatives bool
	HasProblems     bool // Problems has more than notes
	Figures         []keyFigure
	Fleet           []fleetRow
	Problems        []htmlProblem
	Changes         runChanges
	Sections        []template.HTML // rendered from the template "target"
	SizeNote        string
	RunInfo         []htmlBlock
	Notes           []string
	Links           []Link
}

// keyFigure is a number at the top of the page.
type keyFigure struct{ Label, Value, Note, Class string }

// fleetRow is a row of the table of targets.
type fleetRow struct {
	Target              *htmlTarget
	Policy, Problem     string
	Status, Recoverable sortableCell
	Numbers             []sortableCell
}

// sortableCell is a table cell with the number by which its column is sorted.
type sortableCell struct {
	htmlCell
	Key int64
}

// htmlProblem is a [problemGroup] for the templates.
type htmlProblem struct {
	Status       htmlCell
	Code, Remedy string
	Targets      int
	Occurrences  folded[htmlOccurrence]
}

type htmlOccurrence struct {
	Targets []targetLink
	More    int // targets that are not listed
	Text    string
}

type targetLink struct {
	Label  string
	Target *htmlTarget
}

// folded is a list of which the page shows only the start until the reader expands it.
type folded[T any] struct {
	Shown, Hidden []T
	Omitted       int
}

func fold[T any](items []T, shown, limit int) folded[T] {
	shown, limit = min(shown, len(items)), min(limit, len(items))
	return folded[T]{items[:shown], items[shown:limit], len(items) - limit}
}

// newHTMLPage returns the page without the sections of the targets, and the targets,
// worst first.
func newHTMLPage(rec record.Record, options Options) (*htmlPage, []*htmlTarget) {
	o := newOverview(rec)
	p := &htmlPage{
		Run: rec.Run, DryRun: rec.DryRun, Started: formatTime(rec.Run.Started), Zone: reportZone(rec).String(), Links: options.Links,
		IsOperation: isOperation(rec.Run), HasAlternatives: o.alternatives, Notes: []string{recoveryKindsNote, sizesNote},
	}
	_, changed := describeChanges(rec)
	p.Banner = newHTMLCell(styled(changed.tone, capitalize(changed.text)+sourceNotes(rec)))
	targets := newHTMLTargets(rec, o, options)
	if p.IsOperation {
		p.Mode, p.Notes = strings.ToUpper(rec.Run.Mode), nil
		p.Outcome, p.Figures = operationSummary(rec)
	} else {
		mode, result := outcome(rec, o)
		p.Mode, p.Outcome, p.Figures = mode, capitalize(result.text), keyFigures(rec, o, targets)
		p.Changes = compareRuns(rec, targets, options.Previous)
	}
	p.Title = humanize.Count(len(targets), "target")
	if len(targets) == 1 {
		p.Title = targets[0].Name
	}
	byLabel := map[string]*htmlTarget{}
	for _, target := range targets {
		byLabel[target.Name] = target
		for _, r := range target.rows {
			byLabel[r.label()] = target
			p.Fleet = append(p.Fleet, newFleetRow(target, r))
		}
	}
	for _, group := range o.problems {
		p.HasProblems = p.HasProblems || group.status > statusOK
		p.Problems = append(p.Problems, newHTMLProblem(group, byLabel))
	}
	var d document
	addRunInfo(&d, rec.Run, options)
	p.RunInfo = newHTMLBlocks(d)
	return p, targets
}

func isOperation(run record.Run) bool {
	return run.Mode == "restore" || run.Mode == "prune" || run.Mode == "verify"
}

func capitalize(text string) string {
	_, size := utf8.DecodeRuneInString(text)
	return strings.ToUpper(text[:size]) + text[size:]
}

// formatTime shortens an RFC 3339 time to the minute. Any other text is not changed.
func formatTime(text string) string {
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t.Format("2006-01-02 15:04")
	}
	return text
}

func newFleetRow(target *htmlTarget, r overviewRow) fleetRow {
	result := fleetRow{
		Target: target, Policy: cmp.Or(r.policy, strings.Join(policyNames(r.plans), ", ")), Problem: r.worstProblem().label(),
		Status:      sortableCell{newHTMLCell(r.status().cell()), int64(r.status())},
		Recoverable: sortableCell{newHTMLCell(r.recoverable.cell()), int64(r.recoverable)},
	}
	number := func(n int64, format func(int64) string) sortableCell {
		if isUnfinished(target.run) {
			return sortableCell{htmlCell: htmlCell{Text: "unknown"}}
		}
		return sortableCell{newHTMLCell(styled(toneIf(n == 0, toneDim, toneNormal), format(n))), n}
	}
	c := r.changes
	result.Numbers = []sortableCell{
		number(int64(c.deleted), humanize.Comma), number(int64(c.archived), humanize.Comma),
		number(c.freed, humanize.Bytes), number(int64(c.other), humanize.Comma),
	}
	if c.waiting > 0 {
		result.Numbers[0].Text += " of " + humanize.Comma(c.deleted+c.waiting)
	}
	return result
}

func newHTMLProblem(group problemGroup, byLabel map[string]*htmlTarget) htmlProblem {
	const maxLinks, shown, limit = 12, 3, 200
	affected := map[*htmlTarget]bool{}
	var occurrences []htmlOccurrence
	for _, o := range group.occurrences {
		occurrence := htmlOccurrence{Text: o.text, More: max(len(o.targets)-maxLinks, 0)}
		for i, label := range o.targets {
			affected[byLabel[label]] = true
			if i < maxLinks {
				occurrence.Targets = append(occurrence.Targets, targetLink{label, byLabel[label]})
			}
		}
		occurrences = append(occurrences, occurrence)
	}
	return htmlProblem{
		Status: newHTMLCell(group.status.title()), Code: group.code, Remedy: group.remedy,
		Targets: len(affected), Occurrences: fold(occurrences, shown, limit),
	}
}

// keyFigures returns the figures of a plan or apply.
func keyFigures(rec record.Record, o overview, targets []*htmlTarget) []keyFigure {
	if len(rec.Targets) == 0 || isUnfinished(rec.Run) {
		return nil
	}
	// If a target has alternative plans, a total is the range from the least to the most.
	total := func(label, note string, value func(changes) int64, format func(int64) string) keyFigure {
		var least, most int64
		for _, target := range targets {
			var values []int64
			for _, r := range target.rows {
				values = append(values, value(r.changes))
			}
			least, most = least+slices.Min(values), most+slices.Max(values)
		}
		if least == most {
			return keyFigure{Label: label, Value: format(most), Note: note}
		}
		return keyFigure{Label: label, Value: format(least) + " to " + format(most), Note: "depending on the policy"}
	}
	labels := []string{"Deleted", "Archived", "Space freed"}
	if rec.DryRun {
		labels = []string{"To delete", "To archive", "Space to free"}
	}
	noun := humanize.Plural(commonNoun(rec.Targets))
	return []keyFigure{
		statusFigure(o), recoveryFigure(targets),
		total(labels[0], noun, func(c changes) int64 { return int64(c.deleted) }, humanize.Comma),
		total(labels[1], noun, func(c changes) int64 { return int64(c.archived) }, humanize.Comma),
		total(labels[2], "on the targets", func(c changes) int64 { return c.freed }, humanize.Bytes),
	}
}

func statusFigure(o overview) keyFigure {
	worst, counts, total := o.targetsByStatus()
	if total == 1 {
		return keyFigure{Label: "Status", Value: strings.ToUpper(worst.cell().text), Note: o.rows[0].worstProblem().label(), Class: newHTMLCell(worst.cell()).Class}
	}
	return keyFigure{
		Label: "Need attention", Value: humanize.Comma(total-counts[statusOK]) + " of " + humanize.Comma(total),
		Note: cmp.Or(describeCounts(counts, statusWarning), "no problems"), Class: newHTMLCell(worst.cell()).Class,
	}
}

// recoveryFigure counts the targets that are recoverable under every policy.
func recoveryFigure(targets []*htmlTarget) keyFigure {
	var counts [notRecoverable + 1]int
	worst := notAssessed
	for _, target := range targets {
		counts[target.recoverable]++
		worst = max(worst, target.recoverable)
	}
	if worst == notAssessed {
		return keyFigure{Label: "Recoverable", Value: "-", Note: "no task checks recovery"}
	}
	if len(targets) == 1 {
		c := newHTMLCell(worst.cell())
		figure := keyFigure{Label: "Recoverable", Value: capitalize(c.Text), Class: c.Class}
		if slices.ContainsFunc(targets[0].rows, func(r overviewRow) bool { return r.recoverable != worst }) {
			figure.Note = "under the weakest policy"
		}
		return figure
	}
	var parts []string
	for _, kind := range []struct {
		recoverability
		text string
	}{{notRecoverable, "not recoverable"}, {recoverabilityUnknown, "unknown"}, {recoverableAfterRestore, "after a restore"}, {notAssessed, "not checked"}} {
		if n := counts[kind.recoverability]; n > 0 {
			parts = append(parts, humanize.Comma(n)+" "+kind.text)
		}
	}
	return keyFigure{
		Label: "Recoverable", Value: humanize.Comma(counts[recoverable]+counts[recoverableAfterRestore]) + " of " + humanize.Comma(len(targets)),
		Note: cmp.Or(strings.Join(parts, ", "), "without a restore"), Class: newHTMLCell(worst.cell()).Class,
	}
}

// operationSummary returns the outcome and figures of a restore, prune or verification.
func operationSummary(rec record.Record) (string, []keyFigure) {
	if rec.Run.Mode == "verify" {
		return verificationSummary(rec), nil
	}
	var done, skipped, failed, toMark int
	for _, target := range rec.Targets {
		toMark += len(target.Objects)
		for _, action := range target.Actions {
			switch summary.Outcome(action) {
			case sdk.Done:
				done++
			case sdk.Skipped, sdk.Planned:
				skipped++
			default:
				failed++
			}
		}
	}
	noun := segmentNoun("")
	if len(rec.Targets) > 0 {
		noun = commonNoun(rec.Targets)
	}
	text := fmt.Sprintf("Restored %d of %s.", done, humanize.Count(done+skipped+failed, noun))
	if rec.Run.Mode == "prune" {
		text = fmt.Sprintf("Deleted %d of %s from the store.", done, humanize.Count(done+skipped+failed, "archived copy"))
		if rec.DryRun {
			text = fmt.Sprintf("Dry run: %s eligible for deletion from the store.", humanize.Count(skipped, "archived copy"))
		}
		if toMark > 0 {
			text += fmt.Sprintf(" Selected %s to be marked for later deletion.", humanize.Count(toMark, "copy"))
		}
	}
	if isUnfinished(rec.Run) {
		text = fmt.Sprintf("The run was killed or is still running; the result of %s is unknown.", humanize.Count(failed, "action"))
	}
	return text, []keyFigure{
		{Label: "Done", Value: strconv.Itoa(done)},
		{Label: "Skipped or not started", Value: strconv.Itoa(skipped)},
		{Label: "Failed or unknown", Value: strconv.Itoa(failed)},
	}
}

// verificationSummary returns the result of verifying the copies in the stores.
func verificationSummary(rec record.Record) string {
	var parts []string
	for _, target := range rec.Targets {
		for _, store := range target.Objects {
			parts = append(parts, fmt.Sprintf("Store %s has %s of %s.", store.Name, store.Reason, target.Name))
		}
		if target.Error != "" {
			parts = append(parts, "Verification failed.")
		}
	}
	return cmp.Or(strings.Join(parts, " "), "The stores have no copies of this target.")
}
