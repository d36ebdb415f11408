package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
)

// recordLogSpace sets LogSpace in those records of a target's jobs that cover its log. If
// cache is nil, it queries the target again. The value is only for monitoring, so an error
// does not fail the run.
func (r *runner) recordLogSpace(ctx context.Context, jobs []job, cache *querycache.Cache, out []record.Target) {
	coversLog := func(t record.Target) bool { return t.Error == "" && t.Totals.Segments > 0 }
	target := jobs[0].target
	isNeeded := r.isRecorded || target.Platform == mq.IBMi // see updateSpaceFindings
	driver, ok := drivers.For(target).(platform.SpaceReader)
	if !ok || !r.RecordLogSpace || !isNeeded || ctx.Err() != nil || !slices.ContainsFunc(out, coversLog) {
		return
	}
	if cache == nil {
		_ = r.Env().Observe(ctx, target, func(cache *querycache.Cache) error {
			r.recordLogSpace(ctx, jobs, cache, out)
			return nil
		})
		return
	}
	space, err := driver.LogSpace(ctx, cache.View(), target)
	if err != nil || space.Size == 0 {
		return
	}
	for i := range out {
		if coversLog(out[i]) {
			out[i].LogSpace = &record.LogSpace{Bytes: space.Size, FreeBytes: space.Free}
			updateSpaceFindings(&out[i], jobs[i])
		}
	}
}

// updateSpaceFindings makes the findings of t agree with t.LogSpace. It also reports a full
// ASP.
func updateSpaceFindings(t *record.Target, j job) {
	used := t.LogSpace.UsedPercent()
	percent, free := t.LogSpace.RoundedPercent(), humanize.Bytes(t.LogSpace.FreeBytes)
	limit := float64(j.request.Config.Int("disk_warning_percent"))
	if j.target.Platform == mq.IBMi && limit > 0 && used >= limit {
		t.Findings = append(t.Findings, finding.ForTarget(t.Name, finding.DiskFilling, "the ASP of the journal receivers is %.0f%% full, %s free", percent, free).
			About("ASP").WithUsage(percent))
		return
	}
	i := slices.IndexFunc(t.Findings, func(f finding.Finding) bool { return f.Code == finding.DiskFilling && f.Object != finding.DataDisk })
	if i >= 0 && t.ReadBack != nil && t.ReadBack.BytesFreed > 0 {
		t.Findings[i] = finding.ForTarget(t.Name, finding.DiskFilling, "after this run, the log file system is %.0f%% full, %s free", percent, free).
			About(t.Findings[i].Object).WithUsage(percent)
		if used < limit {
			t.Findings[i] = t.Findings[i].WithSeverity(finding.Info).WithRemedy("No action needed.")
		}
	}
}
