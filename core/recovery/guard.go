package recovery

import "fmt"

// Guard checks a plugin's plan before each deletion. Plugins plan with [Decide]. The
// agent does not trust the result, so it builds a Guard from its own fresh observation
// and from all rules that apply to the target. A segment may be deleted only if every
// rule allows it.
//
// A Guard also checks notifications. To notify is to report a segment to the queue
// manager as archived (SET LOG ARCHIVED), which lets the queue manager remove it.
type Guard struct {
	ruleCount int
	segments  map[SegmentID]*combinedVerdict
}

// combinedVerdict merges the verdicts of all rules for one segment.
type combinedVerdict struct {
	fingerprint         string   // changes when the segment changes
	deleteAllowedBy     int      // number of rules that allow deletion, possibly after archiving
	notifyAllowedBy     int      // number of rules that allow the notification
	notifyRefusal       *Refusal // from the first rule that forbids the notification
	deleteRefusal       *Refusal // from the first rule that forbids deletion
	archiveFirstRefusal *Refusal // from the first rule that requires archiving first
}

// NewGuard evaluates fresh inventories under every rule that applies to the target. With
// no rules it allows nothing.
func NewGuard(inventories []Inventory, rules []RetentionRule) Guard {
	decisions := make([]Decision, len(rules))
	for i, rule := range rules {
		decisions[i] = Decide(inventories, rule)
	}
	return GuardFor(decisions...)
}

// GuardFor returns a guard that allows only what all the decisions allow. The decisions
// must be based on the same observation.
func GuardFor(decisions ...Decision) Guard {
	count := 0
	if len(decisions) > 0 {
		for _, manager := range decisions[0].Managers {
			count += len(manager.Verdicts)
		}
	}
	g := Guard{ruleCount: len(decisions), segments: make(map[SegmentID]*combinedVerdict, count)}
	for _, decision := range decisions {
		for _, manager := range decision.Managers {
			for i, verdict := range manager.Verdicts {
				g.addDeleteVerdict(manager.Inventory.Segments[i], verdict, decision.Rule.Strategy)
				g.addNotifyVerdict(manager, i, decision.Rule.Strategy)
			}
		}
	}
	return g
}

// addNotifyVerdict records whether a rule allows reporting segment i to the queue manager
// as archived (SET LOG ARCHIVED).
func (g Guard) addNotifyVerdict(m ManagerDecision, i int, strategy Strategy) {
	s := m.Inventory.Segments[i]
	combined := g.segments[s.ID]
	switch {
	case m.ShouldNotify(i):
		combined.notifyAllowedBy++
	// A rule's reason is recorded only if the queue manager is waiting for the
	// notification. In other cases AllowNotify gives a general reason.
	case combined.notifyRefusal == nil && m.Inventory.Remover == ByManagerOnceArchived && s.State == Online:
		combined.notifyRefusal = &Refusal{s.ID, strategy, m.Verdicts[i].Explanation}
	}
}

// listedTwice is the reason for refusing a segment whose ID occurs more than once in the
// inventories.
const listedTwice = "listed more than once"

// addDeleteVerdict records whether a rule allows deleting a segment.
func (g Guard) addDeleteVerdict(s Segment, verdict Verdict, strategy Strategy) {
	combined := g.segments[s.ID]
	if combined == nil {
		combined = &combinedVerdict{fingerprint: s.Fingerprint}
		g.segments[s.ID] = combined
	}
	switch {
	case combined.fingerprint != s.Fingerprint: // two different segments have the same ID
		combined.deleteRefusal = &Refusal{Segment: s.ID, Explanation: listedTwice}
	case verdict.Kind == Delete:
		combined.deleteAllowedBy++
	case verdict.Kind == ArchiveDelete:
		combined.deleteAllowedBy++
		if combined.archiveFirstRefusal == nil {
			combined.archiveFirstRefusal = &Refusal{s.ID, strategy, "not in the store yet: " + verdict.Explanation}
		}
	case combined.deleteRefusal == nil:
		combined.deleteRefusal = &Refusal{s.ID, strategy, verdict.Explanation}
	}
}

// Allow returns nil if the segment may be deleted now, and a [Refusal] otherwise. The
// fingerprint is the one recorded in the plan; a segment that has changed since is
// refused.
func (g Guard) Allow(id SegmentID, fingerprint string) error {
	if err := g.AllowOnceArchived(id, fingerprint); err != nil {
		return err
	}
	if refusal := g.segments[id].archiveFirstRefusal; refusal != nil {
		return refusal
	}
	return nil
}

// AllowOnceArchived is like [Guard.Allow] but assumes that the segment will first be
// copied to a store and verified. The agent calls it before it makes the copy.
func (g Guard) AllowOnceArchived(id SegmentID, fingerprint string) error {
	combined, err := g.find(id)
	switch {
	case err != nil:
		return err
	case combined.deleteRefusal != nil:
		return combined.deleteRefusal
	case combined.deleteAllowedBy != g.ruleCount:
		return &Refusal{Segment: id, Explanation: listedTwice} // a rule voted twice for this ID
	}
	return combined.checkFingerprint(id, fingerprint)
}

// AllowNotify returns nil if the segment may be reported to the queue manager as archived
// once a verified copy is in a store. After that report, the queue manager can remove or
// reuse the segment at any time.
func (g Guard) AllowNotify(id SegmentID, fingerprint string) error {
	combined, err := g.find(id)
	switch {
	case err != nil:
		return err
	case combined.notifyRefusal != nil:
		return combined.notifyRefusal
	case combined.notifyAllowedBy != g.ruleCount:
		return &Refusal{Segment: id, Explanation: "the queue manager is not waiting for it to be archived"}
	}
	return combined.checkFingerprint(id, fingerprint)
}

func (g Guard) find(id SegmentID) (*combinedVerdict, error) {
	combined, ok := g.segments[id]
	switch {
	case g.ruleCount == 0:
		return nil, &Refusal{Segment: id, Explanation: "no policy covers it"}
	case !ok:
		return nil, &Refusal{Segment: id, Explanation: "not in the list of segments"}
	}
	return combined, nil
}

func (v *combinedVerdict) checkFingerprint(id SegmentID, fingerprint string) error {
	if fingerprint == "" || fingerprint != v.fingerprint {
		return &Refusal{Segment: id, Explanation: "changed since it was planned: its fingerprint differs"}
	}
	return nil
}

// Allow checks one segment with a new [Guard].
func Allow(inventories []Inventory, rules []RetentionRule, id SegmentID, fingerprint string) error {
	return NewGuard(inventories, rules).Allow(id, fingerprint)
}

// Refusal is the error for a segment that must not be deleted.
type Refusal struct {
	Segment     SegmentID
	Strategy    Strategy // strategy of the rule that keeps the segment; NoStrategy if the refusal does not depend on a rule
	Explanation string
}

func (r *Refusal) Error() string {
	if r.Strategy == NoStrategy {
		return fmt.Sprintf("cannot delete %s: %s", r.Segment, r.Explanation)
	}
	return fmt.Sprintf("cannot delete %s: %s: %s", r.Segment, r.Strategy, r.Explanation)
}
