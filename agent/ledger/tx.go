package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

// writeTx is a write transaction.
type writeTx struct {
	ledger *Ledger
	ctx    context.Context
	tx     *sql.Tx
	now    time.Time // start time, read before waiting for the lock so that the wait cannot extend a lease
	// leaseNow is the time for the expiry of leases in the database; see Ledger.leaseTime.
	// It is read after now, so a lease expires for its holder before it does for others.
	leaseNow time.Time
	tip      chainTip // last row of the audit log, including this transaction's rows
}

// update runs fn in a write transaction, during which no other goroutine or process can
// write. op describes the operation and is the prefix of any error. After an error
// nothing has changed, unless the system or the connection failed during the commit.
func (l *Ledger) update(ctx context.Context, op string, fn func(*writeTx) error) error {
	if l.diskFull {
		return fmt.Errorf("%s: %w", op, ErrFull)
	}
	if l.readOnly {
		return fmt.Errorf("%s: %w: it was opened for reading", op, ErrReadOnly)
	}
	err := l.runTx(ctx, fn)
	if err == nil {
		return nil
	}
	err = sqlite.Classify(err)
	if errors.Is(err, ErrFull) {
		l.fullErrors.Add(1)
	}
	return fmt.Errorf("%s: %w", op, err)
}

func (l *Ledger) runTx(ctx context.Context, fn func(*writeTx) error) error {
	now := l.clock()
	select {
	case l.writeLock <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-l.writeLock }()
	if err := l.CheckFile(); err != nil {
		return err
	}
	tx, err := l.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer rollback(tx)
	if _, err := l.dialect.readVersion(ctx, tx); err != nil { // a newer mqhk may have migrated the ledger since it was opened
		return err
	}
	leaseNow, err := l.leaseTime(ctx, tx, now)
	if err != nil {
		return err
	}
	tip, err := readTip(ctx, tx)
	if err != nil {
		return err
	}
	w := &writeTx{ledger: l, ctx: ctx, tx: tx, now: now, leaseNow: leaseNow, tip: tip}
	if err := fn(w); err != nil {
		return err
	}
	return tx.Commit()
}

// rollback rolls tx back and ignores errors. An error means either that the transaction
// was already committed, or that the next process to open the database will roll it back.
func rollback(tx *sql.Tx) { _ = tx.Rollback() }

// exec runs a statement and returns the number of rows affected.
func (w *writeTx) exec(query string, args ...any) (int64, error) {
	result, err := w.tx.ExecContext(w.ctx, query, args...)
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}

// insertAll runs an INSERT statement, in which %s stands for the VALUES list, for all
// rows. It sends many rows at once, because a round trip for each would keep other hosts
// waiting for the lock.
func (w *writeTx) insertAll(statement string, rows [][]any) error {
	const rowsPerStatement = 50
	for chunk := range slices.Chunk(rows, rowsPerStatement) {
		tuple := "(?" + strings.Repeat(", ?", len(chunk[0])-1) + ")"
		if _, err := w.exec(fmt.Sprintf(statement, tuple+strings.Repeat(", "+tuple, len(chunk)-1)), slices.Concat(chunk...)...); err != nil {
			return err
		}
	}
	return nil
}

// forEachRow runs a query and calls visit for each row, until it returns an error.
func forEachRow(ctx context.Context, q querier, visit func(*sql.Rows) error, query string, args ...any) error {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return sqlite.Classify(err)
	}
	defer rows.Close()
	for rows.Next() {
		if err := visit(rows); err != nil {
			return sqlite.Classify(err)
		}
	}
	return sqlite.Classify(rows.Err())
}

// queryAll runs a query and returns the result of calling scan on each row.
func queryAll[T any](ctx context.Context, q querier, scan func(*sql.Rows) (T, error), query string, args ...any) ([]T, error) {
	var all []T
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		item, err := scan(rows)
		all = append(all, item)
		return err
	}, query, args...)
	if err != nil {
		return nil, err
	}
	return all, nil
}

// toNanos and fromNanos convert times to and from column values. The zero time is 0.
func toNanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

func fromNanos(n int64) time.Time {
	if n == 0 {
		return time.Time{}
	}
	return time.Unix(0, n).UTC()
}

// querier is a *sql.DB or *sql.Tx.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}
