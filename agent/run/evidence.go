package run

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// watchTarget ends a recorded run on a target with a watch, so that a site without an agent
// has one too. results are those of the run's tasks on the target.
func (r *runner) watchTarget(ctx context.Context, target mq.Target, results []record.Target) {
	request := operation.WatchRequest{
		Target:       target,
		Managed:      r.Managed,
		Interval:     r.WatchInterval,
		IsTranscript: slices.Contains(r.Transcripts, target.Name),
		AfterRun:     true,
	}
	for _, t := range results {
		if t.ReadBack != nil {
			request.Freed += t.ReadBack.BytesFreed
		}
	}
	if last := results[len(results)-1]; last.Failure == FailedConnection || last.Failure == FailedAuthentication {
		request.Unreachable = errors.New(last.Error)
	}
	if _, err := r.Env().WatchTarget(ctx, request); err != nil && ctx.Err() == nil {
		r.Log.Warn("cannot record the watch of the target", "target", target.Name, "err", err)
	}
}

// simulatedTimes returns the value of record.Run.SimulatedTimes.
func (r *runner) simulatedTimes(ctx context.Context) map[string]string {
	times := map[string]string{}
	for _, target := range r.Targets {
		if !slices.Contains(r.Simulated, target.Name) {
			continue
		}
		if now, err := r.Env().AgentTime(ctx, target); err == nil {
			times[target.Name] = now.Format(time.RFC3339)
		}
	}
	return times
}

// storesOf returns the stores that have the copies or backups on which a job's result relies.
func (r *runner) storesOf(j job, planned jobPlan) []record.Store {
	isUsed := map[string]bool{}
	for _, inv := range planned.snapshot.Inventories {
		for _, c := range inv.Copies {
			isUsed[c.Store] = true
		}
	}
	archives := slices.ContainsFunc(planned.plan.Actions, func(a sdk.Action) bool { return a.Kind == sdk.KindArchive })
	if j.task.BacksUp() || archives && r.Gate.Mode() == connect.Apply {
		isUsed[j.task.Store] = true
	}
	var stores []record.Store
	for _, s := range r.StoreAccess {
		if isUsed[s.Name] {
			stores = append(stores, s)
		}
	}
	return stores
}
