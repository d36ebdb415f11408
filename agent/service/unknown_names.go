package service

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// withoutNamesInLedger drops the names of retired targets, and of those that were run from a transcript
// or an estate. No configuration lists such targets. l may be nil. If it cannot be read, the names stay.
func withoutNamesInLedger(ctx context.Context, l *ledger.Ledger, config *policies.Configuration, names []policies.UnknownName) []policies.UnknownName {
	if l == nil {
		return names
	}
	return slices.DeleteFunc(slices.Clone(names), func(n policies.UnknownName) bool {
		var candidates []record.Watch
		if name, isExact := n.ExactName(); isExact {
			watch, _ := l.Watch(ctx, name)
			candidates = append(candidates, watch)
		} else {
			watches, _ := l.Watches(ctx)
			candidates = slices.Collect(maps.Values(watches))
		}
		return slices.ContainsFunc(candidates, func(w record.Watch) bool {
			isKnown := w.Target != "" && (w.Retired != nil || !w.Managed) && n.Matches(mq.Target{Name: w.Target, Platform: w.Platform})
			return isKnown && !wasRenamed(ctx, l, config, w)
		})
	})
}

// wasRenamed reports whether the queue manager of a former target is now configured under another label.
// What a policy says of the old label was then meant for the new one. Instances and clones are peers.
func wasRenamed(ctx context.Context, l *ledger.Ledger, config *policies.Configuration, former record.Watch) bool {
	return former.Activity.QMID != "" && slices.ContainsFunc(config.Targets, func(t policies.Target) bool {
		if t.ManagerName() != cmp.Or(former.Manager, former.Target) {
			return false
		}
		watch, _ := l.Watch(ctx, t.Name)
		_, isPeer := watch.Peers[former.Target]
		return watch.Activity.QMID == former.Activity.QMID && !isPeer
	})
}

// unknownNamesOf returns the unknown names of some policies. It opens the ledger only if the
// configuration does not know a name.
func (s *Service) unknownNamesOf(ctx context.Context, config *policies.Configuration, list []policies.Policy) []policies.UnknownName {
	names := config.UnknownNames(list)
	if len(names) == 0 {
		return nil
	}
	l := s.openOptionalLedger(ctx)
	defer s.CloseLedger(l)
	return withoutNamesInLedger(ctx, l, config, names)
}

// checkNames returns the unknown names of a configuration as [policies.Diagnostics], or nil.
func (s *Service) checkNames(ctx context.Context, config *policies.Configuration) error {
	var diags policies.Diagnostics
	for _, n := range s.unknownNamesOf(ctx, config, config.Policies) {
		diags = append(diags, n.Diagnostic())
	}
	if len(diags) == 0 {
		return nil
	}
	return InvalidError(diags)
}

// WarnUnknownNames logs the unknown names of some policies.
func (s *Service) WarnUnknownNames(ctx context.Context, config *policies.Configuration, list []policies.Policy) {
	for _, f := range findingsOfNames(s.unknownNamesOf(ctx, config, list)) {
		s.Log.Warn("configuration", "warning", f.Message)
	}
}

// findNamesOutsideConfig sets [Session.namesOutsideConfig].
func (s *Session) findNamesOutsideConfig() {
	external := slices.DeleteFunc(slices.Clone(s.Policies), func(p policies.Policy) bool { return !p.External })
	s.namesOutsideConfig = s.Config.UnknownNames(slices.Concat(s.Config.Policies, external), s.targets.all...)
}

// unknownNames asks the ledger each time, because an agent goes on running while a target is retired.
func (s *Session) unknownNames(ctx context.Context, isWanted func(policies.UnknownName) bool) []policies.UnknownName {
	wanted := slices.DeleteFunc(slices.Clone(s.namesOutsideConfig), func(n policies.UnknownName) bool { return !isWanted(n) })
	return withoutNamesInLedger(ctx, s.state.Ledger, s.Config, wanted)
}

func isNameOf(n policies.UnknownName, p policies.Policy) bool {
	return n.Policy == p.Name && n.At.File == p.At.File
}

// unknownNameFindings is part of [fleet.Config.SetupFindings].
func (s *Session) unknownNameFindings(ctx context.Context) []finding.Finding {
	isSelected := func(n policies.UnknownName) bool {
		return slices.ContainsFunc(s.wholeSession().Policies, func(p policies.Policy) bool { return isNameOf(n, p) })
	}
	names := slices.DeleteFunc(s.unknownNames(ctx, isSelected), func(n policies.UnknownName) bool { return !n.StopsRemoval() && s.hasLost(ctx, n) })
	return findingsOfNames(names)
}

// hasLost reports whether a name is that of a target which has left the configuration of this host. The
// status reports that target itself.
func (s *Session) hasLost(ctx context.Context, n policies.UnknownName) bool {
	name, isExact := n.ExactName()
	if _, isConfigured := s.Config.Target(name); isConfigured || !isExact || s.state.Ledger == nil {
		return false
	}
	watch, _ := s.state.Ledger.Watch(ctx, name)
	host, _ := os.Hostname() // as in the ledger, even if that is empty
	return watch.Managed && watch.Retired == nil && (watch.Host == host || !s.state.Ledger.IsShared())
}

// warnUnknownTargets logs the unknown names in "targets", because no report of a run shows them.
func (s *Session) warnUnknownTargets(ctx context.Context) {
	for _, f := range s.unknownNameFindings(ctx) {
		if !f.BlocksDeletion {
			s.Log.Warn("configuration", "warning", f.Message)
		}
	}
}

// suspensions implements [run.Config.Suspensions].
//
// A mistyped label also stops the other policies on a target. The block may have been meant for that
// target, and they would have had to keep what it keeps.
func (s *Session) suspensions(ctx context.Context, own policies.Policy, target mq.Target) []finding.Finding {
	return findingsOfNames(s.unknownNames(ctx, func(n policies.UnknownName) bool {
		bindsOthers := func(p policies.Policy) bool { return isNameOf(n, p) && s.bindsOthers(p, target) }
		return n.StopsRemoval() && isNameOf(n, own) || n.Use == policies.AsLabel && slices.ContainsFunc(s.knownPolicies(), bindsOthers)
	}))
}

// bindsOthers reports whether a recovery window of a policy would bind every task on a target; see
// [Session.bindingWindows].
func (s *Session) bindsOthers(policy policies.Policy, target mq.Target) bool {
	return slices.ContainsFunc(tasksOn(target, policy), func(t policies.Task) bool {
		return t.UsesStrategy() && (policy.ModeOf(t) == policies.Apply || len(constraintsInModeApply(s.Config.Policies, target)) == 0)
	})
}

// pruneSuspension returns the value of prune.Options.Suspension. A prune obeys the recovery window of
// every task on a target, whatever its mode, so it stops for a mistake in any of their policies.
func (s *Session) pruneSuspension(ctx context.Context, target mq.Target) string {
	names := s.unknownNames(ctx, func(n policies.UnknownName) bool {
		if !n.StopsRemoval() {
			return false
		}
		peers, err := s.storedPeers(ctx, target)
		return err != nil || slices.ContainsFunc(append(peers, target), func(t mq.Target) bool {
			return slices.ContainsFunc(s.knownPolicies(), func(p policies.Policy) bool { return isNameOf(n, p) && len(tasksOn(t, p)) > 0 })
		})
	})
	if len(names) == 0 {
		return ""
	}
	return findingsOfNames(names)[0].Message
}

func findingsOfNames(names []policies.UnknownName) (findings []finding.Finding) {
	for _, n := range names {
		f := finding.New(finding.UnknownTarget, "policy %s removes no log, because %q in %s matches no target", n.Policy, n.Text, n.Use)
		if !n.StopsRemoval() {
			f = finding.New(finding.UnknownTarget, "%q in the targets of policy %s matches no target, so a target may be left out", n.Text, n.Policy)
			f.BlocksDeletion = false
		}
		findings = append(findings, f.About(n.Policy+"/"+n.Text).WithRemedy("%s", n.Advice()))
	}
	return findings
}
