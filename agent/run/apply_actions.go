package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file runs the actions of a plan in dependency order. An action is ready when all
// its dependencies have succeeded. Before it runs, an intent, which announces the action,
// is written to the ledger. Its result consists of a state and the evidence, a text that
// explains the state.
//
// A plugin may ask to plan again once its actions have run. Each plan and its actions
// make up one round.

// Timeouts for actions that do not specify one.
const (
	commandTimeout = 10 * time.Minute
	archiveTimeout = operation.CopyTimeout
	deleteTimeout  = 2 * time.Minute
)

// perform runs the actions of one round in dependency order. An action is skipped if one
// of its dependencies did not succeed. There are three phases, which repeat until no
// action makes progress:
//
//   - Archive actions run first, so that the deletion guard needs only one new snapshot
//     of the target to see all their copies.
//   - Deletes follow in batches.
//   - Commands run last.
//
// Each phase takes the pending actions. It returns those that still have no result, and
// whether it ran or skipped any.
//
// An error ends the round and skips the remaining actions. The error is a *StopError, or
// comes from the context, the connection or the ledger.
func (a *applier) perform(ctx context.Context, actions []sdk.Action) error {
	pending := actions
	for progressed := true; progressed && len(pending) > 0; {
		progressed = false
		for _, phase := range []func(context.Context, []sdk.Action) ([]sdk.Action, bool, error){
			a.performArchives, a.performDeletes, a.performOthers,
		} {
			remaining, phaseProgressed, err := phase(ctx, pending)
			pending, progressed = remaining, progressed || phaseProgressed
			if err != nil {
				a.skipRemaining(pending, err.Error())
				return err
			}
		}
	}
	a.skipRemaining(pending, "its dependencies did not run")
	return nil
}

// performArchives runs the ready archive, mark-archived and alert actions, and returns
// the actions that have not run.
func (a *applier) performArchives(ctx context.Context, pending []sdk.Action) (remaining []sdk.Action, progressed bool, err error) {
	var total int64
	for _, action := range pending {
		if action.Kind == sdk.KindArchive {
			total += a.segmentBytes(action)
		}
	}
	a.archiveMeter = a.ShowProgress.Start("archiving "+a.job.target.Name, total, progress.Bytes)
	defer a.archiveMeter.Finish()
	return a.performReadyExcept(ctx, pending, sdk.KindDelete, sdk.KindCommand, sdk.KindCustom)
}

// performOthers runs all ready actions except deletes. It runs after the deletes because
// confirming a command, such as recording media images, can take an hour while the disk
// fills up.
func (a *applier) performOthers(ctx context.Context, pending []sdk.Action) (remaining []sdk.Action, progressed bool, err error) {
	return a.performReadyExcept(ctx, pending, sdk.KindDelete)
}

// performReadyExcept runs the ready actions in plan order, except those of the deferred
// kinds, and returns the actions that have not run. It skips the actions that have a
// failed dependency.
//
// Archive actions for segments that are files are collected into batches of
// maxParallelArchives. The actions of a batch run at the same time.
func (a *applier) performReadyExcept(ctx context.Context, pending []sdk.Action, deferred ...sdk.Kind) (remaining []sdk.Action, progressed bool, err error) {
	var batch []sdk.Action // archive actions that have been collected but have not run
	// The actions in remaining[waitingFrom:] were set aside since the last batch ran, so
	// they may be waiting for the current batch.
	waitingFrom := 0
	remaining = make([]sdk.Action, 0, len(pending))
	for i, action := range pending {
		ready, skipReason := a.isReady(action)
		if skipReason != "" {
			a.setResult(action, sdk.Skipped, skipReason)
			progressed = true
			continue
		}
		if !ready || slices.Contains(deferred, action.Kind) {
			remaining = append(remaining, action)
			continue
		}
		if ctx.Err() != nil {
			return slices.Concat(remaining, batch, pending[i:]), progressed, context.Cause(ctx)
		}
		progressed = true
		if a.canRunInParallel(action) {
			batch = append(batch, action)
			if len(batch) < maxParallelArchives {
				continue
			}
			err = a.archiveParallel(ctx, batch)
			batch = nil
			if err == nil {
				remaining, err = a.performDependents(ctx, remaining, waitingFrom)
			}
			waitingFrom = len(remaining)
		} else {
			err = a.performOne(ctx, action)
		}
		if err != nil {
			return slices.Concat(remaining, batch, pending[i+1:]), progressed, err
		}
	}
	return remaining, progressed, a.archiveParallel(ctx, batch) // the last, incomplete batch
}

// performDependents is called after a batch of archive actions. It runs the actions in
// remaining[waitingFrom:] that have now become ready, other than deletes, and returns
// remaining without them. The oldest extents are thus marked as archived, and MQ can
// reuse their space, before newer ones are copied.
func (a *applier) performDependents(ctx context.Context, remaining []sdk.Action, waitingFrom int) ([]sdk.Action, error) {
	waiting := remaining[:waitingFrom]
	for i, action := range remaining[waitingFrom:] {
		if ready, _ := a.isReady(action); !ready || action.Kind == sdk.KindDelete || ctx.Err() != nil {
			waiting = append(waiting, action)
			continue
		}
		if err := a.performOne(ctx, action); err != nil {
			return append(waiting, remaining[waitingFrom+i+1:]...), err
		}
	}
	return waiting, nil
}

// isReady reports whether all dependencies of an action have succeeded. If a dependency
// ended without success, the action can never run, and skipReason names that dependency.
func (a *applier) isReady(action sdk.Action) (ready bool, skipReason string) {
	ready = true
	for _, id := range action.DependsOn {
		switch result, hasResult := a.results[id]; {
		case !hasResult:
			ready = false
		case result.State != sdk.Done:
			return false, fmt.Sprintf("it depends on %s, whose outcome is %s", id, result.State)
		}
	}
	return ready, ""
}

// performOne runs a single action other than a delete. It records the intent before and
// the result afterwards.
func (a *applier) performOne(ctx context.Context, action sdk.Action) error {
	if action.Kind == sdk.KindAlert {
		a.Log.Warn("alert", "target", a.job.target.Name, "policy", a.job.policy.Name, "action", action.ID, "object", action.Object, "why", action.Reason)
		a.setResult(action, sdk.Done, "logged")
		return nil
	}
	// An earlier run may have performed the same action without learning its outcome.
	if why, ok := a.unresolved[idempotencyKey(action)]; ok {
		a.setResult(action, sdk.Skipped, "not sent again: "+why)
		return nil
	}
	if err := a.recordIntent(ctx, []sdk.Action{action}); err != nil {
		a.setResult(action, sdk.Skipped, err.Error())
		return err
	}
	var result sdk.Result
	var runErr error // ends the run
	switch action.Kind {
	case sdk.KindCommand:
		result = a.sendCommand(ctx, action)
	case sdk.KindArchive:
		if a.job.onZOS() { // z/OS moves a log to cheaper storage instead of copying it to a store
			size := a.segmentBytes(action)
			result, runErr = a.migrate(ctx, action)
			a.archiveMeter.Add(size)
			break
		}
		result = a.archive(ctx, action)
		a.rememberVerified(action.Segment, result.State)
	case sdk.KindMarkArchived:
		result, runErr = a.markArchived(ctx, action)
	case sdk.KindCustom:
		result, runErr = a.performCustom(ctx, action)
	default:
		result = sdk.Result{State: sdk.Failed, Evidence: fmt.Sprintf("this action is not supported on %s", a.job.target.Platform.DisplayName())}
	}
	result.Action = action.ID
	a.guard.invalidate() // the target may have changed, so the guard needs a new snapshot
	a.setResult(action, result.State, result.Evidence)
	return errors.Join(runErr, a.Ledger.RecordOutcomes(context.WithoutCancel(ctx), a.lease.Lease, []sdk.Result{result}))
}

// idempotencyKey returns a key by which a later run identifies the same command or custom
// action in a new plan. The key is empty for an action on a segment, because a snapshot
// shows whether such an action took place.
func idempotencyKey(a sdk.Action) string {
	switch a.Kind {
	case sdk.KindCommand, sdk.KindCustom:
		return fmt.Sprintf("%s %q %q %v", a.Kind, a.Object, a.Items, a.Command)
	default:
		return ""
	}
}

// recordIntent makes the intent to perform actions durable; no action runs without one.
// It fails if the task does not allow an action, the configuration has changed, the target
// cannot be reached or the lease is lost.
func (a *applier) recordIntent(ctx context.Context, actions []sdk.Action) error {
	if err := cmp.Or(a.recheckAllowList(actions), a.checkConfig(), a.connectionFailures.check()); err != nil {
		return err
	}
	if request := operation.StopRequested(ctx); request != nil {
		return request
	}
	err := a.Ledger.RecordIntent(ctx, a.lease.Lease, actions)
	if errors.Is(err, ledger.ErrLeaseLost) {
		return stopErrorf(finding.RunStopped, "%s: %v", a.job.target.Name, err)
	}
	return err
}

// maxConnectionFailures is the number of consecutive connection failures after which the
// remaining actions are skipped. Each failure may take a whole timeout.
const maxConnectionFailures = 3

// connectionFailures counts the consecutive calls of a writer that did not reach the
// target. It is safe for concurrent use. Deletes need not be counted, because they stop at
// the first failure.
type connectionFailures struct {
	mu    sync.Mutex
	count int
	last  error
}

// record takes the error of a call, which may be nil.
func (f *connectionFailures) record(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if errors.Is(err, connect.ErrUnreachable) {
		f.count, f.last = f.count+1, err
	} else {
		f.count = 0
	}
}

// check returns an error if no further action should be attempted.
func (f *connectionFailures) check() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.count < maxConnectionFailures {
		return nil
	}
	return &operation.ConnectionError{Err: fmt.Errorf("stopped after %d consecutive connection failures: %w", maxConnectionFailures, f.last)}
}

// checkLease returns an error unless the ledger confirms that this run still holds the
// lease on the target, and no stop was requested. It is the last check before each destructive step.
func (a *applier) checkLease(ctx context.Context) error {
	err := a.lease.CheckQuickly(ctx)
	if request := operation.StopRequested(ctx); request != nil {
		return request
	}
	if errors.Is(err, ledger.ErrLeaseLost) {
		return stopErrorf(finding.RunStopped, "%s: %v", a.job.target.Name, err)
	}
	return err
}

// setResult records and logs an action's result.
func (a *applier) setResult(action sdk.Action, state sdk.State, evidence string) {
	a.results[action.ID] = sdk.Result{Action: action.ID, State: state, Evidence: evidence}
	if i, ok := a.actionIndex[action.ID]; ok {
		a.record.Actions[i].Outcome, a.record.Actions[i].Evidence = state, evidence
	}
	a.logResult(actionResult{action: action, state: state, evidence: evidence})
}

// skipRemaining marks the actions that have no result yet as skipped.
func (a *applier) skipRemaining(actions []sdk.Action, why string) {
	for _, action := range actions {
		if _, hasResult := a.results[action.ID]; !hasResult {
			a.setResult(action, sdk.Skipped, "not attempted: "+why)
		}
	}
}
