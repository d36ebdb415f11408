package run

import (
	"context"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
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

// recordDisks adds the disks at the end of a run to the results of one target.
func recordDisks(results []result, disks disk.List, isRecorded bool) {
	log := disks.Of(disk.Log)
	for i, res := range results {
		if !res.reportsDisks() {
			continue
		}
		t := &results[i].record
		if log.Error == "" && t.Totals.Segments > 0 && (isRecorded || res.job.traits().LogInPool) {
			t.LogSpace = disks.LogSpace()
		}
		for _, d := range disks.Merge() {
			if f, ok := d.Judge(t.Name, int(res.job.request.Config.Int(sdk.SettingDiskWarningPercent))); ok {
				t.Findings = append(t.Findings, f)
			}
		}
	}
}
