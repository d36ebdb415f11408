package ledger

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/mqhk/mqhk/agent/ledger/internal/postgres"
	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

// dialect has the SQL that differs between SQLite and PostgreSQL.
type dialect struct {
	firstSchema string // see [sqlite.FirstSchema]
	getVersion  string
	setVersion  string // a format with %d
	hasTable    string // its parameter is the name
	text        string // the type of a column that is compared byte by byte
	// arrayElements is a table expression with a row for each element of the JSON array in its one
	// parameter. The columns are key, the index, and value.
	arrayElements string
}

var (
	sqliteDialect = &dialect{
		firstSchema:   sqlite.FirstSchema,
		getVersion:    "PRAGMA user_version",
		setVersion:    "PRAGMA user_version = %d",
		hasTable:      "SELECT count(*) > 0 FROM sqlite_schema WHERE name = ?",
		text:          "TEXT",
		arrayElements: "json_each(?)",
	}
	postgresDialect = &dialect{
		firstSchema:   postgres.FirstSchema,
		getVersion:    "SELECT max(version_id) FROM " + postgres.VersionTable,
		setVersion:    "UPDATE " + postgres.VersionTable + " SET version_id = %d",
		hasTable:      "SELECT to_regclass(?) IS NOT NULL",
		text:          `TEXT COLLATE "C"`,
		arrayElements: "(SELECT ordinality - 1 AS key, value FROM json_array_elements_text(?) WITH ORDINALITY) AS elements",
	}
)

// database is a database with its dialect.
type database struct {
	*sql.DB
	*dialect
}

// readVersion returns the version of a ledger, or an error if this mqhk does not know that version.
func (d *dialect) readVersion(ctx context.Context, q querier) (int, error) {
	var version int
	if err := q.QueryRowContext(ctx, d.getVersion).Scan(&version); err != nil {
		return 0, fmt.Errorf("reading the schema version: %w", sqlite.Classify(err))
	}
	return version, sqlite.CheckVersion(version, newestVersion())
}
