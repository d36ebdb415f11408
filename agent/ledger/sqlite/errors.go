package sqlite

import (
	"errors"
	"fmt"
)

// What can be wrong with a ledger's file. Each is found by errors.Is in the
// errors of every function; their texts say what to do.
var (
	ErrNotExist  = errors.New("there is no ledger here")
	ErrBusy      = errors.New("another process keeps the ledger locked; see which mqhk is running, and try again when it has ended")
	ErrFull      = errors.New("the ledger can't grow: its file system is full or a quota is reached; make room, nothing was recorded and nothing may be done before it is")
	ErrReadOnly  = errors.New("the ledger can't be written; check the owner and the rights of its folder and of all files in it, and that the file system is mounted for writing")
	ErrNotLedger = errors.New("the file is not a ledger of mqhk; move it away or name another state folder")
	ErrCorrupt   = errors.New("the ledger's file is damaged; keep a copy, put back a saved one or begin with an empty folder: the first run on each target is then a plan")
)

// VersionError says that a later version of mqhk wrote the ledger.
type VersionError struct {
	Found, Supported int // schema version of the file, and the newest that this program knows
}

func (e *VersionError) Error() string {
	return fmt.Sprintf("the ledger has schema version %d, this mqhk knows up to %d; use the newer mqhk, a ledger does not go back", e.Found, e.Supported)
}

// The primary result codes of SQLite that a person can do something about
// (sqlite.org/rescode.html).
const (
	sqlitePerm     = 3
	sqliteBusy     = 5
	sqliteLocked   = 6
	sqliteReadOnly = 8
	sqliteCorrupt  = 11
	sqliteFull     = 13
	sqliteCantOpen = 14
	sqliteNotADB   = 26

	// Extended codes: the WAL index could not be created or extended.
	sqliteShmOpen = 4618
	sqliteShmSize = 4874
)

// causes leads from a primary result code to what it means here.
var causes = map[int]error{
	sqlitePerm: ErrReadOnly, sqliteReadOnly: ErrReadOnly, sqliteCantOpen: ErrReadOnly,
	sqliteBusy: ErrBusy, sqliteLocked: ErrBusy,
	sqliteFull:    ErrFull,
	sqliteCorrupt: ErrCorrupt,
	sqliteNotADB:  ErrNotLedger,
}

// Classify adds to an error of the database what it means and what to do.
func Classify(err error) error {
	code := resultCode(err)
	if code == sqliteShmOpen || code == sqliteShmSize {
		code = sqliteFull
	}
	if cause, ok := causes[code&0xff]; ok && !errors.Is(err, cause) {
		return fmt.Errorf("%w (%w)", cause, err)
	}
	return err
}
