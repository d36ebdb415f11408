package ledger

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/ledger/sqlite"
)

// Broken says that the ledger is not as mqhk wrote it.
type Broken struct {
	Row  int64 // first row of the trail that does not fit; 0: it is not about one
	What string
}

func (e *Broken) Error() string {
	if e.Row == 0 {
		return "the ledger was changed from outside: " + e.What
	}
	return fmt.Sprintf("the ledger was changed from outside: row %d of its trail: %s", e.Row, e.What)
}

// Verify reads the whole trail and names, as Broken, the first row that does
// not fit, or what else is not as mqhk wrote it: an end that is missing, runs
// or open intents that are listed otherwise than the trail has them. It gives
// the head of the trail as it is.
//
// Each row carries the SHA-256 of itself with that of the row before, and the
// newest is noted in a file of its own after each run, hold, note and kept
// plan. So a row that was changed, put in or taken out shows, and so do newest
// rows that were taken away, but for those after the last such note.
//
// It is no signature. Who may write both the ledger and its head can make the
// whole trail anew, or throw all of it away, and it will fit. Against that
// helps only a head out of reach: Options.Head on a file system that others
// own, or the head that Verify gives, kept in a ticket or in another system's
// log. Leases, firings and what runs saw are outside the trail: they say what
// is so now, and each claim, missed firing and record stands in it.
func (l *Ledger) Verify(ctx context.Context) (Head, error) {
	return l.verify(ctx, verifyOptions{head: true, indexes: true})
}

// VerifyChain is [Ledger.Verify] without the check of the run and intent
// indexes, which has to decode every run record. It detects any change to holds
// and notes.
func (l *Ledger) VerifyChain(ctx context.Context) (Head, error) {
	return l.verify(ctx, verifyOptions{head: true})
}

// verifyOptions selects what is verified in addition to the hash chain.
type verifyOptions struct{ head, indexes bool }

// Recovery instructions for a ledger that fails verification.
const (
	acceptAdvice  = "check mqhk hold list and mqhk note list, add missing entries, then run mqhk history accept --reason TEXT"
	replaceAdvice = "stop the agent and restore the directory from a backup, or move it aside to start a new ledger; " + acceptAdvice
)

func (l *Ledger) verify(ctx context.Context, options verifyOptions) (Head, error) {
	fail := func(err error, advice string) (Head, error) {
		if errors.As(err, new(*Broken)) {
			err = fmt.Errorf("%w; to recover, %s", err, advice)
		}
		return Head{}, fmt.Errorf("verifying the ledger in %s: %w", l.dir, err)
	}
	noted, ok, headErr := l.head.read()                          // before the trail, which may grow
	tx, err := l.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true}) // one state for all that is read
	if err != nil {
		return fail(sqlite.Classify(err), "")
	}
	defer undo(tx)
	if err := checkIntegrity(ctx, tx, options.indexes); err != nil {
		return fail(err, replaceAdvice)
	}
	indexes := newDrawn(&l.decoded)
	visit := func(row) error { return nil }
	if options.indexes {
		visit = indexes.add
	}
	e, err := walk(ctx, tx, visit)
	if err != nil {
		return fail(err, replaceAdvice)
	}
	switch {
	case !options.head:
		headErr = nil
	case headErr == nil:
		headErr = fits(ctx, tx, e, noted, ok)
	}
	if options.indexes {
		if err := indexes.compare(ctx, tx); err != nil {
			return fail(cmp.Or(headErr, err), replaceAdvice) // the head names the missing rows
		}
	}
	if headErr != nil {
		return fail(headErr, acceptAdvice)
	}
	return e.head(), nil
}

// checkIntegrity has the database check the audit log table or all tables. Holds are
// read through a database index, which the hash chain does not cover.
func checkIntegrity(ctx context.Context, tx *sql.Tx, allTables bool) error {
	corruption, err := sqlite.CheckIntegrity(ctx, tx, allTables)
	if corruption != "" {
		return &Broken{What: "the database file is corrupt: " + corruption}
	}
	return err
}

// walk verifies the hash chain and calls visit for each row.
func walk(ctx context.Context, q querier, visit func(row) error) (end, error) {
	found, err := q.QueryContext(ctx, "SELECT "+rowColumns+" FROM trail ORDER BY seq")
	if err != nil {
		return end{}, sqlite.Classify(err)
	}
	defer found.Close()
	var e end
	for found.Next() {
		r, err := scanRow(found)
		if err != nil {
			return end{}, sqlite.Classify(err)
		}
		switch {
		case r.Seq != e.Seq+1:
			return end{}, &Broken{e.Seq + 1, "it is gone"}
		case !bytes.Equal(r.Sum, r.digest(e.Sum)):
			return end{}, &Broken{r.Seq, fmt.Sprintf("%s of %s is not what was written", r.Kind, r.At)}
		}
		if err := visit(r); err != nil {
			return end{}, &Broken{r.Seq, err.Error()}
		}
		e = end{r.Seq, r.Sum}
	}
	if e.Seq == 0 && found.Err() == nil {
		return end{}, &Broken{1, "it is gone"}
	}
	return e, sqlite.Classify(found.Err())
}
