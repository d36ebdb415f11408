package service

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/policies"
)

// limitRemoteStores returns the session's targets and stores, with each remote store limited
// to the targets that use it. A store that cannot be listed blocks deletion, and an outage
// of S3 must not fill the disks of the other targets.
//
// Nothing is limited without policies, because a restore, prune or verification must see
// all copies, or without a ledger, which shows the stores that a target has used.
func (s *Session) limitRemoteStores() (targetSet, map[string]store.Store) {
	if len(s.Policies) == 0 || s.state.Ledger == nil {
		return s.targets, s.state.Stores
	}
	stores, hasRemote := maps.Clone(s.state.Stores), false
	for name, backend := range s.state.Stores {
		remote, ok := backend.(store.Remote)
		if !ok {
			continue
		}
		allPolicies := slices.Concat(s.Policies, SitePolicies(s.Config))
		otherTargets := make(map[string][]string)
		for _, target := range s.targets.list {
			otherTargets[target.ManagerName()] = append(otherTargets[target.ManagerName()], target.Name)
		}
		for _, target := range s.targets.list {
			if hasTaskWithStore(allPolicies, target, name) {
				delete(otherTargets, target.ManagerName())
			}
		}
		stores[name], hasRemote = limitedStore{remote, s.state.Ledger, otherTargets}, true
	}
	if !hasRemote {
		return s.targets, stores
	}
	return s.targets.withAgentState(run.AgentState{Ledger: s.state.Ledger, Stores: stores}), stores
}

func hasTaskWithStore(list []policies.Policy, target mq.Target, storeName string) bool {
	for _, policy := range list {
		for _, task := range policy.Tasks {
			if task.Store == storeName && target.Matches(task.Targets) {
				return true
			}
		}
	}
	return false
}

// limitedStore is a store that is empty, without being contacted, for the queue managers
// that do not use it.
type limitedStore struct {
	store.Catalog
	ledger       *ledger.Ledger
	otherTargets map[string][]string // by queue manager name, the labels of targets whose tasks do not name the store
}

// isUnusedBy reports whether no task of the queue manager names the store, and the ledger
// shows that none of its segments was ever archived there.
func (s limitedStore) isUnusedBy(ctx context.Context, queueManager string) bool {
	labels, ok := s.otherTargets[queueManager]
	return ok && !slices.ContainsFunc(labels, func(label string) bool {
		archived, err := s.ledger.ArchivedTargets(ctx, s.Name(), label)
		return err != nil || len(archived) > 0
	})
}

func (s limitedStore) List(ctx context.Context, queueManager string) iter.Seq2[recovery.Copy, error] {
	if s.isUnusedBy(ctx, queueManager) {
		return func(func(recovery.Copy, error) bool) {}
	}
	return s.Catalog.List(ctx, queueManager)
}

func (s limitedStore) Entries(ctx context.Context, queueManager string) iter.Seq2[store.Entry, error] {
	if s.isUnusedBy(ctx, queueManager) {
		return func(func(store.Entry, error) bool) {}
	}
	return s.Catalog.Entries(ctx, queueManager)
}

func (s limitedStore) CheckExists(ctx context.Context, queueManager string) error {
	if s.isUnusedBy(ctx, queueManager) {
		return nil
	}
	return s.Catalog.CheckExists(ctx, queueManager)
}
