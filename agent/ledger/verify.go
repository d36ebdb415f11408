package ledger

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/mqhk/mqhk/agent/ledger/sqlite"
	"github.com/mqhk/mqhk/plugins"
)

// IntegrityError reports that the ledger is not as mqhk wrote it.
type IntegrityError struct {
	Row    int64 // first inconsistent audit log row, or 0
	Detail string
}

func (e *IntegrityError) Error() string {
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
// covered. Each claim of a scheduled run, each missed run and each run record is also in
// the audit log.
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
	replaceAdvice = "stop the agent and restore the ledger from a backup, or move it aside to start a new ledger; " + acceptAdvice
)

func (l *Ledger) verify(ctx context.Context, options verifyOptions) (Head, error) {
	fail := func(err error, advice string) (Head, error) {
		if errors.As(err, new(*IntegrityError)) {
			err = fmt.Errorf("%w; to recover, %s", err, advice)
		}
		return Head{}, fmt.Errorf("verifying the ledger in %s: %w", l.location, err)
	}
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
	indexes := newIndexBuilder(&l.indexRowCache)
	visit := func(row) error { return nil }
	if options.indexes {
		visit = indexes.add
	}
	tip, err := walkChain(ctx, tx, visit)
	if err != nil {
		return fail(err, replaceAdvice)
	}
	switch {
	case !options.head:
		headErr = nil
	case headErr == nil:
		headErr = l.checkHead(ctx, tx, tip, recordedHead, hasHeadFile)
	}
	if options.indexes {
		if err := indexes.compare(ctx, tx); err != nil {
			return fail(cmp.Or(headErr, err), replaceAdvice) // report the head error first: it names the missing rows
		}
	}
	if headErr != nil {
		return fail(headErr, acceptAdvice)
	}
	// tip is the last row of the audit log. Return it instead of recordedHead, which may
	// name an earlier row because the head file is not rewritten for every row.
	return tip.head(), nil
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

// walkChain verifies the hash chain, calls visit for each row and returns the last row.
func walkChain(ctx context.Context, q querier, visit func(row) error) (chainTip, error) {
	rows, err := q.QueryContext(ctx, "SELECT "+rowColumns+" FROM trail ORDER BY seq")
	if err != nil {
		return chainTip{}, sqlite.Classify(err)
	}
	defer rows.Close()
	var tip chainTip
	for rows.Next() {
		r, err := scanRow(rows)
		if err != nil {
			return chainTip{}, sqlite.Classify(err)
		}
		switch {
		case r.Seq != tip.Seq+1:
			return chainTip{}, &IntegrityError{Row: tip.Seq + 1, Detail: "the row is missing"}
		case !bytes.Equal(r.Sum, r.digest(tip.Sum)):
			return chainTip{}, &IntegrityError{Row: r.Seq, Detail: fmt.Sprintf("the %s row of %s does not match its hash", r.Kind, r.At)}
		}
		if err := visit(r); err != nil {
			return chainTip{}, &IntegrityError{Row: r.Seq, Detail: err.Error()}
		}
		tip = chainTip{r.Seq, r.Sum}
	}
	if tip.Seq == 0 && rows.Err() == nil { // a valid audit log is never empty
		return chainTip{}, &IntegrityError{Row: 1, Detail: "the row is missing"}
	}
	return tip, sqlite.Classify(rows.Err())
}

// indexBuilder rebuilds the index tables in memory from the audit log, for verification.
type indexBuilder struct {
	runs    map[string]runRow
	targets map[string][]targetRow // by run ID, in record order
	intents map[int64]intentRow    // open intents by ID
	cache   *sync.Map              // index rows by the hash of their audit log row; see cachedIndexRows
}

func newIndexBuilder(cache *sync.Map) *indexBuilder {
	return &indexBuilder{map[string]runRow{}, map[string][]targetRow{}, map[int64]intentRow{}, cache}
}

// cachedIndexRows returns the index rows (see indexRowsOf) for the run record in r. It
// caches the result by r's hash, so that hash must have been verified.
func (b *indexBuilder) cachedIndexRows(r row) (runRow, []targetRow, error) {
	type entry struct {
		run     runRow
		targets []targetRow
	}
	cached, _ := b.cache.Load(string(r.Sum))
	if e, ok := cached.(entry); ok {
		return e.run, e.targets, nil
	}
	rec, err := decodeRecord(r.Body)
	if err != nil {
		return runRow{}, nil, err
	}
	run, targets, err := indexRowsOf(rec)
	if err == nil {
		b.cache.Store(string(r.Sum), entry{run, targets})
	}
	return run, targets, err
}

// add updates the rebuilt index tables for one audit log row.
func (b *indexBuilder) add(r row) error {
	switch r.Kind {
	case kindBegin, kindFinish:
		run, targets, err := b.cachedIndexRows(r)
		if err != nil {
			return err
		}
		if r.Kind == kindBegin {
			run = run.unfinished(r.Seq)
		} else {
			run.beginSeq, run.finishSeq = r.RefSeq, r.Seq // a finish row refers to its begin row
		}
		b.runs[run.id], b.targets[run.id] = run, targets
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

func (b *indexBuilder) applyOutcome(id int64, state plugins.State) {
	if isFinal(state) {
		delete(b.intents, id)
		return
	}
	if open, ok := b.intents[id]; ok {
		open.state = string(state)
		b.intents[id] = open
	}
}

// compare checks the index tables in the database against the rebuilt ones.
func (b *indexBuilder) compare(ctx context.Context, q querier) error {
	runs, targets, err := readRunIndex(ctx, q)
	if err != nil {
		return err
	}
	for id := range union(b.runs, runs) {
		if b.runs[id] != runs[id] || !slices.Equal(b.targets[id], targets[id]) {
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

func readRunIndex(ctx context.Context, q querier) (map[string]runRow, map[string][]targetRow, error) {
	runs := map[string]runRow{}
	targets := map[string][]targetRow{}
	all, err := queryAll(ctx, q, scanRun, "SELECT "+runColumns+" FROM run r")
	if err != nil {
		return nil, nil, err
	}
	for _, r := range all {
		runs[r.id] = r
	}
	type keyedRow struct {
		run string
		row targetRow
	}
	scan := func(rows *sql.Rows) (keyedRow, error) {
		var keyed keyedRow
		err := keyed.row.scan(rows, &keyed.run)
		return keyed, err
	}
	targetRows, err := queryAll(ctx, q, scan, "SELECT "+targetColumns+", t.run FROM run_target t ORDER BY t.run, t.place")
	if err != nil {
		return nil, nil, err
	}
	for _, keyed := range targetRows {
		targets[keyed.run] = append(targets[keyed.run], keyed.row)
	}
	return runs, targets, nil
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
