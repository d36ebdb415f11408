package ledger

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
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
// The other tables, such as those of leases and observations, hold current state and are not
// covered. Each claim of a scheduled run and each run record is also in
// the audit log.
func (l *Ledger) Verify(ctx context.Context) (Head, error) {
	return l.verify(ctx, verifyOptions{head: true, all: true})
}

// VerifyIncrementally is the part of [Ledger.Verify] whose cost does not grow with the number
// of runs. It detects any change to holds and notes, and a lost open intent. Of the other rows
// it reads the latest ones and a range of older ones, which moves on when a run finishes.
func (l *Ledger) VerifyIncrementally(ctx context.Context) error {
	_, err := l.verify(ctx, verifyOptions{head: true})
	return err
}

// rangeRows is the length of each of the two ranges that VerifyIncrementally reads.
const rangeRows = 32

// verifyOptions selects whether to verify the head file, and all rows with their indexes.
type verifyOptions struct{ head, all bool }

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

func (l *Ledger) verify(ctx context.Context, options verifyOptions) (Head, error) {
	fail := func(err error, advice string) (Head, error) { return Head{}, l.verifyError(err, advice) }
	// Read the head file before the database, so that it cannot name a row that was added
	// after the snapshot.
	recordedHead, hasHeadFile, headErr := l.head.read()
	tx, err := l.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true}) // a consistent snapshot
	if err != nil {
		return fail(sqlite.Classify(err), "")
	}
	defer rollback(tx)
	indexes := newIndexBuilder()
	tip, err := l.checkRows(ctx, tx, options.all, indexes)
	if err != nil {
		return fail(err, replaceAdvice)
	}
	switch {
	case !options.head:
		headErr = nil
	case headErr == nil:
		headErr = l.checkHead(ctx, tx, tip, recordedHead, hasHeadFile)
	}
	if options.all {
		err = indexes.compare(ctx, tx)
	}
	if err == nil {
		err = checkTip(ctx, tx, tip)
	}
	switch {
	case err != nil && headErr != nil: // report the head error first: it names the missing rows
		return fail(headErr, replaceAdvice)
	case err != nil:
		return fail(err, replaceAdvice)
	case headErr != nil:
		return fail(headErr, acceptAdvice)
	}
	return tip.head(), nil
}

// checkRows verifies two ranges of the audit log, or all rows, which it then adds to indexes.
func (l *Ledger) checkRows(ctx context.Context, tx *sql.Tx, all bool, indexes *indexBuilder) (chainTip, error) {
	if all && !l.shared { // PostgreSQL has no such check without an extension
		corruption, err := sqlite.CheckIntegrity(ctx, tx)
		if err != nil {
			return chainTip{}, err
		}
		if corruption != "" {
			return chainTip{}, &IntegrityError{Detail: "the database file is corrupt: " + corruption}
		}
	}
	tip, err := readTip(ctx, tx)
	if err != nil {
		return tip, err
	}
	last, err := lastExpiry(ctx, tx)
	if err != nil {
		return tip, err
	}
	end := max(tip.Seq, last.Through+1) // a valid chain is never empty
	if all {
		return tip, walkLog(ctx, tx, last, end, func(r row) error {
			if err := indexes.add(r); err != nil {
				return &IntegrityError{Row: r.Seq, Detail: err.Error()}
			}
			return nil
		})
	}
	var from int64
	if err := tx.QueryRowContext(ctx, "SELECT coalesce(max(seq), 0) FROM verified").Scan(&from); err != nil {
		return tip, sqlite.Classify(err)
	}
	latest := max(end-rangeRows, last.Through)
	if from < last.Through || from >= latest {
		from = last.Through
	}
	ignore := func(row) error { return nil }
	err = walkChain(ctx, tx, from, min(from+rangeRows, latest), ignore)
	if err == nil {
		err = walkChain(ctx, tx, latest, end, ignore)
	}
	if err != nil {
		if damage, ok := errors.AsType[*IntegrityError](err); ok { // later runs must find the row too
			l.verified.Store(new(damage.Row - 1))
		}
		return tip, err
	}
	l.verified.Store(new(from + rangeRows))
	return tip, nil
}

// checkTip compares the holds, notes and open intents with what the last row says of them.
func checkTip(ctx context.Context, q querier, tip chainTip) error {
	var open int64
	if err := q.QueryRowContext(ctx, "SELECT count(*) FROM open_intent").Scan(&open); err != nil {
		return sqlite.Classify(err)
	}
	sum, err := readHoldsSum(ctx, q, tip.Seq)
	switch {
	case err != nil:
		return err
	case !bytes.Equal(sum, tip.HoldsSum):
		return &IntegrityError{Detail: "a hold or note was changed or removed"}
	case open != tip.OpenIntents:
		return &IntegrityError{Detail: "the index of open intents does not match the recorded outcomes"}
	}
	return nil
}

// readHoldsSum computes the HoldsSum of row upTo. It finds the rows by their kind, as other
// readers do, and so also notices a damaged database index.
func readHoldsSum(ctx context.Context, q querier, upTo int64) (sum []byte, err error) {
	err = forEachRow(ctx, q, func(rows *sql.Rows) error {
		r, err := scanRow(rows)
		if r.Seq <= upTo {
			sum = r.digest(sum)
		}
		return err
	}, "SELECT "+rowColumns+" FROM audit_log WHERE "+holdsSQL+" ORDER BY seq")
	return sum, err
}

// walkChain verifies and visits the rows after row after, up to and including row upTo.
func walkChain(ctx context.Context, q querier, after, upTo int64, visit func(row) error) error {
	tip, err := readTipAt(ctx, q, after)
	if err != nil {
		return err
	}
	err = forEachRow(ctx, q, func(rows *sql.Rows) error {
		r, err := scanRow(rows)
		switch {
		case err != nil:
			return err
		case r.Seq != tip.Seq+1:
			return &IntegrityError{Row: tip.Seq + 1, Detail: "the row is missing"}
		}
		tip = tip.add(r)
		if !bytes.Equal(r.Sum, tip.Sum) || !bytes.Equal(r.HoldsSum, tip.HoldsSum) {
			return &IntegrityError{Row: r.Seq, Detail: fmt.Sprintf("the %s row of %s does not match its hash", r.Kind, r.At)}
		}
		return visit(r)
	}, "SELECT "+rowColumns+" FROM audit_log WHERE seq > ? AND seq <= ? ORDER BY seq", after, upTo)
	if err == nil && tip.Seq < upTo {
		err = &IntegrityError{Row: tip.Seq + 1, Detail: "the row is missing"}
	}
	return err
}

// indexBuilder derives the content of the index tables from the audit log, for verification.
type indexBuilder struct {
	// runs holds, by run ID, the sum of the hashes of the run's rows in the tables run and
	// run_target. The rows themselves would take ten times the memory.
	runs    map[string]uint64
	seed    maphash.Seed
	intents map[int64]intentRow // open intents by ID
	isOlder map[string]bool     // by run ID: its record is from an earlier version of the ledger
}

// positionedTarget is a row of run_target with its column "position".
type positionedTarget struct {
	targetRow
	position int
	beginSeq int64
}

func newIndexBuilder() *indexBuilder {
	return &indexBuilder{map[string]uint64{}, maphash.MakeSeed(), map[int64]intentRow{}, map[string]bool{}}
}

// hashTarget leaves out the column "succeeded" of an older run. It is not a fact of the record, but a
// judgement by the rules of the mqhk that made the run.
func (b *indexBuilder) hashTarget(run string, t positionedTarget) uint64 {
	if b.isOlder[run] {
		t.succeeded = false
	}
	return maphash.Comparable(b.seed, t)
}

// add applies one audit log row.
func (b *indexBuilder) add(r row) error {
	switch r.Kind {
	case kindBegin, kindFinish:
		stored, err := decodeRecord(r.Body)
		if err != nil {
			return err
		}
		run, targets, err := indexRowsOf(stored.Record)
		if err != nil {
			return err
		}
		if r.Kind == kindBegin {
			run = run.unfinished(r.Seq)
		} else {
			// A finish row refers to its begin row.
			run.beginSeq = r.RefSeq
			run.finishSeq = r.Seq
		}
		if stored.LedgerVersion < newestVersion() {
			b.isOlder[run.id] = true
		}
		sum := maphash.Comparable(b.seed, run)
		for position, target := range targets {
			sum += b.hashTarget(run.id, positionedTarget{target, position, run.beginSeq})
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
		err := target.scan(rows, &id, &target.position, &target.beginSeq)
		b.runs[id] -= b.hashTarget(id, target)
		return err
	}, "SELECT "+targetColumns+", t.run, t.position, t.begin_seq FROM run_target t")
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
