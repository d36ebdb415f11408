package ibmi

import (
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// wallClock compares the local times of an IBM i system, in order to find the journal
// receiver that holds a journal entry from the time at which the entry was written.
//
// The system's clock may have gone back, through daylight saving, a manual change or a
// move to another zone. One local time can then denote several instants: 02:30 occurs
// twice on the night on which daylight saving time ends in Europe. Such an hour is called
// the "repeated hour". An entry can then be in several receivers, so the methods named
// "may..." return true if any interpretation of the times makes the statement true.
type wallClock struct {
	zone *time.Location // nil if unknown
}

// maxDSTShift is the most that a clock goes back when daylight saving time ends: one hour
// almost everywhere, two at Antarctica/Troll.
const maxDSTShift = 2 * time.Hour

// mayRepeat reports whether the local time s is in the repeated hour of some zone. It is
// used if the system's zone is unknown. Clocks go back between 22:00 and 04:00 (24:00 to
// 23:00 in Chile and Egypt, 03:00 to 02:00 in Europe).
func mayRepeat(s mq.Timestamp) bool { return s.Hour() < 4 || s.Hour() >= 22 }

// bounds returns the earliest and latest instants that the local time s can denote.
func (c wallClock) bounds(s mq.Timestamp) (earliest, latest time.Time) { return s.Bounds(c.zone) }

// isAfter reports whether the local time second is after the local time first by every reading.
func (c wallClock) isAfter(second, first mq.Timestamp) bool { return second.IsAfter(first, c.zone) }

// subtract returns the earliest local time that can be d before the local time s.
func (c wallClock) subtract(s mq.Timestamp, d time.Duration) mq.Timestamp {
	earliest, _ := c.bounds(s)
	if c.zone == nil {
		return mq.Timestamp{Time: earliest.Add(-d)}
	}
	return mq.LocalTimestamp(earliest.Add(-d).In(c.zone))
}

// lifetime is the interval, in local time, during which a receiver was attached to the
// journal and so received its entries. A zero end means that the receiver is still
// attached.
type lifetime struct {
	start, end mq.Timestamp
	// setBack is true if the receiver was detached at an earlier time than it was
	// attached, by more than daylight saving explains. This needs its own field because
	// end may since have been extended to the attach time of the next receiver.
	setBack bool
}

// showsClockGoingBack reports whether the clock went back during l for any reason,
// including daylight saving: l ends before it starts, or setBack is set. Compare
// [wallClock.wasSetBack], which excludes daylight saving.
func (l lifetime) showsClockGoingBack() bool {
	return l.setBack || !l.end.IsZero() && l.end.WholeSeconds().Before(l.start.WholeSeconds().Time)
}

// mayEndAfter reports whether l may have ended after entryTime, so that a journal entry
// written at that time is in this receiver or an older one. An entry in the same second
// as the end counts as before the end.
func (c wallClock) mayEndAfter(l lifetime, entryTime mq.Timestamp) bool {
	if l.end.IsZero() {
		return true
	}
	earliestEntry, _ := c.bounds(entryTime.WholeSeconds())
	_, latestEnd := c.bounds(l.end.WholeSeconds())
	if !earliestEntry.After(latestEnd) {
		return true
	}
	// If the clock was set back during l, it is unknown what time it had reached before.
	// For example, a receiver attached at 10:00 and detached at 09:00 may hold an entry
	// from 15:00. Any entry from the start of l on may therefore be in it.
	return c.wasSetBack(l) && !entryTime.Before(l.start.WholeSeconds().Time)
}

// wasSetBack reports whether the clock went back during l by more than a daylight saving
// change in the known zone explains.
func (c wallClock) wasSetBack(l lifetime) bool {
	if l.setBack || l.end.IsZero() {
		return l.setBack
	}
	earliestStart, _ := c.bounds(l.start.WholeSeconds())
	_, latestEnd := c.bounds(l.end.WholeSeconds())
	return latestEnd.Before(earliestStart)
}

// mayContain reports whether a journal entry with the given time may have been written
// during l.
func (c wallClock) mayContain(l lifetime, entryTime mq.Timestamp) bool {
	earliestStart, _ := c.bounds(l.start.WholeSeconds())
	_, latestEntry := c.bounds(entryTime.WholeSeconds())
	mayHaveStarted := !earliestStart.After(latestEntry) || c.wasSetBack(l)
	return mayHaveStarted && c.mayEndAfter(l, entryTime)
}

// oldestMatch returns the index of the oldest lifetime that may contain a journal entry
// with the given time, or -1 if the entry may be older than all of them. The lifetimes
// are ordered oldest first, and the last has no end.
//
// If the clock never went back, the result is the newest receiver that was attached
// strictly before the entry. jrnmaint, a published journal maintenance program, uses the
// same rule.
func (c wallClock) oldestMatch(lifetimes []lifetime, entryTime mq.Timestamp) int {
	for i, l := range lifetimes {
		if !c.mayEndAfter(l, entryTime) {
			continue
		}
		earliestEntry, _ := c.bounds(entryTime.WholeSeconds())
		_, latestStart := c.bounds(l.start.WholeSeconds())
		if i == 0 && earliestEntry.Before(latestStart) {
			return -1
		}
		return i
	}
	return len(lifetimes) - 1
}

// earlierSearchTime returns a second time to pass to oldestMatch, maxDSTShift before
// entryTime, and true if that second search is needed.
//
// It is needed if the zone is unknown and the entry was written at night. An entry from
// 02:40 may then be from the first pass of a repeated hour, and so be older than a
// receiver attached at 02:10 in the second pass. It is not needed if a lifetime within a
// day of the entry already shows that the clock went back.
func (c wallClock) earlierSearchTime(lifetimes []lifetime, entryTime mq.Timestamp) (mq.Timestamp, bool) {
	if c.zone != nil || !mayRepeat(entryTime) {
		return entryTime, false
	}
	for _, l := range lifetimes {
		if l.showsClockGoingBack() && entryTime.Sub(l.start.Time).Abs() < 24*time.Hour {
			return entryTime, false
		}
	}
	return mq.Timestamp{Time: entryTime.Add(-maxDSTShift)}, true
}

// mayFollow reports whether the local time second may be at or after the local time
// first. If the zone is unknown and first may be in a repeated hour, second may be up to
// maxDSTShift earlier on the clock.
func (c wallClock) mayFollow(second, first mq.Timestamp) bool {
	earliest, _ := c.bounds(first)
	_, latest := c.bounds(second)
	if c.zone == nil && mayRepeat(first) {
		earliest = earliest.Add(-maxDSTShift)
	}
	return !latest.Before(earliest)
}
