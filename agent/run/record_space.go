package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// measureDisks is for a target without a watch that has succeeded.
func (w watcher) measureDisks(ctx context.Context, j job, cache *querycache.Cache) disk.List {
	ctx, cancel := context.WithTimeout(ctx, operation.ConditionTimeout)
	defer cancel()
	var disks disk.List
	if driver, ok := j.driver().(platform.SpaceReader); ok {
		disks = driver.Disks(ctx, cache.View(), j.target)
	}
	return append(disks, w.localDisks(ctx, j.target)...)
}

func (w watcher) localDisks(ctx context.Context, target mq.Target) disk.List {
	if w.LocalDisks == nil {
		return nil
	}
	return w.LocalDisks(ctx, target)
}

// reportsDisks reports whether res gets the findings about the disks of its target. Only a task
// that manages the log has a threshold.
func (res result) reportsDisks() bool { return res.record.Error == "" && res.job.task.UsesStrategy() }

// recordDisks adds the disks at the end of a run to the results of one target. watch has those disks.
func recordDisks(results []result, watch record.Watch, isRecorded bool) {
	log := watch.Disks.Of(disk.Log)
	for i, res := range results {
		if !res.reportsDisks() {
			continue
		}
		t := &results[i].record
		if log.Error == "" && t.Totals.Segments > 0 && (isRecorded || res.job.traits().LogInPool) {
			t.LogSpace = watch.Disks.LogSpace()
		}
		warningPercent := int(res.job.request.Config.Int(sdk.SettingDiskWarningPercent))
		if alarm, ok := res.logDisk(watch).Alarm(t.Name, warningPercent, watch.At); ok && t.Reclaim != nil {
			t.Findings = append(t.Findings, alarm.WithOptions())
		} else if ok {
			t.Findings = append(t.Findings, alarm.WithNextStep())
		}
		for _, d := range watch.Disks.Merge() {
			if f, ok := d.Judge(t.Name, warningPercent); ok && !d.Has(disk.Log) {
				t.Findings = append(t.Findings, f)
			}
		}
	}
}

// logDisk returns the disk of the log with the job's own forecast, which the watch may not have stored.
func (res result) logDisk(watch record.Watch) disk.LogDisk {
	log := watch.LogDisk(res.job.name())
	if res.keptLog != nil {
		lastSeverity := log.Kept.LastSeverity
		log.Kept = *res.keptLog
		log.Kept.At = watch.At
		log.Kept.LastSeverity = lastSeverity
	}
	return log
}

// unrecordedWatch returns the last watch of a target with the disks that an unrecorded run has measured.
func (w watcher) unrecordedWatch(ctx context.Context, results []result, disks disk.List) record.Watch {
	var watch record.Watch
	i := slices.IndexFunc(results, func(res result) bool { return res.keptLog != nil && res.keptLog.Duration > 0 })
	if space := disks.LogSpace(); space != nil && i >= 0 {
		now := results[i].keptLog.At
		watch = w.LastWatch(ctx, results[i].job.target.Name).WithLogSpace(now, *space, false)
		watch.At = now
	}
	watch.Disks = disks
	return watch
}

// keptLogs returns the value of [operation.WatchRequest.KeptLog] for the results of one target. A
// file that only shares the name of a configured policy must not replace the forecast of that policy.
func (w watcher) keptLogs(results []result) map[string]disk.KeptLog {
	byTask := map[string]disk.KeptLog{}
	for _, res := range results {
		policy := res.job.policy
		isNamesake := policy.External && w.Editor.Config != nil && slices.Contains(policies.Names(w.Editor.Config.Policies), policy.Name)
		if res.keptLog != nil && !isNamesake {
			byTask[res.job.name()] = *res.keptLog
		}
	}
	return byTask
}
