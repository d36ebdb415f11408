package service

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Status is the health of the targets, with their holds and unresolved actions.
type Status struct {
	fleet.Status
	Ledger     string             `json:"ledger"` // directory or database
	Holds      []Hold             `json:"holds"`  // only active ones
	Unresolved []UnresolvedAction `json:"unresolved"`
	InProgress []UnresolvedAction `json:"in_progress"` // those of an apply that is still running
}

// UnresolvedAction is an action with an intent but no final outcome in the ledger.
type UnresolvedAction struct {
	Target string    `json:"target"`
	Run    string    `json:"run"`
	Kind   sdk.Kind  `json:"kind"`
	Object string    `json:"object"`
	State  sdk.State `json:"state"` // pending or unknown

	Command string `json:"command,omitempty"` // the text of a command
}

// Status reads the status of the selected policies and targets from the ledger. It does not
// query any target. For maxAge, see [fleet.Config].
func (s *Service) Status(ctx context.Context, selection Selection, maxAge time.Duration) (Status, error) {
	sess, err := s.open(ctx, selection, withPolicies|withLedger)
	if errors.As(err, new(policies.Diagnostics)) {
		s.Log.Warn("a running agent deletes nothing while the configuration is invalid")
	}
	if err != nil {
		return Status{}, err
	}
	defer sess.close()
	l := sess.state.Ledger
	config := sess.FleetConfig()
	config.MaxAge = maxAge
	awaitHeartbeat(ctx, l)
	health := fleet.New(l, config).Status(ctx)
	status := Status{health, sess.LedgerLocation(), []Hold{}, []UnresolvedAction{}, []UnresolvedAction{}}
	if l == nil || health.Err != nil {
		return status, nil
	}
	if err := l.VerifyIncrementally(ctx); err != nil {
		code := finding.LedgerBroken
		if ledger.IsOutage(err) {
			code = finding.LedgerUnavailable
		}
		status.Add(finding.New(code, "%v", err))
		return status, failedError(ctx.Err())
	}
	for _, target := range sess.targets.list {
		intents, err := l.OpenIntents(ctx, target.Name)
		if err != nil {
			return status, ClassifyLedgerError(err)
		}
		for _, intent := range intents {
			action := UnresolvedAction{
				Target: target.Name, Run: intent.Run, Kind: intent.Action.Kind, Object: run.ObjectName(intent.Action),
				State: cmp.Or(intent.State, sdk.Unknown), Command: intent.Action.Command.Text,
			}
			if intent.Live {
				action.State = sdk.Pending
				status.InProgress = append(status.InProgress, action)
			} else {
				status.Unresolved = append(status.Unresolved, action)
			}
		}
	}
	status.Holds, err = sess.ActiveHolds(ctx, sess.targets.list...)
	return status, err
}

// awaitHeartbeat waits a moment if all agents of a shared ledger seem lost. The database may just
// have come back, and an agent that is waiting for it tries again each second. l may be nil.
func awaitHeartbeat(ctx context.Context, l *ledger.Ledger) {
	const attempts, pause = 20, 200 * time.Millisecond
	if l == nil || !l.IsShared() {
		return
	}
	isLost := func(a ledger.Agent) bool { return a.State == ledger.AgentLost }
	for range attempts {
		agents, _ := l.Agents(ctx) // the status reports an error
		if slices.ContainsFunc(agents, ledger.Agent.IsRunning) || !slices.ContainsFunc(agents, isLost) {
			return
		}
		time.Sleep(pause)
	}
}
