package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/queryscope"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Plugins starts plugins by name.
type Plugins interface {
	Start(ctx context.Context, name string) (Plugin, error)
}

// Plugin is a running plugin that has completed its handshake.
type Plugin interface {
	Describe() sdk.Description
	SHA256() string
	Check(ctx context.Context, request sdk.Request) ([]sdk.Diagnostic, error)
	// PlanRanges returns the plugin's plan, in which one delete may stand for a range.
	PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error)
	// Confirms reports whether the plugin implements Confirm.
	Confirms() bool
	Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, progress func(string)) (sdk.Result, error)
	Stop() error
}

// Batch holds what the runs of one task at one scheduled time share, because it costs too
// much to repeat for each target: the plugin processes, the verification of the ledger, and the
// survey of each host.
// The zero value is ready to use, also concurrently.
type Batch struct {
	planCheck, applyCheck operation.LedgerCheck // an apply verifies more
	surveys               surveyClaims

	mu      sync.Mutex
	current map[string]*process // by plugin name
	started []*process          // including those that were replaced
}

// process is the result of starting a plugin.
type process struct {
	Plugin
	err   error // a *PluginError
	start sync.Once
}

// process returns the batch's process of a plugin, and starts it if there is none. A
// failure to start is returned to all callers that waited for it; the next call tries again.
func (b *Batch) process(ctx context.Context, starter Plugins, name string) *process {
	b.mu.Lock()
	if b.current == nil {
		b.current = make(map[string]*process)
	}
	p := b.current[name]
	if p == nil {
		p = new(process)
		b.current[name] = p
		b.started = append(b.started, p)
	}
	b.mu.Unlock()
	p.start.Do(func() {
		p.Plugin, p.err = starter.Start(ctx, name)
		if p.err != nil {
			p.err = &PluginError{name, p.err}
			b.retire(name, p)
		}
	})
	return p
}

// retire makes later runs start a new process instead of p.
func (b *Batch) retire(name string, p *process) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.current[name] == p {
		delete(b.current, name)
	}
}

// Close stops the plugins, in parallel because each may be slow to exit. Call it after the
// last run has ended.
func (b *Batch) Close() error {
	errs := make([]error, len(b.started))
	var wg sync.WaitGroup
	for i, p := range b.started {
		if p.err == nil {
			wg.Go(func() { errs[i] = p.Stop() })
		}
	}
	wg.Wait()
	return errors.Join(errs...)
}

// runningPlugins are the plugins of one run. Scripts share the process of their plugin, but each
// has its own allowance of restarts and timeouts.
type runningPlugins struct {
	mu        sync.Mutex
	byProgram map[string]*pluginState // see [policies.Task.Program]
}

// pluginState is the state of a plugin or script in one run.
type pluginState struct {
	name         string // of the plugin
	process      *process
	wasRestarted bool
	timeouts     int
}

// plugin returns the run's process of a job's plugin, or why it did not start.
func (r *runner) plugin(j job) (*process, error) {
	r.plugins.mu.Lock()
	defer r.plugins.mu.Unlock()
	p := r.plugins.byProgram[j.task.Program()].process
	return p, p.err
}

// restartPlugin replaces a process that died, at most once per run. It returns the new
// process, or nil if there is none.
func (r *runner) restartPlugin(ctx context.Context, dead *process, j job) *process {
	name := j.task.Plugin
	r.batch.retire(name, dead)
	r.plugins.mu.Lock()
	defer r.plugins.mu.Unlock()
	state := r.plugins.byProgram[j.task.Program()]
	if state.process == dead && !state.wasRestarted {
		state.wasRestarted = true
		_ = dead.Stop() // the caller already has the error
		if p := r.batch.process(ctx, r.Plugins, name); p.err == nil {
			state.process = p
		} else {
			r.Log.Warn("cannot restart plugin", "plugin", name, "err", p.err)
		}
	}
	if state.process == dead {
		return nil
	}
	return state.process
}

// stopPlugins stops the plugins unless other runs use them; see [Batch.Close].
func (r *runner) stopPlugins() {
	if r.Batch != nil {
		return
	}
	if err := r.batch.Close(); err != nil {
		r.Log.Warn("plugin did not stop cleanly", "err", err)
	}
}

// pluginRecords returns the plugins that the run started, sorted by name, and then its scripts.
func (r *runner) pluginRecords(results []result) []record.Plugin {
	list := []record.Plugin{}
	for _, state := range r.plugins.byProgram {
		if state.process.err == nil {
			list = append(list, pluginRecord(state.name, state.process))
		}
	}
	slices.SortFunc(list, func(a, b record.Plugin) int { return strings.Compare(a.Name, b.Name) })
	list = slices.Compact(list)
	for _, res := range results {
		if script := res.job.scriptRecord(); script.IsScript && !slices.Contains(list, script) {
			list = append(list, script)
		}
	}
	for i, p := range list {
		if r.Sandbox != nil && (p.IsScript || !slices.Contains(r.Builtins, p.Name)) {
			list[i].Sandbox = new(r.Sandbox(p.Name))
		}
	}
	return list
}

// callRestarting calls the job's plugin. If the process dies, it restarts the plugin and
// calls it once more. It returns the process that was called last.
func (r *runner) callRestarting(ctx context.Context, j job, do func(Plugin) error) (*process, error) {
	p, err := r.plugin(j)
	if err != nil {
		return nil, err
	}
	err = do(p)
	if ctx.Err() == nil && pluginDied(err) {
		r.Log.Warn("plugin died", "plugin", j.task.Plugin, "target", j.target.String(), "policy", j.policy.Name, "err", err)
		if restarted := r.restartPlugin(ctx, p, j); restarted != nil {
			p = restarted
			err = do(p)
		}
	}
	if pluginDied(err) {
		r.batch.retire(j.task.Plugin, p)
	}
	return p, err
}

// callPlugin is like callRestarting, but skips a plugin that has timed out too often. Its
// error is a *PluginError.
func (r *runner) callPlugin(ctx context.Context, j job, do func(Plugin) error) (Plugin, error) {
	name := j.task.Plugin
	r.plugins.mu.Lock()
	state := r.plugins.byProgram[j.task.Program()]
	timeouts := state.timeouts
	r.plugins.mu.Unlock()
	if timeouts >= maxPluginTimeouts {
		return nil, &PluginError{name, fmt.Errorf("skipped on this target after %d timeouts in this run", timeouts)}
	}
	p, err := r.callRestarting(ctx, j, do)
	if err == nil {
		return p, nil
	}
	if ctx.Err() == nil && errors.As(err, new(*pluginhost.DeadlineError)) && !errors.Is(err, errSlowTarget) {
		r.batch.retire(name, p) // the process may be stuck
		r.plugins.mu.Lock()
		state.timeouts++
		r.plugins.mu.Unlock()
	}
	return nil, &PluginError{name, err}
}

// pluginErrors joins the distinct errors of the jobs whose plugin is unusable.
func pluginErrors(jobs []job) error {
	var list []error
	for _, j := range jobs {
		if j.pluginErr != nil && !slices.ContainsFunc(list, func(err error) bool { return err.Error() == j.pluginErr.Error() }) {
			list = append(list, j.pluginErr)
		}
	}
	return errors.Join(list...)
}

// errIfNoUsablePlugin returns the plugin errors if no job has a usable plugin.
func errIfNoUsablePlugin(jobs []job) error {
	if slices.ContainsFunc(jobs, func(j job) bool { return j.pluginErr == nil }) {
		return nil
	}
	return pluginErrors(jobs)
}

// configureJobs starts the plugins, in parallel because that is mostly waiting. It then
// checks each task's configuration, before any target is queried. An unusable plugin fails
// only its own jobs, and so does the invalid configuration of a custom task.
func (r *runner) configureJobs(ctx context.Context, jobs []*job) error {
	var wg sync.WaitGroup
	for _, j := range jobs {
		name := j.task.Plugin
		if r.plugins.byProgram[j.task.Program()] != nil {
			continue
		}
		state := &pluginState{name: name}
		r.plugins.byProgram[j.task.Program()] = state
		wg.Go(func() {
			state.process = r.batch.process(ctx, r.Plugins, name)
			if err := state.process.err; err != nil {
				r.Log.Warn("cannot start plugin", "plugin", name, "err", errors.Unwrap(err))
			}
		})
	}
	wg.Wait()
	var all policies.Diagnostics
	for _, j := range jobs {
		found, err := r.configure(ctx, j)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, new(*PluginError)):
			j.pluginErr = err
		case err != nil && !errors.As(err, &found):
			return err
		}
		if len(found) > 0 && j.task.IsCustom() {
			j.pluginErr = &PluginError{j.task.Plugin, &ConfigError{found}}
			continue
		}
		for _, d := range found { // a task is checked once per target
			if !slices.ContainsFunc(all, func(known policies.Diagnostic) bool { return known.String() == d.String() }) {
				all = append(all, d)
			}
		}
	}
	if len(all) > 0 {
		return &ConfigError{all}
	}
	return nil
}

// configure builds a job's request and returns the errors that its plugin finds in it. If
// the configuration does not match the plugin's schema, the error is [policies.Diagnostics].
func (r *runner) configure(ctx context.Context, j *job) (policies.Diagnostics, error) {
	plugin, err := r.plugin(*j)
	if err != nil {
		return nil, err
	}
	config, err := policies.DecodeConfig(j.task.Config, plugin.Describe().Schema)
	if err != nil {
		return nil, err
	}
	j.kinds = plugin.Describe().Actions
	if r.HostOf != nil && slices.Contains(j.kinds, sdk.KindDeleteFile) {
		j.host, err = r.HostOf(ctx, j.target, j.task.Plugin)
		if err != nil {
			return nil, &PluginError{j.task.Plugin, err} // fails only this job
		}
	}
	j.request = sdk.Request{
		Run: r.ID, Task: j.name(), Round: 1, Target: j.target.Unlabelled(),
		Config: config, Retention: j.pluginRule(), Store: j.task.Store,
	}
	if name, ok := j.task.Script(); ok {
		j.request.Program, err = r.checkScript(name, j.task)
		if err != nil {
			return nil, &PluginError{j.task.Plugin, err} // fails only this job
		}
	}
	for _, kind := range j.kinds {
		if optIn, ok := j.guarded().OptIn(kind); ok && j.task.Allow.Has(optIn) {
			j.request.OptedIn = append(j.request.OptedIn, kind)
		}
	}
	var found []policies.PluginDiagnostic
	_, err = r.callPlugin(ctx, *j, func(p Plugin) error {
		diagnostics, err := p.Check(ctx, j.request)
		for _, d := range diagnostics {
			found = append(found, policies.PluginDiagnostic{Path: d.Path, Text: d.Text})
		}
		return err
	})
	return policies.LocateDiagnostics(j.task, found), err
}

// pluginDied reports whether an error means that the plugin's process has ended. A plugin
// that returns an error or times out is still running, and may be serving other targets.
func pluginDied(err error) bool {
	return errors.As(err, new(*pluginhost.CrashError)) || errors.Is(err, pluginhost.ErrStopped)
}

func pluginRecord(name string, p Plugin) record.Plugin {
	return record.Plugin{Name: name, Version: p.Describe().Version, SHA256: p.SHA256()}
}

// maxPluginTimeouts is the number of timeouts after which a run stops calling a plugin.
// Otherwise a hanging plugin would cost one full timeout for each target.
const maxPluginTimeouts = 2

// errSlowTarget marks a timeout that does not count against the plugin, which other targets
// still need.
var errSlowTarget = errors.New("most of that time was spent waiting for the target; check its host")

// callPlan has a plugin plan. It adds errSlowTarget to a timeout that the queries have caused.
func (r *runner) callPlan(ctx context.Context, p Plugin, j job, request sdk.Request, view *querycache.View) (sdk.Plan, error) {
	plan, err := p.PlanRanges(ctx, request, j.pluginQuerier(view), r.progress(j.target))
	if timeout, ok := errors.AsType[*pluginhost.DeadlineError](err); ok && view.Waited() > timeout.Elapsed/2 {
		err = fmt.Errorf("%w; %w", err, errSlowTarget)
	}
	return plan, err
}

// pluginQuerier returns what answers the queries that the job's plugin chooses.
func (j job) pluginQuerier(view *querycache.View) mq.Querier {
	if j.request.Program.Path != "" {
		return queryscope.ForScript(view, j.target)
	}
	if j.isBuiltin {
		return view
	}
	return queryscope.New(view, j.target, j.task.Directories, j.traits().IgnoresPathCase)
}

// progress returns the function through which a plugin reports its progress on a target.
func (r *runner) progress(target mq.Target) func(string) {
	return func(step string) { r.Log.Debug("planning", "target", target.String(), "step", step) }
}
