package policies

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Blackout is a period in which the agent starts no apply. It is defined by what the clock
// in the schedule's time zone shows, so it follows daylight saving time.
type Blackout struct {
	// A recurring window begins at from on each of days, and ends at to. Both are times of
	// day; to exceeds 24 hours if the window crosses midnight.
	days     []time.Weekday
	from, to time.Duration
	// A fixed window has no days. start and end are wall-clock times, stored as UTC.
	start, end time.Time

	zone *time.Location
}

// Recurs reports whether the window repeats every week.
func (b Blackout) Recurs() bool { return len(b.days) > 0 }

// End returns the end of a window that does not recur.
func (b Blackout) End() time.Time {
	year, month, dayOfMonth := b.end.Date()
	return time.Date(year, month, dayOfMonth, b.end.Hour(), b.end.Minute(), 0, 0, b.zone)
}

// Contains reports whether t is in the window, which includes its start but not its end.
func (b Blackout) Contains(t time.Time) bool {
	_, offset := t.In(b.zone).Zone()
	wall := t.UTC().Add(time.Duration(offset) * time.Second)
	if !b.Recurs() {
		return !wall.Before(b.start) && wall.Before(b.end)
	}
	today := wall.Truncate(day)
	for _, midnight := range []time.Time{today, today.Add(-day)} {
		if elapsed := wall.Sub(midnight); elapsed >= b.from && elapsed < b.to && slices.Contains(b.days, midnight.Weekday()) {
			return true
		}
	}
	return false
}

// String describes the window.
func (b Blackout) String() string { return b.describeTimes() + " (" + b.zone.String() + ")" }

func (b Blackout) describeTimes() string {
	if !b.Recurs() {
		return fmt.Sprintf("from %s until %s", b.start.Format(dateTimeLayout), b.end.Format(dateTimeLayout))
	}
	names := []string{"day"}
	if len(b.days) < len(dayNames) {
		names = mapSlice(b.days, time.Weekday.String)
	}
	text := "every " + strings.Join(names, ", ")
	if b.from == 0 && b.to == day {
		return text
	}
	text += fmt.Sprintf(" from %s until %s", time.Time{}.Add(b.from).Format(timeOfDayLayout), time.Time{}.Add(b.to).Format(timeOfDayLayout))
	if b.to > day {
		text += " on the next day"
	}
	return text
}

// BlackoutAt returns a blackout that contains any of the times, if there is one.
func (s Schedule) BlackoutAt(times ...time.Time) (Blackout, bool) {
	return findFirst(s.Blackouts, func(b Blackout) bool { return slices.ContainsFunc(times, b.Contains) })
}

// AfterBlackout returns the first time from t on that is in no blackout. Blackouts may
// overlap or follow each other. It returns false if recurring windows cover the whole week.
func (s Schedule) AfterBlackout(t time.Time) (time.Time, bool) {
	const maxSteps = 8 * 24 * 60 // minutes, after which recurring windows repeat
	for range maxSteps {
		window, ok := s.BlackoutAt(t)
		if !ok {
			return t, true
		}
		// Skip most of a fixed window, which may last for years. The margin allows for an
		// end that is in a repeated hour.
		if !window.Recurs() && window.End().Sub(t) > 2*time.Hour {
			t = window.End().Add(-2 * time.Hour).In(t.Location())
		}
		t = t.Truncate(time.Minute).Add(time.Minute)
	}
	return t, false
}

const (
	timeOfDayLayout = "15:04"
	dateTimeLayout  = time.DateOnly + " " + timeOfDayLayout
)

// dayNames is indexed by time.Weekday.
var dayNames = []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}

// readWindow reads a blackout or planned_stop block, which errors call noun. It returns false after reporting an error.
func (r *reader) readWindow(b *block, noun string) (Blackout, bool) {
	const hint = `write from and to as times of day ("22:00"), as dates ("2026-12-20"), or as both ("2026-12-20 18:00")`
	first := len(*r.diags)
	days := r.readDays(b)
	from := b.text("from")
	to := b.text("to")
	switch {
	case len(*r.diags) > first, b.has("from") != b.valid("from"), b.has("to") != b.valid("to"):
		return Blackout{}, false
	case !b.has("from") && !b.has("to") && b.has("days"):
		return Blackout{days: days, to: day}, true
	case !b.has("from") || !b.has("to"):
		r.reportMissing(b.at, "incomplete "+noun, "set days, or from and to, or all three; "+hint)
		return Blackout{}, false
	}
	if start, ok := parseDate(from, 0); ok {
		end, ok := parseDate(to, day) // a date without a time is included
		switch {
		case !ok:
			r.diags.add(b.pos("to"), "invalid date", `from is a date, so write to as "2026-12-31" or "2026-12-31 06:00"`)
		case !end.After(start):
			r.diags.add(b.pos("to"), "empty "+noun, "to must be later than from")
		case b.has("days"):
			r.diags.add(b.pos("days"), "days with dates", "a period between two dates covers every day; remove days, or write from and to as times of day")
		}
		return Blackout{start: start, end: end}, len(*r.diags) == first
	}
	start, startOK := parseTimeOfDay(from)
	end, endOK := parseTimeOfDay(to)
	switch {
	case !startOK || start == day:
		r.diags.add(b.pos("from"), "invalid time", "%s", hint)
	case !endOK:
		r.diags.add(b.pos("to"), "invalid time", `from is a time of day, so write to as one too, such as "06:00"`)
	case end == start:
		r.diags.add(b.pos("to"), "empty "+noun, "from and to are equal; for whole days, set only days")
	case end < start:
		end += day
	}
	return Blackout{days: days, from: start, to: end}, len(*r.diags) == first
}

// readDays returns the days of a recurring window, starting with Monday. The default is all.
func (r *reader) readDays(b *block) []time.Weekday {
	listed := mapSlice(b.list("days"), strings.ToLower)
	r.check(b, "days", "unknown day", func(name string) string {
		return unless(slices.Contains(dayNames, strings.ToLower(name)), "%q is not one of %s", name, strings.Join(dayNames, ", "))
	})
	var days []time.Weekday
	for i := range dayNames {
		if d := (i + 1) % len(dayNames); len(listed) == 0 || slices.Contains(listed, dayNames[d]) {
			days = append(days, time.Weekday(d))
		}
	}
	return days
}

// parseDate parses a date with an optional time of day, whose default is given.
func parseDate(text string, timeOfDay time.Duration) (time.Time, bool) {
	if date, err := time.Parse(time.DateOnly, text); err == nil {
		return date.Add(timeOfDay), true
	}
	at, err := time.Parse(dateTimeLayout, strings.Replace(text, "T", " ", 1))
	return at, err == nil
}

// parseTimeOfDay parses a time from "00:00" to "24:00".
func parseTimeOfDay(text string) (time.Duration, bool) {
	if text == "24:00" {
		return day, true
	}
	at, err := time.Parse(timeOfDayLayout, text)
	return at.Sub(at.Truncate(day)), err == nil
}
