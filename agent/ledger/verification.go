package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"time"
)

// Verification records that all copies and documents of a queue manager in a store were read.
// Their manifests do not show it, because a verification leaves intact copies untouched.
type Verification struct {
	Seq    int64     `json:"-"`           // its row in the audit log; set by [Ledger.VerificationsAfter]
	At     time.Time `json:"at,omitzero"` // set by the ledger
	Store  string    `json:"store"`
	Target string    `json:"target"`
	Intact int       `json:"intact"`
	Failed int       `json:"failed"`
}

// RecordVerifications adds the results of a verification to the audit log.
func (l *Ledger) RecordVerifications(ctx context.Context, results []Verification) error {
	if len(results) == 0 {
		return nil
	}
	return l.update(ctx, "recording a verification", func(w *writeTx) error {
		for _, v := range results {
			if _, err := w.appendJSON(row{Kind: kindVerify, Target: v.Target}, v); err != nil {
				return err
			}
		}
		return nil
	})
}

// LastVerification returns the last verification of a target's copies in a store, or nil.
func (l *Ledger) LastVerification(ctx context.Context, store, target string) (*Verification, error) {
	all, err := readBodies(ctx, l.db, target, "kind = '"+kindVerify+"'", func(v *Verification, r row) { v.At = r.timestamp() })
	if err != nil {
		return nil, fmt.Errorf("reading the verifications of %s: %w", target, err)
	}
	var last *Verification
	for _, v := range all {
		if v.Store == store {
			last = &v
		}
	}
	return last, nil
}

// VerificationsAfter returns the verifications after row seq, oldest first.
func (l *Ledger) VerificationsAfter(ctx context.Context, seq int64) ([]Verification, error) {
	kind := "kind"
	if seq > 0 {
		kind += " || ''" // see RunsBetween
	}
	scan := func(rows *sql.Rows) (Verification, error) {
		r, err := scanRow(rows)
		if err != nil {
			return Verification{}, err
		}
		v := Verification{Seq: r.Seq}
		err = json.Unmarshal(r.Body, &v)
		return v, err
	}
	list, err := queryAll(ctx, l.db, scan, "SELECT "+rowColumns+" FROM audit_log WHERE seq > ? AND "+kind+" = '"+kindVerify+"' ORDER BY seq", seq)
	if err != nil {
		return nil, fmt.Errorf("reading the verifications: %w", err)
	}
	return list, nil
}
