package snapshot

import (
	"fmt"

	"github.com/mqhk/mqhk/core/recovery"
)

// Need says whether the observed log needs a stored copy. A copy that is neither required
// nor obsolete may belong to another log, and is left alone.
type Need struct {
	Required bool // a recovery or a hold needs the copy, or may need it
	HeldOnly bool // it is required only by a hold
	Obsolete bool // it belongs to this log, and ends before every required range
	Reason   string
	End      recovery.Position // see [recovery.Place]
}

// NeedOf decides whether a copy is needed. That depends on the required ranges, not on the
// age of the copy (IBM, "Managing log files" and "Taking a backup of queue manager data").
// An obsolete copy may be pruned only if [Snapshot.UnreliableRangesReason] is also empty.
func (snap Snapshot) NeedOf(c recovery.Copy) Need {
	inv := snap.Inventories[0]
	place, isPlaced := snap.Locate(c)
	switch same, _ := snap.Identity.SameLog(c.Incarnation, inv.Incarnation, c.Segment.Name); {
	case !same && !isPlaced:
		return Need{Reason: "it belongs to another log or queue manager of this name"}
	case !inv.HasRecoveryPoints() || len(inv.Segments) == 0:
		return Need{Required: true, Reason: "the log that a recovery needs is unknown"}
	case !isPlaced:
		return Need{Reason: "its position in the log is unknown"}
	}
	need := Need{End: place.End, HeldOnly: true}
	oldest := inv.Required[0]
	for _, r := range inv.Required {
		if r.From == 1 && r.Name == "" { // a range over the whole log also covers what is older than the inventory
			r.From = 0
		}
		if r.From < oldest.From {
			oldest = r
		}
		if r.From <= place.End {
			need.Required, need.HeldOnly = true, need.HeldOnly && r.Kind == recovery.Hold
		}
	}
	switch {
	case need.Required:
		need.Reason = "required for " + describeRange(oldest)
	case !place.Certain:
		need.Reason = "it may belong to another queue manager of this name"
	default:
		need.Obsolete, need.Reason = true, "older than the log required for "+describeRange(oldest)
	}
	return need
}

func describeRange(r recovery.RequiredRange) string {
	text := r.Kind.String()
	if r.Kind == recovery.Hold {
		text = "a hold"
	}
	if r.Name != "" {
		text += " from " + r.Name
	}
	if r.Source != "" {
		text += " (" + r.Source + ")"
	}
	return text
}

// UnreliableRangesReason returns why the required ranges are not reliable enough to prune,
// or "". Points from the error log are used only if a policy permits it, and a prune runs
// without a policy.
func (snap Snapshot) UnreliableRangesReason() string {
	if why := snap.IncompleteReason(); why != "" {
		return why
	}
	for _, required := range snap.Inventories[0].Required {
		if required.FromErrorLog {
			return fmt.Sprintf("the %s point, %s, is known only from the error log (%s)", required.Kind, required.Name, required.Source)
		}
	}
	if !snap.Inventories[0].HasRecoveryPoints() {
		return "the restart or media recovery point is unknown"
	}
	return ""
}
