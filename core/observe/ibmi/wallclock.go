package ibmi

import (
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// wallClock interprets the local times of a system whose clock may have gone back,
// through daylight saving, a manual change or a move to another zone. A local time can
// then denote several instants, and a journal entry could be in several receivers. The
// "repeated hour" is the hour that occurs twice when daylight saving time ends.
type wallClock struct {
	zone *time.Location // nil if unknown
}

// maxDSTShift is the most that a clock goes back when daylight saving time ends: one hour
// almost everywhere, two at Antarctica/Troll.
const maxDSTShift = 2 * time.Hour

// mayRepeat reports whether s could be in a repeated hour of an unknown zone. Clocks go
// back between 22:00 and 04:00 (24:00 to 23:00 in Chile and Egypt, 03:00 to 02:00 in
// Europe).
func mayRepeat(s mq.Timestamp) bool { return s.Hour() < 4 || s.Hour() >= 22 }

// bounds returns the earliest and latest instants that the local time s can denote.
func (c wallClock) bounds(s mq.Timestamp) (earliest, latest time.Time) { return s.Bounds(c.zone) }

// lifetime is the wall-clock interval during which a receiver was attached. A zero end
// means that the receiver is still attached.
type lifetime struct {
	start, end mq.Timestamp
	// setBack is true if the receiver's own attach and detach times show that the clock
	// was set back. start and end may not show that, because end can be extended to the
	// attach time of a later receiver.
	setBack bool
}

// wentBack reports whether the clock visibly went back during l.
func (l lifetime) wentBack() bool {
	return l.setBack || !l.end.IsZero() && l.end.WholeSeconds().Before(l.start.WholeSeconds().Time)
}

// mayEndAfter reports whether the entry may have been written before l ended, so that it
// is in this receiver or an older one. An entry in the same second as the end counts as
// before it.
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
	return c.wasSetBack(l) && !entry.Before(l.start.WholeSeconds().Time)
}

// wasSetBack reports whether the clock went back during l by more than a daylight saving
// change in the known zone explains.
func (c wallClock) wasSetBack(l lifetime) bool {
	if l.setBack || l.end.IsZero() {
		return l.setBack
	}
	earliest, _ := c.bounds(l.start.WholeSeconds())
	_, latest := c.bounds(l.end.WholeSeconds())
	return latest.Before(earliest)
}

// mayContain reports whether the entry may have been written during l.
func (c wallClock) mayContain(l lifetime, entry mq.Timestamp) bool {
	earliest, _ := c.bounds(l.start.WholeSeconds())
	_, latest := c.bounds(entry.WholeSeconds())
	started := !earliest.After(latest) || c.wasSetBack(l)
	return started && c.mayEndAfter(l, entry)
}

// oldestMatch returns the index of the oldest lifetime that may contain the entry, or -1
// if the entry may be older than all of them. The lifetimes are ordered oldest first, and
// the last has no end.
//
// While attach times increase, this is the rule of jrnmaint, a published journal
// maintenance program: the newest receiver attached strictly before the entry.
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

// earlierSearchTime returns an additional, earlier time at which to search for an entry.
// If the zone is unknown, an entry written at night may be from a repeated hour that no
// attach time reveals. It returns false if the zone is known, or if the lifetimes already
// show that the clock went back within a day of the entry.
func (c wallClock) earlierSearchTime(lifetimes []lifetime, entry mq.Timestamp) (mq.Timestamp, bool) {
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
