package ledger

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"

	"github.com/mqhk/mqhk/agent/ledger/sqlite"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// IntegrityError reports that the ledger is not as mqhk wrote it.
type IntegrityError struct {
	Row    int64 // first inconsistent audit log row, or 0
	Detail string

	replaced bool // the audit log is valid, but is not the one that a head file describes
}

func (e *IntegrityError) Error() string {
	if e.replaced {
		return "the ledger was restored from a backup, replaced or truncated: " + e.Detail
	}
	if e.Row == 0 {
		return "the ledger was modified outside mqhk: " + e.Detail
	}
	return fmt.Sprintf("the ledger was modified outside mqhk: audit log row %d: %s", e.Row, e.Detail)
}

// Verify checks that the ledger has not been modified outside mqhk, and returns the
// current end of the audit log. It returns an *IntegrityError for the first
// inconsistency. It checks three things:
//   - The hash chain: the hash of each audit log row covers the previous row's hash.
//   - The head file, a separate file that gets the latest hash after each run, hold,
//     note and saved plan.
//   - The index tables of runs and open intents (actions without a final outcome),
//     which are derived from the audit log.
//
// Verify therefore detects modified, inserted and deleted rows, except the truncation of
// rows that were added since the head file was last written.
//
// The chain is not a signature. Anyone who can write both the database and the head file
// can replace or discard the whole log. To detect that, put Options.Head on a file system
// with a different owner, or keep the returned head in a ticket or another system's log.
//
// The tables of leases, scheduled runs and observations hold current state and are not
// covered. Each claim of a scheduled run and each run record is also in
// the audit log.
func (l *Ledger) Verify(ctx context.Context) (Head, error) {
	verified, err := l.verify(ctx, verifyOptions{head: true, indexes: true})
	return verified.tip.head(), err
}

// VerifyChain is [Ledger.Verify] without the check of the run and intent
// indexes, which has to decode every run record. It detects any change to holds
// and notes.
func (l *Ledger) VerifyChain(ctx context.Context) (Head, error) {
	verified, err := l.verify(ctx, verifyOptions{head: true})
	return verified.tip.head(), err
}

// verifyOptions selects what is verified in addition to the hash chain.
type verifyOptions struct{ head, indexes bool }

// Recovery instructions for a ledger that fails verification.
const (
	acceptAdvice  = "check mqhk hold list and mqhk note list, add missing holds and notes (each note with its original --segment or --position), then run mqhk history accept --reason TEXT"
	replaceAdvice = "stop the agent and restore the ledger from a backup, or move it aside to start a new ledger; " + acceptAdvice
)

// verifyError adds the ledger's location to err, which may be nil, and advice if it is an
// *IntegrityError.
func (l *Ledger) verifyError(err error, advice string) error {
	if err == nil {
		return nil
	}
	if errors.As(err, new(*IntegrityError)) {
		err = fmt.Errorf("%w; to recover, %s", err, advice)
	}
	return fmt.Errorf("verifying the ledger in %s: %w", l.location, err)
}

// verify reads the whole audit log.
func (l *Ledger) verify(ctx context.Context, options verifyOptions) (checkpoint, error) {
	fail := func(err error, advice string) (checkpoint, error) { return checkpoint{}, l.verifyError(err, advice) }
	// Read the head file before the database, so that it cannot name a row that was added
	// after the snapshot.
	recordedHead, hasHeadFile, headErr := l.head.read()
	tx, err := l.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true}) // a consistent snapshot
	if err != nil {
		return fail(sqlite.Classify(err), "")
	}
	defer rollback(tx)
	if err := l.checkIntegrity(ctx, tx, options.indexes); err != nil {
		return fail(err, replaceAdvice)
	}
	var indexes *indexBuilder
	if options.indexes {
		indexes = newIndexBuilder()
	}
	verified, err := walkChain(ctx, tx, checkpoint{}, indexes)
	if err != nil {
		return fail(err, replaceAdvice)
	}
	switch {
	case !options.head:
		headErr = nil
	case headErr == nil:
		headErr = l.checkHead(ctx, tx, verified.tip, recordedHead, hasHeadFile)
	}
	if options.indexes {
		if err := indexes.compare(ctx, tx); err != nil {
			return fail(cmp.Or(headErr, err), replaceAdvice) // report the head error first: it names the missing rows
		}
	}
	if headErr != nil {
		return fail(headErr, acceptAdvice)
	}
	return verified, nil
}

// checkIntegrity runs SQLite's own integrity check on the audit log table or on all
// tables. This is needed because holds are read through an SQLite index, which the hash
// chain does not cover.
func (l *Ledger) checkIntegrity(ctx context.Context, tx *sql.Tx, allTables bool) error {
	if l.shared {
		return nil // PostgreSQL has no such check without an extension
	}
	corruption, err := sqlite.CheckIntegrity(ctx, tx, allTables)
	if corruption != "" {
		return &IntegrityError{Detail: "the database file is corrupt: " + corruption}
	}
	return err
}

// walkChain verifies the hash chain after a checkpoint, and returns the checkpoint at its end.
// It adds each row to indexes, unless that is nil.
func walkChain(ctx context.Context, q querier, verified checkpoint, indexes *indexBuilder) (checkpoint, error) {
	query, args := "SELECT "+rowColumns+" FROM audit_log", []any{}
	if verified.tip.Seq > 0 { // otherwise also read rows with an invalid number below 1
		query, args = query+" WHERE seq > ?", append(args, verified.tip.Seq)
	}
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		r, err := scanRow(rows)
		switch {
		case err != nil:
			return err
		case r.Seq != verified.tip.Seq+1:
			return &IntegrityError{Row: verified.tip.Seq + 1, Detail: "the row is missing"}
		case !bytes.Equal(r.Sum, r.digest(verified.tip.Sum)):
			return &IntegrityError{Row: r.Seq, Detail: fmt.Sprintf("the %s row of %s does not match its hash", r.Kind, r.At)}
		}
		if indexes != nil {
			if err := indexes.add(r); err != nil {
				return &IntegrityError{Row: r.Seq, Detail: err.Error()}
			}
		}
		if affectsHolds(r) {
			verified.holdsSum = r.digest(verified.holdsSum)
		}
		verified.tip = chainTip{r.Seq, r.Sum}
		return nil
	}, query+" ORDER BY seq", args...)
	if err == nil && verified.tip.Seq == 0 { // a valid audit log is never empty
		err = &IntegrityError{Row: 1, Detail: "the row is missing"}
	}
	return verified, err
}

// indexBuilder derives the content of the index tables from the audit log, for verification.
type indexBuilder struct {
	// runs holds, by run ID, the sum of the hashes of the run's rows in the tables run and
	// run_target. The rows themselves would take ten times the memory.
	runs    map[string]uint64
	seed    maphash.Seed
	intents map[int64]intentRow // open intents by ID
}

// positionedTarget is a row of run_target with its column "position".
type positionedTarget struct {
	targetRow
	position int
}

func newIndexBuilder() *indexBuilder {
	return &indexBuilder{map[string]uint64{}, maphash.MakeSeed(), map[int64]intentRow{}}
}

// add applies one audit log row.
func (b *indexBuilder) add(r row) error {
	switch r.Kind {
	case kindBegin, kindFinish:
		rec, err := decodeRecord(r.Body)
		if err != nil {
			return err
		}
		run, targets, err := indexRowsOf(rec)
		if err != nil {
			return err
		}
		if r.Kind == kindBegin {
			run = run.unfinished(r.Seq)
		} else {
			run.beginSeq, run.finishSeq = r.RefSeq, r.Seq // a finish row refers to its begin row
		}
		sum := maphash.Comparable(b.seed, run)
		for position, target := range targets {
			sum += maphash.Comparable(b.seed, positionedTarget{target, position})
		}
		b.runs[run.id] = sum
	case kindIntent:
		var body intentBody
		if err := json.Unmarshal(r.Body, &body); err != nil {
			return fmt.Errorf("reading an intent: %w", err)
		}
		for i, action := range body.Actions {
			b.intents[intentID(r.Seq, i)] = intentRow{target: r.Target, task: r.Task, epoch: body.Epoch, action: action.ID}
		}
	case kindOutcome:
		var body outcomeBody
		if err := json.Unmarshal(r.Body, &body); err != nil {
			return fmt.Errorf("reading an outcome: %w", err)
		}
		for _, o := range body.Outcomes {
			b.applyOutcome(o.Intent, o.State)
		}
	}
	return nil
}

func (b *indexBuilder) applyOutcome(id int64, state sdk.State) {
	if isFinal(state) {
		delete(b.intents, id)
		return
	}
	if open, ok := b.intents[id]; ok {
		open.state = string(state)
		b.intents[id] = open
	}
}

// compare checks the index tables in the database. Call it once, after the last row.
func (b *indexBuilder) compare(ctx context.Context, q querier) error {
	if err := b.subtractStoredRuns(ctx, q); err != nil {
		return err
	}
	for id, difference := range b.runs {
		if difference != 0 {
			return &IntegrityError{Detail: fmt.Sprintf("the index entry of run %s does not match its record", id)}
		}
	}
	intents, err := readIntentIndex(ctx, q)
	if err != nil {
		return err
	}
	for id := range union(b.intents, intents) {
		if b.intents[id] != intents[id] {
			return &IntegrityError{Row: intentSeq(id), Detail: "the index of open intents does not match the recorded outcomes"}
		}
	}
	return nil
}

func union[K comparable, V any](a, b map[K]V) map[K]V {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return all
}

// subtractStoredRuns subtracts the hashes of the rows in the database from b.runs, which
// leaves 0 for each run whose rows are as expected.
func (b *indexBuilder) subtractStoredRuns(ctx context.Context, q querier) error {
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		run, err := scanRun(rows)
		b.runs[run.id] -= maphash.Comparable(b.seed, run)
		return err
	}, "SELECT "+runColumns+" FROM run r")
	if err != nil {
		return err
	}
	return forEachRow(ctx, q, func(rows *sql.Rows) error {
		var id string
		var target positionedTarget
		err := target.scan(rows, &id, &target.position)
		b.runs[id] -= maphash.Comparable(b.seed, target)
		return err
	}, "SELECT "+targetColumns+", t.run, t.position FROM run_target t")
}

func readIntentIndex(ctx context.Context, q querier) (map[int64]intentRow, error) {
	type keyedRow struct {
		id  int64
		row intentRow
	}
	scan := func(rows *sql.Rows) (keyedRow, error) {
		var keyed keyedRow
		err := rows.Scan(&keyed.id, &keyed.row.target, &keyed.row.task, &keyed.row.epoch, &keyed.row.action, &keyed.row.state)
		return keyed, err
	}
	intentRows, err := queryAll(ctx, q, scan, "SELECT id, target, task, epoch, action, state FROM open_intent")
	if err != nil {
		return nil, err
	}
	open := make(map[int64]intentRow, len(intentRows))
	for _, keyed := range intentRows {
		open[keyed.id] = keyed.row
	}
	return open, nil
}
