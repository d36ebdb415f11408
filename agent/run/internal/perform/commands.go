package perform

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	// maxCommandAttempts limits how often a command is sent when its plugin asks for a retry.
	maxCommandAttempts = 3
	// minPollInterval is the least delay before a plugin is asked again.
	minPollInterval = time.Second
)

// commands sends commands. An accepted command can still fail, so the plugin then confirms it: it
// queries the target to see whether the command has had its effect.
type commands struct {
	*target
	// unresolved has the evidence of the commands of earlier runs whose outcome is still unknown,
	// by commandKey. They are not sent again.
	unresolved map[string]string
}

func newCommands(t *target) *commands {
	return &commands{target: t, unresolved: map[string]string{}}
}

// commandKey identifies a command in the plans of different runs.
func commandKey(a sdk.Action) string {
	return fmt.Sprintf("%q %q %v", a.Object, a.Items, a.Command)
}

func (c *commands) send(ctx context.Context, action sdk.Action) ([]Result, error) {
	if why, ok := c.unresolved[commandKey(action)]; ok {
		return []Result{resultf(sdk.Skipped, "not sent again: %s", why)}, nil
	}
	if units, ok := c.Task.Driver.(platform.UnitReader); ok && action.LogWrite.Bytes > 0 {
		return c.sendBesideUnits(ctx, action, units)
	}
	return c.performOne(ctx, action, func(ctx context.Context) (Result, error) {
		return c.sendAndConfirm(ctx, action), nil
	})
}

func (c *commands) sendAndConfirm(ctx context.Context, action sdk.Action) Result {
	timeout := cmp.Or(action.Timeout, commandTimeout)
	var result Result
	for range maxCommandAttempts {
		if err := c.Lock.Check(ctx); err != nil {
			return resultf(sdk.Failed, "not sent: %v", err)
		}
		callCtx, cancel := actionContext(ctx, timeout)
		response, state, err := c.writer.Do(callCtx, action.Command)
		cancel()
		c.failures.record(err)

		reply := sdk.Result{State: state, Evidence: formatEvidence(response, err)}
		if rejected, ok := errors.AsType[*connect.MessageError](err); ok {
			reply.ExitCode = rejected.ExitCode
		}
		result = c.confirm(ctx, action, reply, timeout)
		if result.State != sdk.Retry {
			return result
		}
		if err := c.waitToPoll(ctx, min(result.PollAfter, timeout)); err != nil {
			return resultf(sdk.Failed, "%v before it could be sent again: %s", err, result.Evidence)
		}
	}
	return resultf(sdk.Failed, "failed after %d attempts: %s", maxCommandAttempts, result.Evidence)
}

// confirm polls the plugin until a command is no longer pending or the timeout expires. The
// target's response is the outcome if it is a rejection, or if the plugin cannot confirm.
func (c *commands) confirm(ctx context.Context, action sdk.Action, response sdk.Result, timeout time.Duration) Result {
	if response.State == sdk.Failed || c.Confirm == nil {
		return finalResult(response)
	}
	deadline := c.now().Add(timeout)
	mayShowLater := response.State == sdk.Done && action.ConfirmWait > 0
	if mayShowLater {
		deadline = c.now().Add(min(action.ConfirmWait, timeout))
	}
	for {
		reply, err := c.confirmOnce(ctx, action, timeout)
		switch {
		case err != nil:
			return resultf(sdk.Unknown, "%s; confirmation failed: %v", response.Evidence, err)
		case reply.State != sdk.Pending:
			return finalResult(reply)
		case mayShowLater && !c.now().Before(deadline):
			result := resultf(sdk.Done, "the command has succeeded; the next run checks its effect, which does not show yet: %s", reply.Evidence)
			result.Unconfirmed = true
			return result
		case !c.now().Before(deadline):
			return resultf(sdk.Unknown, "still pending after %s: %s", timeout, reply.Evidence)
		}
		if err := c.waitToPoll(ctx, min(reply.PollAfter, deadline.Sub(c.now()))); err != nil { // the last check is at the deadline
			return resultf(sdk.Unknown, "%v while it was pending: %s", err, reply.Evidence)
		}
	}
}

func (c *commands) confirmOnce(ctx context.Context, action sdk.Action, timeout time.Duration) (sdk.Result, error) {
	ctx, cancel := actionContext(ctx, timeout)
	defer cancel()
	ctx, _ = stall.Track(ctx) // a query that has timed out during the command may succeed after it
	return c.Confirm(ctx, action)
}

// finalResult replaces a state that is no valid outcome with Unknown.
func finalResult(r sdk.Result) Result {
	switch r.State {
	case sdk.Done, sdk.Failed, sdk.Retry, sdk.Unknown:
		return Result{Result: r}
	default:
		return resultf(sdk.Unknown, "unexpected outcome %q: %s", r.State, r.Evidence)
	}
}

// now returns the time of the clock on which wait waits.
func (c *commands) now() time.Time {
	if clock := connect.ClockOf(c.writer); clock != nil {
		return clock.Now()
	}
	return c.Env.Now()
}

var errWaitInterrupted = errors.New("interrupted")

// waitToPoll waits for at least minPollInterval. A simulator completes its background work once a
// minute, so it is not asked more often.
func (c *commands) waitToPoll(ctx context.Context, d time.Duration) error {
	if connect.ClockOf(c.writer) != nil {
		return c.wait(ctx, max(d, time.Minute))
	}
	return c.wait(ctx, max(d, minPollInterval))
}

// wait sleeps, or advances the clock of a simulated target.
func (c *commands) wait(ctx context.Context, d time.Duration) error {
	if clock := connect.ClockOf(c.writer); clock != nil {
		err := clock.Advance(ctx, d)
		if err != nil && ctx.Err() != nil {
			return errWaitInterrupted
		}
		return err
	}
	select {
	case <-ctx.Done():
		return errWaitInterrupted
	case <-c.After(d):
		return nil
	}
}

// reconcile returns the outcome of a command that an earlier run may have sent.
func (c *commands) reconcile(ctx context.Context, action sdk.Action, intendedAt time.Time) Result {
	result := c.confirmEarlier(ctx, action, intendedAt)
	if result.State == sdk.Unknown {
		c.unresolved[commandKey(action)] = result.Evidence
	}
	return result
}

// confirmEarlier asks the plugin. If that reports the command as pending, the driver decides: the
// outcome is unknown while the command is running, and failed if it is not. If the driver cannot
// tell, it counts as failed once its timeout has expired. Otherwise it could never be sent again.
func (c *commands) confirmEarlier(ctx context.Context, action sdk.Action, intendedAt time.Time) Result {
	// A script can never confirm, but it observes the target before it proposes the command again.
	if _, isScript := c.Task.Script(); isScript && c.Env.Now().Sub(intendedAt) >= sdk.MaxTimeout {
		return resultf(sdk.Failed, "its result was not recorded; after a day, the script may propose it again")
	}
	if c.Confirm == nil {
		return resultf(sdk.Unknown, "its result was not recorded, and the plugin cannot confirm it")
	}
	timeout := cmp.Or(action.Timeout, commandTimeout)
	// In this order, a command that ends between the two checks is confirmed and has not failed.
	running, known := c.isRunning(ctx, action.Command)
	reply, err := c.confirmOnce(ctx, action, commandTimeout)
	switch {
	case err != nil:
		return resultf(sdk.Unknown, "%v", err)
	case reply.State != sdk.Pending:
		return finalResult(reply)
	case known && !running:
		return resultf(sdk.Failed, "it is no longer running and had no effect: %s", reply.Evidence)
	case !known && c.Env.Now().Sub(intendedAt) >= timeout:
		return resultf(sdk.Failed, "it had no effect within %s: %s", timeout, reply.Evidence)
	}
	return resultf(sdk.Unknown, "pending: %s", reply.Evidence)
}

// isRunning asks the driver whether the target is still executing a command.
func (c *commands) isRunning(ctx context.Context, command sdk.Command) (running, known bool) {
	tracker, ok := c.Task.Driver.(platform.Tracker)
	if !ok {
		return false, false
	}
	ctx, cancel := context.WithTimeout(ctx, operation.ObserveTimeout)
	defer cancel()
	err := c.Env.Observe(ctx, c.Task.Target, func(cache *querycache.Cache) error {
		running, known = tracker.InProgress(ctx, cache.View(), c.Task.Target, command)
		return nil
	})
	return running, known && err == nil
}
