package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/core/recovery"
)

const moveAdvice = `see "Move from SQLite" in docs/guides/postgresql.md`

// Import copies the active holds and notes of the SQLite ledger in dir to the database at
// options.URL, and returns how many were new. They keep their times and log positions.
// Ended notes are copied too, because they can retain log; see [Ledger.noteLines]. So are the
// promised recovery windows, which z/OS has nowhere else.
//
// The SQLite ledger is never changed. The shared ledger can be used once it has a copy of
// every active hold and note.
func Import(ctx context.Context, dir string, options Options) (imported int, err error) {
	entries, err := readLocalEntries(ctx, dir, true /* forImport */)
	if errors.Is(err, ErrNotExist) {
		return 0, fmt.Errorf("there is no SQLite ledger in %s; if mqhk has run on this host, name its state directory with --state; otherwise there is nothing to import", dir)
	}
	if err != nil {
		return 0, err
	}
	windows, err := readLocalWindows(ctx, dir)
	if err != nil {
		return 0, fmt.Errorf("reading the SQLite ledger in %s: %w", dir, err)
	}
	l, err := connectShared(ctx, dir, options, false /* readOnly */)
	if err != nil {
		return 0, fmt.Errorf("opening the ledger in %s: %w", Location(dir, options.URL), err)
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if err := l.initializeShared(ctx); err != nil {
		return 0, err
	}
	err = l.update(ctx, "importing holds and notes", func(w *writeTx) error {
		for target, local := range windows {
			add := func(s *WindowState) {
				s.Promises = recovery.LatestPromises(append(s.Promises, withoutPassed(local.Promises, s.GivenUp.Passes)...))
			}
			if _, err := w.updateWindowState(target, add); err != nil {
				return err
			}
		}
		missing, err := missingEntries(ctx, w.tx, entries)
		if err != nil {
			return err
		}
		newSeq := map[int64]int64{} // by sequence number in SQLite
		for _, r := range missing {
			switch {
			case r.Kind != kindLift:
				imported++
			case newSeq[r.RefSeq] != 0:
				imported--
			default:
				continue
			}
			seq, err := w.appendRow(row{Kind: r.Kind, Target: r.Target, Run: r.Run, RefSeq: newSeq[r.RefSeq], Body: r.Body})
			if err != nil {
				return err
			}
			newSeq[r.Seq] = seq
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return imported, l.shareHead(ctx)
}

// readLocalWindows returns the state of the recovery windows in the SQLite ledger in dir, by target.
func readLocalWindows(ctx context.Context, dir string) (_ map[string]WindowState, err error) {
	db, err := sqlite.OpenReadOnly(ctx, dir, Options{}.sqliteOptions())
	if err != nil {
		return nil, err
	}
	l := newLedger(db.DB, dir, Options{})
	l.readOnly = true
	defer func() { err = errors.Join(err, l.Close()) }()
	if err := l.migrateInMemory(ctx); err != nil {
		return nil, err
	}
	return readWindowStates(ctx, l.state)
}

// checkImported returns an error if the SQLite ledger in dir has entries that protect
// segments or actions, and that the shared ledger lacks.
func (l *Ledger) checkImported(ctx context.Context, dir string) error {
	entries, err := readLocalEntries(ctx, dir, false /* forImport */)
	if errors.Is(err, ErrNotExist) {
		return nil
	}
	if len(entries) > 0 && !l.isEmpty {
		entries, err = missingEntries(ctx, l.db, entries)
	}
	if err == nil && len(entries) > 0 {
		return fmt.Errorf("the SQLite ledger in %s has holds or notes that would be ignored (%d); run mqhk history import, and %s", dir, len(entries), moveAdvice)
	}
	return err
}

// readLocalEntries returns the rows of the active holds and notes of the SQLite ledger in
// dir. It fails if there are open intents, which cannot be moved. With forImport, it
// verifies the ledger, and adds the ended notes and all lift rows.
func readLocalEntries(ctx context.Context, dir string, forImport bool) (entries []row, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("reading the SQLite ledger in %s: %w; %s", dir, sqlite.Classify(err), moveAdvice)
		}
	}()
	db, err := sqlite.OpenReadOnly(ctx, dir, Options{}.sqliteOptions())
	if err != nil {
		return nil, err
	}
	defer db.Close()
	condition := "(" + activeHoldSQL + ") OR (" + activeNoteSQL + ")"
	if forImport {
		condition += " OR kind IN ('" + kindNote + "', '" + kindLift + "')"
		if err := newLedger(db.DB, dir, Options{}).VerifyIncrementally(ctx); err != nil {
			return nil, err
		}
	}
	var intents int
	if err := db.QueryRowContext(ctx, "SELECT count(*) FROM open_intent").Scan(&intents); err != nil {
		return nil, err
	}
	if intents > 0 {
		return nil, fmt.Errorf("it has unfinished actions (%d)", intents)
	}
	return queryAll(ctx, db, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE "+condition+" ORDER BY seq")
}

// missingEntries removes from entries those that the audit log has. That includes holds and
// notes that have ended since their import, so that they do not return.
func missingEntries(ctx context.Context, q querier, entries []row) ([]row, error) {
	key := func(r row) [3]string { return [3]string{r.Kind, r.Target, string(r.Body)} }
	present := map[[3]string]bool{}
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		r, err := scanRow(rows)
		present[key(r)] = true
		return err
	}, "SELECT "+rowColumns+" FROM audit_log WHERE kind IN ('"+kindHold+"', '"+kindNote+"')")
	return slices.DeleteFunc(entries, func(r row) bool { return present[key(r)] }), err
}
