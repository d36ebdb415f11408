package sdk

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/recovery"
)

// Count returns the number of single actions for which a stands. It is 1 unless a has a Range.
func (a Action) Count() int { return max(len(a.Range), 1) }

// At returns the single action with index n, which must be less than a.Count(). The first is a
// without its Range. Each later one deletes the next segment, with the next number at the end of
// its ID. If the first has dependencies, each later one depends on the one before it.
func (a Action) At(n int) Action {
	segments := a.Range
	a.Range = nil
	if n == 0 {
		return a
	}
	prefix := strings.TrimRight(a.ID, "0123456789")
	first, _ := strconv.Atoi(a.ID[len(prefix):])
	a.ID = prefix + strconv.Itoa(first+n)
	if len(a.DependsOn) > 0 {
		a.DependsOn = []string{prefix + strconv.Itoa(first+n-1)}
	}
	segment := &segments[n]
	a.Object = strings.TrimSuffix(a.Object, a.Segment.Name) + segment.ID.Name
	a.QueueManager = segment.ID.QueueManager
	a.Segment = segment.ID
	a.Fingerprint = segment.Fingerprint
	return a
}

// Segments yields the ID and the fingerprint of the segment of each single action.
func (a Action) Segments() iter.Seq2[recovery.SegmentID, string] {
	return func(yield func(recovery.SegmentID, string) bool) {
		if !yield(a.Segment, a.Fingerprint) {
			return
		}
		for i := 1; i < len(a.Range); i++ {
			if !yield(a.Range[i].ID, a.Range[i].Fingerprint) {
				return
			}
		}
	}
}

// Singles yields the single actions for which a list stands.
func Singles(actions []Action) iter.Seq[Action] {
	return func(yield func(Action) bool) {
		for _, a := range actions {
			for n := range a.Count() {
				if !yield(a.At(n)) {
					return
				}
			}
		}
	}
}

// Expand returns a list without ranges that has the same meaning. It is for code that removes or
// stores single actions. A list without ranges is returned as it is.
func Expand(actions []Action) []Action {
	if !slices.ContainsFunc(actions, func(a Action) bool { return len(a.Range) > 0 }) {
		return actions
	}
	return slices.AppendSeq(make([]Action, 0, CountSingles(actions)), Singles(actions))
}

// CountSingles returns the number of single actions for which a list stands.
func CountSingles(actions []Action) int {
	count := 0
	for _, a := range actions {
		count += a.Count()
	}
	return count
}
