package record

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
)

// FollowUp is what the agents share about the rechecks and make-up runs of a task on a target.
type FollowUp struct {
	Checked   time.Time `json:"checked,omitzero"`     // when the last recheck was due
	BusyUntil time.Time `json:"busy_until,omitzero"`  // no other recheck starts before
	Hold      int64     `json:"hold,omitempty"`       // the ID of the newest hold that a recheck has seen
	DamagedAt string    `json:"damaged_at,omitempty"` // likewise, [Watch.DamagedAt]
	MakeUp    MakeUp    `json:"make_up,omitzero"`
}

// MakeUp is a scheduled apply that could not do its work.
type MakeUp struct {
	Due       time.Time `json:"due"`                // when it was to start
	Scheduled time.Time `json:"scheduled,omitzero"` // the same without jitter or a blackout
	From      time.Time `json:"from"`               // it may be made up from then on
}

// Stopped returns the members that the last attempt found stopped. The empty name stands for a
// target that is stopped as a whole or cannot be reached.
func (w Watch) Stopped() []string {
	var names []string
	for _, f := range w.Findings {
		if f.Code == finding.QueueManagerNotRunning && f.Severity > finding.Info {
			names = append(names, f.Object)
		}
	}
	if w.Failures > 0 && !slices.Contains(names, "") {
		names = append(names, "")
	}
	return names
}

// WithChanges returns w with the times of what has changed since the previous watch.
func (w Watch) WithChanges(previous Watch, now time.Time) Watch {
	w.StoppedSince = map[string]time.Time{}
	for _, name := range w.Stopped() {
		since, ok := previous.StoppedSince[name]
		if !ok {
			since = now
		}
		w.StoppedSince[name] = since
	}
	w.PastChecks = slices.Clone(previous.PastChecks)
	for _, subject := range previous.Subjects() {
		w.PastChecks = append(w.PastChecks, PastCheck{subject, previous.At})
	}
	checked := w.Subjects()
	w.PastChecks = slices.DeleteFunc(w.PastChecks, func(past PastCheck) bool { return slices.Contains(checked, past.Subject) })
	if w.improvesOn(previous) || w.DamagedAt != previous.DamagedAt {
		w.Improved = now
	}
	return w
}

func (w Watch) improvesOn(previous Watch) bool {
	const minFreed = 2 // percentage points; less is the daily noise of a disk
	hasEased := func(old finding.Finding) bool {
		return !slices.ContainsFunc(w.Findings, func(f finding.Finding) bool { return f.Subject() == old.Subject() && f.Severity >= old.Severity })
	}
	isBetter := func(d disk.Disk) bool {
		old := previous.Disks.Earlier(d)
		return d.Error == "" && (old.Error != "" || old.Percent()-d.Percent() >= minFreed)
	}
	return w.Failures < previous.Failures ||
		w.Standby != previous.Standby ||
		slices.ContainsFunc(w.Disks, isBetter) ||
		slices.ContainsFunc(previous.Findings, hasEased)
}
