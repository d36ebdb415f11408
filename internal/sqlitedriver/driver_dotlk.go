//go:build aix || sqlite3_dotlk

package sqlitedriver

import (
	"errors"

	"github.com/ncruces/go-sqlite3"
	_ "github.com/ncruces/go-sqlite3/driver" // registers itself with database/sql
)

// Name is the database/sql driver used on this platform. modernc.org/sqlite does
// not build on AIX.
const Name = "sqlite3"

// LockAdvice ends the error about a locked ledger. After a reboot, another program can have the
// process ID that the lock file names.
const LockAdvice = "; if no mqhk is running, remove ledger.db.lock from the ledger's directory"

// JournalMode selects SQLite's rollback journal instead of its write-ahead log (WAL).
// This driver has no shared memory on AIX, so only one process at a time could use WAL
// mode. With a rollback journal, readers and the writer block each other; see [lockingVFS].
const JournalMode = "DELETE"

// ResultCode returns the extended SQLite result code in err (sqlite.org/rescode.html), or
// 0.
func ResultCode(err error) int {
	// The driver returns a bare code if SQLite has no message of its own. All its errors convert to this type.
	if code, ok := errors.AsType[sqlite3.ExtendedErrorCode](err); ok {
		return int(code)
	}
	return 0
}
