package perform

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/progress"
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

// sentCommand is a command that is sent, or that an earlier run may have sent.
type sentCommand struct {
	sdk.Action
	startID string // see [ledger.Intent]
}

func (c sentCommand) timeout() time.Duration { return cmp.Or(c.Timeout, commandTimeout) }

// recordsImages reports whether an action is a plugin's command for media images. Unlike other commands,
// that may be sent again once it is certain to have ended, whatever it has done until then.
func (c *commands) recordsImages(a sdk.Action) bool {
	_, isScript := c.Task.Script()
	_, verb, _ := classify.Classify(a.Command.Language, a.Command.Text) // an invalid command has no verb
	return !isScript && (verb == "RCDMQIMG" || verb == "RCDMQMIMG")
}

// commandKey identifies a command in the plans of different runs.
func (c *commands) commandKey(a sdk.Action) string {
	if c.recordsImages(a) { // its items name the end of the log, which running images move
		return "media images"
	}
	return fmt.Sprintf("%q %q %v", a.Object, a.Items, a.Command)
}

func (c *commands) send(ctx context.Context, action sdk.Action) ([]Result, error) {
	if why, ok := c.unresolved[c.commandKey(action)]; ok {
		return []Result{resultf(sdk.Skipped, "not sent again: %s", why)}, nil
	}
	if units, ok := c.Task.Driver.(platform.UnitReader); ok && action.LogWrite.Bytes > 0 {
		return c.sendBesideUnits(ctx, action, units)
	}
	return c.performCommand(ctx, action, c.sendAndConfirm)
}

// performCommand is like performOne. The intent of media images also has the start of the queue manager.
func (c *commands) performCommand(ctx context.Context, action sdk.Action, act func(context.Context, sentCommand) (Result, error)) ([]Result, error) {
	command := sentCommand{Action: action}
	if c.recordsImages(action) {
		command.startID = c.readStartID(ctx)
	}
	return c.perform(ctx, change{
		actions: []sdk.Action{action},
		startID: command.startID,
		act: func(ctx context.Context) ([]Result, error) {
			result, err := act(ctx, command)
			return []Result{result}, err
		},
	})
}

// readStartID returns the result of [observe.ReadStartID].
func (c *commands) readStartID(ctx context.Context) (id string) {
	// An error only leaves the start unknown, and a timeout must not fail the later queries.
	ctx, _ = stall.Track(ctx)
	_ = c.query(ctx, func(ctx context.Context, querier mq.Querier) error {
		id = observe.ReadStartID(ctx, querier, c.Task.Target)
		return nil
	})
	return id
}

// hasRestarted reports whether the queue manager is known to have started again since it received media
// images. That has ended them.
func (c *commands) hasRestarted(ctx context.Context, command sentCommand) bool {
	if command.startID == "" {
		return false
	}
	id := c.readStartID(ctx)
	return id != "" && id != command.startID
}

// sendAndConfirm returns an error only if the run must end without waiting for the command.
func (c *commands) sendAndConfirm(ctx context.Context, command sentCommand) (Result, error) {
	var result Result
	for range maxCommandAttempts {
		err := c.Lock.Check(ctx)
		if err != nil && operation.CutShortBy(ctx) != "" {
			return notAttempted(context.Cause(ctx)), nil
		}
		if err != nil {
			return resultf(sdk.Failed, "not sent: %v", err), nil
		}
		reply, err := c.do(ctx, command)
		if errors.Is(err, operation.ErrGraceOver) {
			return resultf(sdk.Unknown, "%v; the command may still be running", err), err
		}
		c.failures.record(err)

		result = c.confirm(ctx, command, reply, err)
		if result.State != sdk.Retry {
			return result, nil
		}
		meter := c.showWait("another try of "+command.Command.Text, 0)
		err = c.waitToPoll(ctx, meter, min(result.PollAfter, command.timeout()))
		meter.Finish()
		if err != nil {
			return resultf(sdk.Failed, "%v before it could be sent again: %s", err, result.Evidence), nil
		}
	}
	return resultf(sdk.Failed, "failed after %d attempts: %s", maxCommandAttempts, result.Evidence), nil
}

// do sends a command, and returns the target's reply with the error of the writer. Only the command's own
// timeout ends the command. When the grace period after a signal is over, do leaves it running, and returns
// [operation.ErrGraceOver].
func (c *commands) do(ctx context.Context, command sentCommand) (sdk.Result, error) {
	defer c.showWait(command.Command.Text, command.timeout()).Finish()
	var reply sdk.Result
	ended := make(chan error, 1)
	writer := c.writer
	go func() {
		callCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), command.timeout())
		defer cancel()
		response, state, err := writer.Do(callCtx, command.Command)
		reply = sdk.Result{State: state, Evidence: formatEvidence(response, err)}
		if rejected, ok := errors.AsType[*connect.MessageError](err); ok {
			reply.ExitCode = rejected.ExitCode
		}
		ended <- err
	}()
	select {
	case err := <-ended:
		return reply, err
	case <-operation.Finishing(ctx).Done():
	}
	c.writer = nil
	go func() { // Close would wait for the command, or end it
		_ = errors.Join(<-ended, writer.Close()) // the run has ended, so a later one finds the outcome
	}()
	return sdk.Result{}, operation.ErrGraceOver
}

// confirm returns the outcome of a command that was just sent. The target's reply is the outcome if it is
// a rejection, or if the plugin cannot confirm. sendErr is the error of the writer.
func (c *commands) confirm(ctx context.Context, command sentCommand, reply sdk.Result, sendErr error) (result Result) {
	switch {
	case reply.State == sdk.Failed:
		return finalResult(reply)
	case errors.Is(sendErr, connect.ErrKilled) && c.recordsImages(command.Action):
		return c.confirmKilled(ctx, command, reply, errors.As(sendErr, new(*connect.TimeoutError)))
	case c.Confirm == nil:
		return finalResult(reply)
	case reply.State != sdk.Unknown:
		return c.poll(ctx, command, reply)
	}
	// Without a reply, nothing shows that the command is still running, so the status soon warns.
	name := "the pending command " + command.Command.Text + ", whose reply was lost,"
	_ = stall.Do(ctx, name, func(ctx context.Context) error { // it returns this function's error
		result = c.poll(ctx, command, reply)
		return nil
	})
	return result
}

// confirmKilled checks once whether media images had their effect before their process died. If mqhk has
// ended them after their timeout, the outcome stays unknown, so that no make-up run writes as much log again.
func (c *commands) confirmKilled(ctx context.Context, command sentCommand, reply sdk.Result, hasTimedOut bool) Result {
	if c.Confirm != nil {
		effect, err := c.confirmOnce(ctx, command.Action, command.timeout())
		if err == nil && effect.State == sdk.Done {
			return finalResult(effect)
		}
	}
	if hasTimedOut {
		return finalResult(reply)
	}
	return resultf(sdk.Failed, "%s; the process was killed before the images had an effect", reply.Evidence)
}

// poll asks the plugin until a command is no longer pending, or its timeout expires.
func (c *commands) poll(ctx context.Context, command sentCommand, reply sdk.Result) Result {
	timeout := command.timeout()
	limit := timeout
	mayShowLater := reply.State == sdk.Done && command.ConfirmWait > 0
	if mayShowLater {
		limit = min(command.ConfirmWait, timeout)
	}
	deadline := c.now().Add(limit)
	meter := c.showWait(command.Command.Text, limit)
	defer meter.Finish()
	for isFirst := true; ; isFirst = false {
		effect, err := c.confirmOnce(ctx, command.Action, timeout)
		if reply.State == sdk.Done && (err != nil || effect.State == sdk.Unknown) { // one query that fails is no reason for an alarm
			effect, err = c.confirmOnce(ctx, command.Action, timeout)
		}
		switch {
		case err != nil:
			return resultf(sdk.Unknown, "%s; confirmation failed: %v", reply.Evidence, err)
		case effect.State != sdk.Pending:
			return finalResult(effect)
		case mayShowLater && !c.now().Before(deadline):
			result := resultf(sdk.Done, "the command has succeeded; the next run checks its effect, which does not show yet: %s", effect.Evidence)
			result.Unconfirmed = true
			return result
		case !c.now().Before(deadline):
			return resultf(sdk.Unknown, "still pending after %s: %s", timeout, effect.Evidence)
		case reply.State == sdk.Unknown && c.hasRestarted(ctx, command):
			return resultf(sdk.Failed, "%s; the queue manager has started again since: %s", reply.Evidence, effect.Evidence)
		case isFirst && !mayShowLater:
			c.Env.Log.InfoContext(ctx, "waiting for a pending command", "target", c.name(), "command", command.Command.Text, "for", timeout, "reply", reply.Evidence)
		}
		if err := c.waitToPoll(ctx, meter, min(effect.PollAfter, deadline.Sub(c.now()))); err != nil { // the last check is at the deadline
			return resultf(sdk.Unknown, "%v while it was pending: %s", err, effect.Evidence)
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
func (c *commands) waitToPoll(ctx context.Context, meter *progress.Meter, d time.Duration) error {
	if connect.ClockOf(c.writer) != nil {
		return c.wait(ctx, max(d, time.Minute))
	}
	d = max(d, minPollInterval)
	meter.CheckIn(d)
	return c.wait(ctx, d)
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
func (c *commands) reconcile(ctx context.Context, intent ledger.OpenIntent) Result {
	result := c.confirmEarlier(ctx, sentCommand{intent.Action, intent.StartID}, intent.At)
	if result.State == sdk.Unknown {
		c.unresolved[c.commandKey(intent.Action)] = result.Evidence
	}
	return result
}

// confirmEarlier asks the plugin. If that reports the command as pending, the driver decides: the
// outcome is unknown while the command is running, and failed if it is not. If the driver cannot
// tell, it counts as failed once its timeout has expired. Otherwise it could never be sent again.
// Media images also count as failed once their queue manager has started again.
func (c *commands) confirmEarlier(ctx context.Context, command sentCommand, intendedAt time.Time) Result {
	// A script can never confirm, but it observes the target before it proposes the command again.
	if _, isScript := c.Task.Script(); isScript && c.Env.Now().Sub(intendedAt) >= sdk.MaxTimeout {
		return resultf(sdk.Failed, "its result was not recorded; after a day, the script may propose it again")
	}
	if c.Confirm == nil {
		return resultf(sdk.Unknown, "its result was not recorded, and the plugin cannot confirm it")
	}
	timeout := command.timeout()
	// In this order, a command that ends between the two checks is confirmed and has not failed.
	running, known := c.isRunning(ctx, command.Command)
	reply, err := c.confirmOnce(ctx, command.Action, commandTimeout)
	switch {
	case err != nil:
		return resultf(sdk.Unknown, "%v", err)
	case reply.State != sdk.Pending:
		return finalResult(reply)
	case known && !running:
		return resultf(sdk.Failed, "it is no longer running and had no effect: %s", reply.Evidence)
	case !known && c.Env.Now().Sub(intendedAt) >= timeout:
		return resultf(sdk.Failed, "it had no effect within %s: %s", timeout, reply.Evidence)
	case c.hasRestarted(ctx, command):
		return resultf(sdk.Failed, "it had no effect, and the queue manager has started again since: %s", reply.Evidence)
	}
	result := resultf(sdk.Unknown, "pending: %s", reply.Evidence)
	result.mayBeRunning = (running && known || c.recordsImages(command.Action)) && c.Env.Now().Sub(intendedAt) < timeout
	return result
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
