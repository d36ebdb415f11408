package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

// migration changes a ledger of the previous version into one of its own.
type migration struct {
	version int
	apply   func(*migrator) error
}

// migrations lists every change since [sqlite.FirstVersion], oldest first. Each change of the tables, or of
// the meaning of a record, needs a new entry, so that an older mqhk refuses the ledger. Never change or
// remove an entry: sites have run it. If you change a type that a migration reads or writes, first give
// that migration its own copy of the type.
func migrations() []migration {
	return []migration{
		{10, migrateTo10},
		{11, migrateTo11},
		{12, func(*migrator) error { return nil }}, // version 11 would take a peer in doubt for an instance; see [record.Peer]
		{13, migrateTo13},
		{14, func(*migrator) error { return nil }}, // version 13 would drop [record.Watch.Storage] and [record.Watch.Survey], and their alarms
		{15, func(*migrator) error { return nil }}, // version 14 would show a remedy without its block; see [record.Target.Edits]
	}
}

// newestVersion returns the version of the ledger that this mqhk writes.
func newestVersion() int {
	list := migrations()
	return list[len(list)-1].version
}

// stateTables are the tables whose migrated content a reader sees even if the migration cannot be
// written; see [Ledger.migrateInMemory]. Read them through Ledger.state, and join them with no others.
//
// The other tables have the history, and are too large to be copied. Readers see those as they are
// stored, so a migration must not change them in a way that a reader depends on.
var stateTables = []string{
	"agent", "agent_config", "backup_point", "checksum", "console_excerpt", "extent_checksum", "known_segment", "log_location",
	"log_state", "unneeded_segment", "watch", "window_promise",
}

// migrator is what a migration works with. Its writeTx has no ledger, because it never adds to the audit log.
type migrator struct {
	writeTx
	dialect *dialect // of the writeTx
	history querier  // from which the tables that are not among [stateTables] are read
}

// run applies the migrations that come after version from, up to version to.
func (m *migrator) run(from, to int) error {
	for _, step := range migrations() {
		if step.version <= from || step.version > to {
			continue
		}
		if err := step.apply(m); err != nil {
			return fmt.Errorf("version %d: %w", step.version, sqlite.Classify(err))
		}
	}
	return nil
}

// execAll runs statements that have no parameters.
func (m *migrator) execAll(statements ...string) error {
	for _, statement := range statements {
		if _, err := m.exec(statement); err != nil {
			return err
		}
	}
	return nil
}

// ErrNotMigrated is wrapped by the error of a migration that could not be written. The ledger can still be read.
var ErrNotMigrated = errors.New("its migration has failed")

// migrate brings the ledger to the newest version in one transaction.
func (l *Ledger) migrate(ctx context.Context) error {
	l.version = newestVersion()
	version, err := l.dialect.readVersion(ctx, l.db)
	if err != nil || version == newestVersion() {
		return err
	}
	if err := l.writeMigration(ctx); err != nil {
		return fmt.Errorf("%w: %w", ErrNotMigrated, sqlite.Classify(err))
	}
	return nil
}

func (l *Ledger) writeMigration(ctx context.Context) error {
	tx, err := l.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer rollback(tx)
	version, err := l.dialect.readVersion(ctx, tx) // another process may have had the lock first
	if err != nil || version == newestVersion() {
		return err
	}
	m := &migrator{writeTx: writeTx{ctx: ctx, tx: tx}, dialect: l.dialect, history: tx}
	if l.shared { // a migration may read the whole audit log
		if err := m.execAll("SET LOCAL statement_timeout = 0"); err != nil {
			return err
		}
	}
	if err := m.run(version, newestVersion()); err != nil {
		return err
	}
	// A run of an older mqhk stops when it sees another epoch. Its lease stays taken until it expires,
	// so that no new run begins beside its last actions.
	err = m.execAll("UPDATE lease SET epoch = epoch + 1 WHERE holder <> ''", fmt.Sprintf(l.dialect.setVersion, newestVersion()))
	if err != nil {
		return err
	}
	if l.beforeMigrationCommit != nil {
		l.beforeMigrationCommit()
	}
	return tx.Commit()
}

// migrateInMemory lets a reader see a ledger of an earlier version as if it had been migrated. It copies
// the [stateTables] to memory, and migrates them there. So a command that only reads changes nothing,
// and works on a full disk.
func (l *Ledger) migrateInMemory(ctx context.Context) error {
	err := l.copyAndMigrate(ctx)
	if err == nil || l.state.DB == l.db {
		return err
	}
	// In PostgreSQL, another process's migration can remove a table from the snapshot.
	if version, _ := l.dialect.readVersion(ctx, l.db); version != newestVersion() {
		return err
	}
	memory := l.state
	l.state = database{l.db, l.dialect}
	l.version = newestVersion()
	return memory.Close()
}

func (l *Ledger) copyAndMigrate(ctx context.Context) error {
	snapshot, err := l.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return sqlite.Classify(err)
	}
	defer rollback(snapshot)
	version, err := l.dialect.readVersion(ctx, snapshot)
	if err != nil {
		return err
	}
	l.version = version
	if version == newestVersion() {
		return nil
	}
	memory, err := sqlite.OpenInMemory(ctx)
	if err != nil {
		return err
	}
	l.state = database{memory, sqliteDialect}
	tx, err := memory.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer rollback(tx)
	m := &migrator{writeTx: writeTx{ctx: ctx, tx: tx}, dialect: sqliteDialect, history: tx}
	if err := m.run(sqlite.FirstVersion, version); err != nil { // the empty tables of that version
		return err
	}
	m.history = snapshot
	for _, table := range stateTables {
		if err := m.copyTable(table, l.dialect); err != nil {
			return fmt.Errorf("reading the table %s: %w", table, sqlite.Classify(err))
		}
	}
	if err := m.run(version, newestVersion()); err != nil {
		return fmt.Errorf("converting it to %w", err)
	}
	return tx.Commit()
}

// copyTable copies the rows of a table from m.history, which has the given dialect, if it has that table.
func (m *migrator) copyTable(table string, source *dialect) error {
	var exists bool
	if err := m.history.QueryRowContext(m.ctx, source.hasTable, table).Scan(&exists); err != nil || !exists {
		return err
	}
	rows, err := m.history.QueryContext(m.ctx, "SELECT * FROM "+table)
	if err != nil {
		return err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		return err
	}
	insert, err := m.tx.PrepareContext(m.ctx, fmt.Sprintf("INSERT INTO %s (%s) VALUES (?%s)", table, strings.Join(columns, ", "), strings.Repeat(", ?", len(columns)-1)))
	if err != nil {
		return err
	}
	defer insert.Close()
	values := make([]any, len(columns))
	pointers := make([]any, len(columns))
	for i := range values {
		pointers[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(pointers...); err != nil {
			return err
		}
		if _, err := insert.ExecContext(m.ctx, values...); err != nil {
			return err
		}
	}
	return rows.Err()
}
