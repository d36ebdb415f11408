package run

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/guard"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
)

// Eligibility is the result of checking whether one segment may be deleted.
type Eligibility struct {
	Target   string    `json:"target"`
	Segment  string    `json:"segment"`
	Eligible bool      `json:"eligible"`
	Reason   string    `json:"reason"`
	Observed time.Time `json:"observed"` // by the target's clock; zero if unknown
}

// Eligible takes a fresh snapshot of the target's log and checks whether one segment,
// given as NAME or (on IBM i) LIBRARY/NAME, may be deleted. Each constraint is the
// retention rule of one task, and all of them must permit the deletion. It calls no
// plugin.
//
// Missing or contradictory data makes the segment ineligible, with a reason. An error is
// returned only if the connection or the ledger fails, or the context ends.
func Eligible(ctx context.Context, env operation.Env, target mq.Target, constraints []Constraint, segment string) (Eligibility, error) {
	result := Eligibility{Target: target.Name, Segment: segment}
	reader, err := env.Gate.Reader(ctx, target)
	if err != nil {
		return result, err
	}
	defer func() { _ = reader.Close() }() // nothing was written
	snap, err := snapshot.Take(ctx, reader, target, platform.Retention{})
	if err != nil {
		return result, err
	}
	for _, inv := range snap.Inventories {
		result.Observed = inv.Observed
	}
	misplaced, err := env.CheckLocation(ctx, target, snap)
	if err != nil {
		return result, err
	}
	if len(misplaced) > 0 {
		result.Reason = misplaced[0].Message
		return result, nil
	}
	result.Eligible, result.Reason = guard.IsEligible(snap, constraints, segment)
	return result, nil
}
