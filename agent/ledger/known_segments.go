package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// RecordKnownSegments stores what an inventory of a target has learned; see
// [recovery.Inventory.KnownToRecord]. It writes nothing if that is what the ledger already has.
func (l *Ledger) RecordKnownSegments(ctx context.Context, target string, inv recovery.Inventory) error {
	if len(inv.Segments) == 0 || inv.Observed.IsZero() { // the log was not read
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
	body, err := json.Marshal(known)
	if err != nil {
		return err
	}
	return l.update(ctx, "recording the known segments of "+target, func(w *writeTx) error {
		if err := w.ensureManagerTable("known_segment"); err != nil {
			return err
		}
		_, err := w.exec(`INSERT INTO known_segment (target, queue_manager, body) VALUES (?, ?, ?)
			ON CONFLICT (target, queue_manager) DO UPDATE SET body = excluded.body`, target, inv.QueueManager, string(body))
		return err
	})
}

// knownSegments returns those of a target, by queue manager.
func (l *Ledger) knownSegments(ctx context.Context, target string) (map[string][]recovery.KnownSegment, error) {
	exists, err := l.hasTable(ctx, l.db, "known_segment")
	if err != nil || !exists {
		return nil, err
	}
	byManager := map[string][]recovery.KnownSegment{}
	err = forEachRow(ctx, l.db, func(rows *sql.Rows) error {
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

// logHistory returns the backup points and the known segments of a target as rows of its history.
func (l *Ledger) logHistory(ctx context.Context, target string) ([]agentstate.Observation, error) {
	history, err := l.backupPoints(ctx, target)
	if err != nil {
		return nil, err
	}
	byManager, err := l.knownSegments(ctx, target)
	for _, manager := range slices.Sorted(maps.Keys(byManager)) {
		for _, k := range byManager[manager] {
			history = append(history, agentstate.FromKnownSegment(k))
		}
	}
	return history, err
}
