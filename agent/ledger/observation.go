package ledger

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// Observation holds the parts of a target's observed state that later runs need.
type Observation struct {
	Target     string
	At         time.Time          // by the target's clock
	Segments   []recovery.Segment // of one queue manager; nil if unknown
	NeededFrom recovery.Position  // the start of the oldest required range
	Points     []ObservedPoint
	Lineage    string // identifies the log; see [Sidecar]
	// Reverted is set if the log has gone back to an older state. The times since which
	// segments have been unneeded are then forgotten.
	Reverted bool
}

// isUnneeded reports whether a segment is on the system, and no recovery or hold needs it.
func (o Observation) isUnneeded(s recovery.Segment) bool {
	return s.State != recovery.Absent && s.To < o.NeededFrom
}

// ObservedPoint is a recovery point: the place in the log at which a restart or a media
// recovery would start.
type ObservedPoint struct {
	Kind                       recovery.RangeKind // only restart and media points are recorded
	Library, Segment, Position string
}

// NewObservation extracts an observation from an inventory. It leaves Segments nil if the
// inventory has a blocking finding or lists no log ranges that a recovery requires,
// because it is then unknown which segments are needed.
func NewObservation(inv recovery.Inventory) Observation {
	obs := Observation{Target: inv.QueueManager, At: inv.Observed}
	for _, required := range inv.Required {
		if required.Name != "" && isTracked(required.Kind) {
			obs.Points = append(obs.Points, ObservedPoint{Kind: required.Kind, Segment: required.Name, Position: required.Entry})
		}
	}
	if len(inv.Required) == 0 || slices.ContainsFunc(inv.Findings, func(f finding.Finding) bool { return f.BlocksDeletion }) {
		return obs
	}
	obs.NeededFrom = inv.Required[0].From
	for _, required := range inv.Required {
		obs.NeededFrom = min(obs.NeededFrom, required.From)
	}
	obs.Segments = inv.Segments
	if obs.Segments == nil {
		obs.Segments = []recovery.Segment{}
	}
	return obs
}

// isTracked reports whether recovery points of this kind are compared across runs.
func isTracked(k recovery.RangeKind) bool { return k == recovery.Restart || k == recovery.Media }

// RecordObservation records, for each segment that no recovery needs, when it was first
// observed to be unneeded. That time is forgotten if the segment is needed again or
// disappears. It also records the position of each recovery point that has moved.
func (l *Ledger) RecordObservation(ctx context.Context, obs Observation) error {
	op := "recording the observation of " + obs.Target
	if err := validateField("target", obs.Target, requiredField); err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	if obs.At.IsZero() {
		return fmt.Errorf("%s: the observation time is missing", op)
	}
	if obs.Reverted {
		obs.Segments = []recovery.Segment{}
	}
	return l.update(ctx, op, func(w *writeTx) error {
		if obs.Reverted { // the new points must sort last, although the target's clock may have gone back too
			var latest int64
			if err := w.tx.QueryRowContext(w.ctx, "SELECT coalesce(max(at), 0) FROM recovery_point WHERE target = ?", obs.Target).Scan(&latest); err != nil {
				return err
			}
			obs.At = fromNanos(max(toNanos(obs.At), latest))
		}
		if obs.Segments != nil {
			if err := w.recordUnneeded(obs); err != nil {
				return err
			}
		}
		for _, p := range obs.Points {
			if err := w.recordPoint(obs, p); err != nil {
				return err
			}
		}
		return nil
	})
}

// recordPoint adds a recovery point to the table recovery_point, unless the latest row of its kind
// has the same position. It keeps the latest maxPositions rows, whatever their age.
func (w *writeTx) recordPoint(obs Observation, p ObservedPoint) error {
	if !isTracked(p.Kind) {
		return nil
	}
	added, err := w.exec(`INSERT INTO recovery_point (target, kind, at, library, segment, position, lineage) SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7
		WHERE NOT EXISTS (SELECT 1 FROM recovery_point p WHERE p.id = (SELECT max(id) FROM recovery_point WHERE target = ?1 AND kind = ?2)
			AND p.library = ?4 AND p.segment = ?5 AND p.position = ?6 AND p.lineage = ?7)`,
		obs.Target, p.Kind.String(), toNanos(obs.At), p.Library, p.Segment, p.Position, obs.Lineage)
	if added > 0 {
		_, err = w.exec(`DELETE FROM recovery_point WHERE target = ?1 AND kind = ?2
			AND id <= (SELECT id FROM recovery_point WHERE target = ?1 AND kind = ?2 ORDER BY id DESC LIMIT 1 OFFSET ?3)`, obs.Target, p.Kind.String(), maxPositions)
	}
	return err
}
