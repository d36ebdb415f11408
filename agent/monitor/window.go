package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/shell"
)

// Window says which backups of a target can be rolled forward; see [record.Window].
type Window struct {
	Seconds     int64     `json:"seconds"`
	UsableSince time.Time `json:"usable_since,omitzero"`
	HoldsFrom   time.Time `json:"holds_from,omitzero"`
	Reason      string    `json:"reason,omitempty"`   // why UsableSince is absent
	Circular    bool      `json:"circular,omitempty"` // the log is circular, so the window does not apply
	// Break is set if it is why no earlier backup is usable.
	Break   recovery.BreakCause `json:"break,omitempty"`
	BreakAt time.Time           `json:"break_at,omitzero"`
	// Unverified is set if UsableSince is absent only because mqhk has no means to check all the log.
	Unverified bool `json:"unverified,omitempty"`
	// Promise is set if the policies now state a shorter window, but this one still binds.
	Promise *record.Promise `json:"promise,omitempty"`
	// LastBackup is the start of the last good backup, if that is older than any window. Seconds is then its age.
	LastBackup time.Time `json:"last_backup,omitzero"`
}

// IsPromisedAt reports whether w binds at a time although the policies state a shorter window. w may be nil.
func (w *Window) IsPromisedAt(now time.Time) bool {
	if w == nil || w.Promise == nil {
		return false
	}
	until, _ := time.Parse(time.RFC3339, w.Promise.Until)
	return now.Before(until)
}

func circularWindow(length time.Duration) *Window {
	return &Window{Seconds: int64(length.Seconds()), Reason: "the log is circular", Circular: true}
}

// IsInDoubt reports whether the window applies to the log, but has no date because something is wrong.
func (w Window) IsInDoubt() bool { return w.UsableSince.IsZero() && !w.Circular && !w.Unverified }

// UnconfirmedWindow returns a window without a date.
func UnconfirmedWindow(length time.Duration, reason string) *Window {
	return &Window{Seconds: int64(length.Seconds()), Reason: reason}
}

// TaskWindow returns the recovery window at the time of a run, or nil if the task had none.
func TaskWindow(plan record.Target) *Window {
	recorded := plan.Recovery.Window
	if recorded == nil {
		return nil
	}
	w := &Window{Seconds: recorded.Seconds, Reason: "see the findings"}
	if plan.IsCircular() {
		return circularWindow(w.Length())
	}
	since, err := time.Parse(time.RFC3339, recorded.UsableSince)
	switch {
	case plan.Error != "":
		w.Reason = "the task failed"
	case err == nil:
		w.Reason = ""
		w.UsableSince = since
		w.Break = recorded.Break
		w.BreakAt, _ = time.Parse(time.RFC3339, recorded.BreakAt)     // usually absent
		w.HoldsFrom, _ = time.Parse(time.RFC3339, recorded.HoldsFrom) // absent if it already holds
	case plan.HasNoLog() && len(SkippedChecks(plan)) > 0:
		w.Reason = "the connection does not show the log"
		w.Unverified = true
	}
	w = w.confirmedBy(plan.Findings)
	w.Promise = recorded.Promise
	w.LastBackup, _ = time.Parse(time.RFC3339, recorded.LastBackup) // usually absent
	return w
}

// confirmedBy is the one rule by which findings withdraw the date of usable backups. The date comes
// from the list of segments, so it already allows for those that are missing. It does not allow for
// what only their content, a store or a parameter shows, nor for a list that is in doubt.
func (w *Window) confirmedBy(findings []finding.Finding) *Window {
	for _, f := range findings {
		switch {
		case f.IsWindowAtRisk():
			return UnconfirmedWindow(w.Length(), "the system removes log too early; see the finding "+string(f.Code))
		case f.Code == finding.SegmentDamaged && f.PreventsRecovery():
			return UnconfirmedWindow(w.Length(), "the log is damaged; see the finding "+string(f.Code))
		case f.Code == finding.NoRoomToRestore && f.PreventsRecovery():
			return UnconfirmedWindow(w.Length(), "the needed log does not fit on the disk; see the finding "+string(f.Code))
		case f.Code == finding.CopyOffline:
			return UnconfirmedWindow(w.Length(), "needed copies are offline; see the finding "+string(f.Code))
		case IsStoreFailure(f):
			return UnconfirmedWindow(w.Length(), "an operation on a store has failed")
		}
	}
	doubt := slices.IndexFunc(findings, func(f finding.Finding) bool {
		return f.MayPreventRecovery() && !f.PreventsRecovery()
	})
	isUnverified := doubt < 0
	if isUnverified {
		doubt = slices.IndexFunc(findings, finding.Finding.LeavesRecoveryUnverified)
	}
	if doubt < 0 || w.UsableSince.IsZero() {
		return w
	}
	// An operator who must choose a backup during an outage still needs the date.
	unconfirmed := UnconfirmedWindow(w.Length(), fmt.Sprintf("see the finding %s; no log is known to be missing for backups started after %s",
		findings[doubt].Code, formatMinute(w.UsableSince)))
	unconfirmed.Unverified = isUnverified
	return unconfirmed
}

// Length returns Seconds as a duration.
func (w Window) Length() time.Duration { return time.Duration(w.Seconds) * time.Second }

// String returns the sentences that all views show.
func (w Window) String() string {
	return strings.TrimSpace(w.describeUsable() + " " + w.DescribePromise())
}

// DescribePromise says until when an earlier window binds, and how to free its log sooner. It returns ""
// if the stated window binds.
func (w Window) DescribePromise() string {
	p := w.Promise
	if p == nil {
		return ""
	}
	before, _ := time.Parse(time.RFC3339, p.Before)
	until, _ := time.Parse(time.RFC3339, p.Until)
	if len(p.GiveUpArgs) == 0 {
		return fmt.Sprintf("No policy states a recovery window now. The earlier one of %s binds until %s, for the backups from before %s.",
			humanize.Duration(w.Length()), formatMinute(until), formatMinute(before))
	}
	command, _ := shell.Line(append([]string{"mqhk"}, p.GiveUpArgs...)...)
	return fmt.Sprintf("The policies now state %s, but the earlier window of %s binds until %s, for the backups from before %s. "+
		"To free log sooner, run `%s`, which gives up the backups from before that time.",
		humanize.Duration(time.Duration(p.StatedSeconds)*time.Second), humanize.Duration(w.Length()), formatMinute(until), formatMinute(before), command)
}

func (w Window) describeUsable() string {
	if w.Circular {
		return "The log is circular, so no backup can be rolled forward, and the recovery window does not apply."
	}
	length := humanize.Duration(w.Length())
	keeper := "recovery window " + length
	if !w.LastBackup.IsZero() {
		keeper = "the log is kept for the last good backup"
	}
	if w.UsableSince.IsZero() {
		return fmt.Sprintf("mqhk cannot say which backups can be rolled forward (%s): %s.", keeper, w.Reason)
	}
	usable := fmt.Sprintf("Backups started after %s can be rolled forward", formatMinute(w.UsableSince))
	if w.HoldsFrom.IsZero() {
		return fmt.Sprintf("%s (%s).", usable, keeper)
	}
	if w.Break != "" {
		usable += ", but no earlier ones, because " + w.Break.Reason()
	}
	if !w.LastBackup.IsZero() { // it has no length that could be covered later
		return usable + "."
	}
	return fmt.Sprintf("%s. The recovery window of %s will be fully covered from %s.", usable, length, formatMinute(w.HoldsFrom))
}

// Since returns UsableSince for a table whose times are in UTC.
func (w Window) Since() string { return strings.TrimSuffix(formatMinute(w.UsableSince), " UTC") }

func formatMinute(t time.Time) string { return roundUp(t, time.Minute).Format("2006-01-02 15:04 MST") }

// roundUp returns t in UTC and in whole units. An earlier time would promise too much.
func roundUp(t time.Time, unit time.Duration) time.Time {
	return t.Add(unit - 1).Truncate(unit).UTC()
}

// PresentWindow returns what remains of the recovery window that the last run has reported, or nil
// if the target has none. storeFailures are the open failures of commands and tasks on the stores.
func (e Evidence) PresentWindow(storeFailures []finding.Finding) *Window {
	t, ok := e.WindowTask()
	if !ok {
		return nil
	}
	w := e.windowOf(t, storeFailures)
	if t.ReportedWindow.IsPromisedAt(e.Now) && t.ReportedWindow.Length() == t.Window && !e.Watch.Standby {
		w.Promise = t.ReportedWindow.Promise
	}
	if e.isWindowOfBackup(t) {
		w.LastBackup = e.Backup.Started
	}
	return w
}

func (e Evidence) windowOf(t TaskEvidence, storeFailures []finding.Finding) *Window {
	// A window that another task says cannot hold is that task's own.
	later := slices.DeleteFunc(slices.Concat(e.RecoveryFindings, storeFailures), func(f finding.Finding) bool {
		return f.IsWindowAtRisk() || IsStoreFailure(f) && len(t.Stores) == 0
	})
	reported := t.ReportedWindow
	isTask := func(other TaskEvidence) bool { return other.Name == t.Name }
	last := e.newestOf(isTask, func(TaskEvidence) proof { return proof{} })
	switch {
	case e.IsCircular():
		return circularWindow(t.Window)
	case e.Watch.Standby:
		return UnconfirmedWindow(t.Window, "this instance is a standby")
	case last.gap != "":
		return UnconfirmedWindow(t.Window, last.gap)
	case reported == nil:
		return UnconfirmedWindow(t.Window, "no run has checked it yet")
	case reported.UsableSince.IsZero():
		w := UnconfirmedWindow(t.Window, reported.Reason)
		w.Unverified = reported.Unverified && e.Recoverability() == RecoverabilityUnverified
		return w
	case t.Recoverability != NotRecoverable && slices.ContainsFunc(later, isLostLog):
		return UnconfirmedWindow(t.Window, "another run or a verification has found a problem with the log")
	}

	// If the length was changed since that run, log may have been deleted under either value.
	since := e.Now.Add(-min(t.Window, reported.Length()))
	if e.isWindowOfBackup(t) { // no run has deleted its log since
		since = e.Backup.Started
	}
	since = slices.MaxFunc([]time.Time{since, reported.UsableSince, t.KeptSince}, time.Time.Compare)
	w := &Window{Seconds: int64(t.Window.Seconds()), UsableSince: roundUp(since, time.Second)}
	if since.Add(t.Window).After(roundUp(e.Now, time.Second)) { // a run rounds up too
		w.HoldsFrom = w.UsableSince.Add(t.Window)
		w.Break = reported.Break
		w.BreakAt = reported.BreakAt
	}
	return w.confirmedBy(later)
}

// IsCircular reports whether the last run that has read the log found it to be circular.
func (e Evidence) IsCircular() bool {
	var newest TaskEvidence
	for _, t := range e.Tasks {
		if t.ManagesLog && !t.Failed && t.At.After(newest.At) {
			newest = t
		}
	}
	return newest.Circular
}

func isLostLog(f finding.Finding) bool {
	return f.Code == finding.SegmentMissing || f.Code == finding.SegmentUnreadable
}

// WindowTask returns the task whose recovery window counts, if there is one: the longest, and
// then the last to run. If a task in mode apply manages the log, those in mode plan do not count,
// because their windows do not keep it from deleting.
func (e Evidence) WindowTask() (TaskEvidence, bool) {
	isApplied := slices.ContainsFunc(e.Tasks, func(t TaskEvidence) bool { return t.ManagesLog && t.InModeApply })
	var best TaskEvidence
	for _, t := range e.Tasks {
		if t.InModeApply == isApplied && (t.Window > best.Window || t.Window == best.Window && t.At.After(best.At)) {
			best = t
		}
	}
	return best, best.Window > 0
}
