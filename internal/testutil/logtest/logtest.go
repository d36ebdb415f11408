// Package logtest builds inventories of an IBM i journal, and plans that delete its
// receivers, for tests.
package logtest

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// ObservedAt is the observation time of every inventory.
var ObservedAt = time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)

// Journal describes the journal of queue manager ORDERS by receiver numbers.
type Journal struct {
	From, To       int // the oldest and newest receivers on the system; To is attached (being written)
	Restart, Media int // the receivers that hold the restart point and the media recovery point
}

// ReceiverName returns the name of receiver n.
func ReceiverName(n int) string { return fmt.Sprintf("AMQA%06d", n) }

// ReceiverID returns the ID of receiver n.
func ReceiverID(n int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: ReceiverName(n)}
}

// Oldest returns the oldest receiver that is on the system or holds a recovery point.
func (j Journal) Oldest() int { return min(j.From, j.Restart, j.Media) }

// Inventory returns the journal as it would be observed.
func (j Journal) Inventory() recovery.Inventory {
	inv := recovery.Inventory{QueueManager: "ORDERS", Incarnation: "QMORDERS/AMQAJRN", Observed: ObservedAt, Ordered: true}
	for n := j.Oldest(); n <= j.To; n++ {
		p := recovery.Position(n - j.Oldest() + 1)
		s := recovery.Segment{ID: ReceiverID(n), From: p, To: p, Bytes: 100, State: recovery.Saved, Fingerprint: fmt.Sprintf("attached %d detached %d", n, n+1)}
		switch {
		case n < j.From:
			s.State = recovery.Absent
			s.Bytes = 0
			s.Fingerprint = ""
		case n == j.To:
			s.State = recovery.Current
			s.Fingerprint = fmt.Sprintf("attached %d detached ", n)
		}
		inv.Segments = append(inv.Segments, s)
	}
	inv.Required = []recovery.RequiredRange{j.requiredRange(recovery.Restart, "AMQ7460", j.Restart), j.requiredRange(recovery.Media, "AMQ7462", j.Media)}
	return inv
}

// requiredRange returns a range that begins in receiver n, as reported by the MQ message
// with the given ID.
func (j Journal) requiredRange(kind recovery.RangeKind, message string, n int) recovery.RequiredRange {
	entry := EntryTime(n, 0)
	return recovery.RequiredRange{
		Kind:   kind,
		From:   recovery.Position(n - j.Oldest() + 1),
		Name:   ReceiverName(n),
		Entry:  entry,
		Origin: message,
		Source: message + " " + entry,
	}
}

// EntryTime returns the time of a journal entry that was written the given number of
// seconds after receiver n was attached. A new receiver is attached every minute.
func EntryTime(n, second int) string {
	return time.Date(2026, 5, 27, 0, n, second, 0, time.UTC).Format("2006-01-02 15:04:05")
}

// DeletePlan returns a plan that deletes all receivers that no recovery requires.
func DeletePlan(inv recovery.Inventory) sdk.Plan {
	rule := recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}
	plan := sdk.Plan{Decision: recovery.Decide([]recovery.Inventory{inv}, rule)}
	for i, v := range plan.Decision.Managers[0].Verdicts {
		if s := inv.Segments[i]; v.Kind.Deletes() {
			plan.Actions = append(plan.Actions, sdk.Action{
				ID: "delete-" + s.ID.Name, QueueManager: "ORDERS", Kind: sdk.KindDelete, Object: s.ID.String(),
				Segment: s.ID, Fingerprint: s.Fingerprint, Timeout: 2 * time.Minute, Reason: v.Explanation,
			})
		}
	}
	return plan
}
