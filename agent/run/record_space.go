package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/mq"
)

// recordLogSpace sets LogSpace in those records of a target's jobs that cover its log. If
// cache is nil, it queries the target again. The value is only for monitoring, so an error
// does not fail the run.
func (r *runner) recordLogSpace(ctx context.Context, target mq.Target, cache *querycache.Cache, out []record.Target) {
	coversLog := func(t record.Target) bool { return t.Error == "" && t.Totals.Segments > 0 }
	driver, ok := drivers.For(target).(platform.SpaceReader)
	if !ok || !r.RecordLogSpace || !r.isRecorded || ctx.Err() != nil || !slices.ContainsFunc(out, coversLog) {
		return
	}
	if cache == nil {
		_ = r.Env().Observe(ctx, target, func(cache *querycache.Cache) { r.recordLogSpace(ctx, target, cache, out) })
		return
	}
	space, err := driver.LogSpace(ctx, cache.View(), target)
	if err != nil || space.Size == 0 {
		return
	}
	for i := range out {
		if coversLog(out[i]) {
			out[i].LogSpace = &record.LogSpace{Bytes: space.Size, FreeBytes: space.Free}
		}
	}
}
