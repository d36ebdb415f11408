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
		s.rule, s.warning, err = parseFields(expression)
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

// parseZone rejects "" and "Local", which time.LoadLocation treats as UTC and the host's
// zone.
func parseZone(name string) (*time.Location, error) {
	if name == "" || name == "Local" {
		return nil, fmt.Errorf("invalid time zone %q: use UTC or Area/City, such as Europe/Berlin", name)
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("unknown time zone %q: %w", name, err)
	}
	return zone, nil
}

// parseEvery parses "@every 90m". The library would accept zero and negative intervals
// and run them every second.
func parseEvery(expression string) (rule, error) {
	text := strings.TrimSpace(strings.TrimPrefix(expression, "@every"))
	interval, err := time.ParseDuration(text)
	if err != nil {
		return nil, fmt.Errorf("@every %q: %w", text, err)
	}
	if interval < minInterval {
		return nil, fmt.Errorf("@every %s: the interval must be at least %s", text, minInterval)
	}
	if interval%time.Second != 0 {
		return nil, fmt.Errorf("@every %s: fractions of a second are not supported", text)
	}
	return fixedInterval{interval}, nil
}
