package guard

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/recovery"
)

// IsEligible finds a segment in a snapshot by NAME or LIBRARY/NAME, and reports whether every
// constraint permits deleting it, and why.
func IsEligible(snap snapshot.Snapshot, constraints []Constraint, segment string) (bool, string) {
	library, name, qualified := strings.Cut(segment, "/")
	if !qualified {
		library = ""
		name = segment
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
	deletesUnlisted := slices.ContainsFunc(constraints, func(c Constraint) bool { return c.Rule.DeletesUnlisted })
	for _, c := range constraints {
		c.Rule.DeletesUnlisted = deletesUnlisted // one task with the permission is enough
		decision := snap.Decide(c.Retention())
		if refusal, ok := errors.AsType[*recovery.Refusal](recovery.GuardFor(decision).Allow(segment.ID, segment.Fingerprint)); ok {
			// NoStrategy means that the refusal does not come from the policy's rule, as
			// when the segment is listed twice, so the policy is not named.
			if refusal.Strategy == recovery.NoStrategy {
				return false, refusal.Explanation
			}
			return false, fmt.Sprintf("%s: %s", c.keeper(), refusal.Explanation)
		}
		if why == "" {
			why = verdictReason(decision, segment.ID)
		}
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
