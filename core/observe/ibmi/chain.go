package ibmi

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/recovery"
)

// receiverChain holds a journal's receivers in the order in which they were attached,
// that is, in which the journal wrote to them:
//
//   - The chain is the ordered list of receivers.
//   - A link is the name of the previous or next receiver, which IBM i reports for each
//     one.
//   - A fragment is a run of receivers that are joined by links.
//   - A break is the place between two fragments, where receivers are missing.
//
// For example, if receiver 3 of 1 to 5 was deleted, the fragments are 1-2 and 4-5.
type receiverChain struct {
	receivers []Receiver // oldest first
	breaks    []int      // each index i marks a break between receivers[i-1] and receivers[i]
	empty     []Receiver // never attached, so not part of the chain
}

// orderError means that the receivers cannot be ordered.
type orderError struct{ reason string }

func (e *orderError) Error() string {
	return "cannot determine the order of the receivers: " + e.reason
}

// orderChain puts receivers in attach order by following their links.
//
// If no receiver has a link, it keeps the order in which the system listed them, but only
// if attach times increase and each detach time matches the next attach time. Increasing
// times alone prove nothing: the system may have sorted the list by time although its
// clock was set back.
//
// Names are not used, because they do not always increase; see receiverName.
func orderChain(receivers []Receiver, clock wallClock) (receiverChain, error) {
	var c receiverChain
	for _, r := range receivers {
		if r.State == recovery.Empty {
			c.empty = append(c.empty, r)
		} else {
			c.receivers = append(c.receivers, r)
		}
	}
	if !slices.ContainsFunc(c.receivers, func(r Receiver) bool { return r.Previous.Name != "" || r.Next.Name != "" }) {
		return c, checkTimeOrder(c.receivers, clock)
	}
	fragments, err := linkedFragments(c.receivers)
	if err != nil {
		return c, err
	}
	c.receivers, c.breaks, err = joinFragments(fragments, clock)
	return c, err
}

// fullyLinked reports whether every receiver is linked to the one before it. If so, no
// receiver is missing between the oldest and the newest.
func (c receiverChain) fullyLinked() bool {
	for i := 1; i < len(c.receivers); i++ {
		if c.receivers[i].Previous != c.receivers[i-1].ID && c.receivers[i-1].Next != c.receivers[i].ID {
			return false
		}
	}
	return true
}

// checkTimeOrder verifies that times alone prove the order. The system detaches one
// receiver and attaches the next at the same instant, so the times of neighbours must
// match. Equal attach times are ambiguous.
func checkTimeOrder(receivers []Receiver, clock wallClock) error {
	for i := 1; i < len(receivers); i++ {
		before, r := receivers[i-1], receivers[i]
		switch {
		case !r.Attach.MayBeAfter(before.Attach, clock.zone) || r.Attach.Equal(before.Attach.Time):
			return &orderError{fmt.Sprintf("there are no links, and %s was not attached later than %s", r.ID, before.ID)}
		case before.Detach.IsZero():
			return &orderError{fmt.Sprintf("there are no links, and %s has no detach time to match the attach time of %s", before.ID, r.ID)}
		case !timesMatch(before.Detach, r.Attach):
			return &orderError{fmt.Sprintf("there are no links, and %s was detached at %s but %s was attached at %s: a receiver is missing or out of order",
				before.ID, before.Detach, r.ID, r.Attach)}
		}
	}
	return nil
}

// linkedFragments splits receivers into fragments by following their links. The receivers
// in each fragment are oldest first; the fragments are in no particular order.
func linkedFragments(receivers []Receiver) ([][]Receiver, error) {
	next, err := successors(receivers)
	if err != nil {
		return nil, err
	}
	hasPrevious := make([]bool, len(receivers))
	for _, to := range next {
		if to >= 0 {
			if hasPrevious[to] {
				return nil, &orderError{"two receivers link to " + receivers[to].ID.String() + " as the next one"}
			}
			hasPrevious[to] = true
		}
	}
	var fragments [][]Receiver
	placed := 0
	for head := range receivers {
		if hasPrevious[head] {
			continue
		}
		var fragment []Receiver
		for i := head; i >= 0; i = next[i] {
			fragment = append(fragment, receivers[i])
		}
		placed += len(fragment)
		fragments = append(fragments, fragment)
	}
	if placed != len(receivers) {
		return nil, &orderError{"the links form a cycle"}
	}
	return fragments, nil
}

// successors returns, for each receiver, the index of the receiver that follows it, or -1
// if there is none. It uses both previous and next links. Contradictory links are an
// error. A link to a receiver that is not in receivers is ignored.
func successors(receivers []Receiver) ([]int, error) {
	indexOf := make(map[recovery.SegmentID]int, len(receivers))
	next := make([]int, len(receivers))
	for i, r := range receivers {
		indexOf[r.ID] = i
		next[i] = -1
	}
	for i, r := range receivers {
		to, ok := indexOf[r.Next]
		if !ok {
			continue
		}
		if back := receivers[to].Previous; back.Name != "" && back != r.ID {
			return nil, &orderError{fmt.Sprintf("%s names %s as its next one, which names %s as its previous one", r.ID, r.Next, back)}
		}
		next[i] = to
	}
	for i, r := range receivers {
		from, ok := indexOf[r.Previous]
		if !ok {
			continue
		}
		if forward := receivers[from].Next; forward.Name != "" && forward != r.ID {
			return nil, &orderError{fmt.Sprintf("%s names %s as its previous one, which names %s as its next one", r.ID, r.Previous, forward)}
		}
		if next[from] >= 0 && next[from] != i {
			return nil, &orderError{fmt.Sprintf("%s and %s name %s as their previous one", receivers[next[from]].ID, r.ID, r.Previous)}
		}
		next[from] = i
	}
	return next, nil
}

// joinFragments orders fragments by attach time and returns the receivers and the indexes
// of the breaks.
//
// Each fragment must begin after the last receiver of the previous fragment was attached.
// If there are more than two fragments, it also must not begin before that receiver was
// detached. With exactly two, such an overlap is accepted, since the clock may have been
// set back between them, and so is a doubt about the repeated hour. A wrong order of the
// two is detected later, because the currently attached receiver must come last.
func joinFragments(fragments [][]Receiver, clock wallClock) ([]Receiver, []int, error) {
	slices.SortStableFunc(fragments, func(a, b []Receiver) int { return a[0].Attach.Compare(b[0].Attach.Time) })
	var receivers []Receiver
	var breaks []int
	for i, fragment := range fragments {
		if i > 0 {
			before := receivers[len(receivers)-1]
			attach := fragment[0].Attach
			follows := attach.MayBeAfter(before.Attach, clock.zone)
			if len(fragments) > 2 {
				follows = clock.isAfter(attach, before.Attach) && !attach.Before(before.Detach.WholeSeconds().Time)
			}
			if !follows {
				return nil, nil, &orderError{fmt.Sprintf("%s and %s belong to parts of the chain that overlap in time", before.ID, fragment[0].ID)}
			}
			breaks = append(breaks, len(receivers))
		}
		receivers = append(receivers, fragment...)
	}
	return receivers, breaks, nil
}
