package recovery

import (
	"slices"
	"time"
)

// Cutoff says from which time the backups of a log must be usable, and which log that takes.
type Cutoff struct {
	// Window is the recovery window that binds: the stated one, that of Promise, or the age of LastBackup.
	Window time.Duration
	// Promise is set if an earlier, longer window still binds. It does so until Until.
	Promise Promise
	Until   time.Time
	// LastBackup is set if the last good backup is older than all other windows.
	LastBackup LastBackup
	// From is where the log begins for the backups since the start of Window, or since a later give-up. It is 0
	// if no run has recorded that, and [AfterLog] if no backup needs log.
	From Position

	first   int // index of the backup point that From belongs to
	isKnown bool
}

// IsPromised reports whether a promise binds instead of the stated window.
func (c Cutoff) IsPromised() bool { return c.Window > 0 && c.Promise.Window() == c.Window }

// ExceedsStated reports whether a promise or the last good backup binds instead of the stated window.
func (c Cutoff) ExceedsStated() bool { return c.IsPromised() || !c.LastBackup.IsZero() }

// Cutoff is the one rule for the log of backups that have no note of their own. window is what the site's
// policies state now. The longest of that window, of the promises that have not run out, and of the age of
// the last good backup binds. A give-up then releases the backups before its point, whatever the window.
//
// For example, applies have kept 16 days, and that of 10 March is the first with four. On 20 March the
// cutoff is 4 March, and on 26 March it is 22 March. After a give-up of 12 March, it is 12 March on both
// days at the earliest.
//
// Or the window is four days, and the last good backup was started on 9 March. On 20 March the cutoff is
// still 9 March.
//
// The agent gives the resulting window to the plugins and the guard, as [RetentionRule.RecoveryWindow].
// A site that states no window has no cutoff; see [RetentionRule.LacksWindow].
func (h BackupHistory) Cutoff(window time.Duration) Cutoff {
	c := h.cutoffAt(window)
	for _, p := range h.Promises {
		remaining := h.remaining(p)
		if p.IsGivenUp || remaining <= 0 || p.Window() <= window || p.Window() < c.Window {
			continue
		}
		if until := h.Now.Add(remaining); p.Window() > c.Window || until.After(c.Until) {
			c = h.cutoffAt(p.Window())
			c.Promise = p
			c.Until = until
		}
	}
	if age := h.LastBackup.WindowAt(h.Now); age > c.Window {
		c = h.cutoffAt(age)
		c.LastBackup = h.LastBackup
	}
	return c
}

// cutoffAt returns the cutoff for the window that binds. From includes the last good backup even so, because
// that backup has aged, or may have been noted, since the agent chose the window.
func (h BackupHistory) cutoffAt(window time.Duration) Cutoff {
	c := Cutoff{Window: window, From: AfterLog}
	if window <= 0 && h.LastBackup.IsZero() {
		return c
	}
	c.first, c.isKnown = h.windowStart(window)
	if giveUp, ok := h.lastGiveUp(); ok && giveUp >= c.first {
		c.first = giveUp
		c.isKnown = true
	}
	if !c.isKnown {
		c.From = 0
		return c
	}
	for _, p := range h.Past[c.first:] {
		c.From = min(c.From, p.KeepFrom)
	}
	return c
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// CutoffOf returns the cutoff of a target. For a group, that is the cutoff of the member whose window
// binds longest. It ignores the promises that have nothing left to protect.
func CutoffOf(inventories []Inventory, window time.Duration) Cutoff {
	longest := Cutoff{Window: window}
	for _, inv := range promiseKeepers(inventories) {
		history := inv.Backups
		history.Promises = slices.DeleteFunc(slices.Clone(history.Promises), inv.isVoid)
		c := history.Cutoff(window)
		if c.Window > longest.Window || c.Window == longest.Window && !c.Until.Before(longest.Until) {
			longest = c
		}
	}
	return longest
}
