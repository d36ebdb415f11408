package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// recordLogSpace sets LogSpace in those records of a target's jobs that cover its log. If
// cache is nil, it queries the target again. The value is only for monitoring, so an error
// does not fail the run.
func (r *runner) recordLogSpace(ctx context.Context, results []result, cache *querycache.Cache) {
	coversLog := func(res result) bool { return res.record.Error == "" && res.record.Totals.Segments > 0 }
	j := results[0].job
	isNeeded := r.isRecorded || j.traits().LogInPool // see updateSpaceFindings
	driver, ok := j.driver().(platform.SpaceReader)
	if !ok || !r.RecordLogSpace || !isNeeded || ctx.Err() != nil || !slices.ContainsFunc(results, coversLog) {
		return
	}
	var space observe.PoolSpace
	var err error
	if cache != nil {
		space, err = driver.LogSpace(ctx, cache.View(), j.target)
	} else {
		space, err = r.logSpaceAfterApply(ctx, results[0])
	}
	if err != nil || space.Size == 0 {
		return
	}
	for i, res := range results {
		if coversLog(res) {
			results[i].record.LogSpace = &record.LogSpace{Bytes: space.Size, FreeBytes: space.Free}
			updateSpaceFindings(&results[i].record, res.job)
		}
	}
}

// updateSpaceFindings makes the findings of t agree with t.LogSpace. It also reports a full
// ASP.
func updateSpaceFindings(t *record.Target, j job) {
	used := t.LogSpace.UsedPercent()
	percent := t.LogSpace.RoundedPercent()
	free := humanize.Bytes(t.LogSpace.FreeBytes)
	limit := float64(j.request.Config.Int(sdk.SettingDiskWarningPercent))
	if j.traits().LogInPool && limit > 0 && used >= limit {
		t.Findings = append(t.Findings, finding.ForTarget(t.Name, finding.DiskFilling, "the ASP of the journal receivers is %.0f%% full, %s free", percent, free).
			About("ASP").WithUsage(percent))
		return
	}
	i := slices.IndexFunc(t.Findings, isLogDiskFilling)
	if i >= 0 && t.ReadBack != nil && t.ReadBack.BytesFreed > 0 {
		t.Findings[i] = finding.ForTarget(t.Name, finding.DiskFilling, "after this run, the log file system is %.0f%% full, %s free", percent, free).
			About(t.Findings[i].Object).WithUsage(percent)
		if used < limit {
			t.Findings[i] = t.Findings[i].WithSeverity(finding.Info).WithRemedy("No action needed.")
		}
	}
}

// isLogDiskFilling reports whether f is about the present usage of the log's disk.
func isLogDiskFilling(f finding.Finding) bool {
	return f.Code == finding.DiskFilling && f.Object != finding.DataDisk && f.Object != finding.RecoveryWindow
}
