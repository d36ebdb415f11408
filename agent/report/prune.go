package report

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
)

// describePrunes returns a sentence for each store that was pruned after an apply, and for each
// reason why a prune was left out. A failure is among the problems of its target.
func describePrunes(prunes []record.Prune) []string {
	hasOnlyFailed := func(p record.Prune) bool { return p.Error != "" && p.Deleted+p.Marked == 0 }
	prunes = slices.DeleteFunc(slices.Clone(prunes), hasOnlyFailed)
	var sentences []string
	likeness := func(p record.Prune) record.Prune {
		return record.Prune{Store: p.Store, LeftOut: p.LeftOut, CutShortBy: p.CutShortBy}
	}
	for _, alike := range repeat.Group(prunes, likeness) {
		targets := abbreviateList(repeat.Distinct(alike, func(p record.Prune) string { return p.Target }))
		subject := "the prune"
		if alike[0].Store != "" {
			subject += " of store " + alike[0].Store
		}
		sentences = append(sentences, fmt.Sprintf("%s: %s %s.", targets, subject, describePrune(alike)))
	}
	return sentences
}

func describePrune(alike []record.Prune) string {
	if reason := alike[0].LeftOut; reason != "" {
		return "was left out, because " + reason
	}
	var sum record.Prune
	for _, p := range alike {
		sum.Deleted += p.Deleted
		sum.Bytes += p.Bytes
		sum.Marked += p.Marked
		sum.Kept += p.Kept
	}
	var parts []string
	if sum.Deleted > 0 {
		parts = append(parts, fmt.Sprintf("deleted %s (%s of log)", humanize.Count(sum.Deleted, "copy"), humanize.Bytes(sum.Bytes)))
	}
	if sum.Marked > 0 {
		parts = append(parts, "marked "+humanize.Count(sum.Marked, "copy")+" for later deletion")
	}
	if alike[0].CutShortBy == record.BySignal {
		return humanize.List(append(parts, "was not finished"))
	}
	if sum.Kept > 0 {
		parts = append(parts, "kept "+humanize.Count(sum.Kept, "copy"))
	}
	return humanize.List(parts)
}

// hasPruned reports whether a prune after the run has changed a store.
func hasPruned(rec record.Record) bool {
	return slices.ContainsFunc(rec.Prunes, func(p record.Prune) bool { return p.Deleted+p.Marked > 0 })
}

// wouldPrune reports whether the apply of a dry run would prune a store.
func wouldPrune(rec record.Record) bool {
	return rec.Run.Plan == "" && slices.ContainsFunc(rec.Targets, func(t record.Target) bool { return t.Prunes })
}
