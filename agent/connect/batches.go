package connect

import (
	"context"

	"github.com/mqhk/mqhk/core/queries"
)

type batchesKey struct{}

// ExpectBatches returns a context for the queries of one observation of a log. A reader may send
// them in the given batches, and may ignore them.
func ExpectBatches(ctx context.Context, batches queries.Batches) context.Context {
	return context.WithValue(ctx, batchesKey{}, batches)
}

// ExpectedBatches returns the argument of [ExpectBatches], if there is one.
func ExpectedBatches(ctx context.Context) (queries.Batches, bool) {
	batches, ok := ctx.Value(batchesKey{}).(queries.Batches)
	return batches, ok
}
