package sdk

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/recovery"
)

// RangeMember is one of the segments in [Action.Range]. It has the queue manager and the library
// of [Action.Segment].
type RangeMember struct {
	Name        string
	Fingerprint string
	State       recovery.State
}

// RangeOf returns the [Action.Range] for consecutive segments of one library.
func RangeOf(segments []recovery.Segment) []RangeMember {
	members := make([]RangeMember, len(segments))
	for i, s := range segments {
		members[i] = RangeMember{Name: s.ID.Name, Fingerprint: s.Fingerprint, State: s.State}
	}
	return members
}

// Count returns the number of single actions for which a stands. It is 1 unless a has a Range.
func (a Action) Count() int { return max(len(a.Range), 1) }

// At returns the single action with index n, which must be less than a.Count(). The first is a
// without its Range. Each later one deletes the next segment, with the next number at the end of
// its ID. If the first has dependencies, each later one depends on the one before it.
func (a Action) At(n int) Action {
	members := a.Range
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
	member := members[n]
	a.Object = strings.TrimSuffix(a.Object, a.Segment.Name) + member.Name
	a.Segment.Name = member.Name
	a.Fingerprint = member.Fingerprint
	return a
}

// Segments yields the ID and the fingerprint of the segment of each single action.
func (a Action) Segments() iter.Seq2[recovery.SegmentID, string] {
	return func(yield func(recovery.SegmentID, string) bool) {
		if !yield(a.Segment, a.Fingerprint) {
			return
		}
		id := a.Segment
		for i := 1; i < len(a.Range); i++ {
			id.Name = a.Range[i].Name
			if !yield(id, a.Range[i].Fingerprint) {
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
