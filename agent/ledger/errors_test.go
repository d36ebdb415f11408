package ledger

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/internal/sqlitedriver"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Each database failure has its own error, which tells the user what to do.
func TestDatabaseErrors(t *testing.T) {
	sqliteOnly(t)
	ctx := context.Background()
	createLedger := func(t *testing.T) string {
		dir := stateDir(t)
		must(t, mustOpen(t, dir, Options{}).Close())
		return dir
	}
	execSQL := func(t *testing.T, dir, query string) {
		db, err := sql.Open(sqlitedriver.Name, filepath.Join(dir, FileName))
		must(t, err)
		defer db.Close()
		_, err = db.Exec(query)
		must(t, err)
	}
	for _, test := range []struct {
		name     string
		run      func(t *testing.T) error // provokes the failure
		want     error                    // nil if only the text is checked
		wantText string
	}{
		{"locked by another process", func(t *testing.T) error {
			dir := createLedger(t)
			other := mustOpen(t, dir, Options{})
			tx, err := other.db.Begin()
			must(t, err)
			defer tx.Rollback()
			l := mustOpen(t, dir, Options{BusyTimeout: time.Millisecond})
			_, err = l.Claim(ctx, scheduledRun("k"))
			return err
		}, ErrBusy, "try again when it has finished"},
		{"no space", func(t *testing.T) error {
			dir := createLedger(t)
			// The page limit simulates a full disk.
			l := mustOpen(t, dir, Options{pragmas: []string{"max_page_count(40)"}})
			for i := range 100 {
				h := Hold{Target: "ORDERS", Reason: strings.Repeat("x", maxFieldBytes)}
				if _, err := l.AddHold(ctx, h); err != nil {
					held, readErr := l.Holds(ctx, "ORDERS")
					must(t, readErr)
					if len(held) != i {
						t.Errorf("%d active holds, %d were acknowledged", len(held), i)
					}
					if _, verifyErr := l.Verify(ctx); verifyErr != nil {
						t.Error(verifyErr)
					}
					return err
				}
			}
			return nil
		}, ErrFull, "free some space"},
		{"opened read-only", func(t *testing.T) error {
			dir := createLedger(t)
			l, err := OpenReadOnly(ctx, dir, Options{})
			must(t, err)
			defer l.Close()
			_, err = l.Claim(ctx, scheduledRun("k"))
			return err
		}, ErrReadOnly, "opened for reading"},
		{"read-only database", func(t *testing.T) error {
			dir := createLedger(t)
			l := mustOpen(t, dir, Options{pragmas: []string{"query_only(1)"}}) // root ignores file modes
			_, err := l.Claim(ctx, scheduledRun("k"))
			return err
		}, ErrReadOnly, "permissions"},
		{"text file", func(t *testing.T) error {
			dir := stateDir(t)
			must(t, os.Mkdir(dir, 0o700))
			must(t, os.WriteFile(filepath.Join(dir, FileName), bytes.Repeat([]byte("not a database\n"), 100), 0o600))
			_, err := Open(ctx, dir, Options{})
			return err
		}, ErrNotLedger, "#recovering-the-ledger"},
		{"database of another program", func(t *testing.T) error {
			dir := stateDir(t)
			must(t, os.Mkdir(dir, 0o700))
			execSQL(t, dir, "CREATE TABLE t (x)")
			_, err := Open(ctx, dir, Options{})
			return err
		}, ErrNotLedger, "#recovering-the-ledger"},
		{"schema of a later mqhk version", func(t *testing.T) error {
			dir := createLedger(t)
			execSQL(t, dir, "PRAGMA user_version = 99")
			_, err := OpenReadOnly(ctx, dir, Options{})
			newer := new(sqlite.VersionError)
			if !errors.As(err, &newer) || newer.Found != 99 {
				t.Errorf("OpenReadOnly returned %v, want a version error", err)
			}
			_, err = Open(ctx, dir, Options{})
			return err
		}, nil, "use the newer mqhk"},
		{"schema before the first supported version", func(t *testing.T) error {
			dir := createLedger(t)
			execSQL(t, dir, "PRAGMA user_version = 6")
			_, err := Open(ctx, dir, Options{})
			_, readErr := OpenReadOnly(ctx, dir, Options{})
			if older := new(sqlite.VersionError); !errors.As(readErr, &older) || older.Found != 6 {
				t.Errorf("OpenReadOnly after Open returned %v, want an error for version 6", readErr)
			}
			return err
		}, nil, "#recovering-the-ledger"},
		{"no ledger", func(t *testing.T) error {
			_, err := OpenReadOnly(ctx, stateDir(t), Options{})
			return err
		}, ErrNotExist, "there is no ledger"},
		{"writable by others", func(t *testing.T) error {
			testrun.Unix(t)
			dir := stateDir(t)
			must(t, os.Mkdir(dir, 0o700))
			must(t, os.Chmod(dir, 0o777))
			_, err := Open(ctx, dir, Options{})
			return err
		}, nil, "chmod go-w"},
		{"file instead of directory", func(t *testing.T) error {
			dir := stateDir(t)
			must(t, os.WriteFile(dir, nil, 0o600))
			_, err := Open(ctx, dir, Options{})
			return err
		}, nil, "is not a directory"},
		{"corrupt database file", func(t *testing.T) error {
			dir := createLedger(t)
			l := mustOpen(t, dir, Options{})
			for range 30 {
				_, err := l.AddHold(ctx, Hold{Target: "ORDERS", Reason: strings.Repeat("x", maxFieldBytes)})
				must(t, err)
			}
			must(t, l.Close())
			path := filepath.Join(dir, FileName)
			content, err := os.ReadFile(path)
			must(t, err)
			// Overwrite the start of every 4096-byte database page but the first.
			for offset := 4096; offset < len(content); offset += 4096 {
				copy(content[offset:], bytes.Repeat([]byte{0xff}, 100))
			}
			must(t, os.WriteFile(path, content, 0o600))
			l, err = Open(ctx, dir, Options{})
			if err != nil {
				return err
			}
			defer l.Close()
			_, err = l.Verify(ctx)
			return err
		}, ErrCorrupt, "#recovering-the-ledger"},
	} {
		t.Run(test.name, func(t *testing.T) {
			err := test.run(t)
			if err == nil || test.want != nil && !errors.Is(err, test.want) || !strings.Contains(err.Error(), test.wantText) {
				t.Errorf("got error %v, want %v containing %q", err, test.want, test.wantText)
			}
		})
	}
}

// A process that is killed leaves its last commits in SQLite's write-ahead log. A refusal must not
// move them into the database.
func TestRefusalAfterCrashChangesNothing(t *testing.T) {
	walOnly(t)
	running := stateDir(t)
	_, err := mustOpen(t, running, Options{}).db.Exec("PRAGMA user_version = 99")
	must(t, err)
	crashed := stateDir(t)
	must(t, os.Mkdir(crashed, 0o700))
	files := map[string][]byte{}
	for _, name := range []string{FileName, FileName + "-wal"} {
		content, err := os.ReadFile(filepath.Join(running, name))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(crashed, name), content, 0o600))
		files[name] = content
	}

	for _, open := range []func(context.Context, string, Options) (*Ledger, error){Open, OpenReadOnly} {
		if _, err := open(t.Context(), crashed, Options{}); !errors.As(err, new(*sqlite.VersionError)) {
			t.Fatalf("got %v, want a version error", err)
		}
		for name, want := range files {
			if got, err := os.ReadFile(filepath.Join(crashed, name)); !bytes.Equal(got, want) {
				t.Fatalf("%s has changed (error %v)", name, err)
			}
		}
	}
}

// While another goroutine holds the write lock, a write with a canceled context fails
// instead of waiting.
func TestCancelWhileWaitingForLock(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	locked, unlock := make(chan struct{}), make(chan struct{})
	done := make(chan error)
	go func() {
		err := l.update(context.Background(), "waiting", func(*writeTx) error {
			close(locked)
			testrun.Receive(t, unlock)
			return nil
		})
		done <- err
	}()
	testrun.Receive(t, locked)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := l.Claim(ctx, scheduledRun("k")); !errors.Is(err, context.Canceled) {
		t.Errorf("Claim returned %v, want context.Canceled", err)
	}
	close(unlock)
	must(t, testrun.Receive(t, done))
}
