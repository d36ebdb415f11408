package account

import (
	"fmt"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// ReadBack is the log as it was observed after the last round.
type ReadBack struct {
	Readiness record.Readiness
	Findings  []finding.Finding

	observed string
	segments int // on the system's disks
	bytes    int64
	// faults say why the observation may be incomplete. A segment that it lacks may then still exist.
	faults    []finding.Finding
	remaining map[recovery.SegmentID]bool // see [results]
}

// NewReadBack returns what the inventories show, with a finding if they violate the guarantee.
func NewReadBack(target mq.Target, guarantee record.Guarantee, inventories []recovery.Inventory) ReadBack {
	r := ReadBack{observed: ObservedTime(inventories...)}
	for _, inv := range inventories {
		r.addInventory(target, inv)
	}

	perManager := currentRecoverability(inventories)
	r.Readiness = WorstReadiness(perManager)
	for i := range perManager { // a member whose recoverability is unknown must not hide one that violates the guarantee
		member := WorstReadiness(perManager[i : i+1])
		if violation := guaranteeViolation(guarantee, member); violation != "" {
			r.Readiness = member
			r.Findings = append(r.Findings, finding.ForTarget(target.Name, finding.GuaranteeViolated, "%s", violation))
			break
		}
	}
	return r
}

func (r *ReadBack) addInventory(target mq.Target, inv recovery.Inventory) {
	if showsRemovalsByMQ(inv) {
		r.remaining = map[recovery.SegmentID]bool{}
	}
	for _, s := range inv.Segments {
		if s.State == recovery.Absent || s.State == recovery.BSDSCopy || s.Migrated {
			continue
		}
		r.segments++
		r.bytes += s.Bytes
		if r.remaining != nil {
			r.remaining[s.ID] = true
		}
	}
	for _, f := range inv.Findings {
		if f.IsBlockingFault() {
			r.faults = append(r.faults, f.Relabel(target))
		}
	}
}

func (r ReadBack) record(totals record.Totals) *record.ReadBack {
	return &record.ReadBack{
		Observed: r.observed, Segments: r.segments, Bytes: r.bytes, Readiness: r.Readiness,
		Deleted: totals.Delete, BytesFreed: totals.BytesFreed,
	}
}

// guaranteeViolation describes the first kind of recovery whose readiness is worse than
// the policy guarantees, or returns "". A greater recovery.Readiness value is worse.
func guaranteeViolation(guarantee record.Guarantee, found record.Readiness) string {
	for _, kind := range []struct {
		name, guaranteed string
		found            record.Scenario
	}{
		{"restart", guarantee.Restart, found.Restart}, {"media recovery", guarantee.MediaRecovery, found.MediaRecovery},
		{"restart with a damaged startup object", guarantee.StartupDamage, found.StartupDamage},
	} {
		guaranteed := recovery.ParseReadiness(kind.guaranteed)
		actual := recovery.ParseReadiness(kind.found.State)
		if guaranteed != recovery.ReadinessUnknown && actual > guaranteed {
			return fmt.Sprintf("%s: the policy guarantees %q, but it is now %q", kind.name, guaranteed, actual)
		}
	}
	return ""
}
