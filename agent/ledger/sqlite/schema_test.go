package sqlite

import (
	"database/sql"
	"slices"
	"sync"
	"testing"
)

// insertRun initializes a new database with one row of test data.
func insertRun(db *sql.DB) error {
	_, err := db.Exec("INSERT INTO run VALUES ('1', 1, 2, 'apply', 0, 1, 2, 'done', 'host1')")
	return err
}

// When several processes open an older database at once, one migrates it, and the
// data is preserved.
func TestConcurrentMigration(t *testing.T) {
	dir := t.TempDir() + "/state"
	db, err := Open(t.Context(), dir, Options{}, insertRun)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	released := migrations
	t.Cleanup(func() { migrations = released })
	migrations = append(slices.Clip(released), "CREATE TABLE later (x)")
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			migrated, err := Open(t.Context(), dir, Options{}, insertRun)
			if err != nil {
				t.Error(err)
				return
			}
			defer migrated.Close()
			var runs int
			if err := migrated.QueryRow("SELECT count(*) FROM run").Scan(&runs); err != nil || runs != 1 {
				t.Errorf("got %d runs after the migration, error %v; want 1", runs, err)
			}
			if _, err := migrated.Exec("SELECT x FROM later"); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if version, err := schemaVersion(t.Context(), db); err != nil || version != latestVersion() {
		t.Errorf("got schema version %d, error %v; want the latest version", version, err)
	}
}
