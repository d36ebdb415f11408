package planfile

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
)

// Reason is why a saved plan is rejected. Test for it with [errors.Is].
type Reason string

// The reasons, in the order in which [Plan.Check] tests them.
const (
	TooOld             Reason = "too-old"                  // made more than 24 hours ago, or in the future
	TargetUnknown      Reason = "target-unknown"           // the target is not in the plan, or cannot be observed
	PolicyDiffers      Reason = "policy-differs"           // the policy has changed
	PluginDiffers      Reason = "plugin-differs"           // the plugin's name, version or binary has changed
	IncarnationChanged Reason = "incarnation-changed"      // the queue manager or its journal was re-created
	PointRegressed     Reason = "recovery-point-went-back" // a recovery point moved backwards, or may have
	SegmentMissing     Reason = "segment-vanished"         // a segment in the plan no longer exists
	SegmentChanged     Reason = "segment-changed"          // a segment in the plan was modified or replaced
	CommandOutdated    Reason = "command-outdated"         // z/OS: the plugin no longer plans one of its commands
)

// Error returns the reason's code.
func (r Reason) Error() string { return string(r) }

// RejectedError reports why a saved plan is not applied to a target.
type RejectedError struct {
	Reason Reason
	Task   string // as "POLICY/TASK on TARGET"
	Why    string // the details, including the names and times that differ
}

func (e *RejectedError) Error() string {
	return fmt.Sprintf("saved plan rejected (%s): %s: %s", e.Reason, e.Task, e.Why)
}

// Unwrap returns the reason.
func (e *RejectedError) Unwrap() error { return e.Reason }

const (
	maxAge       = 24 * time.Hour // how long a plan may wait for approval
	maxClockSkew = time.Minute    // how far this host's clock may lag the planning host's
)

// State is the current state that a saved plan is checked against.
type State struct {
	PolicyDigest string
	Plugin       record.Plugin
	Inventories  []recovery.Inventory // from a fresh snapshot of the target
	// Identity decides whether a log is still the one for which the plan was made. It
	// compares their incarnations: identifiers that change when a log is re-created.
	Identity platform.LogIdentity
}

// Check returns a [*RejectedError] with the first reason why a task of the plan must not
// be applied now, or nil. Recovery points that have moved forward are accepted. Anything
// that cannot be compared counts as changed.
func (p Plan) Check(now time.Time, task Task, current State) error {
	reject := func(reason Reason, format string, args ...any) error {
		return &RejectedError{reason, task.String(), fmt.Sprintf(format, args...)}
	}
	saved, known := p.Find(task.Policy, task.Task, task.Target)
	age := now.Sub(p.Created)
	switch {
	case age > maxAge:
		return reject(TooOld, "it was made at %s, %s ago, and is valid for %s", p.Created.Format(time.RFC3339), age.Round(time.Second), maxAge)
	case age < -maxClockSkew:
		return reject(TooOld, "it was made at %s, but this host's clock shows %s", p.Created.Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	case !known:
		return reject(TargetUnknown, "it is not in the plan")
	}
	for _, m := range saved.Managers {
		if _, ok := inventoryOf(current.Inventories, m.Name); !ok {
			return reject(TargetUnknown, "there is no current data for queue manager %s", m.Name)
		}
	}
	switch {
	case saved.PolicyDigest != current.PolicyDigest:
		return reject(PolicyDiffers, "the policy has changed: its digest was %s and is now %s", saved.PolicyDigest, current.PolicyDigest)
	case saved.Plugin != current.Plugin:
		return reject(PluginDiffers, "it was planned by %s, but the plugin is now %s", describePlugin(saved.Plugin), describePlugin(current.Plugin))
	}
	for _, m := range saved.Managers {
		inv, _ := inventoryOf(current.Inventories, m.Name)
		if m.Incarnation == "" || !current.Identity.ContinuesLog(m.Incarnation, inv.Incarnation) {
			return reject(IncarnationChanged, "%s was %q and is now %q", m.Name, m.Incarnation, inv.Incarnation)
		}
		if why := m.regression(inv); why != "" {
			return reject(PointRegressed, "%s: %s", m.Name, why)
		}
	}
	if reason, why := saved.checkSegments(current.Inventories); reason != "" {
		return reject(reason, "%s", why)
	}
	return nil
}

// inventoryOf returns the inventory of the named queue manager. It returns false unless
// there is exactly one such inventory.
func inventoryOf(inventories []recovery.Inventory, name string) (recovery.Inventory, bool) {
	var found recovery.Inventory
	matches := 0
	for _, inv := range inventories {
		if inv.QueueManager == name {
			found = inv
			matches++
		}
	}
	return found, matches == 1
}

func describePlugin(p record.Plugin) string {
	return fmt.Sprintf("%s %s (SHA-256 %s)", p.Name, p.Version, p.SHA256)
}

// checkSegments returns a reason and its details if a segment that the task's actions
// refer to is missing or has changed, and empty strings otherwise. A missing segment is
// reported in preference to a changed one.
func (t Task) checkSegments(inventories []recovery.Inventory) (Reason, string) {
	existing := make(map[recovery.SegmentID][]recovery.Segment)
	for _, inv := range inventories {
		for _, s := range inv.Segments {
			if s.State != recovery.Absent {
				existing[s.ID] = append(existing[s.ID], s)
			}
		}
	}
	var reason Reason
	var why string
	for _, a := range t.Actions {
		id := recovery.SegmentID(a.Segment)
		switch found := existing[id]; {
		case !a.hasSegment(): // nothing to check
		case len(found) == 0:
			return SegmentMissing, fmt.Sprintf("%s is no longer on the system", id)
		case reason != "": // keep the first change, but continue to look for a missing segment
		case len(found) > 1:
			reason, why = SegmentChanged, fmt.Sprintf("%s is listed twice", id)
		case a.Fingerprint == "" || found[0].Fingerprint != a.Fingerprint:
			reason, why = SegmentChanged, fmt.Sprintf("%s was %q and is now %q", id, a.Fingerprint, found[0].Fingerprint)
		}
	}
	return reason, why
}
