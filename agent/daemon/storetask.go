package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// storeRun is a scheduled run of a store task on one target.
type storeRun struct {
	*service.Session
	env    operation.Env
	task   Task
	target mq.Target
	rec    record.Record
	lease  *operation.Lease // nil in a recheck
}

func newStoreRun(s *service.Session, task Task, options run.Options) *storeRun {
	r := &storeRun{Session: s, env: options.Env, task: task, target: task.Targets[0]}
	r.rec = r.env.NewRecord(r.target, string(task.StoreTask.Operation))
	r.rec.DryRun = task.Mode() != connect.Apply
	r.rec.Run.Key = options.Key
	r.rec.Run.Late = options.Late
	r.rec.Run.Trigger = options.Trigger
	r.rec.Targets[0].Policy = task.Policy.Name
	r.rec.Targets[0].Task = task.StoreTask.Name()
	return r
}

func (r *storeRun) perform(ctx context.Context, options run.Options) error {
	if r.task.StoreTask.Operation == policies.VerifyStore { // it does not need the target
		return r.verify(ctx)
	}
	_, err := r.Prune(ctx, options, r.task.StoreTask.Store, &r.rec, r.lease)
	return err
}

// recheckStoreTask is like [run.Recheck].
func recheckStoreTask(ctx context.Context, s *service.Session, task Task, options run.Options, isNews func(record.Record) bool) (record.Record, error) {
	r := newStoreRun(s, task, options)
	run.EndStoreRun(ctx, r.env, r.target, &r.rec, r.perform(ctx, options))
	if ctx.Err() != nil || !isNews(r.rec) {
		return r.rec, ctx.Err()
	}
	err := run.RecordStoreRun(ctx, r.env, &r.rec, nil)
	return r.rec, err
}

// runStoreTask verifies or prunes the copies of the task's only target. Like [run.Run], it
// claims the run, records it, and reports a failure on the target in the record.
func runStoreTask(ctx context.Context, s *service.Session, task Task, options run.Options) (record.Record, error) {
	r := newStoreRun(s, task, options)
	claim := ledger.ScheduledRun{Target: r.target.Name, Task: task.Name, Policy: task.Policy.Name, Key: options.Key}
	if options.Trigger != "" {
		claim.Task = ledger.TriggeredName(claim.Task)
	}
	lease, err := r.env.AcquireLease(ctx, claim)
	if err != nil {
		return r.notClaimed(err)
	}
	r.lease = lease
	defer r.env.AbandonLease(ctx, lease) // unless the run has got far enough to release it
	leaseCtx, stop := lease.Context(ctx)
	defer stop()
	leaseCtx, calls := stall.Track(leaseCtx)
	defer r.env.ReportStalls(ctx, r.target, calls)()
	failure := r.perform(leaseCtx, options)
	if errors.As(failure, new(*ledger.LeaseHeldError)) { // a prune also needs the lease of an apply
		return r.notClaimed(failure)
	}
	if r.rec.Run.Finished == "" { // a prune that marked or deleted copies has recorded itself
		run.EndStoreRun(leaseCtx, r.env, r.target, &r.rec, failure)
		if err := run.RecordStoreRun(leaseCtx, r.env, &r.rec, lease); err != nil {
			return r.rec, err
		}
	}
	result := r.rec.Targets[0]
	run.ReleaseTask(ctx, r.env, lease, r.rec, result, options.WillRetry && run.Retryable(r.rec, nil))
	switch {
	case result.CutShortBy != "" && ctx.Err() != nil:
		return r.rec, ctx.Err()
	case result.Error != "":
		return r.rec, nil
	}
	return r.rec, failure
}

// notClaimed returns the result of a run that could not get a lease.
func (r *storeRun) notClaimed(err error) (record.Record, error) {
	r.rec.Targets = nil
	skipped, ok := run.SkippedBy(err, r.target.Name, r.task.Name)
	if !ok {
		return r.rec, fmt.Errorf("%w: %w", run.ErrNotRecorded, err)
	}
	r.rec.Run.Outcome = record.NotRun
	r.rec.Run.Skipped = []record.Skipped{skipped}
	return r.rec, nil
}

// verify verifies the copies, and returns the first problem.
func (r *storeRun) verify(ctx context.Context) error {
	list, err := r.VerifyCopies(ctx, r.task.StoreTask.Store)
	if err != nil {
		return err
	}
	intact := make(map[string]int) // by store; a line for each copy would inflate the ledger
	for _, c := range slices.Concat(list.Copies, list.Documents) {
		if c.Problem != "" {
			list.Problems = append(list.Problems, c.Problem)
		} else if !c.Offline {
			intact[c.Store]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(intact)) {
		r.rec.Targets[0].Objects = append(r.rec.Targets[0].Objects, record.Object{
			Kind: "store", Name: name, Owner: r.target.Name, Verdict: "verified", Reason: humanize.Count(intact[name], "intact copy"),
			Attributes: map[string]string{"intact_copies": strconv.Itoa(intact[name])},
		})
	}
	if len(list.Problems) > 0 {
		return fmt.Errorf("%s; mqhk archive verify lists all problems (%d)", list.Problems[0], len(list.Problems))
	}
	return nil
}
