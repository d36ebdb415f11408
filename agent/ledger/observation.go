package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// Observation holds the parts of a target's observed state that later runs need.
//
// Later runs use it, among other things, to detect a log reversion: the log has gone back
// to an older state, for example because the system was restored from a backup. The first
// apply after a reversion stops without deleting anything, so that an operator can review
// it. A dry run that detects a reversion only marks it as pending, and the next apply
// still stops.
type Observation struct {
	Target   string
	At       time.Time         // by the target's clock
	Segments []ObservedSegment // all segments on the system; nil if unknown
	Points   []ObservedPoint
	// Reverted reports that a log reversion was detected, which invalidates earlier
	// observations.
	Reverted bool
	// Current is the name of the segment that is being written.
	Current string
}

// ObservedSegment is a segment on the system.
type ObservedSegment struct {
	ID     recovery.SegmentID
	Opened string // time of its first entry, to distinguish reused names
	Needed bool   // a recovery needs the segment
}

// ObservedPoint is a recovery point: the place in the log at which a restart or a media
// recovery would start.
type ObservedPoint struct {
	Kind                       recovery.RangeKind // only restart and media points are recorded
	Library, Segment, Position string
}

// NewObservation extracts an observation from an inventory. It leaves Segments nil if the
// inventory has a critical finding or lists no log ranges that a recovery requires,
// because it is then unknown which segments are needed.
func NewObservation(inv recovery.Inventory) Observation {
	obs := Observation{Target: inv.QueueManager, At: inv.Observed}
	for _, required := range inv.Required {
		if required.Name != "" && isTracked(required.Kind) {
			obs.Points = append(obs.Points, ObservedPoint{Kind: required.Kind, Segment: required.Name, Position: required.Entry})
		}
	}
	for _, segment := range inv.Segments {
		if segment.State == recovery.Current {
			obs.Current = segment.ID.Name
		}
	}
	if len(inv.Required) == 0 || slices.ContainsFunc(inv.Findings, finding.Finding.Blocks) {
		return obs
	}
	oldest := inv.Required[0].From
	for _, required := range inv.Required {
		oldest = min(oldest, required.From)
	}
	obs.Segments = make([]ObservedSegment, 0, len(inv.Segments))
	for _, segment := range inv.Segments {
		if segment.State != recovery.Absent {
			obs.Segments = append(obs.Segments, ObservedSegment{segment.ID, segment.Opened, segment.To >= oldest})
		}
	}
	return obs
}

// isTracked reports whether recovery points of this kind are compared across runs.
func isTracked(k recovery.RangeKind) bool { return k == recovery.Restart || k == recovery.Media }

// RecordObservation records, for each segment that no recovery needs, when it was first
// observed to be unneeded. That time is forgotten if the segment is needed again or
// disappears. It also records the position of each recovery point that has moved.
//
// If obs.Reverted is set, it first marks the reversion as handled, so that later applies
// do not stop for it again. A dry run must call [Ledger.RecordPendingReversion] instead.
func (l *Ledger) RecordObservation(ctx context.Context, obs Observation) error {
	return l.withObservationTx(ctx, obs, func(w *writeTx) error {
		if obs.Reverted {
			at, err := w.insertReversionMarker(obs, observe.RevertHandledKind)
			if err != nil {
				return err
			}
			obs.At = at // the points must not predate the reversion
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

// withObservationTx validates obs and runs fn in a write transaction.
func (l *Ledger) withObservationTx(ctx context.Context, obs Observation, fn func(*writeTx) error) error {
	op := "recording the observation of " + obs.Target
	if err := validateField("target", obs.Target, requiredField); err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	if obs.At.IsZero() {
		return fmt.Errorf("%s: the observation time is missing", op)
	}
	return l.update(ctx, op, fn)
}

// recordUnneeded replaces the target's rows in the unneeded table, which lists the
// segments that no recovery requires. It preserves the time at which each segment was
// first listed.
func (w *writeTx) recordUnneeded(obs Observation) error {
	const deleteAll = "DELETE FROM unneeded WHERE target = ?"
	if !slices.ContainsFunc(obs.Segments, func(s ObservedSegment) bool { return !s.Needed }) {
		_, err := w.exec(deleteAll, obs.Target) // there is no time to preserve
		return err
	}
	type segmentKey struct{ library, segment, opened string }
	since := map[segmentKey]int64{}
	rows, err := w.tx.QueryContext(w.ctx, "SELECT library, segment, opened, at FROM unneeded WHERE target = ?", obs.Target)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var key segmentKey
		var at int64
		if err := rows.Scan(&key.library, &key.segment, &key.opened, &at); err != nil {
			return err
		}
		since[key] = at
	}
	if err := rows.Err(); err != nil {
		return err
	}
	var kept, added [][]any
	listed := make(map[[2]string]bool, len(obs.Segments))
	for _, segment := range slices.Backward(obs.Segments) { // of two segments with one name, the later counts
		name := [2]string{segment.ID.Library, segment.ID.Name}
		if segment.Needed || listed[name] {
			continue
		}
		listed[name] = true
		key := segmentKey{segment.ID.Library, segment.ID.Name, segment.Opened}
		if at, wasUnneeded := since[key]; wasUnneeded {
			kept = append(kept, []any{obs.Target, key.library, key.segment, key.opened, at})
		} else {
			added = append(added, []any{obs.Target, key.library, key.segment, key.opened, toNanos(obs.At)})
		}
	}
	if len(kept) < len(since) { // otherwise the existing rows are still correct
		if _, err := w.exec(deleteAll, obs.Target); err != nil {
			return err
		}
		added = append(added, kept...)
	}
	return w.insertAll("INSERT INTO unneeded (target, library, segment, opened, at) VALUES %s ON CONFLICT DO NOTHING", added)
}

// recordPoint adds a recovery point to the point table, unless the latest row of its kind
// has the same position.
func (w *writeTx) recordPoint(obs Observation, p ObservedPoint) error {
	if !isTracked(p.Kind) {
		return nil
	}
	_, err := w.exec(`INSERT INTO point (target, kind, at, library, segment, position) SELECT ?1, ?2, ?3, ?4, ?5, ?6
		WHERE NOT EXISTS (SELECT 1 FROM point p WHERE p.id = (SELECT max(id) FROM point WHERE target = ?1 AND kind = ?2)
			AND p.library = ?4 AND p.segment = ?5 AND p.position = ?6)`,
		obs.Target, p.Kind.String(), toNanos(obs.At), p.Library, p.Segment, p.Position)
	return err
}

// RecordPendingReversion records that a dry run detected a log reversion, so that the
// next apply stops without deleting anything (see [Observation]). It does not store the
// segments and recovery points of obs, so later runs still compare with the recovery
// points from before the reversion.
func (l *Ledger) RecordPendingReversion(ctx context.Context, obs Observation) error {
	return l.withObservationTx(ctx, obs, func(w *writeTx) error {
		_, err := w.insertReversionMarker(obs, observe.RevertPendingKind)
		return err
	})
}

// insertReversionMarker adds a row that marks a log reversion to the point table, and
// returns the row's time. kind is observe.RevertPendingKind if only a dry run has
// detected the reversion, or observe.RevertHandledKind if an apply has handled it by
// stopping.
//
// Nothing is added if the latest marker is equivalent: both are pending, or both are
// handled and have the same time. A new marker is dated no earlier than the target's
// other rows, because the target's clock may have gone back too.
func (w *writeTx) insertReversionMarker(obs Observation, kind string) (time.Time, error) {
	var earliestAllowed, at int64
	var lastKind string
	err := w.tx.QueryRowContext(w.ctx, "SELECT coalesce(max(at), 0) FROM point WHERE target = ?", obs.Target).Scan(&earliestAllowed)
	if err != nil {
		return time.Time{}, err
	}
	err = w.tx.QueryRowContext(w.ctx, "SELECT kind, at FROM point WHERE target = ? AND kind IN (?, ?) ORDER BY id DESC LIMIT 1",
		obs.Target, observe.RevertHandledKind, observe.RevertPendingKind).Scan(&lastKind, &at)
	switch {
	case err != nil && !errors.Is(err, sql.ErrNoRows):
		return time.Time{}, err
	case lastKind == kind && (kind == observe.RevertPendingKind || at == toNanos(obs.At)):
		return fromNanos(at), nil
	case lastKind != "":
		// The new marker must be strictly later than the previous marker.
		earliestAllowed = max(earliestAllowed, at+1)
	}
	at = max(toNanos(obs.At), earliestAllowed)
	_, err = w.exec("INSERT INTO point (target, kind, at, library, segment, position) VALUES (?, ?, ?, '', ?, '')", obs.Target, kind, at, obs.Current)
	return fromNanos(at), err
}
