package fleet

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

// keptSince returns the value of [monitor.TaskEvidence.KeptSince] for a task.
func (f *Fleet) keptSince(target, task string, now time.Time) time.Time {
	since := f.givenUpSince[target]
	if since.After(now) { // a clock was wrong
		since = time.Time{}
	}
	runsByTask := f.runsByTask[target]
	last := runsByTask[task]
	if last == nil || last.last == nil {
		return since
	}
	for name, runs := range runsByTask {
		apply := runs.lastApply
		if name != task && apply != nil && apply.hasLog && apply.ID >= last.last.ID && apply.keptSince.After(since) {
			since = apply.keptSince
		}
	}
	return since
}

// notedBackup returns the last good backup of a target's log, or the zero value.
func (f *Fleet) notedBackup(target string, now time.Time) monitor.NotedBackup {
	notes := slices.Clone(f.backupNotes[target])
	for _, name := range f.sameLog(target) {
		notes = append(notes, f.backupNotes[name]...)
	}
	n, ok := ledger.LatestBackup(notes)
	if !ok {
		return monitor.NotedBackup{}
	}
	return monitor.NotedBackup{
		Note: n.ID, NotedAt: n.At, Started: n.Backup.Started,
		IsGivenUp: n.IsGivenUpAt(now), WasConfirmed: n.Backup.IsConfirmed && !n.IsAdopted,
	}
}

// keptByRun returns the time after which a backup must have been started, if a task has left its log
// alone. Without a recovery window, that is the time of the run.
func keptByRun(t record.Target, runAt time.Time) time.Time {
	text := t.Recovery.KeptSince
	if text == "" && t.Recovery.Window != nil {
		text = t.Recovery.Window.UsableSince
	}
	since, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return runAt
	}
	return since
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
