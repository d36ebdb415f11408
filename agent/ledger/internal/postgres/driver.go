package postgres

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// responseTimeout is longer than statementTimeout, so that a server that works reports
// its own timeout first.
const responseTimeout = statementTimeout + 10*time.Second

// lockID is "MQHK" in ASCII. It identifies mqhk's advisory locks.
const lockID = 0x4d51484b

// beginWrite returns the statements that start a write transaction. The lock serializes the writers of one ledger,
// which the hash chain and the leases rely on. With READ COMMITTED, later statements see
// what the previous writer committed while this one waited.
//
// They repeat the session's settings. A pooler in transaction mode may run them on a connection
// that lacks these, or has those of a reader, and no error would show a commit that is not durable.
func (o Options) beginWrite() string {
	statements := "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; "
	if o.ReadOnly {
		statements = "BEGIN READ ONLY; "
	}
	for name, value := range o.sessionSettings() {
		statements += fmt.Sprintf("SET LOCAL %s = %s; ", name, value)
	}
	return statements + fmt.Sprintf("SELECT pg_advisory_xact_lock(%d, 'audit_log'::regclass::oid::int)", lockID)
}

// beginRead starts a snapshot. It blocks no writer, and may read the whole audit log.
const beginRead = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL statement_timeout = 0; " +
	"SET LOCAL idle_in_transaction_session_timeout = '10min'; SET LOCAL tcp_user_timeout = '10min'"

type connector struct {
	driver.Connector
	outages    *outageCounter
	beginWrite string
}

func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	inner, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, c.outages.classify(ctx, err)
	}
	pgxConn, ok := inner.(*stdlib.Conn)
	if !ok {
		return nil, fmt.Errorf("unexpected connection type %T", inner)
	}
	return conn{pgxConn, c.outages, c.beginWrite}, nil
}

// conn adapts a connection of pgx's driver as the package comment describes. It also limits
// the wait for a server that has stopped responding, and classifies all errors.
type conn struct {
	*stdlib.Conn
	outages    *outageCounter
	beginWrite string
}

func (c conn) ResetSession(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout) // it may ping the server
	defer cancel()
	return c.Conn.ResetSession(ctx)
}

// CheckNamedValue replaces NUL and invalid UTF-8, which PostgreSQL rejects in text, with
// U+FFFD. No hashed column is changed, because the ledger validates those values.
func (conn) CheckNamedValue(v *driver.NamedValue) (err error) {
	v.Value, err = driver.DefaultParameterConverter.ConvertValue(v.Value)
	if text, ok := v.Value.(string); ok {
		v.Value = strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD")
	}
	return err
}

func (c conn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	statement, err := c.Conn.PrepareContext(ctx, rebind(query))
	return statement, c.outages.classify(ctx, err)
}

func (c conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	limited, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	result, err := c.Conn.ExecContext(limited, rebind(query), args)
	return result, c.outages.classify(ctx, err)
}

func (c conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	limited, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(responseTimeout, cancel)
	result, err := c.Conn.QueryContext(limited, rebind(query), args)
	if err != nil {
		timer.Stop()
		cancel()
		return nil, c.outages.classify(ctx, err)
	}
	return &rows{Rows: result, outages: c.outages, ctx: ctx, cancel: cancel, timer: timer}, nil
}

// rows applies responseTimeout to each row.
type rows struct {
	driver.Rows
	outages *outageCounter
	ctx     context.Context
	cancel  context.CancelFunc
	timer   *time.Timer
}

func (r *rows) Next(values []driver.Value) error {
	r.timer.Reset(responseTimeout)
	err := r.Rows.Next(values)
	if err == io.EOF { //nolint:errorlint // a wrapped EOF is a lost connection, not the end of the rows
		return err
	}
	return r.outages.classify(r.ctx, err)
}

func (r *rows) Close() error {
	defer r.cancel()
	defer r.timer.Stop()
	return r.outages.classify(r.ctx, r.Rows.Close())
}

func (c conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	begin := c.beginWrite
	if options.ReadOnly {
		begin = beginRead
	}
	if _, err := c.ExecContext(ctx, begin, nil); err != nil {
		return nil, errors.Join(err, c.Close()) // the transaction may be open
	}
	return tx{c}, nil
}

// tx ends a transaction even if its context is canceled, because an interrupted commit
// has an unknown outcome.
type tx struct{ conn conn }

func (t tx) Commit() error {
	if t.conn.Conn.Conn().PgConn().TxStatus() != 'T' { // COMMIT would roll back without an error
		return errors.Join(fmt.Errorf("%w: the transaction was aborted", ErrUnavailable), t.Rollback())
	}
	if _, err := t.conn.ExecContext(context.Background(), "COMMIT", nil); err != nil {
		return fmt.Errorf("the change may or may not have been recorded: %w", err)
	}
	return nil
}

func (t tx) Rollback() error {
	_, err := t.conn.ExecContext(context.Background(), "ROLLBACK", nil)
	return err
}

// placeholder matches a placeholder, or a string literal, which may contain a ?.
var placeholder = lazyregexp.New(`'[^']*'|\?[0-9]*`)

// rebind converts the placeholders ? and ?N to $N. As in SQLite, a ? gets the number after
// the highest so far.
func rebind(query string) string {
	highest := 0
	return placeholder.ReplaceAllStringFunc(query, func(match string) string {
		if match[0] != '?' {
			return match
		}
		n, err := strconv.Atoi(match[1:])
		if err != nil {
			n = highest + 1
		}
		highest = max(highest, n)
		return "$" + strconv.Itoa(n)
	})
}
