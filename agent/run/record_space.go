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
func (r *runner) measureDisks(ctx context.Context, j job, cache *querycache.Cache) disk.List {
	ctx, cancel := context.WithTimeout(ctx, operation.ConditionTimeout)
	defer cancel()
	var disks disk.List
	if driver, ok := j.driver().(platform.SpaceReader); ok {
		disks = driver.Disks(ctx, cache.View(), j.target)
	}
	return append(disks, r.localDisks(ctx, j.target)...)
}

func (o Options) localDisks(ctx context.Context, target mq.Target) disk.List {
	if o.LocalDisks == nil {
		return nil
	}
	return o.LocalDisks(ctx, target)
}

// reportsDisks reports whether res gets the findings about the disks of its target. Only a task
// that manages the log has a threshold.
func (res result) reportsDisks() bool { return res.record.Error == "" && res.job.task.UsesStrategy() }

// recordDisks adds the disks at the end of a run to the results of one target.
func (r *runner) recordDisks(results []result, disks disk.List) {
	log := disks.Of(disk.Log)
	for i, res := range results {
		if !res.reportsDisks() {
			continue
		}
		t := &results[i].record
		if log.Error == "" && t.Totals.Segments > 0 && (r.isRecorded || res.job.traits().LogInPool) {
			t.LogSpace = disks.LogSpace()
		}
		for _, d := range disks.Merge() {
			if f, ok := d.Judge(t.Name, int(res.job.request.Config.Int(sdk.SettingDiskWarningPercent))); ok {
				t.Findings = append(t.Findings, f)
			}
		}
	}
}
