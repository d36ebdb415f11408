package fleet

import (
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/core/finding"
)

// window returns the recovery window of a target, or nil if it has none. tasks are those that match it.
func (f *Fleet) window(target *Target, tasks []expectedTask, e monitor.Evidence) *monitor.Window {
	task, ok := e.WindowTask()
	if !ok {
		return nil
	}
	runsByTask := f.runsByTask[target.Name]
	last := &Run{}
	if runs := runsByTask[task.Name]; runs != nil {
		last = runs.last.orZero()
	}
	isDamage := func(f Finding) bool { return f.Code == finding.SegmentDamaged }
	w := e.PresentWindow(task, last.window)
	switch {
	case w.UsableSince.IsZero():
		return w
	case len(task.Stores) > 0 && f.hasStoreFailed(target, tasks):
		return monitor.UnconfirmedWindow(task.Window, "an operation on a store has failed")
	case task.Recoverability > max(last.recoverable, monitor.RecoverableAfterRestore) || slices.ContainsFunc(Ungroup(target.Findings...), isDamage):
		return monitor.UnconfirmedWindow(task.Window, "another run has found a problem with the log")
	}

	// The ledger shows that a task has constrained others only if it was in mode apply, and only
	// for those of its own configuration.
	constrains := task.InModeApply && last.wasInModeApply
	for _, name := range slices.Sorted(maps.Keys(runsByTask)) {
		isConfigured := slices.ContainsFunc(tasks, func(t expectedTask) bool { return t.entry.Name == name })
		if name == task.Name || constrains && isConfigured {
			continue
		}
		if apply := runsByTask[name].lastApply; apply != nil && apply.hasLog && apply.ID >= last.ID {
			return monitor.UnconfirmedWindow(task.Window, name+" may have deleted log since the last run of "+task.Name)
		}
	}
	return w
}

// hasStoreFailed reports whether an archive command or a store task has failed for a target.
func (f *Fleet) hasStoreFailed(target *Target, tasks []expectedTask) bool {
	isFailure := func(open Finding) bool {
		isOfStoreTask := slices.ContainsFunc(tasks, func(t expectedTask) bool { return t.Plugin == "" && t.entry.Name == open.Task })
		return monitor.IsStoreFailure(open.Finding) || isOfStoreTask && monitor.IsFailure(open.Finding)
	}
	return slices.ContainsFunc(Ungroup(target.Findings...), isFailure) || slices.ContainsFunc(f.siteFindings(time.Now()), monitor.IsStoreFailure)
}
