package recovery

import (
	"fmt"
)

// MovedBack compares two inventories of a log, taken at different times. It describes the
// first recovery point that is older in the later inventory than in the earlier one, or
// returns "" if there is none. Recovery points only move forward, so such a point means
// that the log was recreated or the queue manager was restored.
//
// Points are compared by the position of their segments in the later inventory; a segment
// that it no longer has counts as older than all others. Times are not compared, because
// local time goes back every autumn.
//
// A point that is missing or names no segment is skipped, because an unknown point blocks
// deletion anyway. A point whose log entry has the same time in both inventories has not
// moved, and is skipped even if its segment differs. That can happen on IBM i, which may
// replace the receiver name in a message with asterisks; the receiver is then found by
// time alone, which may select an older one.
func MovedBack(earlier, later Inventory) string {
	// by segment name, from 1; 0 for a segment that is gone
	position := make(map[string]int, len(later.Segments))
	for i, s := range later.Segments {
		position[s.ID.Name] = i + 1
	}
	for _, before := range earlier.Required {
		if before.Kind != Restart && before.Kind != Media && before.Kind != Published || before.Name == "" {
			continue
		}
		for _, after := range later.Required {
			if after.Kind != before.Kind || after.Name == "" {
				continue
			}
			// One kind of point can be reported in several places, such as a message and
			// a status attribute. Compare only points from the same place.
			if after.Origin != before.Origin || after.Entry != "" && after.Entry == before.Entry {
				continue
			}
			oldPos, newPos := position[before.Name], position[after.Name]
			if newPos < oldPos {
				return fmt.Sprintf("the %s point moved back from %s %s to %s %s", before.Kind, before.Name, before.Entry, after.Name, after.Entry)
			}
		}
	}
	return ""
}
