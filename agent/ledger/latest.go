package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/ledger/sqlite"
	"github.com/mqhk/mqhk/agent/record"
)

// A finished run is identified by the sequence
// number of the audit log row that records its end. Rows are committed in the order of
// these numbers, so a reader that remembers the last one misses no run.

// LastSeq returns the sequence number of the last row of the audit log.
func (l *Ledger) LastSeq(ctx context.Context) (int64, error) {
	tip, err := readTip(ctx, l.db)
	return tip.Seq, err
}

// LatestRuns returns, in ascending order, the sequence numbers of the plans and applies
// that determine the state of the tasks at row upTo. For each task on each target, these
// are the last runs in each mode and with each outcome that succeeded, that did not succeed, and that could not
// observe the target.
func (l *Ledger) LatestRuns(ctx context.Context, upTo int64) ([]int64, error) {
	return l.querySeqs(ctx, `SELECT DISTINCT max(r.finish_seq) FROM run r JOIN run_target t ON t.run = r.id
		WHERE r.finish_seq <> 0 AND r.finish_seq <= ? AND r.mode IN ('plan', 'apply', 'verify', 'prune')
		GROUP BY t.target, t.policy, t.task, r.mode, r.outcome, r.dry_run, t.succeeded, t.observed <> 0 ORDER BY 1`, upTo)
}

// RunsBetween returns, in ascending order, the sequence numbers of the runs that finished
// after row after, up to and including row upTo.
func (l *Ledger) RunsBetween(ctx context.Context, after, upTo int64) ([]int64, error) {
	// The concatenation keeps SQLite from using the index on kind, which would read an
	// entry for every run in the ledger.
	return l.querySeqs(ctx, "SELECT seq FROM audit_log WHERE seq > ? AND seq <= ? AND kind || '' = '"+kindFinish+"' ORDER BY seq", after, upTo)
}

func (l *Ledger) querySeqs(ctx context.Context, query string, args ...any) ([]int64, error) {
	seqs, err := queryAll(ctx, l.db, func(rows *sql.Rows) (seq int64, err error) {
		err = rows.Scan(&seq)
		return seq, err
	}, query, args...)
	if err != nil {
		return nil, fmt.Errorf("listing the finished runs: %w", err)
	}
	return seqs, nil
}

// RunAt returns the record of the run that finished at row seq. It returns ErrNoRun if
// that row is missing or does not hold a valid record; [Ledger.Verify] reports such damage.
func (l *Ledger) RunAt(ctx context.Context, seq int64) (record.Record, error) {
	var body []byte
	err := l.db.QueryRowContext(ctx, "SELECT body FROM audit_log WHERE seq = ?", seq).Scan(&body)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return record.Record{}, fmt.Errorf("reading audit log row %d: %w", seq, sqlite.Classify(err))
	}
	rec, err := decodeRecord(body)
	if err != nil {
		return record.Record{}, fmt.Errorf("audit log row %d: %w: %w", seq, ErrNoRun, err)
	}
	return rec, nil
}
