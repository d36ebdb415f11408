package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// ErrNoTarget means that no task of the policies matches any target.
var ErrNoTarget = errors.New("no task of the policies matches a target")

// noJobError explains why a run has nothing to do.
func (o Options) noJobError() error {
	for _, policy := range o.Policies {
		for _, task := range policy.Tasks {
			if task.IsForFiles() && slices.ContainsFunc(o.Targets, task.Selects) {
				return fmt.Errorf("%w: task %s/%s works on files, which may contain secrets. A transcript has them only for a third-party plugin, "+
					"with --policy and without --anonymise; otherwise plan on the target itself", ErrNoTarget, policy.Name, task.Name)
			}
		}
	}
	return noTargetError(o.Targets)
}

// noTargetError wraps ErrNoTarget with the names of the targets. A queue-sharing group is
// listed with its members, because tasks match the group and never a member.
func noTargetError(targets []mq.Target) error {
	const maxNames = 5
	var names []string
	for _, target := range targets[:min(maxNames, len(targets))] {
		name := target.String()
		if target.Group && len(target.Members) > 0 {
			name += " (" + strings.Join(target.Members, ", ") + ")"
		}
		names = append(names, name)
	}
	if len(targets) > maxNames {
		names = append(names, fmt.Sprintf("%d more", len(targets)-maxNames))
	}
	if len(names) == 0 {
		return fmt.Errorf("%w: there is none", ErrNoTarget)
	}
	return fmt.Errorf("%w: %s", ErrNoTarget, strings.Join(names, "; "))
}

// ErrNoConstraints means that the caller did not supply the retention constraints
// of the configuration. Without them, one policy could delete a segment that
// another retains.
var ErrNoConstraints = errors.New("cannot run without the retention constraints of the configuration")

// ErrNotRecorded means that a run could not be claimed or begun in the ledger, or that the
// ledger was unavailable or full at its end. A scheduled run can then be claimed again.
var ErrNotRecorded = errors.New("recording the run")

// Retryable reports whether a run with this result failed only because its plugin could not
// be started or its targets could not be reached, before any action was attempted.
func Retryable(rec record.Record, err error) bool {
	if err != nil {
		return errors.As(err, new(*PluginError))
	}
	return len(rec.Targets) > 0 && !Attempted(rec) &&
		!slices.ContainsFunc(rec.Targets, func(t record.Target) bool { return t.Failure != record.FailedConnection })
}

// LedgerFailed reports whether a run with this result failed because of the ledger.
func LedgerFailed(rec record.Record, err error) bool {
	return errors.Is(err, ErrNotRecorded) || slices.ContainsFunc(rec.Targets, func(t record.Target) bool { return t.Failure == record.FailedLedger })
}

// Attempted reports whether a run attempted any action.
func Attempted(rec record.Record) bool {
	return slices.ContainsFunc(rec.Targets, func(t record.Target) bool {
		return slices.ContainsFunc(t.Actions, func(a record.Action) bool {
			return a.Outcome != sdk.Planned && a.Outcome != sdk.Skipped
		})
	})
}

// ConfigError holds the errors that plugins found in task configurations.
type ConfigError struct{ Diagnostics policies.Diagnostics }

func (e *ConfigError) Error() string { return e.Diagnostics.Error() }

// PluginError reports that a plugin failed or could not be started.
type PluginError struct {
	Plugin string
	Err    error
}

func (e *PluginError) Error() string {
	if errors.As(e.Err, new(*pluginhost.PluginError)) || errors.As(e.Err, new(*pluginhost.DeadlineError)) || errors.Is(e.Err, pluginhost.ErrStopped) {
		return e.Err.Error() // it names the plugin
	}
	return "plugin " + e.Plugin + ": " + e.Err.Error()
}

func (e *PluginError) Unwrap() error { return e.Err }

// endingOf returns the ending of a task that has returned err and has run under ctx. If ctx has ended,
// that is the cause, because a call that is canceled can fail in any way. A task of a plugin has started
// once it has a plan.
func endingOf(ctx context.Context, err error, hasStarted bool) record.Ending {
	if err == nil {
		return record.Ending{}
	}
	switch cause := operation.CutShortBy(ctx); {
	case cause == "" && ledger.IsTemporary(err):
		return record.Ending{CutShortBy: record.ByLedger, Error: err.Error(), Failure: record.FailedLedger}
	case cause == "":
		return record.Ending{Error: err.Error(), Failure: failureKind(err)}
	case hasStarted && cause != record.ByLedger: // what the task has found stays valid
		return record.Ending{CutShortBy: cause}
	case cause == record.BySignal:
		return record.Ending{CutShortBy: cause, Error: "the run was interrupted before the task started", Failure: record.FailedInterrupted}
	default:
		return record.Ending{CutShortBy: cause, Error: context.Cause(ctx).Error(), Failure: record.FailedOther}
	}
}

func failureKind(err error) record.Failure {
	switch {
	case errors.Is(err, prune.ErrRangesUnknown):
		return record.FailedData
	case errors.As(err, new(*PluginError)):
		return record.FailedPlugin
	case errors.Is(err, connect.ErrAuthentication):
		return record.FailedAuthentication
	case errors.As(err, new(*operation.ConnectionError)), errors.Is(err, connect.ErrUnreachable):
		return record.FailedConnection
	case errors.As(err, new(*ledger.LeaseHeldError)):
		return record.FailedLocked
	case errors.As(err, new(*planfile.RejectedError)):
		return record.FailedPlanRejected
	default:
		return record.FailedOther
	}
}
