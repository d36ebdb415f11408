package storeadmin

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Adoption is the result of [Stores.Adopt].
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

// Adopt finds the unauthenticated copies and documents in the stores with a key. With apply, it
// verifies and authenticates them.
func (s Stores) Adopt(ctx context.Context, only string, apply bool) (Adoption, error) {
	list := s.List(ctx, only)
	copies := slices.DeleteFunc(slices.Concat(list.Copies, list.Documents), func(c Copy) bool {
		return !c.Unauthenticated && !errors.Is(c.problem, store.ErrAltered)
	})
	var total int64
	for _, c := range copies {
		total += c.Bytes
	}
	meter := s.Progress.Start("adopting", total, progress.Bytes)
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
func (s Stores) warnOfUnauthenticated(list CopyList) {
	warned := make(map[string]bool)
	for _, c := range slices.Concat(list.Copies, list.Documents) {
		if c.Unauthenticated && c.Problem == "" && !warned[c.Store] {
			warned[c.Store] = true
			s.Log.Warn("some copies match the ledger, but are not authenticated", "store", c.Store, "remedy", store.AdoptionAdvice(c.Store))
		}
	}
}
