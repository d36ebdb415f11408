package ibmi

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/recovery"
)

// This file puts a journal's receivers in order. The ordered list is the chain. The
// system reports the previous and next receiver of each one; these references are its
// links. A fragment is a part of the chain that links hold together, and a break is the
// place between two fragments, where receivers are missing.

// receiverChain holds a journal's receivers in attach order.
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

// orderChain puts receivers in attach order, using their previous and next links. Without
// links it accepts the response's order only if attach times increase and each detach
// time matches the next attach time. Increasing times alone prove nothing, because the
// response may be sorted by time although the clock went back. Names are not used,
// because they wrap around and a restore increments one of their digits.
func orderChain(receivers []Receiver) (receiverChain, error) {
	var c receiverChain
	for _, r := range receivers {
		if r.State == recovery.Empty {
			c.empty = append(c.empty, r)
		} else {
			c.receivers = append(c.receivers, r)
		}
	}
	if !slices.ContainsFunc(c.receivers, func(r Receiver) bool { return r.Previous.Name != "" || r.Next.Name != "" }) {
		return c, checkTimeOrder(c.receivers)
	}
	fragments, err := linkedFragments(c.receivers)
	if err != nil {
		return c, err
	}
	c.receivers, c.breaks, err = joinFragments(fragments)
	return c, err
}

// fullyLinked reports whether links join the whole chain, in which case only older
// receivers can be missing.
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
func checkTimeOrder(receivers []Receiver) error {
	for i := 1; i < len(receivers); i++ {
		before, r := receivers[i-1], receivers[i]
		switch {
		case !r.Attach.After(before.Attach.Time):
			return &orderError{fmt.Sprintf("there are no links, and %s was not attached later than %s", r.ID, before.ID)}
		case before.Detach.IsZero():
			return &orderError{fmt.Sprintf("there are no links, and %s has no detach time to match the attach time of %s", before.ID, r.ID)}
		case !timesMatch(before.Detach, r.Attach):
			return &orderError{fmt.Sprintf("there are no links, and %s was detached at %s but %s was attached at %s: a receiver is missing or out of order", before.ID, before.Detach, r.ID, r.Attach)}
		}
	}
	return nil
}

// linkedFragments splits receivers into gapless runs by following their links.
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

// successors returns the index of each receiver's successor, or -1, using both previous
// and next links. Contradictory links are an error; a link to an unlisted receiver is
// not.
func successors(receivers []Receiver) ([]int, error) {
	indexOf := make(map[recovery.SegmentID]int, len(receivers))
	next := make([]int, len(receivers))
	for i, r := range receivers {
		indexOf[r.ID], next[i] = i, -1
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
// of the breaks. Fragments must not overlap in time. Two fragments are exempt from part
// of this check, since the clock may have gone back between them: their order is
// confirmed later, because the attached receiver must be the newest.
func joinFragments(fragments [][]Receiver) ([]Receiver, []int, error) {
	slices.SortStableFunc(fragments, func(a, b []Receiver) int { return a[0].Attach.Compare(b[0].Attach.Time) })
	var receivers []Receiver
	var breaks []int
	for i, fragment := range fragments {
		if i > 0 {
			before := receivers[len(receivers)-1]
			overlap := len(fragments) > 2 && fragment[0].Attach.Before(before.Detach.WholeSeconds().Time)
			if overlap || !fragment[0].Attach.After(before.Attach.Time) {
				return nil, nil, &orderError{fmt.Sprintf("%s and %s belong to parts of the chain that overlap in time", before.ID, fragment[0].ID)}
			}
			breaks = append(breaks, len(receivers))
		}
		receivers = append(receivers, fragment...)
	}
	return receivers, breaks, nil
}

// receiverName is a parsed receiver name: AMQ, the journal's letter, a digit that a
// restore increments, and a five-digit number that the system increments.
type receiverName struct {
	letter               byte
	restoreDigit, number int
}

const (
	numberRange = 100_000 // after 99999 the number wraps and may carry into the digit
	digitRange  = 10
)

// parseReceiverName returns false if name was not generated by MQ.
func parseReceiverName(name string) (receiverName, bool) {
	if len(name) != len("AMQA000000") || name[:3] != "AMQ" || name[3] < 'A' || name[3] > 'Z' {
		return receiverName{}, false
	}
	number := 0
	for _, c := range []byte(name[4:]) {
		if c < '0' || c > '9' {
			return receiverName{}, false
		}
		number = number*10 + int(c-'0')
	}
	return receiverName{name[3], number / numberRange, number % numberRange}, true
}

// isNeighbour reports whether other can directly follow (direction 1) or precede
// (direction -1) name. A restore, or a carry from the number, may have incremented the
// restore digit in between.
func isNeighbour(name, other string, direction int) bool {
	a, okA := parseReceiverName(name)
	b, okB := parseReceiverName(other)
	if !okA || !okB || a.letter != b.letter || (a.number+direction+numberRange)%numberRange != b.number {
		return false
	}
	digitStep := (direction*(b.restoreDigit-a.restoreDigit) + digitRange) % digitRange
	return digitStep == 0 || digitStep == 1
}

// sameSeries reports whether both names are generated names of the same journal.
func sameSeries(name, other string) bool {
	a, okA := parseReceiverName(name)
	b, okB := parseReceiverName(other)
	return okA && okB && a.letter == b.letter
}

// isAhead reports whether name comes after other, comparing the restore digit and then
// the number. Both wrap around, so the shorter distance decides. known is false if the
// names are not comparable.
func isAhead(name, other string) (ahead, known bool) {
	if !sameSeries(name, other) {
		return false, false
	}
	a, _ := parseReceiverName(name)
	b, _ := parseReceiverName(other)
	if digitStep := (a.restoreDigit - b.restoreDigit + digitRange) % digitRange; digitStep != 0 {
		return digitStep < digitRange/2, true
	}
	distance := (a.number - b.number + numberRange) % numberRange
	return distance > 0 && distance < numberRange/2, true
}
