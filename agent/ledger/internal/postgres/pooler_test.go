package postgres

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
)

// In transaction mode, PgBouncer does not reset a server connection between two clients
// (server_reset_query in its doc/config.md). Here, one connection plays both.
func TestConnectionOfAnotherClient(t *testing.T) {
	db, err := Open(t.Context(), Options{URL: pgtest.Start(t).URL, NewestVersion: sqlite.FirstVersion})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	db.SetMaxOpenConns(1)
	exec := func(statements string) error {
		_, err := db.ExecContext(t.Context(), statements)
		return err
	}
	if err := exec("SET default_transaction_read_only = on; SET synchronous_commit = off; SET lock_timeout = 0; PREPARE taken AS SELECT"); err != nil {
		t.Fatal(err)
	}
	const write = "UPDATE " + VersionTable + " SET version_id = version_id"
	for _, statement := range []string{"PREPARE taken AS SELECT", "EXECUTE missing", write} {
		if err := exec(statement); !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "session mode") {
			t.Errorf("%s: %v", statement, err)
		}
	}

	tx, err := db.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	var settings string
	err = tx.QueryRowContext(t.Context(), write+" RETURNING current_setting('synchronous_commit') || ' ' || current_setting('lock_timeout')").Scan(&settings)
	if err := errors.Join(err, tx.Rollback()); err != nil || settings != "on 30s" {
		t.Errorf("a write transaction has the settings %q: %v", settings, err)
	}
}

// The error is that of PgBouncer's src/server.c.
func TestStatementMode(t *testing.T) {
	err := classify(t.Context(), &pgconn.PgError{Code: "08P01", Message: "transaction blocks not allowed in statement pooling mode"})
	if !strings.Contains(err.Error(), "session mode") {
		t.Error(err)
	}
}
