package schedule

import (
	"strings"
	"testing"
	"time"
)

// ClockChangeWarning warns only if a schedule with fixed hours names a time that a
// daylight saving change skips or repeats.
func TestClockChangeWarning(t *testing.T) {
	from := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	berlin := "the scheduled time falls in a clock change in Europe/Berlin; the task still runs once: "
	for _, test := range []struct{ expression, zone, want string }{
		{"30 2 * * *", "Europe/Berlin", berlin + "2026-03-29T02:30 does not exist, runs at 03:00 CEST; 2026-10-25T02:30 occurs twice, runs the first time (CEST)"},
		{"0 2 * * *", "Europe/Berlin", berlin + "2026-03-29T02:00 does not exist, runs at 03:00 CEST; 2026-10-25T02:00 occurs twice, runs the first time (CEST)"},
		{"0 1,2 * * *", "Europe/Berlin", berlin + "2026-03-29T02:00 does not exist, runs at 03:00 CEST; 2026-10-25T02:00 occurs twice, runs the first time (CEST)"},
		{"0 3 * * *", "Europe/Berlin", ""},
		{"59 1 * * *", "Europe/Berlin", ""},
		{"30 2 * * 1-5", "Europe/Berlin", ""}, // clocks change on Sundays
		{"30 2 25 10 *", "Europe/Berlin", berlin + "2026-10-25T02:30 occurs twice, runs the first time (CEST)"},
		{"30 * * * *", "Europe/Berlin", ""},
		{"@every 90m", "Europe/Berlin", ""},
		{"30 2 * * *", "UTC", ""},
		{"30 2 * * *", "Asia/Tokyo", ""},
		{"@daily", "America/Havana", "the scheduled time falls in a clock change in America/Havana; the task still runs once: 2026-03-08T00:00 does not exist, runs at 01:00 CDT; 2026-11-01T00:00 occurs twice, runs the first time (CDT)"},
	} {
		if got := mustParse(t, test.expression, test.zone).ClockChangeWarning(from); got != test.want {
			t.Errorf("%s %s:\n got %s\nwant %s", test.expression, test.zone, got, test.want)
		}
	}
	if got := (Schedule{}).ClockChangeWarning(from); got != "" {
		t.Errorf("the zero Schedule has the warning %q, want none", got)
	}
}

// The search passes the last day of a leap year that the zone file does not list; see offsetAt.
func TestClockChangeWarningAfterLeapYear(t *testing.T) {
	got := mustParse(t, "30 2 * * *", "Europe/Berlin").ClockChangeWarning(time.Date(2040, 12, 1, 0, 0, 0, 0, time.UTC))
	if !strings.Contains(got, "2041-03-31T02:30 does not exist") {
		t.Errorf("got %q, want a warning about March 2041", got)
	}
}

// Warnings joins the warning about the expression and the warning about clock changes.
func TestWarnings(t *testing.T) {
	from := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for expression, want := range map[string]string{
		"0 3 * * *":   "",
		"0 3 13 * 5":  "day of month 13 and day of week 5 are both set: the task runs when one OR the other matches, not only when both do",
		"0 2 * * 0":   "the scheduled time falls in a clock change in Europe/Berlin; the task still runs once: 2026-03-29T02:00 does not exist, runs at 03:00 CEST; 2026-10-25T02:00 occurs twice, runs the first time (CEST)",
		"0 2 29 3 1":  "day of month 29 and day of week 1 are both set: the task runs when one OR the other matches, not only when both do; the scheduled time falls in a clock change in Europe/Berlin; the task still runs once: 2026-03-29T02:00 does not exist, runs at 03:00 CEST",
		"*/5 2 * * *": mustParse(t, "*/5 2 * * *", "Europe/Berlin").ClockChangeWarning(from),
	} {
		if got := mustParse(t, expression, "Europe/Berlin").Warnings(from); got != want {
			t.Errorf("%s: %q, want %q", expression, got, want)
		}
	}
}
