package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file performs command actions and reconciles open intents. After the target has accepted a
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
		actionCtx, cancel := actionContext(ctx, timeout)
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

// confirmOnce has the plugin confirm an action against fresh observations. Confirming is
// read-only, so it is safe to repeat if the plugin dies.
func (a *applier) confirmOnce(ctx context.Context, action sdk.Action, timeout time.Duration) (result sdk.Result, err error) {
	ctx, cancel := actionContext(ctx, timeout)
	defer cancel()
	_, err = a.callRestarting(ctx, a.job, func(plugin Plugin) error {
		return a.Env().Observe(ctx, a.job.target, func(cache *querycache.Cache) (err error) {
			view := cache.View()
			result, err = plugin.Confirm(ctx, action, view, a.progress(a.job.target))
			if refused := view.Refusals(); len(refused) > 0 { // do not trust a plugin that sent forbidden queries
				return &PluginError{a.job.task.Plugin, errors.New(strings.Join(refused, "; "))}
			}
			return err
		})
	})
	return result, err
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
	d, after := max(d, minPollInterval), a.After
	if a.clock != nil {
		err := a.clock.Advance(ctx, d)
		if err != nil && ctx.Err() != nil {
			return errWaitInterrupted
		}
		return err
	}
	if after == nil {
		after = time.After
	}
	select {
	case <-ctx.Done():
		return errWaitInterrupted
	case <-after(d):
		return nil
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
	output := string(response.Body[:min(len(response.Body), connect.MaxLine)])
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

// reconcile determines the outcome of open intents: actions that earlier runs announced
// in the ledger without recording a final result. Nothing is blindly repeated. An action
// that did not happen is recorded as failed, so that the plugin can plan it again. A
// command whose outcome is unknown is added to a.unresolved, so that this run does not
// send it again.
func (a *applier) reconcile(ctx context.Context) error {
	open, err := a.Ledger.OpenIntents(ctx, a.job.target.Name)
	if err != nil {
		return err
	}
	// A live intent belongs to a run that still holds its lease and will record the
	// result itself.
	open = slices.DeleteFunc(open, func(o ledger.OpenIntent) bool { return o.Live || !a.canReconcile(o.Action) })
	if len(open) == 0 {
		return nil
	}
	// On z/OS, a job of the earlier run may still be queued. It must not run after the
	// snapshot, because the segment may be needed by then.
	isJob := func(o ledger.OpenIntent) bool {
		return a.job.onZOS() && (o.Action.Kind == sdk.KindDelete || o.Action.Kind == sdk.KindArchive)
	}
	var cancelErr error
	if i := slices.IndexFunc(open, isJob); i >= 0 {
		cancelErr = a.discard(ctx, open[i].Action)
	}
	a.shared.invalidate() // drop the cached responses, which are older than the outcomes found here
	var snap snapshot.Snapshot
	if slices.ContainsFunc(open, func(o ledger.OpenIntent) bool { return a.job.needsSnapshot(o.Action) }) {
		if snap, err = a.takeSnapshot(ctx); err != nil {
			return err
		}
	}
	var reconciled []ledger.Reconciliation
	for _, intent := range open {
		state, evidence := a.intentOutcome(ctx, intent, snap)
		if state != sdk.Done && cancelErr != nil && isJob(intent) {
			state, evidence = sdk.Unknown, strings.ReplaceAll(cancelErr.Error(), "\n", "; ")
		}
		if state == sdk.Unknown {
			if key := idempotencyKey(intent.Action); key != "" {
				a.unresolved[key] = evidence
			}
			a.reconcileFindings = append(a.reconcileFindings, finding.New(finding.OutcomeUnknown, "%s: run %s intended %s %s: %s",
				a.job.target.Name, intent.Run, intent.Action.Kind, intent.Action.Object, evidence).About(intent.Action.Object))
		}
		reconciled = append(reconciled, ledger.Reconciliation{Intent: intent.ID, State: state, Evidence: evidence})
	}
	a.Log.Info("reconciled open intents of earlier runs", "target", a.job.target.Name, "actions", len(open))
	return a.Ledger.Reconcile(ctx, a.lease.Lease, reconciled)
}

// canReconcile reports whether this task can find the outcome of an action. Several
// plugins can work on one target, and each confirms only the commands that its task's
// allow list permits. A command that no task can permit, which makes requiredCapabilities
// fail, may be reconciled by any task.
func (a *applier) canReconcile(action sdk.Action) bool {
	if action.Kind != sdk.KindCommand {
		return !isSegmentAction(action.Kind) || !a.job.isOnlyForFiles()
	}
	required, err := requiredCapabilities(action)
	return err != nil || a.job.task.Allow.Has(required[0]) // a command action requires exactly one capability
}

// intentOutcome returns the outcome of an open intent and the evidence for it.
func (a *applier) intentOutcome(ctx context.Context, intent ledger.OpenIntent, snap snapshot.Snapshot) (sdk.State, string) {
	action := intent.Action
	segment, exists := snap.Segment(action.Segment)
	switch kind, why := action.Kind, snap.NotDeletedReason(action.Segment, action.Fingerprint); {
	case kind == sdk.KindCommand:
		return a.confirmEarlierCommand(ctx, action, intent.At)
	case !isSegmentAction(kind):
		return sdk.Failed, "it was interrupted; the next plan covers the files that remain"
	case kind == sdk.KindArchive && !a.job.onZOS():
		state, evidence := sdk.Failed, "checked later: the store has no copy"
		if snap.HasCopy(action.Segment) {
			state, evidence = sdk.Done, "checked later: the store has a verified copy"
		}
		if err := a.discard(ctx, action); err != nil {
			evidence += fmt.Sprintf("; its temporary file could not be deleted: %v", err)
		}
		return state, evidence
	case kind == sdk.KindArchive && snap.Info(action.Segment).Migrated:
		return sdk.Done, "the catalog shows it as migrated"
	case snap.IncompleteReason() != "":
		return sdk.Unknown, "the list of segments is incomplete: " + snap.IncompleteReason()
	case kind == sdk.KindArchive:
		return sdk.Failed, "the catalog does not show it as migrated"
	case kind == sdk.KindDelete && why == "":
		return sdk.Done, "checked later: it is gone"
	case kind == sdk.KindDelete:
		return sdk.Failed, "checked later: " + why
	case !exists || segment.State == recovery.Saved: // with LogManagement=Archive, Saved means marked as archived
		return sdk.Done, "checked later: the queue manager no longer waits for it to be archived"
	default:
		return sdk.Failed, "checked later: the queue manager still waits for it to be archived"
	}
}

// isCommandRunning asks the platform driver whether the target is still executing a
// command. The result known is false if the driver cannot tell.
func (a *applier) isCommandRunning(ctx context.Context, c sdk.Command) (running, known bool) {
	tracker, ok := a.job.driver().(platform.Tracker)
	if !ok {
		return false, false
	}
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	err := a.Env().Observe(ctx, a.job.target, func(cache *querycache.Cache) error {
		running, known = tracker.InProgress(ctx, cache.View(), a.job.target, c)
		return nil
	})
	return running, known && err == nil
}

// discard removes the temporary file or the queued job of an interrupted action.
func (a *applier) discard(ctx context.Context, action sdk.Action) error {
	if err := a.openWriter(ctx); err != nil {
		return err
	}
	return a.writer.Discard(ctx, action.Segment, a.Stores[action.Store])
}

// confirmEarlierCommand asks the plugin for the outcome of a command that an earlier run
// sent. If the plugin reports the command as pending, the platform driver decides: the
// outcome is unknown while the command is running, and failed if it is not. If the driver
// cannot tell, the command counts as failed once its timeout has expired. Without that
// limit, its outcome would stay unknown and it could never be sent again.
func (a *applier) confirmEarlierCommand(ctx context.Context, action sdk.Action, intendedAt time.Time) (sdk.State, string) {
	if !a.pluginInfo.Confirms() {
		return sdk.Unknown, "its result was not recorded, and the plugin cannot confirm it"
	}
	timeout := cmp.Or(action.Timeout, commandTimeout)
	// Check progress before confirming, so that a command that ends between the two
	// checks is confirmed rather than reported as failed.
	running, known := a.isCommandRunning(ctx, action.Command)
	result, err := a.confirmOnce(ctx, action, commandTimeout)
	switch {
	case err != nil:
		return sdk.Unknown, err.Error()
	case result.State == sdk.Pending && known && !running:
		return sdk.Failed, "it is no longer running and had no effect: " + result.Evidence
	case result.State == sdk.Pending && !known && a.Now().Sub(intendedAt) >= timeout:
		return sdk.Failed, fmt.Sprintf("it had no effect within %s: %s", timeout, result.Evidence)
	case result.State == sdk.Pending:
		return sdk.Unknown, "pending: " + result.Evidence
	default:
		result = finalResult(result)
		return result.State, result.Evidence
	}
}
