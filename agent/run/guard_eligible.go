package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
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
	result.Eligible, result.Reason = isEligibleByName(snap, constraints, segment)
	return result, nil
}

// isEligibleByName finds a segment in a snapshot by its name, and reports whether it may
// be deleted and why.
func isEligibleByName(snap snapshot.Snapshot, constraints []Constraint, segment string) (bool, string) {
	library, name, qualified := strings.Cut(segment, "/")
	if !qualified {
		library, name = "", segment
	}
	var found []recovery.Segment
	for _, inv := range snap.Inventories {
		for _, s := range inv.Segments {
			if s.ID.Name == name && (library == "" || s.ID.Library == library) {
				found = append(found, s)
			}
		}
	}
	switch {
	case len(found) > 1 && found[0].ID.Library == found[1].ID.Library:
		return false, "it is listed twice"
	case len(found) > 1:
		return false, fmt.Sprintf("%s exists in several libraries; specify LIBRARY/%s", name, name)
	case len(found) == 0:
		return false, strings.TrimSuffix("it is not in the list of segments; "+snap.IncompleteReason(), "; ")
	}
	return isEligible(snap, constraints, found[0])
}

// isEligible reports whether every constraint permits deleting a segment. The reason is
// that of the first constraint that retains the segment, or else the first constraint's
// reason for deleting it.
func isEligible(snap snapshot.Snapshot, constraints []Constraint, segment recovery.Segment) (bool, string) {
	why := ""
	for _, c := range constraints {
		decision := snap.Decide(c.retention())
		var refusal *recovery.Refusal
		if errors.As(recovery.GuardFor(decision).Allow(segment.ID, segment.Fingerprint), &refusal) {
			// NoStrategy means that the refusal does not come from the policy's rule, as
			// when the segment is listed twice, so the policy is not named.
			if refusal.Strategy == recovery.NoStrategy {
				return false, refusal.Explanation
			}
			return false, fmt.Sprintf("policy %s: %s", c.Policy, refusal.Explanation)
		}
		why = cmp.Or(why, verdictReason(decision, segment.ID))
	}
	if why == "" {
		return false, "no policy applies to it"
	}
	return true, why
}

// verdictReason returns the reason for a segment's verdict.
func verdictReason(decision recovery.Decision, id recovery.SegmentID) string {
	for _, manager := range decision.Managers {
		for i, s := range manager.Inventory.Segments {
			if s.ID == id {
				return manager.Verdicts[i].Explanation
			}
		}
	}
	return ""
}
