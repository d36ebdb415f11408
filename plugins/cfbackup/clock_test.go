package cfbackup

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// When daylight saving time ends in Berlin, 02:30 occurs twice. A timestamp of 02:30 must
// be taken as the earlier of the two, so at 03:00 it is 90 minutes old. Without a valid
// zone, the UTC offset of the current time is used, which gives 30 minutes.
func TestAgeAtEndOfDaylightSaving(t *testing.T) {
	parseTime := func(text string) time.Time {
		when, err := time.Parse(time.RFC3339, text)
		if err != nil {
			t.Fatal(err)
		}
		return when
	}
	timestamp, err := mq.ParseTimestamp("2026-10-25 02.30.00")
	if err != nil {
		t.Fatal(err)
	}
	now := parseTime("2026-10-25T03:00:00+01:00")
	for zone, want := range map[string]time.Duration{"Europe/Berlin": 90 * time.Minute, "": 30 * time.Minute, "No/Where": 30 * time.Minute} {
		if age, ok := newClock(now, zone).age(timestamp); age != want || !ok {
			t.Errorf("zone %q: age = %s, %v; want %s, true", zone, age, ok, want)
		}
	}
	if _, ok := newClock(time.Time{}, "Europe/Berlin").age(timestamp); ok {
		t.Error("got an age without an observation time")
	}
	if _, ok := newClock(now.Add(-2*time.Hour), "Europe/Berlin").age(timestamp); ok {
		t.Error("a timestamp in the future has an age")
	}
}
