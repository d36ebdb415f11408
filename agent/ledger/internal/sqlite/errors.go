package sqlite

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/internal/sqlitedriver"
)

// Database errors, for use with errors.Is. Their messages tell the user what to do.
var (
	ErrNotExist = errors.New("there is no ledger here")
	ErrBusy     = errors.New("the ledger is locked by another process; check which mqhk is running and try again when it has finished" + sqlitedriver.LockAdvice)
	ErrFull     = errors.New("the ledger's file system is full or a quota is reached; nothing was " +
		"recorded, and mqhk makes no changes until you free some space")
	ErrReadOnly = errors.New("the ledger is not writable; check the owner and permissions of its " +
		"directory and files, and that the file system is mounted read-write")
	ErrNotLedger = errors.New("the file is damaged or not an mqhk ledger; check --state, or " + recoveryAdvice)
	ErrCorrupt   = errors.New("the ledger's file is corrupt; " + recoveryAdvice)
)

const recoveryAdvice = "follow docs/guides/operating.md#recovering-the-ledger, because a new ledger may lack your holds and notes"

// VersionError reports a ledger whose schema this version of mqhk cannot read.
type VersionError struct {
	Found, Newest int
}

// CheckVersion returns a *VersionError unless found is between [FirstVersion] and newest.
func CheckVersion(found, newest int) error {
	if found < FirstVersion || found > newest {
		return &VersionError{Found: found, Newest: newest}
	}
	return nil
}

func (e *VersionError) Error() string {
	if e.Found < FirstVersion {
		return fmt.Sprintf("the ledger has schema version %d, which is older than that of any release; "+
			"list its holds and notes with the mqhk that wrote it, and %s", e.Found, recoveryAdvice)
	}
	return fmt.Sprintf("the ledger has schema version %d, but this mqhk supports up to %d; "+
		"use the newer mqhk, because a ledger cannot be downgraded", e.Found, e.Newest)
}

// SQLite result codes that a user can act on (sqlite.org/rescode.html).
const (
	sqlitePerm     = 3
	sqliteBusy     = 5
	sqliteLocked   = 6
	sqliteReadOnly = 8
	sqliteCorrupt  = 11
	sqliteFull     = 13
	sqliteCantOpen = 14
	sqliteNotADB   = 26

	// These extended codes mean that the shared-memory index of the write-ahead log could
	// not be created or extended, which happens when the disk is full.
	sqliteShmOpen = 4618
	sqliteShmSize = 4874
)

// errorsByCode maps primary result codes to errors.
var errorsByCode = map[int]error{
	sqlitePerm: ErrReadOnly, sqliteReadOnly: ErrReadOnly, sqliteCantOpen: ErrReadOnly,
	sqliteBusy: ErrBusy, sqliteLocked: ErrBusy,
	sqliteFull:    ErrFull,
	sqliteCorrupt: ErrCorrupt,
	sqliteNotADB:  ErrNotLedger,
}

// Classify wraps a driver error with the matching error of this package, if any.
func Classify(err error) error {
	code := sqlitedriver.ResultCode(err)
	if code == sqliteShmOpen || code == sqliteShmSize {
		code = sqliteFull
	}
	// The low byte of an extended code is the primary code.
	if cause, ok := errorsByCode[code&0xff]; ok && !errors.Is(err, cause) {
		return fmt.Errorf("%w (%w)", cause, err)
	}
	return err
}
