package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"maps"
	"slices"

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
	byManager, err := l.pointsByManager(ctx, target)
	if err != nil {
		return nil, err
	}
	var history []agentstate.Observation
	for _, manager := range slices.Sorted(maps.Keys(byManager)) {
		for _, p := range byManager[manager] {
			history = append(history, agentstate.FromBackupPoint(p))
		}
	}
	return history, nil
}

// pointsByManager returns the backup points of a target, with those of its give-ups.
func (l *Ledger) pointsByManager(ctx context.Context, target string) (map[string][]recovery.BackupPoint, error) {
	byManager := map[string][]recovery.BackupPoint{}
	err := forEachRow(ctx, l.state, func(rows *sql.Rows) error {
		var manager string
		var body []byte
		if err := rows.Scan(&manager, &body); err != nil {
			return err
		}
		var points []recovery.BackupPoint
		if json.Unmarshal(body, &points) == nil { // without points the log is kept, and the next run replaces them
			byManager[manager] = points
		}
		return nil
	}, "SELECT queue_manager, body FROM backup_point WHERE target = ?", target)
	if err != nil {
		return nil, err
	}
	giveUps, err := l.giveUps(ctx, target)
	if err != nil {
		return nil, err
	}
	for _, giveUp := range giveUps {
		for manager, point := range giveUp.Points {
			byManager[manager] = recovery.InsertGiveUp(byManager[manager], point)
		}
	}
	return byManager, nil
}

// PromisedSegments returns the segments in which the log of the promised backups of a target begins.
func (l *Ledger) PromisedSegments(ctx context.Context, target string) ([]string, error) {
	byManager, err := l.pointsByManager(ctx, target)
	if err != nil {
		return nil, err
	}
	var segments []string
	for _, manager := range slices.Sorted(maps.Keys(byManager)) {
		for _, p := range (recovery.BackupHistory{Past: byManager[manager]}).PromisedPoints() {
			segments = append(segments, p.Segment)
		}
	}
	return segments, nil
}
