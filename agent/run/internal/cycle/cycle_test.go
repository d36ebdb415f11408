package cycle

import (
	"fmt"
	"testing"
	"time"
)

func TestEachCopyIsVerifiedWithinAWeek(t *testing.T) {
	const day, count = 24 * time.Hour, 100
	for _, test := range []struct {
		intervals []time.Duration // between applies, repeated
		maxPerRun int
	}{
		{[]time.Duration{time.Hour}, 25},
		{[]time.Duration{day}, 25},
		{[]time.Duration{day, day, day, day, 3 * day}, count},
		{[]time.Duration{90 * time.Hour}, count},
		{[]time.Duration{7 * day}, count},
	} {
		now := time.Date(2026, 1, 5, 2, 0, 0, 0, time.UTC)
		copies := make([]time.Time, count)
		for i := range copies {
			copies[i] = now
		}
		for run := range 300 {
			now = now.Add(test.intervals[run%len(test.intervals)])
			name := fmt.Sprintf("intervals %v, run %d", test.intervals, run)
			due := Due(copies, itself, now)
			if age := now.Sub(copies[0]); age > MaxAge || len(due) > test.maxPerRun {
				t.Fatalf("%s: %d copies are due, and the oldest was verified %s ago", name, len(due), age)
			}
			for i := range due {
				due[i] = now
			}
		}
	}
}

func TestVerificationInTheFutureDoesNotCount(t *testing.T) {
	now := time.Now()
	copies := []time.Time{now, now.Add(time.Hour)}
	if due := Due(copies, itself, now); len(due) != 1 || !due[0].After(now) {
		t.Errorf("due: %+v", due)
	}
}

func itself(verified time.Time) time.Time { return verified }
