package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// This file holds the entry points Plan and Run. Both split the work into jobs: a job is
// one task of one policy on one target. A lease is a lock in the ledger that expires
// unless it is renewed; it keeps two agents from running the same job.

// These are the outcomes of a run, and of a task on a target. Package operation describes
// them.
const (
	Planned     = operation.Planned
	Done        = operation.Done
	Partial     = operation.Partial
	Failed      = operation.Failed
	Interrupted = operation.Interrupted
	Skipped     = operation.Skipped
)

// runner holds the state of one run.
type runner struct {
	Options
	*runState
	ledgerCheck *operation.LedgerCheck
}

// runState is the part of a runner that does not depend on the mode; see dryRunner.
type runState struct {
	isRecorded bool // snapshots are stored in the ledger
	isSaving   bool // plans are collected in toSave
	mu         sync.Mutex
	batch      *Batch                  // Options.Batch, or else one for this run
	plugins    map[string]*pluginState // by name
	toSave     []planfile.Task
	// lockedUntil holds, by target, when another agent's lease expires.
	lockedUntil    map[string]string
	reverted       map[string]bool // targets whose log this run found reverted to an older state
	readCopiesOf   sync.Map        // the names of the targets whose needed copies a dry run has read
	consumeOnce    sync.Once       // see consumeSavedPlan
	consumeErr     error
	learnedImages  map[string]*sdk.ImageHistory // by target; see rememberImages
	waitingForRoom []waitingJob                 // see retryForRoom
	leaseExpired   atomic.Bool                  // the lease on a target expired during an apply
}

func newRunner(opts Options) *runner {
	r := &runner{Options: opts, runState: &runState{
		batch:   cmp.Or(opts.Batch, new(Batch)),
		plugins: map[string]*pluginState{}, lockedUntil: map[string]string{}, reverted: map[string]bool{},
		learnedImages: map[string]*sdk.ImageHistory{},
	}}
	if r.ledgerCheck = &r.batch.planCheck; opts.Gate.Mode() == connect.Apply {
		r.ledgerCheck = &r.batch.applyCheck
	}
	return r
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
	completeRemedies(jobs, rec.Targets)
	for i, j := range jobs {
		rec.Targets[i].NeedsFirstRun, _ = r.isFirstRun(ctx, j) // only advice depends on it
	}
	r.finishRunRecord(ctx, &rec)
	return rec, cmp.Or(ctx.Err(), errIfNoUsablePlugin(jobs))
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
	modeErr := r.checkModes(jobs)
	if modeErr != nil {
		rec.DryRun, rec.Run.Mode = true, string(policies.Plan)
	}
	outages := r.Ledger.Outages()
	jobs, err = r.leaseJobs(ctx, jobs, &rec)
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
		for _, j := range jobs {
			r.Env().ReleaseLease(ctx, j.lease, Interrupted)
		}
		return rec, fmt.Errorf("%w: %w", ErrNotRecorded, err)
	}
	r.watchBeforeApply(ctx, jobs)
	usedBefore := r.diskUseBeforeApply(ctx, jobs)
	rec.Targets = r.forEachTarget(ctx, jobs, r.runByMode)
	r.retryForRoom(ctx, jobs, rec.Targets)
	for i, used := range usedBefore {
		rec.Targets[i].UsedBefore = used
	}
	r.watchAfterRun(ctx, jobs, rec.Targets)
	rec.Run.SimulatedTimes = r.simulatedTimes(context.WithoutCancel(ctx))
	jobs = r.skipLockedTargets(ctx, jobs, &rec)
	for i, j := range jobs {
		if t := &rec.Targets[i]; j.lease.TakenFrom != "" {
			t.Findings = append(t.Findings, finding.ForTarget(t.Name, finding.PreviousRunUnfinished, "the previous run (%s) did not end normally", j.lease.TakenFrom))
		}
	}
	var endings []ledger.EndedEntry
	for _, target := range r.Targets {
		endings = append(endings, r.warnOfEndings(ctx, target, ledger.Sidecar{}, rec.Targets)...)
	}
	completeRemedies(jobs, rec.Targets)
	r.finishRunRecord(ctx, &rec)
	err = FinishRun(ctx, r.Env(), rec)
	if err == nil {
		_ = r.Ledger.MarkReported(ctx, endings) // after an error, the next run warns again
	}
	for i, j := range jobs {
		outcome := Failed
		if err == nil {
			outcome = taskOutcome(rec.Targets[i], rec.IsDryRun(rec.Targets[i]))
		}
		succeeded := outcome == Done || outcome == Planned
		lostLedger := isLedgerUnavailable(err) || rec.Targets[i].Failure == FailedLedger || r.Ledger.Outages() != outages
		lostLease := j.lease.Remaining() <= 0 || r.leaseExpired.Load()
		cutShort := ctx.Err() != nil || r.Key != "" && (lostLedger || lostLease)
		notStarted := j.pluginErr != nil || r.WillRetry && Retryable(rec, nil)
		if cutShort && !succeeded || notStarted {
			outcome = Interrupted // lets the scheduled run be claimed again
		}
		r.Env().ReleaseLease(ctx, j.lease, outcome)
	}
	return rec, cmp.Or(err, ctx.Err(), errIfNoUsablePlugin(jobs), modeErr)
}

// FinishRun stores the final record of a run, even if ctx is canceled. Its error wraps
// [ErrNotRecorded] only if it is temporary, because the agent then repeats the run.
func FinishRun(ctx context.Context, env operation.Env, rec record.Record) error {
	// Encoding a large record allocates faster than the collector frees the run's garbage.
	const manySegments = 50_000
	if rec.Totals.Segments > manySegments {
		debug.FreeOSMemory()
	}
	switch err := env.Ledger.FinishRun(context.WithoutCancel(ctx), rec); {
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
		return jobs, pluginErrors(jobs)
	}
	return jobs, nil
}

// TriggeredName returns the name under which the triggered runs of a task are claimed. It
// differs from the task name so that a triggered run does not hide a missed scheduled run.
func TriggeredName(task string) string { return task + " (triggered)" }

// leaseJobs acquires a lease for each job, and returns the leased jobs.
// A job is recorded as skipped if another agent holds its lease or its scheduled run has
// already taken place.
func (r *runner) leaseJobs(ctx context.Context, jobs []job, rec *record.Record) (leased []job, _ error) {
	for _, j := range jobs {
		claim := ledger.ScheduledRun{Target: j.target.Name, Task: j.name(), Policy: j.policy.Name, Key: r.Key}
		if r.Trigger != "" {
			claim.Task = TriggeredName(claim.Task)
		}
		lease, err := r.Env().AcquireLease(ctx, claim)
		switch skipped, isSkipped := SkippedBy(err, j.target.Name, j.name()); {
		case isSkipped:
			rec.Run.Skipped = append(rec.Run.Skipped, skipped)
		case err != nil:
			return leased, err
		default:
			j.lease = lease
			leased = append(leased, j)
		}
	}
	return leased, nil
}

// SkippedBy returns the record of a skipped task, if err says that another run has its lease or
// has already performed it.
func SkippedBy(err error, target, task string) (record.Skipped, bool) {
	if held, ok := errors.AsType[*ledger.LeaseHeldError](err); ok {
		return record.Skipped{Target: target, Task: task, Reason: held.Error(), Until: held.Until.UTC().Format(time.RFC3339)}, true
	}
	return record.Skipped{Target: target, Task: task, Reason: ledger.ErrAlreadyRun.Error(), AlreadyRun: true}, errors.Is(err, ledger.ErrAlreadyRun)
}

// skipLockedTargets records as skipped the jobs that failed because another agent held
// the lease on their target. It releases the leases of these jobs, so that the scheduled
// run can be retried, and returns the other jobs.
func (r *runner) skipLockedTargets(ctx context.Context, jobs []job, rec *record.Record) (rest []job) {
	targets := []record.Target{}
	for i, t := range rec.Targets {
		if t.Failure != FailedLocked {
			targets, rest = append(targets, t), append(rest, jobs[i])
			continue
		}
		rec.Run.Skipped = append(rec.Run.Skipped, record.Skipped{Target: t.Name, Task: jobs[i].name(), Reason: t.Error, Until: r.lockedUntil[t.Name]})
		r.Env().ReleaseLease(ctx, jobs[i].lease, Interrupted)
	}
	rec.Targets = targets
	return rest
}

// forEachTarget calls do with the jobs of each target, several targets at a time, and
// returns one result per job.
func (r *runner) forEachTarget(ctx context.Context, jobs []job, do func(context.Context, []job, []record.Target)) []record.Target {
	type jobRange struct{ from, to, onMachine int }
	var targets []jobRange
	counts := map[string]int{}
	for i, j := range jobs {
		if i == 0 || j.target.String() != jobs[i-1].target.String() {
			machine := r.Machines[j.target.Name]
			counts[machine]++
			targets = append(targets, jobRange{from: i, onMachine: counts[machine]})
		}
		targets[len(targets)-1].to = i + 1
	}
	// The machines take turns, so that the many queue managers of one that hangs come last.
	slices.SortStableFunc(targets, func(a, b jobRange) int { return a.onMachine - b.onMachine })
	results := make([]record.Target, len(jobs))
	forEachParallel(maxParallelTargets, targets, func(s jobRange) {
		do(ctx, jobs[s.from:s.to], results[s.from:s.to])
		for i := s.from; i < s.to; i++ {
			results[i].Error = mq.Shorten(results[i].Error)
			results[i].Findings = finding.Limit(results[i].Findings)
		}
	})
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

// ErrNoTarget means that no task of the policies matches any target.
var ErrNoTarget = errors.New("no task of the policies matches a target")

// noTargetError wraps ErrNoTarget with the names of the targets. A queue-sharing group is
// listed with its members, because tasks match the group and never a member.
func noTargetError(targets []mq.Target) error {
	const maxNames = 5
	var names []string
	for _, target := range targets[:min(maxNames, len(targets))] {
		name := target.String()
		if target.Group && len(target.Members) > 0 {
			name += " (" + strings.Join(target.Members, ", ") + ")"
		}
		names = append(names, name)
	}
	if len(targets) > maxNames {
		names = append(names, fmt.Sprintf("%d more", len(targets)-maxNames))
	}
	return fmt.Errorf("%w: %s", ErrNoTarget, cmp.Or(strings.Join(names, "; "), "there is none"))
}

// ErrNoConstraints means that the caller did not supply the retention constraints
// of the configuration. Without them, one policy could delete a segment that
// another retains.
var ErrNoConstraints = errors.New("cannot run without the retention constraints of the configuration")

// ErrNotRecorded means that a run could not be claimed or begun in the ledger, or that the
// ledger was unavailable at its end. A scheduled run can then be claimed again.
var ErrNotRecorded = errors.New("recording the run")

// Retryable reports whether a run with this result failed only because its plugin could not
// be started or its targets could not be reached, before any action was attempted.
func Retryable(rec record.Record, err error) bool {
	if err != nil {
		return errors.As(err, new(*PluginError))
	}
	return len(rec.Targets) > 0 && !Attempted(rec) &&
		!slices.ContainsFunc(rec.Targets, func(t record.Target) bool { return t.Failure != FailedConnection })
}

// LedgerFailed reports whether a run with this result failed because of the ledger.
func LedgerFailed(rec record.Record, err error) bool {
	return errors.Is(err, ErrNotRecorded) || slices.ContainsFunc(rec.Targets, func(t record.Target) bool { return t.Failure == FailedLedger })
}

// Attempted reports whether a run attempted any action.
func Attempted(rec record.Record) bool {
	return slices.ContainsFunc(rec.Targets, func(t record.Target) bool {
		return slices.ContainsFunc(t.Actions, func(a record.Action) bool {
			return a.Outcome != sdk.Planned && a.Outcome != sdk.Skipped
		})
	})
}

// errInterrupted is the error of a task that was canceled before it had a plan. It does
// not name the target, so that reports can group it.
var errInterrupted = errors.New("the run was interrupted before the task started")

// replaceCancellation returns errInterrupted if err was caused by the cancellation of the
// run, and err otherwise.
func replaceCancellation(ctx context.Context, err error) error {
	if ctx.Err() != nil && !operation.IsLeaseLost(ctx) && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx))) {
		return errInterrupted
	}
	return err
}

// ConfigError holds the errors that plugins found in task configurations.
type ConfigError struct{ Diagnostics policies.Diagnostics }

func (e *ConfigError) Error() string { return e.Diagnostics.Error() }

// PluginError reports that a plugin failed or could not be started.
type PluginError struct {
	Plugin string
	Err    error
}

func (e *PluginError) Error() string {
	if errors.As(e.Err, new(*pluginhost.PluginError)) || errors.As(e.Err, new(*pluginhost.DeadlineError)) || errors.Is(e.Err, pluginhost.ErrStopped) {
		return e.Err.Error() // it names the plugin
	}
	return "plugin " + e.Plugin + ": " + e.Err.Error()
}

func (e *PluginError) Unwrap() error { return e.Err }

// StopError reports why a run stopped on a target before all actions were performed. It
// is recorded as a finding, not as a failure of the task.
type StopError struct{ finding.Finding }

func (e *StopError) Error() string { return e.Message }

func stopErrorf(code finding.Code, format string, args ...any) *StopError {
	return &StopError{finding.New(code, format, args...)}
}

// These are the values of record.Target.Failure, which classifies the error of a task.
const (
	FailedPlugin         = "plugin"
	FailedConnection     = "connection"
	FailedAuthentication = "authentication" // credentials, a host key or a certificate were rejected
	FailedLocked         = "locked"         // the target is locked by another agent
	FailedPlanRejected   = "plan-rejected"  // the saved plan is out of date
	FailedInterrupted    = "interrupted"    // the run was canceled before the task started
	FailedLedger         = "ledger"         // the ledger was unavailable
	FailedOther          = operation.FailedOther
)

// isLedgerUnavailable reports whether err is a ledger error that is likely to be temporary.
func isLedgerUnavailable(err error) bool {
	return errors.Is(err, ledger.ErrUnavailable) || errors.Is(err, ledger.ErrBusy)
}

// failureKind returns the Failed constant that classifies an error.
func failureKind(err error) string {
	switch {
	case errors.Is(err, errInterrupted):
		return FailedInterrupted
	case isLedgerUnavailable(err):
		return FailedLedger
	case errors.As(err, new(*PluginError)):
		return FailedPlugin
	case errors.Is(err, connect.ErrAuthentication):
		return FailedAuthentication
	case errors.As(err, new(*operation.ConnectionError)):
		return FailedConnection
	case errors.As(err, new(*ledger.LeaseHeldError)):
		return FailedLocked
	case errors.As(err, new(*planfile.RejectedError)):
		return FailedPlanRejected
	default:
		return FailedOther
	}
}

// Options configures a run.
type Options struct {
	ID       string // identifies the run in the ledger and in reports
	Host     string // the name of the host on which mqhk runs
	User     string // the account under which it runs
	Policies []policies.Policy
	Targets  []mq.Target
	Stores   map[string]connect.Store // by store name: the settings that commands need, such as the IBM i library for save files
	Gate     connect.Gate             // opens the connections; its mode selects a dry run or an apply
	// HostOf returns what else is configured on the host of a target. It may be nil.
	HostOf func(context.Context, mq.Target) (SharedHost, error)
	// Machines is as in [operation.Env]. Targets on one machine take turns
	// with steps that need much space.
	Machines map[string]string
	// Builtins names the plugins that are part of mqhk.
	Builtins []string
	// Simulated names the targets that are simulated.
	Simulated []string
	// Transcripts names the targets that are read from a transcript.
	Transcripts []string
	Plugins     Plugins
	Log         *slog.Logger
	Now         func() time.Time
	// Clock is optional; see [operation.Env.AgentTime].
	Clock func(context.Context, mq.Target) (time.Time, error)
	// ShowProgress, if set, receives a meter when a task starts to archive segments.
	ShowProgress progress.Func
	// After is used to wait. The default is time.After.
	After func(time.Duration) <-chan time.Time
	// RecordLogSpace makes [Run], and on IBM i also [Plan], set record.Target.LogSpace, which needs further queries.
	// Run then also watches each target; Managed and WatchInterval are for its [record.Watch].
	RecordLogSpace bool
	Managed        bool
	WatchInterval  time.Duration
	// BytesToFree, if positive, adds to each plan a report on how to free that much space
	// by relaxing the policy.
	BytesToFree int64
	// Sequential plans the tasks of a target one at a time, so that a recorded transcript
	// always has its queries in the same order.
	Sequential bool

	// Ledger records the run. [Run] requires it. For [Plan] it may be nil or read-only.
	Ledger *ledger.Ledger
	// Backends holds the open stores themselves, by the same names as Stores.
	Backends map[string]store.Store
	// StoreAccess describes the stores for record.Target.Stores.
	StoreAccess []record.Store
	// StateStore has the documents of tasks without a store. It may be nil.
	StateStore *store.Documents
	// Constraints returns the retention constraints of all tasks in mode apply
	// on a target, including tasks outside this run. A segment is deleted only if
	// all of them permit it. It is required: without it, [Plan], [PlanToSave] and [Run]
	// return [ErrNoConstraints].
	Constraints func(mq.Target) []Constraint
	// CheckConfig returns an error if these options may no longer match the configuration
	// files. All actions are then blocked. It may be nil.
	CheckConfig func() error
	// Key identifies a scheduled run, so that it is performed only once. It is empty for
	// a manual run. Late is set if the run makes up for a missed scheduled run.
	Key  string
	Late bool
	// Batch, if set, is shared with the other runs that are due at the same time.
	Batch *Batch
	// WillRetry is set if the caller repeats the scheduled run after a failure for which
	// [Retryable] is true. The ledger then does not record the run as completed.
	WillRetry bool
	// Trigger says why a run with a Key starts ahead of its schedule; see [TriggeredName].
	Trigger string
	// By describes the host and process that perform the run, for display.
	By string
	// EstateOf is as in [operation.Env].
	EstateOf func(mq.Target) string
	// Lease is how long the run's lease on a target lasts without renewal. A lease is a
	// lock in the ledger that keeps other agents out. The default is two minutes.
	Lease time.Duration
	// SavedPlan, if set, is applied instead of making a new plan.
	SavedPlan *planfile.Plan
}

// Env returns the part of the options that a restore or a prune also needs.
func (o Options) Env() operation.Env {
	return operation.Env{
		ID: o.ID, Host: o.Host, User: o.User, By: o.By, Gate: o.Gate, Simulated: o.Simulated, Machines: o.Machines, EstateOf: o.EstateOf,
		Ledger: o.Ledger, LeaseDuration: o.Lease, Stores: o.Stores, Backends: o.Backends, StateStore: o.StateStore,
		Log: o.Log, Now: o.Now, Clock: o.Clock, ShowProgress: o.ShowProgress,
	}
}

// job is one task of one policy on one target.
type job struct {
	target    mq.Target
	policy    policies.Policy
	task      policies.Task
	request   sdk.Request
	lease     *operation.Lease // nil unless the run is recorded
	saved     *planfile.Task   // nil unless a saved plan is applied
	earlier   *removals        // by this run; nil in a dry run
	files     fileScope        // set while a plugin for files plans
	host      SharedHost       // set for a plugin that deletes files
	kinds     []sdk.Kind       // that its plugin declares
	isBuiltin bool             // its plugin is part of mqhk
	pluginErr error            // why its plugin is unusable, or nil
}

// name returns "policy/task".
func (j job) name() string { return j.policy.Name + "/" + j.task.Name }

func (j job) driver() platform.Driver { return drivers.For(j.target) }

// onZOS reports whether the target is on z/OS. Its log is expensive to read, so the agent
// does that only for actions on segments and keeps no history of it. It has no stores: an
// archive action has the system's storage manager move ("migrate") the segment.
func (j job) onZOS() bool { return j.target.Platform == mq.ZOS }

// constraint returns the retention constraint of the job's own task, with the rule
// exactly as it is sent to the plugin.
func (j job) constraint() Constraint {
	c := ConstraintOf(j.policy, j.task)
	c.Rule = j.request.Retention
	return c
}

// needsSnapshot reports whether the agent must take its own snapshot of the log to check
// these actions. That is always so, except on z/OS, whose log is expensive to read.
// There, only actions on segments need a snapshot. A plugin for files needs none.
func (j job) needsSnapshot(actions ...sdk.Action) bool {
	if j.isOnlyForFiles() {
		return false
	}
	return !j.onZOS() || slices.ContainsFunc(actions, func(a sdk.Action) bool { return isSegmentAction(a.Kind) })
}

func isSegmentAction(kind sdk.Kind) bool {
	return kind == sdk.KindDelete || kind == sdk.KindArchive || kind == sdk.KindMarkArchived
}

// jobs returns the run's jobs, ordered by target and then by policy.
func (o Options) jobs() []job {
	var list []job
	for _, target := range o.Targets {
		for _, policy := range o.Policies {
			for _, task := range policy.Tasks {
				if task.Matches(target) {
					list = append(list, job{target: target, policy: policy, task: task, isBuiltin: slices.Contains(o.Builtins, task.Plugin)})
				}
			}
		}
	}
	return list
}
