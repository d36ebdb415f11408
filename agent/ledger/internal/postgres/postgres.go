// Package postgres creates and opens the PostgreSQL database of a ledger.
//
// Its connections behave like those of package sqlite, so that package ledger has one
// implementation: statements use ? placeholders, a write transaction excludes all other
// writers, and a read-only transaction sees one snapshot.
package postgres

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

const (
	connectTimeout     = 10 * time.Second
	defaultLockTimeout = 30 * time.Second
	statementTimeout   = time.Minute
	maxConnections     = 4 // one writer and a few readers
)

// VersionTable has one row with the column version_id, the version of the ledger.
const VersionTable = "mqhk_schema_version"

// FirstSchema has the same tables and columns as that of package sqlite, which describes them.
// Text columns have the collation "C", so that they sort by bytes, as in SQLite.
//
//go:embed schema.sql
var FirstSchema string

// Options configure the connections to a database.
type Options struct {
	// URL is the connection URL. It is secret, and no error contains it.
	URL string
	// LockTimeout is how long to wait for another writer. Zero means 30 s. The server
	// disconnects a writer that is idle for a third of that time.
	LockTimeout time.Duration
	// ReadOnly opens the database without creating or changing anything.
	ReadOnly bool
	// NewestVersion is the version above which a ledger is refused.
	NewestVersion int
}

// DB is an open database.
type DB struct {
	*sql.DB
	Version int // schema version; 0 if the database was opened read-only and has no ledger
	// Outages returns how many operations have failed for lack of a connection.
	Outages func() int64
}

// Open connects to the database. Unless options.ReadOnly is set, it creates the tables
// of a new ledger.
func Open(ctx context.Context, options Options) (DB, error) {
	config, err := parseURL(options.URL)
	if err != nil {
		return DB{}, err
	}
	settings := options.sessionSettings()
	outages := new(outageCounter)
	db := sql.OpenDB(connector{newConnector(config, settings), outages, options.beginWrite()})
	db.SetMaxOpenConns(maxConnections)
	db.SetMaxIdleConns(maxConnections)
	version, err := schemaVersion(ctx, db)
	if err == nil && version == 0 && !options.ReadOnly {
		version, err = create(ctx, db)
	}
	if err == nil && version != 0 {
		err = sqlite.CheckVersion(version, options.NewestVersion)
	}
	if err != nil {
		return DB{}, errors.Join(err, db.Close())
	}
	return DB{db, version, outages.Load}, nil
}

// Describe names the database that url refers to, without the credentials.
func Describe(url string) string {
	config, err := parseURL(url)
	if err != nil {
		return "PostgreSQL"
	}
	return fmt.Sprintf("PostgreSQL database %s on %s:%d", cmp.Or(config.Database, config.User), config.Host, config.Port)
}

// IsValidURL reports whether url can be parsed.
func IsValidURL(url string) bool {
	_, err := parseURL(url)
	return err == nil
}

func parseURL(url string) (*pgx.ConnConfig, error) {
	const advice = "write postgres://USER:PASSWORD@HOST:PORT/DATABASE, with special characters percent-encoded"
	scheme, rest, _ := strings.Cut(url, "://")
	// With an unencoded @, / or ? in the password, a part of it would be taken for the
	// host or the database, which appear in messages.
	credentials := rest[:max(strings.LastIndex(rest, "@"), 0)]
	if scheme != "postgres" && scheme != "postgresql" || strings.ContainsAny(credentials, "@/?#") {
		return nil, errors.New(`"url" in the ledger block is not valid; ` + advice)
	}
	config, err := pgx.ParseConfig(url)
	var fileErr *fs.PathError
	switch {
	case errors.As(err, &fileErr):
		return nil, fmt.Errorf(`"url" in the ledger block names a file that cannot be read: %w`, fileErr)
	case err != nil && strings.Contains(err.Error(), "sslmode is invalid"):
		return nil, errors.New(`"url" in the ledger block has an invalid sslmode; write sslmode=verify-full`)
	case err != nil && strings.Contains(err.Error(), "unable to add CA"):
		return nil, errors.New(`"url" in the ledger block has an sslrootcert without a certificate; name a PEM file with that of the server's CA`)
	case err != nil: // it quotes the URL
		return nil, errors.New(`"url" in the ledger block has an invalid part or parameter; ` + advice)
	}
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, connectTimeout)
	config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary // a standby may lack the latest holds
	config.RuntimeParams["client_encoding"] = "UTF8"
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "mqhk")
	return config, nil
}

// sessionSettings returns the server settings of each connection. They override those of
// the server, the role and the URL.
func (o Options) sessionSettings() map[string]string {
	milliseconds := func(d time.Duration) string { return strconv.FormatInt(max(d.Milliseconds(), 1), 10) }
	lockTimeout := cmp.Or(o.LockTimeout, defaultLockTimeout)
	return map[string]string{
		"lock_timeout":      milliseconds(lockTimeout),
		"statement_timeout": milliseconds(statementTimeout),
		// These two take the write lock away from a client that is suspended or cut off,
		// between statements or while it receives rows.
		"idle_in_transaction_session_timeout": milliseconds(lockTimeout / 3),
		"tcp_user_timeout":                    milliseconds(lockTimeout / 3),
		"default_transaction_read_only":       strconv.FormatBool(o.ReadOnly),
		"synchronous_commit":                  "on", // an intent must be durable before its action
	}
}

func newConnector(config *pgx.ConnConfig, settings map[string]string) driver.Connector {
	return stdlib.GetConnector(*config, stdlib.OptionAfterConnect(func(ctx context.Context, c *pgx.Conn) error {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		_, err := c.Exec(ctx, "SELECT set_config(key, value, false) FROM json_each_text($1)", settings)
		if err != nil {
			_ = c.Close(ctx) // the first error is the cause
		}
		return err
	}))
}

// schemaVersion returns the schema version, or 0 if the database has no ledger.
func schemaVersion(ctx context.Context, db *sql.DB) (version int, err error) {
	var hasSchema, hasTable bool
	err = db.QueryRowContext(ctx, "SELECT current_schema() IS NOT NULL, to_regclass(?) IS NOT NULL", VersionTable).Scan(&hasSchema, &hasTable)
	switch {
	case err == nil && !hasSchema:
		return 0, errors.New(`the user of "url" in the ledger block needs a schema, but can use none in its search_path; see docs/guides/postgresql.md`)
	case err != nil || !hasTable:
		return 0, err
	}
	err = db.QueryRowContext(ctx, "SELECT coalesce(max(version_id), 0) FROM "+VersionTable).Scan(&version)
	return version, err
}

// create creates the tables in one transaction. If several processes try at once, the others
// wait for the first, fail, and find its tables.
func create(ctx context.Context, db *sql.DB) (int, error) {
	// Without IF NOT EXISTS, another application's table of the same name is an error.
	schema := strings.ReplaceAll(FirstSchema, " IF NOT EXISTS ", " ")
	_, createErr := db.ExecContext(ctx, fmt.Sprintf("CREATE TABLE %s AS SELECT %d AS version_id; %s", VersionTable, sqlite.FirstVersion, schema))
	version, err := schemaVersion(ctx, db)
	if version == 0 && createErr != nil {
		return 0, fmt.Errorf("creating the tables: %w", createErr)
	}
	return version, err
}
