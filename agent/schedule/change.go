package schedule

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// dstLookahead is how far ahead clock changes are searched for. A zone with daylight
// saving time has one within a little over a year.
const dstLookahead = 400 * 24 * time.Hour

// Warnings returns [Schedule.Warning] and [Schedule.ClockChangeWarning] combined, or "".
func (s Schedule) Doubt /*rename:Doubt:Warnings*/ (from time.Time) string {
	texts := []string{s.Warning(), s.ClockChangeWarning(from)}
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), "; ")
}

// ClockChangeWarning describes the scheduled times in the year after from that a clock
// change skips or repeats. A skipped time runs at the end of the gap and a repeated time
// runs the first time only. It returns "" if there are none or the schedule runs on
// elapsed time.
func (s Schedule) ClockChangeWarning(from time.Time) string {
	var parts []string
	for _, change := range s.transitions(from) {
		f, ok := s.Next(change.Add(-day - 1))
		for ; ok && !f.At.After(change.Add(day)); f, ok = s.Next(f.At) {
			if part := s.describeClockChange(f); part != "" {
				parts = append(parts, part)
				break
			}
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf("the scheduled time falls in a clock change in %s; the task still runs once: %s", s.zone, strings.Join(parts, "; "))
}

// day is longer than any clock change.
const day = 24 * time.Hour

// transitions returns the clock changes of the schedule's zone within dstLookahead.
func (s Schedule) transitions(from time.Time) []time.Time {
	if s.rule == nil || s.rule.repeats() {
		return nil
	}
	var list []time.Time
	for at := from.In(s.zone); ; {
		_, end := at.ZoneBounds()
		if end.IsZero() || end.After(from.Add(dstLookahead)) {
			return list
		}
		list, at = append(list, end), end
	}
}

// describeClockChange describes how a clock change affects an occurrence, or returns "".
func (s Schedule) describeClockChange(f Occurrence) string {
	if shown := f.At.Format(nominalKeyLayout); shown != f.Key {
		return fmt.Sprintf("%s does not exist, runs at %s", f.Key, f.At.Format("15:04 MST"))
	}
	_, end := f.At.ZoneBounds()
	if end.IsZero() || end.Sub(f.At) > day {
		return ""
	}
	// Check whether the same wall-clock time occurs again after the change.
	_, before := f.At.Zone()
	_, after := end.Zone()
	repeated := f.At.Add(time.Duration(before-after) * time.Second)
	if before > after && !repeated.Before(end) {
		return fmt.Sprintf("%s occurs twice, runs the first time (%s)", f.Key, f.At.Format("MST"))
	}
	return ""
}
