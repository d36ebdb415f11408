package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins"
)

// ErrNoLedger means that an operation that must be recorded has no ledger.
var ErrNoLedger = errors.New("a ledger is required")

// The outcomes of a run, and of a task on a target.
const (
	Planned     = "planned"                              // a dry run completed
	Applied     = "done"                                 // all actions succeeded
	InPart      = /*rename:InPart:Partial*/ "partial"    // some did not, or a finding is critical
	Failed      = "failed"                               // a plugin or a connection failed
	Interrupted = "interrupted"                          // by a signal or a timeout
	LeftAlone   = /*rename:LeftAlone:Skipped*/ "skipped" // all tasks were locked by other agents
)

// Run performs a dry run or an apply, depending on the gate's mode, and records it in the
// ledger. Tasks that another agent has locked are recorded as skipped.
//
// The error is [ErrNoConstraints], [ErrNoTarget], [session.ErrNoLedger], a
// [*ConfigError], a [*planfile.RejectedError] or a ledger error, such as
// [ledger.ErrTaken] for a saved plan that was already applied. With the context's error,
// the record shows what was done so far. If no plugin is usable, the error joins one
// [*PluginError] per plugin.
func Run(ctx context.Context, opts Order) (record.Record, error) {
	if opts.Ledger == nil {
		return record.Record{}, ErrNoLedger
	}
	opts.Lease = cmp.Or(opts.Lease, DefaultLeaseDuration)
	opts.By = cmp.Or(opts.By, opts.Host, "mqhk")
	r := newRunner(opts)
	r.isRecorded = true
	defer r.stopPlugins()
	rec := r.newRunRecord(opts.Gate.Mode())
	jobs, err := r.prepareJobs(ctx)
	if err != nil {
		return rec, err
	}
	jobs, leases, err := r.lockJobs(ctx, jobs, &rec)
	if err == nil && r.Gate.Mode() == connect.Apply {
		err = r.registerSavedPlan(ctx, &rec)
	}
	if err == nil {
		for _, j := range jobs { // visible while the run is in progress, and after a crash
			rec.Targets = append(rec.Targets, r.newTargetRecord(j))
		}
		err = opts.Ledger.Begin(ctx, rec)
	}
	if err == nil {
		rec.Targets = r.forEachTarget(ctx, jobs, r.runTarget)
		jobs, leases = r.skipLockedTargets(ctx, jobs, leases, &rec)
		r.finishRunRecord(ctx, &rec)
		err = opts.Ledger.Finish(context.WithoutCancel(ctx), rec)
		if errors.As(err, new(*ledger.Broken)) { // the run was recorded, and its findings report the problem
			r.Log.Error("the ledger failed verification; run mqhk history verify for details", "err", err)
			err = nil
		}
	}
	for i, c := range leases {
		outcome := Failed
		if err == nil {
			outcome = taskOutcome(rec.Targets[i], rec.DryRun)
		}
		if ctx.Err() != nil && outcome != Applied && outcome != Planned {
			outcome = Interrupted
		}
		if jobs[i].pluginErr != nil { // nothing was attempted, so the scheduled run can be retried
			outcome = Interrupted
		}
		r.ReleaseLease(ctx, c, outcome)
	}
	if err != nil {
		return rec, fmt.Errorf("recording the run: %w", err)
	}
	return rec, cmp.Or(ctx.Err(), errIfNoUsablePlugin(jobs))
}

func (r *runner) newRunRecord(mode connect.Mode) record.Record {
	modeName := "plan"
	if mode == connect.Apply {
		modeName = "apply"
	}
	return record.Record{Schema: record.Schema, DryRun: mode != connect.Apply, Targets: []record.Target{}, Run: record.Run{
		ID: r.ID, Mode: modeName, Host: r.Host, Started: r.Now().Format(time.RFC3339), Outcome: ledger.Unfinished,
		Simulated: r.Simulated, Key: r.Key, Late: r.Late, Plugins: []record.Plugin{},
	}}
}

func (r *runner) finishRunRecord(ctx context.Context, rec *record.Record) {
	rec.Run.Plugins = r.pluginRecords()
	rec.Run.Finished = r.Now().Format(time.RFC3339)
	summarize(rec)
	if rec.Run.Outcome == LeftAlone {
		for _, s := range rec.Run.Skipped {
			if !s.Fired {
				return
			}
		}
	}
	if ctx.Err() != nil {
		rec.Run.Outcome = Interrupted
	}
}

// lockJobs acquires a lease for each job, and records as skipped those that are locked or
// have already run.
func (r *runner) lockJobs(ctx context.Context, jobs []job, rec *record.Record) ([]job, []*Lease, error) {
	var locked []job
	var leases []*Lease
	for _, j := range jobs {
		c, err := r.AcquireLease(ctx, ledger.Firing{Target: j.target.Name, Task: j.name(), Policy: j.policy.Name, Key: r.Key})
		var held *ledger.Held
		switch {
		case errors.As(err, &held):
			rec.Run.Skipped = append(rec.Run.Skipped, record.Skipped{Target: j.target.Name, Task: j.name(), Why: held.Error(), Until: held.Until.UTC().Format(time.RFC3339)})
		case errors.Is(err, ledger.ErrFired):
			rec.Run.Skipped = append(rec.Run.Skipped, record.Skipped{Target: j.target.Name, Task: j.name(), Why: ledger.ErrFired.Error(), Fired: true})
		case err != nil:
			return locked, leases, err
		default:
			j.lease = c
			locked, leases = append(locked, j), append(leases, c)
		}
	}
	return locked, leases, nil
}

// skipLockedTargets records as skipped the jobs whose target was locked by another agent,
// and releases their leases so that the scheduled run can be retried. It returns the
// other jobs and their leases.
func (r *runner) skipLockedTargets(ctx context.Context, jobs []job, leases []*Lease, rec *record.Record) ([]job, []*Lease) {
	var targets []record.Target
	var rest []job
	var restLeases []*Lease
	for i, t := range rec.Targets {
		if t.Failure != FailedLocked {
			targets, rest, restLeases = append(targets, t), append(rest, jobs[i]), append(restLeases, leases[i])
			continue
		}
		rec.Run.Skipped = append(rec.Run.Skipped, record.Skipped{Target: t.Name, Task: jobs[i].name(), Why: t.Error, Until: r.lockedUntil[t.Name]})
		r.ReleaseLease(ctx, leases[i], Interrupted)
	}
	rec.Targets = append([]record.Target{}, targets...)
	return rest, restLeases
}

// runTarget plans or applies the jobs of one target. Applies run sequentially.
func (r *runner) runTarget(ctx context.Context, jobs []job, out []record.Target) {
	if r.Gate.Mode() != connect.Apply {
		r.planTarget(ctx, jobs, out)
		return
	}
	shared := &targetState{}
	for i, j := range jobs {
		leaseCtx, stop := j.lease.Context(ctx)
		out[i] = r.applyJob(leaseCtx, j, shared)
		stop()
	}
}

// taskOutcome returns the outcome of one task on one target.
func taskOutcome(t record.Target, isDryRun bool) string {
	if t.Error != "" {
		return Failed
	}
	if isDryRun {
		return Planned
	}
	for _, a := range t.Actions {
		if a.Outcome != string(plugins.Done) && !t.Withheld(a) {
			return InPart
		}
	}
	if hasCriticalFinding(t) {
		return InPart
	}
	return Applied
}
