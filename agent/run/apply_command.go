package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file performs command actions and custom actions. After the target has accepted a
// command, the plugin confirms it: the plugin queries the target to see whether the
// command had its effect. The evidence of a result is the text that explains its state.

// maxCommandAttempts limits how often a command is sent when its plugin asks for a retry.
const maxCommandAttempts = 3

// sendCommand sends a command and has the plugin confirm it, because an accepted command
// can still fail.
func (a *applier) sendCommand(ctx context.Context, action sdk.Action) sdk.Result {
	timeout := cmp.Or(action.Timeout, commandTimeout)
	var result sdk.Result
	for range maxCommandAttempts {
		if err := a.lease.Check(ctx); err != nil {
			return sdk.Result{State: sdk.Failed, Evidence: "not sent: " + err.Error()}
		}
		// Canceling the run must not interrupt a command that is being sent.
		actionCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
		response, state, err := a.writer.Do(actionCtx, action.Command)
		a.connectionFailures.record(err)
		cancel()
		result = a.confirm(ctx, action, sdk.Result{State: state, Evidence: formatEvidence(response, err)}, timeout)
		if result.State != sdk.Retry || a.wait(ctx, min(result.PollAfter, timeout)) != nil {
			return result
		}
	}
	return sdk.Result{State: sdk.Failed, Evidence: fmt.Sprintf("failed after %d attempts: %s", maxCommandAttempts, result.Evidence)}
}

// minPollInterval is the minimum delay before a plugin is asked again.
const minPollInterval = time.Second

// confirm polls the plugin for the outcome of an action until the action is no longer
// pending or the timeout expires. The argument result is the target's own response. It
// becomes the outcome if the target rejected the action or the plugin cannot confirm
// actions.
func (a *applier) confirm(ctx context.Context, action sdk.Action, result sdk.Result, timeout time.Duration) sdk.Result {
	if result.State == sdk.Failed || !a.pluginInfo.Confirms() {
		return finalResult(result)
	}
	deadline := a.targetNow().Add(timeout)
	for {
		reply, err := a.confirmOnce(ctx, action, timeout)
		switch {
		case err != nil:
			return sdk.Result{State: sdk.Unknown, Evidence: fmt.Sprintf("%s; confirmation failed: %v", result.Evidence, err)}
		case reply.State != sdk.Pending:
			return finalResult(reply)
		case !a.targetNow().Before(deadline):
			return sdk.Result{State: sdk.Unknown, Evidence: fmt.Sprintf("still pending after %s: %s", timeout, reply.Evidence)}
		}
		if err := a.wait(ctx, min(reply.PollAfter, deadline.Sub(a.targetNow()))); err != nil { // the last check is at the deadline
			return sdk.Result{State: sdk.Unknown, Evidence: fmt.Sprintf("%v while it was pending: %s", err, reply.Evidence)}
		}
	}
}

// confirmOnce asks the plugin for the outcome once, restarting it if it has died.
func (a *applier) confirmOnce(ctx context.Context, action sdk.Action, timeout time.Duration) (sdk.Result, error) {
	actionCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	plugin, err := a.runner.plugin(a.job.task.Plugin)
	if err != nil {
		return sdk.Result{}, err
	}
	result, err := a.callConfirm(actionCtx, plugin, action)
	if actionCtx.Err() == nil && pluginDied(err) {
		if restarted, ok := a.restartPlugin(actionCtx, plugin, a.job.task.Plugin); ok { // confirming is read-only, so it is safe to repeat
			return a.callConfirm(actionCtx, restarted, action)
		}
	}
	return result, err
}

// callConfirm has a plugin confirm an action against fresh observations.
func (a *applier) callConfirm(ctx context.Context, plugin *runningPlugin, action sdk.Action) (sdk.Result, error) {
	var result sdk.Result
	var confirmErr error
	err := a.Env().Observe(ctx, a.job.target, func(cache *querycache.Cache) {
		view := cache.View()
		result, confirmErr = plugin.Confirm(ctx, action, view, a.progress(a.job.target))
		if refused := view.Refusals(); len(refused) > 0 { // do not trust a plugin that sent forbidden queries
			confirmErr = &PluginError{a.job.task.Plugin, errors.New(strings.Join(refused, "; "))}
		}
	})
	return result, errors.Join(err, confirmErr)
}

// finalResult returns r unchanged if its state is a valid outcome of an action, and
// otherwise a result with the state Unknown.
func finalResult(r sdk.Result) sdk.Result {
	switch r.State {
	case sdk.Done, sdk.Failed, sdk.Retry, sdk.Unknown:
		return r
	default:
		return sdk.Result{State: sdk.Unknown, Evidence: fmt.Sprintf("unexpected outcome %q: %s", r.State, r.Evidence)}
	}
}

// targetNow returns the simulated time for a simulated target, and otherwise the agent's
// time. This is the clock on which [applier.wait] waits.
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

// performCustom has the plugin perform a custom action, which is an action that the
// plugin implements itself. If the plugin sends a forbidden query or command, its result
// is discarded and the error ends the run.
func (a *applier) performCustom(ctx context.Context, action sdk.Action) (sdk.Result, error) {
	plugin, err := a.runner.plugin(a.job.task.Plugin)
	if err != nil {
		return sdk.Result{State: sdk.Failed, Evidence: err.Error()}, nil
	}
	if !plugin.Performs() {
		return sdk.Result{State: sdk.Failed, Evidence: "the plugin does not perform custom actions"}, nil
	}
	timeout := cmp.Or(action.Timeout, commandTimeout)
	actionCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	var result sdk.Result
	var performErr error
	var refused []string
	err = a.Env().Observe(actionCtx, a.job.target, func(cache *querycache.Cache) {
		view := cache.View()
		result, performErr = plugin.Perform(actionCtx, action, view, a.commandSender(action, view), a.progress(a.job.target))
		refused = view.Refusals()
	})
	if len(refused) > 0 {
		stop := stopErrorf(finding.ActionRefused, "%s: plugin %s, in action %s: %s", a.job.target.Name, a.job.task.Plugin, action.ID, strings.Join(refused, "; "))
		return sdk.Result{State: sdk.Unknown, Evidence: stop.Why}, stop
	}
	if err := errors.Join(err, performErr); err != nil {
		return sdk.Result{State: sdk.Unknown, Evidence: err.Error()}, nil
	}
	return a.confirm(ctx, action, result, timeout), nil
}

// commandSender returns the function through which a plugin sends the command of a custom
// action. The function refuses any command other than the planned one.
func (a *applier) commandSender(action sdk.Action, view *querycache.View) func(context.Context, sdk.Command) (mq.Response, error) {
	return func(ctx context.Context, c sdk.Command) (mq.Response, error) {
		if c == (sdk.Command{}) || c != action.Command {
			refused := &mq.RefusedError{Query: mq.Query{Language: c.Language, QueueManager: c.QueueManager, Text: c.Text}, Reason: "it is not the command that was planned for the action"}
			view.RecordRefusal(refused)
			return mq.Response{}, refused
		}
		if err := a.checkLease(ctx); err != nil {
			return mq.Response{}, err
		}
		response, _, err := a.writer.Do(ctx, c)
		a.connectionFailures.record(err)
		return response, err
	}
}

// runmqscBoilerplate matches the copyright line of runmqsc ("5724-H72 ...") and its echo
// of the command ("1 : ALTER ..."), which are the same in every language. messageLine
// matches a queue manager message, such as "AMQ8005I: IBM MQ queue manager changed."; its
// submatches are the whole message and the message ID.
var (
	runmqscBoilerplate = lazyregexp.New(`(?m)^(?:5724-H72\b.*|[ \t]*[0-9]+ : .*)$`)
	messageLine        = lazyregexp.New(`(?m)^[ \t]*((AMQ[0-9]{4}[A-Z]?): .*?)[ \t\r]*$`)
)

// formatEvidence condenses a command's output and error into one line. From the output of
// runmqsc it keeps only the AMQ messages, except a message that err already contains.
func formatEvidence(response mq.Response, err error) string {
	output := string(response.Body)
	if messages := messageLine.FindAllStringSubmatch(output, -1); len(messages) > 0 && runmqscBoilerplate.MatchString(output) {
		output = ""
		// msgErr keeps its empty ID if err is not a MessageError.
		msgErr := new(connect.MessageError)
		errors.As(err, &msgErr)
		for _, m := range messages {
			if m[2] != msgErr.ID {
				output += m[1] + "\n"
			}
		}
	}
	text := strings.Join(strings.Fields(output), " ")
	if err != nil {
		text = strings.TrimSpace(err.Error() + " " + text)
	}
	const maxLen = 500
	if len(text) > maxLen {
		text = strings.ToValidUTF8(text[:maxLen], "") + " ..."
	}
	return text
}
