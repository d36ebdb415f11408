package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/recovery"
)

// BackupEntry is the content of a note of the kind [BackupDone]. Of these notes, only the one with the latest
// start counts. The others are replaced: they leave the sidecar without a trace, and their rows expire.
type BackupEntry struct {
	Started time.Time `json:"started"`
	// IntervalSeconds is the time since the start of the backup that this one has replaced, or 0.
	IntervalSeconds int64 `json:"interval_seconds,omitzero"`
	// IsConfirmed is set if the backup's log was seen to be complete when the note was added.
	IsConfirmed bool `json:"confirmed,omitzero"`
	// KeepsMoreLog is set if an apply that was running then may have planned to remove that log.
	KeepsMoreLog bool `json:"keeps_more_log,omitzero"`
}

// LastBackup returns the backup for package recovery.
func (b BackupEntry) LastBackup() recovery.LastBackup {
	return recovery.LastBackup{Started: b.Started, Interval: time.Duration(b.IntervalSeconds) * time.Second}
}

func (n Note) isBackupDone() bool { return n.Kind == BackupDone }

// IsGivenUpAt reports whether a give-up has passed the backup of a note from [Ledger.LastBackup] or
// [Ledger.BackupNotes]. One that a wrong clock has dated after now would pass every backup until then.
func (n Note) IsGivenUpAt(now time.Time) bool {
	isWrong := !now.IsZero() && n.GivenUpBefore.After(now.Add(time.Second)) // advice rounds its times up
	return !n.GivenUpBefore.IsZero() && !isWrong
}

// withGiveUps returns a backup-done note with the earliest of the give-ups that pass it.
func (n Note) withGiveUps(giveUps []recovery.GiveUp) Note {
	for _, g := range giveUps {
		if n.Backup.LastBackup().IsPassedBy(g) && (n.GivenUpBefore.IsZero() || g.Before.Before(n.GivenUpBefore)) {
			n.GivenUpBefore = g.Before
		}
	}
	return n
}

// LatestBackup returns the backup-done note that replaces the others, or false.
func LatestBackup(notes []Note) (Note, bool) {
	var latest Note
	for _, n := range notes {
		if n.isBackupDone() && (!latest.isBackupDone() || n.replaces(latest)) {
			latest = n
		}
	}
	return latest, latest.isBackupDone()
}

func (n Note) replaces(other Note) bool {
	if n.Backup.Started.Equal(other.Backup.Started) { // all ledgers must choose the same
		return n.Key > other.Key
	}
	return n.Backup.Started.After(other.Backup.Started)
}

// ErrBackupGivenUp means that a give-up includes the backup of a new note.
var ErrBackupGivenUp = errors.New("a give-up includes that backup")

// AddBackupDone records a backup-done note, and ends those that it replaces on the targets with its log. If
// one of those has no earlier start, it records nothing, and returns that note and false. If only the ledger's
// head file could not be updated, it returns both the note and an error.
func (l *Ledger) AddBackupDone(ctx context.Context, n Note, sameLog ...string) (last Note, isAdded bool, err error) {
	op := "noting a backup of " + n.Target
	n.Kind = BackupDone
	n.Key = newKey()
	n.At = normalizeTime(n.At)
	n.Backup.Started = normalizeTime(n.Backup.Started)
	if err := n.validate(); err != nil {
		return Note{}, false, fmt.Errorf("%s: %w", op, InputError{err})
	}
	giveUps, err := l.giveUps(ctx, n.Target)
	if err != nil {
		return Note{}, false, err
	}
	if n.withGiveUps(giveUps).IsGivenUpAt(n.At) {
		return Note{}, false, fmt.Errorf("%s: %w", op, ErrBackupGivenUp)
	}
	err = l.update(ctx, op, func(w *writeTx) error {
		notes, err := readEntries(w.ctx, w.tx, n.Target, sameLog, activeNotes)
		if err != nil {
			return err
		}
		notes, err = w.endFutureBackups(notes, n)
		if err != nil {
			return err
		}
		previous, hasPrevious := LatestBackup(notes)
		isAdded = true
		if hasPrevious {
			interval := n.Backup.Started.Sub(previous.Backup.Started)
			isAdded = interval > 0
			n.Backup.IntervalSeconds = int64(interval / time.Second)
		}
		if !isAdded {
			last = previous
			return nil
		}
		last = n
		last.ID, err = w.appendJSON(row{Kind: kindNote, Target: n.Target, Run: routineRun}, n)
		if err != nil {
			return err
		}
		return w.liftReplaced(notes, n.By)
	})
	if err != nil {
		return Note{}, false, err
	}
	return last, isAdded, l.updateHead(ctx)
}

// endFutureBackups ends the backup-done notes whose start is after the time of a new one, and returns the
// other notes of that kind. A wrong clock has dated them, and no backup could replace them until then.
func (w *writeTx) endFutureBackups(notes []Note, added Note) ([]Note, error) {
	var others []Note
	for _, n := range notes {
		if !n.isBackupDone() {
			continue
		}
		if !n.Backup.Started.After(added.At) {
			others = append(others, n)
			continue
		}
		if err := w.lift(n.Target, n.ID, liftBody{By: added.By, Text: "its start is in the future", IsReplaced: true}); err != nil {
			return nil, err
		}
	}
	return others, nil
}

func (w *writeTx) liftReplaced(notes []Note, by string) error {
	for _, n := range notes {
		end := liftBody{By: by, Text: "a later backup has replaced it", IsReplaced: true}
		if _, err := w.appendJSON(row{Kind: kindLift, Target: n.Target, Run: routineRun, RefSeq: n.ID}, end); err != nil {
			return err
		}
	}
	return nil
}

// dropReplacedBackups takes the backup-done notes that another has replaced out of the result.
// own has the ledger's entries.
func (m *merger) dropReplacedBackups(own []Note) {
	latest, _ := LatestBackup(m.result.Notes)
	isReplaced := func(n Note) bool { return n.isBackupDone() && n.Key != latest.Key }
	m.result.Notes = slices.DeleteFunc(m.result.Notes, isReplaced)
	m.added = slices.DeleteFunc(m.added, func(e addedEntry) bool {
		n, isNote := e.body.(Note)
		return isNote && isReplaced(n)
	})
	m.replaced = slices.DeleteFunc(slices.Clone(own), func(n Note) bool { return !isReplaced(n) })
}

// endingOfBackup returns the key of the entry whose end also ends a backup-done note, or n.Key. Another
// ledger may have replaced n, and then have ended the newer note.
func (s Sidecar) endingOfBackup(n Note) string {
	for _, key := range s.Ended {
		if n.isBackupDone() && n.At.Before(s.Endings[key].BackupNotedAt) {
			return key
		}
	}
	return n.Key
}

// LastBackup returns the backup-done note that counts for a target's log, or false. l may be nil. If the ledger
// fails, the result is the note of the sidecar.
func (l *Ledger) LastBackup(ctx context.Context, target string, sidecar Sidecar, sameLog ...string) (Note, bool, error) {
	merged, err := l.Merge(ctx, target, sidecar, sameLog...)
	note, ok := LatestBackup(merged.Notes)
	if !ok || l == nil || err != nil {
		return note, ok, err
	}
	giveUps, err := l.giveUps(ctx, target)
	return note.withGiveUps(giveUps), true, err
}

// lastBackupHistory returns the row of the last good backup, unless there is none or a give-up has passed it.
func (l *Ledger) lastBackupHistory(ctx context.Context, target string, sidecar Sidecar, now time.Time, sameLog []string) ([]agentstate.Observation, error) {
	note, ok, err := l.LastBackup(ctx, target, sidecar, sameLog...)
	if !ok || note.IsGivenUpAt(now) {
		return nil, err
	}
	return []agentstate.Observation{agentstate.FromLastBackup(note.Backup.LastBackup())}, err
}

// BackupNotes returns the active backup-done notes of all targets, by name.
func (l *Ledger) BackupNotes(ctx context.Context) (map[string][]Note, error) {
	rows, err := queryAll(ctx, l.db, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE "+activeNoteSQL+" AND run = ? ORDER BY seq", routineRun)
	if err != nil {
		return nil, fmt.Errorf("reading the last good backups: %w", err)
	}
	byTarget := map[string][]Note{}
	for _, r := range rows {
		var n Note
		if err := json.Unmarshal(r.Body, &n); err != nil {
			return nil, fmt.Errorf("reading the last good backups: audit log row %d: %w", r.Seq, err)
		}
		copyNoteColumns(&n, r)
		giveUps, err := l.giveUps(ctx, n.Target)
		if err != nil {
			return nil, err
		}
		byTarget[n.Target] = append(byTarget[n.Target], n.withGiveUps(giveUps))
	}
	return byTarget, nil
}
