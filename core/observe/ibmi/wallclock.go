package ibmi

import (
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// wallClock interprets the local times of a system whose clock may have gone back,
// through daylight saving, a manual change or a relocation. A local time can then denote
// several instants, and an entry could be in several receivers.
type wallClock struct {
	zone *time.Location // nil if unknown
}

// maxDSTShift is the largest step by which daylight saving time ends: one hour almost
// everywhere, two at Antarctica/Troll.
const maxDSTShift = 2 * time.Hour

// mayRepeat reports whether s could be in a repeated hour of an unknown zone. Clocks go
// back between 22:00 and 04:00 (24:00 to 23:00 in Chile and Egypt, 03:00 to 02:00 in
// Europe).
func mayRepeat(s mq.Timestamp) bool { return s.Hour() < 4 || s.Hour() >= 22 }

// bounds is [mq.Timestamp.Bounds] in the clock's zone.
func (c wallClock) bounds(s mq.Timestamp) (earliest, latest time.Time) { return s.Bounds(c.zone) }

// lifetime is the wall-clock interval during which a receiver was attached. A zero end
// means that it still is.
type lifetime struct {
	start, end mq.Timestamp
	// steppedBack is set if the receiver's own times show that the clock went back, even
	// though end, which was extended to a later receiver, does not.
	steppedBack bool
}

// wentBack reports whether the clock visibly went back during l.
func (l lifetime) wentBack() bool {
	return l.steppedBack || !l.end.IsZero() && l.end.WholeSeconds().Before(l.start.WholeSeconds().Time)
}

// mayEndAfter reports whether the entry may have been written before l ended, so that it
// is in this slot or an older one. A tie within the second counts as before.
func (c wallClock) mayEndAfter(l lifetime, entry mq.Timestamp) bool {
	if l.end.IsZero() {
		return true
	}
	earliest, _ := c.bounds(entry.WholeSeconds())
	_, latest := c.bounds(l.end.WholeSeconds())
	if !earliest.After(latest) {
		return true
	}
	// It is unknown how far the clock ran before it went back.
	return c.unexplainedStep(l) && !entry.Before(l.start.WholeSeconds().Time)
}

// unexplainedStep reports whether the clock went back during l by more than the zone
// explains.
func (c wallClock) unexplainedStep(l lifetime) bool {
	if l.steppedBack || l.end.IsZero() {
		return l.steppedBack
	}
	earliest, _ := c.bounds(l.start.WholeSeconds())
	_, latest := c.bounds(l.end.WholeSeconds())
	return latest.Before(earliest)
}

// mayContain reports whether the entry may have been written during l.
func (c wallClock) mayContain(l lifetime, entry mq.Timestamp) bool {
	earliest, _ := c.bounds(l.start.WholeSeconds())
	_, latest := c.bounds(entry.WholeSeconds())
	started := !earliest.After(latest) || c.unexplainedStep(l)
	return started && c.mayEndAfter(l, entry)
}

// oldestMatch returns the index of the oldest lifetime that may contain the entry, or -1
// if the entry may be older than all of them. The lifetimes are in chain order and the
// last is open.
//
// While attach times increase, this is the rule of the published jrnmaint program: the
// newest receiver attached strictly before the entry.
func (c wallClock) oldestMatch(lifetimes []lifetime, entry mq.Timestamp) int {
	for i, l := range lifetimes {
		if !c.mayEndAfter(l, entry) {
			continue
		}
		earliest, _ := c.bounds(entry.WholeSeconds())
		_, started := c.bounds(l.start.WholeSeconds())
		if i == 0 && earliest.Before(started) {
			return -1
		}
		return i
	}
	return len(lifetimes) - 1
}

// earlierReading returns an additional, earlier time at which to search for an entry. If
// the zone is unknown, an entry in the hours in which daylight saving ends may be from a
// repeated hour that no attach time reveals. It returns false if the zone is known or the
// chain itself shows the step.
func (c wallClock) earlierReading(lifetimes []lifetime, entry mq.Timestamp) (mq.Timestamp, bool) {
	if c.zone != nil || !mayRepeat(entry) {
		return entry, false
	}
	for _, l := range lifetimes {
		if l.wentBack() && entry.Sub(l.start.Time).Abs() < 24*time.Hour {
			return entry, false
		}
	}
	return mq.Timestamp{Time: entry.Add(-maxDSTShift)}, true
}

// mayFollow reports whether second may be at or after first. If the zone is unknown, the
// hours in which daylight saving ends are assumed to repeat.
func (c wallClock) mayFollow(second, first mq.Timestamp) bool {
	earliest, _ := c.bounds(first)
	_, latest := c.bounds(second)
	if c.zone == nil && mayRepeat(first) {
		earliest = earliest.Add(-maxDSTShift)
	}
	return !latest.Before(earliest)
}
