package schedule

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// Entry is a named schedule for [Loop]. Each scheduled time of an entry is an
// [Occurrence], which is either run or skipped.
type Entry struct {
	Name     string // see [Name]; also seeds the jitter
	Schedule Schedule
	// Jitter is the maximum pseudo-random delay of a run, which spreads the load of tasks
	// with the same schedule. The delay always ends before the next occurrence, so runs
	// stay in order.
	Jitter time.Duration
	// CatchUp is how late a missed run may still start. 0 disables catching up.
	CatchUp time.Duration
	// Last is the time of the last occurrence that is known to have been run or skipped.
	// Occurrences between Last and now count as missed. If Last is zero, no occurrence
	// counts as missed.
	Last time.Time
}

// Due is one run of an entry: an occurrence and the time at which its run should start.
type Due struct {
	Entry      string // name of the entry
	Occurrence Occurrence
	Start      time.Time // Occurrence.At plus jitter
	// Coalesced is the number of earlier missed occurrences that this run replaces. They
	// are reported as [Skipped] just before it starts.
	Coalesced int
}

// withJitter returns the run for an occurrence, with a start time that is delayed by the
// jitter.
func (e Entry) withJitter(occurrence Occurrence) Due {
	maxDelay := e.Jitter
	if maxDelay > 0 {
		if next, ok := e.Schedule.Next(occurrence.At); ok {
			maxDelay = min(maxDelay, next.At.Sub(occurrence.At)-time.Second)
		}
	}
	return Due{Entry: e.Name, Occurrence: occurrence, Start: occurrence.At.Add(Jitter(e.Name, occurrence.Key, maxDelay))}
}

// Upcoming returns, in order, up to count runs that start at or after t. Because of
// jitter, the scheduled time of the first may be before t.
func (e Entry) Upcoming(t time.Time, count int) []Due {
	var list []Due
	// Subtract 1ns so that a run at exactly t is included.
	from := t.Add(-e.Jitter - 1)
	for len(list) < count {
		occurrence, ok := e.Schedule.Next(from)
		if !ok {
			break
		}
		if due := e.withJitter(occurrence); !due.Start.Before(t) {
			list = append(list, due)
		}
		from = occurrence.At
	}
	return list
}

// SkipReason is the reason why an occurrence was not run. The values are stored in the
// ledger.
type SkipReason string

// Skip reasons.
const (
	// Missed means that the agent was not running or the clock jumped past the time.
	Missed SkipReason = "missed"
	// Overlapped means that the previous run was still in progress. The [Handler] detects it.
	Overlapped SkipReason = "overlapped"
)

// Skipped lists occurrences of one entry that were not run.
type Skipped struct {
	Entry       string
	Occurrences []Occurrence // oldest first, at least one
	Truncated   bool         // older occurrences were skipped too but are not listed
	Reason      SkipReason
}

// selectRun picks the run to start from due, which is ordered oldest first. The newest
// run is started if it is on time or at most Entry.CatchUp late. The others are skipped,
// since running them back to back would only repeat the same work.
func (e Entry) selectRun(due []Due, now time.Time) (run *Due, skipped []Occurrence) {
	if len(due) == 0 {
		return nil, nil
	}
	newest := due[len(due)-1]
	late := now.Sub(newest.Start)
	if late > lateTolerance && late > e.CatchUp {
		return nil, occurrences(due)
	}
	newest.Coalesced = len(due) - 1
	return &newest, occurrences(due[:len(due)-1])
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
