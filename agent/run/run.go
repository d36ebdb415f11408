package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/finding"
)

// This file holds the entry points Plan and Run. Both split the work into jobs: a job is
// one task of one policy on one target. A lease is a lock in the ledger that expires
// unless it is renewed; it keeps two agents from running the same job.

// These are the outcomes of a run, and of a task on a target. Package operation describes
// them.
const (
	Planned     = operation.Planned
	Applied     = operation.Applied
	Partial     = operation.Partial
	Failed      = operation.Failed
	Interrupted = operation.Interrupted
	Skipped     = operation.Skipped
)

// runner holds the state of one run.
type runner struct {
	Options
	isRecorded     bool // snapshots are stored in the ledger
	isSaving       bool // plans are collected in toSave
	mu             sync.Mutex
	runningPlugins map[string]*runningPlugin // by plugin name
	// startErrors holds why a plugin could not be started, and timeouts how often it has
	// timed out, by plugin name.
	startErrors map[string]*PluginError
	timeouts    map[string]int
	toSave      []planfile.Task
	// lockedUntil holds, by target, when another agent's lease expires.
	lockedUntil  map[string]string
	reverted     map[string]bool // targets whose log this run found reverted to an older state
	consumeOnce  sync.Once       // see consumeSavedPlan
	consumeErr   error
	leaseExpired atomic.Bool // the lease on a target expired during an apply

	ledgerCheck *operation.LedgerCheck
}

func newRunner(opts Options) *runner {
	return &runner{
		Options:        opts,
		ledgerCheck:    cmp.Or(opts.Batch, new(Batch)).ledgerCheck(opts.Gate.Mode()),
		runningPlugins: make(map[string]*runningPlugin),
		startErrors:    make(map[string]*PluginError),
		timeouts:       make(map[string]int),
		lockedUntil:    make(map[string]string),
		reverted:       make(map[string]bool),
	}
}

// Plan plans every task on every target that it matches. It changes nothing and does not
// write to the ledger.
//
// If a plugin fails or cannot be started, the record has the error for that plugin's
// tasks, and the other tasks are still planned. The returned error is [ErrNoConstraints],
// [ErrNoTarget], a [*ConfigError] or the context's error. If no plugin is usable, it
// joins one [*PluginError] per plugin.
func Plan(ctx context.Context, opts Options) (record.Record, error) {
	r := newRunner(opts)
	defer r.stopPlugins()
	return r.plan(ctx)
}

func (r *runner) plan(ctx context.Context) (record.Record, error) {
	rec := r.newRunRecord(connect.Plan)
	jobs, err := r.prepareJobs(ctx)
	if err != nil {
		return rec, err
	}
	rec.Targets = r.forEachTarget(ctx, jobs, r.planTarget)
	r.finishRunRecord(ctx, &rec)
	return rec, cmp.Or(ctx.Err(), errIfNoUsablePlugin(jobs))
}

// Run performs a dry run or an apply, depending on the gate's mode, and records it in the
// ledger. Tasks that another agent has locked are recorded as skipped. A scheduled run that
// could claim no task is not recorded.
//
// The error is [ErrNoConstraints], [ErrNoTarget], [operation.ErrNoLedger], a
// [*ConfigError], a [*planfile.RejectedError] or a ledger error, such as
// [ledger.ErrPlanConsumed] for a saved plan that was already applied. With the context's error,
// the record shows what was done so far. If no plugin is usable, the error joins one
// [*PluginError] per plugin.
func Run(ctx context.Context, opts Options) (record.Record, error) {
	if opts.Ledger == nil {
		return record.Record{}, operation.ErrNoLedger
	}
	r := newRunner(opts)
	r.isRecorded = true
	defer r.stopPlugins()
	rec := r.newRunRecord(opts.Gate.Mode())
	jobs, err := r.prepareJobs(ctx)
	if err != nil {
		return rec, err
	}
	outages := r.Ledger.Outages()
	jobs, leases, err := r.leaseJobs(ctx, jobs, &rec)
	if err == nil && len(jobs) == 0 && r.Key != "" {
		// Several agents try each scheduled run, some repeatedly. Only one records it.
		r.finishRunRecord(ctx, &rec)
		return rec, nil
	}
	if err == nil && r.Gate.Mode() == connect.Apply {
		err = r.registerSavedPlan(ctx, &rec)
	}
	if err == nil {
		for _, j := range jobs { // list the jobs in the ledger now, so that they are visible during the run and after a crash
			rec.Targets = append(rec.Targets, r.newTargetRecord(j))
		}
		err = opts.Ledger.BeginRun(ctx, rec)
	}
	if err != nil {
		for _, lease := range leases {
			r.Env().ReleaseLease(ctx, lease, Interrupted)
		}
		return rec, fmt.Errorf("%w: %w", ErrNotRecorded, err)
	}
	rec.Targets = r.forEachTarget(ctx, jobs, r.runTarget)
	jobs, leases = r.skipLockedTargets(ctx, jobs, leases, &rec)
	for i, lease := range leases {
		if t := &rec.Targets[i]; lease.TakenFrom != "" {
			t.Findings = append(t.Findings, finding.ForTarget(t.Name, finding.PreviousRunUnfinished, "the previous run (%s) did not end normally", lease.TakenFrom))
		}
	}
	r.finishRunRecord(ctx, &rec)
	err = FinishRun(ctx, r.Env(), rec)
	for i, lease := range leases {
		outcome := Failed
		if err == nil {
			outcome = taskOutcome(rec.Targets[i], rec.DryRun)
		}
		succeeded := outcome == Applied || outcome == Planned
		lostLedger := isLedgerUnavailable(err) || rec.Targets[i].Failure == FailedLedger || r.Ledger.Outages() != outages
		lostLease := lease.Remaining() <= 0 || r.leaseExpired.Load()
		cutShort := ctx.Err() != nil || r.Key != "" && (lostLedger || lostLease)
		notStarted := jobs[i].pluginErr != nil || r.WillRetry && Retryable(rec, nil)
		if cutShort && !succeeded || notStarted {
			outcome = Interrupted // lets the scheduled run be claimed again
		}
		r.Env().ReleaseLease(ctx, lease, outcome)
	}
	return rec, cmp.Or(err, ctx.Err(), errIfNoUsablePlugin(jobs))
}

// FinishRun stores the final record of a run, even if ctx is canceled. Its error wraps
// [ErrNotRecorded] only if it is temporary, because the agent then repeats the run.
func FinishRun(ctx context.Context, env operation.Env, rec record.Record) error {
	switch err := env.Ledger.FinishRun(context.WithoutCancel(ctx), rec); {
	case err == nil:
		return nil
	case errors.As(err, new(*ledger.IntegrityError)): // the run was recorded
		env.Log.Error("the ledger failed verification; run mqhk history verify for details", "err", err)
		return nil
	case isLedgerUnavailable(err):
		return fmt.Errorf("%w: %w", ErrNotRecorded, err)
	default:
		return fmt.Errorf("recording the run: %w", err)
	}
}

// prepareJobs returns the run's jobs with their plugins started and their configuration
// checked. A job whose plugin is unusable has pluginErr set. With a saved plan, an
// unusable plugin fails the whole run, because the plan can be applied only once.
func (r *runner) prepareJobs(ctx context.Context) ([]job, error) {
	if r.Constraints == nil {
		return nil, ErrNoConstraints
	}
	jobs, err := r.selectSavedJobs(r.jobs())
	if err != nil {
		return nil, err
	}
	if len(jobs) == 0 {
		return nil, noTargetError(r.Targets)
	}
	if err := r.configureJobs(ctx, jobs); err != nil {
		return nil, err
	}
	if r.SavedPlan != nil {
		return jobs, errors.Join(pluginErrors(jobs)...)
	}
	return jobs, nil
}

// TriggeredName returns the name under which the triggered runs of a task are claimed. It
// differs from the task name so that a triggered run does not hide a missed scheduled run.
func TriggeredName(task string) string { return task + " (triggered)" }

// leaseJobs acquires a lease for each job, and returns the leased jobs and their leases.
// A job is recorded as skipped if another agent holds its lease or its scheduled run has
// already taken place.
func (r *runner) leaseJobs(ctx context.Context, jobs []job, rec *record.Record) ([]job, []*operation.Lease, error) {
	var leased []job
	var leases []*operation.Lease
	for _, j := range jobs {
		claim := ledger.ScheduledRun{Target: j.target.Name, Task: j.name(), Policy: j.policy.Name, Key: r.Key}
		if r.Trigger != "" {
			claim.Task = TriggeredName(claim.Task)
		}
		lease, err := r.Env().AcquireLease(ctx, claim)
		var held *ledger.LeaseHeldError
		switch {
		case errors.As(err, &held):
			rec.Run.Skipped = append(rec.Run.Skipped, record.Skipped{Target: j.target.Name, Task: j.name(), Reason: held.Error(), Until: held.Until.UTC().Format(time.RFC3339)})
		case errors.Is(err, ledger.ErrAlreadyRun):
			rec.Run.Skipped = append(rec.Run.Skipped, record.Skipped{Target: j.target.Name, Task: j.name(), Reason: ledger.ErrAlreadyRun.Error(), AlreadyRun: true})
		case err != nil:
			return leased, leases, err
		default:
			j.lease = lease
			leased, leases = append(leased, j), append(leases, lease)
		}
	}
	return leased, leases, nil
}

// skipLockedTargets records as skipped the jobs that failed because another agent held
// the lease on their target. It releases the leases of these jobs, so that the scheduled
// run can be retried, and returns the other jobs and their leases.
func (r *runner) skipLockedTargets(ctx context.Context, jobs []job, leases []*operation.Lease, rec *record.Record) ([]job, []*operation.Lease) {
	var targets []record.Target
	var rest []job
	var restLeases []*operation.Lease
	for i, t := range rec.Targets {
		if t.Failure != FailedLocked {
			targets, rest, restLeases = append(targets, t), append(rest, jobs[i]), append(restLeases, leases[i])
			continue
		}
		rec.Run.Skipped = append(rec.Run.Skipped, record.Skipped{Target: t.Name, Task: jobs[i].name(), Reason: t.Error, Until: r.lockedUntil[t.Name]})
		r.Env().ReleaseLease(ctx, leases[i], Interrupted)
	}
	rec.Targets = append([]record.Target{}, targets...)
	return rest, restLeases
}

// forEachTarget calls do with the jobs of each target, several targets at a time, and
// returns one result per job.
func (r *runner) forEachTarget(ctx context.Context, jobs []job, do func(context.Context, []job, []record.Target)) []record.Target {
	type jobRange struct{ from, to int }
	var targets []jobRange
	for i, j := range jobs {
		if i == 0 || j.target.String() != jobs[i-1].target.String() {
			targets = append(targets, jobRange{from: i})
		}
		targets[len(targets)-1].to = i + 1
	}
	results := make([]record.Target, len(jobs))
	forEachParallel(maxParallelTargets, targets, func(s jobRange) { do(ctx, jobs[s.from:s.to], results[s.from:s.to]) })
	return results
}

// runTarget plans or applies the jobs of one target, and stores the record of jobs[i] in
// out[i]. In an apply, the jobs run one after another.
func (r *runner) runTarget(ctx context.Context, jobs []job, out []record.Target) {
	if r.Gate.Mode() != connect.Apply {
		r.planTarget(ctx, jobs, out)
		return
	}
	r.applyTarget(ctx, jobs, out)
	r.recordLogSpace(ctx, jobs, nil, out)
}

// Concurrency limits of a run.
const (
	// maxParallelTargets is the number of targets processed at the same time.
	maxParallelTargets = 8
	// maxParallelPlugins is the number of plugins that plan for one target at the same
	// time. Each holds its own copy of the observed data, which is large for a
	// queue-sharing group.
	maxParallelPlugins = 3
)

// forEachParallel calls do for each item in order, with at most limit calls at a time,
// and waits for all of them.
func forEachParallel[T any](limit int, items []T, do func(T)) {
	semaphore := make(chan struct{}, limit)
	var wg sync.WaitGroup
	for _, item := range items {
		semaphore <- struct{}{}
		wg.Go(func() {
			defer func() { <-semaphore }()
			do(item)
		})
	}
	wg.Wait()
}
