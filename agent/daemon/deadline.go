package daemon

import "time"

// Deadline returns when the first scheduled run after the given time must have finished:
// its scheduled time plus the schedule's jitter and timeout. Runs in a blackout window do
// not count. It returns the zero time if there is no such run.
func (t Task) Deadline(after time.Time) time.Time {
	next, ok := t.parsed.Next(after)
	if ok && len(t.Schedule.Blackouts) > 0 {
		upcoming := Upcoming(t.entry(), t.Schedule, next.At, 1)
		if ok = len(upcoming) > 0; ok {
			next = upcoming[0].Occurrence
		}
	}
	if !ok {
		return time.Time{}
	}
	return next.At.Add(t.Schedule.Jitter + t.Schedule.Timeout).UTC()
}
