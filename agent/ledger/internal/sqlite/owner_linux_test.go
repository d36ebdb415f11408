package sqlite

import (
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Open rejects a directory that belongs to another user, even if the process runs as
// root.
func TestOpenRejectsOtherOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can change the owner of a directory")
	}
	dir := filepath.Join(t.TempDir(), "state")
	db, err := Open(t.Context(), dir, Options{NewestVersion: FirstVersion}, func(*sql.DB) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	// 65534 is the user "nobody".
	if err := os.Chown(dir, 65534, 65534); err != nil {
		t.Skip(err)
	}
	if _, err := Open(t.Context(), dir, Options{NewestVersion: FirstVersion}, func(*sql.DB) error { return nil }); err == nil || !strings.Contains(err.Error(), "sudo -u") {
		t.Errorf("Open returned %v, want an error about the owner", err)
	}
}
