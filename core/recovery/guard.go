package recovery

import "fmt"

// Guard checks a plugin's plan before each deletion. Plugins plan with [Decide]. The
// agent does not trust the result, so it builds a Guard from its own fresh observation
// and from all rules that apply to the target. A segment may be deleted only if every
// rule allows it.
//
// A Guard also checks notifications. To notify is to report a segment to the queue
// manager as archived (SET LOG ARCHIVED), which lets the queue manager remove it.
type Guard struct{ rules []guardRule }

// guardRule is the decision of one rule.
type guardRule struct {
	Decision
	index Index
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
	var g Guard
	for _, decision := range decisions {
		g.rules = append(g.rules, guardRule{decision, decision.Index()})
	}
	return g
}

// Allow returns nil if the segment may be deleted now, and a [Refusal] otherwise. The
// fingerprint is the one recorded in the plan; a segment that has changed since is
// refused.
func (g Guard) Allow(id SegmentID, fingerprint string) error {
	var notInStore *Refusal // any other reason is the better one
	err := g.check(id, fingerprint, func(m *ManagerDecision, i int, strategy Strategy) *Refusal {
		verdict := &m.Verdicts[i]
		if verdict.Kind == ArchiveDelete && notInStore == nil {
			notInStore = &Refusal{id, strategy, "not in the store yet: " + verdict.Explanation}
		}
		return keeps(m, i, strategy)
	})
	if err == nil && notInStore != nil {
		return notInStore
	}
	return err
}

// AllowOnceArchived is like [Guard.Allow] but assumes that the segment will first be
// copied to a store and verified. The agent calls it before it makes the copy.
func (g Guard) AllowOnceArchived(id SegmentID, fingerprint string) error {
	return g.check(id, fingerprint, keeps)
}

// keeps returns a refusal unless the verdict on segment i is to delete it.
func keeps(m *ManagerDecision, i int, strategy Strategy) *Refusal {
	if verdict := &m.Verdicts[i]; !verdict.Kind.Deletes() {
		return &Refusal{m.Inventory.Segments[i].ID, strategy, verdict.Explanation}
	}
	return nil
}

// AllowNotify returns nil if the segment may be reported to the queue manager as archived
// once a verified copy is in a store. After that report, the queue manager can remove or
// reuse the segment at any time.
func (g Guard) AllowNotify(id SegmentID, fingerprint string) error {
	return g.check(id, fingerprint, func(m *ManagerDecision, i int, strategy Strategy) *Refusal {
		switch {
		case m.ShouldNotify(i):
			return nil
		case m.Inventory.Remover == ByManagerOnceArchived && m.Inventory.Segments[i].State == Online:
			return &Refusal{id, strategy, m.Verdicts[i].Explanation}
		}
		return &Refusal{Segment: id, Explanation: "the queue manager is not waiting for it to be archived"}
	})
}

// check returns nil if every rule lists the segment once, with this fingerprint, and has no
// objection to it. objection gets the index of the segment in its inventory.
func (g Guard) check(id SegmentID, fingerprint string, objection func(*ManagerDecision, int, Strategy) *Refusal) error {
	if len(g.rules) == 0 {
		return &Refusal{Segment: id, Explanation: "no policy covers it"}
	}
	hasChanged := fingerprint == ""
	for i := range g.rules {
		rule := &g.rules[i]
		found := rule.index.Find(id)
		switch {
		case len(found) == 0:
			return &Refusal{Segment: id, Explanation: "not in the list of segments"}
		case len(found) > 1:
			return &Refusal{Segment: id, Explanation: "listed more than once"}
		}
		if refusal := objection(&rule.Managers[found[0].Inventory], found[0].Segment, rule.Rule.Strategy); refusal != nil {
			return refusal
		}
		hasChanged = hasChanged || rule.index.At(found[0]).Fingerprint != fingerprint
	}
	if hasChanged {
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
