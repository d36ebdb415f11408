package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/policies"
)

// ErrNoTarget means that no task of the policies matches any target.
var ErrNoTarget = errors.New("no task of the policies matches a target")

// ErrNoConstraints means that the caller did not supply the retention constraints
// of the configuration. Without them, one policy could delete a segment that
// another retains.
var ErrNoConstraints = errors.New("cannot run without the retention constraints of the configuration")

// ConfigError holds the errors that plugins found in task configurations.
type ConfigError struct{ Diagnostics policies.Diagnostics }

func (e *ConfigError) Error() string { return e.Diagnostics.Error() }

// Plan plans every task on every target that it matches. It changes nothing and does not
// write to the ledger.
//
// If a plugin fails or cannot be started, its targets have the error in the record and
// the others are still planned. The error is [ErrNoConstraints], [ErrNoTarget], a
// [*ConfigError] or the context's, or joins one [*PluginError] per plugin if none is
// usable.
func Plan(ctx context.Context, opts Order) (record.Record, error) {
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

// prepareJobs returns the run's jobs with their plugins started and their configuration
// checked. A job whose plugin is unusable has pluginErr set. For a saved plan that is an
// error, because the plan can be applied only once.
func (r *runner) prepareJobs(ctx context.Context) ([]job, error) {
	if r.Binds == nil {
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
	if r.Kept != nil {
		return jobs, errors.Join(pluginErrors(jobs)...)
	}
	return jobs, nil
}

// noTargetError lists the targets that no task matches. A group is listed with its
// members, because tasks match the group and never a member.
func noTargetError(targets []mq.Target) error {
	if len(targets) == 0 {
		return ErrNoTarget
	}
	const maxNames = 5
	names := make([]string, 0, maxNames+1)
	for i, target := range targets {
		if i == maxNames {
			names = append(names, fmt.Sprintf("%d more", len(targets)-maxNames))
			break
		}
		name := target.String()
		if target.Group && len(target.Members) > 0 {
			name += " (" + strings.Join(target.Members, ", ") + ")"
		}
		names = append(names, name)
	}
	return fmt.Errorf("%w: %s", ErrNoTarget, strings.Join(names, "; "))
}

// runner holds the state of one run.
type runner struct {
	Order
	isRecorded bool // snapshots are stored in the ledger
	isSaving   bool // plans are collected in toSave
	mu         sync.Mutex
	started    map[string]*runningPlugin
	// startErrors and timeouts are by plugin name.
	startErrors map[string]*PluginError
	timeouts    map[string]int
	toSave      []KeptTask
	// lockedUntil holds, by target, when another agent's lease expires.
	lockedUntil map[string]string
	reverted    map[string]bool // targets whose log this run found reverted
	consumeOnce sync.Once       // see consumeSavedPlan
	consumeErr  error

	verification struct { // of the ledger
		sync.Mutex
		done bool
		err  error
	}
}

func newRunner(opts Order) *runner {
	return &runner{Order: opts, started: make(map[string]*runningPlugin), startErrors: make(map[string]*PluginError), timeouts: make(map[string]int), lockedUntil: make(map[string]string), reverted: make(map[string]bool)}
}

// configureJobs starts the plugins and checks each task's configuration against its
// plugin's schema, before any target is queried. An unusable plugin fails only its own
// jobs.
func (r *runner) configureJobs(ctx context.Context, jobs []job) error {
	r.startPlugins(ctx, jobs)
	var diagnostics policies.Diagnostics
	for i := range jobs {
		found, err := r.configure(ctx, &jobs[i])
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, new(*PluginError)):
			jobs[i].pluginErr = err
		case err != nil:
			return err
		}
		diagnostics = append(diagnostics, found...)
	}
	if len(diagnostics) > 0 {
		return &ConfigError{uniqueDiagnostics(diagnostics)}
	}
	return nil
}

// configure builds a job's request and returns the errors in its configuration.
func (r *runner) configure(ctx context.Context, j *job) (policies.Diagnostics, error) {
	plugin, err := r.plugin(j.task.Plugin)
	if err != nil {
		return nil, err
	}
	config, err := policies.DecodeConfig(j.task.Config, plugin.Describe().Schema)
	if err != nil {
		var found policies.Diagnostics
		if errors.As(err, &found) {
			return found, nil
		}
		return nil, err
	}
	j.request = plugins.Request{
		Run: r.ID, Task: j.name(), Round: 1, Target: j.target,
		Config: config, Promise: j.task.Promise(), Store: j.task.Store,
	}
	var diagnostics []plugins.Complaint
	_, err = r.callPlugin(ctx, *j, func(p *runningPlugin) error {
		diagnostics, err = p.Check(ctx, j.request)
		return err
	})
	return policies.Complain(j.task, policyDiagnostics(diagnostics)), err
}

func policyDiagnostics(list []plugins.Complaint) []policies.Complaint {
	diagnostics := make([]policies.Complaint, len(list))
	for i, c := range list {
		diagnostics[i] = policies.Complaint{Path: c.Path, Text: c.Text}
	}
	return diagnostics
}

// uniqueDiagnostics drops the duplicates that arise from checking a task once per target.
func uniqueDiagnostics(list policies.Diagnostics) policies.Diagnostics {
	var unique policies.Diagnostics
	for _, d := range list {
		if !slices.ContainsFunc(unique, func(k policies.Diagnostic) bool { return k.String() == d.String() }) {
			unique = append(unique, d)
		}
	}
	return unique
}

// forEachTarget calls do with the jobs of each target, several targets at a time, and
// returns one result per job.
func (r *runner) forEachTarget(ctx context.Context, jobs []job, do func(context.Context, []job, []record.Target)) []record.Target {
	type span struct{ from, to int }
	var targets []span
	for i, j := range jobs {
		if i == 0 || j.target.String() != jobs[i-1].target.String() {
			targets = append(targets, span{from: i})
		}
		targets[len(targets)-1].to = i + 1
	}
	results := make([]record.Target, len(jobs))
	forEachParallel(maxParallelTargets, targets, func(s span) { do(ctx, jobs[s.from:s.to], results[s.from:s.to]) })
	return results
}

// planTarget plans all jobs of one target from one query cache. Planning changes nothing,
// so different plugins can run in parallel.
func (r *runner) planTarget(ctx context.Context, jobs []job, out []record.Target) {
	if !slices.ContainsFunc(jobs, func(j job) bool { return j.pluginErr == nil }) {
		for i, j := range jobs {
			out[i] = r.failedRecord(j, j.pluginErr)
		}
		return // no need to connect
	}
	err := r.Observe(ctx, jobs[0].target, func(seen *QueryCache) {
		forEachParallel(maxParallelPlugins, r.groupByPlugin(jobs), func(l jobGroup) {
			for _, i := range l {
				planned, err := r.planJob(ctx, jobs[i], seen)
				if err != nil {
					planned.record = r.failedRecord(jobs[i], err)
				}
				out[i] = planned.record
			}
		})
	})
	if err != nil {
		for i, j := range jobs {
			out[i] = r.failedRecord(j, cmp.Or(j.pluginErr, err))
		}
	}
}

// Observe opens a read-only connection to a target and calls do with an empty query
// cache.
func (r *runner) Observe(ctx context.Context, target mq.Target, do func(*QueryCache)) error {
	reader, err := r.Gate.Reader(ctx, target)
	if err != nil {
		return &ConnectionError{err}
	}
	defer func() {
		if err := reader.Close(); err != nil {
			r.Log.Warn("closing the connection", "target", target.String(), "err", err)
		}
	}()
	do(NewQueryCache(reader))
	return nil
}

// jobPlan is a job's plan, its record, and the snapshot it was checked against.
type jobPlan struct {
	plan     plugins.Plan
	record   record.Target
	snapshot Snapshot
	blocked  bool // none of its actions may run
}

// planWithPlugin lifts expired restore holds and then plans a job, from the saved plan if there
// is one.
func (r *runner) planJob(ctx context.Context, j job, seen *QueryCache) (jobPlan, error) {
	if j.pluginErr != nil {
		return jobPlan{}, j.pluginErr
	}
	if err := r.liftRestoreHolds(ctx, j.target, seen); err != nil {
		return jobPlan{}, err
	}
	if j.saved != nil {
		return r.planFromSaved(ctx, j, seen)
	}
	return r.planWithPlugin(ctx, j, seen)
}

// planWithPlugin has the plugin make a plan, and checks it.
func (r *runner) planWithPlugin(ctx context.Context, j job, seen *QueryCache) (jobPlan, error) {
	var view *View
	var plan plugins.Plan
	plugin, err := r.callPlugin(ctx, j, func(p *runningPlugin) error {
		var err error
		view = seen.View()
		plan, err = p.Plan(ctx, j.request, view, r.progress(j.target))
		return err
	})
	if err != nil {
		return jobPlan{}, err
	}
	if r.Stores[j.task.Store].Kind == externalStore && !j.info().Migrates {
		holdForExternalStore(j, &plan)
	}
	p := jobPlan{plan: plan, record: r.planRecord(j, plan, view.Unanswered())}
	// A target counts as observed once its log was, unless tasks may ignore the log.
	if p.record.Observed == "" && j.info().ObserveOnDemand {
		p.record.Observed = formatTime(view.Newest())
	}
	if err := r.checkPlan(ctx, j, &p, seen, validatePlan(j, plugin.Describe(), plan, view.Refusals())); err != nil {
		return jobPlan{}, err
	}
	r.reportFreeSpace(j, &p)
	r.addToSavedPlan(j, pluginRecord(j.task.Plugin, plugin), p)
	return p, nil
}

func (r *runner) progress(target mq.Target) func(string) {
	return func(message string) {
		if r.Progress != nil {
			r.Progress(target.String(), message)
		}
	}
}
