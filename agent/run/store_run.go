package run

import (
	"context"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
)

// EndStoreRun completes the record of a verification, or of a prune that has changed nothing. failure is
// its error, or nil. A prune that marks or deletes copies completes and stores its own record.
func EndStoreRun(ctx context.Context, env operation.Env, target mq.Target, rec *record.Record, failure error) {
	rec.Targets[0].End(endingOf(ctx, failure, true))
	rec.Conclude()
	rec.Run.Finished = env.Now().Format(time.RFC3339)
	if now, err := env.AgentTime(context.WithoutCancel(ctx), target); err == nil && rec.IsSimulated() {
		rec.Run.SimulatedTimes = map[string]string{target.Name: now.Format(time.RFC3339)}
	}
}

// RecordStoreRun stores the result of [EndStoreRun] in the ledger. lease is that of a scheduled run, or nil.
// The errors are those of [FinishRun].
func RecordStoreRun(ctx context.Context, env operation.Env, rec *record.Record, lease *operation.Lease) error {
	begun := *rec
	begun.Run.Outcome = record.Unfinished
	begun.Run.Finished = ""
	if err := env.Ledger.BeginRun(context.WithoutCancel(ctx), begun); err != nil {
		operation.MarkUnrecorded(rec, err)
		return fmt.Errorf("%w: %w", ErrNotRecorded, err)
	}
	return FinishRun(ctx, env, rec, lease)
}
