package schedule

import (
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // the host or container image may have no zone database
)

// Schedule is a validated cron expression in a time zone. The zero Schedule has no
// occurrences.
type Schedule struct {
	expression string
	zone       *time.Location
	rule       rule
	warning    string
}

// minInterval is the shortest interval for @every, the same as cron's resolution.
const minInterval = time.Minute

// Parse parses a five-field cron expression (minute, hour, day of month, month, day of
// week), one of @hourly, @daily, @midnight, @weekly, @monthly, @yearly and @annually, or
// an interval such as "@every 90m", which runs at multiples of 90 minutes since
// 1970-01-01 00:00 UTC.
//
// timezone is UTC or an Area/City name from the time zone database. The local zone is not
// accepted, so that a policy means the same on every host.
func Parse(expression, timezone string) (Schedule, error) {
	zone, err := parseZone(timezone)
	if err != nil {
		return Schedule{}, err
	}
	expression = strings.Join(strings.Fields(expression), " ")
	s := Schedule{expression: expression, zone: zone}
	switch {
	case expression == "":
		return Schedule{}, fmt.Errorf("the cron expression is empty")
	case strings.Contains(strings.ToUpper(expression), "TZ="):
		return Schedule{}, fmt.Errorf("the cron expression must not contain a time zone: use timezone = %q", "Area/City")
	case strings.HasPrefix(expression, "@every"):
		s.rule, err = parseEvery(expression)
	default:
		s.rule, s.warning, err = parseCron(expression)
	}
	if err != nil {
		return Schedule{}, err
	}
	return s, nil
}

// String returns the expression and the zone: "0 2 * * * Europe/Berlin".
func (s Schedule) String() string {
	if s.rule == nil {
		return "never"
	}
	return s.expression + " " + s.zone.String()
}

// Warning returns a warning if the expression is valid but easy to misread, or "".
func (s Schedule) Warning() string { return s.warning }

// Occurrence is one scheduled time of a schedule.
type Occurrence struct {
	// At is the scheduled time in the schedule's zone. It excludes jitter, the delay that
	// is added to spread out runs.
	At time.Time
	// Key identifies the occurrence by its wall-clock time. It is unique within the
	// schedule and the same on every agent, so the ledger uses it to ensure that only one
	// agent executes the run. For a schedule with fixed hours, Key is the time that the
	// schedule names ("2026-03-29T02:30", even if the clock skipped from 02:00 to 03:00).
	// For other schedules it includes the UTC offset ("2026-10-25T02:30:00+02:00").
	Key string
}

// KeyTime returns the time that an [Occurrence.Key] of the schedule names. It returns the
// zero time for the zero Schedule or an invalid key.
func (s Schedule) KeyTime(key string) time.Time {
	key, _, _ = strings.Cut(key, "#") // marks a repetition after the clock was set back
	if s.zone == nil {
		return time.Time{}
	}
	for _, layout := range []string{nominalKeyLayout, elapsedKeyLayout} {
		if at, err := time.ParseInLocation(layout, key, s.zone); err == nil {
			return at
		}
	}
	return time.Time{}
}

// The range of years that an [Occurrence.Key] can represent.
const (
	firstYear = 1
	lastYear  = 9998
)

// Next returns the first occurrence after the given time. It returns false for the zero
// Schedule and for times beyond the year 9998.
//
// Occurrences strictly increase. When the clock jumps forward, the scheduled times that
// it skips, and a scheduled time that it lands on, are therefore merged into one
// occurrence, which has the key of the last of these times. For example, if the clock
// jumps from 02:00 to 03:00, "0 2,3 * * *" occurs once, with the key of 03:00.
func (s Schedule) Next(after time.Time) (Occurrence, bool) {
	switch year := after.Year(); {
	case s.rule == nil || year > lastYear:
		return Occurrence{}, false
	case year < firstYear:
		after = time.Time{}
	}
	return s.rule.next(after, s.zone)
}

// maxSearchSpan is about a century. Missed stops doubling its search window at this
// length.
const maxSearchSpan = 100 * 366 * 24 * time.Hour

// Missed returns the occurrences that were due after the time last and up to now, oldest
// first. If there are more than limit, it returns only the newest ones and sets more. A
// limit below 1 counts as 1.
//
// Missed searches backwards from now in a window that doubles, so its running time
// depends on limit, not on how much time has passed.
func (s Schedule) Missed(last, now time.Time, limit int) (missed []Occurrence, more bool) {
	limit = max(limit, 1)
	for span := time.Duration(limit) * minInterval; ; span *= 2 {
		from := now.Add(-span)
		reachedLast := span > maxSearchSpan || !from.After(last)
		if reachedLast {
			from = last
		}
		missed, more = s.newestBetween(from, now, limit)
		if reachedLast || len(missed) == limit {
			break
		}
	}
	// Check for older occurrences before the window that was searched.
	if len(missed) > 0 && !more {
		first, _ := s.Next(last)
		more = first.At.Before(missed[0].At)
	}
	return missed, more
}

// newestBetween returns the last limit occurrences between from and to, and whether there
// were more.
func (s Schedule) newestBetween(from, to time.Time, limit int) (kept []Occurrence, more bool) {
	for {
		occurrence, ok := s.Next(from)
		if !ok || occurrence.At.After(to) {
			return kept, more
		}
		if len(kept) == limit {
			kept = append(kept[:0], kept[1:]...)
			more = true
		}
		kept = append(kept, occurrence)
		from = occurrence.At
	}
}
