package run

import (
	"context"
	"log/slog"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file logs the results of actions. One cause, such as a full store, can make
// hundreds of actions fail, so similar results share a warning. The record and the debug
// log have every result.

// actionResult is an action with its result.
type actionResult struct {
	action   sdk.Action
	state    sdk.State
	evidence string
	run      string // the earlier run that intended the action; empty for this run
}

// resultKey is equal for results that differ only in their segment.
type resultKey struct {
	kind         sdk.Kind
	state        sdk.State
	pattern, run string
}

func (r actionResult) key() resultKey {
	return resultKey{r.action.Kind, r.state, repeat.Pattern(r.evidence), r.run}
}

// logAttrs returns the log attributes for a group of similar results. The evidence is
// that of the first.
func (a *applier) logAttrs(group ...actionResult) []any {
	first := group[0]
	attrs := []any{"target", a.job.target.Name, "policy", a.job.policy.Name}
	if first.run != "" {
		attrs = append(attrs, "run", first.run)
	}
	if len(group) == 1 {
		attrs = append(attrs, "action", first.action.ID, "object", first.action.Object)
	} else {
		objects := repeat.Range(group, func(r actionResult) string { return ObjectName(r.action) })
		attrs = append(attrs, "kind", first.action.Kind, "actions", len(group), "objects", objects)
	}
	return append(attrs, "outcome", first.state, "evidence", first.evidence)
}

// ObjectName returns the short name of an action's object: the segment if it has one.
func ObjectName(action sdk.Action) string {
	if action.Segment.Name != "" {
		return action.Segment.String()
	}
	return action.Object
}

// logResult logs the first failure of each kind as a warning at once, because the plan may
// run for hours. It leaves repeated failures and skipped actions to logUnsuccessful.
//
//nolint:contextcheck,nolintlint // the log handlers do not use the context
func (a *applier) logResult(result actionResult) {
	level := slog.LevelDebug
	if result.state != sdk.Done && result.state != sdk.Planned {
		a.unsuccessful = append(a.unsuccessful, result)
		if result.state != sdk.Skipped && !a.loggedFailures[result.key()] {
			a.loggedFailures[result.key()], level = true, slog.LevelWarn
		}
	}
	if ctx := context.Background(); a.Log.Enabled(ctx, level) { // the attributes are costly in a large plan
		a.Log.Log(ctx, level, "action", a.logAttrs(result)...)
	}
}

// logUnsuccessful logs one warning for each group of similar results since its last call.
func (a *applier) logUnsuccessful() {
	// Results arrive out of order, and a range must go from the first action to the last.
	slices.SortStableFunc(a.unsuccessful, func(x, y actionResult) int { return a.actionIndex[x.action.ID] - a.actionIndex[y.action.ID] })
	for _, group := range repeat.Group(a.unsuccessful, actionResult.key) {
		switch skipped := group[0].state == sdk.Skipped; {
		case skipped && len(group) == 1:
			a.Log.Warn("action", a.logAttrs(group...)...)
		case skipped:
			a.Log.Warn("actions skipped", a.logAttrs(group...)...)
		case len(group) > 1 && group[0].state != sdk.Failed:
			a.Log.Warn("actions have no confirmed outcome", a.logAttrs(group...)...)
		case len(group) > 1:
			a.Log.Warn("actions failed for the same reason", a.logAttrs(group...)...)
		}
	}
	a.unsuccessful = nil
	clear(a.loggedFailures)
}

// logReconciled logs the outcomes that were found for open intents. outcomes[i] belongs to
// intents[i].
func (a *applier) logReconciled(intents []ledger.OpenIntent, outcomes []ledger.Reconciliation) {
	results := make([]actionResult, len(intents))
	for i, intent := range intents {
		results[i] = actionResult{intent.Action, outcomes[i].State, outcomes[i].Evidence, intent.Run}
		a.Log.Debug("reconciled an open intent", a.logAttrs(results[i])...)
	}
	for _, group := range repeat.Group(results, actionResult.key) {
		a.Log.Info("reconciled open intents of an earlier run", a.logAttrs(group...)...)
	}
}

// logWhenCanceled explains why the run does not end at once if ctx is canceled before stop
// is called.
func (a *applier) logWhenCanceled(ctx context.Context) (stop func()) {
	logged := make(chan struct{})
	unregister := context.AfterFunc(ctx, func() {
		defer close(logged)
		a.Log.InfoContext(ctx, "stopping; waiting for the current action to end", "target", a.job.target.Name)
	})
	return func() {
		if !unregister() {
			<-logged
		}
	}
}
