package fleet

import (
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/core/finding"
)

// overtakenBy returns the value of [monitor.TaskEvidence.OvertakenBy]. tasks are those that match the target.
func overtakenBy(task monitor.TaskEvidence, tasks []expectedTask, runsByTask map[string]*taskRuns) string {
	if task.ReportedWindow == nil {
		return ""
	}
	last := runsByTask[task.Name].last
	// The ledger shows that a task has constrained others only if it was in mode apply, and only
	// for those of its own configuration.
	constrains := task.InModeApply && last.wasInModeApply
	for _, name := range slices.Sorted(maps.Keys(runsByTask)) {
		isConfigured := slices.ContainsFunc(tasks, func(t expectedTask) bool { return t.entry.Name == name })
		if name == task.Name || constrains && isConfigured {
			continue
		}
		if apply := runsByTask[name].lastApply; apply != nil && apply.hasLog && apply.ID >= last.ID {
			return name
		}
	}
	return ""
}

// storeFailures returns the failures of a target's store tasks, and those of the archive commands
// that were not about one target.
func (f *Fleet) storeFailures(target *Target, tasks []expectedTask) []finding.Finding {
	failures := f.siteFindings(time.Now())
	for _, open := range Ungroup(target.Findings...) {
		isOfStoreTask := slices.ContainsFunc(tasks, func(t expectedTask) bool { return t.Plugin == "" && t.entry.Name == open.Task })
		if isOfStoreTask && monitor.IsFailure(open.Finding) {
			failures = append(failures, finding.New(finding.StoreUnreadable, "%s", open.Message))
		}
	}
	return failures
}
