//go:build !aix && !sqlite3_dotlk

package sqlitedriver

import (
	"errors"

	"modernc.org/sqlite"
)

// Name is the database/sql driver used on this platform.
const Name = "sqlite"

// vfsName is empty for SQLite's own access to files.
const vfsName = ""

// LockAdvice ends the error about a locked ledger. These locks end with their process, and need none.
const LockAdvice = ""

// JournalMode selects SQLite's write-ahead log (WAL), which allows reads while one
// process writes.
const JournalMode = "WAL"

// ResultCode returns the extended SQLite result code in err (sqlite.org/rescode.html), or
// 0.
func ResultCode(err error) int {
	if sqliteErr, ok := errors.AsType[*sqlite.Error](err); ok {
		return sqliteErr.Code()
	}
	return 0
}
