package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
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
	// IsMigrated means that 0.1.0 made the copy. Incarnation is then only the lineage, or empty.
	IsMigrated bool `json:"is_migrated,omitempty"`
}

const checksumColumns = `queue_manager TEXT NOT NULL, segment TEXT NOT NULL,
	seq BIGINT NOT NULL, body TEXT NOT NULL, PRIMARY KEY (queue_manager, segment, seq, body)`

// checksumRow is a checksum and the audit log row with which it expires.
type checksumRow struct {
	Checksum
	seq int64
}

// RecordChecksum records a copy of the queue manager. The record outlives the copy, and expires
// with the audit log.
func (l *Ledger) RecordChecksum(ctx context.Context, queueManager string, c Checksum) error {
	op := "recording the checksum of " + c.Segment
	migrated, _, err := l.unmigratedChecksums(ctx, queueManager) // before the transaction, which blocks other writers
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	return l.update(ctx, op, func(w *writeTx) error {
		if err := w.ensureTable("checksum", checksumColumns); err != nil {
			return err
		}
		rows := []checksumRow{{c, w.tip.Seq}}
		for _, ofSegment := range migrated {
			rows = append(rows, ofSegment...)
		}
		values := make([][]any, len(rows))
		for i, r := range rows {
			body, err := json.Marshal(r.Checksum)
			if err != nil {
				return err
			}
			values[i] = []any{queueManager, r.Segment, r.seq, string(body)}
		}
		return w.insertAll("INSERT INTO checksum (queue_manager, segment, seq, body) VALUES %s ON CONFLICT DO NOTHING", values)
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
	migrated, inTable, err := l.unmigratedChecksums(ctx, queueManager)
	if err != nil {
		return nil, err
	}
	found := map[string][]Checksum{}
	if !inTable {
		for _, segment := range slices.Compact(slices.Sorted(slices.Values(segments))) {
			for _, r := range migrated[segment] {
				found[segment] = append(found[segment], r.Checksum)
			}
		}
		return found, nil
	}
	names, err := json.Marshal(segments)
	if err != nil {
		return nil, err
	}
	err = forEachRow(ctx, l.db, func(rows *sql.Rows) error {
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
	}, "SELECT body FROM checksum WHERE queue_manager = ? AND segment IN (SELECT value FROM "+l.arrayElements()+") ORDER BY seq", queueManager, string(names))
	return found, err
}

// unmigratedChecksums returns the checksums in the audit log by segment name, unless the table
// has those of the queue manager. The result is shared, and must not be changed.
func (l *Ledger) unmigratedChecksums(ctx context.Context, queueManager string) (_ map[string][]checksumRow, inTable bool, err error) {
	exists, err := l.hasTable(ctx, l.db, "checksum")
	if err != nil {
		return nil, false, err
	}
	if exists {
		if err := l.db.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM checksum WHERE queue_manager = ?)", queueManager).Scan(&inTable); err != nil {
			return nil, false, err
		}
	}
	if inTable {
		l.unmigrated.Delete(queueManager)
		return nil, true, nil
	}
	cached, _ := l.unmigrated.Load(queueManager)
	if found, ok := cached.(map[string][]checksumRow); ok {
		return found, false, nil
	}
	found, err := l.checksumsFromOutcomes(ctx, queueManager)
	if err != nil {
		return nil, false, err
	}
	if len(found) > 0 {
		l.unmigrated.Store(queueManager, found)
	}
	return found, false, nil
}

// checksumsFromOutcomes reads the checksums that 0.1.0 recorded, which are only in the evidence
// of its archive actions. It recorded none for documents.
//
// They move to the table only with the next copy of their queue manager. So a ledger that later
// versions have used for months can still have them nowhere else.
func (l *Ledger) checksumsFromOutcomes(ctx context.Context, queueManager string) (map[string][]checksumRow, error) {
	var archived []checksumRow
	err := l.forEachArchived(ctx, queueManager, func(_ string, o outcome) {
		if c, ok := parseOldEvidence(o); ok {
			archived = append(archived, checksumRow{c, intentSeq(o.Intent)})
		}
	})
	if err != nil {
		return nil, err
	}
	expired, err := lastExpiry(ctx, l.db)
	if err != nil {
		return nil, err
	}
	found := map[string][]checksumRow{}
	lineages := map[[2]string]string{} // by target and run
	for _, c := range archived {
		if c.seq <= expired.Through {
			continue
		}
		r, intent, err := readIntent(ctx, l.db, c.seq)
		if err != nil {
			return nil, err
		}
		key := [2]string{r.Target, r.Run}
		lineage, isKnown := lineages[key]
		if !isKnown {
			lineage, err = l.lineageAt(ctx, r)
			if err != nil {
				return nil, err
			}
			lineages[key] = lineage
		}
		action := intent.Actions[0]
		c.Incarnation = lineage
		c.Library = action.Segment.Library
		c.Segment = action.Segment.Name
		if times, isReceiver := strings.CutPrefix(action.Fingerprint, "attached "); isReceiver {
			c.Opened, c.Closed, _ = strings.Cut(times, " detached ")
		}
		found[c.Segment] = append(found[c.Segment], c)
	}
	return found, nil
}

// forEachArchived visits the outcomes of the actions that wrote to a store, on all targets whose
// queue manager has the given name.
func (l *Ledger) forEachArchived(ctx context.Context, queueManager string, visit func(target string, o outcome)) error {
	return forEachRow(ctx, l.db, func(rows *sql.Rows) error {
		r, outcomes, err := scanOutcomes(rows)
		if err != nil {
			return err
		}
		for _, o := range outcomes {
			if o.State == sdk.Done && o.Store != "" {
				visit(r.Target, o)
			}
		}
		return nil
	}, "SELECT "+rowColumns+" FROM audit_log WHERE kind = ? AND target IN (SELECT target FROM used_store WHERE queue_manager = ? AND store NOT LIKE ?) ORDER BY seq",
		kindOutcome, queueManager, "%"+documentsSuffix)
}

// parseOldEvidence returns the checksum of an archive action that 0.1.0 recorded. Those rows
// have it only in their evidence, and cannot be rewritten.
func parseOldEvidence(o outcome) (Checksum, bool) {
	content, isArchive := strings.CutPrefix(o.Evidence, "in store "+o.Store+", ")
	if !isArchive {
		return Checksum{}, false
	}
	c := Checksum{Store: o.Store, IsMigrated: true}
	_, err := fmt.Sscanf(content, "%d bytes, SHA-256 %s", &c.Bytes, &c.SHA256)
	return c, err == nil
}

// lineageAt returns the lineage of the log in the run of an intent, or else the oldest that is known.
func (l *Ledger) lineageAt(ctx context.Context, intent row) (string, error) {
	var observed int64
	err := l.db.QueryRowContext(ctx, "SELECT coalesce(max(observed), 0) FROM run_target WHERE run = ? AND target = ?", intent.Run, intent.Target).Scan(&observed)
	if err != nil {
		return "", err
	}
	if observed == 0 { // the run was killed
		observed = toNanos(intent.timestamp())
	}
	var lineage string
	err = l.db.QueryRowContext(ctx, `SELECT coalesce(
		(SELECT lineage FROM recovery_point WHERE target = ?1 AND at < ?2 ORDER BY id DESC LIMIT 1),
		(SELECT lineage FROM recovery_point WHERE target = ?1 ORDER BY id LIMIT 1), '')`,
		intent.Target, observed+int64(time.Second)).Scan(&lineage) // a record has whole seconds
	return lineage, err
}

func (w *writeTx) deleteExpiredChecksums(through int64) error {
	exists, err := w.ledger.hasTable(w.ctx, w.tx, "checksum")
	if err != nil || !exists {
		return err
	}
	_, err = w.exec("DELETE FROM checksum WHERE seq < ?", through)
	return err
}
