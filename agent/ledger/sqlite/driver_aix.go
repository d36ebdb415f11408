package sqlite

import (
	"errors"

	"github.com/ncruces/go-sqlite3"
	_ "github.com/ncruces/go-sqlite3/driver" // registers itself with database/sql
)

// DriverName is the database/sql driver used on this platform. modernc.org/sqlite does
// not build on AIX.
const DriverName = "sqlite3"

// journalMode is a rollback journal, because this driver has no shared memory on AIX,
// which limits WAL mode to one process. Readers and the writer therefore block each
// other. The lock is a file next to the database (build tag sqlite3_dotlk); a stale one
// is removed by the next process.
const journalMode = "DELETE"

// resultCode returns the extended SQLite result code in err (sqlite.org/rescode.html), or
// 0.
func resultCode(err error) int {
	var sqliteErr *sqlite3.Error
	if errors.As(err, &sqliteErr) {
		return int(sqliteErr.ExtendedCode())
	}
	return 0
}
