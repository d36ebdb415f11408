package recovery

import (
	"slices"
	"time"
)

// LastBackup is the newest backup that the site's backup job has reported as good. Its log is kept
// whatever its age. The zero value means that none is reported, or that a give-up has passed it.
type LastBackup struct {
	Started time.Time // by the agent's clock
	// Interval is the time since the start of the good backup before it, or 0. Only forecasts use it.
	Interval time.Duration
}

// IsZero reports whether there is no such backup.
func (b LastBackup) IsZero() bool { return b.Started.IsZero() }

// String names the backup in a message.
func (b LastBackup) String() string {
	return "the last good backup (started " + b.Started.UTC().Format(time.RFC3339) + ")"
}

// IsPassedBy reports whether a give-up includes the backup.
func (b LastBackup) IsPassedBy(g GiveUp) bool { return !b.IsZero() && b.Started.Before(g.Before) }

// WindowAt returns the shortest recovery window that includes the backup at a time, or 0 without a backup.
func (b LastBackup) WindowAt(now time.Time) time.Duration {
	if b.IsZero() {
		return 0
	}
	return max(now.Sub(b.Started), time.Second)
}

// IsForLastBackup reports whether a window is no longer than the last good backup makes it anyway.
func (h BackupHistory) IsForLastBackup(window time.Duration) bool {
	return !h.LastBackup.IsZero() && window <= h.LastBackup.WindowAt(h.Now)
}

// follows reports whether the backup needs no log from before a point. A start after now comes from a
// wrong clock, and says nothing about the log.
func (b LastBackup) follows(p BackupPoint, now time.Time) bool {
	return b.IsZero() || !p.At.After(b.Started) && !b.Started.After(now)
}

// WithLastBackup returns the inventory with another last good backup, which may be the zero value.
func (inv Inventory) WithLastBackup(b LastBackup) Inventory {
	inv.Backups.LastBackup = b
	return inv
}

// WindowIn returns the state of the window that begins with the backup. Log in a store counts.
func (b LastBackup) WindowIn(inventories []Inventory) Window {
	length := b.WindowAt(inventories[0].Backups.Now)
	return WindowOf(inventories, RetentionRule{RecoveryWindow: length, HasStore: true})
}

// KeepsMoreLog reports whether the backup needs log that a stated window, and all else that binds, releases.
func (b LastBackup) KeepsMoreLog(inventories []Inventory, window time.Duration) bool {
	return slices.ContainsFunc(inventories, func(inv Inventory) bool {
		return inv.WithLastBackup(b).Backups.Cutoff(window).From < inv.Backups.Cutoff(window).From
	})
}

// HasGap reports whether a listed segment can be read neither on the system nor in a store, or whether any
// host has found such a segment.
func (inv Inventory) HasGap() bool {
	return !inv.Backups.Loss.Gap.IsZero() || newDecider(inv, RetentionRule{}).lastGap() >= 0
}
