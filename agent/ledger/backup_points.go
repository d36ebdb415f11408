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
		return nil
	})
}

// backupPoints returns the backup points of a target as rows of its history.
func (l *Ledger) backupPoints(ctx context.Context, target string) ([]agentstate.Observation, error) {
	var history []agentstate.Observation
	err := forEachRow(ctx, l.state, func(rows *sql.Rows) error {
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
	return history, err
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
