package platform

import (
	"context"

	"github.com/mqhk/mqhk/core/mq"
)

// Recorder passes queries on to a querier, and keeps MQ's reply for the second opinion, which sends
// no query of its own.
//
// An observation reads the recovery points before and after it lists the segments. The recorder keeps
// the first reply, because recovery points only move forward, so the first protects more log.
type Recorder struct {
	mq.Querier
	// Selects reports whether a query asks for the recovery points.
	Selects func(mq.Query) bool
	// Reply is the body of the first response to a selected query, or nil if there was none.
	Reply []byte
}

// Query implements [mq.Querier].
func (r *Recorder) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	response, err := r.Querier.Query(ctx, q)
	if err == nil && r.Selects(q) && r.Reply == nil {
		r.Reply = response.Body
	}
	return response, err
}
