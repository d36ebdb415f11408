// Package ledger durably records what mqhk intended, did and observed.
//
// Its core is an append-only audit log of runs, actions, holds, notes
// and saved plans. Each row carries a hash that covers the previous row. The latest hash
// is also written to a separate file, the head file, so that the removal of rows from the
// end is detected. Index tables are derived from the audit log, and [Ledger.Verify]
// checks them against it. Only [Ledger.Expire] deletes rows.
//
// The database is an SQLite file or, with Options.URL, a PostgreSQL database that several
// hosts share. The SQL in this package must run on both; dialect.go has the differences.
// See docs/development/decisions/0017-postgresql.md.
//
// A ledger of any earlier version can be opened. Its tables are changed by the migrations in
// migrations.go, and the rows of its audit log are converted in old_records.go as they are read.
//
// Before a run changes a target, it claims a [Lease] and records an intent, which lists
// the actions that it is about to perform. After a crash, the intents without an outcome
// show which actions the next run must check on the target. To reconcile is to record the
// outcome of such an intent.
package ledger

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/postgres"
	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/internal/fsys"
)

// FileName is the name of the database file in the state directory.
const FileName = sqlite.FileName

// Database errors that any function may wrap. See packages sqlite and postgres.
var (
	ErrNotExist  = sqlite.ErrNotExist
	ErrBusy      = sqlite.ErrBusy
	ErrFull      = sqlite.ErrFull
	ErrReadOnly  = sqlite.ErrReadOnly
	ErrNotLedger = sqlite.ErrNotLedger
	ErrCorrupt   = sqlite.ErrCorrupt

	ErrUnavailable = postgres.ErrUnavailable
	ErrUnreachable = postgres.ErrUnreachable
)

// Options configure a ledger. The zero value is suitable for production.
type Options struct {
	// URL selects a PostgreSQL database. The directory then holds only this host's head
	// file. No error contains the URL.
	URL string
	// Clock returns the current time. Nil means time.Now. If its values have a
	// monotonic reading, leases also expire by the monotonic clock.
	Clock func() time.Time
	// Head is the path of the head file. The default is ledger.head in the state
	// directory. [Ledger.Verify] explains why another location is safer.
	Head string
	// BusyTimeout is how long to wait for another process's lock. Zero means 10 s for
	// SQLite and 30 s for PostgreSQL.
	BusyTimeout time.Duration
	// Retention is the age at which [Ledger.Expire] deletes a run. Zero means DefaultRetention.
	Retention time.Duration

	pragmas       []string         // additional pragmas, for tests
	databaseClock func() time.Time // replaces the clock of PostgreSQL, for tests

	beforeMigrationCommit func() // for tests
}

func (o Options) sqliteOptions() sqlite.Options {
	return sqlite.Options{NewestVersion: newestVersion(), BusyTimeout: o.BusyTimeout, Pragmas: o.pragmas}
}

// Ledger is an open ledger. It is safe for concurrent use by goroutines and by
// processes. An SQLite ledger must not be on a network file system, because SQLite's
// locks and shared memory do not work across hosts.
type Ledger struct {
	db        *sql.DB
	dialect   *dialect // of db
	state     database // from which the [stateTables] are read outside a write transaction
	location  string   // see Location
	shared    bool
	clock     func() time.Time
	head      headFile
	readOnly  bool
	diskFull  bool          // OpenReadOnly found the file system full
	version   int           // as stored, when the ledger had been opened
	isEmpty   bool          // a shared database that was opened for reading has no tables
	writeLock chan struct{} // serializes this process's writers without polling in SQLite

	path string      // of a writable SQLite database; see CheckFile
	file os.FileInfo // of path, when it was opened

	retention time.Duration
	verified  atomic.Pointer[int64] // the next value for the table verified, or nil

	outages       func() int64     // set if shared
	fullErrors    atomic.Int64     // see TemporaryFailures
	databaseClock func() time.Time // see Options

	beforeMigrationCommit func() // see Options
}

func newLedger(db *sql.DB, dir string, options Options) *Ledger {
	l := &Ledger{
		db: db, location: Location(dir, options.URL), shared: options.URL != "", clock: options.Clock, databaseClock: options.databaseClock,
		head: headFile{fsys.Dir(dir), headFileName}, writeLock: make(chan struct{}, 1), retention: cmp.Or(options.Retention, DefaultRetention),
	}
	l.beforeMigrationCommit = options.beforeMigrationCommit
	l.dialect = sqliteDialect
	if l.shared {
		l.dialect = postgresDialect
		l.head.name = sharedHeadFileName
	}
	l.state = database{db, l.dialect}
	if options.Head != "" {
		l.head = headFile{fsys.Dir(filepath.Dir(options.Head)), filepath.Base(options.Head)}
	}
	if l.clock == nil {
		l.clock = time.Now
	}
	return l
}

// Open opens the ledger in dir, and migrates it if it has an earlier version. If necessary it
// creates dir with mode 0700 and the files with mode 0600. It rejects a directory
// that belongs to or is writable by another user.
func Open(ctx context.Context, dir string, options Options) (*Ledger, error) {
	l, err := open(ctx, dir, options)
	if err != nil {
		return nil, fmt.Errorf("opening the ledger in %s: %w", Location(dir, options.URL), err)
	}
	return l, nil
}

func open(ctx context.Context, dir string, options Options) (*Ledger, error) {
	if options.URL != "" {
		return openShared(ctx, dir, options, false /* readOnly */)
	}
	if err := checkNeverShared(dir); err != nil {
		return nil, err
	}
	db, err := sqlite.Open(ctx, dir, options.sqliteOptions(), func(db *sql.DB) error {
		created := newLedger(db, dir, options)
		if err := created.migrate(ctx); err != nil {
			return err
		}
		return created.startAuditLog(ctx)
	})
	if err != nil {
		return nil, err
	}
	l := newLedger(db, filepath.Clean(dir), options)
	l.path = filepath.Join(dir, FileName)
	info, err := os.Stat(l.path)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	l.file = info
	if err := l.migrate(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if err := l.head.initialize(ctx, l); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// startAuditLog writes the first row, unless another process has. It is random, which
// makes the hash chain unique to this ledger.
func (l *Ledger) startAuditLog(ctx context.Context) error {
	return l.update(ctx, "starting the audit log", func(w *writeTx) (err error) {
		if w.tip.Seq == 0 {
			_, err = w.appendRow(row{Kind: kindCreated, Body: []byte(rand.Text())})
		}
		return err
	})
}

// OpenReadOnly opens the ledger in dir for reading; other processes may write to it
// meanwhile. It returns ErrNotExist if there is no ledger.
// Methods that write return ErrReadOnly. A ledger of an earlier version is not changed, but
// is read as if it had been migrated.
func OpenReadOnly(ctx context.Context, dir string, options Options) (*Ledger, error) {
	l, err := openReadOnly(ctx, dir, options)
	if err != nil {
		return nil, fmt.Errorf("opening the ledger in %s for reading: %w", Location(dir, options.URL), err)
	}
	return l, nil
}

func openReadOnly(ctx context.Context, dir string, options Options) (*Ledger, error) {
	if options.URL != "" {
		return openShared(ctx, dir, options, true /* readOnly */)
	}
	if err := checkNeverShared(dir); err != nil {
		return nil, err
	}
	db, err := sqlite.OpenReadOnly(ctx, dir, options.sqliteOptions())
	if err != nil {
		return nil, err
	}
	l := newLedger(db.DB, filepath.Clean(dir), options)
	l.readOnly = true
	l.diskFull = db.DiskFull
	if err := l.migrateInMemory(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Exists reports whether dir has an SQLite ledger, or this host's head file of a shared ledger.
func Exists(dir string) bool {
	_, sqliteErr := os.Lstat(filepath.Join(dir, FileName))
	_, sharedErr := os.Lstat(filepath.Join(dir, sharedHeadFileName))
	return sqliteErr == nil || sharedErr == nil
}

// CheckFile returns an error if the SQLite file was moved, deleted or replaced after [Open].
// This process would not see the holds that others add to a new file, so every write and
// every check of a lease calls CheckFile.
func (l *Ledger) CheckFile() error {
	if l.file == nil {
		return nil
	}
	current, err := os.Stat(l.path)
	if errors.Is(err, os.ErrNotExist) || err == nil && !os.SameFile(l.file, current) {
		return fmt.Errorf("the ledger %s was moved or replaced while it was open, so deletion is blocked; restart mqhk", l.path)
	}
	return err
}

// IsReadOnly reports whether the ledger was opened with [OpenReadOnly].
func (l *Ledger) IsReadOnly() bool { return l.readOnly }

// DiskFull reports whether [OpenReadOnly] found the file system full.
func (l *Ledger) DiskFull() bool { return l.diskFull }

// Location returns where the ledger is; see the function [Location].
func (l *Ledger) Location() string { return l.location }

// Close closes the ledger. Leases that were not released are left to expire.
func (l *Ledger) Close() error {
	// Unless the state is in memory, that closes one database twice, which is allowed.
	if err := errors.Join(l.db.Close(), l.state.Close()); err != nil {
		return fmt.Errorf("closing the ledger in %s: %w", l.location, sqlite.Classify(err))
	}
	return nil
}
