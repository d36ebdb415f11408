package schedule

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/policies"
)

// Entry is a named schedule for [Loop]. Each scheduled time of an entry is an
// [Occurrence], which is either run or skipped.
type Entry struct {
	Name string // see [Name]
	// JitterSeed replaces Name in the calculation of the jitter, if it is set.
	JitterSeed string
	Schedule   Schedule
	Settings   policies.Schedule // its jitter, blackouts, timeout and limit for catching up
	// Last is the time of the last occurrence that is known to have been run or skipped.
	// Occurrences between Last and now count as missed. If Last is zero, no occurrence
	// counts as missed.
	Last time.Time
}

// NewEntry returns the entry of a task. Without a schedule, it has no occurrences.
func NewEntry(policy policies.Policy, task policies.Task) (Entry, error) {
	e := Entry{Name: Name(policy.Name, task.Name)}
	if settings := policy.ScheduleOf(task); settings != nil {
		e.Settings = *settings
		if settings.Mode != policies.Apply { // a blackout stops only changes
			e.Settings.Blackouts = nil
		}
		parsed, err := Parse(settings.Cron, settings.Timezone)
		if err != nil {
			return e, fmt.Errorf("%s: schedule of %s: %w", settings.At, e.Name, err)
		}
		e.Schedule = parsed
	}
	return e, nil
}

// Due is one run of an entry: an occurrence and the time at which its run should start.
type Due struct {
	Entry      string // name of the entry
	Occurrence Occurrence
	Start      time.Time // Occurrence.At plus jitter, or the end of a blackout
	Postponed  bool      // by a blackout
}

// due returns the run for an occurrence. Its start is delayed by the jitter, which ends before
// the next occurrence so that runs stay in order, and then to the end of a blackout.
func (e Entry) due(occurrence Occurrence) Due {
	maxDelay := e.Settings.Jitter
	if maxDelay > 0 {
		if next, ok := e.Schedule.Next(occurrence.At); ok {
			maxDelay = min(maxDelay, next.At.Sub(occurrence.At)-time.Second)
		}
	}
	start := occurrence.At.Add(Jitter(cmp.Or(e.JitterSeed, e.Name), occurrence.Key, maxDelay))
	end, _ := e.Settings.AfterBlackout(start) // validation rejects windows without an end
	return Due{Entry: e.Name, Occurrence: occurrence, Start: end, Postponed: end.After(start)}
}

// Upcoming returns, in order, up to count runs that start at or after t. Because of jitter or a
// blackout, the scheduled time of the first may be before t. The runs that one blackout
// postpones count as one.
func (e Entry) Upcoming(t time.Time, count int) []Due {
	var list []Due
	// Subtract 1ns so that a run at exactly t is included.
	from := t.Add(-e.Settings.Jitter - 1)
	if _, inBlackout := e.Settings.BlackoutAt(t); inBlackout {
		if last, _ := e.Schedule.Missed(time.Time{}, from, 1); len(last) > 0 {
			from = last[0].At.Add(-1)
		}
	}
	for len(list) < count {
		occurrence, ok := e.Schedule.Next(from)
		if !ok {
			break
		}
		due := e.lastOfWindow(e.due(occurrence))
		from = due.Occurrence.At
		if !due.Start.Before(t) {
			list = append(list, due)
		}
	}
	return list
}

// lastOfWindow returns the run that replaces a postponed one: the newest that starts with it.
func (e Entry) lastOfWindow(due Due) Due {
	if !due.Postponed {
		return due
	}
	later, _ := e.Schedule.Missed(due.Occurrence.At, due.Start, 2) // the jitter may delay the last one
	for _, occurrence := range later {
		if other := e.due(occurrence); other.Start.Equal(due.Start) {
			due = other
		}
	}
	return due
}

// Deadline returns when the first run that is scheduled after the given time reaches its
// timeout, or the zero time if there is no such run.
func (e Entry) Deadline(after time.Time) time.Time {
	if next, ok := e.Schedule.Next(after); ok {
		if runs := e.Upcoming(next.At, 1); len(runs) > 0 {
			return runs[0].Start.Add(e.Settings.Timeout)
		}
	}
	return time.Time{}
}

// Skipped lists occurrences of one entry that were not run, because the agent was not
// running or the clock jumped past them.
type Skipped struct {
	Entry       string
	Occurrences []Occurrence // oldest first, at least one
	Truncated   bool         // older occurrences were skipped too but are not listed
}

// selectRun picks the run to start from due, which is ordered oldest first. The newest
// run is started if it is on time or at most CatchUpWithin late. The others are skipped,
// since running them back to back would only repeat the same work.
func (e Entry) selectRun(due []Due, now time.Time) (run *Due, skipped []Occurrence) {
	if len(due) == 0 {
		return nil, nil
	}
	newest := due[len(due)-1]
	late := now.Sub(newest.Start)
	if late > lateTolerance && late > e.Settings.CatchUpWithin {
		return nil, occurrences(due)
	}
	// The newest run stands for those that a blackout postponed, so they were not missed.
	return &newest, occurrences(slices.DeleteFunc(slices.Clone(due[:len(due)-1]), func(d Due) bool { return d.Postponed }))
}

func occurrences(due []Due) []Occurrence {
	var list []Occurrence
	for _, d := range due {
		list = append(list, d.Occurrence)
	}
	return list
}

// Name returns the entry name for a policy's task. Neither name can contain a slash.
func Name(policy, task string) string { return policy + "/" + task }

// Jitter returns the start delay of an occurrence, in whole seconds between 0 and
// maxDelay. name is Entry.Name and key is Occurrence.Key. The delay is a uniform hash of
// both, so all agents compute the same delay, also after a restart.
func Jitter(name, key string, maxDelay time.Duration) time.Duration {
	seconds := maxDelay / time.Second
	if seconds < 1 {
		return 0
	}
	// NUL is a safe separator, because names and keys never contain it.
	hash := sha256.Sum256([]byte(name + "\x00" + key))
	return time.Duration(binary.BigEndian.Uint64(hash[:])%uint64(seconds+1)) * time.Second
}
