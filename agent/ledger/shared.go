package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/postgres"
	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

// sharedHeadFileName is the name of a host's head file for a shared ledger.
const sharedHeadFileName = "postgresql.head"

// Location returns where the ledger is, for messages: dir, or the database that url names.
func Location(dir, url string) string {
	if url == "" {
		return dir
	}
	return postgres.Describe(url)
}

// IsValidURL reports whether url can be parsed as that of a PostgreSQL database.
func IsValidURL(url string) bool { return postgres.IsValidURL(url) }

// TemporaryFailures returns how many operations have failed because the database was unreachable or full. A
// run compares two values, because some of its ledger errors become findings or results.
func (l *Ledger) TemporaryFailures() int64 {
	if !l.shared {
		return l.fullErrors.Load()
	}
	return l.fullErrors.Load() + l.outages()
}

func (o Options) postgresOptions(readOnly bool) postgres.Options {
	return postgres.Options{URL: o.URL, LockTimeout: o.BusyTimeout, ReadOnly: readOnly, NewestVersion: newestVersion()}
}

// openShared opens a shared ledger, and creates it unless readOnly is set.
func openShared(ctx context.Context, dir string, options Options, readOnly bool) (*Ledger, error) {
	l, err := connectShared(ctx, dir, options, readOnly)
	if err != nil {
		return nil, err
	}
	err = l.checkImported(ctx, dir)
	if err == nil {
		err = l.initializeShared(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func connectShared(ctx context.Context, dir string, options Options, readOnly bool) (*Ledger, error) {
	if !readOnly {
		if err := sqlite.PrepareDir(dir); err != nil { // for the head file
			return nil, err
		}
	}
	db, err := postgres.Open(ctx, options.postgresOptions(readOnly))
	if err != nil {
		return nil, err
	}
	l := newLedger(db.DB, dir, options)
	l.readOnly = readOnly
	l.isEmpty = db.Version == 0
	l.outages = db.Outages
	return l, nil
}

func (l *Ledger) initializeShared(ctx context.Context) error {
	var tip chainTip
	if !l.isEmpty {
		var err error
		tip, err = readTip(ctx, l.db)
		if err != nil {
			return err
		}
	}
	switch {
	case l.readOnly && tip.Seq == 0:
		if _, used, _ := l.head.read(); used {
			return &IntegrityError{
				replaced: true,
				Detail:   `the database is empty, but this host has used a ledger in PostgreSQL; correct "url" in the ledger block, or restore the database`,
			}
		}
		return ErrNotExist
	case l.readOnly:
		return l.migrateInMemory(ctx)
	}
	if err := l.migrate(ctx); err != nil {
		return err
	}
	if tip.Seq == 0 {
		if err := l.startAuditLog(ctx); err != nil {
			return err
		}
	}
	if err := l.head.initialize(ctx, l); err != nil {
		return err
	}
	return l.shareHead(ctx)
}

// shareHead updates the head file, which then covers the rows of other hosts too, or tells
// those hosts of a mismatch. A mismatch is not an error here, because Verify reports it.
func (l *Ledger) shareHead(ctx context.Context) error {
	if err := l.updateHead(ctx); !errors.As(err, new(*IntegrityError)) {
		return err
	}
	return nil
}

// checkNeverShared returns an error if dir was used with a shared ledger. A command that
// was started with the wrong configuration would otherwise use a ledger that no agent reads.
func checkNeverShared(dir string) error {
	path := filepath.Join(dir, sharedHeadFileName)
	if _, err := os.Lstat(path); err != nil {
		return nil //nolint:nilerr // opening the database reports an unusable directory
	}
	return fmt.Errorf("this state directory is used with PostgreSQL, but the configuration has no ledger block with a url; "+
		"check --config or, to return to SQLite without the holds and notes in PostgreSQL, delete %s", path)
}

// leaseTime returns the time by which leases expire. For a shared ledger it is the
// database's, because the clocks of hosts differ. Otherwise it is local.
func (l *Ledger) leaseTime(ctx context.Context, q querier, local time.Time) (time.Time, error) {
	switch {
	case !l.shared:
		return local, nil
	case l.databaseClock != nil:
		return l.databaseClock(), nil
	}
	var now time.Time
	err := q.QueryRowContext(ctx, "SELECT clock_timestamp()").Scan(&now)
	return now, err
}

// reportMismatch records that this host's head file does not match the audit log. Other
// hosts may have an older head that still matches, and would miss that rows were lost.
func (l *Ledger) reportMismatch(ctx context.Context, mismatch *IntegrityError) error {
	return l.update(ctx, "recording the mismatch for other hosts", func(w *writeTx) error {
		if err := checkNoMismatch(ctx, w.tx); errors.As(err, new(*IntegrityError)) {
			return nil // one report is enough
		} else if err != nil {
			return err
		}
		host, _ := os.Hostname() // only for display
		_, err := w.appendRow(row{Kind: kindMismatch, Body: fmt.Appendf(nil, "host %s reported: %s", host, mismatch.Detail)})
		return err
	})
}

// checkNoMismatch returns an *IntegrityError if a host has reported a mismatch since the
// audit log was last accepted.
func checkNoMismatch(ctx context.Context, q querier) error {
	var report []byte
	err := q.QueryRowContext(ctx, "SELECT body FROM audit_log WHERE kind = '"+kindMismatch+"' AND target = '' "+
		"AND seq > (SELECT coalesce(max(seq), 0) FROM audit_log WHERE kind = '"+kindAccepted+"' AND target = '')").Scan(&report)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil:
		return err
	}
	return &IntegrityError{replaced: true, Detail: string(report)}
}

// IsTemporary reports whether an operation has failed because the ledger was unavailable, busy or full.
// The same operation may then succeed later.
func IsTemporary(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrBusy) || errors.Is(err, ErrFull)
}

// IsOutage reports whether err means that the database could not be used for a while. Such an error
// says nothing about the content of the ledger. Unlike [IsTemporary], it excludes a full ledger, which needs a person.
func IsOutage(err error) bool {
	isTemporary := errors.Is(err, ErrUnavailable) || errors.Is(err, ErrBusy) || errors.Is(err, context.DeadlineExceeded)
	return isTemporary && !errors.As(err, new(*IntegrityError))
}
