package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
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
// Missing or contradictory data, a damaged ledger and responses that are older than a positive
// maxAge make the segment ineligible, with a reason. An error is returned
// only if the connection or the ledger fails, or the context ends.
func Eligible(ctx context.Context, env operation.Env, target mq.Target, constraints []Constraint, segment string, maxAge time.Duration) (Eligibility, error) {
	result := Eligibility{Target: target.Name, Segment: segment}
	var retention platform.Retention
	if len(constraints) > 0 {
		retention = constraints[0].Retention()
	}
	target, err := env.WithPromises(ctx, target)
	if err != nil {
		return result, err
	}
	snap, err := env.Snapshot(ctx, target, retention)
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
	result.Eligible, result.Reason = guard.IsEligible(snap, withWindowRules(constraints, target, snap.Inventories), segment)
	if !result.Eligible {
		return result, nil
	}

	var doubt error
	if env.Ledger != nil {
		doubt = env.Ledger.VerifyIncrementally(ctx) // a damaged ledger may have lost a hold
	}
	if doubt == nil && maxAge > 0 {
		doubt = checkAge(result.Observed, maxAge)
	}
	if doubt != nil {
		result.Eligible = false
		result.Reason = doubt.Error()
	}
	return result, nil
}

// withWindowRules returns the constraints with what a missing recovery window, a promise or the last good backup adds to them.
func withWindowRules(constraints []Constraint, target mq.Target, inventories []recovery.Inventory) []Constraint {
	constraints = slices.Clone(constraints)
	var stated time.Duration
	for i, c := range constraints {
		constraints[i].Rule.LacksWindow = target.LacksWindow
		stated = max(stated, c.Rule.RecoveryWindow)
	}
	if cutoff := recovery.CutoffOf(inventories, stated); cutoff.ExceedsStated() && len(constraints) > 0 {
		constraints = append(constraints, constraints[0].ForCutoff(cutoff))
	}
	return constraints
}

// maxClockSkew is how far a target's clock may be ahead of this machine's.
const maxClockSkew = time.Minute

// checkAge returns an error if the time of an observation is unknown, too old or in
// the future.
func checkAge(observed time.Time, maxAge time.Duration) error {
	switch age := time.Since(observed); {
	case observed.IsZero():
		return errors.New("the time of the responses is unknown")
	case age > maxAge:
		return fmt.Errorf("the responses are too old: from %s", observed.Format(time.RFC3339))
	case age < -maxClockSkew:
		return fmt.Errorf("the responses are dated in the future: %s", observed.Format(time.RFC3339))
	}
	return nil
}
