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
	return queryWatches(ctx, l.state, "SELECT target, body FROM watch")
}

// RetiredWatches is like [Ledger.Watches] for the retired targets.
func (l *Ledger) RetiredWatches(ctx context.Context) (map[string]record.Watch, error) {
	watches, err := queryWatches(ctx, l.state, "SELECT target, body FROM watch WHERE body LIKE ?", `%"retired":%`) // a fleet has thousands of others
	maps.DeleteFunc(watches, func(_ string, watch record.Watch) bool { return watch.Retired == nil })
	return watches, err
}

const oneWatchSQL = "SELECT target, body FROM watch WHERE target = ?"

// Watch returns the watch of a target, or the zero value if there is none.
func (l *Ledger) Watch(ctx context.Context, target string) (record.Watch, error) {
	watches, err := queryWatches(ctx, l.state, oneWatchSQL, target)
	return watches[target], err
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
		return nil, fmt.Errorf("reading the watches: %w", sqlite.Classify(err))
	}
	return watches, nil
}

// UpdateWatch reads, changes and writes the watch of a target in one transaction.
func (l *Ledger) UpdateWatch(ctx context.Context, target string, change func(*record.Watch)) error {
	return l.update(ctx, "recording the watch of "+target, func(w *writeTx) error {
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

// IsShared reports whether the ledger is in PostgreSQL, where other hosts may use it.
func (l *Ledger) IsShared() bool { return l.shared }
