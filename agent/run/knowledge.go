package run

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
)

// AgentState answers the queries about the agent's own state: STORE from the stores'
// manifests, and HOLD, NOTE and HISTORY from the ledger. Without a ledger or stores, the
// responses have no rows.
type Knowledge /*rename:Knowledge:AgentState*/ struct {
	Ledger *ledger.Ledger // may be nil
	Stores map[string]store.Store
}

// Query answers a query about the agent's state. For any other query it returns
// [mq.NotAnswered].
func (k Knowledge) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	switch {
	case q.Language == mq.Store:
		stores := make([]store.Store, 0, len(k.Stores))
		var missing error
		for _, name := range slices.Sorted(maps.Keys(k.Stores)) {
			stores = append(stores, k.Stores[name])
			missing = errors.Join(missing, k.CheckStore(ctx, name, q.QueueManager))
		}
		body, err := store.Manifests(ctx, stores, q.QueueManager)
		if err := errors.Join(missing, err); err != nil {
			return mq.Answer{Body: body}, &mq.Failed{Question: q, Body: []byte(err.Error())}
		}
		return mq.Answer{Body: body}, nil
	case !q.Language.OfHost():
		return mq.Answer{}, &mq.NotAnswered{Question: q}
	case k.Ledger == nil:
		return mq.Answer{}, nil
	default:
		return k.Ledger.Ask(ctx, q)
	}
}

// CheckStore returns an error wrapping store.ErrMissing if the ledger shows that
// segments of the queue manager (of any, if empty) were archived to the named
// store and their directory is gone. A store that was never used need not exist.
func (k Knowledge) CheckStore(ctx context.Context, name, queueManager string) error {
	catalogue, ok := k.Stores[name].(store.Catalogue)
	if !ok || k.Ledger == nil || queueManager != "" && catalogue.CheckExists(queueManager) == nil {
		return nil
	}
	targets, err := k.Ledger.ArchivedTargets(ctx, name, queueManager)
	for _, target := range targets {
		err = cmp.Or(err, catalogue.CheckExists(target))
	}
	return err
}
