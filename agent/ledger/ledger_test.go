package ledger

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/sqlitedriver"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Only the owner can access the ledger's directory and files.
func TestFilePermissions(t *testing.T) {
	testrun.Unix(t)
	sqliteOnly(t)
	dir := stateDir(t)
	l := mustOpen(t, dir, Options{})
	addRun(t, l, testRecord("1", time.Now()))
	info, err := os.Stat(dir)
	must(t, err)
	if got := info.Mode().Perm(); got != 0o700 {
		t.Errorf("the directory has mode %04o, want 0700", got)
	}
	entries, err := os.ReadDir(dir)
	must(t, err)
	var names []string
	for _, e := range entries {
		info, err := e.Info()
		must(t, err)
		names = append(names, e.Name())
		if got := info.Mode().Perm(); got != 0o600 {
			t.Errorf("%s has mode %04o, want 0600", e.Name(), got)
		}
	}
	want := []string{FileName, FileName + "-shm", FileName + "-wal", headFileName} // but no temporary file
	if !hasWAL {
		want = []string{FileName, headFileName}
	}
	if !slices.Equal(names, want) {
		t.Errorf("the directory contains %v, want %v", names, want)
	}
}

// The database uses the SQLite settings on which durability and locking depend.
func TestPragmas(t *testing.T) {
	sqliteOnly(t)
	l := mustOpen(t, stateDir(t), Options{BusyTimeout: 3 * time.Second})
	// synchronous 2 is FULL; the application ID is "MQHK" in ASCII.
	for pragma, want := range map[string]string{"journal_mode": strings.ToLower(sqlitedriver.JournalMode), "synchronous": "2", "busy_timeout": "3000", "application_id": "1297172555", "user_version": "15"} {
		var got string
		must(t, l.db.QueryRow("PRAGMA "+pragma).Scan(&got))
		if got != want {
			t.Errorf("PRAGMA %s is %s, want %s", pragma, got, want)
		}
	}
}

// Concurrent Opens of a new directory all get the same ledger.
func TestConcurrentCreate(t *testing.T) {
	dir := stateDir(t)
	options := backendOptions(t, dir, Options{})
	const n = 8
	ledgers := make([]*Ledger, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			l, err := Open(context.Background(), dir, options)
			if err != nil {
				t.Error(err)
				return
			}
			ledgers[i] = l
			addRun(t, l, testRecord(string(rune('a'+i)), time.Now()))
		})
	}
	testrun.Wait(t, &wg)
	for _, l := range ledgers {
		if l == nil {
			continue
		}
		runs, err := l.Runs(context.Background(), Filter{})
		must(t, err)
		if len(runs) != n {
			t.Errorf("got %d runs, want %d", len(runs), n)
		}
		must(t, l.Close())
	}
	reader, err := OpenReadOnly(context.Background(), dir, options)
	must(t, err)
	defer reader.Close()
	if _, err := reader.Verify(context.Background()); err != nil {
		t.Error(err)
	}
}

// Without shared memory, as on a full disk, a reader must still see the write-ahead log.
func TestReaderWithoutSharedMemory(t *testing.T) {
	testrun.Unix(t)
	walOnly(t)
	dir := stateDir(t)
	must(t, errorOf(mustOpen(t, dir, Options{}).AddHold(t.Context(), Hold{Target: "QM1", Reason: "audit"})))
	crashed := stateDir(t)
	must(t, os.Mkdir(crashed, 0o700))
	for _, name := range []string{FileName, FileName + "-wal"} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(crashed, name), content, 0o600))
	}
	must(t, os.Symlink("no/where", filepath.Join(crashed, FileName+"-shm")))
	l, err := OpenReadOnly(t.Context(), crashed, Options{})
	must(t, err)
	defer l.Close()
	if holds, err := l.Holds(t.Context(), "QM1"); len(holds) != 1 {
		t.Errorf("got %v, %v", holds, err)
	}
}
