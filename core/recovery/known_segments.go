package recovery

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// KnownSegment is a fact about a segment that the ledger keeps, because the system may not show it
// again. Either HoldID or Damage is set.
type KnownSegment struct {
	At time.Time `json:"at"` // when mqhk learned it
	// As in a [BackupPoint], Position is the attach time of a receiver. On z/OS it is an RBA in
	// hexadecimal, and Segment is the member.
	Library  string `json:"library,omitzero"`
	Segment  string `json:"segment"`
	Position string `json:"position,omitzero"`

	// HoldID names a hold whose log was complete from this segment on.
	HoldID string `json:"hold_id,omitzero"`
	// Damage is the local time at which the system reported the segment as damaged.
	Damage string `json:"damage,omitzero"`
}

// KnownToRecord returns what the next observation must know: the damaged segments, and where the
// log of each hold begins.
func (inv Inventory) KnownToRecord() []KnownSegment {
	d := newDecider(inv, RetentionRule{})
	known := slices.Clone(inv.Known)
	if d.maySeemLost() {
		return known
	}
	known = slices.DeleteFunc(known, func(k KnownSegment) bool {
		return k.HoldID != "" && !slices.ContainsFunc(inv.Required, func(r RequiredRange) bool { return r.HoldID == k.HoldID })
	})
	for _, hold := range inv.Required {
		if _, isKnown := inv.FirstHeld(hold.HoldID); isKnown || hold.HoldID == "" {
			continue
		}
		first := max(d.segmentIndex(hold.From), d.lastGap()+1) // what is already gone was never held
		if first == len(inv.Segments) {
			continue
		}
		s := inv.Segments[first]
		k := KnownSegment{At: inv.Observed.UTC(), Library: s.ID.Library, Segment: s.ID.Name, HoldID: hold.HoldID}
		if inv.SegmentKind == LogDataSets { // the name changes when an active log is offloaded
			k.Segment = inv.QueueManager
			k.Position = fmt.Sprintf("%X", s.From)
		}
		known = append(known, k)
	}
	return known
}

// FirstHeld returns the segment from which the log of a hold was complete, if a run has seen it.
func (inv Inventory) FirstHeld(holdID string) (KnownSegment, bool) {
	for _, k := range inv.Known {
		if holdID != "" && k.HoldID == holdID {
			return k, true
		}
	}
	return KnownSegment{}, false
}

// NewestDamaged returns the newest segment that is on the system, but damaged or incomplete.
func (inv Inventory) NewestDamaged() (Segment, bool) {
	for _, s := range slices.Backward(inv.Segments) {
		// The attached receiver keeps the state Current.
		isReported := slices.ContainsFunc(inv.Known, func(k KnownSegment) bool { return k.Damage != "" && k.Segment == s.ID.Name })
		if isReported || s.State.IsDamaged() || s.State == Partial {
			return s, true
		}
	}
	return Segment{}, false
}

// checkHolds reports the held log that is lost, unless a recovery needs it and so reports it too.
func (d *decider) checkHolds() {
	if d.maySeemLost() {
		return
	}
	for _, hold := range d.Required {
		first, isKnown := d.FirstHeld(hold.HoldID)
		if !isKnown {
			continue
		}
		lost := d.lostSince(first)
		if lost == "" {
			continue
		}
		f := finding.ForTarget(d.QueueManager, finding.HeldLogLost, "%s keeps %s, which can no longer be read on the system or in a store", hold.Source, lost)
		if d.SegmentKind == LogDataSets {
			f.Object = d.QueueManager
		}
		d.findings = append(d.findings, f.WithRemedy("Find out what removed the log, and restore it from your own backups. To give it up, "+
			"first hold the log that is left with `mqhk hold {target} --reason remainder`, and then end the old hold with `mqhk hold lift %s`.", hold.HoldID))
	}
}

// lostSince describes the lost segments from first up to those that a recovery needs, or returns "".
func (d *decider) lostSince(first KnownSegment) string {
	id := SegmentID{QueueManager: d.QueueManager, Library: first.Library, Name: first.Segment}
	start := slices.IndexFunc(d.Segments, func(s Segment) bool { return s.ID == id })
	if rba, err := strconv.ParseUint(first.Position, 16, 64); err == nil {
		start = max(d.segmentIndex(Position(rba)), 0) // a log that has only left the BSDS may still exist
	}
	if start < 0 {
		return "the log that began with " + id.String()
	}
	var lost segmentSummary
	for i := start; i < min(d.firstNeeded, d.current); i++ {
		// A freed receiver is in the site's own saves.
		if s := d.Segments[i]; d.isGap(i) && s.State != Freed && s.State != StateUnknown {
			lost.add(s)
		}
	}
	switch lost.count {
	case 0:
		return ""
	case 1:
		return lost.first.String()
	}
	return fmt.Sprintf("segments between %s and %s", lost.first, lost.last)
}
