// Package sqlite creates and opens the SQLite database of a ledger.
package sqlite

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/sqlitedriver"
)

// FileName is the name of the database file in the state directory. SQLite
// creates auxiliary files next to it while it is open.
const FileName = "ledger.db"

const (
	defaultBusyTimeout = 10 * time.Second // transactions take milliseconds
	maxConnections     = 4                // one writer and a few readers
	exclusiveLocking   = "locking_mode(EXCLUSIVE)"
)

// Options configure the connections to a database.
type Options struct {
	// NewestVersion is the version above which a ledger is refused.
	NewestVersion int
	// BusyTimeout is how long to wait for another process's lock. Zero means 10 s.
	BusyTimeout time.Duration
	// Pragmas are additional pragmas to run on every connection.
	Pragmas []string

	immutable bool // read the file without locks or a write-ahead log (WAL)
	keepsWAL  bool // do not move the WAL into the database on close
}

// Open opens the database in dir. If
// necessary it creates dir with mode 0700 and the database with mode 0600.
// initialize is called on a new database before other processes can see it.
func Open(ctx context.Context, dir string, options Options, initialize func(*sql.DB) error) (*sql.DB, error) {
	if err := PrepareDir(dir); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, FileName)
	if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
		if err := create(ctx, dir, options, initialize); err != nil {
			return nil, err
		}
	}
	if err := refuseWithWAL(ctx, path, options); err != nil {
		return nil, err
	}
	db, err := connect(path, options)
	if err != nil {
		return nil, err
	}
	if err := checkVersion(ctx, db, options.NewestVersion); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// refuseWithWAL returns the error of [checkVersion] for a database that has a WAL and must be
// refused. An ordinary connection would change that database, because it moves the WAL into it.
func refuseWithWAL(ctx context.Context, path string, options Options) error {
	if isEmpty(path + "-wal") {
		return nil
	}
	options.keepsWAL = true
	db, err := connect(path, options)
	if err != nil {
		return err
	}
	defer db.Close()
	err = checkVersion(ctx, db, options.NewestVersion)
	if errors.As(err, new(*VersionError)) || errors.Is(err, ErrNotLedger) || errors.Is(err, ErrCorrupt) {
		return err
	}
	return nil // an ordinary connection reports any other error, or copes with it
}

// PrepareDir creates dir durably unless it exists, and checks its owner and mode.
func PrepareDir(dir string) error {
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		absolute, err := filepath.Abs(dir)
		if err != nil {
			return err
		}
		if err := fsys.Dir(filepath.Dir(absolute)).MkdirAll(filepath.Base(absolute)); err != nil {
			return err
		}
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", dir)
	}
	if err := checkWriters(dir); err != nil {
		return err
	}
	if err := checkOwner(info); err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	return nil
}

// checkWriters returns an error if another user could change the database, and so remove a hold.
func checkWriters(dir string) error {
	if err := acl.CheckWriters(dir); err != nil {
		return err
	}
	return acl.CheckWriters(filepath.Join(dir, FileName))
}

// create builds a database under a temporary name and links it into place. Other
// processes never see an incomplete database, and if several race, the first wins.
func create(ctx context.Context, dir string, options Options, initialize func(*sql.DB) error) error {
	path := filepath.Join(dir, "new-"+rand.Text()+".db")
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600) // SQLite uses the same mode for auxiliary files
	switch {
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w: %w", ErrReadOnly, err)
	case err != nil:
		return err
	}
	defer os.Remove(path)
	if err := file.Close(); err != nil {
		return err
	}
	if err := populate(ctx, path, options, initialize); err != nil {
		return fmt.Errorf("creating an empty ledger: %w", err)
	}
	if err := os.Link(path, filepath.Join(dir, FileName)); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return fsys.Dir(dir).SyncDir(".")
}

// populate turns the empty file at path into a ledger database.
func populate(ctx context.Context, path string, options Options, initialize func(*sql.DB) error) (err error) {
	db, err := connect(path, options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, Classify(db.Close())) }()
	_, err = db.ExecContext(ctx, fmt.Sprintf("PRAGMA journal_mode = %s; BEGIN; PRAGMA application_id = %d; PRAGMA user_version = %d; %s COMMIT",
		sqlitedriver.JournalMode, applicationID, FirstVersion, FirstSchema))
	if err != nil {
		return Classify(err)
	}
	return initialize(db)
}

// ReadOnlyDB is a database opened by [OpenReadOnly].
type ReadOnlyDB struct {
	*sql.DB
	DiskFull bool // the file system was full when the database was opened
}

// OpenReadOnly opens the database in dir for reading. It
// works on a full or read-only file system.
func OpenReadOnly(ctx context.Context, dir string, options Options) (ReadOnlyDB, error) {
	if err := checkWriters(dir); err != nil {
		return ReadOnlyDB{}, err
	}
	path := filepath.Join(dir, FileName)
	if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
		return ReadOnlyDB{}, ErrNotExist
	}
	if err := refuseWithWAL(ctx, path, options); err != nil {
		return ReadOnlyDB{}, err
	}
	options.Pragmas = append(slices.Clip(options.Pragmas), "query_only(1)")
	db, err := connectReadOnly(ctx, path, options)
	diskFull := errors.Is(err, ErrFull)
	if !diskFull && !errors.Is(err, ErrReadOnly) {
		return db, err
	}
	// Even a reader creates an index file for SQLite's write-ahead log (WAL), and that
	// has just failed because the file system is full or read-only. If there is no WAL,
	// the database file is complete and can be read as immutable. Otherwise, exclusive
	// locking makes SQLite keep the index in memory (sqlite.org/wal.html#noshm).
	if isEmpty(path+"-wal") && isEmpty(path+"-journal") {
		options.immutable = true
	} else {
		options.Pragmas = append(options.Pragmas, exclusiveLocking)
	}
	db, err = connectReadOnly(ctx, path, options)
	db.DiskFull = diskFull
	return db, err
}

// OpenInMemory returns a database in memory with the empty tables of [FirstVersion]. It needs no disk space.
func OpenInMemory(ctx context.Context) (*sql.DB, error) {
	db, err := sql.Open(sqlitedriver.Name, "file::memory:?_pragma=temp_store(MEMORY)")
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1) // another connection would have another database
	if _, err := db.ExecContext(ctx, FirstSchema); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// isEmpty reports whether a file is empty or does not exist.
func isEmpty(path string) bool {
	info, err := os.Stat(path)
	return errors.Is(err, os.ErrNotExist) || err == nil && info.Size() == 0
}

func connectReadOnly(ctx context.Context, path string, options Options) (ReadOnlyDB, error) {
	db, err := connect(path, options)
	if err != nil {
		return ReadOnlyDB{}, err
	}
	if slices.Contains(options.Pragmas, exclusiveLocking) {
		db.SetMaxOpenConns(1)
	}
	if err := checkVersion(ctx, db, options.NewestVersion); err != nil {
		return ReadOnlyDB{}, errors.Join(err, db.Close())
	}
	return ReadOnlyDB{DB: db}, nil
}

func connect(path string, options Options) (*sql.DB, error) {
	db, err := sqlitedriver.Open(path, connectionParameters(options))
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(maxConnections)
	db.SetMaxIdleConns(maxConnections)
	return db, nil
}

// connectionParameters returns the parameters for [sqlitedriver.Open].
//
// synchronous=FULL makes commits durable. Immediate transactions take the write lock at
// BEGIN, where SQLite can still wait for it (sqlite.org/isolation.html). Readers also use
// mode=rw, because mode=ro leaves the WAL files behind on close
// (sqlite.org/wal.html#readonly). SQLite still opens a write-protected file, for reading
// only.
func connectionParameters(options Options) url.Values {
	timeout := cmp.Or(options.BusyTimeout, defaultBusyTimeout)
	query := url.Values{"mode": {"rw"}, "_txlock": {"immediate"}}
	query.Add("_pragma", "busy_timeout("+strconv.FormatInt(timeout.Milliseconds(), 10)+")")
	query.Add("_pragma", "synchronous(FULL)")
	query.Add("_pragma", "foreign_keys(1)")
	query.Add("_pragma", "trusted_schema(0)")
	for _, pragma := range options.Pragmas {
		query.Add("_pragma", pragma)
	}
	if options.keepsWAL {
		query.Set("mode", "ro")
	}
	if options.immutable {
		query.Set("immutable", "1")
	}
	return query
}

// CheckIntegrity runs SQLite's integrity check. It returns a description of the corruption,
// or "" if there is none.
func CheckIntegrity(ctx context.Context, tx *sql.Tx) (string, error) {
	const query = "PRAGMA integrity_check(1)" // stop at the first error
	var result string
	if err := tx.QueryRowContext(ctx, query).Scan(&result); err != nil || result == "ok" {
		return "", Classify(err)
	}
	return strings.Join(strings.Fields(result), " "), nil
}
