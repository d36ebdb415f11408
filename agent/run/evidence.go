package run

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// lastChanceTimeout is how long the watch after a run waits for a queue manager that has hung
// throughout. One that has recovered answers at once.
const lastChanceTimeout = 5 * time.Second

// watcher watches the targets and measures their disks, before and after the tasks of a run.
type watcher struct{ Options }

// watchAfterRun ends a recorded run with a watch of each target, so that a site without an agent
// has them too. The results get the disks that it has measured.
func (r *runner) watchAfterRun(ctx context.Context, results []result) {
	w := watcher{r.Options}
	if !w.RecordLogSpace {
		return
	}
	hasFreed := slices.ContainsFunc(results, func(res result) bool { return res.record.ReadBack != nil }) // targets may share a disk
	var requests []operation.WatchRequest
	byTarget := map[string][]result{}
	first := 0
	for i, res := range results {
		if i == 0 || res.record.Name != results[i-1].record.Name {
			requests = append(requests, w.watchRequest(res.job.target))
			first = i
		}
		byTarget[res.job.target.Name] = results[first : i+1]
		request := &requests[len(requests)-1]
		request.EndsRun = true
		request.AfterApply = hasFreed
		request.ReadCopies = request.ReadCopies || res.copiesRead
		// The first plan of a task may only repeat what the ledger has.
		if res.images != nil && (request.Images == nil || res.job.request.Round > 1) {
			request.Images = res.images
		}
		if res.record.Failure.IsUnreachable() {
			request.Unreachable = errors.New(res.record.Error)
		}
	}
	forEachParallel(maxParallelTargets, requests, func(request operation.WatchRequest) {
		own := byTarget[request.Target.Name]
		ctx := ctx
		if slices.ContainsFunc(own, result.hasCleanedUp) { // after a signal, the status would still show the full disk
			ctx = operation.Finishing(ctx)
		}
		if timeout := r.silence.Timeout(request.Target); timeout != nil && timeout.After >= operation.ConditionTimeout {
			request.Timeout = lastChanceTimeout
		}
		request.KeptLog = w.keptLogs(own)
		request.ClaimHost = r.hostClaimer(request.Target)
		if watch := w.watch(ctx, request); watch.Failures == 0 {
			recordDisks(own, watch, true)
			w.recordLateStop(own, watch)
		} else if request.Unreachable == nil && slices.ContainsFunc(own, result.reportsDisks) { // perhaps only the status is missing
			ctx := r.silence.Attach(ctx)
			_ = w.Observe(ctx, request.Target, func(cache *querycache.Cache) error { // the watch has recorded the failure
				disks := w.measureDisks(ctx, own[0].job, cache).After(watch.Disks)
				recordDisks(own, w.unrecordedWatch(ctx, own, disks), true)
				return nil
			})
		}
	})
}

// hasCleanedUp reports whether the job has acted on the log, and has run to its end.
func (res result) hasCleanedUp() bool {
	return res.record.ReadBack != nil && res.record.CutShortBy == ""
}

// recordLateStop adds to the results that the queue manager has stopped since they observed it,
// unless that was planned. Otherwise the report would say "ok", and the status would not.
func (w watcher) recordLateStop(results []result, watch record.Watch) {
	stops := finding.Select(watch.Findings, []finding.Subject{{Code: finding.QueueManagerNotRunning}})
	if len(stops) == 0 || w.PlannedStops[watch.Target].Contains(watch.At) {
		return
	}
	stop := stops[0]
	stop.BlocksDeletion = false // it came after the actions
	for i, res := range results {
		if res.reportsDisks() && !finding.Has(res.record.Findings, stop.Code) {
			results[i].record.Findings = append(results[i].record.Findings, stop)
		}
	}
}

func (w watcher) watchRequest(target mq.Target) operation.WatchRequest {
	return operation.WatchRequest{
		Target:       target,
		Managed:      w.Managed,
		Interval:     w.WatchInterval,
		IsTranscript: slices.Contains(w.Transcripts, target.Name),
		InRun:        true,
	}
}

func (w watcher) watch(ctx context.Context, request operation.WatchRequest) record.Watch {
	request.LocalDisks = w.localDisks(ctx, request.Target)
	watch, err := w.WatchTarget(ctx, request)
	if err != nil && ctx.Err() == nil {
		w.Log.Warn("cannot record the watch of the target", "target", request.Target.Name, "err", err)
	}
	return watch
}

// simulatedTimes returns the value of record.Run.SimulatedTimes.
func (r *runner) simulatedTimes(ctx context.Context) map[string]string {
	times := map[string]string{}
	for _, target := range r.Targets {
		if !slices.Contains(r.Simulated, target.Name) {
			continue
		}
		if now, err := r.AgentTime(ctx, target); err == nil {
			times[target.Name] = now.Format(time.RFC3339)
		}
	}
	return times
}

// storesOf returns the stores that have the copies or backups on which a job's result relies.
func (r *runner) storesOf(j job, snap snapshot.Snapshot, checked guard.Result) []record.Store {
	isUsed := map[string]bool{}
	for _, inv := range snap.Inventories {
		for _, c := range inv.Copies {
			isUsed[c.Store] = true
		}
	}
	archives := r.isApply() && slices.ContainsFunc(checked.Approved.Actions(), isArchive)
	if j.task.BacksUp() || archives {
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
