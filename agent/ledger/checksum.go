package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
)

// Checksum records the content of a copy in a store. Its fields are those of the manifest.
type Checksum struct {
	Store       string `json:"store"`
	Library     string `json:"library,omitempty"`
	Segment     string `json:"segment"`
	Opened      string `json:"opened,omitempty"`
	Closed      string `json:"closed,omitempty"`
	Incarnation string `json:"incarnation,omitempty"`
	IsDocument  bool   `json:"is_document,omitempty"`
	Bytes       int64  `json:"bytes"`
	SHA256      string `json:"sha256"`
	// IsMigrated means that the fields come from the audit log, and not from the manifest. Incarnation
	// is then only the lineage, or empty, and an extent has no times.
	IsMigrated bool `json:"is_migrated,omitempty"`
}

// RecordChecksum records a copy of the queue manager. The record outlives the copy, and expires
// with the audit log.
func (l *Ledger) RecordChecksum(ctx context.Context, queueManager string, c Checksum) error {
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return l.update(ctx, "recording the checksum of "+c.Segment, func(w *writeTx) error {
		_, err := w.exec("INSERT INTO checksum (queue_manager, segment, seq, body) VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING",
			queueManager, c.Segment, w.tip.Seq, string(body))
		return err
	})
}

// Checksums returns the records for each of the segment names, oldest first.
func (l *Ledger) Checksums(ctx context.Context, queueManager string, segments []string) (map[string][]Checksum, error) {
	found, err := l.readChecksums(ctx, queueManager, segments)
	if err != nil {
		return nil, fmt.Errorf("reading the checksums of %s in the ledger: %w", queueManager, err)
	}
	return found, nil
}

func (l *Ledger) readChecksums(ctx context.Context, queueManager string, segments []string) (map[string][]Checksum, error) {
	names, err := json.Marshal(segments)
	if err != nil {
		return nil, err
	}
	found := map[string][]Checksum{}
	err = forEachRow(ctx, l.state, func(rows *sql.Rows) error {
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return err
		}
		var c Checksum
		if err := json.Unmarshal(body, &c); err != nil {
			return err
		}
		found[c.Segment] = append(found[c.Segment], c)
		return nil
	}, "SELECT body FROM checksum WHERE queue_manager = ? AND segment IN (SELECT value FROM "+l.state.arrayElements+") ORDER BY seq", queueManager, string(names))
	return found, err
}

func (w *writeTx) deleteExpiredChecksums(through int64) error {
	_, err := w.exec("DELETE FROM checksum WHERE seq < ?", through)
	return err
}
