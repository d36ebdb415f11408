package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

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
			a.reconcileFindings = append(a.reconcileFindings, finding.New(finding.OutcomeUnknown, "%s: run %s intended %s %s: %s", a.job.target.Name, intent.Run, intent.Action.Kind, intent.Action.Object, evidence))
		}
		reconciled = append(reconciled, ledger.Reconciliation{Intent: intent.ID, State: state, Evidence: evidence})
	}
	a.logReconciled(open, reconciled)
	return a.Ledger.Reconcile(ctx, a.lease.Lease, reconciled)
}

// canReconcile reports whether this task can find the outcome of an action. Several
// plugins can work on one target, and each confirms only the commands that its task's
// allow list permits. A command that no task can permit, which makes requiredCapabilities
// fail, may be reconciled by any task.
func (a *applier) canReconcile(action sdk.Action) bool {
	if action.Kind != sdk.KindCommand {
		return true
	}
	required, err := requiredCapabilities(action)
	return err != nil || a.job.task.Allow.Has(required[0]) // a command action requires exactly one capability
}

// intentOutcome returns the outcome of an open intent and the evidence for it.
func (a *applier) intentOutcome(ctx context.Context, intent ledger.OpenIntent, snap snapshot.Snapshot) (sdk.State, string) {
	switch action := intent.Action; action.Kind {
	case sdk.KindDelete:
		switch why := snap.NotDeletedReason(action.Segment, action.Fingerprint); {
		case snap.IncompleteReason() != "":
			return sdk.Unknown, "the list of segments is incomplete: " + snap.IncompleteReason()
		case why == "":
			return sdk.Done, "checked later: it is gone"
		default:
			return sdk.Failed, "checked later: " + why
		}
	case sdk.KindArchive:
		// On z/OS, archiving means that the system migrates the data set.
		if a.job.onZOS() {
			return migrationOutcome(action, snap)
		}
		state, evidence := sdk.Failed, "checked later: the store has no copy"
		if snap.HasCopy(action.Segment) {
			state, evidence = sdk.Done, "checked later: the store has a verified copy"
		}
		if err := a.discard(ctx, action); err != nil {
			evidence += fmt.Sprintf("; its temporary file could not be deleted: %v", err)
		}
		return state, evidence
	case sdk.KindMarkArchived:
		segment, ok := snap.Segment(action.Segment)
		switch {
		case snap.IncompleteReason() != "":
			return sdk.Unknown, "the list of segments is incomplete: " + snap.IncompleteReason()
		case !ok || segment.State == recovery.Saved: // with LogManagement=Archive, Saved means marked as archived
			return sdk.Done, "checked later: the queue manager no longer waits for it to be archived"
		default:
			return sdk.Failed, "checked later: the queue manager still waits for it to be archived"
		}
	case sdk.KindCommand:
		return a.confirmEarlierCommand(ctx, action, intent.At)
	case sdk.KindAlert:
		return sdk.Failed, "there is no record that the alert was raised"
	default:
		return sdk.Unknown, "its result was not recorded"
	}
}

// migrationOutcome looks up in the z/OS catalog whether an archive log was migrated.
func migrationOutcome(action sdk.Action, snap snapshot.Snapshot) (sdk.State, string) {
	switch {
	case snap.Segments[action.Segment].Migrated:
		return sdk.Done, "the catalog shows it as migrated"
	case snap.IncompleteReason() != "":
		return sdk.Unknown, "the observation is incomplete: " + snap.IncompleteReason()
	}
	return sdk.Failed, "the catalog does not show it as migrated"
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
	err := a.Env().Observe(ctx, a.job.target, func(cache *querycache.Cache) {
		running, known = tracker.InProgress(ctx, cache.View(), a.job.target, c)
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
