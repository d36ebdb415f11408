package report

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/repeat"
)

// usableBackups says which backups of a target can be rolled forward under one task.
type usableBackups struct {
	label string
	cell
}

// usableBackupsOf has an entry for each task on t that has a recovery window.
func (o overview) usableBackupsOf(t target) (list []usableBackups) {
	for _, g := range groupPlans(t.plans) {
		isApplied := slices.ContainsFunc(g.Plans, func(p record.Target) bool { return !o.IsDryRun(p) })
		for _, plan := range g.Plans {
			w := monitor.TaskWindow(plan)
			if w == nil {
				continue
			}
			if isApplied && o.IsDryRun(plan) && !w.Circular {
				w = monitor.UnconfirmedWindow(w.Length(), `the task is in mode "plan", so others may delete that log`)
			}
			entry := usableBackups{t.name, plain(w.String())}
			if g.hasAlternatives() {
				entry.label += " (" + g.label(plan) + ")"
			}
			if w.IsInDoubt() {
				entry.Tone = toneWarning
			}
			list = append(list, entry)
		}
	}
	return list
}

// addUsableBackups adds a paragraph for each set of targets with the same answer.
func (o overview) addUsableBackups(d *document, targets ...target) {
	var all []usableBackups
	for _, t := range targets {
		all = append(all, o.usableBackupsOf(t)...)
	}
	if len(all) > 0 {
		d.addBreak()
	}
	for _, alike := range repeat.Group(all, func(u usableBackups) cell { return u.cell }) {
		labels := repeat.Distinct(alike, func(u usableBackups) string { return u.label })
		d.addParagraph(styled(alike[0].Tone, strings.Join(labels, ", ")+": "+alike[0].Text))
	}
}
