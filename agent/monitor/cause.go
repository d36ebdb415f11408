package monitor

import (
	"cmp"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
)

// GroupByCause divides the findings of one target into problems, worst first. A problem begins
// with its cause, followed by the copies that other tasks have reported, and by its effects
// and theirs. Every item is in exactly one problem, and none is more severe than its cause.
func GroupByCause[T any](items []T, findingOf func(T) finding.Finding) [][]T {
	type candidate struct {
		finding.Finding
		index, rank, edits int
	}
	candidates := make([]candidate, len(items))
	for i, item := range items {
		f := findingOf(item)
		candidates[i] = candidate{Finding: f, index: i, rank: f.CauseRank()}
		if f.Edit != (finding.Edit{}) {
			candidates[i].edits = 1
		}
	}
	// Of two findings that explain each other, one with an edit leads, and then the longer remedy.
	slices.SortStableFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(b.rank, a.rank),
			cmp.Compare(b.edits, a.edits), cmp.Compare(len(b.Remedy), len(a.Remedy)))
	})

	type problem struct {
		cause candidate
		items []T
	}
	var problems []*problem
	var causes []finding.Finding
	byCopy := map[finding.Finding]*problem{}
	for _, c := range candidates {
		key := copyKey(c.Finding)
		p, isCopy := byCopy[key]
		for i := 0; p == nil && i < len(causes); i++ {
			if causes[i].Explains(c.Finding) {
				p = byCopy[copyKey(causes[i])]
			}
		}
		if p == nil {
			p = &problem{cause: c}
			problems = append(problems, p)
		}
		if !isCopy && c.rank > 0 {
			causes = append(causes, c.Finding)
		}
		p.items = append(p.items, items[c.index])
		byCopy[key] = p
	}

	slices.SortFunc(problems, func(a, b *problem) int {
		return cmp.Or(CompareFindings(a.cause.Finding, b.cause.Finding), cmp.Compare(a.cause.index, b.cause.index))
	})
	groups := make([][]T, len(problems))
	for i, p := range problems {
		groups[i] = p.items
	}
	return groups
}

// copyKey is equal for the copies of a finding that several tasks report.
func copyKey(f finding.Finding) finding.Finding {
	key := finding.Finding{Code: f.Code, Object: f.Object, Message: f.Message}
	if f.Code == finding.TaskFailed { // its object is the task
		key.Object = ""
	}
	return key
}
