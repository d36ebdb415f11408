package account

import (
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Round is what one plan has seen and decided, and what became of its actions. It is much smaller
// than the plan, which would not fit in memory beside the snapshots of a long log.
type Round struct {
	// [NewRound] takes these from the plan.
	Observed string // by the target's clock; empty if unknown
	NoLog    bool
	Recovery record.Recovery // without the guarantee
	Objects  []record.Object
	Charts   []sdk.Chart
	Gauges   []sdk.Gauge

	// These are what the agent has seen, as in [record.Target].
	IsWindows  bool
	Unanswered []string
	Stores     []record.Store
	Reclaim    *record.Reclaim
	// Waiting and BytesWaiting count the planned deletes that wait for a usable store.
	Waiting      int
	BytesWaiting int64

	// Findings come from the checks that every plan makes. A later plan can therefore end them.
	Findings []finding.Finding
	// ActionFindings come from the checks that are made only for the actions of this round, such as
	// the check of the store before a copy. A later plan without such a finding does not end it.
	ActionFindings []finding.Finding

	// Copying is what the earlier rounds had shown when this one was planned.
	Copying perform.Copying
	// Outcomes is nil unless the actions were performed.
	Outcomes perform.Outcomes

	segments []segmentRange
	// mqRemoves is set if the queue manager removes the segments itself, and the plan has seen them all.
	mqRemoves bool

	actions  []sdk.Action                // consecutive deletes stay ranges
	unsaved  map[recovery.SegmentID]bool // of the deletes that are no ranges; see [perform.IsUnsaved]
	refusal  *finding.Finding            // why no action may be performed
	withheld map[sdk.Kind]string         // the opt-in that the task lacks for each kind
}

// NewRound returns the round of a checked plan, without findings. The inventories are the agent's own.
// They may be missing.
func NewRound(task guard.Task, checked guard.Result, inventories []recovery.Inventory) Round {
	plan := checked.Plan
	round := Round{
		NoLog:    len(plan.Decision.Managers) == 0,
		Recovery: record.Recovery{Points: []record.Point{}, Readiness: WorstReadiness(recoverabilityOf(plan.Decision))},
		Objects:  []record.Object{},
		Charts:   plan.Charts,
		Gauges:   plan.Gauges,
		actions:  plan.Actions,
		unsaved:  map[recovery.SegmentID]bool{},
		withheld: map[sdk.Kind]string{},
	}
	if checked.IsBlocked() {
		round.refusal = &checked.Refusals[0]
	}
	if checked.IsBlocked() && len(inventories) > 0 {
		round.Recovery.Readiness = CurrentReadiness(inventories)
	}
	for _, o := range plan.Objects {
		round.Objects = append(round.Objects, record.Object(o))
	}
	for _, manager := range plan.Decision.Managers {
		if observed := ObservedTime(manager.Inventory); observed != "" {
			round.Observed = observed
		}
		round.mqRemoves = showsRemovalsByMQ(manager.Inventory)
		round.addSegments(manager)
		round.addPoints(manager.Inventory)
	}

	index := plan.Decision.Index()
	for _, a := range plan.Actions {
		if found := index.Find(a.Segment); a.Kind == sdk.KindDelete && len(found) > 0 {
			round.unsaved[a.Segment] = perform.IsUnsaved(index.At(found[0]).State)
		}
	}
	for _, a := range checked.Withheld {
		if optIn, ok := task.OptIn(a.Kind); ok {
			round.withheld[a.Kind] = optIn.Kind
		}
	}
	return round
}

// showsRemovalsByMQ reports whether a segment that the inventory lacks was removed by the queue manager.
func showsRemovalsByMQ(inv recovery.Inventory) bool {
	return inv.Remover != recovery.ByHousekeeper && !inv.MayHideSegments()
}

// addPoints adds the recovery points of one queue manager.
func (r *Round) addPoints(inv recovery.Inventory) {
	oldest := map[recovery.RangeKind]*record.Point{}
	from := map[recovery.RangeKind]recovery.Position{}
	for _, required := range inv.Required {
		kind := required.Kind
		point := record.Point{Kind: kind.String(), QueueManager: inv.QueueManager, Segment: required.Name, Position: required.Entry, Source: required.Source}
		r.Recovery.Points = append(r.Recovery.Points, point)
		if oldest[kind] == nil || required.From < from[kind] {
			oldest[kind] = &point
			from[kind] = required.From
		}
	}
	if r.Recovery.Restart == nil {
		r.Recovery.Restart = oldest[recovery.Restart]
	}
	if r.Recovery.Media == nil {
		r.Recovery.Media = oldest[recovery.Media]
	}
}

// ObservedTime returns the time of one observation, or "" if it is unknown.
func ObservedTime(inventories ...recovery.Inventory) string {
	if len(inventories) == 0 || inventories[0].Observed.IsZero() {
		return ""
	}
	return inventories[0].Observed.Format(time.RFC3339)
}
