package monitor

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
)

// Window says which backups of a target can be rolled forward; see [record.Window].
type Window struct {
	Seconds     int64     `json:"seconds"`
	UsableSince time.Time `json:"usable_since,omitzero"`
	HoldsFrom   time.Time `json:"holds_from,omitzero"`
	Reason      string    `json:"reason,omitempty"` // why UsableSince is absent
}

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
	w := &Window{Seconds: recorded.Seconds}
	since, err := time.Parse(time.RFC3339, recorded.UsableSince)
	switch {
	case plan.Error != "":
		w.Reason = "the task failed"
	case slices.ContainsFunc(plan.Findings, finding.Finding.IsWindowAtRisk):
		w.Reason = "the system removes log too early; see the finding " + string(finding.SegmentAtRisk)
	case err != nil:
		w.Reason = "see the findings"
	default:
		w.UsableSince = since
		w.HoldsFrom, _ = time.Parse(time.RFC3339, recorded.HoldsFrom) // absent if it already holds
	}
	return w
}

// Length returns Seconds as a duration.
func (w Window) Length() time.Duration { return time.Duration(w.Seconds) * time.Second }

// String returns the sentences that all views show.
func (w Window) String() string {
	length := humanize.Duration(w.Length())
	if w.UsableSince.IsZero() {
		return fmt.Sprintf("mqhk cannot say which backups can be rolled forward (recovery window %s): %s.", length, w.Reason)
	}
	const layout = "2006-01-02 15:04 MST"
	usable := fmt.Sprintf("Backups started after %s can be rolled forward", roundUp(w.UsableSince, time.Minute).Format(layout))
	if w.HoldsFrom.IsZero() {
		return fmt.Sprintf("%s (recovery window %s).", usable, length)
	}
	return fmt.Sprintf("%s. The whole recovery window of %s will hold from %s.", usable, length, roundUp(w.HoldsFrom, time.Minute).Format(layout))
}

// roundUp returns t in UTC and in whole units. An earlier time would promise too much.
func roundUp(t time.Time, unit time.Duration) time.Time {
	return t.Add(unit - 1).Truncate(unit).UTC()
}

// PresentWindow returns what remains of the window that the last run of t reported, which may be nil.
func (e Evidence) PresentWindow(t TaskEvidence, reported *Window) *Window {
	isTask := func(other TaskEvidence) bool { return other.Name == t.Name }
	last := e.newestOf(isTask, func(TaskEvidence) proof { return proof{} })
	switch {
	case e.Watch.Standby:
		return UnconfirmedWindow(t.Window, "this instance is a standby")
	case last.gap != "":
		return UnconfirmedWindow(t.Window, last.gap)
	case reported == nil:
		return UnconfirmedWindow(t.Window, "no run has checked it yet")
	case reported.UsableSince.IsZero():
		return UnconfirmedWindow(t.Window, reported.Reason)
	}

	// If the length was changed since that run, log may have been deleted under either value.
	since := e.Now.Add(-min(t.Window, reported.Length()))
	if reported.UsableSince.After(since) {
		since = reported.UsableSince
	}
	w := &Window{Seconds: int64(t.Window.Seconds()), UsableSince: roundUp(since, time.Second)}
	if since.Add(t.Window).After(roundUp(e.Now, time.Second)) { // a run rounds up too
		w.HoldsFrom = w.UsableSince.Add(t.Window)
	}
	return w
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
