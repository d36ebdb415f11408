package run

import (
	"context"
	"fmt"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
)

// Recheck performs a dry run, and records it only if isNews accepts the result. It takes no lease,
// so it keeps no other run out. A plugin that fails is reported only in the record.
func Recheck(ctx context.Context, opts Options, isNews func(record.Record) bool) (record.Record, error) {
	r := newRunner(opts).dryRunner()
	stop := r.startRecording() // a run that is not recorded checks less
	defer stop()
	defer r.stopPlugins()
	begun := r.newRunRecord(connect.Plan)
	rec := begun
	jobs, err := r.prepareJobs(ctx)
	if err != nil {
		return rec, err
	}
	results := r.runJobs(ctx, jobs)
	r.watchAfterRun(ctx, results)
	for i, res := range results {
		isFirst, err := r.isFirstRun(ctx, res.job)
		if err != nil {
			return rec, err
		}
		if isFirst { // a recheck is not reviewed, so it must not count as the first run
			results[i].record.Observed = ""
		}
	}
	rec.Run.SimulatedTimes = r.simulatedTimes(ctx)
	r.finishRunRecord(ctx, &rec, results)
	if ctx.Err() != nil || !isNews(rec) {
		return rec, ctx.Err()
	}
	if err := r.beginRun(ctx, &begun, jobs); err != nil {
		return rec, fmt.Errorf("%w: %w", ErrNotRecorded, err)
	}
	err = FinishRun(ctx, r.Env, &rec)
	return rec, err
}
