package service

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// otherTargets implements [operation.OtherTargets].
type otherTargets struct{ *Session }

func (o otherTargets) Connect(ctx context.Context, name string) (mq.Target, connect.Gate, error) {
	whole := *o.wholeSession()
	hasName := func(t mq.Target) bool { return t.Name == name }
	if !slices.ContainsFunc(whole.targets.list, hasName) {
		targets, err := whole.resolveTargets(ctx, whole.Config, whole.selection.selecting(name), oneTarget)
		if err != nil {
			return mq.Target{}, connect.Gate{}, err
		}
		whole.targets = targets
	}
	i := slices.IndexFunc(whole.targets.list, hasName)
	if i < 0 {
		return mq.Target{}, connect.Gate{}, fmt.Errorf("target %s cannot be selected by its name", name)
	}
	target := whole.targets.list[i]
	return target, whole.Only(target).gate(connect.Plan, run.AgentState{}), nil
}

func (o otherTargets) Namesakes(own mq.Target) []string {
	var names []string
	for _, t := range o.targets.all {
		if t.Name != own.Name && t.ManagerName() == own.ManagerName() && t.Platform == own.Platform {
			names = append(names, t.Name)
		}
	}
	return names
}

// Instance counts a target that is not configured here only if it has a target block. Otherwise the
// settings of a host that was removed long ago could never be changed.
func (o otherTargets) Instance(name string, own mq.Target) (operation.Instance, bool) {
	hasBlock := slices.ContainsFunc(o.knownPolicies(), func(p policies.Policy) bool { return p.Target == name })
	other := o.withWindows([]mq.Target{instanceNamed(name, own)})[0]
	keepsAll := other.LacksWindow && !own.LacksWindow || len(o.retentionConstraints(other)) == 0 && len(o.retentionConstraints(own)) > 0
	isDecidedHere := hasBlock || !o.isOnOtherHost(name) // another host may have a policy of its own
	return operation.Instance{Target: other, IsLeftAlone: keepsAll && isDecidedHere}, o.isConfigured(name) || hasBlock
}

func (s *Session) isConfigured(name string) bool {
	return slices.ContainsFunc(s.targets.all, func(t mq.Target) bool { return t.Name == name })
}

func instanceNamed(name string, own mq.Target) mq.Target {
	return mq.Target{Name: name, Manager: own.ManagerName(), Platform: own.Platform}
}

// peersWithPolicies returns the stored peers that are configured, or that a policy names. A wildcard
// would go on matching a host that was removed long ago.
func (s *Session) peersWithPolicies(ctx context.Context, target mq.Target) ([]mq.Target, error) {
	peers, err := s.storedPeers(ctx, target)
	return slices.DeleteFunc(peers, func(peer mq.Target) bool {
		return !s.isConfigured(peer.Name) && !slices.ContainsFunc(s.knownPolicies(), func(p policies.Policy) bool { return p.Names(peer.Name) })
	}), err
}

// storedPeers returns the other targets that may have the log of target, according to the stored watches.
// Unlike [operation.Env.Instances], it asks no target, and includes a standby that has never been active.
func (s *Session) storedPeers(ctx context.Context, target mq.Target) ([]mq.Target, error) {
	if s.state.Ledger == nil {
		return nil, nil
	}
	watch, err := s.state.Ledger.Watch(context.WithoutCancel(ctx), target.Name) // a run that is cut short still reports
	if err != nil {
		return nil, fmt.Errorf("looking for other instances of %s: %w", target.Name, err)
	}
	var peers []mq.Target
	for _, name := range slices.Sorted(maps.Keys(watch.Peers)) {
		peer := watch.Peers[name]
		if !peer.IsClone && (watch.Activity.QMID == "" || watch.Activity.QMID == peer.QMID) {
			peers = append(peers, instanceNamed(name, target))
		}
	}
	return peers, nil
}

// isOnOtherHost reports whether a configured target is local to another host.
func (s *Session) isOnOtherHost(name string) bool {
	t, ok := s.Config.Target(name)
	if !ok || t.Connection == nil || t.Connection.Kind != localKind {
		return false
	}
	host, _ := t.Connection.Settings.Get("host").(string)
	return checkTargetHost(t.Target, host) != nil
}

func (o otherTargets) UnsharedPolicy(name string, own mq.Target) string {
	i := slices.IndexFunc(o.targets.all, func(t mq.Target) bool { return t.Name == name })
	if i < 0 {
		return ""
	}
	ownRules := o.bindingRules(own)
	for _, c := range o.bindingRules(o.targets.all[i]) {
		if !slices.ContainsFunc(ownRules, func(other run.Constraint) bool { return other.Rule == c.Rule }) {
			return c.Policy
		}
	}
	return ""
}

// bindingRules returns the rules of the tasks that keep the target's log from any deletion.
func (s *Session) bindingRules(target mq.Target) []run.Constraint {
	target = s.withWindows([]mq.Target{target})[0] // a run has added its promises, which a task would inherit
	rules := s.retentionConstraints(target)
	for _, w := range s.bindingWindows(target) {
		rules = append(rules, run.ConstraintOf(w.Policy, w.Task))
	}
	return rules
}
