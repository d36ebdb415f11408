package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// TestShared covers what is specific to PostgreSQL. Each call of openHost stands for a
// process on a host of its own.
func TestShared(t *testing.T) {
	sqliteOnly(t) // it has its own server
	t.Parallel()
	server := pgtest.Start(t)
	for name, test := range map[string]func(*testing.T, string){
		"same schema as SQLite":       testSameSchema,
		"read-only open":              testReadOnlyOpen,
		"unsupported schema":          testUnsupportedSchema,
		"clock skew":                  testClockSkew,
		"suspended writer":            testSuspendedWriter,
		"restored database":           testRestoredDatabase,
		"change of backend":           testChangeOfBackend,
		"import":                      testImport,
		"heartbeat":                   testHeartbeatRecordsHead,
		"failed statement":            testFailedStatement,
		"import beside other entries": testImportBesideOthers,
		"invalid text":                testInvalidText,
		"invalid URL":                 testInvalidURL,
	} {
		t.Run(name, func(t *testing.T) { test(t, server.NewSchema(t)) })
	}
	t.Run("crash of the server", func(t *testing.T) { testServerCrash(t, server) })
}

func openHost(t *testing.T, url string) *Ledger {
	t.Helper()
	return mustOpen(t, stateDir(t), Options{URL: url})
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want one containing %q", err, text)
	}
}

func queryStrings(t *testing.T, l *Ledger, query string) []string {
	t.Helper()
	list, err := queryAll(t.Context(), l.db, func(rows *sql.Rows) (text string, err error) {
		err = rows.Scan(&text)
		return text, err
	}, query)
	must(t, err)
	return list
}

func testSameSchema(t *testing.T, url string) {
	local, shared := mustOpen(t, stateDir(t), Options{}), openHost(t, url)
	want := queryStrings(t, local, `SELECT s.name || '.' || c.name FROM sqlite_schema s, pragma_table_info(s.name) c WHERE s.type = 'table'
		UNION SELECT name FROM sqlite_schema WHERE type = 'index' AND sql IS NOT NULL
		UNION SELECT 'version ' || user_version FROM pragma_user_version ORDER BY 1`)
	got := queryStrings(t, shared, `SELECT table_name || '.' || column_name FROM information_schema.columns
			WHERE table_schema = current_schema() AND table_name <> 'mqhk_schema_version' AND (data_type <> 'text' OR collation_name = 'C') AND data_type <> 'integer'
		UNION SELECT indexname FROM pg_indexes WHERE schemaname = current_schema() AND indexname NOT LIKE '%key'
		UNION SELECT 'version ' || max(version_id) FROM mqhk_schema_version ORDER BY 1`)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf(`the schemas differ, or a column is not BIGINT or COLLATE "C" (-SQLite +PostgreSQL): %s`, diff)
	}
}

func testReadOnlyOpen(t *testing.T, url string) {
	dir := stateDir(t)
	if _, err := OpenReadOnly(t.Context(), dir, Options{URL: url}); !errors.Is(err, ErrNotExist) {
		t.Errorf("opening an empty database: got %v, want ErrNotExist", err)
	}
	pgtest.Exec(t, url, "DO $$ BEGIN ASSERT NOT EXISTS (SELECT FROM pg_tables WHERE schemaname = current_schema()); END $$")
	addRun(t, openHost(t, url), testRecord("run-1", time.Now()))
	reader, err := OpenReadOnly(t.Context(), dir, Options{URL: url})
	must(t, err)
	defer reader.Close()
	_, err = reader.Verify(t.Context())
	must(t, err)
	_, err = reader.db.ExecContext(t.Context(), "DELETE FROM run")
	wantError(t, err, "read-only transaction")
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the state directory was created: %v", err)
	}
}

func testUnsupportedSchema(t *testing.T, url string) {
	openHost(t, url)
	for _, version := range []string{"6", "99"} {
		pgtest.Exec(t, url, "UPDATE mqhk_schema_version SET version_id = "+version+" WHERE version_id > 0")
		for _, open := range []func(context.Context, string, Options) (*Ledger, error){Open, OpenReadOnly} {
			if _, err := open(t.Context(), stateDir(t), Options{URL: url}); !errors.As(err, new(*sqlite.VersionError)) {
				t.Errorf("got %v, want a version error", err)
			}
		}
	}
}

// Only the database's clock decides whether a lease can be taken over.
func testClockSkew(t *testing.T, url string) {
	const ttl = time.Hour
	skewed := func(offset time.Duration) *Ledger {
		return mustOpen(t, stateDir(t), Options{URL: url, Clock: func() time.Time { return time.Now().Add(offset) }})
	}
	behind, ahead := skewed(-10*ttl), skewed(10*ttl)
	run := scheduledRun("02:00")
	run.TTL = ttl
	lease := mustClaim(t, behind, run)
	must(t, behind.RecordIntent(t.Context(), lease, deleteBatch(1, 1)))
	for range 2 {
		for _, other := range []*Ledger{ahead, openHost(t, url)} {
			var held *LeaseHeldError
			if _, err := other.Claim(t.Context(), run); !errors.As(err, &held) {
				t.Fatalf("claiming a held lease: got %v", err)
			}
			if wait := held.Until.Sub(other.clock()); wait <= 0 || wait > ttl {
				t.Errorf("the lease expires in %s by the other host's clock", wait)
			}
		}
		if left := lease.Remaining(); left <= 0 || left > ttl {
			t.Errorf("%s of the lease remain", left)
		}
		must(t, lease.Renew(t.Context()))
	}
	if open, err := ahead.OpenIntents(t.Context(), ""); err != nil || len(open) != 1 || !open[0].Live {
		t.Errorf("got open intents %+v, %v; want a live one", open, err)
	}

	// The database's clock jumps ahead. Only the epoch tells the holder of the takeover.
	pgtest.Exec(t, url, "UPDATE lease SET until = 1")
	mustClaim(t, ahead, run)
	if err := lease.CheckQuickly(t.Context()); !errors.Is(err, ErrLeaseLost) {
		t.Errorf("after a takeover: got %v, want ErrLeaseLost", err)
	}
}

// A process that is suspended while it has the write lock loses the lock and its changes.
func testSuspendedWriter(t *testing.T, url string) {
	other := openHost(t, url)
	suspended := mustOpen(t, stateDir(t), Options{URL: url})
	err := suspended.update(t.Context(), "writing", func(w *writeTx) error {
		_, err := w.appendRow(row{Kind: kindHold, Target: "ORDERS", Body: []byte("{}")})
		must(t, err)
		var timeouts bool
		must(t, w.tx.QueryRowContext(w.ctx, "SELECT current_setting('idle_in_transaction_session_timeout')::interval "+
			"BETWEEN '1s' AND current_setting('lock_timeout')::interval / 2").Scan(&timeouts))
		if !timeouts {
			t.Error("other writers give up before the server disconnects an idle one")
		}
		_, err = w.exec("SET idle_in_transaction_session_timeout = 100") // to shorten the test
		must(t, err)
		mustClaim(t, other, scheduledRun("02:00"))
		return nil
	})
	wantError(t, err, "may or may not have been recorded")
	if holds, err := suspended.Holds(t.Context(), "ORDERS"); err != nil || len(holds) > 0 {
		t.Errorf("got holds %v, %v; want none", holds, err)
	}
	_, err = suspended.Verify(t.Context())
	must(t, err)
}

// If one host has seen rows that a restored database lacks, verification fails on all.
func testRestoredDatabase(t *testing.T, url string) {
	ctx := t.Context()
	witnessDir := stateDir(t)
	other, witness := openHost(t, url), mustOpen(t, witnessDir, Options{URL: url})
	hold, err := witness.AddHold(ctx, Hold{Target: "ORDERS", Reason: "support case"})
	must(t, err)
	pgtest.Exec(t, url, fmt.Sprint("DELETE FROM audit_log WHERE seq >= ", hold.ID))
	addRun(t, other, testRecord("run-1", time.Now())) // the audit log is now longer than before
	requireIntegrityError(t, witness)

	mustOpen(t, witnessDir, Options{URL: url})
	for _, l := range []*Ledger{other, openHost(t, url)} {
		wantError(t, requireIntegrityError(t, l), "does not match the head file")
	}
	must(t, witness.Accept(ctx, "operator", "restored"))
	for _, l := range []*Ledger{witness, other, openHost(t, url)} {
		_, err := l.Verify(ctx)
		must(t, err)
	}

	must(t, witness.reportMismatch(ctx, &IntegrityError{Detail: "a second restore"}))
	wantError(t, requireIntegrityError(t, other), "a second restore")
	pgtest.Exec(t, url, "DELETE FROM audit_log")
	_, err = OpenReadOnly(ctx, witnessDir, Options{URL: url})
	wantError(t, err, "the database is empty")
}

// Neither a new nor a missing URL makes holds, notes or open intents disappear.
func testChangeOfBackend(t *testing.T, url string) {
	ctx, dir := t.Context(), stateDir(t)
	wantRefusal := func(options Options, text string) {
		t.Helper()
		_, err := Open(ctx, dir, options)
		wantError(t, err, text)
		_, err = OpenReadOnly(ctx, dir, options)
		wantError(t, err, text)
	}
	local := mustOpen(t, dir, Options{})
	hold, err := local.AddHold(ctx, Hold{Target: "ORDERS", Reason: "support case"})
	must(t, err)
	wantRefusal(Options{URL: url}, "would be ignored (1)")
	must(t, local.LiftHold(ctx, hold.ID, "operator"))
	note, err := local.AddNote(ctx, Note{Target: "ORDERS", Kind: DataBackup, Segment: "AMQA000001"})
	must(t, err)
	wantRefusal(Options{URL: url}, "would be ignored (1)")
	must(t, local.EndNote(ctx, "ORDERS", note.ID, "operator", ""))
	lease := mustClaim(t, local, scheduledRun(""))
	must(t, local.RecordIntent(ctx, lease, []sdk.Action{deleteAction("AMQA000001")}))
	wantRefusal(Options{URL: url}, "unfinished actions (1)")
	_, err = Import(ctx, dir, Options{URL: url})
	wantError(t, err, "unfinished actions (1)")
	must(t, local.RecordOutcomes(ctx, lease, []sdk.Result{{Action: "AMQA000001", State: sdk.Done}}))

	mustOpen(t, dir, Options{URL: url})
	wantRefusal(Options{}, filepath.Join(dir, sharedHeadFileName))
}

// An import copies the active holds and notes exactly, and only once.
func testImport(t *testing.T, url string) {
	ctx, dir := t.Context(), stateDir(t)
	wantImported := func(want int) {
		t.Helper()
		if got, err := Import(ctx, dir, Options{URL: url}); err != nil || got != want {
			t.Fatalf("imported %d, %v; want %d", got, err, want)
		}
	}
	local := mustOpen(t, dir, Options{Clock: newClock().Now})
	hold, err := local.AddHold(ctx, Hold{Target: "ORDERS", Reason: "restored", Segment: "LIB/AMQA000002", UntilStart: true})
	must(t, err)
	note, err := local.AddNote(ctx, Note{Target: "ORDERS", Kind: DataBackup, Segment: "AMQA000001", Position: "17", By: "operator"})
	must(t, err)
	ended, err := local.AddNote(ctx, Note{Target: "ORDERS", Kind: PageSetBackup, Position: "1000"})
	must(t, err)
	must(t, local.EndNote(ctx, "ORDERS", ended.ID, "operator", ""))

	wantImported(2)
	shared := mustOpen(t, dir, Options{URL: url})
	holds, err := shared.Holds(ctx, "ORDERS")
	must(t, err)
	notes, err := shared.Notes(ctx, "ORDERS")
	must(t, err)
	if diff := cmp.Diff([]Hold{hold}, holds) + cmp.Diff([]Note{note}, notes); diff != "" {
		t.Fatalf("-SQLite +PostgreSQL: %s", diff)
	}
	must(t, shared.LiftHold(ctx, hold.ID, "operator"))
	wantImported(0)
	if all, err := shared.AllNotes(ctx, "ORDERS"); err != nil || len(all) != 2 || all[1].Ended.By != "operator" {
		t.Errorf("got notes %+v, %v; want an active and an ended one", all, err)
	}
	_, err = mustOpen(t, dir, Options{URL: url}).Verify(ctx)
	must(t, err)

	// A process that still uses SQLite adds a hold.
	_, err = local.AddHold(ctx, Hold{Target: "ORDERS", Reason: "late"})
	must(t, err)
	_, err = Open(ctx, dir, Options{URL: url})
	wantError(t, err, "mqhk history import")
	must(t, os.Remove(filepath.Join(dir, headFileName)))
	_, err = Import(ctx, dir, Options{URL: url})
	wantError(t, err, "head file is missing")
}

// An agent notices the loss of a hold that another host added, and tells all hosts.
func testHeartbeatRecordsHead(t *testing.T, url string) {
	ctx := t.Context()
	agent, other := openHost(t, url), openHost(t, url)
	hold, err := openHost(t, url).AddHold(ctx, Hold{Target: "ORDERS", Reason: "support case"})
	must(t, err)
	must(t, agent.Heartbeat(ctx, Agent{ID: "a"}))
	pgtest.Exec(t, url, fmt.Sprint("DELETE FROM audit_log WHERE seq >= ", hold.ID))
	must(t, agent.Heartbeat(ctx, Agent{ID: "a"}))
	wantError(t, requireIntegrityError(t, other), "reported: the latest rows are missing")
}

// Text that PostgreSQL cannot store, such as a file name, does not fail a run.
func testInvalidText(t *testing.T, url string) {
	l := openHost(t, url)
	obs := Observation{Target: "ORDERS", At: time.Now(), Points: []ObservedPoint{{Kind: recovery.Media, Position: "a\x00b\xff"}}}
	must(t, l.RecordObservation(t.Context(), obs))
	if found, err := l.MayHaveRun(t.Context(), "\x00\xff'?", time.Now()); found || err != nil {
		t.Errorf("HasRun returned %v, %v", found, err)
	}
}

func testInvalidURL(t *testing.T, url string) {
	for bad, want := range map[string]string{
		strings.Replace(url, pgtest.Password, pgtest.Password+"x", 1): "correct the user or password",
		strings.Replace(url, "/mqhk?", "/other?", 1):                  "create the database",
		strings.Replace(url, "port=5432", "port=1", 1):                "check the server",
		url + "x": "needs a schema",
		"postgres://127.0.0.1/mqhk?sslmode=s3cr3t":                                          "invalid sslmode",
		"postgres://127.0.0.1/mqhk?connect_timeout=s3cr3t":                                  "invalid part or parameter",
		url + "&ssl_mode=require":                                                           "ssl_mode",
		"host=db password=s3cr3t":                                                           "is not valid",
		"mysql://u:s3cr3t@db/mqhk":                                                          "is not valid",
		"postgres://u:1/s3cr3t@127.0.0.1/mqhk":                                              "percent-encoded",
		"postgres://u:p@s3cr3t@127.0.0.1/mqhk":                                              "percent-encoded",
		"postgres://u:s3cr3t%zz@127.0.0.1/mqhk":                                             "percent-encoded",
		"postgres://u:s3cr3t@127.0.0.1/mqhk?sslmode=verify-full&sslrootcert=/missing.pem":   "/missing.pem",
		"postgres://u:s3cr3t@127.0.0.1/mqhk?sslmode=verify-full&sslrootcert=shared_test.go": "without a certificate",
	} {
		_, err := Open(t.Context(), stateDir(t), Options{URL: bad})
		wantError(t, err, want)
		wantError(t, err, `"url" in the ledger block`)
		if text := fmt.Sprintf("%+v", err); strings.Contains(text, "s3cr3t") || strings.Contains(text, "\n") {
			t.Errorf("the error has the password or several lines: %s", text)
		}
	}
}

// A commit survives a crash, although the test server has synchronous_commit off. No step
// may start while the server is down, and the ledger reconnects afterwards.
func testServerCrash(t *testing.T, server *pgtest.Server) {
	ctx := t.Context()
	l := openHost(t, server.NewSchema(t))
	run := scheduledRun("02:00")
	run.TTL = time.Hour
	lease := mustClaim(t, l, run)
	if got := queryStrings(t, l, "SHOW synchronous_commit"); got[0] != "on" {
		t.Errorf("synchronous_commit is %s", got[0])
	}
	must(t, l.RecordIntent(ctx, lease, deleteBatch(1, 1)))
	server.Crash(t)
	for range 2 { // on the old connection, then on none
		if err := lease.CheckQuickly(ctx); !errors.Is(err, ErrUnavailable) {
			t.Errorf("got %v, want ErrUnavailable", err)
		}
	}
	if l.TemporaryFailures() == 0 {
		t.Error("the outage was not counted")
	}
	server.Resume(t)
	must(t, lease.Check(ctx))
	if open, err := l.OpenIntents(ctx, ""); err != nil || len(open) != 1 {
		t.Errorf("got open intents %v, %v; want one", open, err)
	}
}

func testFailedStatement(t *testing.T, url string) {
	l := openHost(t, url)
	const failsLate = "SELECT 1 / (3 - n) FROM generate_series(1, 3) AS n"
	wantError(t, errorOf(l.querySeqs(t.Context(), failsLate)), "22012")
	wantError(t, l.update(t.Context(), "ignoring an error", func(w *writeTx) error {
		w.exec(failsLate)
		return nil
	}), "aborted")
}

// Two hosts number their rows alike, so an imported lift could end the other's hold.
func testImportBesideOthers(t *testing.T, url string) {
	ctx := t.Context()
	shared := openHost(t, url)
	for i, target := range []string{"QM1", "QM2"} {
		dir := stateDir(t)
		local := mustOpen(t, dir, Options{})
		for range 2 {
			must(t, errorOf(local.AddNote(ctx, Note{Target: target, Kind: DataBackup, Segment: "A"})))
		}
		must(t, local.EndNote(ctx, target, int64(2+i), "ann", ""))
		must(t, local.Adopt(ctx, target, Sidecar{Holds: []Hold{{Key: "same"}}}))
		must(t, errorOf(Import(ctx, dir, Options{URL: url})))
		must(t, local.Close())
		must(t, os.WriteFile(filepath.Join(dir, FileName), []byte("may have had holds"), 0o600))
		wantError(t, errorOf(Open(ctx, dir, Options{URL: url})), "reading the SQLite ledger")
	}
	for _, target := range []string{"QM1", "QM2"} {
		if got, err := shared.Merge(ctx, target, Sidecar{}); len(got.Holds) != 1 || len(got.Notes) != 1 {
			t.Errorf("%s: got %+v, %v; want a hold and a note", target, got, err)
		}
	}
}
