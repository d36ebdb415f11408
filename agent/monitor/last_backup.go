package monitor

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// NotedBackup is the evidence of a backup-done note.
type NotedBackup struct {
	Note             int64
	Started, NotedAt time.Time
	IsGivenUp        bool
	WasConfirmed     bool // by this ledger, when the note was added
}

// WindowAt returns the recovery window that the backup requires at a time, or 0.
func (b NotedBackup) WindowAt(now time.Time) time.Duration {
	if b.IsGivenUp {
		return 0
	}
	return recovery.LastBackup{Started: b.Started}.WindowAt(now)
}

// BackupState says what is known about the last good backup.
type BackupState string

// The values of BackupState.
const (
	BackupNotReported BackupState = "not-reported"
	BackupReported    BackupState = "reported"
	BackupUnconfirmed BackupState = "unconfirmed" // mqhk cannot tell that it has all its log
	BackupGivenUp     BackupState = "given-up"
)

// LastBackup is the newest backup that the site has reported as good.
type LastBackup struct {
	State      BackupState `json:"state"`
	Started    time.Time   `json:"started,omitzero"`
	AgeSeconds int64       `json:"age_seconds"` // 0 if none is reported
	Note       int64       `json:"note,omitempty"`
}

func (b LastBackup) age() string {
	age := time.Duration(b.AgeSeconds) * time.Second
	if age >= 24*time.Hour {
		return humanize.Duration(age.Truncate(time.Hour))
	}
	return humanize.Duration(age.Truncate(time.Minute))
}

// Summary returns the age for a table.
func (b LastBackup) Summary() string {
	switch b.State {
	case BackupNotReported:
		return "not reported"
	case BackupGivenUp:
		return "given up"
	}
	return b.age() + " ago"
}

// String returns the sentences that all views show.
func (b LastBackup) String() string {
	text := fmt.Sprintf("The last good backup was started %s ago, at %s.", b.age(), FormatTime(b.Started))
	switch b.State {
	case BackupNotReported:
		return "Backups are not reported, so mqhk would not notice if they stopped. That is no alarm."
	case BackupUnconfirmed:
		return text + " mqhk cannot confirm that it has all its log."
	case BackupGivenUp:
		return text + " It has been given up."
	}
	return text
}

// LastBackup returns what is known about the last good backup, or nil if mqhk keeps no log for backups.
func (e Evidence) LastBackup() *LastBackup {
	b := e.Backup
	if !e.keepsLogForBackups() {
		return nil
	}
	if b.Started.IsZero() {
		return &LastBackup{State: BackupNotReported}
	}
	last := &LastBackup{State: BackupReported, Started: b.Started, Note: b.Note}
	last.AgeSeconds = int64(max(e.Now.Sub(b.Started), 0) / time.Second)
	isChecked, isUsable := e.checkBackup()
	switch {
	case b.IsGivenUp:
		last.State = BackupGivenUp
	case isChecked && !isUsable, !isChecked && !b.WasConfirmed:
		last.State = BackupUnconfirmed
	}
	return last
}

// checkBackup reports whether a run has dated the usable backups since the note, and whether the last good
// backup is among them.
func (e Evidence) checkBackup() (isChecked, isUsable bool) {
	t, ok := e.WindowTask()
	if !ok || t.ReportedWindow == nil || t.ReportedWindow.UsableSince.IsZero() || !t.At.After(e.Backup.NotedAt) {
		return false, false
	}
	return true, !t.ReportedWindow.UsableSince.After(roundUp(e.Backup.Started, time.Second))
}

// isBackupBeforeBreak reports whether any host has found a break in the log since the last good backup.
func (e Evidence) isBackupBeforeBreak() bool {
	t, ok := e.WindowTask()
	return ok && t.ReportedWindow != nil && t.ReportedWindow.BreakAt.After(e.Backup.Started)
}

// keepsLogForBackups reports whether a recovery window, even of "0s", or a reported backup applies to the log.
func (e Evidence) keepsLogForBackups() bool {
	if e.Watch.Standby || e.IsCircular() || !slices.ContainsFunc(e.Tasks, managesLog) {
		return false
	}
	_, hasWindow := e.WindowTask()
	return hasWindow || e.hasLogDisk() || !e.Backup.Started.IsZero()
}

// hasLogDisk is false for archive logs, which expire by themselves, and for which "0s" is no recovery window.
func (e Evidence) hasLogDisk() bool { return e.Watch.Disks.Of(disk.Log).Has(disk.Log) }

// isWindowOfBackup reports whether the window of a task is only as long as it is because of the last good backup.
func (e Evidence) isWindowOfBackup(t TaskEvidence) bool {
	return t.Window > t.StatedWindow && t.Window == e.Backup.WindowAt(e.Now)
}

// statedWindow is like [Evidence.WindowTask] for the length that the policies state.
func (e Evidence) statedWindow() time.Duration {
	e.Tasks = slices.Clone(e.Tasks)
	for i, t := range e.Tasks {
		e.Tasks[i].Window = t.StatedWindow
	}
	t, _ := e.WindowTask()
	return t.Window
}

// LateBackup returns a warning if the site has reported its backups, and now needs a new one.
func (e Evidence) LateBackup() (finding.Finding, bool) {
	const check = "Check your backup job, and that it ends with `mqhk note backup-done`. "
	const renew = "Take a new backup, and report it with `mqhk note backup-done`. That ends this warning."
	last := e.LastBackup()
	if last == nil || last.State == BackupNotReported {
		return finding.Finding{}, false
	}
	age := e.Now.Sub(last.Started)
	if e.IsStoppedAsPlanned() { // nothing ages meanwhile, but what was late stays so
		age = min(age, max(e.Watch.StoppedSince[""].Sub(last.Started), 0))
	}
	window := e.statedWindow()
	late := func(format string, args ...any) finding.Finding {
		return finding.New(finding.BackupLate, "the last good backup was started at %s%s", FormatTime(last.Started), fmt.Sprintf(format, args...)).
			About(finding.LastBackup).WithMeasurement(float64(last.AgeSeconds), finding.Seconds)
	}
	switch {
	case age < -time.Hour:
		return late(", which is in the future, so the whole log is kept").WithRemedy("Check the clocks of the hosts that run mqhk. %s", renew), true
	case last.State == BackupGivenUp:
		return late(", and has been given up").WithRemedy("%s", renew), window > 0
	case last.State == BackupUnconfirmed && (e.Backup.WasConfirmed || e.isBackupBeforeBreak()): // a loss of log has its own alarm
		return late(", and mqhk can no longer confirm that it has all its log").WithRemedy("%s", renew), e.Recoverability() != NotRecoverable
	}
	remedy := check + "The next good backup ends this warning. "
	if !e.hasLogDisk() {
		remedy += "Until then, archive logs on z/OS still expire by ARCRETN, and leave the BSDS by MAXARCH. "
	}
	f := late(", before the recovery window of %s; all log since then is kept", humanize.Duration(window))
	f = f.WithRemedy("%sIf you no longer report backups, run `mqhk note end {target} %d`, which gives up the log of that backup.", remedy, last.Note)
	return f, window > 0 && age > window
}
