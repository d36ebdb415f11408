package run

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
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
	Plan(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error)
	// Confirms and Performs report whether the plugin implements Confirm and Perform.
	Confirms() bool
	Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, progress func(string)) (sdk.Result, error)
	Performs() bool
	// Perform has the plugin perform a custom action. The do function sends the action's
	// command and rejects any other.
	Perform(ctx context.Context, action sdk.Action, querier mq.Querier,
		do func(context.Context, sdk.Command) (mq.Response, error), progress func(string)) (sdk.Result, error)
	Stop() error
}

// runningPlugin is a plugin that this run started. It is restarted at most once.
type runningPlugin struct {
	Plugin
	wasRestarted bool
	retire       func() // makes later runs of the batch start a new process
}

// startPlugin starts a plugin, or returns the batch's process.
func (r *runner) startPlugin(ctx context.Context, name string) (*runningPlugin, error) {
	if r.Batch != nil {
		return r.Batch.plugin(ctx, r.Plugins, name)
	}
	p, err := r.Plugins.Start(ctx, name)
	return &runningPlugin{Plugin: p, retire: func() {}}, err
}

// startPlugins starts each plugin that the jobs use, once. A job is one task on one
// target. The plugins start in parallel, because starting is mostly waiting. A plugin
// that cannot be started fails only its own jobs.
func (r *runner) startPlugins(ctx context.Context, jobs []job) {
	var names []string
	for _, j := range jobs {
		if !slices.Contains(names, j.task.Plugin) {
			names = append(names, j.task.Plugin)
		}
	}
	var wg sync.WaitGroup
	for _, name := range names {
		wg.Go(func() {
			p, err := r.startPlugin(ctx, name)
			r.mu.Lock()
			defer r.mu.Unlock()
			if err != nil {
				r.startErrors[name] = &PluginError{name, err}
				r.Log.Warn("cannot start plugin", "plugin", name, "err", err)
				return
			}
			r.runningPlugins[name] = p
		})
	}
	wg.Wait()
}

// plugin returns the running plugin with that name, or why it did not start.
func (r *runner) plugin(name string) (*runningPlugin, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p, ok := r.runningPlugins[name]; ok {
		return p, nil
	}
	if err, ok := r.startErrors[name]; ok {
		return nil, err
	}
	return nil, &PluginError{name, errors.New("not started")}
}

// pluginDied reports whether an error means that the plugin's process has ended. A plugin
// that returns an error or times out is still running, and may be serving other targets.
func pluginDied(err error) bool {
	// A LimitError means that the agent killed the plugin for exceeding a resource limit,
	// unless the plugin itself returned the error.
	killedAtLimit := errors.As(err, new(*pluginhost.LimitError)) && !errors.As(err, new(*pluginhost.PluginError))
	return killedAtLimit || errors.As(err, new(*pluginhost.CrashError)) || errors.Is(err, pluginhost.ErrStopped)
}

// restartPlugin replaces a plugin that died, at most once per run. It returns the new
// process, or false if there is none.
func (r *runner) restartPlugin(ctx context.Context, failed *runningPlugin, name string) (*runningPlugin, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if current := r.runningPlugins[name]; current != failed {
		return current, true // already restarted for another target
	}
	if failed.wasRestarted {
		return nil, false
	}
	_ = failed.Stop() // the process is dead, and the caller already has the error
	p, err := r.startPlugin(ctx, name)
	if err != nil {
		r.Log.Warn("cannot restart plugin", "plugin", name, "err", err)
		failed.wasRestarted = true
		return nil, false
	}
	p.wasRestarted = true
	r.runningPlugins[name] = p
	return p, true
}

// stopPlugins stops all plugins in parallel, because each may be slow to exit.
func (r *runner) stopPlugins() {
	if r.Batch != nil {
		return // other runs use the processes; see Batch.Close
	}
	var wg sync.WaitGroup
	for name, p := range r.runningPlugins {
		wg.Go(func() {
			if err := p.Stop(); err != nil {
				r.Log.Warn("plugin did not stop cleanly", "plugin", name, "err", err)
			}
		})
	}
	wg.Wait()
}

// pluginRecords returns the plugins that the run started, sorted by name.
func (r *runner) pluginRecords() []record.Plugin {
	list := make([]record.Plugin, 0, len(r.runningPlugins))
	for name, p := range r.runningPlugins {
		list = append(list, pluginRecord(name, p))
	}
	slices.SortFunc(list, func(a, b record.Plugin) int { return strings.Compare(a.Name, b.Name) })
	return list
}

func pluginRecord(name string, p Plugin) record.Plugin {
	return record.Plugin{Name: name, Version: p.Describe().Version, SHA256: p.SHA256()}
}

// maxPluginTimeouts is the number of timeouts after which a run stops calling a plugin.
// Otherwise a hanging plugin would cost one full timeout for each target.
const maxPluginTimeouts = 2

// callPlugin calls the job's plugin. If the process dies, it restarts the plugin and
// retries once. It returns the process that answered.
func (r *runner) callPlugin(ctx context.Context, j job, do func(*runningPlugin) error) (*runningPlugin, error) {
	name := j.task.Plugin
	plugin, err := r.plugin(name)
	if err != nil {
		return nil, err
	}
	if err := r.checkTimeouts(name); err != nil {
		return nil, &PluginError{name, err}
	}
	err = do(plugin)
	if ctx.Err() == nil && pluginDied(err) {
		plugin.retire()
		r.Log.Warn("plugin died", "plugin", name, "target", j.target.String(), "policy", j.policy.Name, "err", err)
		if restarted, ok := r.restartPlugin(ctx, plugin, name); ok {
			plugin, err = restarted, do(restarted)
		}
	}
	if err == nil {
		return plugin, nil
	}
	if ctx.Err() == nil && errors.As(err, new(*pluginhost.DeadlineError)) {
		plugin.retire() // the process may be stuck
		r.mu.Lock()
		r.timeouts[name]++
		r.mu.Unlock()
	}
	return nil, &PluginError{name, err}
}

// checkTimeouts returns an error if the plugin has timed out too often.
func (r *runner) checkTimeouts(name string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.timeouts[name] < maxPluginTimeouts {
		return nil
	}
	return &TooManyTimeoutsError{r.timeouts[name]}
}

// pluginErrors returns the distinct errors of the jobs whose plugin is unusable.
func pluginErrors(jobs []job) []error {
	var list []error
	reported := make(map[string]bool)
	for _, j := range jobs {
		if j.pluginErr != nil && !reported[j.pluginErr.Error()] {
			reported[j.pluginErr.Error()] = true
			list = append(list, j.pluginErr)
		}
	}
	return list
}

// errIfNoUsablePlugin returns the plugin errors if no job has a usable plugin.
func errIfNoUsablePlugin(jobs []job) error {
	for _, j := range jobs {
		if j.pluginErr == nil {
			return nil
		}
	}
	return errors.Join(pluginErrors(jobs)...)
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
	j.request = sdk.Request{
		Run: r.ID, Task: j.name(), Round: 1, Target: j.target.Unlabelled(),
		Config: config, Retention: j.task.RetentionRule(), Store: j.task.Store,
	}
	var diagnostics []sdk.Diagnostic
	_, err = r.callPlugin(ctx, *j, func(p *runningPlugin) error {
		diagnostics, err = p.Check(ctx, j.request)
		return err
	})
	return policies.LocateDiagnostics(j.task, policyDiagnostics(diagnostics)), err
}

func policyDiagnostics(list []sdk.Diagnostic) []policies.PluginDiagnostic {
	diagnostics := make([]policies.PluginDiagnostic, len(list))
	for i, c := range list {
		diagnostics[i] = policies.PluginDiagnostic{Path: c.Path, Text: c.Text}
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

// progress returns the function through which a plugin reports its progress on a target.
func (r *runner) progress(target mq.Target) func(string) {
	return func(message string) {
		if r.Progress != nil {
			r.Progress(target.String(), message)
		}
	}
}
