package window

import (
	"slices"
	"time"
)

// model is what the test knows without asking mqhk.
type model struct {
	backups []backup // oldest first
	runs    []run    // since the last failover, lost ledger, give-up or change of the window
	// promised is the window of the last apply, which each new backup gets.
	promised time.Duration

	recoveries int
	recovered  []string // the directories of backups
}

type backup struct {
	dir     string
	started time.Time
	// promised is the longest window that an apply has had while the backup was usable.
	promised time.Duration
	// mayBeLost is set once mqhk has had the right to remove its log.
	mayBeLost bool
}

type run struct {
	started, ended time.Time
	logs           []logState // of each member, before the run
}

// logState has the numbers of a log's current segment, and of the oldest that its recovery points need.
type logState struct{ current, needed int }

// isKept reports whether the backup must work at a time, while the policies state a window.
func (b backup) isKept(now time.Time, stated time.Duration) bool {
	return !b.mayBeLost && now.Sub(b.started) < max(b.promised, stated)
}

// expire is called when mqhk may have removed log.
func (m *model) expire(now time.Time, stated time.Duration) {
	for i, b := range m.backups {
		m.backups[i].mayBeLost = !b.isKept(now, stated)
	}
}

// promise is called after an apply.
func (m *model) promise(stated time.Duration) {
	m.promised = stated
	for i, b := range m.backups {
		m.backups[i].promised = max(b.promised, stated)
	}
}

// forgetPromises is called when neither a ledger nor mqhk.json has them any longer.
func (m *model) forgetPromises() {
	m.promised = 0
	for i := range m.backups {
		m.backups[i].promised = 0
	}
}

func (m *model) giveUp(before time.Time) {
	m.runs = nil
	for i, b := range m.backups {
		m.backups[i].mayBeLost = b.mayBeLost || b.started.Before(before)
	}
}

// promisedBackups returns those that mqhk reports as usable, or must keep, oldest first. usableSince is
// zero if it reports none.
func (s *site) promisedBackups(usableSince time.Time) []backup {
	now := s.now().Add(time.Minute) // the window moves on until the restore
	return slices.DeleteFunc(slices.Clone(s.backups), func(b backup) bool {
		isReported := !usableSince.IsZero() && b.started.After(usableSince.Add(time.Minute))
		return !isReported && !b.isKept(now, s.policy.stated())
	})
}
