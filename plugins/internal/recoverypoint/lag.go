package recoverypoint

import (
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

const day = 24 * time.Hour

// hasRecords reports whether a segment is part of the log, that is, neither unused nor
// waiting for reuse.
func hasRecords(s recovery.Segment) bool {
	return s.State != recovery.Empty && s.State != recovery.Reuse
}

// Oldest returns the oldest required range of a kind and the number of segments it lags
// behind the current one. If the queue manager publishes only the older of its two
// recovery points, that is taken as the media recovery point, since the restart recovery
// point is rarely older.
func Oldest(inventory recovery.Inventory, kind recovery.NeedKind) (need recovery.Need, behind int, known bool) {
	for _, n := range inventory.Needs {
		if n.Kind == kind && (!known || n.From < need.From) {
			need, known = n, true
		}
	}
	if !known && kind == recovery.Media {
		for _, n := range inventory.Needs {
			if n.Kind == recovery.Published {
				need, known = n, true
			}
		}
	}
	for _, s := range inventory.Segments {
		if s.From > need.From && hasRecords(s) {
			behind++
		}
	}
	return need, behind, known
}

// UnchangedSince returns the time since which earlier runs have seen a recovery point in
// its current segment.
func UnchangedSince(seen []observe.Sighting, need recovery.Need) (time.Time, bool) {
	var since time.Time
	for i := len(seen) - 1; i >= 0; i-- {
		if seen[i].Kind != need.Kind {
			continue
		}
		if seen[i].Segment != need.Name {
			break
		}
		since = seen[i].At
	}
	return since, !since.IsZero()
}

// FormatAge formats a duration in hours and minutes, or in days if it is two days or
// more.
func FormatAge(d time.Duration) string {
	if d >= 2*day {
		return fmt.Sprintf("%d days", int(d/day))
	}
	if d = d.Round(time.Minute); d == 0 {
		return "less than a minute"
	}
	return strings.TrimSuffix(d.String(), "0s")
}
