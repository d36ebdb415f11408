//go:build !aix

package sqlite

import (
	"errors"

	"modernc.org/sqlite"
)

// DriverName is the database/sql driver used on this platform.
const DriverName = "sqlite"

// journalMode selects SQLite's write-ahead log (WAL), which allows reads while one
// process writes.
const journalMode = "WAL"

// resultCode returns the extended SQLite result code in err (sqlite.org/rescode.html), or
// 0.
func resultCode(err error) int {
	var sqliteErr *sqlite.Error
	if errors.As(err, &sqliteErr) {
		return sqliteErr.Code()
	}
	return 0
}
