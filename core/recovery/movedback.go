package recovery

import (
	"fmt"
	"strings"
)

// MovedBack describes the first recovery point that is older in the later inventory than
// in the earlier one, or returns "" if there is none. Recovery points only move forward,
// so such a point means that the log was recreated or the queue manager was restored.
//
// Points are compared by the position of their segments in the later inventory; a segment
// that is no longer listed counts as older than all others. Times are not compared,
// because local time goes back every autumn.
//
// A point that is missing or names no segment is skipped, because an unknown point blocks
// deletion anyway. A point with the same entry time in both inventories is skipped too:
// IBM i can replace the receiver name in a message with asterisks, and the time alone may
// then select an older segment.
func MovedBack(earlier, later Inventory) string {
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
			// A kind can have several sources, so compare only points from the same
			// source.
			if after.origin() != before.origin() || after.Entry != "" && after.Entry == before.Entry {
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

// origin returns the first word of the source, which names an MQ message, attribute or
// file: AMQ7460, RECLOG, AMQJRNINF.
func (r RequiredRange) origin() string {
	name, _, _ := strings.Cut(r.Source, " ")
	return name
}
