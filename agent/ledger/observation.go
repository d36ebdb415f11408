package ledger

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/recovery"
)

// Observation holds the parts of a target's observed state that later runs need.
type Observation struct {
	Target  string
	At      time.Time // by the target's clock
	Points  []ObservedPoint
	Lineage string // identifies the log; see [Sidecar]
	// Reverted is set if the log has gone back to an older state.
	Reverted bool
}

// ObservedPoint is a recovery point: the place in the log at which a restart or a media
// recovery would start.
type ObservedPoint struct {
	Kind                       recovery.RangeKind // only restart and media points are recorded
	Library, Segment, Position string
}

// NewObservation extracts an observation from an inventory.
func NewObservation(inv recovery.Inventory) Observation {
	obs := Observation{Target: inv.QueueManager, At: inv.Observed}
	for _, required := range inv.Required {
		if required.Name != "" && isTracked(required.Kind) {
			obs.Points = append(obs.Points, ObservedPoint{Kind: required.Kind, Segment: required.Name, Position: required.Entry})
		}
	}
	return obs
}

// isTracked reports whether recovery points of this kind are compared across runs.
func isTracked(k recovery.RangeKind) bool { return k == recovery.Restart || k == recovery.Media }

// RecordObservation records the position of each recovery point that has moved, and the time at which
// the log was found reverted.
func (l *Ledger) RecordObservation(ctx context.Context, obs Observation) error {
	op := "recording the observation of " + obs.Target
	if err := validateField("target", obs.Target, requiredField); err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	if obs.At.IsZero() {
		return fmt.Errorf("%s: the observation time is missing", op)
	}
	return l.update(ctx, op, func(w *writeTx) error {
		if obs.Reverted {
			if err := w.recordRevert(obs); err != nil {
				return err
			}
			// An older sidecar file must not show the same restore again, even if it cannot be replaced.
			if err := w.updateLogState(obs.Target, func(s *logState) { s.Written = Stamp{} }); err != nil {
				return err
			}
			// The new points must sort last, although the target's clock may have gone back too.
			var latest int64
			if err := w.tx.QueryRowContext(w.ctx, "SELECT coalesce(max(at), 0) FROM recovery_point WHERE target = ?", obs.Target).Scan(&latest); err != nil {
				return err
			}
			obs.At = fromNanos(max(toNanos(obs.At), latest))
		}
		for _, p := range obs.Points {
			if err := w.recordPoint(obs, p); err != nil {
				return err
			}
		}
		return nil
	})
}

// recordRevert adds a row of [agentstate.RevertedKind] to the table recovery_point.
func (w *writeTx) recordRevert(obs Observation) error {
	var lastID int64
	if err := w.tx.QueryRowContext(w.ctx, "SELECT coalesce(max(seq), 0) FROM audit_log").Scan(&lastID); err != nil {
		return err
	}
	_, err := w.exec("INSERT INTO recovery_point (target, kind, at, library, segment, position, lineage) VALUES (?, ?, ?, '', '', ?, ?)",
		obs.Target, agentstate.RevertedKind, toNanos(obs.At), strconv.FormatInt(lastID, 10), obs.Lineage)
	return err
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
