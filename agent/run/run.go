package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/earlier"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/policies"
)

// runner is one run. The state of its targets and jobs is not here, but passed from step to step.
type runner struct {
	Options
	isRecorded bool // in the ledger
	isSaving   bool // see [PlanToSave]

	batch     *Batch // Request.Batch, or else one for this run
	plugins   *runningPlugins
	savedPlan *consumption
	earlier   *earlier.Runs

	silence      *connect.Silence
	earlyWatches earlyWatches

	// These are for trackCalls in a recorded run.
	ended     chan struct{}
	reporting *sync.WaitGroup
}

func newRunner(opts Options) *runner {
	batch := opts.Batch
	if batch == nil {
		batch = new(Batch)
	}
	return &runner{
		Options:   opts,
		batch:     batch,
		plugins:   &runningPlugins{byProgram: map[string]*pluginState{}},
		savedPlan: new(consumption),
		silence:   new(connect.Silence),
		earlier:   &earlier.Runs{Ledger: opts.Ledger, Log: opts.Log},
	}
}

// startRecording makes r a run that may write to the ledger. Call stop when it has ended.
func (r *runner) startRecording() (stop func()) {
	r.isRecorded = true
	r.ended = make(chan struct{})
	r.reporting = new(sync.WaitGroup)
	return func() {
		close(r.ended)
		r.reporting.Wait()
	}
}

// dryRunner returns a runner for the same run that cannot open a writer.
func (r *runner) dryRunner() *runner {
	dry := *r
	dry.Gate = r.Gate.ReadOnly()
	return &dry
}

// Plan plans every task on every target that it matches. It changes nothing and does not
// write to the ledger.
//
// If a plugin fails or cannot be started, the record has the error for that plugin's
// tasks, and the other tasks are still planned. The returned error is [ErrNoConstraints],
// [ErrNoTarget], a [*ConfigError] or the context's error. If no plugin is usable, it
// joins one [*PluginError] per plugin.
func Plan(ctx context.Context, opts Options) (record.Record, error) {
	r := newRunner(opts).dryRunner()
	defer r.stopPlugins()
	rec, _, err := r.plan(ctx)
	return rec, err
}

func (r *runner) plan(ctx context.Context) (record.Record, []result, error) {
	ctx = r.RememberCopies(ctx)
	rec := r.newRunRecord(connect.Plan)
	jobs, err := r.prepareJobs(ctx)
	if err != nil {
		return rec, nil, err
	}
	results := r.runTargets(ctx, jobs)
	for i, res := range results {
		results[i].record.NeedsFirstRun, _ = r.isFirstRun(ctx, res.job) // only advice depends on it
	}
	r.finishRunRecord(ctx, &rec, results)
	if err := ctx.Err(); err != nil {
		return rec, results, err
	}
	return rec, results, errIfNoUsablePlugin(jobs)
}

// Run performs a dry run or an apply, depending on the gate's mode, and records it in the
// ledger. Tasks that another agent has locked are recorded as skipped. A scheduled run that
// could claim no task is not recorded.
//
// In an apply, a task in mode plan is a dry run; see [MayApply]. If that is true of all
// tasks, the run is recorded as a dry run and the error is [ErrNothingToApply].
//
// The error is [ErrNoConstraints], [ErrNoTarget], [operation.ErrNoLedger], a
// [*ConfigError], a [*planfile.RejectedError] or a ledger error, such as
// [ledger.ErrPlanConsumed] for a saved plan that was already applied. It is the context's error
// if that has cut a task short, and the record then shows what was done so far. If no plugin is usable, the error joins one
// [*PluginError] per plugin.
func Run(ctx context.Context, opts Options) (record.Record, error) {
	if opts.Ledger == nil {
		return record.Record{}, operation.ErrNoLedger
	}
	ctx = opts.RememberCopies(ctx)
	r := newRunner(opts)
	stop := r.startRecording()
	defer stop()
	defer r.stopPlugins()
	rec := r.newRunRecord(opts.Gate.Mode())
	if r.SavedPlan != nil {
		rec.Run.Plan = r.SavedPlan.ID
	}
	jobs, err := r.prepareJobs(ctx)
	if err != nil {
		return rec, err
	}
	modeErr := r.checkModes(jobs)
	if modeErr != nil {
		rec.DryRun = true
		rec.Run.Mode = string(policies.Plan)
	}

	jobs, rec.Run.Skipped, err = r.leaseJobs(ctx, jobs)
	if err == nil && len(jobs) == 0 && r.Key != "" {
		// Several agents try each scheduled run, some repeatedly. Only one records it.
		r.finishRunRecord(ctx, &rec, nil)
		return rec, nil
	}
	if err == nil {
		err = r.beginRun(ctx, &rec, jobs)
	}
	if err != nil {
		for _, j := range jobs {
			r.AbandonLease(ctx, j.targetLease)
			r.AbandonLease(ctx, j.lease)
		}
		return rec, fmt.Errorf("%w: %w", ErrNotRecorded, err)
	}

	r.earlyWatches = r.watchBeforeApply(ctx, jobs)
	results := r.runJobs(ctx, jobs)
	for _, j := range jobs {
		r.ReleaseLease(ctx, j.targetLease, record.Done) // if the job has ended before it needed the lease
	}
	for i, res := range results {
		results[i].record.UsedBefore = res.usedBefore
	}
	r.watchAfterRun(ctx, results)
	r.verifyExtents(ctx, jobs, results)

	results, locked := r.skipLockedTargets(ctx, results)
	rec.Run.Skipped = append(rec.Run.Skipped, locked...)
	err = r.endRun(ctx, &rec, results)
	willRetry := r.WillRetry && Retryable(rec, nil)
	for i, res := range results {
		ReleaseTask(ctx, r.Env, res.job.lease, rec, rec.Targets[i], willRetry || res.job.pluginErr != nil)
	}
	if err != nil {
		return rec, err
	}
	if ctx.Err() != nil && slices.ContainsFunc(rec.Targets, func(t record.Target) bool { return t.CutShortBy != "" }) {
		return rec, ctx.Err()
	}
	if err := errIfNoUsablePlugin(jobsOf(results)); err != nil {
		return rec, err
	}
	return rec, modeErr
}

// beginRun lists the jobs in the ledger, so that they are visible during the run and after a crash.
func (r *runner) beginRun(ctx context.Context, rec *record.Record, jobs []job) error {
	if r.isApply() {
		if err := r.registerSavedPlan(ctx, rec, jobs); err != nil {
			return err
		}
	}
	for _, j := range jobs {
		rec.Targets = append(rec.Targets, r.newTargetRecord(ctx, j))
	}
	return r.Ledger.BeginRun(ctx, *rec)
}

// endRun completes the record with the results, and stores it.
func (r *runner) endRun(ctx context.Context, rec *record.Record, results []result) error {
	rec.Run.SimulatedTimes = r.simulatedTimes(context.WithoutCancel(ctx))
	var leases []*operation.Lease
	for i, res := range results {
		leases = append(leases, res.job.lease)
		if res.released != nil {
			rec.Run.Released = append(rec.Run.Released, *res.released)
		}
		if previous := res.job.lease.TakenFrom; previous != "" {
			f := finding.ForTarget(res.record.Name, finding.PreviousRunUnfinished, "the previous run (%s) did not end normally", previous)
			if r.Key != "" && r.Ledger.IsShared() { // a single takeover needs no operator
				f.Severity = finding.Info
			}
			res.record.Findings = append(res.record.Findings, f)
			results[i].record = r.earlier.WarnOfLastingFindings(ctx, res.record, !rec.IsDryRun(res.record))
		}
	}
	var endings []ledger.EndedEntry
	for _, target := range r.Targets {
		endings = append(endings, r.warnOfEndings(ctx, target, ledger.Sidecar{}, results)...)
	}
	r.finishRunRecord(ctx, rec, results)
	if err := FinishRun(ctx, r.Env, rec, leases...); err != nil {
		return err
	}
	_ = r.Ledger.MarkReported(ctx, endings) // after an error, the next run warns again
	return nil
}

// ReleaseTask releases the lease of t, which is one of the tasks of the finished run rec. The scheduled run
// can be claimed again if t is abandoned, or if mustStayOpen is set.
func ReleaseTask(ctx context.Context, env operation.Env, lease *operation.Lease, rec record.Record, t record.Target, mustStayOpen bool) {
	if t.Abandoned || mustStayOpen {
		env.AbandonLease(ctx, lease)
		return
	}
	env.ReleaseLease(ctx, lease, rec.OutcomeOf(t))
}

func jobsOf(results []result) []job {
	jobs := make([]job, len(results))
	for i, res := range results {
		jobs[i] = res.job
	}
	return jobs
}

// FinishRun is [operation.Env.FinishRun], followed by the expiry of old records. Its error wraps
// [ErrNotRecorded] only if it is temporary, because the agent then repeats the run.
func FinishRun(ctx context.Context, env operation.Env, rec *record.Record, leases ...*operation.Lease) error {
	switch err := env.FinishRun(ctx, rec, leases...); {
	case err == nil:
		err := env.Ledger.Expire(ctx)
		if err == nil || errors.As(err, new(*ledger.IntegrityError)) { // no other check reads the oldest rows
			err = errors.Join(err, env.Ledger.SetAlarm(ctx, ledger.Alarm{Command: "ledger expiry"}, err))
		}
		if err != nil && ctx.Err() == nil {
			env.Log.Warn("the ledger keeps its old records; the next run tries again", "err", err)
		}
		return nil
	case errors.As(err, new(*ledger.IntegrityError)): // the run was recorded
		env.Log.Error("the ledger failed verification; run mqhk history verify for details", "err", err)
		return nil
	case ledger.IsTemporary(err):
		return fmt.Errorf("%w: %w", ErrNotRecorded, err)
	default:
		return fmt.Errorf("recording the run: %w", err)
	}
}

// leaseJobs acquires a lease for each job, and returns the leased jobs. A job is skipped if
// another agent holds its lease, or its scheduled run has already taken place.
func (r *runner) leaseJobs(ctx context.Context, jobs []job) (leased []job, skipped []record.Skipped, _ error) {
	for _, j := range jobs {
		claim := ledger.ScheduledRun{Target: j.target.Name, Task: j.name(), Policy: j.policy.Name, Key: r.Key}
		if r.Trigger != "" {
			claim.Task = ledger.TriggeredName(claim.Task)
		}
		var err error
		j.lease, err = r.AcquireLease(ctx, claim)
		if err == nil {
			err = r.checkScriptMayRun(ctx, j)
		}
		if err == nil && r.Key != "" && len(jobs) == 1 && r.isApply() && j.mayApply() {
			// Agents start the tasks of a target at the same time. The one that must wait records no run.
			j.targetLease, err = r.LockTarget(ctx, j.target.Name, operation.TargetLease(j.target, j.task), j.name())
			if err != nil {
				r.AbandonLease(ctx, j.lease)
			}
		}
		if reason, isSkipped := SkippedBy(err, j.target.Name, j.name()); isSkipped {
			skipped = append(skipped, reason)
			continue
		}
		if err != nil {
			return leased, skipped, err
		}
		leased = append(leased, j)
	}
	return leased, skipped, nil
}

// SkippedBy returns the record of a skipped task, if err says that another run has its lease or
// has already performed it.
func SkippedBy(err error, target, task string) (record.Skipped, bool) {
	if held, ok := errors.AsType[*ledger.LeaseHeldError](err); ok {
		return record.Skipped{Target: target, Task: task, Reason: held.Error(), Until: held.Until.UTC().Format(time.RFC3339)}, true
	}
	return record.Skipped{Target: target, Task: task, Reason: ledger.ErrAlreadyRun.Error(), AlreadyRun: true}, errors.Is(err, ledger.ErrAlreadyRun)
}

// skipLockedTargets separates the jobs that failed because another agent held the lease on their
// target. It releases their own leases, so that the scheduled run can be retried.
func (r *runner) skipLockedTargets(ctx context.Context, results []result) (rest []result, skipped []record.Skipped) {
	for _, res := range results {
		if res.record.Failure != record.FailedLocked {
			rest = append(rest, res)
			continue
		}
		until := res.lockedUntil.UTC().Format(time.RFC3339)
		skipped = append(skipped, record.Skipped{Target: res.record.Name, Task: res.job.name(), Reason: res.record.Error, Until: until})
		r.AbandonLease(ctx, res.job.lease)
	}
	return rest, skipped
}
