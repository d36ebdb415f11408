package run

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/pluginhost"
)

// maxPluginTimeouts is the number of timeouts after which a run stops calling a plugin.
// Otherwise a hanging plugin would cost one full timeout for each target.
const maxPluginTimeouts = 2

// TooManyTimeoutsError reports that a plugin was skipped because it timed out repeatedly
// in this run.
type TooManyTimeoutsError struct{ Count int }

func (e *TooManyTimeoutsError) Error() string {
	return fmt.Sprintf("skipped on this target after %d timeouts in this run", e.Count)
}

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
		r.Log.Warn("plugin died", "plugin", name, "target", j.target.String(), "policy", j.policy.Name, "err", err)
		if restarted, ok := r.restartPlugin(ctx, plugin, name); ok {
			plugin, err = restarted, do(restarted)
		}
	}
	if err == nil {
		return plugin, nil
	}
	if ctx.Err() == nil && errors.As(err, new(*pluginhost.DeadlineError)) {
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
