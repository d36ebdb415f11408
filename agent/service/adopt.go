package service

import (
	"context"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/policies"
)

// AdoptCopies finds the unauthenticated copies and documents in the stores with a key. With apply,
// it verifies and authenticates them. It fails if there is a ledger that it cannot read, because
// that may contradict a copy.
func (s *Service) AdoptCopies(ctx context.Context, filter CopyFilter, apply bool) (storeadmin.Adoption, error) {
	sess, err := s.openStores(ctx, filter, withLedger)
	if err != nil {
		return storeadmin.Adoption{}, err
	}
	defer sess.close()
	if sess.state.Ledger == nil {
		s.Log.Warn("there is no ledger to compare the copies with; if there should be one, check --state")
	} else if _, err := sess.reopenLedger(ctx, apply); err != nil {
		return storeadmin.Adoption{}, err
	}
	return sess.stores().Adopt(ctx, filter.Store, apply)
}

// acceptUnauthenticated lets a restore use the copies that an adoption would accept: on request,
// or if nothing could confirm a copy, because the store has only a recovery key and the ledger
// does not know the target. The manifests have no say in that, because a forger controls them.
func (s *Session) acceptUnauthenticated(ctx context.Context, target string, isRequested bool) {
	isKnown := false
	if s.state.Ledger == nil {
		s.Log.Warn("without the ledger's checksums, a forged copy in a store without a key is not detected")
	} else {
		isKnown, _ = s.state.Ledger.HasObserved(ctx, target) // a damaged ledger confirms nothing
	}
	for _, block := range s.Config.Stores {
		catalog, ok := s.state.Stores[block.Name].(store.Catalog)
		if ok && (isRequested || !isKnown && hasOnlyRecoveryKey(block)) {
			s.Log.Warn("copies that the ledger does not know are not authenticated; anyone who can write to the store may have forged them", "store", block.Name)
			s.state.Stores[block.Name] = catalog.AcceptUnauthenticated()
		}
	}
}

func hasOnlyRecoveryKey(block policies.Store) bool {
	settings, err := policies.DecodeConfig(block.Settings, storeSchemas()[block.Kind])
	if err != nil {
		return false
	}
	keys, err := parseKeys(block, settings)
	return err == nil && keys.IsRecoveryOnly()
}
