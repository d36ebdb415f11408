package ledger

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger/sqlite"
	"github.com/mqhk/mqhk/agent/record"
)

type targetTask struct{ target, task string }

// PreviousRuns finds, for each target and task of rec, the newest finished plan or apply
// that includes them and began before rec. If rec is not in the ledger, all runs count as
// earlier. The records are returned newest first, and each contains only the targets and
// tasks for which it was selected.
func (l *Ledger) PreviousRuns(ctx context.Context, rec record.Record) ([]record.Record, error) {
	ids, selected, err := l.findPreviousRuns(ctx, rec)
	if err != nil {
		return nil, fmt.Errorf("looking up earlier runs: %w", sqlite.Classify(err))
	}
	var runs []record.Record
	for _, id := range ids {
		run, err := l.Run(ctx, id)
		if err != nil {
			return nil, err
		}
		run.Targets = slices.DeleteFunc(run.Targets, func(t record.Target) bool { return selected[targetTask{t.Name, t.Task}] != id })
		runs = append(runs, run)
	}
	return runs, nil
}

// findPreviousRuns returns the IDs of the runs, newest first, and the ID for each target
// and task. It reads the index backwards and stops when it has found them all.
func (l *Ledger) findPreviousRuns(ctx context.Context, rec record.Record) (ids []string, selected map[targetTask]string, err error) {
	// A new target or task, which has no other runs, would make the search read the whole
	// index.
	wanted := map[targetTask]bool{}
	for _, t := range rec.Targets {
		var exists bool
		err := l.db.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM run_target WHERE target = ? AND task = ? AND run <> ?)", t.Name, t.Task, rec.Run.ID).Scan(&exists)
		if err != nil {
			return nil, nil, err
		}
		if exists {
			wanted[targetTask{t.Name, t.Task}] = true
		}
	}
	// CROSS JOIN makes SQLite walk the index on run.begun instead of sorting.
	rows, err := l.db.QueryContext(ctx, `SELECT r.id, t.target, t.task FROM run r CROSS JOIN run_target t
		WHERE t.run = r.id AND r.begun < coalesce((SELECT begun FROM run WHERE id = ?), ?) AND r.ended <> 0 AND r.mode IN ('plan', 'apply')
		ORDER BY r.begun DESC`, rec.Run.ID, int64(math.MaxInt64))
	if err != nil {
		return nil, nil, err
	}
	defer rows.Close()
	selected = map[targetTask]string{}
	for len(selected) < len(wanted) && rows.Next() {
		var id string
		var key targetTask
		if err := rows.Scan(&id, &key.target, &key.task); err != nil {
			return nil, nil, err
		}
		if wanted[key] && selected[key] == "" {
			selected[key] = id
			ids = append(ids, id)
		}
	}
	return slices.Compact(ids), selected, rows.Err()
}
