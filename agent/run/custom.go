package run

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// performCustom has the plugin perform its own action. If the plugin sends a forbidden
// query or command, its result is discarded and the error ends the run.
func (a *applier) performCustom(ctx context.Context, action plugins.Action) (plugins.Result, error) {
	plugin, err := a.runner.plugin(a.job.task.Plugin)
	if err != nil {
		return plugins.Result{State: plugins.Failed, Evidence: err.Error()}, nil
	}
	if !plugin.Performs() {
		return plugins.Result{State: plugins.Failed, Evidence: "the plugin does not perform custom actions"}, nil
	}
	timeout := cmp.Or(action.Within, commandTimeout)
	step, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	var result plugins.Result
	var performErr error
	var refused []string
	err = a.Observe(step, a.job.target, func(seen *QueryCache) {
		view := seen.View()
		result, performErr = plugin.Perform(step, action, view, a.commandSender(action, view), a.progress(a.job.target))
		refused = view.Refusals()
	})
	if len(refused) > 0 {
		stop := stopErrorf(finding.QuestionRefused, "%s: plugin %s, in action %s: %s", a.job.target.Name, a.job.task.Plugin, action.ID, strings.Join(refused, "; "))
		return plugins.Result{State: plugins.Unknown, Evidence: stop.Why}, stop
	}
	if err := errors.Join(err, performErr); err != nil {
		return plugins.Result{State: plugins.Unknown, Evidence: err.Error()}, nil
	}
	return a.confirm(ctx, action, result, timeout), nil
}

// commandSender returns the function through which a plugin can send its action's
// command, exactly as planned, and no other.
func (a *applier) commandSender(action plugins.Action, view *View) func(context.Context, plugins.Command) (mq.Answer, error) {
	return func(ctx context.Context, c plugins.Command) (mq.Answer, error) {
		if c == (plugins.Command{}) || c != action.Command {
			refused := &mq.Refused{Question: mq.Question{Language: c.Language, QueueManager: c.QueueManager, Text: c.Text}, Why: "it is not the command that was planned for the action"}
			view.Refused(refused)
			return mq.Answer{}, refused
		}
		response, _, err := a.writer.Do(ctx, c)
		return response, err
	}
}
