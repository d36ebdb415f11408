package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// RetireRequest is the input of [Service.Retire].
type RetireRequest struct {
	Target     string
	Apply      bool // otherwise it is a dry run, unless Undo is set
	KeepCopies bool // only stop listing the target
	Undo       bool
}

// RetireResult is the result of [Service.Retire].
type RetireResult struct {
	Target string           `json:"target"`
	DryRun bool             `json:"dry_run"`
	Copies []prune.Decision `json:"copies"`
	// Unconfirmed says why the target could not be asked whether the queue manager is gone.
	Unconfirmed  string `json:"unconfirmed,omitempty"`
	ConfiguredAt string `json:"configured_at,omitempty"` // FILE:LINE, if it is still in the configuration
	// HasScheduledPrune is set if the policies make an agent or an apply delete all the marked copies.
	HasScheduledPrune bool `json:"has_scheduled_prune,omitempty"`
}

// Retire stops listing a target whose queue manager was deleted, and starts the grace period of
// its copies. Its history stays. It may return copies together with an error.
func (s *Service) Retire(ctx context.Context, r RetireRequest) (RetireResult, error) {
	result := RetireResult{Target: withoutPlatform(r.Target), DryRun: !r.Apply && !r.Undo}
	flags := noTargets | withLedger
	if r.Undo {
		flags |= emergency
	}
	sess, err := s.open(ctx, Selection{}, flags)
	if err != nil {
		return result, err
	}
	defer sess.close()
	retiree, err := sess.findRetiree(ctx, result.Target)
	if err != nil {
		return result, err
	}
	result.ConfiguredAt = retiree.configuredAt
	hasMoved := sess.isOnOtherHost(result.Target) && !sess.Config.Ledger.IsShared() // its new host has another ledger
	if r.KeepCopies && retiree.configuredAt != "" && !hasMoved {
		return result, InvalidErrorf("%s is still in the configuration, at %s; remove it there first", result.Target, retiree.configuredAt)
	}
	if !r.Undo && !r.KeepCopies {
		result.Unconfirmed, err = sess.askIfDeleted(ctx, retiree)
		if err != nil {
			return result, err
		}
	}
	mode, err := sess.reopenLedger(ctx, !result.DryRun)
	if err != nil {
		return result, err
	}
	options := sess.retireOptions(retiree, mode)
	switch {
	case r.Undo:
		result.Copies, err = prune.Unretire(ctx, options)
	case r.KeepCopies:
		result.Copies, err = prune.RetireKeepingCopies(ctx, options)
	default:
		result.Copies, err = prune.Retire(ctx, options)
		result.HasScheduledPrune = !slices.ContainsFunc(result.Copies, func(d prune.Decision) bool {
			return !d.DeleteAfter.IsZero() && !sess.hasScheduledPrune(ctx, d.Copy.Store, result.Target)
		})
	}
	if err == nil && r.Apply && !r.Undo { // no command could clear them any more
		err = sess.state.Ledger.ReplaceAlarms(ctx, func(old ledger.Alarm) bool { return old.Target == result.Target }, nil)
	}
	return result, ClassifyLedgerError(err)
}

// RetiredTargets returns the names of the retired targets. Without a ledger, there are none.
func (s *Service) RetiredTargets(ctx context.Context) ([]string, error) {
	l, err := s.openLedgerReadOnly(ctx)
	if err != nil || l == nil {
		return nil, err
	}
	defer s.CloseLedger(l)
	watches, err := l.RetiredWatches(ctx)
	return slices.Sorted(maps.Keys(watches)), ClassifyLedgerError(err)
}

// hasScheduledPrune reports whether a policy prunes a store once the retired target has left the
// configuration. It does so only as part of the prune of another target.
func (s *Session) hasScheduledPrune(ctx context.Context, storeName, retired string) bool {
	for _, t := range s.Config.Targets {
		prunes := func(p policies.Policy) bool { return p.Prunes(t.Target, storeName) }
		if t.Name != retired && slices.ContainsFunc(s.Config.Policies, prunes) && s.whyAllCopiesStay(ctx, t.Target, "") == "" {
			return true
		}
	}
	return false
}

// reopenLedger makes the attached ledger writable for an apply, and returns the mode.
func (s *Session) reopenLedger(ctx context.Context, apply bool) (connect.Mode, error) {
	if !apply {
		return connect.Plan, nil
	}
	writable, err := s.OpenLedger(ctx)
	if err != nil {
		return connect.Plan, err
	}
	s.close()
	s.AttachLedger(writable)
	return connect.Apply, nil
}

// retiree is a target that is retired, or is about to be.
type retiree struct {
	mq.Target
	configuredAt string // empty if only the ledger knows it
	estate       string // whose clock it follows, if it was simulated
}

func (s *Session) findRetiree(ctx context.Context, name string) (retiree, error) {
	l := s.state.Ledger
	if l == nil {
		return retiree{}, s.noLedgerError()
	}
	watch, err := l.Watch(ctx, name)
	if err != nil {
		return retiree{}, ClassifyLedgerError(err)
	}
	if watch.Target == "" {
		return retiree{}, InvalidErrorf("the ledger in %s has no target %q; %s", l.Location(), name,
			cmp.Or(suggestRecordedTarget(ctx, l, name), "mqhk status lists the targets"))
	}
	found := retiree{estate: watch.Estate}
	if t, ok := s.Config.Target(name); ok && t.Connection != nil {
		found.Target = t.Target
		found.configuredAt = fmt.Sprint(t.At)
		return found, nil
	}
	found.Target = mq.Target{Name: name, Platform: watch.Platform}
	manager, err := l.QueueManagerOf(ctx, name)
	found.Manager = cmp.Or(watch.Manager, manager)
	return found, ClassifyLedgerError(err)
}

// askIfDeleted returns an error if the queue manager still exists. A stopped one needs its
// copies as much as a running one. If the target cannot be asked, the result says why.
func (s *Session) askIfDeleted(ctx context.Context, r retiree) (unconfirmed string, _ error) {
	if r.configuredAt == "" {
		return "it is not in the configuration", nil
	}
	probe := s.Only(r.Target)
	var err error
	probe.targets, err = s.resolveTargets(ctx, s.Config, Source{}.selecting(r.Name), deferRemoteErrors)
	if err != nil {
		return "", err
	}
	if err := probe.skipOtherHosts(nil); err != nil {
		return "", err
	}
	err = probe.Query(ctx, func(ctx context.Context, querier mq.Querier) error {
		return prune.CheckDeleted(ctx, querier, r.Target)
	})
	switch {
	case errors.Is(err, prune.ErrExists):
		return "", failedError(fmt.Errorf("%w; delete the queue manager first or, if it lives on, "+
			"remove it from the configuration at %s and retire it with --keep-copies", err, r.configuredAt))
	case err != nil:
		return err.Error(), ctx.Err()
	}
	return "", nil
}

// retireOptions returns options that have no connection.
func (s *Session) retireOptions(r retiree, mode connect.Mode) prune.Options {
	offline := s.Only(r.Target)
	offline.targets = targetSet{}
	env := offline.RunOptions(mode).Env
	env.Clock = func(context.Context, mq.Target) (time.Time, error) { return timeOf(r.estate), nil }
	return prune.Options{Env: env, Target: r.Target, ReadsAnything: s.readsAnythingIn, SameName: s.sameName(r.Target), CheckConfig: s.checkConfig}
}

// sameName returns the value of prune.Options.SameName.
func (s *Session) sameName(target mq.Target) []string {
	var names []string
	for _, t := range s.Config.Targets {
		if t.Name != target.Name && t.Platform == target.Platform && t.ManagerName() == target.ManagerName() {
			names = append(names, t.Name)
		}
	}
	return names
}

// timeOf returns the time of an estate or, if there is none, of this machine.
func timeOf(estate string) time.Time {
	if estate != "" {
		if now, err := simconn.ReadTime(estate); err == nil {
			return now
		}
	}
	return time.Now()
}

// errNotRetired means that an ordinary prune applies to a target.
var errNotRetired = errors.New("the target is not retired")

// pruneRetired is [Service.Prune] for a target that may be retired.
func (s *Service) pruneRetired(ctx context.Context, name, storeName string, apply bool) ([]prune.Decision, error) {
	sess, err := s.openStores(ctx, CopyFilter{Store: storeName}, withLedger)
	if err != nil {
		return nil, err
	}
	defer sess.close()
	if sess.state.Ledger == nil {
		return nil, errNotRetired
	}
	watch, err := sess.state.Ledger.Watch(ctx, name)
	if err != nil {
		return nil, ClassifyLedgerError(err)
	}
	if watch.Retired == nil {
		return nil, errNotRetired
	}
	mode, err := sess.reopenLedger(ctx, apply)
	if err != nil {
		return nil, err
	}
	decisions, err := sess.pruneRetiree(ctx, name, mode, prune.Options{Store: storeName, CheckConfig: sess.checkConfig})
	if err == nil && apply {
		sess.logPrune(ctx, ledger.Prune{Target: name, Store: storeName, IsRetired: true})
	}
	return decisions, ClassifyLedgerError(err)
}

// pruneRetiree uses the fields Store, Policy and CheckConfig of request.
func (s *Session) pruneRetiree(ctx context.Context, name string, mode connect.Mode, request prune.Options) ([]prune.Decision, error) {
	r, err := s.findRetiree(ctx, name)
	if err != nil {
		return nil, err
	}
	if request.Store != "" && !s.readsAnythingIn(ctx, r.Target, request.Store) { // the prune of another store must not depend on its stores
		return nil, nil
	}
	unconfirmed, err := s.askIfDeleted(ctx, r)
	if errors.Is(err, prune.ErrExists) { // it is back or has a successor, and its next watch ends the retirement
		return nil, errNotRetired
	} else if err != nil {
		return nil, err
	}
	if unconfirmed != "" && r.configuredAt != "" {
		s.Log.Warn("cannot confirm that the retired queue manager was deleted", "target", name, "err", unconfirmed)
	}
	options := s.retireOptions(r, mode)
	options.Store = request.Store
	options.Policy = request.Policy
	options.CheckConfig = request.CheckConfig
	decisions, err := prune.RunRetired(ctx, options)
	if err == nil && mode == connect.Apply {
		s.replaceRetiredAlarm(ctx, name, request.Store)
	}
	return decisions, err
}

// pruneSelectedRetired is part of a policy's prune, because no task matches a target that has left the
// configuration. A failure is a warning in the record of that prune, and the next tries again.
func (s *Session) pruneSelectedRetired(ctx context.Context, scheduled prune.Options) []record.Prune {
	var results []record.Prune
	l := s.state.Ledger
	watches, err := l.RetiredWatches(ctx)
	if err != nil {
		s.Log.Warn("cannot prune the copies of retired targets", "err", err)
	}
	scheduled.Policy = scheduled.Record.Targets[0].Policy
	for _, name := range slices.Sorted(maps.Keys(watches)) {
		watch := watches[name]
		isSelected := s.selection.includesRetired(mq.Target{Name: name, Platform: watch.Platform})
		if !isSelected || !prune.IsRetiredPruneDue(scheduled.Env, watch, timeOf(watch.Estate)) {
			continue
		}
		decisions, err := s.pruneRetiree(ctx, name, connect.Apply, scheduled)
		results = append(results, countCopies(name, decisions)...)
		switch {
		case err == nil, errors.Is(err, errNotRetired), errors.As(err, new(*ledger.LeaseHeldError)):
		case errors.Is(err, prune.ErrStillNeeded):
			s.Log.Info("keeping the copies of a retired target", "target", name, "reason", err)
		default:
			f := finding.New(finding.ActionFailed, "the copies of the retired target %s were not pruned: %v", name, err).About(name).
				WithSeverity(finding.Warning).WithRemedy("%s", monitor.PruneRemedy(name, scheduled.Store))
			result := &scheduled.Record.Targets[0]
			result.Findings = append(result.Findings, f)
		}
	}
	return results
}

// includesRetired reports whether a retired target would be selected if it were still configured.
func (s Selection) includesRetired(target mq.Target) bool {
	if s.Source != (Source{}) {
		return false
	}
	selected, _ := selectTargets([]mq.Target{target}, s.Targets) // the other patterns are for other targets
	return len(selected) > 0
}

// RetiredAgent is the result of [Service.RetireAgent].
type RetiredAgent struct {
	Host       string   `json:"host"`
	Unattended []string `json:"unattended"` // its targets that are not retired, and that no running agent has
}

// RetireAgent removes the stopped and lost agents of a host from the ledger. It is an error if
// the ledger has none.
func (s *Service) RetireAgent(ctx context.Context, host string) (RetiredAgent, error) {
	result := RetiredAgent{Host: host, Unattended: []string{}}
	isKnown := false
	err := s.updateLedger(ctx, func(l *ledger.Ledger) error {
		retiredTargets, err := l.RetiredWatches(ctx)
		if err != nil {
			return err
		}
		retired, err := l.RetireAgents(ctx, host)
		if err != nil {
			return err
		}
		isKnown = len(retired) > 0
		for _, a := range retired {
			for _, target := range a.Unattended {
				if retiredTargets[target].Retired == nil {
					result.Unattended = append(result.Unattended, target)
				}
			}
		}
		return nil
	})
	if err == nil && !isKnown {
		err = InvalidErrorf("the ledger has no stopped or lost agent on %q; mqhk status lists the agents. "+
			"Stop a running agent first; one that was killed counts as lost after two minutes", host)
	}
	return result, err
}
