package schedule

import (
	"strings"
	"testing"
	"time"
)

// testStart is the time from which the tests look for the next run: Wednesday 01:00 UTC.
var testStart = time.Date(2026, 5, 27, 1, 0, 0, 0, time.UTC)

// Each valid expression gives the expected first run after testStart.
func TestParseNext(t *testing.T) {
	tests := []struct{ expression, zone, next string }{
		{"0 2 * * *", "UTC", "2026-05-27T02:00:00Z"},
		{"  0\t2 * *  * ", "UTC", "2026-05-27T02:00:00Z"},
		{"0 2 * * *", "Europe/Berlin", "2026-05-28T02:00:00+02:00"},
		{"*/15 * * * *", "UTC", "2026-05-27T01:15:00Z"},
		{"30/10 4 * * *", "UTC", "2026-05-27T04:30:00Z"},
		{"0 3 * * 7", "UTC", "2026-05-31T03:00:00Z"},
		{"0 3 * * 0", "UTC", "2026-05-31T03:00:00Z"},
		{"0 3 * * FRI-SUN", "UTC", "2026-05-29T03:00:00Z"},
		{"0 3 * * 5-7", "UTC", "2026-05-29T03:00:00Z"},
		{"0 3 * jun ?", "UTC", "2026-06-01T03:00:00Z"},
		{"0 0 29 2 *", "UTC", "2028-02-29T00:00:00Z"}, // valid in leap years
		{"0 0 30 2 1", "UTC", "2027-02-01T00:00:00Z"}, // Mondays in February still match
		{"@daily", "UTC", "2026-05-28T00:00:00Z"},
		{"@weekly", "UTC", "2026-05-31T00:00:00Z"},
		{"@every 90m", "UTC", "2026-05-27T01:30:00Z"}, // multiples of 90 minutes since 1970 fall on 00:00, 01:30, 03:00, ... UTC
	}
	for _, test := range tests {
		s, err := Parse(test.expression, test.zone)
		if err != nil {
			t.Errorf("Parse(%q, %q): %v", test.expression, test.zone, err)
			continue
		}
		if occurrence, ok := s.Next(testStart); !ok || occurrence.At.Format(time.RFC3339) != test.next {
			t.Errorf("%s: next run %v, want %s", s, occurrence, test.next)
		}
	}
}

func TestParseErrors(t *testing.T) {
	tests := []struct{ expression, zone, want string }{
		{"", "UTC", "empty"},
		{" ", "UTC", "empty"},
		{"TZ=UTC", "UTC", "timezone ="}, // this and the next three would panic in the library robfig/cron
		{"CRON_TZ=Europe/Berlin", "UTC", "timezone ="},
		{"TZ=", "UTC", "timezone ="},
		{"TZ=0", "UTC", "timezone ="},
		{"CRON_TZ=UTC 0 2 * * *", "UTC", "timezone ="},
		{"@every -5m", "UTC", "at least 1m0s"},
		{"@every 0s", "UTC", "at least 1m0s"},
		{"@every 500ms", "UTC", "at least 1m0s"},
		{"@every 90.5s", "UTC", "fractions"},
		{"@every", "UTC", "invalid duration"},
		{"@every 1d", "UTC", "unknown unit"},
		{"@reboot", "UTC", "unknown macro"},
		{"0 0 30 2 *", "UTC", "day of month 30 never occurs in month 2"},
		{"0 0 31 4 *", "UTC", "day of month 31 never occurs in month 4"},
		{"0 0 31 4,6,9,11 *", "UTC", "never occurs"},
		{"*/90 * * * *", "UTC", "step 90 does not fit between 0 and 59"},
		{"*/60 * * * *", "UTC", "step 60 does not fit"},
		{"10-20/15 * * * *", "UTC", "step 15 does not fit"},
		{"*/0 * * * *", "UTC", "step 0 does not fit"},
		{"*/-1 * * * *", "UTC", "not a whole number"},
		{"0/ * * * *", "UTC", "not a whole number"},
		{"0 2 * *", "UTC", "got 4"},
		{"0 0 2 * * *", "UTC", "got 6"},
		{"60 2 * * *", "UTC", `minute "60": 60 is not between 0 and 59`},
		{"0 24 * * *", "UTC", "hour"},
		{"0 0 0 * *", "UTC", "day of month"},
		{"0 0 * 13 *", "UTC", "month"},
		{"0 0 * * 8", "UTC", "8 is not between 0 and 7"},
		{"0 20-4 * * *", "UTC", "is reversed"},
		{"1,,2 * * * *", "UTC", "not a number"},
		{", * * * *", "UTC", "not a number"},
		{"+5 * * * *", "UTC", "not a number"},
		{"? * * * *", "UTC", "not a number"},
		{"0 0 L * *", "UTC", "not supported"},
		{"0 0 * * 5#3", "UTC", "not supported"},
		{"H H * * *", "UTC", "not supported"},
		{"0 0 99999999999999999999 * *", "UTC", "not a number"},
		{"0 2 * * *", "", "invalid time zone"},
		{"0 2 * * *", "Local", "invalid time zone"},
		{"0 2 * * *", "Europe/Berlni", "unknown time zone"},
		{"0 2 * * *", "../../etc/passwd", "unknown time zone"},
	}
	for _, test := range tests {
		s, err := Parse(test.expression, test.zone)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("Parse(%q, %q) = %v, %v; want an error with %q", test.expression, test.zone, s, err, test.want)
		}
	}
}

// Parse warns if both the day of month and the day of week are restricted, because cron
// then runs when either one matches.
func TestDayFieldsWarning(t *testing.T) {
	for expression, warns := range map[string]bool{
		"0 3 13 * 5":  true,
		"0 3 */2 * 5": true, // */2 restricts the day of month, unlike a plain *
		"0 3 13 * *":  false,
		"0 3 * * 5":   false,
		"0 3 13 * ?":  false,
	} {
		s, err := Parse(expression, "UTC")
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(s.Warning(), " OR "); got != warns {
			t.Errorf("%s: got warning %q, want a warning: %v", s, s.Warning(), warns)
		}
	}
}

// Every expression that Parse accepts can be parsed again from its normalized form, and
// has increasing occurrences from any start time (in Unix seconds).
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"0 2 * * *", "TZ=UTC", "CRON_TZ=", "@every -5m", "*/90 * * * *", "0 0 30 2 *", "1,2-5/2 * ? jan-mar 5-7", "@daily"} {
		f.Add(seed, "Europe/Berlin", int64(1774742400))
	}
	f.Add("0 0 * * *", "America/Santiago", int64(0))
	f.Add("*/7 */5 29 2 *", "Pacific/Apia", int64(4e9))
	f.Add("30 2 31 12 ?", "Africa/Casablanca", int64(-62135596800))
	f.Add("@every 2562047h", "UTC", int64(-1<<62))
	f.Fuzz(func(t *testing.T, expression, zone string, second int64) {
		s, err := Parse(expression, zone)
		if err != nil {
			return
		}
		if reparsed, err := Parse(s.expression, zone); err != nil || reparsed.String() != s.String() {
			t.Errorf("%q does not round-trip: %v, %v", s, reparsed, err)
		}
		after := time.Unix(second, 0)
		for range 3 {
			occurrence, ok := s.Next(after)
			if !ok {
				if after.Year() <= lastYear {
					t.Errorf("Parse(%q, %q) succeeded, but there is no occurrence after %v", expression, zone, after)
				}
				return
			}
			if !occurrence.At.After(after) {
				t.Fatalf("Parse(%q, %q): Next(%v) = %v", expression, zone, after, occurrence)
			}
			after = occurrence.At
		}
	})
}
