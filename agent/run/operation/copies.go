package operation

import (
	"context"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// StoredCopies returns the target's copies in all stores. It skips what cannot be read,
// because every observation of the target reports that.
func (e Env) StoredCopies(ctx context.Context, target mq.Target) []store.Entry {
	var entries []store.Entry
	for _, name := range slices.Sorted(maps.Keys(e.Backends)) {
		catalog, ok := e.Backends[name].(store.Catalog)
		if !ok {
			continue
		}
		for entry, err := range catalog.Entries(ctx, target.ManagerName()) {
			if err == nil {
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

// MarkedButNeeded returns the copies that a prune has marked although snap requires them.
func (e Env) MarkedButNeeded(ctx context.Context, target mq.Target, snap snapshot.Snapshot) []store.Entry {
	return slices.DeleteFunc(e.StoredCopies(ctx, target), func(entry store.Entry) bool {
		return entry.DeleteAfter.IsZero() || !snap.NeedOf(entry.Copy).Required
	})
}

// Unmark removes the mark of a prune from a copy, if it has one.
func (e Env) Unmark(ctx context.Context, c recovery.Copy) error {
	if pruner, ok := e.Backends[c.Store].Pruner(); ok {
		return pruner.Unmark(ctx, c)
	}
	return nil
}

// UnmarkAll unmarks as many of the copies as it can, and returns the first error.
func (e Env) UnmarkAll(ctx context.Context, entries []store.Entry) (err error) {
	for _, entry := range entries {
		if unmarkErr := e.Unmark(ctx, entry.Copy); err == nil {
			err = unmarkErr
		}
	}
	return err
}
