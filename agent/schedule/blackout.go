package schedule

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/policies"
)

// CheckBlackouts returns an error if every run of s is in a recurring blackout. It
// ignores an invalid cron expression or time zone.
func CheckBlackouts(s policies.Schedule) error {
	s.Blackouts = slices.DeleteFunc(slices.Clone(s.Blackouts), func(b policies.Blackout) bool { return !b.Recurs() })
	parsed, _ := Parse(s.Cron, s.Timezone)
	// With a fixed start, a file is valid or invalid regardless of the date.
	after := time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	const maxRuns = 20_000 // more than the minutes in a week, after which recurring windows repeat
	var window policies.Blackout
	for range maxRuns {
		occurrence, ok := parsed.Next(after)
		if !ok {
			break
		}
		after = occurrence.At
		// A run that leaves its window only when the clock skips its time does not count.
		if !strings.HasPrefix(occurrence.Key, after.Format("2006-01-02T15:04")) {
			continue
		}
		window, ok = s.BlackoutAt(after)
		if !ok {
			return nil
		}
	}
	if !window.Recurs() {
		return nil
	}
	return fmt.Errorf("every run of cron = %q is in a blackout, such as %s; change cron or the blackout", s.Cron, window)
}
