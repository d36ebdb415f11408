package ledger

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// These tests modify the files of a ledger directly and expect [Ledger.Verify] to notice.
// The audit log is the SQL table "audit_log", whose rows are chained by hashes. The head
// file, outside the database, holds the number of rows and the hash of the last row. The
// tables run, run_target and open_intent are indexes that are derived from the audit log.
// An intent is the record of an action that is about to run; it is open until its outcome
// is known.

// populatedLedger returns a ledger with three runs, their intents and outcomes, and a hold.
// It also returns the ledger's directory.
func populatedLedger(t *testing.T) (*Ledger, string) {
	t.Helper()
	ctx := context.Background()
	clock := newClock()
	dir := stateDir(t)
	l := mustOpen(t, dir, Options{Clock: clock.Now})
	for n := range 3 {
		clock.Advance(24 * time.Hour)
		lease := mustClaim(t, l, scheduledRun(fmt.Sprint(n)))
		r := testRecord(fmt.Sprintf("run-%d", n), clock.Now())
		must(t, l.BeginRun(ctx, r))
		must(t, l.RecordIntent(ctx, lease, deleteBatch(10*n, 3)))
		must(t, l.RecordOutcomes(ctx, lease, []sdk.Result{
			{Action: fmt.Sprintf("AMQA%06d", 10*n), State: sdk.Done}, {Action: fmt.Sprintf("AMQA%06d", 10*n+1), State: sdk.Unknown},
		}))
		must(t, l.FinishRun(ctx, r))
		must(t, lease.Release(ctx, "done"))
	}
	_, err := l.AddHold(ctx, Hold{Target: "ORDERS", Reason: "case 4711"})
	must(t, err)
	if _, err := l.Verify(ctx); err != nil {
		t.Fatal(err)
	}
	return l, dir
}

func requireIntegrityError(t *testing.T, l *Ledger) *IntegrityError {
	t.Helper()
	_, err := l.Verify(context.Background())
	integrityErr := new(IntegrityError)
	if !errors.As(err, &integrityErr) {
		t.Fatalf("Verify returned %v, want an integrity error", err)
	}
	return integrityErr
}

// Verify detects a modified, deleted or swapped row of the audit log and names that row.
// Most cases are named after the column that they modify.
func TestTamperedRow(t *testing.T) {
	const tamperedRow = 5
	for name, statement := range map[string]string{
		"seq":                        "UPDATE audit_log SET seq = 1000 WHERE seq = 5",
		"at":                         "UPDATE audit_log SET at = '2020-01-01T00:00:00Z' WHERE seq = 5",
		"kind":                       "UPDATE audit_log SET kind = 'note' WHERE seq = 5",
		"target":                     "UPDATE audit_log SET target = 'PAYROLL' WHERE seq = 5",
		"task":                       "UPDATE audit_log SET task = 'other' WHERE seq = 5",
		"run":                        "UPDATE audit_log SET run = 'other' WHERE seq = 5",
		"ref_seq":                    "UPDATE audit_log SET ref_seq = 1 WHERE seq = 5",
		"body":                       "UPDATE audit_log SET body = (SELECT body FROM audit_log WHERE seq = 1) WHERE seq = 5",
		"sum":                        "UPDATE audit_log SET sum = (SELECT sum FROM audit_log WHERE seq = 1) WHERE seq = 5",
		"text moved between columns": "UPDATE audit_log SET target = '', task = target || task WHERE seq = 5",
		"open_intents":               "UPDATE audit_log SET open_intents = 99 WHERE seq = 5",
		"holds_sum":                  "UPDATE audit_log SET holds_sum = sum WHERE seq = 5",
		"deleted":                    "DELETE FROM audit_log WHERE seq = 5",
		"swapped": `CREATE TEMP TABLE s AS SELECT * FROM audit_log WHERE seq IN (5, 6); DELETE FROM audit_log WHERE seq IN (5, 6);
			INSERT INTO audit_log SELECT 11 - seq, at, kind, target, task, run, ref_seq, open_intents, holds_sum, body, sum FROM s`,
	} {
		t.Run(name, func(t *testing.T) {
			l, _ := populatedLedger(t)
			_, err := l.db.Exec(statement)
			must(t, err)
			if integrityErr := requireIntegrityError(t, l); integrityErr.Row != tamperedRow {
				t.Errorf("Verify reported row %d, want %d: %v", integrityErr.Row, tamperedRow, integrityErr)
			}
		})
	}
}

// Verify detects changes that leave the hash chain consistent, by comparing the audit log
// with the head file and the index tables.
func TestTamperedHeadOrIndex(t *testing.T) {
	for _, test := range []struct {
		name     string
		tamper   func(t *testing.T, l *Ledger, dir string)
		wantText string
	}{
		{"truncated log", func(t *testing.T, l *Ledger, _ string) {
			_, err := l.db.Exec("DELETE FROM audit_log WHERE seq > 15")
			must(t, err)
		}, "are missing"},
		{"recomputed chain", func(t *testing.T, l *Ledger, _ string) {
			found, err := queryAll(context.Background(), l.db, scanRow, "SELECT "+rowColumns+" FROM audit_log ORDER BY seq")
			must(t, err)
			var tip chainTip
			for _, r := range found {
				if r.Kind == kindHold {
					r.Body = []byte(`{"reason":"another"}`)
				}
				tip = tip.add(r)
				_, err := l.db.Exec("UPDATE audit_log SET body = ?, sum = ?, holds_sum = ? WHERE seq = ?", r.Body, tip.Sum, tip.HoldsSum, r.Seq)
				must(t, err)
			}
		}, "does not match the head file"},
		{"empty log", func(t *testing.T, l *Ledger, _ string) {
			_, err := l.db.Exec("DELETE FROM audit_log")
			must(t, err)
		}, "the row is missing"},
		{"missing head", func(t *testing.T, _ *Ledger, dir string) {
			sqliteOnly(t) // a host may join a shared ledger without a head file
			must(t, os.Remove(filepath.Join(dir, headName())))
		}, "head file is missing"},
		{"invalid head", func(t *testing.T, _ *Ledger, dir string) {
			must(t, os.WriteFile(filepath.Join(dir, headName()), []byte(headMagic+"\n7 abc\n"), 0o600))
		}, "invalid row count or hash"},
		{"deleted run", func(t *testing.T, l *Ledger, _ string) {
			_, err := l.db.Exec("DELETE FROM run WHERE id = 'run-1'")
			must(t, err)
		}, "run run-1 does not match its record"},
		{"changed outcome", func(t *testing.T, l *Ledger, _ string) {
			_, err := l.db.Exec("UPDATE run SET outcome = 'failed' WHERE id = 'run-1'")
			must(t, err)
		}, "run run-1 does not match its record"},
		{"changed totals", func(t *testing.T, l *Ledger, _ string) {
			_, err := l.db.Exec("UPDATE run_target SET totals = '{}' WHERE run = 'run-1'")
			must(t, err)
		}, "run run-1 does not match its record"},
		{"deleted intent", func(t *testing.T, l *Ledger, _ string) {
			_, err := l.db.Exec("DELETE FROM open_intent WHERE action = 'AMQA000002'")
			must(t, err)
		}, "index of open intents"},
		{"changed intent state", func(t *testing.T, l *Ledger, _ string) {
			_, err := l.db.Exec("UPDATE open_intent SET state = ''")
			must(t, err)
		}, "index of open intents"},
	} {
		t.Run(test.name, func(t *testing.T) {
			l, dir := populatedLedger(t)
			test.tamper(t, l, dir)
			if integrityErr := requireIntegrityError(t, l); !strings.Contains(integrityErr.Error(), test.wantText) {
				t.Errorf("got error %v, want %q", integrityErr, test.wantText)
			}
		})
	}
}

// An incremental verification detects at once every change that could hide a hold. It
// detects other changes to old rows within some runs, and then keeps reporting them.
func TestVerifyIncrementally(t *testing.T) {
	for _, test := range []struct {
		name, statement string
		atOnce          bool
	}{
		{"deleted hold", "DELETE FROM audit_log WHERE kind = 'hold'", true},
		{"changed hold", "UPDATE audit_log SET target = 'PAYROLL' WHERE kind = 'hold'", true},
		{"forged lift", "UPDATE audit_log SET kind = 'lift', ref_seq = (SELECT seq FROM audit_log WHERE kind = 'hold') WHERE seq = 41", true},
		{"changed new row", "UPDATE audit_log SET task = 'other' WHERE run = 'new'", true},
		{"deleted new rows", "DELETE FROM audit_log WHERE run = 'new'", true},
		{"changed old row", "UPDATE audit_log SET task = 'other' WHERE seq = 40", false},
		{"lost open intent", "DELETE FROM open_intent", true},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := stateDir(t)
			l := mustOpen(t, dir, Options{})
			addRuns := func(prefix string) {
				for i := range rangeRows/2 + 4 {
					addRun(t, l, testRecord(fmt.Sprint(prefix, i), time.Now()))
				}
			}
			addRuns("before") // puts the hold and the intent outside both ranges
			_, err := l.AddHold(t.Context(), Hold{Target: "ORDERS", Reason: "case 4711"})
			must(t, errors.Join(err, l.RecordIntent(t.Context(), mustClaim(t, l, scheduledRun("")), deleteBatch(0, 1))))
			addRuns("after")
			addRun(t, l, testRecord("new", time.Now()))
			_, err = l.db.Exec(test.statement)
			must(t, err)
			for i, want := range []bool{test.atOnce, true, true} {
				l := mustOpen(t, dir, Options{}) // as in a cron job
				if err := l.VerifyIncrementally(t.Context()); errors.As(err, new(*IntegrityError)) != want {
					t.Errorf("run %d: got error %v; want an integrity error: %t", i, err, want)
				}
				r := testRecord(fmt.Sprint("later", i), time.Now())
				must(t, l.BeginRun(t.Context(), r))
				_ = l.FinishRun(t.Context(), r) // may report the head file
			}
		})
	}
}

// New rows that agree with the removal of a hold do not hide it.
func TestForgedRowsAfterRemovedHold(t *testing.T) {
	l := newAgingLedger(t)
	l.runNights(5, sdk.Result{State: sdk.Done})
	hold, err := l.AddHold(t.Context(), Hold{Target: "ORDERS", Reason: "case 4711"})
	must(t, err)
	l.runNights(1, sdk.Result{State: sdk.Done})
	must(t, l.update(t.Context(), "forging", func(w *writeTx) (err error) {
		w.exec("DELETE FROM audit_log WHERE kind = 'hold'")
		w.exec("UPDATE verified SET seq = 0")
		w.tip.HoldsSum, err = readHoldsSum(w.ctx, w.tx, hold.ID)
		for range 2 * rangeRows {
			w.appendRow(row{Kind: kindClaim})
		}
		return err
	}))
	wantError(t, l.VerifyIncrementally(t.Context()), "does not match the head file")
}

// The head file records the end of the audit log. If it does not match the log, later
// writes leave it unchanged, as evidence, until an operator calls Accept.
func TestMismatchedHeadIsPreserved(t *testing.T) {
	ctx := context.Background()
	l, dir := populatedLedger(t)
	_, err := l.db.Exec("DELETE FROM audit_log WHERE seq = (SELECT max(seq) FROM audit_log)")
	must(t, err)
	path := filepath.Join(dir, headName())
	before, err := os.ReadFile(path)
	must(t, err)
	hold, err := l.AddHold(ctx, Hold{Target: "ORDERS", Reason: "later"})
	if !errors.As(err, new(*IntegrityError)) {
		t.Errorf("the mismatched head was not reported: %v", err)
	}
	if holds, err := l.Holds(ctx, "ORDERS"); err != nil || len(holds) != 1 || holds[0].ID != hold.ID {
		t.Errorf("the hold is not active: %+v, %v", holds, err)
	}
	after, err := os.ReadFile(path)
	must(t, err)
	if string(before) != string(after) {
		t.Error("the head file was overwritten")
	}
	must(t, l.Accept(ctx, "operator", "restored from a copy"))
	head, err := l.Verify(ctx)
	must(t, err)
	if text, err := os.ReadFile(path); err != nil || string(text) != string(head.encode()) {
		t.Errorf("the head file contains %s, error %v; want the head that Verify returned, %+v", text, err, head)
	}
}

// If the process that created the ledger crashed before writing the head file, the next
// Open writes it.
func TestOpenWritesInitialHead(t *testing.T) {
	dir := stateDir(t)
	must(t, mustOpen(t, dir, Options{}).Close())
	must(t, os.Remove(filepath.Join(dir, headName())))
	l := mustOpen(t, dir, Options{})
	addRun(t, l, testRecord("1", time.Now()))
	if _, err := l.Verify(context.Background()); err != nil {
		t.Error(err)
	}
}

// With Options.Head set, the head file is written there and not in the state directory.
func TestCustomHeadPath(t *testing.T) {
	dir, other := stateDir(t), t.TempDir()
	l := mustOpen(t, dir, Options{Head: filepath.Join(other, "orders.head")})
	addRun(t, l, testRecord("1", time.Now()))
	if _, err := l.Verify(context.Background()); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, headName())); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the state directory also has a head file: %v", err)
	}
}

func FuzzParseHead(f *testing.F) {
	f.Add([]byte(headMagic + "\n7 6f1e000000000000000000000000000000000000000000000000000000000000 " + strings.Repeat("0", 64) + "\n"))
	f.Add([]byte(headMagic + "\n-7 6F1E\n"))
	f.Add([]byte(""))
	f.Fuzz(func(t *testing.T, text []byte) {
		head, err := parseHead(text)
		if err == nil && string(head.encode()) != string(text) {
			t.Errorf("%q is read as %+v", text, head)
		}
	})
}

// BenchmarkVerify verifies a year of nightly runs with 1,000 segments each.
func BenchmarkVerify(b *testing.B) {
	l := mustOpen(b, stateDir(b), Options{})
	for night := range testrun.Size(2, 365) {
		r := testRecord(fmt.Sprint("run-", night), newClock().now.AddDate(0, 0, night))
		must(b, l.BeginRun(b.Context(), r))
		for i := range 999 {
			segment := r.Targets[0].Segments[0]
			segment.Name = fmt.Sprintf("AMQA%06d", i)
			r.Targets[0].Segments = append(r.Targets[0].Segments, segment)
		}
		must(b, l.FinishRun(b.Context(), r))
	}
	for _, mode := range []string{"full", "incremental"} {
		b.Run(mode, func(b *testing.B) {
			for b.Loop() {
				_, err := l.verify(b.Context(), verifyOptions{head: true, all: mode == "full"})
				must(b, err)
			}
		})
	}
}

// Holds are read through an SQLite index. If a write to a page of that index is lost, a
// hold is hidden although the hash chain is intact. Verify and VerifyIncrementally must both
// detect that.
func TestVerifyDetectsStaleIndexPage(t *testing.T) {
	sqliteOnly(t)
	dir := stateDir(t)
	path := filepath.Join(dir, FileName)
	l := mustOpen(t, dir, Options{})
	before, err := os.ReadFile(path)
	must(t, err)
	var pageEnd, pageSize int
	must(t, l.db.QueryRow("SELECT rootpage * page_size, page_size FROM sqlite_schema, pragma_page_size WHERE name = 'audit_log_kind'").Scan(&pageEnd, &pageSize))
	_, err = l.AddHold(t.Context(), Hold{Target: "ORDERS", Reason: "case 4711"})
	must(t, errors.Join(err, l.Close()))
	after, err := os.ReadFile(path)
	must(t, err)
	// Restore the index page as it was before the hold was added.
	copy(after[pageEnd-pageSize:pageEnd], before[pageEnd-pageSize:])
	must(t, os.WriteFile(path, after, 0o600))

	l = mustOpen(t, dir, Options{})
	requireIntegrityError(t, l)
	if err := l.VerifyIncrementally(t.Context()); !errors.As(err, new(*IntegrityError)) {
		t.Errorf("VerifyIncrementally returned %v, want an integrity error", err)
	}
}

func TestIncrementalVerificationStartsAgain(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	must(t, l.RecordVerifications(t.Context(), make([]Verification, 2*rangeRows)))
	must(t, errorOf(l.db.Exec("UPDATE verified SET seq = 60; UPDATE audit_log SET task = 'other' WHERE seq = 2")))
	wantError(t, l.VerifyIncrementally(t.Context()), "row 2")
}
