package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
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

// perform runs the actions of one round. It begins with the deletes that wait for nothing,
// because archiving can take hours. Then three phases repeat until no action gets a result:
//
//   - Archive actions run first, so that the deletion guard needs only one new snapshot
//     of the target to see all their copies.
//   - Deletes follow in batches.
//   - Commands run last, because confirming one, such as recording media images, can take
//     an hour while the disk fills up.
//
// An error ends the round and skips the remaining actions. The error is a *StopError, or
// comes from the context, the connection or the ledger.
func (a *applier) perform(ctx context.Context, actions []sdk.Action) error {
	if err := errors.Join(a.performDeletes(ctx, leadingDeletes(actions)), a.syncDeletes(ctx)); err != nil {
		a.skipRemaining(actions, err.Error())
		return err
	}
	for before := -1; len(a.results) > before; {
		before = len(a.results)
		err := a.performReady(ctx, actions, sdk.KindArchive, sdk.KindMarkArchived, sdk.KindAlert)
		if err == nil {
			err = errors.Join(a.performDeletes(ctx, actions), a.syncDeletes(ctx))
		}
		if err == nil {
			err = a.performReady(ctx, actions, sdk.KindArchive, sdk.KindMarkArchived, sdk.KindAlert, sdk.KindCommand, sdk.KindSaveDocument, sdk.KindDeleteFile)
		}
		if err != nil {
			a.skipRemaining(actions, err.Error())
			return err
		}
	}
	a.skipRemaining(actions, "its dependencies did not run")
	return nil
}

// leadingDeletes returns the deletes that precede all other actions.
func leadingDeletes(actions []sdk.Action) []sdk.Action {
	if i := slices.IndexFunc(actions, func(a sdk.Action) bool { return a.Kind != sdk.KindDelete }); i >= 0 {
		return actions[:i]
	}
	return actions
}

// performReady runs the ready actions of the given kinds in plan order. The oldest extents
// are thus marked as archived, and MQ can reuse their space, before newer ones are copied.
func (a *applier) performReady(ctx context.Context, actions []sdk.Action, kinds ...sdk.Kind) error {
	var total int64
	for _, action := range actions {
		if action.Kind == sdk.KindArchive && a.isPending(action) {
			total += a.segmentBytes(action)
		}
	}
	a.archiveMeter = a.ShowProgress.Start("archiving "+a.job.target.Name, total, progress.Bytes)
	defer a.archiveMeter.Finish()
	for i, action := range actions {
		if !a.isReady(action, nil) || !slices.Contains(kinds, action.Kind) {
			continue
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		group := []sdk.Action{action}
		// Two files are copied at a time: the second keeps the store's compression workers busy
		// while the first waits for the disk. Receivers are saved by commands in a single job.
		if action.Kind == sdk.KindArchive && a.guard.snapshot.Directory != "" {
			later := actions[i+1:]
			if k := slices.IndexFunc(later, func(next sdk.Action) bool { return next.Kind == sdk.KindArchive }); k >= 0 && a.isReady(later[k], nil) {
				group = append(group, later[k])
			}
		}
		if err := a.performGroup(ctx, group); err != nil {
			return err
		}
	}
	return nil
}

func (a *applier) isPending(action sdk.Action) bool {
	_, hasResult := a.results[action.ID]
	return !hasResult
}

// isReady reports whether an action has no result yet, and each of its dependencies has
// succeeded or is in batch. If one ended without success, it skips the action.
func (a *applier) isReady(action sdk.Action, batch map[string]bool) bool {
	if !a.isPending(action) {
		return false
	}
	ready := true
	for _, id := range action.DependsOn {
		state := a.results[id].State
		if state != "" && state != sdk.Done {
			a.setResult(action, resultf(sdk.Skipped, "it depends on %s, whose outcome is %s", id, state))
			return false
		}
		ready = ready && (state == sdk.Done || batch[id])
	}
	return ready
}

// performGroup runs one action other than a delete, or several archive actions at the same
// time. It records the intents before and the results afterwards. If one intent cannot be
// recorded, no action runs.
func (a *applier) performGroup(ctx context.Context, group []sdk.Action) error {
	if first := group[0]; first.Kind == sdk.KindAlert {
		a.Log.Warn("alert", "target", a.job.target.Name, "policy", a.job.policy.Name, "action", first.ID, "object", first.Object, "reason", first.Reason)
		a.setResult(first, resultf(sdk.Done, "logged"))
		return nil
	} else if why, ok := a.unresolved[idempotencyKey(first)]; ok { // an earlier run may have performed it
		a.setResult(first, resultf(sdk.Skipped, "not sent again: %s", why))
		return nil
	}
	var intentErr error
	for i := range group {
		if intentErr = a.recordIntent(ctx, group[i:i+1]); intentErr != nil {
			if i == 0 {
				return intentErr
			}
			group = group[:i]
			break
		}
	}
	results, errs := make([]sdk.Result, len(group)), make([]error, len(group))
	var wg sync.WaitGroup
	for i, action := range group {
		if results[i] = notAttempted(intentErr); intentErr == nil {
			wg.Go(func() { results[i], errs[i] = a.performOne(ctx, action) })
		}
	}
	wg.Wait()
	a.guard.invalidate() // the target may have changed
	for i, action := range group {
		if results[i] = a.setResult(action, results[i]); action.Kind == sdk.KindArchive && results[i].State == sdk.Done {
			a.verifiedAt[action.Segment] = a.Now()
		}
	}
	return errors.Join(intentErr, errors.Join(errs...), a.Ledger.RecordOutcomes(context.WithoutCancel(ctx), a.lease.Lease, results))
}

// performOne runs an action whose intent is recorded. An error ends the run.
func (a *applier) performOne(ctx context.Context, action sdk.Action) (sdk.Result, error) {
	switch {
	case action.Kind == sdk.KindCommand:
		return a.sendCommand(ctx, action), nil
	case action.Kind == sdk.KindSaveDocument:
		return a.saveDocument(ctx, action), nil
	case action.Kind == sdk.KindDeleteFile:
		return a.deleteFiles(ctx, action)
	case action.Kind == sdk.KindMarkArchived:
		return a.markArchived(ctx, action)
	case action.Kind != sdk.KindArchive:
		return resultf(sdk.Failed, "unknown kind of action %q", action.Kind), nil
	case a.job.onZOS():
		return a.migrate(ctx, action)
	}
	evidence, err := a.archive(ctx, action)
	if request := operation.StopRequested(ctx); err != nil && request != nil {
		return resultf(sdk.Skipped, "not copied: %v", request), nil
	} else if err != nil {
		return resultf(sdk.Failed, "%s", strings.ReplaceAll(err.Error(), "\n", "; ")), nil
	}
	return sdk.Result{State: sdk.Done, Evidence: evidence, Store: action.Store}, nil
}

func resultf(state sdk.State, format string, args ...any) sdk.Result {
	return sdk.Result{State: state, Evidence: fmt.Sprintf(format, args...)}
}

// notAttempted returns the result of an action that a reason, a string or an error, prevented.
func notAttempted(reason any) sdk.Result { return resultf(sdk.Skipped, "not attempted: %v", reason) }

// actionContext returns the context of a call that changes the target. Canceling the run
// must not interrupt such a call halfway.
func actionContext(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), timeout)
}

// recordIntent makes the intent to perform actions durable; no action runs without one.
// It fails if the task does not allow an action, the configuration has changed, the target
// cannot be reached or the lease is lost.
func (a *applier) recordIntent(ctx context.Context, actions []sdk.Action, segments ...ledger.SegmentDetails) error {
	if err := cmp.Or(a.recheckAllowList(actions), a.checkConfig(), a.connectionFailures.check()); err != nil {
		return err
	}
	if request := operation.StopRequested(ctx); request != nil {
		return request
	}
	return a.stopIfLeaseLost(a.Ledger.RecordIntent(ctx, a.lease.Lease, actions, segments...))
}

// checkLease returns an error unless the ledger confirms that this run still holds the
// lease on the target, and no stop was requested. It is the last check before each destructive step.
func (a *applier) checkLease(ctx context.Context) error {
	err := a.lease.CheckQuickly(ctx)
	if request := operation.StopRequested(ctx); request != nil {
		return request
	}
	return a.stopIfLeaseLost(err)
}

func (a *applier) stopIfLeaseLost(err error) error {
	if errors.Is(err, ledger.ErrLeaseLost) {
		return stopErrorf(finding.RunStopped, "%s: %v", a.job.target.Name, err)
	}
	return err
}

// setResult records and logs an action's result, and returns it with the action's ID.
func (a *applier) setResult(action sdk.Action, result sdk.Result) sdk.Result {
	result.Action = action.ID
	a.results[action.ID] = result
	if i, ok := a.actionIndex[action.ID]; ok {
		a.record.Actions[i].Outcome, a.record.Actions[i].Evidence = result.State, result.Evidence
	}
	a.logResult(action, result)
	return result
}

// skipRemaining marks the actions that have no result yet as skipped.
func (a *applier) skipRemaining(actions []sdk.Action, why string) {
	for _, action := range actions {
		if a.isPending(action) {
			a.setResult(action, notAttempted(why))
		}
	}
}

// idempotencyKey returns a key by which a later run identifies the same command in a new
// plan. The key is empty for other actions, because the target shows whether they took place.
func idempotencyKey(a sdk.Action) string {
	if a.Kind != sdk.KindCommand {
		return ""
	}
	return fmt.Sprintf("%q %q %v", a.Object, a.Items, a.Command)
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

// ObjectName returns the short name of an action's object: the segment if it has one.
func ObjectName(action sdk.Action) string {
	if action.Segment.Name != "" {
		return action.Segment.String()
	}
	return action.Object
}

// logResult logs as a warning the first action of each kind that ends in each unsuccessful
// state. A plan may have thousands of actions, and the record has all their results.
//
//nolint:contextcheck,nolintlint // the log handlers do not use the context
func (a *applier) logResult(action sdk.Action, result sdk.Result) {
	level, key := slog.LevelDebug, [2]string{string(action.Kind), string(result.State)}
	if result.State != sdk.Done && result.State != sdk.Planned && !a.logged[key] {
		a.logged[key], level = true, slog.LevelWarn
	}
	if ctx := context.Background(); a.Log.Enabled(ctx, level) { // the attributes are costly in a large plan
		a.Log.Log(ctx, level, "action", "target", a.job.target.Name, "policy", a.job.policy.Name,
			"action", action.ID, "object", action.Object, "outcome", result.State, "evidence", result.Evidence)
	}
}
