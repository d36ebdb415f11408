package run

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/plugins"
)

// minPollInterval is the minimum delay before a plugin is asked again.
const minPollInterval = time.Second

// confirm polls the plugin for the outcome of an action until it is no longer pending or
// the timeout expires. The target's own result stands if the target rejected the action
// or the plugin cannot confirm.
func (a *applier) confirm(ctx context.Context, action plugins.Action, result plugins.Result, timeout time.Duration) plugins.Result {
	if result.State == plugins.Failed || !a.pluginInfo.Confirms() {
		return finalResult(result)
	}
	deadline := a.targetNow().Add(timeout)
	for {
		said, err := a.confirmOnce(ctx, action, timeout)
		switch {
		case err != nil:
			return plugins.Result{State: plugins.Unknown, Evidence: fmt.Sprintf("%s; confirmation failed: %v", result.Evidence, err)}
		case said.State != plugins.Pending:
			return finalResult(said)
		case !a.targetNow().Before(deadline):
			return plugins.Result{State: plugins.Unknown, Evidence: fmt.Sprintf("still pending after %s: %s", timeout, said.Evidence)}
		}
		if err := a.wait(ctx, min(said.After, deadline.Sub(a.targetNow()))); err != nil { // the last check is at the deadline
			return plugins.Result{State: plugins.Unknown, Evidence: fmt.Sprintf("%v while it was pending: %s", err, said.Evidence)}
		}
	}
}

// confirmOnce asks the plugin for the outcome once, restarting it if it has died.
func (a *applier) confirmOnce(ctx context.Context, action plugins.Action, timeout time.Duration) (plugins.Result, error) {
	step, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	plugin, err := a.runner.plugin(a.job.task.Plugin)
	if err != nil {
		return plugins.Result{}, err
	}
	result, err := a.callConfirm(step, plugin, action)
	if step.Err() == nil && pluginDied(err) {
		if restarted, ok := a.restartPlugin(step, plugin, a.job.task.Plugin); ok { // confirming is read-only, so it is safe to repeat
			return a.callConfirm(step, restarted, action)
		}
	}
	return result, err
}

// callConfirm has a plugin confirm an action against fresh observations.
func (a *applier) callConfirm(ctx context.Context, plugin *runningPlugin, action plugins.Action) (plugins.Result, error) {
	var result plugins.Result
	var confirmErr error
	err := a.Observe(ctx, a.job.target, func(seen *QueryCache) {
		view := seen.View()
		result, confirmErr = plugin.Confirm(ctx, action, view, a.progress(a.job.target))
		if refused := view.Refusals(); len(refused) > 0 { // do not trust a plugin that sent forbidden queries
			confirmErr = &PluginError{a.job.task.Plugin, errors.New(strings.Join(refused, "; "))}
		}
	})
	return result, errors.Join(err, confirmErr)
}

// finalResult maps any state that is not a final outcome to Unknown.
func finalResult(r plugins.Result) plugins.Result {
	switch r.State {
	case plugins.Done, plugins.Failed, plugins.Retry, plugins.Unknown:
		return r
	default:
		return plugins.Result{State: plugins.Unknown, Evidence: fmt.Sprintf("unexpected outcome %q: %s", r.State, r.Evidence)}
	}
}

// targetNow returns the time on the clock that wait uses.
func (a *applier) targetNow() time.Time {
	if a.clock != nil {
		return a.clock.Now()
	}
	return a.Now()
}

var errWaitInterrupted = errors.New("interrupted")

// wait sleeps for d, or advances a simulated target's clock by d. The minimum is
// minPollInterval. It returns errWaitInterrupted if ctx is canceled.
func (a *applier) wait(ctx context.Context, d time.Duration) error {
	if a.clock != nil {
		switch err := a.clock.Advance(ctx, max(d, minPollInterval)); {
		case err == nil:
			return nil
		case ctx.Err() == nil:
			return fmt.Errorf("the simulator failed (%w)", err)
		}
		return errWaitInterrupted
	}
	after := a.After
	if after == nil {
		after = time.After
	}
	select {
	case <-ctx.Done():
		return errWaitInterrupted
	case <-after(max(d, minPollInterval)):
		return nil
	}
}
