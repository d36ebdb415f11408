package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/internal/shell"
)

// removalTexts has the words for the mark on a segment.
var removalTexts = map[record.Removal]string{
	record.Delete:        "may delete",
	record.ArchiveDelete: "may archive+delete",
	record.Migrate:       "may migrate",
	record.RemoveByMQ:    "MQ may remove",
}

func removalCell(removal record.Removal) cell {
	if removal == "" {
		return plain("-")
	}
	return styled(toneWarning, removalTexts[removal])
}

// addRemovalColumn adds the column of the marks to a table of ranges, before its last column. A
// table without marks does not get it.
func addRemovalColumn(t *table, ranges [][]record.Segment) {
	if !slices.ContainsFunc(ranges, func(r []record.Segment) bool { return r[0].Afterwards != "" }) {
		return
	}
	column := len(t.Header) - 1
	t.Header = slices.Insert(t.Header, column, "afterwards")
	for i, r := range ranges {
		t.Rows[i] = slices.Insert(t.Rows[i], column, removalCell(r[0].Afterwards))
	}
}

// upTo formats the sum of an exact figure and of an upper bound, which may be 0.
func upTo[N int | int64](exact, bound N, format func(N) string) string {
	if bound == 0 {
		return format(exact)
	}
	return "up to " + format(exact+bound)
}

// withAfterwards joins the clauses for the actions, of which there may be none, and adds what an
// apply may do after them. For example, "record media images" becomes "would record media
// images, and then delete up to 7 extents (3.5 MiB)".
func (c changes) withAfterwards(isDryRun bool, actions []string, noun string) string {
	text := ""
	if len(actions) > 0 {
		text = verb(isDryRun, "would ", "") + humanize.List(actions)
	}
	var steps []string
	then := ", and then "
	if c.laterImages > 0 && c.images == 0 {
		steps = append(steps, "record media images")
		then = ", and may then "
	}
	if !c.beginsRemoval() {
		steps = append(steps, c.describeRemoval(isDryRun, noun)...)
	}
	switch {
	case len(steps) > 0 && text == "":
		text = "may " + humanize.List(steps)
	case len(steps) > 0:
		text += then + humanize.List(steps)
	}
	if c.marked.RemoveByMQ > 0 && !c.hasDeletions() {
		text = joinTexts("; ", text, "MQ may then remove "+c.describeDeleted(noun))
	}
	return text
}

// announcements returns a sentence for each thing that a run has to announce and no table shows.
func (o overview) announcements() []string {
	var sentences []string
	if text := o.describeOtherChanges(); text != "" {
		sentences = append(sentences, text)
	}
	add := func(applies func(record.Target) bool, describe func(plans []record.Target, targets string) string) {
		plans := slices.DeleteFunc(slices.Clone(o.Targets), func(t record.Target) bool { return !applies(t) })
		if len(plans) > 0 {
			sentences = append(sentences, describe(plans, o.describeSubjects(plans)))
		}
	}
	// The first line of a comparison does not say what the policies do.
	add(func(t record.Target) bool { return t.Afterwards.MediaImages && o.hasAlternatives }, func(_ []record.Target, targets string) string {
		return targets + ": an apply may record media images."
	})
	add(func(t record.Target) bool { return t.Afterwards.ArchivesNewLog }, func(_ []record.Target, targets string) string {
		return targets + ": an apply may also move the log that the media images write to the store. That log is not listed, because it has no names yet."
	})
	add(func(t record.Target) bool { return t.Afterwards.IsUnknown }, func(plans []record.Target, targets string) string {
		plugins := repeat.Distinct(plans, func(t record.Target) string { return t.Plugin })
		return fmt.Sprintf("%s: plugin %s plans again after these actions, and may then propose any action that its task allows.", targets, humanize.List(plugins))
	})
	add(func(t record.Target) bool { return t.Prunes }, func(plans []record.Target, _ string) string {
		subject := "policy " + plans[0].Policy
		if names := policyNames(plans); len(names) > 1 {
			subject = "policies " + humanize.List(names)
		}
		text := "An apply of " + subject + " also prunes old copies from the store"
		if o.Run.Plan != "" {
			return text + ", but a saved plan never starts a prune."
		}
		name := "TARGET"
		if names := targetNames(plans); len(names) == 1 {
			name, _ = shell.Line(names[0]) // a target's name is printable
		}
		return text + "; `mqhk archive prune " + name + "` shows them."
	})
	sentences = append(sentences, describeCutShort(o.Record)...)
	sentences = append(sentences, describePrunes(o.Prunes)...)
	switch {
	case o.Run.PlanExpires != "":
		sentences = append(sentences, fmt.Sprintf("Saved plan %s", o.Run.Plan), fmt.Sprintf("It can be applied once, until %s.", o.Run.PlanExpires))
		if o.Run.PlanExpiresEarly {
			sentences = append(sentences, "That is early, because a recovery window keeps more log 26 hours after the last run. "+
				"For a plan that lasts 24 hours, first run `mqhk run`, which changes nothing, and then save a new plan.")
		}
	case o.Run.Plan != "":
		sentences = append(sentences, fmt.Sprintf("Saved plan %s", o.Run.Plan))
	}
	return sentences
}

// describeSubjects names the targets of some plans and, in a comparison, their policies.
func (o overview) describeSubjects(plans []record.Target) string {
	text := abbreviateList(targetNames(plans))
	if o.hasAlternatives {
		text += " (" + strings.Join(policyNames(plans), ", ") + ")"
	}
	return text
}

func targetNames(plans []record.Target) []string {
	return repeat.Distinct(plans, func(t record.Target) string { return t.Name })
}

// describeCutShort names the tasks that a signal or a timeout has stopped, and those that it has kept
// from starting.
func describeCutShort(rec record.Record) []string {
	if isOperation(rec.Run) { // its headline says so
		return nil
	}
	tasks := slices.DeleteFunc(slices.Clone(rec.Targets), func(t record.Target) bool {
		return t.CutShortBy != record.BySignal && t.CutShortBy != record.ByTimeout
	})
	var sentences []string
	for _, alike := range repeat.Group(tasks, record.Target.IsUnstarted) {
		var names []string
		for _, same := range repeat.Group(alike, func(t record.Target) string { return t.Policy + "/" + t.Task }) {
			targets := repeat.Distinct(same, func(t record.Target) string { return t.Name })
			names = append(names, fmt.Sprintf("%s/%s on %s", same[0].Policy, same[0].Task, abbreviateList(targets)))
		}
		label := "Not finished"
		if alike[0].IsUnstarted() {
			label = "Not started"
		}
		sentences = append(sentences, label+": "+strings.Join(names, "; ")+".")
	}
	return sentences
}

func (o overview) addAnnouncements(d *document) {
	sentences := o.announcements()
	if len(sentences) > 0 {
		d.addBreak()
	}
	for _, text := range sentences {
		d.addParagraph(plain(text))
	}
}
