package operation

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// OtherTargets gives access to all configured targets, also those that an operation has not selected.
type OtherTargets interface {
	// Connect returns the named target, and a gate that can only read it.
	Connect(ctx context.Context, name string) (mq.Target, connect.Gate, error)
	// Namesakes returns the other targets whose queue manager has the name and platform of own.
	Namesakes(own mq.Target) []string
	// Instance returns the named target, which has the log of own. It returns false if the configuration
	// has no settings for it.
	Instance(name string, own mq.Target) (Instance, bool)
	// UnsharedPolicy returns a policy that protects the log of the named target by a rule that
	// does not bind own, or "".
	UnsharedPolicy(name string, own mq.Target) string
}

// Instance is another target with the log of a target.
type Instance struct {
	mq.Target
	// IsLeftAlone is set if the policies let mqhk remove the log through the other target, but not through
	// this one. For example, they exclude it, or give it mode plan.
	IsLeftAlone bool
}

// LeftAloneFinding says why nothing is removed through target while i is left alone.
func (i Instance) LeftAloneFinding(target mq.Target) finding.Finding {
	f := guard.SettingsDiffer(target, i.Name, "no policy lets mqhk delete that log there")
	f.BlocksDeletion = true
	return f
}

func isActive(snap snapshot.Snapshot) bool {
	return !finding.Has(snap.Inventories[0].Findings, finding.QueueManagerNotRunning)
}

func hasSameManager(snap snapshot.Snapshot, other ledger.LogLocation) bool {
	return snap.Incarnations.SameManager(snap.Inventories[0].Incarnation, other.Incarnation) == recovery.Same
}

// findStandbys returns the value of ledger.LogLocation.Standbys. Targets are instances of one queue
// manager if they have reported the same QMID, one is active, and the others say that they are
// standbys or replicas. A stopped one could be the original of a clone, so it counts only if it is
// already known to have the same log; see [SameLogs].
//
// An answer counts until either target is seen in another start. So a standby can be restarted or
// replaced without an alarm for the active instance, and is asked once for each failover.
func (e Env) findStandbys(ctx context.Context, target mq.Target, last ledger.LogLocation, snap snapshot.Snapshot, candidates []ledger.LogLocation) map[string]string {
	if !isActive(snap) {
		return nil
	}
	own := snap.Inventories[0].Incarnation
	standbys := map[string]string{}
	if snap.Incarnations.SameStart(last.Incarnation, own) {
		maps.Copy(standbys, last.Standbys)
	}
	for _, other := range candidates {
		incarnation, hasAnswered := standbys[other.Target]
		hasReachedActive := snap.Incarnations.SameStart(other.Incarnation, own) // its connection leads to either instance
		if hasAnswered && incarnation == other.Incarnation && !hasReachedActive {
			continue
		}
		delete(standbys, other.Target)
		hasSameLog := slices.Contains(e.SameLogs.Found(target.Name), other.Target)
		if hasSameManager(snap, other) && e.isStandby(ctx, other.Target, hasSameLog) {
			standbys[other.Target] = other.Incarnation
		}
	}
	if len(standbys) == 0 {
		return nil // as it will be read back
	}
	return standbys
}

// isStandby asks another target, because its last watch may be from before a failover. With hasSameLog,
// it is enough that the target is not active, because the old host may be lost. Without it, the passive
// node of an HA cluster does not count: like any stopped queue manager, it could be the original of a clone.
func (e Env) isStandby(ctx context.Context, name string, hasSameLog bool) bool {
	isStandby := hasSameLog
	e.askOther(ctx, name, func(ctx context.Context, other Env, target mq.Target) error {
		target.HACluster = false
		c, err := other.condition(ctx, target, observe.ConditionRequest{})
		if err != nil {
			return err
		}
		isStandby = c.Standby || hasSameLog && !record.IsRunning(c.Findings)
		return nil
	})
	return isStandby
}

// askOther calls ask with an Env that can only read another target. It only logs a failure, which
// the watch of that target reports.
func (e Env) askOther(ctx context.Context, name string, ask func(context.Context, Env, mq.Target) error) {
	if e.OtherTargets == nil {
		return
	}
	ctx, _ = stall.Track(ctx) // its timeouts must not stop the calls to the active instance
	ctx, cancel := context.WithTimeout(ctx, ConditionTimeout)
	defer cancel()
	target, gate, err := e.OtherTargets.Connect(ctx, name)
	if err == nil {
		err = ask(ctx, Env{Gate: gate, Log: e.Log, Now: e.Now, Clock: e.Clock}, target)
	}
	if err != nil {
		e.Log.Debug("cannot ask whether it is a standby", "target", name, "err", err)
	}
}

// objection says why another target must not have the same log directory.
type objection struct {
	problem string // begins with the name of that target
	step    string
	// losesLog is set if the other target is a standby that protects more log. To accept the directory
	// would then give up that log.
	losesLog bool
}

// objectToSharing returns the zero value if the other target does not keep this one from deleting.
func (e Env) objectToSharing(ctx context.Context, target mq.Target, snap snapshot.Snapshot, current, other ledger.LogLocation) (objection, error) {
	name := other.Target
	switch _, isStandby := current.Standbys[name]; {
	case !hasSameManager(snap, other):
		return objection{problem: name, step: "Each target ignores the policies of the other. " +
			"If that is not intended, correct the link, or remove one target from the configuration."}, nil
	case !isActive(snap): // it deletes nothing, and has a finding that says why
		return objection{}, nil
	case !isStandby:
		return objection{problem: name + ", which does not say that it is a standby or a replica",
			step: "If both are instances of one queue manager, start " + name + " as a standby, and check its connection. " +
				"If they are not, each ignores the policies of the other, so remove one from the configuration."}, nil
	case snap.Inventories[0].Remover == recovery.ByManager: // no policy, hold or note decides what is removed
		return objection{}, nil
	}
	isObeyed := slices.Contains(e.SameLogs.Found(target.Name), name) // see [Env.Instances]
	if policy := e.OtherTargets.UnsharedPolicy(name, target); policy != "" && !isObeyed {
		return objection{
			problem: fmt.Sprintf("its standby %s, whose policy %s keeps the log by other rules", name, policy),
			step: fmt.Sprintf("Compare `mqhk policy show --target %s` with `mqhk policy show --target %s`. "+
				"Give both the same policies and the same target blocks, with the settings that keep more log.", target.Name, name),
			losesLog: true,
		}, nil
	}
	entry, err := e.unsharedEntry(ctx, target, name)
	if err != nil || entry == "" {
		return objection{}, err
	}
	return objection{
		problem: fmt.Sprintf("its standby %s, whose %s is not in %s", name, entry, connect.SidecarName),
		step:    fmt.Sprintf("Add the same entry to %s, and then end %s.", target.Name, entry),
	}, nil
}

// unsharedEntry names a hold or note of the standby that is missing from the sidecar, or returns "".
//
// The active target learns of the standby's holds and notes only from the sidecar. If the standby
// could not be reached when one was added, that one is only in the ledger, under the standby's name.
// The active target would then delete the log that it is meant to keep.
func (e Env) unsharedEntry(ctx context.Context, target mq.Target, standby string) (string, error) {
	recorded, err := e.Ledger.Merge(ctx, standby, ledger.Sidecar{})
	if err != nil || len(recorded.Holds)+len(recorded.Notes) == 0 {
		return "", err
	}
	sidecar, _, err := e.fetchSidecar(ctx, target)
	if err != nil {
		return "", err
	}
	// An older file may lack an entry that the active target has adopted before.
	sidecar, err = e.Ledger.Merge(ctx, target.Name, sidecar)
	if err != nil {
		return "", err
	}
	now, err := e.AgentTime(ctx, target)
	if err != nil {
		return "", err
	}
	return e.Ledger.UnsharedEntry(ctx, standby, sidecar, now)
}
