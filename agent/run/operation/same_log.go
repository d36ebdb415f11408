package operation

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// SameLogs tells one operation which other targets have the same log as each of its targets; see
// [record.Watch.HasSameLog]. The operation reads what the ledger knows about the log under all these
// names, and records what it learns under all of them too. A failover then loses none of that knowledge.
//
// The answer for a target does not change during the operation. Otherwise the operation could replace
// knowledge of another target that it has not read. A nil *SameLogs finds no targets.
type SameLogs struct {
	env Env

	mu    sync.Mutex
	found map[string]sameLog // by target
}

// sameLog names the other targets that have the log of one target, and those that may have it.
type sameLog struct{ known, inDoubt []string }

// NewSameLogs returns a SameLogs that uses only the ledger, the clocks, the log and the other targets of env.
func NewSameLogs(env Env) *SameLogs {
	return &SameLogs{env: env, found: map[string]sameLog{}}
}

// Find returns the names of the other targets that have the log of target. querier reads target.
func (s *SameLogs) Find(ctx context.Context, querier mq.Querier, target mq.Target) []string {
	return s.find(ctx, querier, target).known
}

func (s *SameLogs) find(ctx context.Context, querier mq.Querier, target mq.Target) sameLog {
	found, isKnown := s.lookUp(target.Name)
	if s == nil || isKnown {
		return found
	}

	found = s.env.findSameLog(ctx, querier, target)

	s.mu.Lock()
	defer s.mu.Unlock()
	if _, isKnown := s.found[target.Name]; !isKnown { // two tasks may have asked at the same time
		s.found[target.Name] = found
	}
	return s.found[target.Name]
}

// Found returns what [SameLogs.Find] has returned for the named target, or nil if it was not called.
func (s *SameLogs) Found(name string) []string {
	found, _ := s.lookUp(name)
	return found.known
}

func (s *SameLogs) lookUp(name string) (found sameLog, isKnown bool) {
	if s == nil {
		return sameLog{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	found, isKnown = s.found[name]
	return found, isKnown
}

// SameLog returns the other targets with the log of the named one. If the operation has not looked at
// that target, the stored watches decide.
func (e Env) SameLog(ctx context.Context, name string) ([]string, error) {
	if found, isKnown := e.SameLogs.lookUp(name); isKnown || e.Ledger == nil {
		return found.known, nil
	}
	return e.Ledger.SameLog(ctx, name)
}

// Instances returns the other targets that have the log of target, or may have it.
// Whatever their settings keep must be kept.
func (e Env) Instances(ctx context.Context, target mq.Target) ([]Instance, error) {
	if e.OtherTargets == nil || e.Ledger == nil {
		return nil, nil
	}
	found, isKnown := e.SameLogs.lookUp(target.Name)
	if !isKnown && len(e.relatedWatches(ctx, target, e.LastWatch(ctx, target.Name))) > 0 {
		err := e.Observe(ctx, target, func(cache *querycache.Cache) error {
			found = e.SameLogs.find(ctx, cache.Source(), target)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	var instances []Instance
	for _, name := range slices.Concat(found.known, found.inDoubt) {
		if instance, ok := e.OtherTargets.Instance(name, target); ok {
			// A site often leaves a clone alone on purpose, and that must not fill the disk of production.
			instance.IsLeftAlone = instance.IsLeftAlone && slices.Contains(found.known, name)
			instances = append(instances, instance)
		}
	}
	return instances, nil
}

// Holds returns the ledger's holds on the log of the named target, including expired ones.
func (e Env) Holds(ctx context.Context, name string) ([]ledger.Hold, error) {
	sameLog, err := e.SameLog(ctx, name)
	if err != nil {
		return nil, err
	}
	return e.Ledger.Holds(ctx, name, sameLog...)
}

// Notes returns the ledger's active notes on the log of the named target.
func (e Env) Notes(ctx context.Context, name string) ([]ledger.Note, error) {
	sameLog, err := e.SameLog(ctx, name)
	if err != nil {
		return nil, err
	}
	return e.Ledger.Notes(ctx, name, sameLog...)
}

// MergeSidecar is [ledger.Ledger.Merge] for the log of the named target.
func (e Env) MergeSidecar(ctx context.Context, name string, sidecar ledger.Sidecar) (ledger.Sidecar, error) {
	sameLog, err := e.SameLog(ctx, name)
	if err != nil {
		return sidecar, err
	}
	return e.Ledger.Merge(ctx, name, sidecar, sameLog...)
}

// findSameLog does not rely on the target's stored watch alone. The first run after a failover comes
// before the watch that shows the QMID of the new active instance, and mqhk plan stores no watch at all.
func (e Env) findSameLog(ctx context.Context, querier mq.Querier, target mq.Target) (found sameLog) {
	own := e.LastWatch(ctx, target.Name)
	own.Target = target.Name
	others := e.relatedWatches(ctx, target, own)
	mayHaveOwnQMID := func(other record.Watch) bool {
		return other.Activity.QMID != "" && !own.Activity.IsOtherManager(other.Activity)
	}
	if len(own.Peers) == 0 && !slices.ContainsFunc(others, mayHaveOwnQMID) {
		return found
	}

	c, err := drivers.For(target).Condition(ctx, querier, target, observe.ConditionRequest{Journal: own.JournalLocation})
	activity := own.Activity
	if err == nil && !c.Standby && c.Start != "" && c.Start != activity.Start {
		activity = record.Activity{QMID: QueryQMID(ctx, querier, target), Start: c.Start}
	}
	own = e.withState(own, instanceState{c, activity}, err == nil)

	others = e.refreshActive(ctx, own, others)
	own.Peers = own.NextPeers(others)
	for _, other := range others {
		if own.HasSameLog(other) {
			found.known = append(found.known, other.Target)
		} else if own.MayHaveSameLog(other) {
			found.inDoubt = append(found.inDoubt, other.Target)
		}
	}
	return found
}

// recordPeers adds what the stored watches show to the peers of a target, and to those of the others.
//
// It must follow the storing of own. The watches of two instances are often made at the same time, and
// the one that is stored last then sees both.
func (e Env) recordPeers(ctx context.Context, target mq.Target, own record.Watch) error {
	others := e.relatedWatches(ctx, target, own)
	if len(others) == 0 && own.SharesLog && e.Ledger.IsShared() { // each host may configure only its own instance
		var err error
		others, err = e.namesakesInLedger(ctx, target)
		if err != nil {
			return err
		}
	}
	others = e.refreshActive(ctx, own, others)
	for name, peer := range own.NextPeers(others) {
		if peer == own.Peers[name] {
			continue
		}
		if err := e.setPeers(ctx, own.Target, name, peer); err != nil {
			return err
		}
	}
	return nil
}

// setPeers stores an entry in the watches of both targets, or removes it if peer is zero. The watch of
// other comes first, so that after an error the next watch of own tries again.
func (e Env) setPeers(ctx context.Context, own, other string, peer record.Peer) error {
	if err := e.Ledger.UpdateWatch(ctx, other, func(watch *record.Watch) { watch.SetPeer(own, peer) }); err != nil {
		return err
	}
	return e.Ledger.UpdateWatch(ctx, own, func(watch *record.Watch) { watch.SetPeer(other, peer) })
}

// relatedWatches returns the stored watches of a target's namesakes, and of the peers with which it
// may have the same log. Those count even if they have left the configuration, because an operator
// often removes the old host after a failover.
func (e Env) relatedWatches(ctx context.Context, target mq.Target, own record.Watch) []record.Watch {
	names := e.namesakes(target)
	for _, name := range own.OtherInstances() {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	var watches []record.Watch
	for _, name := range names {
		watch := e.LastWatch(ctx, name)
		watch.Target = name // it may have no watch yet
		watches = append(watches, watch)
	}
	return watches
}

// namesakesInLedger returns the watches of the other targets whose queue manager has the name of
// target, whichever host has them in its configuration.
func (e Env) namesakesInLedger(ctx context.Context, target mq.Target) ([]record.Watch, error) {
	watches, err := e.Ledger.Watches(ctx)
	if err != nil {
		return nil, err
	}
	var namesakes []record.Watch
	for name, watch := range watches {
		hasSameName := cmp.Or(watch.Manager, name) == target.ManagerName() && watch.Platform == target.Platform
		if hasSameName && name != target.Name && watch.Managed && watch.Retired == nil {
			namesakes = append(namesakes, watch)
		}
	}
	return namesakes, nil
}

// refreshActive returns others with the present state of each target that seems to be active beside own.
// After a failover, such a target is a standby, is stopped or does not answer. Only a clone is active.
func (e Env) refreshActive(ctx context.Context, own record.Watch, others []record.Watch) []record.Watch {
	others = slices.Clone(others)
	for i, other := range others {
		if own.RunsBeside(other) && !own.IsCloneOf(other) {
			state, hasAnswered := e.askState(ctx, other)
			others[i] = e.withState(other, state, hasAnswered)
		}
	}
	return others
}

// withState returns a watch with the fields that decide its peers brought up to date. It is not stored.
func (e Env) withState(watch record.Watch, state instanceState, hasAnswered bool) record.Watch {
	if !hasAnswered || !showsRole(state.Condition) {
		watch.Failures++
		return watch
	}
	watch.At = e.Now()
	watch.Failures = 0
	watch.Findings = state.Findings
	watch.Standby = state.Standby
	watch.SharesLog = state.SharesLog
	watch.Activity = state.activity
	return watch
}

// showsRole reports whether a condition proves that a target is a standby, or has the active instance.
// An instance that hangs during a failover can still be listed as running, but it tells no start time.
func showsRole(c observe.Condition) bool { return c.Standby || c.Start != "" }

// forgetClones lets a target become the standby of those that it has run beside.
func (e Env) forgetClones(ctx context.Context, own record.Watch) error {
	for name, peer := range own.Peers {
		if !peer.IsClone {
			continue
		}
		if err := e.setPeers(ctx, own.Target, name, record.Peer{}); err != nil {
			return err
		}
	}
	return nil
}
