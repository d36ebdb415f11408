package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// RecordKnownSegments stores what an inventory of a target has learned; see
// [recovery.Inventory.KnownToRecord]. It writes nothing if that is what the ledger already has.
func (l *Ledger) RecordKnownSegments(ctx context.Context, target string, inv recovery.Inventory) error {
	isLogRead := len(inv.Segments) > 0 || finding.Has(inv.Findings, finding.CircularLog)
	if !isLogRead || inv.Observed.IsZero() {
		return nil
	}
	stored, err := l.knownSegments(ctx, target)
	if err != nil {
		return err
	}
	known := inv.KnownToRecord()
	// A doubtful observation may have failed to read the ledger, and another run may have added to it since.
	isDoubtful := slices.ContainsFunc(inv.Findings, finding.Finding.IsBlockingFault)
	for _, k := range stored[inv.QueueManager] {
		if (isDoubtful || !k.At.Before(inv.Observed)) && !slices.ContainsFunc(known, k.IsSame) {
			known = append(slices.Clip(known), k)
		}
	}
	if slices.Equal(known, stored[inv.QueueManager]) {
		return nil
	}
	return l.putKnownSegments(ctx, target, inv.QueueManager, known)
}

// KnownSegments returns those that are stored for a queue manager of a target.
func (l *Ledger) KnownSegments(ctx context.Context, target, queueManager string) ([]recovery.KnownSegment, error) {
	stored, err := l.knownSegments(ctx, target)
	return stored[queueManager], err
}

// RecordChangedExtent stores that an extent has changed, or is good again. It replaces what was known
// about the content of that extent.
func (l *Ledger) RecordChangedExtent(ctx context.Context, target, queueManager string, extent recovery.KnownSegment) error {
	known, err := l.KnownSegments(ctx, target, queueManager)
	if err != nil {
		return err
	}
	known = slices.DeleteFunc(known, func(k recovery.KnownSegment) bool { return k.SHA256 != "" && k.Segment == extent.Segment })
	return l.putKnownSegments(ctx, target, queueManager, append(known, extent))
}

func (l *Ledger) putKnownSegments(ctx context.Context, target, queueManager string, known []recovery.KnownSegment) error {
	body, err := json.Marshal(known)
	if err != nil {
		return err
	}
	return l.update(ctx, "recording the known segments of "+target, func(w *writeTx) error {
		_, err := w.exec(`INSERT INTO known_segment (target, queue_manager, body) VALUES (?, ?, ?)
			ON CONFLICT (target, queue_manager) DO UPDATE SET body = excluded.body`, target, queueManager, string(body))
		return err
	})
}

// knownSegments returns those of a target, by queue manager.
func (l *Ledger) knownSegments(ctx context.Context, target string) (map[string][]recovery.KnownSegment, error) {
	byManager := map[string][]recovery.KnownSegment{}
	err := forEachRow(ctx, l.state, func(rows *sql.Rows) error {
		var manager string
		var body []byte
		if err := rows.Scan(&manager, &body); err != nil {
			return err
		}
		var known []recovery.KnownSegment
		err := json.Unmarshal(body, &known)
		byManager[manager] = known
		return err
	}, "SELECT queue_manager, body FROM known_segment WHERE target = ?", target)
	return byManager, err
}

// knownSegmentsOfLog returns the known segments of a target, and adds those that only the other
// targets with its log have. sidecar is the file beside that log.
func (l *Ledger) knownSegmentsOfLog(ctx context.Context, target string, sidecar Sidecar, sameLog []string) ([]recovery.KnownSegment, error) {
	all, err := l.knownSegmentsFor(ctx, target, target, sidecar, sameLog)
	if err != nil {
		return nil, err
	}
	for _, name := range sameLog {
		known, err := l.knownSegmentsFor(ctx, name, target, sidecar, sameLog)
		if err != nil {
			return nil, err
		}
		for _, k := range known {
			if !slices.ContainsFunc(all, k.IsSame) {
				all = append(all, k)
			}
		}
	}
	return all, nil
}

// knownSegmentsFor returns the known segments that are stored for one target, with the IDs that their
// holds have on the target reader. Even a target's own rows may be from a run on another instance.
func (l *Ledger) knownSegmentsFor(ctx context.Context, stored, reader string, sidecar Sidecar, sameLog []string) ([]recovery.KnownSegment, error) {
	byManager, err := l.knownSegments(ctx, stored)
	if err != nil || len(byManager) == 0 {
		return nil, err
	}
	merged, err := l.Merge(ctx, reader, sidecar, sameLog...)
	if err != nil {
		return nil, err
	}
	var known []recovery.KnownSegment
	for _, manager := range slices.Sorted(maps.Keys(byManager)) {
		for _, k := range byManager[manager] {
			k.HoldID, err = l.idAmong(ctx, merged.Holds, k.HoldID)
			if err != nil {
				return nil, err
			}
			known = append(known, k)
		}
	}
	return known, nil
}

// idAmong returns the ID that a hold of any target has among holds, or else id itself. Each target
// adopts a hold from the sidecar under an ID of its own, so only the key shows that it is the same hold.
func (l *Ledger) idAmong(ctx context.Context, holds []Hold, id string) (string, error) {
	seq, _ := strconv.ParseInt(id, 10, 64) // 0 if the segment is not held, or the hold was never adopted
	found, err := queryAll(ctx, l.db, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE seq = ? AND kind = ?", seq, kindHold)
	if err != nil || len(found) == 0 {
		return id, err
	}
	var original Hold
	if err := json.Unmarshal(found[0].Body, &original); err != nil {
		return "", fmt.Errorf("audit log row %d: %w", seq, err)
	}
	for _, h := range holds {
		if h.Key != "" && h.Key == original.Key {
			return formatID(h.ID, h.By), nil
		}
	}
	return id, nil
}
