package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
)

// Prune records that a prune which no agent had scheduled has succeeded. It ends the findings of
// earlier scheduled prunes. A prune that had nothing to change leaves no other record.
type Prune struct {
	Seq       int64  `json:"-"` // its row in the audit log; set by [Ledger.PrunesAfter]
	Target    string `json:"target"`
	Store     string `json:"store,omitempty"`   // empty: all stores of the target
	IsRetired bool   `json:"retired,omitempty"` // the target is retired
}

// RecordPrune adds a prune to the audit log.
func (l *Ledger) RecordPrune(ctx context.Context, p Prune) error {
	return l.update(ctx, "recording a prune", func(w *writeTx) error {
		_, err := w.appendJSON(row{Kind: kindPrune, Target: p.Target}, p)
		return err
	})
}

// PrunesAfter returns the prunes after row seq, oldest first.
func (l *Ledger) PrunesAfter(ctx context.Context, seq int64) ([]Prune, error) {
	kind := "kind"
	if seq > 0 {
		kind += " || ''" // see RunsBetween
	}
	scan := func(rows *sql.Rows) (Prune, error) {
		r, err := scanRow(rows)
		if err != nil {
			return Prune{}, err
		}
		p := Prune{Seq: r.Seq}
		err = json.Unmarshal(r.Body, &p)
		return p, err
	}
	list, err := queryAll(ctx, l.db, scan, "SELECT "+rowColumns+" FROM audit_log WHERE seq > ? AND "+kind+" = '"+kindPrune+"' ORDER BY seq", seq)
	if err != nil {
		return nil, fmt.Errorf("reading the prunes: %w", err)
	}
	return list, nil
}
