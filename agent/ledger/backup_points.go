package ledger

import (
	"context"
	"database/sql"
	"encoding/json"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/recovery"
)

// RecordBackupPoints replaces the backup points of some queue managers of a target; see
// [recovery.PointsToRecord]. If two runs do so at once, a point is lost, which only keeps more log.
func (l *Ledger) RecordBackupPoints(ctx context.Context, target string, byManager map[string][]recovery.BackupPoint) error {
	return l.update(ctx, "recording the backup points of "+target, func(w *writeTx) error {
		if err := w.ensureManagerTable("backup_point"); err != nil {
			return err
		}
		for manager, points := range byManager {
			body, err := json.Marshal(points)
			if err != nil {
				return err
			}
			_, err = w.exec(`INSERT INTO backup_point (target, queue_manager, body) VALUES (?, ?, ?)
				ON CONFLICT (target, queue_manager) DO UPDATE SET body = excluded.body`, target, manager, string(body))
			if err != nil {
				return err
			}
		}
		_, err := w.exec("DELETE FROM unneeded_segment WHERE target = ?", target)
		return err
	})
}

// ensureManagerTable is [writeTx.ensureTable] for a table with a JSON text for each queue manager.
func (w *writeTx) ensureManagerTable(name string) error {
	return w.ensureTable(name, "target TEXT NOT NULL, queue_manager TEXT NOT NULL, body TEXT NOT NULL, PRIMARY KEY (target, queue_manager)")
}

// backupPoints returns the backup points of a target as rows of its history.
func (l *Ledger) backupPoints(ctx context.Context, target string) ([]agentstate.Observation, error) {
	exists, err := l.hasTable(ctx, l.db, "backup_point")
	if err != nil {
		return nil, err
	}
	if !exists {
		return l.unneededSegments(ctx, target)
	}
	var history []agentstate.Observation
	err = forEachRow(ctx, l.db, func(rows *sql.Rows) error {
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return err
		}
		var points []recovery.BackupPoint
		if json.Unmarshal(body, &points) != nil { // without points the log is kept, and the next run replaces them
			points = nil
		}
		for _, p := range points {
			history = append(history, agentstate.FromBackupPoint(p))
		}
		return nil
	}, "SELECT body FROM backup_point WHERE target = ? ORDER BY queue_manager", target)
	if err != nil || len(history) > 0 {
		return history, err
	}
	return l.unneededSegments(ctx, target)
}

// PromisedSegments returns the segments in which the log of the promised backups of a target begins.
func (l *Ledger) PromisedSegments(ctx context.Context, target string) ([]string, error) {
	points, err := l.backupPoints(ctx, target)
	if err != nil {
		return nil, err
	}
	var segments []string
	for _, p := range points {
		if p.Kind == agentstate.PromisedPointKind {
			segments = append(segments, p.Segment)
		}
	}
	return segments, nil
}

// unneededSegments returns what versions before 0.3.0 have recorded for min_age, with one segment
// for each run. Without it, an upgrade would keep the log for twice as long. The rows of a target
// stay until a run records its backup points, and 0.3.0 may never have done so.
func (l *Ledger) unneededSegments(ctx context.Context, target string) ([]agentstate.Observation, error) {
	scan := func(rows *sql.Rows) (agentstate.Observation, error) {
		o := agentstate.Observation{Kind: agentstate.UnneededKind}
		var at int64
		err := rows.Scan(&at, &o.Library, &o.Segment)
		o.At = fromNanos(at)
		return o, err
	}
	return queryAll(ctx, l.db, scan, "SELECT at, library, max(segment) FROM unneeded_segment WHERE target = ? GROUP BY at, library ORDER BY at, library", target)
}
