package service

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Adoption is the result of [Service.AdoptCopies].
type Adoption struct {
	Copies   []AdoptedCopy `json:"copies"`
	Problems []string      `json:"problems"` // missing stores and unreadable manifests
}

// AdoptedCopy is the outcome for one copy or version of a document.
type AdoptedCopy struct {
	Copy
	Outcome   sdk.State `json:"outcome"`   // planned, done or failed
	Confirmed bool      `json:"confirmed"` // the ledger has its checksum
}

// AdoptCopies finds the unauthenticated copies and documents in the stores with a key. With apply,
// it verifies and authenticates them. It fails if there is a ledger that it cannot read, because
// that may contradict a copy.
func (s *Service) AdoptCopies(ctx context.Context, filter CopyFilter, apply bool) (Adoption, error) {
	sess, err := s.openStores(ctx, filter, withLedger)
	if err != nil {
		return Adoption{}, err
	}
	defer sess.close()
	if sess.state.Ledger == nil {
		s.Log.Warn("there is no ledger to compare the copies with; if there should be one, check --state")
	} else if _, err := sess.reopenLedger(ctx, apply); err != nil {
		return Adoption{}, err
	}
	list := sess.listCopies(ctx, filter.Store)
	sess.addDocuments(ctx, &list, filter.Store)
	copies := slices.DeleteFunc(slices.Concat(list.Copies, list.Documents), func(c Copy) bool {
		return !c.Unauthenticated && !errors.Is(c.problem, store.ErrAltered)
	})
	var total int64
	for _, c := range copies {
		total += c.Bytes
	}
	meter := s.Hooks.Progress.Start("adopting", total, progress.Bytes)
	defer meter.Finish()
	result := Adoption{Copies: []AdoptedCopy{}, Problems: list.Problems}
	for _, c := range copies {
		result.Copies = append(result.Copies, adoptCopy(ctx, c, apply))
		meter.Add(c.Bytes)
		if err := ctx.Err(); err != nil {
			return result, err
		}
	}
	return result, nil
}

func adoptCopy(ctx context.Context, c Copy, apply bool) AdoptedCopy {
	result := AdoptedCopy{Copy: c, Outcome: sdk.Planned, Confirmed: c.isConfirmed}
	result.Problem = ""
	err := c.problem
	if apply {
		err = c.catalog.Adopt(ctx, c.stored)
	}
	switch {
	case err != nil && !errors.Is(err, store.ErrUnauthenticated):
		result.Outcome = sdk.Failed
		result.Problem = err.Error()
	case apply:
		result.Outcome = sdk.Done
		result.Unauthenticated = false
	}
	return result
}

// warnOfUnauthenticated logs the stores whose copies are usable only as long as the ledger is.
func (s *Session) warnOfUnauthenticated(list CopyList) {
	warned := make(map[string]bool)
	for _, c := range slices.Concat(list.Copies, list.Documents) {
		if c.Unauthenticated && c.Problem == "" && !warned[c.Store] {
			warned[c.Store] = true
			s.Log.Warn("some copies match the ledger, but are not authenticated", "store", c.Store, "remedy", store.AdoptionAdvice(c.Store))
		}
	}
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
