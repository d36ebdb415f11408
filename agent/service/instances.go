package service

import (
	"context"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run"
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
func (o otherTargets) Instance(name string, own mq.Target) (mq.Target, bool) {
	isConfigured := slices.ContainsFunc(o.targets.all, func(t mq.Target) bool { return t.Name == name })
	hasBlock := slices.ContainsFunc(o.knownPolicies(), func(p policies.Policy) bool { return p.Target == name })
	instance := mq.Target{Name: name, Manager: own.ManagerName(), Platform: own.Platform}
	return o.withWindows([]mq.Target{instance})[0], isConfigured || hasBlock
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
