//go:build sqlite3_dotlk

package ledger

import (
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/internal/sqlitedriver"
)

// On AIX, a lock file that nobody holds does not lock the ledger. One that an earlier version of
// mqhk may hold does.
func TestLockFileWithoutKernelLock(t *testing.T) {
	for _, test := range []struct {
		name    string
		content string
		age     time.Duration
		want    error
	}{
		{"killed before it wrote its ID", "", time.Minute, nil},
		{"power failure", "\x00\x00\x00\x00", time.Minute, nil},
		{"clock set back", "", -time.Hour, nil},
		{"earlier version about to write its ID", "", 0, ErrBusy},
		{"earlier version in a long transaction", strconv.Itoa(os.Getppid()), time.Hour, ErrBusy},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // the file does not age on a slow machine
				dir := stateDir(t)
				l := mustOpen(t, dir, Options{BusyTimeout: 20 * time.Millisecond})
				writeLockFile(t, dir, test.content, test.age)
				if _, err := l.Holds(t.Context(), "ORDERS"); !errors.Is(err, test.want) {
					t.Errorf("got %v, want %v", err, test.want)
				}
			})
		})
	}
}

// On a full disk, even the lock file of a running process has no process ID. That process keeps
// its lock until it ends.
func TestLockFileOfRunningProcess(t *testing.T) {
	dir := stateDir(t)
	l := mustOpen(t, dir, Options{BusyTimeout: 20 * time.Millisecond})
	holder := startChild(t, "lock", dir)
	holder.readLine(t)
	writeLockFile(t, dir, "", time.Minute)
	if _, err := l.Holds(t.Context(), "ORDERS"); !errors.Is(err, ErrBusy) {
		t.Errorf("while the other process runs: got %v, want ErrBusy", err)
	}

	must(t, holder.cmd.Process.Kill())
	_ = holder.cmd.Wait() // it was killed
	if _, err := l.Holds(t.Context(), "ORDERS"); err != nil {
		t.Errorf("after the other process was killed: %v", err)
	}
}

// A ledger that was made on another platform has a write-ahead log, and opens on AIX too.
func TestLedgerOfOtherPlatform(t *testing.T) {
	dir := stateDir(t)
	must(t, mustOpen(t, dir, Options{}).Close())
	db, err := sql.Open(sqlitedriver.Name, filepath.Join(dir, FileName))
	must(t, err)
	_, err = db.Exec("PRAGMA journal_mode = WAL")
	must(t, errors.Join(err, db.Close()))
	_, err = mustOpen(t, dir, Options{}).AddHold(t.Context(), Hold{Target: "ORDERS", Reason: "moved"})
	must(t, err)
}

func writeLockFile(t *testing.T, dir, content string, age time.Duration) {
	t.Helper()
	path := filepath.Join(dir, FileName+".lock")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	must(t, os.Chtimes(path, time.Time{}, time.Now().Add(-age)))
}
