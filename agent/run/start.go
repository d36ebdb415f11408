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
)

// PluginError reports that a plugin failed or could not be started.
type PluginError struct {
	Plugin string
	Err    error
}

func (e *PluginError) Error() string { return fmt.Sprintf("plugin %s: %v", e.Plugin, e.Err) }
func (e *PluginError) Unwrap() error { return e.Err }

// runningPlugin is a plugin that this run started. It is restarted at most once.
type runningPlugin struct {
	Plugin
	wasRestarted bool
}

// startPlugins starts each plugin of the jobs once, in parallel because starting is
// mostly waiting. A plugin that cannot be started fails only its own jobs.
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
			p, err := r.Plugins.Start(ctx, name)
			r.mu.Lock()
			defer r.mu.Unlock()
			if err != nil {
				r.startErrors[name] = &PluginError{name, err}
				r.Log.Warn("cannot start plugin", "plugin", name, "err", err)
				return
			}
			r.started[name] = &runningPlugin{Plugin: p}
		})
	}
	wg.Wait()
}

// plugin returns the running plugin with that name, or why it did not start.
func (r *runner) plugin(name string) (*runningPlugin, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p, ok := r.started[name]; ok {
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
	killedAtLimit := errors.As(err, new(*pluginhost.LimitError)) && !errors.As(err, new(*pluginhost.PluginError))
	return killedAtLimit || errors.As(err, new(*pluginhost.CrashError)) || errors.Is(err, pluginhost.ErrStopped)
}

// restartPlugin replaces a plugin that died, at most once per run.
func (r *runner) restartPlugin(ctx context.Context, failed *runningPlugin, name string) (*runningPlugin, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if current := r.started[name]; current != failed {
		return current, true // already restarted for another target
	}
	if failed.wasRestarted {
		return nil, false
	}
	_ = failed.Stop() // it is dead, and the caller has the reason
	p, err := r.Plugins.Start(ctx, name)
	if err != nil {
		r.Log.Warn("cannot restart plugin", "plugin", name, "err", err)
		failed.wasRestarted = true
		return nil, false
	}
	r.started[name] = &runningPlugin{Plugin: p, wasRestarted: true}
	return r.started[name], true
}

// stopPlugins stops all plugins in parallel, because each may be slow to exit.
func (r *runner) stopPlugins() {
	var wg sync.WaitGroup
	for name, p := range r.started {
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
	list := make([]record.Plugin, 0, len(r.started))
	for name, p := range r.started {
		list = append(list, pluginRecord(name, p))
	}
	slices.SortFunc(list, func(a, b record.Plugin) int { return strings.Compare(a.Name, b.Name) })
	return list
}
