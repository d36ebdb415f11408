package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/agent/record"
)

// Watches returns the watch of every target, by name. Watches are not
// part of the audit log, and do not expire.
func (l *Ledger) Watches(ctx context.Context) (map[string]record.Watch, error) {
	return l.readWatches(ctx, "SELECT target, body FROM watch")
}

// RetiredWatches is like [Ledger.Watches] for the retired targets.
func (l *Ledger) RetiredWatches(ctx context.Context) (map[string]record.Watch, error) {
	watches, err := l.readWatches(ctx, "SELECT target, body FROM watch WHERE body LIKE ?", `%"retired":%`) // a fleet has thousands of others
	maps.DeleteFunc(watches, func(_ string, watch record.Watch) bool { return watch.Retired == nil })
	return watches, err
}

const oneWatchSQL = "SELECT target, body FROM watch WHERE target = ?"

// Watch returns the watch of a target, or the zero value if there is none.
func (l *Ledger) Watch(ctx context.Context, target string) (record.Watch, error) {
	watches, err := l.readWatches(ctx, oneWatchSQL, target)
	return watches[target], err
}

func (l *Ledger) readWatches(ctx context.Context, query string, args ...any) (map[string]record.Watch, error) {
	exists, err := l.hasTable(ctx, l.db, "watch")
	if err != nil {
		return nil, fmt.Errorf("reading the watches: %w", sqlite.Classify(err))
	}
	if !exists {
		return watchesFromRuns(ctx, l.db)
	}
	return queryWatches(ctx, l.db, query, args...)
}

func queryWatches(ctx context.Context, q querier, query string, args ...any) (map[string]record.Watch, error) {
	watches := map[string]record.Watch{}
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		var target string
		var body []byte
		if err := rows.Scan(&target, &body); err != nil {
			return err
		}
		var watch record.Watch
		if json.Unmarshal(body, &watch) != nil { // it proves nothing, and the next watch replaces it
			watch = record.Watch{Target: target, Managed: true}
		}
		watches[target] = watch
		return nil
	}, query, args...)
	if err != nil {
		return nil, fmt.Errorf("reading the watches: %w", err)
	}
	return watches, nil
}

// UpdateWatch reads, changes and writes the watch of a target in one transaction.
func (l *Ledger) UpdateWatch(ctx context.Context, target string, change func(*record.Watch)) error {
	return l.update(ctx, "recording the watch of "+target, func(w *writeTx) error {
		if err := w.ensureWatchTable(); err != nil {
			return err
		}
		watches, err := queryWatches(w.ctx, w.tx, oneWatchSQL, target)
		if err != nil {
			return err
		}
		watch := watches[target]
		watch.Target = target
		change(&watch)
		return w.putWatch(watch)
	})
}

func (w *writeTx) putWatch(watch record.Watch) error {
	body, err := json.Marshal(watch)
	if err != nil {
		return err
	}
	_, err = w.exec("INSERT INTO watch (target, body) VALUES (?, ?) ON CONFLICT (target) DO UPDATE SET body = excluded.body", watch.Target, string(body))
	return err
}

// ensureWatchTable is like [writeTx.ensureTable], and fills the new table.
func (w *writeTx) ensureWatchTable() error {
	exists, err := w.ledger.hasTable(w.ctx, w.tx, "watch")
	if err != nil || exists {
		return err
	}
	watches, err := watchesFromRuns(w.ctx, w.tx)
	if err != nil {
		return err
	}
	if _, err := w.exec("CREATE TABLE watch (target TEXT PRIMARY KEY, body TEXT NOT NULL)"); err != nil {
		return err
	}
	for _, watch := range watches {
		if err := w.putWatch(watch); err != nil {
			return err
		}
	}
	return nil
}

// watchesFromRuns returns a watch without any evidence for each target on which a policy has
// run. It stands in for the table in a ledger of 0.1.0 in which no later version has recorded a
// run. Without it, a target could leave the configuration unnoticed.
func watchesFromRuns(ctx context.Context, q querier) (map[string]record.Watch, error) {
	watches := map[string]record.Watch{}
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		watch := record.Watch{Managed: true}
		err := rows.Scan(&watch.Target, &watch.Host)
		watches[watch.Target] = watch
		return err
	}, `SELECT latest_run.target, run.host FROM latest_run JOIN run ON run.finish_seq = latest_run.finish_seq
		WHERE run.mode IN ('plan', 'apply') ORDER BY run.finish_seq`)
	if err != nil {
		return nil, fmt.Errorf("listing the targets: %w", err)
	}
	return watches, nil
}

// IsShared reports whether the ledger is in PostgreSQL, where other hosts may use it.
func (l *Ledger) IsShared() bool { return l.shared }
