package schedule

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func mustParse(t rapid.TB, expression, zone string) Schedule {
	t.Helper()
	s, err := Parse(expression, zone)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func mustParseTime(t *testing.T, text string) time.Time {
	t.Helper()
	parsed, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// Next handles daylight saving changes. A gap is the hour that the clock skips in spring.
// In autumn an hour is repeated, so the clock makes two passes through it.
//
// Occurrence.Key identifies a run. For a schedule with fixed hours it is the wall-clock
// time that was asked for, even if the run happens later. For other schedules it includes
// the UTC offset, which distinguishes the two passes.
func TestNextAcrossClockChanges(t *testing.T) {
	tests := []struct {
		name, expression, zone, from string
		want                         []string // each run as its actual time, a space, and its Occurrence.Key
	}{
		{"time in a skipped hour", "30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z",
			[]string{"2026-03-29T03:00:00+02:00 2026-03-29T02:30", "2026-03-30T02:30:00+02:00 2026-03-30T02:30"}},
		{"time in a repeated hour", "30 2 * * *", "Europe/Berlin", "2026-10-24T12:00:00Z",
			[]string{"2026-10-25T02:30:00+02:00 2026-10-25T02:30", "2026-10-26T02:30:00+01:00 2026-10-26T02:30"}},
		{"starting in the second pass", "30 2 * * *", "Europe/Berlin", "2026-10-25T01:10:00Z",
			[]string{"2026-10-26T02:30:00+01:00 2026-10-26T02:30"}},
		{"a midnight that does not exist", "0 0 * * *", "America/Santiago", "2026-09-05T12:00:00Z",
			[]string{"2026-09-06T01:00:00-03:00 2026-09-06T00:00", "2026-09-07T00:00:00-03:00 2026-09-07T00:00"}},
		{"several times in a gap and one at its end", "*/20 2,3 * * *", "Europe/Berlin", "2026-03-28T23:00:00Z",
			[]string{"2026-03-29T03:00:00+02:00 2026-03-29T03:00", "2026-03-29T03:20:00+02:00 2026-03-29T03:20"}},
		{"clock change of half an hour", "15 2 * * *", "Australia/Lord_Howe", "2026-10-03T00:00:00Z",
			[]string{"2026-10-04T02:30:00+11:00 2026-10-04T02:15", "2026-10-05T02:15:00+11:00 2026-10-05T02:15"}},
		{"a skipped day", "30 2 * * *", "Pacific/Apia", "2011-12-29T22:00:00Z",
			[]string{"2011-12-31T00:00:00+14:00 2011-12-30T02:30", "2011-12-31T02:30:00+14:00 2011-12-31T02:30"}},
		{"hourly schedule across a gap", "30 */1 * * *", "Europe/Berlin", "2026-03-29T00:00:00Z",
			[]string{"2026-03-29T01:30:00+01:00 2026-03-29T01:30:00+01:00", "2026-03-29T03:30:00+02:00 2026-03-29T03:30:00+02:00"}},
		{"hourly schedule in both passes of a repeated hour", "30 * * * *", "Europe/Berlin", "2026-10-25T00:00:00Z",
			[]string{"2026-10-25T02:30:00+02:00 2026-10-25T02:30:00+02:00", "2026-10-25T02:30:00+01:00 2026-10-25T02:30:00+01:00"}},
		{"two-hourly schedule at the moment of the change", "0 */2 * * *", "Europe/Berlin", "2026-10-24T23:00:00Z",
			[]string{"2026-10-25T02:00:00+02:00 2026-10-25T02:00:00+02:00", "2026-10-25T02:00:00+01:00 2026-10-25T02:00:00+01:00"}},
		{"an interval ignores clock changes", "@every 1h", "Europe/Berlin", "2026-10-25T00:30:00Z",
			[]string{"2026-10-25T02:00:00+01:00 2026-10-25T02:00:00+01:00", "2026-10-25T03:00:00+01:00 2026-10-25T03:00:00+01:00"}},
	}
	for _, test := range tests {
		s := mustParse(t, test.expression, test.zone)
		var got []string
		at := mustParseTime(t, test.from)
		for range test.want {
			occurrence, _ := s.Next(at)
			got = append(got, occurrence.At.Format(time.RFC3339)+" "+occurrence.Key)
			at = occurrence.At
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s: %s (-want +got):\n%s", test.name, s, diff)
		}
	}
}

func TestZeroSchedule(t *testing.T) {
	var s Schedule
	if occurrence, ok := s.Next(testStart); ok || s.String() != "never" {
		t.Errorf("the zero schedule has occurrence %v and string %q", occurrence, s)
	}
	if missed, more := s.Missed(testStart, testStart.AddDate(1, 0, 0), 10); missed != nil || more {
		t.Errorf("the zero schedule missed %v", missed)
	}
}

// 2100 is not a leap year, so from March 2096 the next 29 February is eight years away,
// beyond the five years that robfig/cron searches.
func TestLeapDayAround2100(t *testing.T) {
	occurrence, _ := mustParse(t, "0 0 29 2 *", "UTC").Next(time.Date(2096, 3, 1, 0, 0, 0, 0, time.UTC))
	if got := occurrence.At.Format(time.DateOnly); got != "2104-02-29" {
		t.Errorf("next run %s, want 2104-02-29", got)
	}
}

// Next starts at the year 1 for earlier times, and finds nothing after the year 9998.
func TestYearLimits(t *testing.T) {
	s := mustParse(t, "0 2 * * *", "Europe/Berlin")
	if occurrence, ok := s.Next(time.Date(-5000, 1, 1, 0, 0, 0, 0, time.UTC)); !ok || occurrence.At.Year() != 1 {
		t.Errorf("Next from the year -5000 = %v, want a time in the year 1", occurrence)
	}
	if occurrence, ok := s.Next(time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)); ok {
		t.Errorf("Next from the year 9999 = %v, want no occurrence", occurrence)
	}
}

// drawExpression generates a random five-field cron expression, in which each field is
// either * or a single value. The hour field is never * if fixedHour is set.
func drawExpression(t *rapid.T, fixedHour bool) string {
	parts := make([]string, len(fields))
	for i, f := range fields {
		if star := rapid.Bool().Draw(t, "star"); star && !(fixedHour && i == hour) {
			parts[i] = "*"
			continue
		}
		parts[i] = valueSet{bits: 1 << rapid.IntRange(f.low, f.high).Draw(t, f.name)}.String()
	}
	return strings.Join(parts, " ")
}

// Every valid schedule has an endless series of increasing occurrences with unique keys.
func TestNextIncreases(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const fixedHour = false
		expression := drawExpression(t, fixedHour)
		s, err := Parse(expression, rapid.SampledFrom(oracleZones).Draw(t, "zone"))
		if err != nil {
			if !strings.Contains(err.Error(), "never occurs") {
				t.Fatalf("%s: %v", expression, err)
			}
			return
		}
		at := time.Unix(rapid.Int64Range(0, 4e9).Draw(t, "start"), rapid.Int64Range(0, 999_999_999).Draw(t, "nanosecond"))
		keys := make(map[string]bool)
		for range 200 {
			occurrence, ok := s.Next(at)
			if !ok || !occurrence.At.After(at) {
				t.Fatalf("%s: Next(%v) = %v", s, at, occurrence)
			}
			if keys[occurrence.Key] {
				t.Fatalf("%s: duplicate key %s", s, occurrence.Key)
			}
			keys[occurrence.Key] = true
			// Any time before the occurrence gives the same result.
			between := at.Add(time.Duration(rapid.Int64Range(0, int64(occurrence.At.Sub(at))-1).Draw(t, "between")))
			if again, _ := s.Next(between); again != occurrence {
				t.Fatalf("%s: Next(%v) = %v, but Next(%v) = %v", s, at, occurrence, between, again)
			}
			at = occurrence.At
		}
	})
}

// A daily schedule runs exactly once on each calendar day.
func TestOnceADay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		hour, minute := rapid.IntRange(0, 23).Draw(t, "hour"), rapid.IntRange(0, 59).Draw(t, "minute")
		s := mustParse(t, fmt.Sprintf("%d %d * * *", minute, hour), rapid.SampledFrom(oracleZones).Draw(t, "zone"))
		day := time.Date(rapid.IntRange(2015, 2027).Draw(t, "year"), 1, 1, 0, 0, 0, 0, time.UTC)
		at := time.Date(day.Year()-1, 12, 31, 23, 59, 0, 0, s.zone)
		for range 366 {
			occurrence, _ := s.Next(at)
			want := day.Add(time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute).Format(nominalKeyLayout)
			// The run must be on the requested day. A clock change may delay it, but
			// never make it earlier.
			if occurrence.Key != want || occurrence.At.Format(time.DateOnly) != want[:len(time.DateOnly)] || occurrence.At.Format(nominalKeyLayout) < want {
				t.Fatalf("%s: Next(%v) = %v, want %s", s, at, occurrence, want)
			}
			at, day = occurrence.At, day.AddDate(0, 0, 1)
		}
	})
}

// Missed returns the last occurrences, up to the limit, that repeated calls of Next find.
func TestMissed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, err := Parse(drawExpression(t, rapid.Bool().Draw(t, "fixed")), rapid.SampledFrom(oracleZones).Draw(t, "zone"))
		if err != nil {
			return
		}
		last := time.Unix(rapid.Int64Range(1e9, 2e9).Draw(t, "last"), 0)
		now := last.Add(time.Duration(rapid.IntRange(-10, 5000).Draw(t, "minutes")) * time.Minute)
		limit := rapid.IntRange(1, 50).Draw(t, "limit")
		var all []Occurrence
		for occurrence, _ := s.Next(last); !occurrence.At.After(now); occurrence, _ = s.Next(occurrence.At) {
			all = append(all, occurrence)
		}
		want := all[max(0, len(all)-limit):]
		got, more := s.Missed(last, now, limit)
		if !slices.Equal(got, want) || more != (len(all) > limit) {
			t.Fatalf("%s: Missed returned %d of the %d occurrences since %v and more = %v, want %d", s, len(got), len(all), last, more, len(want))
		}
	})
}

// Missed handles a period of 2,000 years without iterating over it.
func TestMissedOverLongPeriod(t *testing.T) {
	for _, expression := range []string{"* * * * *", "0 2 * * *", "0 0 29 2 *", "@every 1m"} {
		missed, more := mustParse(t, expression, "Europe/Berlin").Missed(time.Time{}, testStart, 3)
		if len(missed) != 3 || !more || missed[2].At.After(testStart) {
			t.Errorf("%s: Missed = %v, more = %v; want 3 occurrences before testStart and more = true", expression, missed, more)
		}
	}
}
